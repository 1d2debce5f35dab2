/**
 * The encodings of rows. Each begins with the number of its layout, and a reader refuses one that it does not know. A
 * value has the lowest layout that can hold it.
 */
import * as Schema from "effect/Schema"
import type { Stored } from "../../../../protocols/durable-actors/Types.js"
import { actor, type Layout, layoutOf, layoutsOf, lazy, Trace, Value, type WithJson, withJson } from "./layouts.js"

export * from "./callRecords.js"
export * from "./keyRecords.js"
export type { Key, Layout, Trace, Value } from "./layouts.js"

const { Array: List, Boolean: Flag, Number: Num, optional, String: Text, Struct, TaggedStruct, UndefinedOr } = Schema
const Bytes = Schema.Uint8Array

/** Whether a value has one of these fields. */
const hasAny = (...names: ReadonlyArray<string>) => (value: object): boolean =>
  names.some((name) => Reflect.get(value, name) !== undefined)

/** A collection that has rows. None has a sort key above `last`. The release with `format` has written it last. */
const CollectionHead = Struct({ name: Text, generation: Text, size: Num, last: Text, format: Text })
export type CollectionHead = typeof CollectionHead.Type

const actorFields = {
  id: Text,
  state: UndefinedOr(Value),
  reminders: List(Schema.Tuple([Text, Text])),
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
  eventOffsets: optional(List(Schema.Tuple([Num, Num]))),
  /** What a deleted execution of a workflow keeps until a purge or an expiry, and since when. Synod 0.9.0 has stored no time. */
  mark: optional(Text),
  markedAt: optional(Num)
})
export type ActorRow = WithJson<typeof ActorRow.Type>
const isLaterRow = (row: ActorRow): boolean =>
  row.kept !== undefined || row.collections !== undefined || row.entries !== undefined ||
  row.eventOffsets !== undefined || row.mark !== undefined
export const actorRow = withJson(layoutsOf<typeof ActorRow.Type>(
  { 1: lazy(Struct(actorFields)), 2: lazy(ActorRow) },
  (row) => isLaterRow(row) ? 2 : 1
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
  complete: List(Schema.Tuple([Text, Num])),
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
const Repeat = Schema.Union([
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
])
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
  /** The key of the one dead letter of a repeated reminder, and how many of its times have failed or were missed. */
  failures: optional(Struct({ key: Text, count: Num }))
})
const LaterReminderRow = Struct({
  ...ReminderRow.fields,
  skipsMissed: optional(Flag),
  /** Set if it does not fire, but reports its times up to this one as missed. */
  missedUntil: optional(Num)
})
export type ReminderRow = typeof LaterReminderRow.Type
const isSecond = hasAny("trace", "scheduledAt", "failures")
const isThird = hasAny("skipsMissed", "missedUntil")
export const reminderRow = layoutsOf<ReminderRow>(
  { 1: lazy(Struct(reminder)), 2: lazy(ReminderRow), 3: lazy(LaterReminderRow) },
  (row) => isThird(row) ? 3 : isSecond(row) ? 2 : 1
)

const job = { ...actor, key: Text, job: Value }
const JobRow = Struct({ ...job, trace: optional(Trace) })
export type JobRow = typeof JobRow.Type
export const jobRow = layoutsOf<JobRow>(
  { 1: lazy(Struct(job)), 2: lazy(JobRow) },
  ({ trace }) => trace === undefined ? 1 : 2
)

const deadLetter = { ...actor, message: Value, isJob: Flag, origin: Text, cause: Text }

/**
 * A row of `dead_letters`, whose key begins with its time. The `origin` of a job is its key. If the message has no
 * format, it is a row that could not be decoded: `tag` is its table, and `origin` its key.
 */
const DeadLetterRow = Struct({ ...deadLetter, count: optional(Num) })
export type DeadLetterRow = typeof DeadLetterRow.Type
export const deadLetterRow = layoutsOf<DeadLetterRow>(
  { 1: lazy(Struct(deadLetter)), 2: lazy(DeadLetterRow) },
  ({ count }) => count === undefined ? 1 : 2
)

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

/** A row `~retry/hash` of `counters`: see `dead-letters/Retries.ts`. `from` and `to` are those of the send. */
const RetryNote = Struct({ origin: Text, from: Text, to: Text, trustedUntil: Num, isForced: Flag })
export type RetryNote = typeof RetryNote.Type
export const retryRow = layoutOf(RetryNote, 2)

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

const trouble = { type: Text, id: Text, topic: Text, covers: UndefinedOr(Text), reason: Text, firstAt: Num }
const sends = List(Struct({ partition: Num, sequence: Num, reason: Text, firstAt: Num }))

/**
 * The row `~troubles` of `counters`: the stuck actors of a partition, and their sends that wait. `firstAt` is the time of day of
 * the first attempt. A send is named by the partition of its receiver, and by its number.
 */
