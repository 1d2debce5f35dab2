/**
 * The encodings of rows and of the messages between nodes. Each begins with the number of its layout, and a reader
 * refuses one that it does not know. A value has the lowest layout that can hold it.
 */
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import type * as Codec from "../../../../network/Codec.js"
import type { Call, PeerMessage, Stored } from "../../../../protocols/durable-actors/Types.js"
import {
  actor,
  type CallProgress,
  Key,
  key,
  type Layout,
  layoutOf,
  layoutsOf,
  lazy,
  Trace,
  twoLayouts,
  Value,
  type WithJson,
  withJson
} from "./layouts.js"
import { CoordinatorBody, Transacted, TransactionBody } from "./transactions.js"

export type { CallProgress, Key, Layout, Trace, Value }

const { Array: List, Boolean: Flag, Number: Num, String: Text, Struct, TaggedStruct, UndefinedOr, Union } = Schema
const { optional } = Schema
const Bytes = Schema.Uint8ArrayFromSelf

/** Whether a value has one of these fields. */
const hasAny = (...names: ReadonlyArray<string>) => (value: object): boolean =>
  names.some((name) => Reflect.get(value, name) !== undefined)

/** The keys of the calls that a send causes are derived from its `origin`, also after a retry. See `origins.ts`. */
const message = { ...actor, origin: UndefinedOr(Text), message: Value, isAsk: Flag }

const Body = Union(
  TaggedStruct("Message", { ...message, key: UndefinedOr(Struct(key)), trace: UndefinedOr(Trace) }),
  /** Asks for the events after a number, and waits for one. Without a number it asks for the number of the last. */
  TaggedStruct("Poll", { ...actor, after: UndefinedOr(Num) }),
  /** Removes a dead letter, and sends it again if `isResent`. */
  TaggedStruct("Remove", { key: Text, isResent: Flag })
)

/** Names the state of a watched actor. A new `generation` says that its events may not explain how it has changed. */
const Revision = Struct({ generation: Text, changes: Num })
export type Revision = typeof Revision.Type

/** The name of a type, and its format and its version when a job has called. */
const CallFormat = Schema.Tuple(Text, Text, Num)

const AttemptReport = Union(
  TaggedStruct("Running", {}),
  /** It is answered when the call may leave. A call with a key by content has the formats of the called type and of its own. */
  TaggedStruct("Calls", {
    callee: Struct({ key: Text, partition: Num }),
    formats: List(CallFormat),
    hasOwnKeys: Flag
  }),
  TaggedStruct("Succeeded", { sends: List(Struct({ partition: Num, from: Text, to: Text, body: Bytes })) }),
  /** Without a delay the job is given up. */
  TaggedStruct("Failed", { text: Text, json: UndefinedOr(Text), delay: UndefinedOr(Num) }),
  TaggedStruct("Interrupted", {}),
  /** The elements of a Stream that follow the first `after`. It gets `Done` after their commit, or `Crashed`. */
  TaggedStruct("Elements", { attempt: Text, after: Num, elements: List(Value) })
)

/** What a client shows at an actor. Of two entries with the same user and connection, the higher `version` is the newer. */
const PresenceEntry = Struct({ user: Text, connection: Text, version: Num, json: Text })
export type PresenceEntry = typeof PresenceEntry.Type

