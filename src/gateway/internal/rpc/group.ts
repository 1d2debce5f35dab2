/**
 * What a client and a gateway say on the WebSocket at `/socket`: Effect's RPC, with one JSON message in each frame.
 *
 * The application's values are JSON texts, so that an event is encoded once for all sockets. Failures are values too,
 * because Effect 3 and 4 encode a Cause differently. A failure is the last value of a stream.
 */
import * as Rpc from "@effect/rpc/Rpc"
import * as RpcGroup from "@effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"

const [text, number] = [Schema.String, Schema.Number]

/** A reason is any text, so that an old page can read a new one. All durations are milliseconds. */
const failures = [
  Schema.TaggedStruct("Declared", { json: text }),
  Schema.TaggedStruct("GatewayRefused", {
    reason: text,
    detail: text,
    retryAfter: Schema.optional(number),
    /** The limit is one of the whole gateway, so another gateway may have room. */
    isFull: Schema.optional(Schema.Boolean)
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
const welcome = Schema.TaggedStruct("Welcome", { user: text, maxBytes: number, expiresIn: Schema.optional(number) })

const answer = Schema.TaggedStruct("Answer", { json: text })

const update = Schema.Union(
  Schema.TaggedStruct("View", { number, json: text }),
  Schema.TaggedStruct("Events", { after: number, events: Schema.Array(text) }),
  ...failures
)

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
    timeout: Schema.optional(number)
  }),
  Events: Schema.Struct({ ...actor, after: Schema.optional(number) }),
  /** With `isIncremental` the client can apply events. The gateway may still send views. */
  Watch: Schema.Struct({ ...message, isIncremental: Schema.optional(Schema.Boolean) })
}

/** A client awaits the answer to `Hello` first. A later `Hello` gives fresh credentials to the requests after it. */
export const group = RpcGroup.make(
  Rpc.make("Hello", { payload: payloads.Hello, success: Schema.Union(welcome, ...failures) }),
  Rpc.make("Call", { payload: payloads.Call, success: Schema.Union(answer, ...failures) }),
  Rpc.make("Events", { payload: payloads.Events, success: update, stream: true }),
  Rpc.make("Watch", { payload: payloads.Watch, success: update, stream: true })
)

export type Payload<Name extends keyof typeof payloads> = (typeof payloads)[Name]["Type"]

export type Failure = (typeof failures)[number]["Type"]

/** Any value that a gateway sends. */
export const reply = Schema.Union(welcome, answer, update)
