/** A simulated node: its disk, its clock, and the lifetimes of its processes. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { Dispatcher } from "../../../../actor/Dispatcher.js"
import { algorithmOf } from "../../../../cluster/internal/algorithms.js"
import { SimulatedNode } from "../../../../cluster/internal/simulated.js"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { interrupt } from "../../../../fibers/resumption.js"
import { replaceServices } from "../../../../fibers/settings.js"
import { Network } from "../../../../network/Network.js"
import type * as DiskFaults from "../../../../storage/DiskFaults.js"
import { Storage } from "../../../../storage/Storage.js"
import { NodeDown } from "../../SimulationError.js"
import { MachineClock, type Process } from "../Process.js"
import type { Simulation } from "../Simulator.js"
import type { Defects } from "./Defects.js"
import type { Damage, Disk } from "./Disk.js"
import type { Event, Leaks, Lie, RestartOptions, Skew, Status } from "./types.js"
import type { Wires } from "./Wires.js"

/** A layer, and the services that the test gives to it. */
export interface Program {
  readonly layer: Layer.Layer<never, unknown, never>
  readonly runtime: Context.Context<never>
}

/** What all nodes of a cluster share. */
export interface Surroundings {
  readonly simulation: Simulation
  readonly wires: Wires
  readonly report: (event: Event) => void
  /** False after the scope of the cluster has closed. */
  isOpen: boolean
}

type Down = NodeDown["reason"]

/** A call of `run`. */
interface Call {
  readonly begin: (runtime: Context.Context<never>) => void
  readonly fail: (error: NodeDown) => void
  fiber: Fiber.Fiber<unknown, unknown> | undefined
}

/** One process of a node, from its start to its end. */
interface Incarnation {
  readonly process: Process
  readonly main: Fiber.Fiber<never, unknown>
  readonly calls: Set<Call>
  readonly stoppers: Array<(result: Effect.Effect<Leaks>) => void>
  /** The services of the node, after its layer is built. */
  runtime: Context.Context<never> | undefined
  isStopping: boolean
}

const noLeaks: Leaks = { fibers: [], timers: [] }

export class Machine {
  /** Counts the commands that start, end or pause a process. One that finds nothing to pause or resume does not count. */
  commands = 0
  /** The number of processes that it has started. */
  starts = 0
  /** What was last damaged on the present disk. */
  damage: Damage | undefined
  /** The faults that the test has set. The nemesis restores them after its own. */
  byHand: { skew: Skew; disk: DiskFaults.Faults } = { skew: {}, disk: {} }
  /** Whether it is a twin, has had one, or has told a lie. */
  hasLied = false
  private startedAt = 0
  private hasDiskFaults = false
  private isDiskFailing = false
  private readonly clock: MachineClock
  private present: Incarnation | undefined
  private down: NodeDown

  /** `name` is unique in the cluster: `a'` for a twin of `a`. */
  constructor(
    readonly name: NodeId,
    private readonly surroundings: Surroundings,
    readonly disk: Disk,
    readonly defects: Defects,
    public program: Program
  ) {
    this.clock = new MachineClock(surroundings.simulation.timers)
    this.down = new NodeDown({ node: name, reason: "stopped" })
  }

  get status(): Status {
    const { present } = this
    if (present === undefined) return this.down.reason
    if (present.process.state === "paused") return "paused"
    return present.isStopping ? "stopping" : present.runtime === undefined ? "starting" : "running"
  }

  /** The name under which its program runs. A twin has that of its original. */
  get id(): NodeId {
    return this.surroundings.wires.routes.nameOf(this.name)
  }

  /** The traffic of the whole cluster. */
  get traffic(): Readonly<Wires["traffic"]> {
    return this.surroundings.wires.traffic
  }

  /** Ends the run if the whole cluster has more messages in flight than this. */
  limitMessages(count: number): void {
    this.surroundings.wires.maxInFlight = count
  }

  get process(): Process | undefined {
    return this.present?.process
  }

  /** The time of day of the test. */
  get now(): number {
    return this.surroundings.simulation.timers.now
  }

  /** The services of the present process, after its layer is built. */
  get services(): Context.Context<never> | undefined {
    return this.present?.runtime
  }

  private report(kind: Event["kind"], text: string, leaks?: Leaks): void {
    this.surroundings.report({ node: this.name, kind, text, ...(leaks && { leaks }) })
  }

  restart(disk: RestartOptions<never, never>["disk"] = "same", program: Program = this.program): void {
    if (!this.surroundings.isOpen) return
    this.kill()
    this.program = program
    if (disk === "blank") {
      this.disk.wipe()
      this.defects.hasLostDisk = true
      this.damage = undefined
      this.report("wipe", "gets a blank disk")
    } else if (disk === "damaged") {
      const what = this.disk.damage()
      if (this.damage !== "journal") this.damage = what
      this.report("damage", what === undefined ? "has nothing on its disk to damage" : `has a damaged ${what}`)
    }
    this.start()
  }