const LaterBody = Union(
  /** The step of a view changes nothing, and answers with `View`. */
  TaggedStruct("Message", {
    ...message,
    key: UndefinedOr(Key),
    trace: UndefinedOr(Trace),
    caller: optional(Text),
    isView: optional(Flag),
    /** The caller is inside a SQL transaction, so the step must change nothing. */
    isReadOnly: optional(Flag)
  }),
  /** Like `Poll`. It waits only while the actor has this revision, and gets `Changes`. */
  TaggedStruct("Watch", { ...actor, after: UndefinedOr(Num), revision: UndefinedOr(Revision) }),
  /** Deletes these rows of `keys`, which belong to the calls of steps that cannot run again. */
  TaggedStruct("Forget", { rows: List(Text) }),
  /** Deletes a waiting message or a kept state. The `key` of a send is its session and its number. */
  TaggedStruct("Discard", { ...actor, kind: Schema.Literal("send", "job", "reminder", "state"), key: Text }),
  /** A call of the operator `by`. `target` names a step, a revision or a job. */
  TaggedStruct("Operate", {
    ...actor,
    action: Schema.Literal(
      "report",
      "describe",
      "interrupt",
      "pause",
      "resume",
      "resumeAll",
      "retry",
      "set",
      "purge",
      "deliver"
    ),
    by: Text,
    target: Text,
    state: UndefinedOr(Value)
  }),
  /** A former owner reports on the attempt that it still runs. `key` is that of the job's row, and `lease` that owner's epoch. */
  TaggedStruct("Attempt", { key: Text, lease: Num, report: AttemptReport }),
  /** Waits for the call that has this row of `keys`, if one runs. It gets `Done` if the row exists, and otherwise `Absent`. */
  TaggedStruct("FindKey", { row: Text }),
  /** A gateway's entries at an actor. It waits while it has `known` the serials of all other groups. Without those it gets `Done`. */
  TaggedStruct("Presence", {
    ...actor,
    group: Text,
    serial: Num,
    entries: List(PresenceEntry),
    known: UndefinedOr(List(Schema.Tuple(Text, Num)))
  }),
  /** Asks all gateways to check the access to the actor with this digest again. It gets `Done`. */
  TaggedStruct("Recheck", { actor: Text }),
  /** Waits while the owner has this `ring`, and no recheck `after` this serial. It gets `Rechecks`. */
  TaggedStruct("AwaitRechecks", { gateway: Text, ring: UndefinedOr(Text), after: Num }),
  /**
   * Admits a user to the events after `last` at the latest, for `millis`, and gets `Events`. Without `last` it ends the
   * admission, and without a `user` all those to the actor.
   */
  TaggedStruct("Admission", { actor: Text, user: UndefinedOr(Text), last: UndefinedOr(Num), millis: Num })
)
export type Body =
  | Exclude<typeof Body.Type, { readonly _tag: "Message" }>
  | typeof LaterBody.Type
  | typeof TransactionBody.Type
  | typeof CoordinatorBody.Type
export type BodyOf<Tag> = Extract<Body, { readonly _tag: Tag }>
const isLaterCall = ({ caller, isReadOnly, isView, key }: BodyOf<"Message">): boolean =>
  (caller ?? isReadOnly ?? isView ?? key?.stable ?? key?.minLifetime ?? key?.isGenerated) !== undefined
const layoutOfBody = (one: Body): number => {
  switch (one._tag) {
    case "Message":
      return isLaterCall(one) ? 2 : 1
    case "Poll":
    case "Remove":
      return 1
    case "Begin":
    case "Prepare":
    case "Settle":
    case "Finish":
      return 3
    case "Lock":
    case "Decide":
    case "Unlock":
    case "AwaitEpoch":
      return 4
    default:
      return 2
  }
}
export const body = layoutsOf<Body>(
  // each codec gets only the values that `layoutOfBody` assigns to it
  {
    1: lazy(Body) as never,
    2: lazy(LaterBody) as never,
    3: lazy(TransactionBody) as never,
    4: lazy(CoordinatorBody) as never
  },
  layoutOfBody
)

const refusals = ["Unreachable", "Overloaded", "OutboxFull", "Full", "TooLarge", "KeyReused", "Unsupported"] as const

