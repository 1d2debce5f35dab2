/** The worker threads of a simulated node. Each is a process of the simulation, and runs the program of a real thread. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { EventEmitter } from "node:events"
import type { MessagePort } from "node:worker_threads"
import { Dispatcher } from "../../../../actor/Dispatcher.js"
import type { Assignment } from "../../../../actor/internal/threads/control.js"
import { type ThreadHandle, ThreadPlatform } from "../../../../actor/internal/threads/platform.js"
import { type Served, serveOn } from "../../../../actor/internal/threads/serve.js"
import * as NodeId from "../../../../core/NodeId.js"
import { replaceServices } from "../../../../fibers/settings.js"
import * as Globals from "../Globals.js"
import { currentProcess, MachineClock, type Process } from "../Process.js"
import type { Simulation } from "../Simulator.js"

/** One end of a channel. Its events arrive in order, in the process of its owner, from its first listener on. */
class Port extends EventEmitter {
  other!: Port
  private readonly events: Array<readonly [name: string, value?: unknown]> = []
  private isClosed = false

  constructor(private readonly simulation: Simulation, public owner: Process) {
    super()
    this.on("newListener", () => this.wake())
  }

  postMessage(message: unknown): void {
    if (!this.isClosed) this.other.arrive("message", message)
  }

  close(): void {
    if (this.isClosed) return
    this.isClosed = this.other.isClosed = true
    for (const port of [this, this.other]) port.arrive("close")
  }

  arrive(name: string, value?: unknown): void {
    this.events.push([name, value])
    this.wake()
  }

  private wake(): void {
    const deliver = () => {
      while (this.events.length > 0 && this.listenerCount("message") > 0) this.emit(...this.events.shift()!)
    }
    this.simulation.timers.after(1, () => this.owner.enter(deliver))
  }
}

export class Threads {
  /** For each running thread, the function that ends it at once, as an uncaught error does. */
  readonly running = new Set<(error?: Error) => void>()

  /** Every thread runs this behaviour. */
  constructor(private readonly behavior: Served) {}

  /** Lets the actors that an effect spawns have their threads here. It must run at a node. */
  provide<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.gen({ self: this }, function*() {
      const simulation = Globals.current() as unknown as Simulation // nodes exist only in a simulation
      const [parent, runtime] = [(yield* currentProcess)!, yield* Effect.context<never>()]
      const channel = () => {
        const [port1, port2] = [new Port(simulation, parent), new Port(simulation, parent)]
        return { port1: Object.assign(port1, { other: port2 }), port2: Object.assign(port2, { other: port1 }) }
      }
      const start = (assignment: Assignment): ThreadHandle => {
        const thread = simulation.spawn(NodeId.make(assignment.node), new MachineClock(simulation.timers))
        const [{ port1: handle, port2: control }, port] = [channel(), assignment.port as unknown as Port]
        control.owner = port.owner = thread
        const end = (code: number) => {
          if (!this.running.delete(kill)) return
          simulation.terminate(thread)
          port.close()
          handle.arrive("exit", code)
        }
        const kill = (error?: Error) => {
          if (error !== undefined) handle.arrive("error", error)
          end(1)
        }
        this.running.add(kill)
        const services = Context.make(Dispatcher, simulation.turnsOf(thread))
        thread.fork(
          replaceServices(runtime, services),
          serveOn(control as unknown as MessagePort, assignment, this.behavior)
        )
          .addObserver(() => simulation.timers.after(1, () => end(0)))
        return Object.assign(handle, { terminate: async () => (kill(), 1) }) as unknown as ThreadHandle
      }
      // a `Port` has the methods that the network of threads calls
      return yield* Effect.provideService(effect, ThreadPlatform, { channel: channel as never, start })
    })
  }
}