const TroublesNote = Struct({ actors: List(Struct({ ...trouble, task: optional(Schema.NullOr(Text)) })), sends })
export type TroublesNote = typeof TroublesNote.Type
export const troublesRow = layoutsOf<TroublesNote>(
  { 2: lazy(Struct({ actors: List(Struct(trouble)), sends })), 3: lazy(TroublesNote) },
  () => 3
)

/** The failed attempts of a job, the ages of the partition at the first and the last, and its delay. */
const Failures = Struct({ count: Num, firstAt: Num, lastAt: Num, delay: Num })
export type Failures = typeof Failures.Type
/** A row `~failures/key` of `counters`: see `jobs/format4Failures.ts`. */
export const failuresRow = layoutOf(Failures, 2)

/** A row `~position/key` of `counters`: how many elements of a job's Stream have been handled, if it runs at a former owner. */
export const positionRow = layoutOf(Struct({ lease: Num, position: Num }), 2)

/** A row `~backlog/hash` of `counters`: the actor and the name of a queue, its ready items, and the time of day of the oldest. */
export const backlogRow = layoutOf(Struct({ type: Text, id: Text, name: Text, count: Num, firstAt: Num }), 2)

/** The row `~waits` of `counters`: for each class of jobs and executions that wait for a slot, the time of day of the oldest. */
export const waitsRow = layoutOf(List(Struct({ name: Text, firstAt: Num })), 2)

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
  /** The types that Synod 0.9.0 or earlier has called for it with keys by content, with their formats and versions. */
  formats: List(Schema.Tuple([Text, Text, Num])),
  /** It is no longer read. */
  generation: Num,
  /** Set once it has changed an actor: see `jobs/callKeys.ts`. After a retry without force, no attempt may begin past that time. */
  ownKeys: UndefinedOr(Struct({ trustedUntil: Num, isEnforced: Flag })),
  /** The epoch of a former owner at which an attempt still runs. */
  lease: UndefinedOr(Num),
  /** The key of its dead letter, and its actor and its escaped name. `tripwire` names the one that was intact at its end. */
  letter: UndefinedOr(Struct({ key: Text, actorKey: Text, name: UndefinedOr(Text), tripwire: UndefinedOr(Text) }))
})
export type JobNote = typeof JobNote.Type
/** Synod 0.9.0 has written layout 3. */
const JobNoteWithCallees = Struct({
  ...JobNote.fields,
  firstCallees: List(Struct({ kind: Text, key: Text, subject: Text }))
})
export const jobNoteRow = layoutsOf<JobNote>({ 2: lazy(JobNote), 3: lazy(JobNoteWithCallees) as never }, () => 2) // it only decodes with 3

/** A row `%j/key` of `actors`: the key of the shard that has this job. */
export const shelfRow = layoutOf(Text, 2)

export const eventRow = layoutOf(Value)

export const stored: Layout<Stored<Uint8Array>> = layoutOf(Schema.Union([
  TaggedStruct("Member", { id: Text, beat: Num, isLeaving: Flag }),
  TaggedStruct("Receipt", { sentAt: Num, outcome: Bytes }),
  TaggedStruct("Sent", { from: Text, to: Text, after: Num, body: Bytes }),
  TaggedStruct("Counter", { value: Num })
]))

/**
 * A row of `schemas`, under `format/name`: the descriptions of the Schemas of a type, by the name of each part, and its `edits`.
 * `messageVersion` is the earliest version whose messages are known to have the same meaning. Two releases of one
 * version may differ in it, so compare it only with a `version`.
 */
const Manifest = Struct({ type: Text, version: Num, messageVersion: Num, parts: List(Schema.Tuple([Text, Text])) })
export type Manifest = typeof Manifest.Type
export const manifest = layoutOf(Manifest)

/** A row of `schemas`, under `rank/type/format`: the order in which hosts have first run the formats of a type. */
export const rank = layoutOf(Num)

/** A row of `schemas`, under `release/name`: for each type its format, and then those from which it migrates. */
export const releaseRow = layoutOf(List(Schema.Tuple([Text, List(Text)])), 2)

/**
 * A row of `schemas`, under `served/type/name`: such formats that a host has run. The last to start has the highest number.
 * `isAlone` says that no host of another release ran then. `migration` is a hash of the code that converts its states.
 */
const Served = Struct({ number: Num, formats: List(Text), isAlone: Flag, migration: Text })
export type Served = typeof Served.Type
export const servedRow = layoutOf(Served, 2)

/** A row of `schemas`, under `release-jobs/name`: for each type of a release, the tags of its jobs. */
export const releaseJobsRow = layoutOf(List(Schema.Tuple([Text, List(Text)])), 2)

/** A row of `schemas`, under `release-virtual/name`: the types of virtual actors of a release that has any. */
export const releaseVirtualRow = layoutOf(List(Text), 2)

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