const Outcome = Union(
  TaggedStruct("Done", {}),
  TaggedStruct("Success", { value: Value }),
  TaggedStruct("Failure", { value: Value }),
  TaggedStruct("Refused", { reason: Schema.Literal(...refusals), detail: Text }),
  TaggedStruct("Crashed", { detail: Text }),
  TaggedStruct("Events", { after: Num, values: List(Value) }),
  TaggedStruct("Lost", { first: Num, last: Num }),
  TaggedStruct("Absent", {})
)
const LaterOutcome = Union(
  /** After `Unknown` the caller waits for the next owner, which may run another release. */
  TaggedStruct("Refused", { reason: Schema.Literal("Deadlock", "Unknown", "Paused"), detail: Text }),
  TaggedStruct("Report", { json: Text }),
  TaggedStruct("Conflict", { detail: Text }),
  TaggedStruct("Changes", { after: Num, values: List(Value), revision: Revision }),
  /** The answer of a view, and the number of the last event before it. */
  TaggedStruct("View", { value: Value, number: Num }),
  /**
   * The other groups of an actor, with the entries of those that have changed, and the keys of the caller's entries that have no
   * place. Unless the owner `isSettled`, further groups may not have reached it yet.
   */
  TaggedStruct("Groups", {
    groups: List(Struct({ name: Text, serial: Num, entries: UndefinedOr(List(PresenceEntry)) })),
    refused: List(Text),
    isSettled: Flag
  }),
  /** The digests of the actors that were named up to the serial `last`. They are undefined if the owner has dropped some. */
  TaggedStruct("Rechecks", { ring: Text, last: Num, actors: UndefinedOr(List(Text)) }),
  /** Stands for the answer of a key that has become a mark. That of a transaction has a hash of its `parts`. */
  TaggedStruct("Expired", { hasFailed: Flag, parts: UndefinedOr(Text) })
)
export type Outcome = (typeof Outcome.Type | typeof LaterOutcome.Type | Transacted) & {
  readonly isKeyUnused?: boolean
  /** Set if the call repeats one of an earlier attempt: the number of those attempts' calls to the actor, from that one on. */
  readonly callsFromHere?: number
}
export type Refusal = Extract<Outcome, { readonly _tag: "Refused" }>["reason"]
const isLaterOutcome = (one: Outcome): boolean =>
  one._tag === "Refused"
    ? !refusals.some((reason) => reason === one.reason)
    : one._tag === "Report" || one._tag === "Conflict" || one._tag === "Changes" || one._tag === "View" ||
      one._tag === "Groups" || one._tag === "Rechecks" || one._tag === "Expired"
const plainOutcome = layoutsOf<Outcome>(
  // as for `body`
  { 1: lazy(Outcome) as never, 2: lazy(LaterOutcome) as never, 4: lazy(Transacted) as never },
  (one) => one._tag === "Transacted" ? 4 : isLaterOutcome(one) ? 2 : 1
)

/** Layout 3 comes before another layout, and says that the call has left its automatic key unused. */
export const withUnusedKey = (bytes: Uint8Array): Uint8Array => {
  const whole = new Uint8Array(1 + bytes.length)
  whole[0] = 3
  whole.set(bytes, 1)
  return whole
}

/** Layout 5 puts `callsFromHere` before another layout, in six bytes. */
export const withCallsFromHere = (bytes: Uint8Array, count: number): Uint8Array => {
  const whole = Buffer.concat([Buffer.of(5, 0, 0, 0, 0, 0, 0), bytes])
  whole.writeUIntBE(count, 1, 6)
  return new Uint8Array(whole)
}

export const outcome: Omit<Layout<Outcome>, "codec"> = {
  encode: (one) => one.isKeyUnused === true ? withUnusedKey(plainOutcome.encode(one)) : plainOutcome.encode(one),
  decode: (bytes) => {
    if (bytes[0] === 3) return { ...plainOutcome.decode(bytes.subarray(1)), isKeyUnused: true }
    if (bytes[0] !== 5) return plainOutcome.decode(bytes)
    return {
      ...plainOutcome.decode(bytes.subarray(7)),
      callsFromHere: Buffer.from(bytes.subarray(1, 7)).readUIntBE(0, 6)
    }
  }
}

/** Returns the answers of a transaction that has committed, or else the outcome of the part that has aborted it. */
export const outcomesIn = (result: Transacted["result"]): ReadonlyArray<Outcome> =>
  (result._tag === "Committed" ? result.answers : [result.reason.outcome]).map(outcome.decode)

/** A collection that has rows. None has a sort key above `last`. The release with `format` has written it last. */
const CollectionHead = Struct({ name: Text, generation: Text, size: Num, last: Text, format: Text })
export type CollectionHead = typeof CollectionHead.Type

const actorFields = {
  id: Text,
  state: UndefinedOr(Value),
  reminders: List(Schema.Tuple(Text, Text)),
  firstEvent: Num,
  lastEvent: Num
}

