/**
 * The HTTP API of a node. The routes, their validation and the OpenAPI page are derived from it.
 *
 * To record a history, a client uses the status. 2xx, and 404 with `_tag` KeyNotFound, mean `ok`. 503 and every other
 * 4xx mean `fail`: nothing was executed, and nothing will be. 500, 504, a lost connection and the client's own deadline
 * mean `info`: the request may have been executed, or may still be. A failed read never has an effect.
 */
import * as Schema from "effect/Schema"
import { status } from "./Annotations.js"
import { batches, elections, keys, locks } from "./groups.js"
import { backups, members } from "./operations.js"
import type { Group } from "./terms.js"
import {
  BadRequest,
  Deadline,
  entryFields,
  Key,
  KeyNotFound,
  MaybeExecuted,
  NotExecuted,
  Reading,
  segments,
  TooLarge
} from "./terms.js"

export * from "./batch.js"
export * from "./groups.js"
export * from "./keys.js"
export * from "./locks.js"
export * from "./operations.js"
export * from "./terms.js"

/** An existing value. */
export class Found extends Schema.Class<Found>("Found")(entryFields) {}

/** An executed write. */
export class Written extends Schema.Class<Written>("Written")({ key: Schema.String }) {}

/** An executed deletion. `existed` says whether the key had a value. */
export class Deleted extends Schema.Class<Deleted>("Deleted")({ key: Schema.String, existed: Schema.Boolean }) {}

/** An executed comparison: whether it wrote, and the value that it found. Null means an absent key. */
export class Compared extends Schema.Class<Compared>("Compared")({
  key: Schema.String,
  written: Schema.Boolean,
  found: Schema.NullOr(Schema.String)
}) {}

const quoted = "must be a string; send a number in quotes"

/** What a comparison expects (null means an absent key), and what it then writes. */
export class Comparison extends Schema.Class<Comparison>("Comparison")({
  expected: Schema.NullOr(Schema.String).annotate({ message: `${quoted}, and null stands for an absent key` }),
  value: Schema.String.annotate({ message: quoted })
}) {}

const Size = Schema.Struct({ bytes: Schema.Number, limit: Schema.Number })

/** The status of a member as it sees itself. Lags are in log entries. Only the leader knows those of its peers. */
export class MemberStatus extends Schema.Class<MemberStatus>("MemberStatus")({
  node: Schema.String,
  algorithm: Schema.String,
  role: Schema.Literals(["leader", "candidate", "follower", "restarting", "stopped"]),
  term: Schema.Number,
  leader: Schema.NullOr(Schema.String),
  commitIndex: Schema.Number,
  applied: Schema.Number,
  lag: Schema.Number,
  incarnation: Schema.Number,
  restarts: Schema.Number,
  problem: Schema.NullOr(Schema.String).annotate({
    description: "why the member cannot serve, for people to read; null while it knows a leader"
  }),
  sizes: Schema.optional(Schema.Struct({ state: Size, command: Size })).annotate({
    description: "size of the store in a snapshot, and of the largest command that was proposed at this member; " +
      "in bytes, with their limits"
  }),
  events: Schema.optional(Schema.Array(Schema.Struct({ time: Schema.String, message: Schema.String }))).annotate({
    description: "the last changes of the leader and of the members, the oldest first"
  }),
  catchUp: Schema.optional(Schema.Struct({
    from: Schema.String,
    bytes: Schema.Number,
    pages: Schema.Number,
    totalBytes: Schema.Number,
    problem: Schema.optional(Schema.String).annotate({ description: "why the transfer makes no progress" })
  })).annotate({
    description: "progress while the member receives a large store from another member; absent otherwise"
  }),
  repair: Schema.optional(Schema.Struct({
    damage: Schema.String,
    setAside: Schema.Array(Schema.String),
    isComplete: Schema.Boolean
  })).annotate({
    description: "the present or last repair of damaged data, with the files that were set aside; absent without one"
  }),
  members: Schema.Array(Schema.Struct({
    node: Schema.String,
    role: Schema.Literals(["voter", "learner", "leaving"]),
    protocol: Schema.optional(Schema.Number).annotate({
      description: "the version of the network protocol that the member speaks"
    }),
    isForeign: Schema.optional(Schema.Boolean).annotate({
      description: "set if its data belong to another cluster of the same name"
    }),
    hasSameSchemas: Schema.optional(Schema.Boolean).annotate({
      description: "whether its Schemas are those of the member that answers"
    }),
    match: Schema.optional(Schema.Number),
    lag: Schema.optional(Schema.Number),
    mode: Schema.optional(Schema.String)
  }))
}) {}

/** The process answers. */
export class Alive extends Schema.Class<Alive>("Alive")({ status: Schema.Literal("alive"), node: Schema.String }) {}

/** The member serves requests: it runs and knows a leader. */
export class Healthy extends Schema.Class<Healthy>("Healthy")({
  status: Schema.Literal("serving"),
  node: Schema.String,
  leader: Schema.String
}) {}

/** The member cannot serve requests now. */
export class Unhealthy extends Schema.TaggedError<Unhealthy>()(
  "Unhealthy",
  {
    status: Schema.Literals(["no leader", "restarting", "stopped", "draining"]),
    node: Schema.String,
    problem: Schema.optional(Schema.String).annotate({ description: "the reason, as text for people" })
  },
  status(503, "the member cannot serve now")
) {}

const path = segments({ key: Key })

/** The routes for clients of the store. */
export const store = {
  description: "The replicated store: strings to strings. Keys are percent-encoded in the path.",
  routes: {
    get: {
      method: "GET",
      url: "/kv/:key",
      path,
      urlParams: Reading,
      successes: [Found],
      errors: [KeyNotFound, NotExecuted]
    },
    put: {
      method: "PUT",
      url: "/kv/:key",
      path,
      urlParams: Deadline,
      takes: "text/plain",
      description: "The body is the value, as UTF-8, whatever its content type.",
      successes: [Written],
      errors: [BadRequest, TooLarge, NotExecuted, MaybeExecuted]
    },
    delete: {
      method: "DELETE",
      url: "/kv/:key",
      path,
      urlParams: Deadline,
      successes: [Deleted],
      errors: [NotExecuted, MaybeExecuted]
    },
    cas: {
      method: "POST",
      url: "/kv/:key/cas",
      path,
      urlParams: Deadline,
      payload: Comparison,
      description: "Writes `value` if the present value is `expected`. null expects an absent key.",
      successes: [Compared],
      errors: [BadRequest, TooLarge, NotExecuted, MaybeExecuted]
    }
  }
} as const satisfies Group

/** The routes for monitoring. */
export const probes = {
  description: "The member itself.",
  routes: {
    status: { method: "GET", url: "/status", successes: [MemberStatus], errors: [] },
    metrics: {
      method: "GET",
      url: "/metrics",
      gives: "text/plain; version=0.0.4; charset=utf-8",
      successes: [],
      errors: []
    },
    health: {
      method: "GET",
      url: "/health",
      description:
        "Whether the member can serve. As a liveness probe it would restart healthy members that have no majority: use /health/live.",
      successes: [Healthy],
      errors: [Unhealthy]
    },
    ready: {
      method: "GET",
      url: "/health/ready",
      description: "The readiness probe: the same answer as /health.",
      successes: [Healthy],
      errors: [Unhealthy]
    },
    live: {
      method: "GET",
      url: "/health/live",
      description: "The liveness probe: 200 as long as the process answers, with or without a majority.",
      successes: [Alive],
      errors: []
    }
  }
} as const satisfies Group

/** The API. */
export const groups = { store, keys, batches, locks, elections, members, backups, probes }
