/** Erases an actor. It stays paused meanwhile, so no message meets a part of it, also if the purge must be repeated. */
import * as Effect from "effect/Effect"
import { removeDeadLetter } from "../calls/inspection.js"
import { discard } from "../deploys/operations.js"
import type { Node } from "../node.js"
import { readable } from "../rows/listings.js"
import { deadLetterRow } from "../rows/records.js"
import { actorKey, keptKey, partitionOf } from "../rows/rowKeys.js"
import type { Page, Range } from "../stores/types.js"
import { rangeOf } from "./describe.js"
import { change } from "./owners.js"
import { rowOf } from "./pages.js"
import type { Address } from "./Pauses.js"

const forEachRow = <E>({ env }: Node, range: Range, f: (key: string, value: Uint8Array) => Effect.Effect<unknown, E>) =>
  Effect.gen(function*() {
    for (let after: string | undefined = range.after; after !== undefined;) {
      const { hasMore, rows }: Page = (yield* env.store.scan([{ ...range, after }]))[0]!
      yield* Effect.forEach(rows, (row) => f(...row), { concurrency: 16, discard: true })
      after = hasMore ? rows.at(-1)![0] : undefined
    }
  })

export const purge = (node: Node, { id, type }: Address, by: string) =>
  Effect.gen(function*() {
    const key = actorKey(type, id)
    const partition = partitionOf(key, node.env.store.partitions)
    const round = change(node, { action: "purge", type, id, by })
    const resume = change(node, { action: "resume", type, id, by, target: "purge" })
    const wasRunning = yield* change(node, { action: "pause", type, id, by })
    yield* Effect.tapError(round, ({ _tag }) => wasRunning && _tag !== "OutcomeUnknown" ? resume : Effect.void)
    while ((yield* rowOf(node.env, { type, id })) !== undefined) yield* round
    yield* forEachRow(node, rangeOf("actors", partition, keptKey(key, "")), (row) =>
      discard(node, `state/${partition}/${row}`))
    yield* forEachRow(node, rangeOf("dead_letters", partition), (row, value) =>
      readable(() =>
          deadLetterRow.decode(value)
        ).some((one) =>
          one.type === type && one.id === id
        )
        ? removeDeadLetter(node, `${partition}/${row}`, false)
        : Effect.void)
    yield* resume
  })