/**
 * A row of `actors`. `reminders` has the key of the row of each. A deleted actor keeps a row without a state for as long as
 * it has events. See `events/Remains.ts` for what follows.
 */
const ActorRow = Struct({
  ...actorFields,
  /** The names of its kept states. */
  kept: optional(List(Text)),
  /** The format that has kept the last one, while no other has written since. That state has all that the row carries. */
  keptBy: optional(Text),
  collections: optional(List(CollectionHead)),
  /** Its entries in the indexes. */
  entries: optional(List(Text)),
  /** See `eventNumbers.ts`. */
  eventOffsets: optional(List(Schema.Tuple(Num, Num))),
  /** What a deleted execution of a workflow keeps until a purge. */
  mark: optional(Text)
})
export type ActorRow = WithJson<typeof ActorRow.Type>
const isLaterRow = (row: ActorRow): boolean =>
  row.kept !== undefined || row.collections !== undefined || row.entries !== undefined ||
  row.eventOffsets !== undefined || row.mark !== undefined
export const actorRow = withJson<typeof ActorRow.Type>(twoLayouts(
  Struct(actorFields),
  ActorRow,
  isLaterRow
))

/** True if a row says nothing that its absence would not say. */
export const isBlank = ({ collections, lastEvent, reminders, state }: ActorRow): boolean =>
  state === undefined && lastEvent === 0 && reminders.length === 0 && collections === undefined

/** Most steps change only the state. V8 takes microseconds to spread a row that is itself a copy. */
export const withState = (row: ActorRow, state: Value | undefined, keptBy: string | undefined): ActorRow => {
  if (keptBy !== row.keptBy) return { ...row, state, keptBy }
  const { firstEvent, id, lastEvent, reminders } = row
  return isLaterRow(row) || row.json !== undefined || keptBy !== undefined
    ? { ...row, state }
    : { id, state, reminders, firstEvent, lastEvent }
}

const rowFields = { format: Text, bytes: Bytes }
const CollectionRow = Struct({ ...rowFields, keptBy: optional(Text) })

/** A row of `actors`, under `%r/generation/sort key`: a map with one entry of a collection. `keptBy` is as for an actor. */
export const collectionRow = withJson(layoutsOf<typeof CollectionRow.Type>(
  { 2: lazy(Struct(rowFields)), 4: lazy(CollectionRow) },
  ({ keptBy }) => keptBy === undefined ? 2 : 4
))

/** A row of `actors`, under `%r/generation/name`: the key of a reminder. */
export const reminderNameRow = layoutOf(Text, 2)

/** A row `~garbage/generation` of `counters`: the name of a collection whose rows are to be deleted. */
export const garbageRow = layoutOf(Text, 2)

/** The value of each row of `actors` under `%i/index/sort key/id`. */
export const entryRow = Uint8Array.of(2)

/**
 * A row `~derived/type` of `counters`. The steps keep the indexes and the JSON whose fingerprints are `wanted`. Some have been
 * `complete` since an epoch. A pass continues `after` a key, unless it has ended.
 */
const BuildRow = Struct({
  wanted: List(Text),
  complete: List(Schema.Tuple(Text, Num)),
  after: UndefinedOr(Text),
  /** The same for the pass that renews the JSON of collections. */
  rowsAfter: UndefinedOr(Text),
  /** Whether these passes have met values that need a migration. */
  hasOldStates: Flag,
  hasOldRows: Flag,
  /** The indexes that have got other entries under the present Schemas, and those whose function has changed unnoticed. */
  corrected: List(Text),
  outdated: List(Text),
  obstacle: UndefinedOr(Text)
})
export type BuildRow = typeof BuildRow.Type
export const buildRow = withJson(layoutOf(BuildRow, 2))

/** A row of `actors`, under `%kept/type/id/name`: a state or a row whose successor has lost values of these `fields`. */
export const keptRow = layoutOf(Struct({ ...actor, state: Value, fields: List(Text), time: Num }), 2)

