/**
 * The messages and the rows of transactions. Their notes are rows of `counters`, which each new owner loads, and which a full store
 * accepts. Their keys begin with `!`.
 */
import * as Schema from "effect/Schema"
import { actor, Key, layoutOf, Trace, Value, withJson } from "./layouts.js"

const { Array: List, Boolean: Flag, Number: Num, String: Text, Struct, TaggedStruct, UndefinedOr } = Schema
const Bytes = Schema.Uint8Array

export const transactionMark = "!"

/** A remainder has the layout of a lock. The note `Committed` has the outcome of the record with the same name. */
export const notePrefixes = {
  Record: "!record/",
  Lock: "!lock/",
  Verdict: "!verdict/",
  Remainder: "!remainder/",
  Committed: "!committed/"
} as const

/** The row of `actors` that occupies as many bytes as the step of a locked actor will add. */
export const reserveKey = (actorKey: string): string => `%reserve/${actorKey}`

/** Stands for the type of an actor where a transaction sends or stores something. */
export const transactionType = "(transaction)"

/** `actor` is the key of the actor. `caller`, `origin` and `trace` are as for a call. */
const Part = Struct({
  ...actor,
  actor: Text,
  position: Num,
  isHot: Flag,
  message: Value,
  caller: UndefinedOr(Text),
  origin: UndefinedOr(Text),
  trace: UndefinedOr(Trace)
})
export type Part = typeof Part.Type

/** `outcome` is a failure, a crash or a refusal. `tag` is the `_tag` of a failure, if it has one. */
const Reason = Struct({ outcome: Bytes, tag: UndefinedOr(Text) })
export type Reason = typeof Reason.Type

/** Each answer is the outcome that an ask would have got. */
const Result = Schema.Union([
  TaggedStruct("Committed", { answers: List(Bytes), hasWrites: Flag }),
  TaggedStruct("Aborted", { position: Num, reason: Reason })
])
export type Result = typeof Result.Type

/** A hash of the actor of a part, and the digest of its message in a format. A repeated key must come with the same ones. */
const Fingerprint = Struct({ actor: Text, format: Text, digest: Bytes })
export type Fingerprint = typeof Fingerprint.Type

export const Transacted = TaggedStruct("Transacted", { fingerprints: List(Fingerprint), result: Result })
export type Transacted = typeof Transacted.Type

/** The key belongs to the stand-in for an actor with the key `actorKey`. The caller has made up an anonymous one for this call. */
const call = {
  actorKey: Text,
  key: Key,
  isAnonymous: Flag,
  origin: UndefinedOr(Text),
  fingerprints: List(Fingerprint)
}

const attempt = { id: Text, record: Text, home: Num }

export const TransactionBody = Schema.Union([
  TaggedStruct("Begin", { ...call, parts: List(Part) }),
  TaggedStruct("Prepare", {
    ...attempt,
    parts: List(Part),
    prepared: List(Struct({ actor: Text, position: Num, answer: Bytes })),
    hasWrites: Flag
  }),
  TaggedStruct("Settle", { id: Text, actor: Text, isCommitted: Flag }),
  TaggedStruct("Finish", { ...attempt, result: Result })
])

/** A call waits for the result, or an actor gets one of these messages. `since` is a time of day. */
const Client = Schema.Union([
  TaggedStruct("Call", { ...call, since: Num }),
  TaggedStruct("Actor", {
    ...actor,
    since: Num,
    parts: List(Part),
    onCommit: Value,
    onAbort: Value,
    onFailure: List(Schema.Tuple([Text, Value])),
    /** The number of attempts that were refused or have crashed, and the cause of the last. */
    failures: Num,
    lastError: UndefinedOr(Text)
  })
])
export type Client = typeof Client.Type
export type ClientOf<Tag> = Extract<Client, { readonly _tag: Tag }>

/** What features must look up when a prepared step is applied, because it can change while the actor is locked. */
const Intents = Struct({
  /** The escaped names of the jobs that the step cancels or replaces. */
  cancelledJobs: List(Text),
  /** The origins of the dead letters that it passes. */
  passedLetters: List(Text)
})
export type Intents = typeof Intents.Type

/** The encoding depends on this order, so a further table goes to the end. */
const Table = Schema.Literals([
  "actors",
  "answers",
  "counters",
  "dead_letters",
  "events",
  "expiry",
  "jobs",
  "keys",
  "outbox",
  "reminders",
  "members",
  "schemas"
])

const Rows = List(Struct({ table: Table, key: Text, value: UndefinedOr(Bytes) }))

/** A step that has passed all checks, and can be applied without code and without Schemas. */
const PreparedStep = Struct({
  rows: Rows,
  sends: List(Struct({ partition: Num, from: Text, to: Text, body: Bytes })),
  /** The names of the actor's collections after the step, by their generations. */
  collections: List(Schema.Tuple([Text, Text])),
  /** The class of its message, and the key of the actor whose job has sent that. */
  tag: Text,
  sender: UndefinedOr(Text),
  isDeleted: Flag,
  /** True if it stores or deletes the state, and if it writes rows that count as a part of the state. */
  replacesState: Flag,
  writesState: Flag,
  intents: Intents
})
export type PreparedStep = typeof PreparedStep.Type

/** `next` is the key of the actor to which the transaction has gone on. `since` is a time of day. */
const Draft = Struct({ ...actor, step: PreparedStep, hasReserve: Flag, isHot: Flag, next: Text, since: Num })
export type Draft = typeof Draft.Type

export const recordRow = layoutOf(Struct({ running: UndefinedOr(Text), client: Client }), 2)
export const lockRow = withJson(layoutOf(Struct({ id: Text, draft: Draft }), 2))
export const verdictRow = withJson(layoutOf(Struct({ ...attempt, locked: List(Text), result: Result }), 2))

// ---- The messages of `protocols/transactions/Coordinator.ts`, which are never stored

const fence = { partition: Num, epoch: Num }
/** With `isAwaited`, the step changes reminders, jobs or dead letters, whose listings must show that after the answer. */
const Vote = Struct({
  ...fence,
  actor: Text,
  position: Num,
  answer: Bytes,
  writes: Rows,
  growth: Num,
  hasWrites: Flag,
  isAwaited: Flag
})
const request = { id: Text, home: Struct(fence), part: Part }

export const CoordinatorBody = Schema.Union([
  TaggedStruct("Lock", { ...request, isFirst: Flag, next: Text }),
  TaggedStruct("Decide", {
    ...request,
    epoch: Num,
    votes: List(Vote),
    receipt: Rows,
    fingerprints: List(Fingerprint),
    key: Schema.Literals(["none", "derived", "given"])
  }),
  /** `isReadable` is true if the receiver's node has made the commit. */
  TaggedStruct("Unlock", { id: Text, actor: Text, isCommitted: Flag, isReadable: Flag, isAwaited: Flag }),
  TaggedStruct("AwaitEpoch", { after: Num })
])

const OwnerReply = Schema.Union([
  TaggedStruct("Voted", { vote: Vote }),
  TaggedStruct("Committed", { outcome: Bytes, hasReceipt: Flag }),
  TaggedStruct("Aborted", { position: Num, reason: Reason }),
  TaggedStruct("Moved", { fence: Struct(fence) }),
  TaggedStruct("Lost", {}),
  TaggedStruct("Unfit", {}),
  TaggedStruct("Done", {})
])
export type OwnerReply = typeof OwnerReply.Type
export const ownerReply = layoutOf(OwnerReply)
