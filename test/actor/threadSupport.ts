/** The actor system of a thread, within the reach of a test: its program runs on the test's thread, behind real ports. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { EventEmitter } from "node:events"
import { MessageChannel } from "node:worker_threads"
import * as Actor from "synod/actor/Actor"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as ActorThread from "synod/actor/ActorThread"
import { type Platform, ThreadPlatform } from "synod/actor/internal/threads/platform"
import { serveOn } from "synod/actor/internal/threads/serve"
import { replaceServices } from "synod/fibers/settings"

/** Spawns an actor on a thread. Returns its ref, the system of the thread, and an Effect that kills the thread. */
export const onThread = (
  given: Actor.Behavior<never>,
  options?: ActorSystem.SpawnOptions,
  spawnWith = ActorSystem.spawn
) =>
  Effect.gen(function*() {
    const fork = Effect.runForkWith(replaceServices(yield* Effect.context<never>(), Context.empty()))
    let system: ActorSystem.ActorSystemService
    let terminate: () => void
    const initial = (self: never) =>
      Effect.map(ActorSystem.ActorSystem, (own) => (system = own, given.definition.initial(self)))
    const behavior = { ...given, definition: { ...given.definition, initial } }
    const start: Platform["start"] = (assignment) => {
      const [{ port1, port2 }, handle] = [new MessageChannel(), new EventEmitter()]
      port1.on("message", (report) => handle.emit("message", report))
      const fiber = fork(serveOn(port2, assignment, behavior))
      // as with a Worker, the last reports arrive before the exit
      port1.once("close", () => handle.emit("exit", 0))
      fiber.addObserver(() => port2.close())
      terminate = () => (assignment.port.close(), fork(Fiber.interrupt(fiber)))
      return Object.assign(handle, { postMessage: port1.postMessage.bind(port1), terminate }) as never
    }
    const spawn = spawnWith(ActorThread.make("file:///guest", behavior), options)
    const ref = yield* Effect.provideService(spawn, ThreadPlatform, { channel: () => new MessageChannel(), start })
    return { ref, system: system!, kill: Effect.sync(() => terminate()) }
  })

export const spawnThread = onThread(Actor.make("guest", { messages: [], initial: () => 0 }).on({}))

/** Returns the context of a new thread of a system. */
export const threadOf = (parent: Context.Context<ActorSystem.ActorSystem>) =>
  Effect.map(Effect.provide(spawnThread, parent), ({ system }) => Context.make(ActorSystem.ActorSystem, system))