const numbers = List(Num)
const Repeat = Union(
  TaggedStruct("Every", { millis: Num }),
  TaggedStruct("Cron", {
    zone: UndefinedOr(Text),
    seconds: numbers,
    minutes: numbers,
    hours: numbers,
    days: numbers,
    months: numbers,
    weekdays: numbers,
    /** Whether a day must match both `days` and `weekdays`. */
    and: Flag
  })
)
export type Repeat = typeof Repeat.Type

const reminder = { ...actor, name: Text, repeat: UndefinedOr(Repeat), message: UndefinedOr(Value) }

/** A row of `reminders`, whose key has its time. One without a message removes the events of a deleted actor. */
const ReminderRow = Struct({
  ...reminder,
  trace: optional(Trace),
  /** The time of day at which it got its next time. A reminder for a fixed date has none. */
  scheduledAt: optional(Num),
  /** Its times before it was pulled back. They hold again if it was the earlier clock that was right. */
  pulledFrom: optional(Struct({ due: Num, scheduledAt: Num })),
  /** The key of the one dead letter of a repeated reminder, and how often it has failed. */
  failures: optional(Struct({ key: Text, count: Num }))
})
export type ReminderRow = typeof ReminderRow.Type
export const reminderRow: Layout<ReminderRow> = twoLayouts(
  Struct(reminder),
  ReminderRow,
  hasAny("trace", "scheduledAt", "failures")
)

const job = { ...actor, key: Text, job: Value }
const JobRow = Struct({ ...job, trace: optional(Trace) })
export type JobRow = typeof JobRow.Type
export const jobRow: Layout<JobRow> = twoLayouts(Struct(job), JobRow, hasAny("trace"))

const deadLetter = { ...actor, message: Value, isJob: Flag, origin: Text, cause: Text }

/**
 * A row of `dead_letters`, whose key begins with its time. The `origin` of a job is its key. If the message has no
 * format, it is a row that could not be decoded: `tag` is its table, and `origin` its key.
 */
const DeadLetterRow = Struct({ ...deadLetter, count: optional(Num) })
export type DeadLetterRow = typeof DeadLetterRow.Type
export const deadLetterRow: Layout<DeadLetterRow> = twoLayouts(Struct(deadLetter), DeadLetterRow, hasAny("count"))

/** A row `~order/hash` of `counters`: the place of a dead letter among the messages of its sender. Both actors are given by their keys. */
const OrderNote = Struct({
  origin: Text,
  receiver: Text,
  sender: Text,
  /** The key of the dead letter, and the class of its message. */
  letter: Text,
  tag: Text,
  /** The classes of the first later messages that the receiver has handled. */
  passedBy: List(Text),
  /** False if the dead letter had no note before its retry, so that other messages may have passed it. */
  isComplete: Flag,
  /** True from the retry of the dead letter until its message is handled, or is a dead letter again. */
  isRetried: Flag,
  /** True if that retry was forced, and so may pass earlier dead letters. */
  isForced: Flag,
  /** The name of the tripwire when the record began: see `format4Tripwires.ts`. */
  tripwire: UndefinedOr(Text)
})
export type OrderNote = typeof OrderNote.Type
export const orderRow = layoutOf(OrderNote, 2)

/** A row of `keys` as Synod 0.3.0 wrote it. Its row of `expiry` begins with a time of day, and has the key of this row. */
export const namedKeyRow = layoutOf(Struct({ layout: Text, tag: Text, digest: Text, outcome: Bytes }))
export const expiryRow = layoutOf(Text)

/**
 * Where the stored work is that has caused a call: the note of a `job`, the row of a `send`, or a row of `reminders` from this key
 * on. The result of a job has the last two, because it becomes a reminder if its handler crashes.
 */
const Work = Struct({
  partition: Num,
  job: optional(Text),
  send: optional(Text),
  reminders: optional(Text),
  actor: optional(Text)
})
export type Work = typeof Work.Type
export const work = layoutOf(Work, 2)

/**
 * The value of a later row of `expiry` is empty, unless a handler or a job has made the call. It then has the `keyLifetime` for
 * which the row was written, and the lifetime that the caller relies on. See `keys/Retention.ts` for the rest.
 */
const ExpiryTerms = Struct({ keyLifetime: Num, minLifetime: Num, work: UndefinedOr(Work), wasAbsent: Flag })
export type ExpiryTerms = typeof ExpiryTerms.Type
export const expiryTermsRow = layoutOf(ExpiryTerms, 2)

