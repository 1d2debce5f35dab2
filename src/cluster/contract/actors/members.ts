/** The members of a cluster. */
import * as Schema from "effect/Schema"

const Member = Schema.Struct({
  node: Schema.String,
  role: Schema.Literals(["voter", "learner", "leaving"]),
  isLeader: Schema.Boolean,
  isConnected: Schema.NullOr(Schema.Boolean),
  lag: Schema.NullOr(Schema.Number),
  differsIn: Schema.Array(Schema.String)
})

export const Members = Schema.Struct({
  members: Schema.Array(Member),
  /** Set if the API cannot change these members. It says how they change instead. */
  advice: Schema.optional(Schema.String)
})
