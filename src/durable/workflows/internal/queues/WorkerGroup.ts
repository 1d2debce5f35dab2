/**
 * The workers of one Scope, such as that of a layer. When it closes, they take no more items, and it waits for all their running
 * ones together. It would otherwise interrupt one worker after the other, while the rest begin new items.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { withFiber } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { DurableActors, type Node } from "../../../actors/internal/node.js"
import { gapMillis, RunningWork } from "../../../actors/internal/runtime/Shutdown.js"

export class WorkerGroup {
  readonly running = new RunningWork()
  /** True while its workers must take no item. */
  isHeld = false
  private readonly open = new Microtask.Latch(true)
  readonly awaitOpen: Effect.Effect<void> = this.open.await
  /** The child of the Scope that has the finalizer. Unlike a finalizer, a child can be removed again. */
  private guard: Scope.Closeable | undefined = undefined

  constructor(private readonly node: Node, private readonly scope: Scope.Scope) {}

  /** Call it for each new worker. It moves the finalizer behind the fork of that worker, so that it runs before all interruptions. */
  readonly join: Effect.Effect<void> = Effect.uninterruptible(Effect.gen({ self: this }, function*() {
    const guard = yield* Scope.fork(this.scope, "sequential")
    let hasRun = false
    const finalizer = Effect.suspend(() => {
      hasRun = true
      return this.guard === guard && this.running.all.size > 0 ? this.close : Effect.void
    })
    yield* Scope.addFinalizer(guard, finalizer)
    // the Scope has begun to close already
    if (hasRun) return
    const previous = this.guard
    this.guard = guard
    if (previous !== undefined) yield* Scope.close(previous, Exit.void)
  }))

  /**
   * A fiber that has the node among its services is part of the program, and stops only these workers. Any other one closes the
   * layers of the program, so the whole node begins to shut down.
   */
  private readonly close: Effect.Effect<void> = withFiber((fiber) => {
    const { shutdown, tasks } = this.node.env
    const goesOn = Context.getOrUndefined(fiber.context, DurableActors) !== undefined
    this.isHeld = true
    this.open.closeUnsafe()
    // a worker may outlast this Scope
    const reopen = () => {
      this.isHeld = false
      this.open.openUnsafe()
    }
    return Effect.map(
      goesOn ? shutdown.drain(this.running) : shutdown.close(this.running),
      () => void tasks.run(Durations.sleep(gapMillis), reopen)
    )
  })
}
