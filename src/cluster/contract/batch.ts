/** The route for many small operations of one client in one request. */
import * as Schema from "effect/Schema"
import { BadRequest, entryFields, Forbidden, Level, MaybeExecuted, NotExecuted, TooLarge } from "./terms.js"

/** Maximum number of operations in one batch. */
export const maxBatch = 1_024

/** Maximum size of the body of a batch, besides the room that a single value needs. */
export const maxBatchBytes = 4_194_304

/** Maximum size of the values that a batch reads, as JSON. The longest value has 12 MiB in this form. */
export const maxAnswerBytes = 16_777_216

/** The reason of an operation that was not executed because the answer had no room for the value that it reads. */
export const answerFull = "AnswerFull"

const { Boolean, NullOr, String, Struct, TaggedStruct, optional } = Schema

/** An operation of a batch. `expected` is null for an absent key. An invalid key refuses only its own operation. */
export const Operation = Schema.Union([
  TaggedStruct("Get", { key: String, level: optional(Level) }),
  TaggedStruct("Put", { key: String, value: String }),
  TaggedStruct("Delete", { key: String }),
  TaggedStruct("CompareAndSet", { key: String, expected: NullOr(String), value: String })
])

/** Independent operations. A string is a get of this key. */
export class Batch extends Schema.Class<Batch>("Batch")({
  operations: Schema.Array(Schema.Union([Operation, String])).check(Schema.isMaxLength(maxBatch))
}) {}

/** What became of an operation: its result, or its own error. */
export const Outcome = Schema.Union([
  TaggedStruct("Get", { key: String, entry: optional(Struct(entryFields)) }),
  TaggedStruct("Put", { key: String }),
  TaggedStruct("Delete", { key: String, existed: Boolean }),
  TaggedStruct("CompareAndSet", { key: String, written: Boolean, found: NullOr(String) }),
  BadRequest,
  Forbidden,
  TooLarge,
  NotExecuted,
  MaybeExecuted
])

/** One outcome for each operation, in the same order. */
export class Outcomes extends Schema.Class<Outcomes>("Outcomes")({ outcomes: Schema.Array(Outcome) }) {}

/** The media type of short outcomes. A client that needs only values accepts it. */
export const shortType = "application/vnd.synod.short+json"

/** An outcome of `shortType`: the value of a get or null, true for a put, and whether a deleted key existed. */
export const ShortOutcome = Schema.Union([NullOr(String), Boolean, Outcome])