/** A row `~retry/hash` of `counters`: see `dead-letters/Retries.ts`. `from` and `to` are those of the send. */
const RetryNote = Struct({ origin: Text, from: Text, to: Text, trustedUntil: Num, isForced: Flag })
export type RetryNote = typeof RetryNote.Type
export const retryRow = layoutOf(RetryNote, 2)

/** A row of `keys` under a hash. A store has millions, so it has no byte to spare. */
export interface KeyRow {
  /** Ten bytes, or none if the message could not be read. */
  readonly digest: Uint8Array
  /** The format of the release that has computed the digest, unless the outcome has a value of that format. */
  readonly format: string | undefined
  /** Six bytes of the hash of its actor, by which a purge finds the row. A stored row may lack them if its outcome has no value. */
  readonly actor?: string | undefined
  /** The age of the partition when an automatic key was made. It leads to its row of `expiry`. */
  readonly second: number | undefined
  /** The number of calls with which the caller's work had changed the actor before this one, if they are counted. */
  readonly index?: number | undefined
  /** True if it has no row of `expiry`: see `keys/marks.ts`. */
  readonly isMark?: boolean | undefined
  /** True if it leaves no mark, because Synod has generated the key, or its actor was purged. */
  readonly isTemporary?: boolean | undefined
  readonly outcome: Uint8Array
}

/** The first byte of a row says what it has. The bits of `digest` are its length. */
const keyBits = { isMark: 1, isTemporary: 4, digest: 10, index: 16, actor: 32, format: 64, second: 128 }

/** A row leaves out this outcome. It has no value, so its row needs the room for a format. */
const done = () => outcome.encode({ _tag: "Done" })

const keyCodec: Codec.Codec<KeyRow> = {
  encode: ({ actor, digest, format, index, isMark, isTemporary, outcome, second }, writer) => {
    writer.u8(
      digest.length | (isMark === true ? keyBits.isMark : 0) | (isTemporary === true ? keyBits.isTemporary : 0) |
        (actor === undefined ? 0 : keyBits.actor) | (format === undefined ? 0 : keyBits.format) |
        (second === undefined ? 0 : keyBits.second) | (index === undefined ? 0 : keyBits.index)
    )
    writer.raw(digest)
    if (actor !== undefined) writer.raw(Buffer.from(actor, "base64url"))
    if (format !== undefined) writer.raw(Buffer.from(format, "base64url"))
    if (second !== undefined) writer.varint(second)
    if (index !== undefined) writer.varint(index)
    if (format === undefined || Buffer.compare(outcome, done()) !== 0) writer.raw(outcome)
  },
  decode: (reader) => {
    const head = reader.u8()
    return {
      isMark: (head & keyBits.isMark) !== 0,
      isTemporary: (head & keyBits.isTemporary) !== 0,
      digest: reader.raw(head & keyBits.digest),
      actor: head & keyBits.actor ? Buffer.from(reader.raw(6)).toString("base64url") : undefined,
      format: head & keyBits.format ? Buffer.from(reader.raw(9)).toString("base64url") : undefined,
      second: head & keyBits.second ? reader.varint() : undefined,
      index: head & keyBits.index ? reader.varint() : undefined,
      outcome: reader.remaining === 0 ? done() : reader.raw(reader.remaining)
    }
  }
}

export const keyRow = layoutsOf({ 2: () => keyCodec }, () => 2)

/**
 * Takes the place of the outcome in a row of `keys/CallCounts.ts`. `attempt` has made the last call, and `earlier` is the `total` before
 * its first. Each class has the attempt, the index and the `failures` of its own last call.
 */
const CallCounts = Struct({
  attempt: Text,
  earlier: Num,
  total: Num,
  classes: List(Struct({ tag: Text, count: Num, attempt: Text, lastIndex: Num, failures: Num }))
})
export type CallCounts = typeof CallCounts.Type
export const callCounts = layoutOf(CallCounts, 6)

/**
 * The row `~clock` of `counters`. `age` is the time for which hosts have served the partition, and `time` is the latest
 * time of day of its owners.
 */
