/** What an operator does with the marks of keys: count them, and remove the old ones. */
import * as Effect from "effect/Effect"
import type { Input } from "../../../../cluster/contract/actors/api.js"
import type { ExpiredMarks, MarkFigures } from "../../../../cluster/contract/actors/marks.js"
import { countIn, growthOf, lastPlace, markCountKey } from "../keys/MarkCount.js"
import type { ExpiredPage, ExpiryRequest } from "../keys/MarkUpkeep.js"
import type { Node } from "../node.js"
import type { ActorStoreError } from "../stores/types.js"
import { perform } from "./owners.js"
import { allPartitions } from "./pages.js"
import { invalid } from "./values.js"

/** One batch reads this many pages of rows. */
const pagesPerBatch = 16

/** Reads one row of each partition. */
export const countMarks = ({ env }: Node): Effect.Effect<MarkFigures, ActorStoreError> =>
  Effect.map(
    Effect.suspend(() =>
      env.store.get(allPartitions(env).map((partition) => ({ table: "counters", partition, key: markCountKey })))
    ),
    (values) => {
      const rows = values.map((value) => countIn(value, env.membership))
      const now = env.time.now()
      const sum = (of: (row: typeof rows[number]) => number) =>
        Math.round(rows.reduce((total, row) => total + of(row), 0))
      return {
        count: sum(({ all }) => all.count),
        bytes: sum(({ all }) => all.bytes),
        undated: sum(({ undated }) => undated),
        countPerDay: sum((row) => growthOf(row, now).count),
        bytesPerDay: sum((row) => growthOf(row, now).bytes),
        isComplete: rows.every(({ counted }) => counted === lastPlace)
      }
    }
  )

export type ExpiryBatch = Input<"expireMarks">

/** Takes the next batch. A cursor has a partition, and a place in it. */
export const expireMarks = Effect.fnUntraced(function*(node: Node, batch: ExpiryBatch) {
  const { store, time } = node.env
  const { before, cursor = "0/", undated = false } = batch
  if (!(Number.isFinite(before) && before <= time.now())) {
    return yield* invalid("the time before which marks expire must not be in the future")
  }
  const [, digits, place] = /^(\d{1,9})\/(|k[ -~]{1,1024}|w(?:%p\/[\w-]{13})?)$/.exec(cursor) ?? []
  if (place === undefined || Number(digits) >= store.partitions) {
    return yield* invalid("the cursor is not one that an expiry of marks has returned")
  }
  const total = { removed: 0, undated: 0, inUse: 0 }
  let partition = Number(digits)
  let after = place
  for (let pages = 0; pages < pagesPerBatch && partition < store.partitions; pages++) {
    const target = JSON.stringify({ before, undated, after } satisfies ExpiryRequest)
    const page = yield* perform<ExpiredPage>(node, { action: "expireMarks", partition, target })
    total.removed += page.removed
    total.undated += page.undated
    total.inUse += page.inUse
    if (page.end === lastPlace) partition++
    after = page.end === lastPlace ? "" : page.end
  }
  return { ...total, cursor: partition < store.partitions ? `${partition}/${after}` : null } satisfies ExpiredMarks
})
