/** The store as the queries of a task see it. They are those of production, and each of their reads is a wait of the task. */
import * as Effect from "effect/Effect"
import {
  buildKey,
  entriesOf,
  statesFingerprint,
  versionFingerprints
} from "../../../../durable/actors/internal/indexes/derived.js"
import type { Environment } from "../../../../durable/actors/internal/partition/Environment.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { actorKey, addressOf, entryKey } from "../../../../durable/actors/internal/rows/rowKeys.js"
import type { ActorType } from "../../../../durable/actors/internal/schemas/ActorType.js"
import { ActorStoreError, type Range, type RowKey } from "../../../../durable/actors/internal/stores/types.js"
import { injected } from "../Outside.js"
import { pageOfQuery, type Rows } from "./pages.js"
import type { Sandbox } from "./Sandbox.js"
import { type Read, type Readings, unpack } from "./Task.js"

export const unsupported = "uses a function of DurableActors that only operators need, which the check lacks. " +
  "Ask an actor instead, or leave its message out of the clients"

/** All nodes of a check run one release from the start, so each index is complete. */
const buildOf = (type: ActorType): Uint8Array => {
  const wanted = [statesFingerprint(type), ...type.indexes.flatMap((one) => versionFingerprints(one, type.manifest))]
  return records.buildRow.encode({
    wanted,
    complete: wanted.map((one) => [one, 1]),
    after: undefined,
    rowsAfter: undefined,
    hasOldStates: false,
    hasOldRows: false,
    corrected: [],
    outdated: [],
    obstacle: undefined
  })
}

const rowOf = (type: ActorType, id: string, text: string | undefined): Rows[number] => {
  const state = unpack(type, ["", text ?? ""])
  const entries = text === undefined ? undefined : entriesOf(type, type.read("state", state, undefined))
  const row = { id, state, entries, reminders: [], firstEvent: 1, lastEvent: 0 }
  return [actorKey(type.name, id), records.actorRow.encode(row)]
}

/** All rows seem to be in the first partition. `sandboxOf` returns the running task. */
export const storeOfQueries = (sandboxOf: () => Sandbox, all: Environment["types"]) => {
  const types = Array.from(all.values(), ({ type }) => type)
  const read = (wait: Omit<Read, "_tag">, toRow: (id: string, text: string) => Rows[number]) =>
    Effect.flatMap(sandboxOf().wait({ _tag: "Read", ...wait }), (json) =>
      json === undefined
        ? Effect.fail(injected(new ActorStoreError({ detail: "the store is out of reach" })))
        : Effect.succeed(Object.entries(JSON.parse(json) as Readings).map(([id, text]) => toRow(id, text)))) // see `Entry`
  const rowsIn = ({ after, partition, table }: Range): Effect.Effect<Rows, ActorStoreError> => {
    if (table !== "actors") throw sandboxOf().refuse(unsupported)
    for (const type of partition === 0 ? types : []) {
      const index = type.indexes.find(({ prefix }) => after.startsWith(prefix))
      if (index !== undefined) {
        const toEntry = (id: string, key: string) => [entryKey(index.entryOf(key)!, id), records.entryRow] as const
        return read({ type: type.name, index: index.name }, toEntry)
      }
      if (after.startsWith(actorKey(type.name, ""))) {
        return read({ type: type.name }, (id) => rowOf(type, id, undefined))
      }
    }
    return Effect.succeed([])
  }
  const get = (keys: ReadonlyArray<RowKey>) => {
    const builds = types.map((type) => [buildKey(type.name), buildOf(type)] as const)
    // a listing asks each partition for the actor with the empty id
    const actors = keys.filter(({ key, partition, table }) =>
      table === "actors" && !(key.endsWith("/") && partition > 0)
    )
      .map(({ key }) => addressOf(key))
    const type = types.find(({ name }) => name === actors[0]?.type)
    const ids = Object.fromEntries(actors.map(({ id }) => [id, true] as const))
    const rows = type === undefined
      ? Effect.succeed<Rows>([])
      : read({ type: type.name, ids }, (id, text) => rowOf(type, id, text))
    return Effect.map(rows, (found) => keys.map(({ key }) => [...builds, ...found].find(([own]) => own === key)?.[1]))
  }
  return {
    coordinate: () => Effect.succeed({ members: [], partitions: [] }),
    get: (keys: ReadonlyArray<RowKey>) => Effect.suspend(() => get(keys)),
    scan: (ranges: ReadonlyArray<Range>) =>
      Effect.forEach(ranges, (range) => Effect.map(rowsIn(range), (rows) => pageOfQuery(sandboxOf(), rows, range)))
  }
}