export const clockRow = layoutOf(Struct({ age: Num, time: Num }), 2)

/**
 * A row `~suspect/name` of `counters`: a stored message has begun after an unclean takeover. `losses` counts the hosts
 * that were lost while it ran alone, and `timeouts` how often it has outlasted its time alone.
 */
export const suspectRow = layoutOf(
  Struct({
    losses: Num,
    timeouts: Num,
    /** After a handover without a suspicion, the last epoch that may follow it without a loss. Otherwise 0. */
    trustedUntil: Num
  }),
  2
)

/**
 * The row `~troubles` of `counters`: the stuck actors of a partition, and their sends that wait. `firstAt` is the time of day of
 * the first attempt. A send is named by the partition of its receiver, and by its number.
 */
const TroublesNote = Struct({
  actors: List(Struct({ type: Text, id: Text, topic: Text, covers: UndefinedOr(Text), reason: Text, firstAt: Num })),
  sends: List(Struct({ partition: Num, sequence: Num, reason: Text, firstAt: Num }))
})
export type TroublesNote = typeof TroublesNote.Type
export const troublesRow = layoutOf(TroublesNote, 2)

/** The failed attempts of a job, the ages of the partition at the first and the last, and its delay. */
const Failures = Struct({ count: Num, firstAt: Num, lastAt: Num, delay: Num })
export type Failures = typeof Failures.Type
/** A row `~failures/key` of `counters`: see `jobs/format4Failures.ts`. */
export const failuresRow = layoutOf(Failures, 2)

/** A row `~position/key` of `counters`: how many elements of a job's Stream have been handled, if it runs at a former owner. */
export const positionRow = layoutOf(Struct({ lease: Num, position: Num }), 2)

/** A row `~backlog/hash` of `counters`: the actor and the name of a queue, its ready items, and the time of day of the oldest. */
export const backlogRow = layoutOf(Struct({ type: Text, id: Text, name: Text, count: Num, firstAt: Num }), 2)

/** A row `~fence/hash` of `counters`: the lowest number that a client's call may have, and the partition's age when it was set. */
export const fenceRow = layoutOf(Struct({ number: Num, age: Num }), 2)

/** A row `~job/key` of `counters`: see `jobs/notes.ts`. It stays while the job is a dead letter, if it has a name or has called. */
const JobNote = Struct({
  failures: UndefinedOr(Failures),
  lastError: UndefinedOr(Text),
  /**
   * A hash of the text of the last error, and the number of failures in a row that have had this text. `inputs` has the latest
   * errors, with equal neighbours joined. Only an error such as a string, which its JSON reproduces, has `json`.
   */
  streak: UndefinedOr(
    Struct({ digest: Text, count: Num, inputs: List(Struct({ json: UndefinedOr(Text), count: Num })) })
  ),
  /** Each type that the job has called with keys by content, and then also its own, as they were at the first such call. */
  formats: List(CallFormat),
  /** How often an operator has forced it past a migration. Each time, its calls get new automatic keys. */
  generation: Num,
  /** Set once it has called with a key of the application. After a retry without force, no attempt may begin past that time. */
  ownKeys: UndefinedOr(Struct({ trustedUntil: Num, isEnforced: Flag })),
  /** The epoch of a former owner at which an attempt still runs. */
  lease: UndefinedOr(Num),
  /** The key of its dead letter, and its actor and its escaped name. `tripwire` names the one that was intact at its end. */
  letter: UndefinedOr(Struct({ key: Text, actorKey: Text, name: UndefinedOr(Text), tripwire: UndefinedOr(Text) }))
})
export type JobNote = typeof JobNote.Type
export const jobNoteRow = layoutOf(JobNote, 2)

export const eventRow = layoutOf(Value)

export const stored: Layout<Stored<Uint8Array>> = layoutOf(Union(
  TaggedStruct("Member", { id: Text, beat: Num, isLeaving: Flag }),
  TaggedStruct("Receipt", { sentAt: Num, outcome: Bytes }),
  TaggedStruct("Sent", { from: Text, to: Text, after: Num, body: Bytes }),
  TaggedStruct("Counter", { value: Num })
))

