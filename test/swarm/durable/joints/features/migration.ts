/** The judge of `migrate`: when it reports its end, the store has no state, row or reminder that needs the migration. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import { actorRow, collectionRow, type Value } from "../../../../../src/durable/actors/internal/rows/records.js"
import { generationPrefix, part } from "../../../../../src/durable/actors/internal/rows/rowKeys.js"
import { rowsOf } from "../../../../../src/durable/actors/internal/stores/listings.js"

/**
 * Names the values of an earlier version. It reads the store itself, because a step converts what it reads, and would hide
 * a value that the background work has skipped.
 */
export const unconvertedOf = (name: string) =>
  Effect.gen(function*() {
    const { env: { formats, store, types } } = yield* DurableActors.DurableActors
    const { type } = types.get(name)! // each host has the specimen
    const values: Array<readonly [subject: string, Pick<Value, "format">]> = []
    for (const [partition, , bytes] of yield* Stream.runCollect(rowsOf(store, "actors", part(name)))) {
      const { collections = [], id, state } = actorRow.decode(bytes)
      if (state !== undefined) values.push([`the state of ${id}`, state])
      for (const head of collections.filter((one) => type.has("collection", one.name))) {
        const rows = yield* Stream.runCollect(rowsOf(store, "actors", generationPrefix(head.generation).slice(0, -1)))
        // another partition can have a generation of the same name
        for (const [, , row] of [...rows].filter(([other]) => other === partition)) {
          values.push([`a row of ${head.name} of ${id}`, collectionRow.decode(row)])
        }
      }
    }
    const old: Array<string> = []
    for (const [subject, value] of values) {
      const { manifest } = (yield* formats.fetch(type, value)) ?? type
      if (manifest.version < type.manifest.version) old.push(subject)
    }
    for (const { id, name, type: owner, version } of yield* Stream.runCollect(DurableActors.reminders)) {
      if (owner === type.name && version !== type.manifest.version) old.push(`the reminder "${name}" of ${id}`)
    }
    return old
  })
