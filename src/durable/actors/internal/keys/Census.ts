/**
 * Goes once through what Synod 0.9.0 or earlier has stored in a partition. It counts the marks, and gives the keys their pointers
 * (see `rowNames.ts`). Its position is stored with the count, so the next owner continues there.
 */
import * as Effect from "effect/Effect"
import type * as Semaphore from "effect/Semaphore"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import type { Epoch } from "../partition/Epoch.js"
import type { KeyTable } from "./KeyTable.js"
import { lastPlace } from "./MarkCount.js"
import { pageAfter } from "./markPages.js"
import { longMark, pointerOf } from "./rowNames.js"

/** A node reads at most ten pages a second. */
const pauseMillis = 100
/** A store without room for the pointers of a page is asked again after this time. */
const retryMillis = 600_000
/** The most that a pointer takes in any store. */
const pointerBytes = 64

export class Census {
  private fiber: AnyFiber | undefined = undefined

  /** The partitions of a node take `turns`. */
  constructor(
    private readonly epoch: Epoch,
    private readonly keys: KeyTable,
    private readonly turns: Semaphore.Semaphore
  ) {}

  heartbeat(): void {
    const { epoch, keys: { marks }, turns } = this
    if (epoch.status !== "serving" || this.fiber !== undefined || marks.counted === lastPlace) return
    const run = Effect.gen({ self: this }, function*() {
      while (marks.counted !== lastPlace && epoch.status === "serving") {
        const isDone = yield* turns.withPermits(1)(this.page())
        if (!isDone) yield* Durations.sleep(retryMillis)
      }
    })
    this.fiber = epoch.fork(run, (exit) => {
      this.fiber = undefined
      if (exit._tag === "Failure" && epoch.isOpen) epoch.env.reads.report(exit.cause)
    })
  }

  private page() {
    const { epoch, keys } = this
    return Effect.gen(function*() {
      const { end, rows, table } = yield* pageAfter(epoch, keys.marks.counted, longMark)
      const unlinked = rows.filter(({ key, value }) => table === "keys" && pointerOf(key, value) !== undefined)
      if (unlinked.length > 0 && !epoch.env.capacity.take(unlinked.length * pointerBytes)) return false
      yield* Effect.forEach(unlinked, ({ key }) => keys.addPointer(key), { concurrency: "unbounded", discard: true })
      const undated = rows.flatMap(({ mark }) => mark !== undefined && mark.markedAt === undefined ? [mark] : [])
      yield* epoch.commit({ writes: [keys.marks.pass(end, undated, table === "keys" && rows.length > 0)] })
      if (rows.length > 0) yield* Durations.sleep(pauseMillis)
      return true
    })
  }
}
