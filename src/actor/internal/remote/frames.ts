/** The frames that two actor systems exchange. */
import * as Schema from "effect/Schema"
import { isNodeId, type NodeId } from "../../../core/NodeId.js"
import * as Codec from "../../../network/Codec.js"

const Id = Schema.Natural
const Node: Schema.Codec<NodeId, string> = Schema.String.pipe(Schema.refine(isNodeId))
const Location = { path: Schema.String, incarnation: Id }
const Message = Schema.Struct({ _tag: Schema.String, bytes: Schema.Uint8Array })

/** The name and message of an error. They represent a cause, which is not encoded as a whole. */
const Fault = Schema.Struct({ name: Schema.String, message: Schema.String })
export type Fault = typeof Fault.Type

const Reason = Schema.Union([
  Schema.TaggedStruct("Stopped", {}),
  Schema.TaggedStruct("Failed", { fault: Fault }),
  Schema.TaggedStruct("NotFound", {}),
  Schema.TaggedStruct("NodeLost", {})
])
export type WrittenReason = typeof Reason.Type

const Terminated = Schema.TaggedStruct("Terminated", { reason: Reason, mayHaveRun: Schema.Boolean })
const Full = Schema.TaggedStruct("Full", { capacity: Schema.Number, mayHaveRun: Schema.Boolean })
const Timeout = Schema.TaggedStruct("Timeout", { millis: Schema.Number, mayHaveRun: Schema.Boolean })

const Outcome = Schema.Union([
  Schema.TaggedStruct("Success", { bytes: Schema.Uint8Array }),
  Schema.TaggedStruct("Failure", { bytes: Schema.Uint8Array }),
  Schema.TaggedStruct("Defect", { fault: Fault }),
  Terminated,
  Full,
  // the error of an ask to another actor, with which the handler has failed
  Schema.TaggedStruct("Relayed", { node: Node, ...Location, error: Schema.Union([Terminated, Full, Timeout]) })
])
export type Outcome = typeof Outcome.Type

const Sign = { incarnation: Id, sequence: Id }

/** The messages of `protocols/failure-detector/Heartbeat`. */
export const Detection = Schema.Union([
  Schema.TaggedStruct("Beat", Sign),
  Schema.TaggedStruct("Ask", { about: Node }),
  Schema.TaggedStruct("Heard", { node: Node, age: Id, ...Sign }),
  Schema.TaggedStruct("Outdated", Sign)
])

/** Whether a watch also stops the actor: no, within its own `shutdown`, or within this number of milliseconds. */
const Stop = Schema.Union([Schema.Literals(["no", "own"]), Schema.Number])
export type Stop = typeof Stop.Type

const Tell = Schema.TaggedStruct("Tell", { ...Location, message: Message })
const Ask = Schema.TaggedStruct("Ask", { id: Id, ...Location, millis: Schema.Number, message: Message })
const Answer = Schema.TaggedStruct("Answer", { id: Id, outcome: Outcome })
/** The frames that contain an encoded message or answer. */
const Payload = Schema.Union([Tell, Ask, Answer])
export type Payload = typeof Payload.Type

/** The span in which a message was sent. */
const Trace = Schema.Struct({ traceId: Schema.String, spanId: Schema.String })
export type Trace = typeof Trace.Type

const Tenure = { partition: Id, epoch: Id }

/** The messages by which virtual actors move. `src/virtual/internal/Tenure.ts` explains them. */
const Handover = Schema.Union([
  Schema.TaggedStruct("Open", Tenure),
  Schema.TaggedStruct("Opened", Tenure),
  Schema.TaggedStruct("Close", Tenure),
  Schema.TaggedStruct("Closed", Tenure),
  Schema.TaggedStruct("Query", Tenure),
  Schema.TaggedStruct("Remains", {
    ...Tenure,
    holder: Schema.String,
    epochs: Schema.Array(Id),
    hashes: Schema.Array(Id)
  })
])
export type Handover = typeof Handover.Type

const Frame = Schema.Union([
  // an answer needs no description if both nodes have the same class
  Answer,
  Schema.TaggedStruct("Withdraw", { id: Id }),
  Schema.TaggedStruct("Watch", { id: Id, ...Location, stop: Stop }),
  Schema.TaggedStruct("Watching", { id: Id }),
  Schema.TaggedStruct("Ended", { id: Id, reason: Reason }),
  Schema.TaggedStruct("Unwatch", { id: Id }),
  Schema.TaggedStruct("Over", { session: Id }),
  Schema.TaggedStruct("Detect", { message: Detection }),
  // see `MessageSchemas`
  Schema.TaggedStruct("Meaning", { of: Id, message: Schema.String, success: Schema.String, failure: Schema.String }),
  Schema.TaggedStruct("Unknown", { of: Id }),
  Schema.TaggedStruct("Meant", { as: Id, frame: Payload }),
  Schema.TaggedStruct("Changes", {
    number: Id,
    entries: Schema.Array(Schema.Struct({ key: Schema.String, ...Location, isListed: Schema.Boolean }))
  }),
  Schema.TaggedStruct("Listed", { number: Id }),
  Schema.TaggedStruct("Hello", {}),
  Schema.TaggedStruct("Welcome", {}),
  Schema.TaggedStruct("Ready", {}),
  // `heard` is the number of the last frame that has arrived
  Schema.TaggedStruct("Goodbye", { heard: Id }),
  Schema.TaggedStruct("Receipt", { heard: Id }),
  // `count` messages of one class for one actor, each with its length in four bytes
  Schema.TaggedStruct("Tells", {
    position: Id,
    count: Id,
    ...Location,
    as: Id,
    messages: Message,
    trace: Schema.UndefinedOr(Trace)
  }),
  Schema.TaggedStruct("Probe", { lane: Id, position: Id }),
  Schema.TaggedStruct("Credit", { lane: Id, settled: Id, window: Id }),
  Schema.TaggedStruct("Traced", { as: Id, trace: Trace, frame: Payload }),
  Schema.TaggedStruct("Handover", { message: Handover }),
  // see `src/virtual/internal/Barrier.ts`
  Schema.TaggedStruct("Sync", { number: Id }),
  Schema.TaggedStruct("Synced", { number: Id }),
  // see `src/virtual/internal/stop.ts`
  Schema.TaggedStruct("LastVote", {})
])
export type Frame = typeof Frame.Type
export type Of<Tag extends (Frame | Payload)["_tag"]> = Extract<Frame | Payload, { readonly _tag: Tag }>

const Envelope = Schema.Struct({
  /** The sender's session. */
  session: Id,
  /** The receiver's session if the sender knows it, otherwise 0. */
  to: Id,
  /** Grows with each frame of the sender. */
  sequence: Id,
  frame: Frame
})
export type Envelope = typeof Envelope.Type

export const codec: Codec.Codec<Envelope> = Codec.fromSchema(Envelope)
