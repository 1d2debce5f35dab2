/**
 * What a client and a gateway say on the WebSocket at `/socket`: the messages of Effect's RPC, as JSON.
 *
 * The application's values are JSON texts, so that an event is encoded once for all sockets. Failures are values too,
 * so that the protocol does not depend on how a release of Effect encodes a Cause.
 * A failure is the last value of a stream.
 *
 * A client awaits the answer to `Hello` first. A later `Hello` gives fresh credentials to the requests after it. `Hello` and
 * `Welcome` name the `protocolVersion`, and each side refuses another one.
 *
 * Beyond Effect's RPC:
 *
 * - A call can name the call that it `follows`, and its `order` among those of its client.
 * - A stream sends up to `windowLength` characters ahead, and an `Ack` gives a `length` back.
 * - A large frame comes as several messages, each after one of the `marks`, so that a browser sees its progress.
 * - The gateway can send `Ping`, which any frame answers.
 * - Once a stream of `Presence` has given a value, its client may send `{ _tag: "Set", requestId, version, json }`.
 */
import * as Schema from "effect/Schema"

export const protocolVersion = 2

export const windowLength = 65_536

export const marks = { more: "+", last: "=" } as const

/** The size of the JSON of a value of presence. */
export const maxValueBytes = 1_024

/** A client and a gateway each pass presence on at most once in this time. */
export const turnMillis = 50

const [text, number] = [Schema.String, Schema.Number]

/** A reason is any text, so that an old page can read a new one. All durations are milliseconds. */
const failures = [
  Schema.TaggedStruct("Declared", { json: text }),
  Schema.TaggedStruct("GatewayRefused", {
    reason: text,
    detail: text,
    retryAfter: Schema.optional(number),
    /** The limit is one of the whole gateway, so another gateway may have room. */
    isFull: Schema.optional(Schema.Boolean),
    /** The gateway speaks a later version of this protocol than the client. */
    isOutdated: Schema.optional(Schema.Boolean)
  }),
  // the last two fields describe an event that the gateway cannot read
  Schema.TaggedStruct("Refused", {
    reason: text,
    detail: text,
    number: Schema.optional(number),
    stored: Schema.optional(text)
  }),
  Schema.TaggedStruct("StepFailed", { detail: text }),
  Schema.TaggedStruct("OutcomeUnknown", { reason: text }),
  Schema.TaggedStruct("EventsLost", { after: number, first: number, last: number })
] as const

/** `maxBytes` is the maximum size of a message. A much larger frame closes the socket. */
const welcome = Schema.TaggedStruct("Welcome", {
  user: text,
  maxBytes: number,
  expiresIn: Schema.optional(number),
  version: number
})

const answer = Schema.TaggedStruct("Answer", { json: text })

const update = Schema.Union([
  Schema.TaggedStruct("View", { number, json: text }),
  Schema.TaggedStruct("Events", { after: number, events: Schema.Array(text) }),
  // `removed` has the JSON of `[user, connection]`. Until the list `isComplete`, it may lack the clients of other gateways
  Schema.TaggedStruct("Entries", {
    changed: Schema.Array(Schema.Struct({ user: text, connection: text, json: text })),
    removed: Schema.Array(text),
    isComplete: Schema.Boolean
  }),
  // the last version that the gateway has taken, and why the list lacks entries
  Schema.TaggedStruct("Own", { version: number, problem: Schema.optional(Schema.Union([...failures])) }),
  ...failures
])

const actor = { type: text, id: text }
const message = { ...actor, tag: text, json: text }

export const payloads = {
  Hello: Schema.Struct({ token: Schema.optional(text) }),
  Call: Schema.Struct({
    ...message,
    /** The answer is then `null`, as it is for a message that has none. */
    isTell: Schema.optional(Schema.Boolean),
    key: Schema.optional(text),
    /** The time since the first attempt. */
    age: Schema.optional(number),
    /** The user of the first attempt. Another one is refused. */
    user: Schema.optional(text),
    timeout: Schema.optional(number),
    /** `client.number`, with `.fence` if an earlier call of that client to the actor may still be on its way. */
    order: Schema.optional(text)
  }),
  Events: Schema.Struct({ ...actor, after: Schema.optional(number) }),
  /** With `isIncremental` the client can apply events. The gateway may still send views. */
  Watch: Schema.Struct({ ...message, isIncremental: Schema.optional(Schema.Boolean) }),
  /** Without `json` the client has no entry yet. Its `version` grows with each request and each `Set` of this `connection`. */
  Presence: Schema.Struct({ ...actor, connection: text, version: number, json: Schema.optional(text) })
}

export type Payload<Name extends keyof typeof payloads> = (typeof payloads)[Name]["Type"]

export type Failure = (typeof failures)[number]["Type"]

/** The answer to a call whose predecessor has no stored outcome. Its client sends it again, and no caller sees this. */
export const outOfTurn = {
  _tag: "GatewayRefused",
  reason: "OutOfTurn",
  detail: "an earlier call to the actor has no outcome yet"
} satisfies Failure

/** Returns the refusal for two sides whose versions differ. A side that names none counts as the lower one. */
export const mismatchOf = (client: number | undefined, gateway: number | undefined): Failure | undefined => {
  if (client === gateway) return undefined
  const isOutdated = (client ?? 0) < (gateway ?? 0)
  const detail = isOutdated
    ? "the client is from an older release of Synod than the gateway: reload the page, or upgrade the client"
    : "the gateway is from an older release of Synod than the client: upgrade the servers"
  return { _tag: "GatewayRefused", reason: "Invalid", detail, isOutdated }
}

/** Any value that a gateway sends. */
export const reply = Schema.Union([welcome, answer, update])

export type Reply = typeof reply.Type
