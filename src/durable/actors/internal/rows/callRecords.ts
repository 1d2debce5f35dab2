/** The encodings of calls and of their outcomes. */
import * as Schema from "effect/Schema"
import type { Call } from "../../../../protocols/durable-actors/Types.js"
import type { Holder } from "../../../../services/internal/heldLocks.js"
import { actor, Key, key, type Layout, layoutsOf, lazy, Trace, Value } from "./layouts.js"
import { CoordinatorBody, Transacted, TransactionBody } from "./transactions.js"

const { Array: List, Boolean: Flag, Number: Num, optional, String: Text, Struct, TaggedStruct, UndefinedOr } = Schema
const Bytes = Schema.Uint8Array

/** The keys of the calls that a send causes are derived from its `origin`, also after a retry. See `origins.ts`. */
const message = { ...actor, origin: UndefinedOr(Text), message: Value, isAsk: Flag }

const Body = Schema.Union([
  TaggedStruct("Message", { ...message, key: UndefinedOr(Struct(key)), trace: UndefinedOr(Trace) }),
  /** Asks for the events after a number, and waits for one. Without a number it asks for the number of the last. */
  TaggedStruct("Poll", { ...actor, after: UndefinedOr(Num) }),
  /** Removes a dead letter, and sends it again if `isResent`. */
  TaggedStruct("Remove", { key: Text, isResent: Flag })
])

/** Names the state of a watched actor. A new `generation` says that its events may not explain how it has changed. */
const Revision = Struct({ generation: Text, changes: Num })
export type Revision = typeof Revision.Type

const AttemptReport = Schema.Union([
  TaggedStruct("Running", {}),
  /** It is answered when the call may leave. */
  TaggedStruct("Calls", { callee: Struct({ key: Text, partition: Num }), hasOwnKeys: Flag }),
  TaggedStruct("Succeeded", { sends: List(Struct({ partition: Num, from: Text, to: Text, body: Bytes })) }),
  /** Without a delay the job is given up. It `isDone` if only its result is wrong. */
  TaggedStruct("Failed", { text: Text, json: UndefinedOr(Text), delay: UndefinedOr(Num), isDone: Flag }),
  TaggedStruct("Interrupted", {}),
  /** The elements of a Stream that follow the first `after`. It gets `Done` after their commit, or `Crashed`. */
  TaggedStruct("Elements", { attempt: Text, after: Num, elements: List(Value) })
])

/** What a client shows at an actor. Of two entries with the same user and connection, the higher `version` is the newer. */
const PresenceEntry = Struct({ user: Text, connection: Text, version: Num, json: Text })
export type PresenceEntry = typeof PresenceEntry.Type

