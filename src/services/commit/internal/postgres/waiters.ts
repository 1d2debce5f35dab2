/**
 * The fibers that wait for the end of a branch. After a commit they run the callbacks of `sql.afterCommit`.
 *
 * No vote or commit waits for a callback, which may need the locks of another branch. The end of the node does, because
 * the pool of the client closes next.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import * as Durations from "../../../../time/Durations.js"
import type { TxId } from "../../AtomicCommit.js"

const drainMillis = 5_000

type Waiter = Parameters<typeof Microtask.awaitFiber<unknown, unknown>>[0]

export class Waiters {
  private readonly open = new Map<TxId, (isCommitted: boolean) => void>()
  private readonly running = new Set<Waiter>()

  /** Returns an Effect that waits for the end of the branch, and returns whether it has committed. */
  begin(tx: TxId): Effect.Effect<boolean> {
    let waiter: Waiter | undefined
    const ended = new Promise<boolean>((resolve) =>
      this.open.set(tx, (isCommitted) => {
        if (waiter !== undefined) this.running.add(waiter)
        resolve(isCommitted)
      })
    )
    return Effect.withFiber<boolean>((fiber) => {
      waiter = fiber
      fiber.addObserver(() => this.running.delete(fiber))
      return Effect.promise(() => ended)
    })
  }

  end(tx: TxId, isCommitted: boolean): void {
    this.open.get(tx)?.(isCommitted)
    this.open.delete(tx)
  }

  /** Waits for the fibers of the branches that have ended. */
  readonly drain: Effect.Effect<void> = Effect.suspend(() => {
    if (this.running.size === 0) return Effect.void
    const done = Effect.repeat(Effect.suspend(() => Effect.forEach([...this.running], Microtask.awaitFiber)), {
      until: () => this.running.size === 0
    })
    const late = Effect.andThen(
      Durations.sleep(drainMillis),
      ObservedLog.warning("The node stops while a callback of sql.afterCommit still runs. Its statements may fail.")
    )
    return Effect.asVoid(Effect.uninterruptible(Effect.raceFirst(done, late)))
  })
}
