/**
 * The encodings of rows and of the messages between nodes. Each begins with the number of its layout, and a reader
 * refuses one that it does not know.
 */
import * as Schema from "effect/Schema"
import { encode } from "../../../actor/internal/remote/messageCodec.js"
import * as Codec from "../../../network/Codec.js"
import type { PeerMessage, Stored } from "../../../protocols/durable-actors/Types.js"
import { refusals } from "../errors.js"

const { Array: List, Boolean: Flag, Number: Num, String: Text, Struct, TaggedStruct, UndefinedOr, Union } = Schema
const Bytes = Schema.Uint8ArrayFromSelf

const layout = 1

export interface Layout<A> {
  readonly codec: Codec.Codec<A>
  readonly encode: (value: A) => Uint8Array
  /** Throws `CodecError`. */
  readonly decode: (bytes: Uint8Array) => A
}

const layoutOf = <A, I>(schema: Schema.Schema<A, I>): Layout<A> => {
  let inner: Codec.Codec<A> | undefined
  const codec: Codec.Codec<A> = {
    encode: (value, writer) => {
      writer.u8(layout)
      ;(inner ??= Codec.fromSchema(schema)).encode(value, writer)
    },
    decode: (reader) =>
      reader.u8() === layout
        ? (inner ??= Codec.fromSchema(schema)).decode(reader)
        : reader.fail("a later version of Synod has written this")
  }
  return { codec, encode: (value) => encode(codec, value), decode: (bytes) => Codec.decodeSync(codec, bytes) }
}

/** A value of the user. `format` names the Schemas that wrote it, and `tag` the class of a message. */
const Value = Struct({ format: Text, tag: Text, bytes: Bytes })
export type Value = typeof Value.Type

const actor = { type: Text, id: Text }

/** A key that a handler's call got by itself is `isDerived`. `layout` names the Schema of the message. */
const Key = Struct({ text: Text, isDerived: Flag, layout: Text })
export type Key = typeof Key.Type

const Trace = Struct({ traceId: Text, spanId: Text })
export type Trace = typeof Trace.Type

const Body = Union(
  /** A dead letter that is sent again has the `origin` from which the keys of its calls were derived. */
  TaggedStruct("Message", {
    ...actor,
    origin: UndefinedOr(Text),
    message: Value,
    isAsk: Flag,
    key: UndefinedOr(Key),
    trace: UndefinedOr(Trace)
  }),
  /** Asks for the events after a number, and waits for one. Without a number it asks for the number of the last. */
  TaggedStruct("Poll", { ...actor, after: UndefinedOr(Num) }),
  /** Removes a dead letter, and sends it again if `isResent`. */
  TaggedStruct("Remove", { key: Text, isResent: Flag })
)
export type Body = typeof Body.Type
export type BodyOf<Tag> = Extract<Body, { readonly _tag: Tag }>
export const body = layoutOf(Body)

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
export type Outcome = typeof Outcome.Type
export const outcome = layoutOf(Outcome)

/**
 * A row of `actors`. `reminders` has the key of the row of each. A deleted actor that has published events keeps a row
 * without a state, so that their numbers never repeat.
 */
const ActorRow = Struct({
  id: Text,
  state: UndefinedOr(Value),
  reminders: List(Schema.Tuple(Text, Text)),
  firstEvent: Num,
  lastEvent: Num
})
export type ActorRow = typeof ActorRow.Type
export const actorRow = layoutOf(ActorRow)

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

/** A row of `reminders`, whose key begins with its time. One without a message removes the events of a deleted actor. */
const ReminderRow = Struct({ ...actor, name: Text, repeat: UndefinedOr(Repeat), message: UndefinedOr(Value) })
export type ReminderRow = typeof ReminderRow.Type
export const reminderRow = layoutOf(ReminderRow)

const JobRow = Struct({ ...actor, key: Text, job: Value })
export type JobRow = typeof JobRow.Type
export const jobRow = layoutOf(JobRow)

/**
 * A row of `dead_letters`, whose key begins with its time. The `origin` of a job is its key. If the message has no
 * format, it is a row that could not be decoded: `tag` is its table, and `origin` its key.
 */
const DeadLetterRow = Struct({ ...actor, message: Value, isJob: Flag, origin: Text, cause: Text })
export type DeadLetterRow = typeof DeadLetterRow.Type
export const deadLetterRow = layoutOf(DeadLetterRow)

/** A row of `keys`. A row of `expiry`, whose key begins with its time, has the key of such a row. */
export const keyRow = layoutOf(Struct({ layout: Text, tag: Text, digest: Text, outcome: Bytes }))
export const expiryRow = layoutOf(Text)

export const eventRow = layoutOf(Value)

export const stored: Layout<Stored<Uint8Array>> = layoutOf(Union(
  TaggedStruct("Member", { id: Text, beat: Num, isLeaving: Flag }),
  TaggedStruct("Receipt", { sentAt: Num, outcome: Bytes }),
  TaggedStruct("Sent", { from: Text, to: Text, after: Num, body: Bytes }),
  TaggedStruct("Counter", { value: Num })
))

const call = { partition: Num, epoch: Num, session: Text, sequence: Num }

export const peerMessage: Layout<PeerMessage<Uint8Array>> = layoutOf(Union(
  TaggedStruct("Call", { ...call, floor: Num, after: Num, sentAt: Num, isRetry: Flag, body: Bytes }),
  TaggedStruct("Answer", {
    ...call,
    status: Schema.Literal("Done", "Full", "Forgotten", "Moved"),
    outcome: UndefinedOr(Bytes)
  }),
  TaggedStruct("Release", { partition: Num, session: Text, floor: Num })
))

/**
 * A row of `schemas`, under `format/name`: the descriptions of the Schemas of a type, by the name of each part.
 * `messageVersion` is the earliest version whose messages are known to have the same meaning. Two releases of one
 * version may differ in it, so compare it only with a `version`.
 */
const Manifest = Struct({ type: Text, version: Num, messageVersion: Num, parts: List(Schema.Tuple(Text, Text)) })
export type Manifest = typeof Manifest.Type
export const manifest = layoutOf(Manifest)

/** A row of `schemas`, under `rank/type/format`: the order in which hosts have first run the formats of a type. */
export const rank = layoutOf(Num)