const LaterBody = Schema.Union([
  /** The step of a view changes nothing, and answers with `View`. */
  TaggedStruct("Message", {
    ...message,
    key: UndefinedOr(Key),
    trace: UndefinedOr(Trace),
    caller: optional(Text),
    isView: optional(Flag),
    /** The step must change nothing, because its caller is inside a SQL transaction or a lock, or has not said how often it may. */
    isReadOnly: optional(Flag),
    /** Only a view has it: see `activation/ProbeItem.ts`. */
    isProbe: optional(Flag)
  }),
  /** Like `Poll`. It waits only while the actor has this revision, and gets `Changes`. */
  TaggedStruct("Watch", { ...actor, after: UndefinedOr(Num), revision: UndefinedOr(Revision) }),
  /** Deletes these rows of `keys`, which belong to the calls of steps that cannot run again. */
  TaggedStruct("Forget", { rows: List(Text) }),
  /** Deletes a waiting message or a kept state. The `key` of a send is its session and its number. */
  TaggedStruct("Discard", { ...actor, kind: Schema.Literals(["send", "job", "reminder", "state"]), key: Text }),
  /** A call of the operator `by`. `target` names a step, a revision or a job. */
  TaggedStruct("Operate", {
    ...actor,
    action: Schema.Literals([
      "report",
      "describe",
      "interrupt",
      "pause",
      "resume",
      "resumeAll",
      "retry",
      "set",
      "purge",
      "deliver",
      "tasks",
      "expireMarks"
    ]),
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
    known: UndefinedOr(List(Schema.Tuple([Text, Num])))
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
])
export type Body =
  | Exclude<typeof Body.Type, { readonly _tag: "Message" }>
  | typeof LaterBody.Type
  | typeof TransactionBody.Type
  | typeof CoordinatorBody.Type
export type BodyOf<Tag> = Extract<Body, { readonly _tag: Tag }>
const isLaterCall = ({ caller, isReadOnly, isView, key }: BodyOf<"Message">): boolean =>
  (caller ?? isReadOnly ?? isView ?? key?.minLifetime ?? key?.isGenerated) !== undefined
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

const Outcome = Schema.Union([
  TaggedStruct("Done", {}),
  TaggedStruct("Success", { value: Value }),
  TaggedStruct("Failure", { value: Value }),
  TaggedStruct("Refused", { reason: Schema.Literals(refusals), detail: Text }),
  TaggedStruct("Crashed", { detail: Text }),
  TaggedStruct("Events", { after: Num, values: List(Value) }),
  TaggedStruct("Lost", { first: Num, last: Num }),
  TaggedStruct("Absent", {})
])
const LaterOutcome = Schema.Union([
  /** After `Unknown` the caller waits for the next owner, which may run another release. A `Misuse` needs other code. */
  TaggedStruct("Refused", { reason: Schema.Literals(["Deadlock", "Unknown", "Paused", "Misuse"]), detail: Text }),
  TaggedStruct("Report", { json: Text }),
  TaggedStruct("Conflict", { detail: Text }),
  TaggedStruct("Changes", { after: Num, values: List(Value), revision: Revision }),
  /** The answer of a view, and the number of the last event before it. It `looksOutside` if it has read more than its actor. */
  TaggedStruct("View", { value: Value, number: Num, looksOutside: Flag }),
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
])
/** What exactly has refused or crashed a message, where the runtime treats that case on its own. New ones go to the end. */
const Ground = Schema.Literals([
  "Other",
  "TimedOut",
  "NeedsMigration",
  "Quarantined",
  "Misplaced",
  "ExceedsCommit",
  "KeyNotRead",
  "ViewWrites"
])
export type Ground = typeof Ground.Type
const GroundedOutcome = Schema.Union([
  TaggedStruct("Refused", { reason: Text, detail: Text, ground: Ground }),
  TaggedStruct("Crashed", { detail: Text, ground: Ground })
])
export type Outcome = (typeof Outcome.Type | typeof LaterOutcome.Type | Transacted) & {
  readonly ground?: Ground | undefined
  readonly isKeyUnused?: boolean
}
export type Refusal = Extract<Outcome, { readonly _tag: "Refused" }>["reason"]
const isLaterOutcome = (one: Outcome): boolean =>
  one._tag === "Refused"
    ? !refusals.some((reason) => reason === one.reason)
    : one._tag === "Report" || one._tag === "Conflict" || one._tag === "Changes" || one._tag === "View" ||
      one._tag === "Groups" || one._tag === "Rechecks" || one._tag === "Expired"
const plainOutcome = layoutsOf<Outcome>(
  // as for `body`
  {
    1: lazy(Outcome) as never,
    2: lazy(LaterOutcome) as never,
    4: lazy(Transacted) as never,
    6: lazy(GroundedOutcome) as never
  },
  (one) => one.ground !== undefined ? 6 : one._tag === "Transacted" ? 4 : isLaterOutcome(one) ? 2 : 1
)

/** Layout 3 comes before another layout, and says that the call has left its derived key unused. */
export const withUnusedKey = (bytes: Uint8Array): Uint8Array => {
  const whole = new Uint8Array(1 + bytes.length)
  whole[0] = 3
  whole.set(bytes, 1)
  return whole
}

export const outcome: Omit<Layout<Outcome>, "codec"> = {
  encode: (one) => one.isKeyUnused === true ? withUnusedKey(plainOutcome.encode(one)) : plainOutcome.encode(one),
  decode: (bytes) => {
    if (bytes[0] === 3) return { ...plainOutcome.decode(bytes.subarray(1)), isKeyUnused: true }
    // Synod 0.9.0 has put a count of six bytes before the outcome in a receipt
    return plainOutcome.decode(bytes[0] === 5 ? bytes.subarray(7) : bytes)
  }
}

/** Returns the answers of a transaction that has committed, or else the outcome of the part that has aborted it. */
export const outcomesIn = (result: Transacted["result"]): ReadonlyArray<Outcome> =>
  (result._tag === "Committed" ? result.answers : [result.reason.outcome]).map(outcome.decode)

/** What a call tells its owner about the present. Each attempt to send it has new terms. */
export interface Terms {
  /** The time for which the caller still waits. */
  readonly timeout?: number | undefined
  /** The steps that wait for the call: see `step/Origin.ts`. */
  readonly blocked?: ReadonlyArray<string> | undefined
  /** The lease of the virtual actor that calls: see `fences/LeaseFences.ts`. */
  readonly holder?: Holder | undefined
}

export type CallWithTerms = Call<Uint8Array> & Terms