  private start(): void {
    const { simulation, wires } = this.surroundings
    this.starts++
    this.startedAt = this.now
    this.defects.isDiskFaulty = this.isDiskFailing || this.damage !== undefined
    const process = this.disk.user = simulation.spawn(this.name, this.clock)
    const network = wires.networkOf(process, this.name)
    const { disk: { storage }, id } = this
    const own = Context.make(Network, network).pipe(
      Context.add(SimulatedNode, { name: id, isTwin: id !== this.name, network, storage, algorithmOf }),
      Context.add(Storage, storage),
      Context.add(Dispatcher, simulation.turnsOf(process))
    )
    const { layer, runtime } = this.program
    const serve = Effect.scoped(Effect.gen({ self: this }, function*() {
      const services = yield* Layer.buildWithMemoMap(layer, yield* Layer.makeMemoMap, yield* Effect.scope)
      const { calls } = incarnation
      // it closes after the calls have ended, and before the layer
      const scope = yield* Scope.fork(yield* Effect.scope, "sequential")
      yield* Effect.addFinalizer(() => Fiber.interruptAll([...calls].flatMap(({ fiber }) => fiber ?? [])))
      const ready = replaceServices(
        yield* Effect.context<never>(),
        Context.add(Context.merge(own, services), Scope.Scope, scope)
      )
      if (incarnation.isStopping) return yield* Effect.never
      incarnation.runtime = ready
      for (const call of calls) call.begin(ready)
      this.report("ready", "is ready")
      return yield* Effect.never
    }))
    const main = process.fork(Context.merge(runtime, own), serve)
    const incarnation: Incarnation = {
      process,
      main,
      calls: new Set(),
      stoppers: [],
      runtime: undefined,
      isStopping: false
    }
    this.present = incarnation
    process.onDefect = (cause, source, fiber) =>
      this.defects.add(cause, fiber === main ? "its layer or a finalizer has died" : source, incarnation.calls)
    // the process ends a moment after its main fiber, so that work which is about to end is not a leak
    main.addObserver((exit) => simulation.timers.after(1, () => process.enter(() => this.exit(incarnation, exit))))
    this.report("start", "starts")
  }

  private exit({ isStopping, process, runtime, stoppers }: Incarnation, exit: Exit.Exit<never, unknown>): void {
    const cause = Exit.isFailure(exit) ? exit.cause : Cause.empty
    const leaks = this.surroundings.simulation.leaksOf(process)
    const hasFailed = runtime === undefined && !(isStopping && Cause.hasInterruptsOnly(cause))
    const result = hasFailed || Cause.hasInterruptsOnly(cause) ? Effect.succeed(leaks) : Effect.die(Cause.squash(cause))
    for (const resume of stoppers.splice(0)) resume(result)
    if (hasFailed) {
      this.defects.failLayer(cause)
      this.end("failed", cause)
      this.report("fail", this.down.message, leaks)
    } else {
      this.end("stopped")
      this.report("stop", "has stopped", leaks)
    }
  }

  private end(reason: Down, failure?: Cause.Cause<unknown>): void {
    const { calls, process, stoppers } = this.present! // each caller has checked it
    const { simulation, wires } = this.surroundings
    this.present = undefined
    this.down = new NodeDown({ node: this.name, reason, failure })
    simulation.terminate(process)
    simulation.within(process, () => {
      wires.disconnect(process, this.name)
      this.disk.crash()
    })
    for (const call of calls) {
      calls.delete(call)
      this.defects.endCall(call)
      if (reason === "failed") this.defects.seeFailure()
      call.fail(this.down)
    }
    for (const resume of stoppers) resume(Effect.succeed(noLeaks))
  }

  kill(): void {
    this.commands++
    if (this.present === undefined) return this.relabel("killed")
    this.end("killed")
    this.report("kill", "is killed")
  }

  /** Called when the test ends. A node that has just restarted had no time to build its layer. */
  close(): void {
    if (this.status === "starting" && (this.starts === 1 || this.now - this.startedAt >= 1_000)) {
      this.surroundings.simulation.warn(
        `a layer was not built when the test ended: wait for node ${this.name} with \`run\``
      )
    }
    this.kill()
  }

  /** Changes the status of a node that is down to that of the last command. */
  private relabel(reason: "killed" | "stopped"): void {
    if (this.present === undefined && this.down.reason !== reason) this.down = new NodeDown({ node: this.name, reason })
  }