/** What a call tells its owner about the present. Each attempt to send it has new terms. */
export interface Terms {
  /** The time for which the caller still waits. */
  readonly timeout?: number | undefined
  /** The steps that wait for the call: see `step/Origin.ts`. */
  readonly blocked?: ReadonlyArray<string> | undefined
}

export type CallWithTerms = Call<Uint8Array> & Terms

const address = { partition: Num, epoch: Num, session: Text, sequence: Num }
const call = { ...address, floor: Num, after: Num, sentAt: Num, isRetry: Flag, body: Bytes }
const release = { partition: Num, session: Text, floor: Num }

export const peerMessage: Layout<PeerMessage<Uint8Array>> = twoLayouts(
  Union(
    TaggedStruct("Call", call),
    TaggedStruct("Answer", {
      ...address,
      status: Schema.Literal("Done", "Full", "Forgotten", "Moved"),
      outcome: UndefinedOr(Bytes)
    }),
    TaggedStruct("Release", release)
  ),
  Union(
    TaggedStruct("Call", { ...call, timeout: Num, blocked: UndefinedOr(List(Text)) }),
    TaggedStruct("Release", { ...release, answered: List(Schema.Tuple(Num, Num)) })
  ),
  (message) => "timeout" in message || "answered" in message
)

/**
 * A row of `schemas`, under `format/name`: the descriptions of the Schemas of a type, by the name of each part, and its `edits`.
 * `messageVersion` is the earliest version whose messages are known to have the same meaning. Two releases of one
 * version may differ in it, so compare it only with a `version`.
 */
const Manifest = Struct({ type: Text, version: Num, messageVersion: Num, parts: List(Schema.Tuple(Text, Text)) })
export type Manifest = typeof Manifest.Type
export const manifest = layoutOf(Manifest)

/** A row of `schemas`, under `rank/type/format`: the order in which hosts have first run the formats of a type. */
export const rank = layoutOf(Num)

/** A row of `schemas`, under `release/name`: for each type its format, and then those from which it migrates. */
export const releaseRow = layoutOf(List(Schema.Tuple(Text, List(Text))), 2)

/**
 * A row of `schemas`, under `served/type/name`: such formats that a host has run. The last to start has the highest number.
 * `isAlone` says that no host of another release ran then. `migration` is a hash of the code that converts its states.
 */
const Served = Struct({ number: Num, formats: List(Text), isAlone: Flag, migration: Text })
export type Served = typeof Served.Type
export const servedRow = layoutOf(Served, 2)

/** A row of `schemas`, under `release-jobs/name`: for each type of a release, the tags of its jobs. */
export const releaseJobsRow = layoutOf(List(Schema.Tuple(Text, List(Text))), 2)

/**
 * A row of `schemas`, under `served-jobs/type/name`: the tags of the jobs at the start with this `number`. It counts only
 * if the row `served/type/name` has the same number.
 */
export const servedJobsRow = layoutOf(Struct({ number: Num, jobs: List(Text) }), 2)

/** The row `absent-types` of `schemas`: the types that had stored actors, and that the last host to start has lacked. */
export const absentTypesRow = layoutOf(List(Text), 2)

/** A row `~paused/type/id` of `counters`. */
export const pauseRow = layoutOf(Struct({ ...actor, isPurging: Flag }), 2)

/** A row `~discard/session/number`, `~paused` or `~purged` of `counters`. */
export const markRow = layoutOf(Struct({}), 2)

/** The row `~floor` of `counters`: the highest number of an event of the executions that have gone. */
export const floorRow = layoutOf(Num, 2)

/** The row `~swept` of `counters`: the last key of `actors` that a sweep has done. See `events/Sweep.ts`. */
export const sweepRow = layoutOf(Struct({ tripwire: Text, position: Text }), 2)

/** A row `~migration/type` of `counters`: the conversion for a `request` continues in a `table`, `after` a key. */
const Progress = Struct({
  request: Num,
  table: Num,
  after: Text,
  converted: Num,
  obstacle: UndefinedOr(Text),
  isFinished: Flag
})
export type Progress = typeof Progress.Type
export const progressRow = layoutOf(Progress, 2)
