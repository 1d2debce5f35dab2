/**
 * The stored values that a starting release must be able to read, with those of open transactions. After a crash of all hosts, nobody
 * could apply a prepared step before the release is admitted. Its values are listed first, so one that is applied meanwhile is still seen.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Environment } from "../partition/Environment.js"
import { decodeRow, type TaskRow } from "../partition/taskRows.js"
import * as records from "../rows/records.js"
import { actorKey, generationPrefix } from "../rows/rowKeys.js"
import { type Client, type Draft, lockRow, notePrefixes, recordRow } from "../rows/transactions.js"
import type { ActorType } from "../schemas/ActorType.js"
import { isOfTask } from "../schemas/manifests.js"
import * as listings from "../stores/listings.js"
import { type ActorStoreError, type ActorStoreService, afterAllKeys } from "../stores/types.js"

const notesOf = (store: ActorStoreService, after: string) => {
  const range = { table: "counters", after, before: after + afterAllKeys, limit: 16 } as const
  const ranges = Array.from({ length: store.partitions }, (_, partition) => ({ ...range, partition }))
  const values = Stream.map(listings.rowsIn(store, ranges), ([, , value]) => value)
  return Stream.unwrap(Effect.as(store.coordinate([], []), values))
}

const draftsOf = (store: ActorStoreService) =>
  Stream.map(
    Stream.concat(notesOf(store, notePrefixes.Lock), notesOf(store, notePrefixes.Remainder)),
    (value) => lockRow.decode(value).draft
  )

const contentsIn = ({ id, step, type }: Draft, tag: string): ReadonlyArray<listings.Owned> => {
  const generation = step.collections.find(([, name]) => name === tag)?.[0]
  return step.rows.flatMap(({ key, table, value }) => {
    if (table !== "actors" || value === undefined) return []
    if (tag === "") return key === actorKey(type, id) ? listings.stateIn(value) : []
    if (generation === undefined || !key.startsWith(generationPrefix(generation))) return []
    const { bytes, format } = records.collectionRow.decode(value)
    return [{ id, state: { format, tag, bytes } }]
  })
}

/** Like `contentsOf` of the listings. */
export const contentsOf: typeof listings.contentsOf = (store, type, tag, sample) =>
  Stream.concat(
    listings.expand(draftsOf(store), (draft) => draft.type === type ? contentsIn(draft, tag) : []),
    listings.contentsOf(store, type, tag, sample)
  )

type Pending = listings.Addressed & { readonly kind: keyof typeof listings.tableOf | "task" }

/** Returns the parts and the outcomes of a transaction that an actor has started. */
export const messagesOf = (client: Client): ReadonlyArray<Pending> => {
  if (client._tag !== "Actor") return []
  const { id, onAbort, onCommit, onFailure, parts, type } = client
  const outcomes = [onCommit, onAbort, ...onFailure.map(([, message]) => message)]
  return [...parts, ...outcomes.map((message) => ({ type, id, message }))].map((one) => ({ ...one, kind: "send" }))
}

const messagesInRecord = (value: Uint8Array) => messagesOf(recordRow.decode(value).client)

const messagesInDraft = ({ step: { rows, sends } }: Draft): ReadonlyArray<Pending> => [
  ...sends.flatMap(({ body }) => listings.messageInBody(body).map((one) => ({ ...one, kind: "send" } as const))),
  ...rows.flatMap(({ key, table, value }) => {
    if (value === undefined) return []
    if (table === "counters" && key.startsWith(notePrefixes.Record)) return messagesInRecord(value)
    const kind = table === "jobs" ? "job" : table === "reminders" ? "reminder" : undefined
    return kind === undefined ? [] : listings.messageIn(kind, value).map((one): Pending => ({ ...one, kind }))
  })
]

/** Lists the tasks that are rows of their shards, each as the job that it will become. */
const waitingTasks = (env: Environment, type: string): Stream.Stream<Pending, ActorStoreError> =>
  Stream.flattenIterable(Stream.mapEffect(
    contentsOf(env.reads.patient, type, "tasks"),
    ({ id, state }) =>
      Effect.map(
        decodeRow<TaskRow>(env, { type, id }, state),
        (row): ReadonlyArray<Pending> =>
          row ? [{ kind: "task", type, id, message: { ...row.run, bytes: Uint8Array.from(row.run.bytes) } }] : []
      )
  ))

/** Lists the sends, the jobs and the reminders of a type, and the messages that will become such. */
export const pendingMessages = (
  env: Environment,
  { manifest, name }: ActorType
): Stream.Stream<Pending, ActorStoreError> => {
  const store = env.reads.patient
  return listings.expand(draftsOf(store), messagesInDraft).pipe(
    Stream.concat(listings.expand(notesOf(store, notePrefixes.Record), messagesInRecord)),
    Stream.concat(listings.storedMessages(store)),
    Stream.filter(({ type }) => type === name),
    Stream.concat(isOfTask(manifest) ? waitingTasks(env, name) : Stream.empty)
  )
}