  /** Begins a stop, and returns an effect that waits for its end. */
  stop(): Effect.Effect<Leaks> {
    this.commands++
    this.resume()
    this.relabel("stopped")
    const { present } = this
    if (present === undefined) return Effect.succeed(noLeaks)
    let result: Effect.Effect<Leaks> | undefined
    present.stoppers.push((given) => result = given)
    present.isStopping = true
    interrupt(present.main)
    return Microtask.callback((resume) => result === undefined ? void present.stoppers.push(resume) : resume(result))
  }

  pause(): void {
    if (this.present === undefined) return
    this.commands++
    if (this.present.process.state !== "running") return
    this.surroundings.simulation.suspend(this.present.process)
    this.report("pause", "is paused")
  }

  resume(): void {
    if (this.present?.process.state !== "paused") return
    this.commands++
    this.present.process.resume()
    this.report("resume", "resumes")
  }

  skew({ offsetMillis = 0, rate = 1 }: Skew): void {
    const { clock } = this
    const isRight = offsetMillis === 0 && rate === 1
    if (isRight && clock.rate === 1 && clock.timeOfDay === this.now) return
    clock.set(offsetMillis, rate)
    this.present?.process.rearm()
    this.report("skew", isRight ? "has a correct clock" : `has a clock with offset ${offsetMillis} ms and rate ${rate}`)
  }

  setDiskFaults(faults: DiskFaults.Faults): void {
    const isFaulty = faults.failure !== undefined || faults.delay !== undefined
    this.disk.setFaults(faults)
    this.isDiskFailing = faults.failure !== undefined
    this.defects.isDiskFaulty ||= this.isDiskFailing
    if (!isFaulty && !this.hasDiskFaults) return
    this.hasDiskFaults = isFaulty
    this.report("disk", isFaulty ? `has disk faults ${JSON.stringify(faults)}` : "has a healthy disk")
  }

  /** Begins a lie, and returns a function that ends it. */
  lie(lie: Lie): () => void {
    const end = this.surroundings.wires.liarAt(this.name).begin(lie)
    this.hasLied = true
    this.report("lie", `begins the lie "${lie}"`)
    return () => {
      if (end()) this.report("lie", `ends the lie "${lie}"`)
    }
  }

  /** Called before the first start of a twin. `side` has the machines that it talks to. */
  becomeTwin(original: Machine, side: ReadonlyArray<NodeId>): void {
    this.disk.cloneFrom(original.disk) // the runtime would notice a blank disk under a known name, and hold back
    original.hasLied = this.hasLied = true
    this.report("lie", `is a twin of ${this.id}, and talks to [${side.join(", ")}]`)
  }

  endLies(): void {
    const liar = this.surroundings.wires.liarAt(this.name)
    if (!liar.isLying) return
    liar.endAll()
    this.report("lie", "ends its lies")
  }

  run<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E | NodeDown> {
    return Effect.flatMap(Effect.context<never>(), (context) => {
      let cancel: (() => void) | undefined
      // not the canceler of `async`, which Effect skips if the fiber is interrupted right after the registration
      return Effect.onInterrupt(
        Microtask.callback<A, E | NodeDown>((resume) => void (cancel = this.call(effect, context, resume))),
        () => Effect.sync(() => cancel?.())
      )
    })
  }

  /** Returns a function that interrupts the call. */
  private call<A, E>(
    effect: Effect.Effect<A, E>,
    context: Context.Context<never>,
    resume: (result: Effect.Effect<A, E | NodeDown>) => void
  ): (() => void) | undefined {
    const { present } = this
    const stopped = () => Effect.fail(new NodeDown({ node: this.name, reason: "stopped" }))
    if (this.status === "failed") this.defects.seeFailure()
    if (present === undefined) return void resume(Effect.fail(this.down))
    if (present.isStopping) return void resume(stopped())
    let isAwaited = true
    const call: Call = {
      fiber: undefined,
      fail: (error) => resume(Effect.fail(error)),
      begin: (runtime) => {
        const fiber = present.process.fork(
          Context.merge(context, runtime),
          effect
        )
        call.fiber = fiber
        this.surroundings.simulation.awaited.add(fiber)
        fiber.addObserver((exit) => {
          present.calls.delete(call)
          const isStopped = present.isStopping && Exit.hasInterrupts(exit)
          this.defects.endCall(call, isAwaited && !isStopped && Exit.isFailure(exit) ? exit.cause : undefined)
          resume(isStopped ? stopped() : exit)
        })
      }
    }
    present.calls.add(call)
    if (present.runtime !== undefined) call.begin(present.runtime)
    return () => {
      isAwaited = false
      if (call.fiber !== undefined) return interrupt(call.fiber)
      present.calls.delete(call)
      this.defects.endCall(call)
    }
  }
}
