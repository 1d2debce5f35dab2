/** The routes for locks and for elections, which are locks with a value that others can read. */
import * as Schema from "effect/Schema"
import * as Utf8 from "../../core/Utf8.js"
import { status, text } from "./Annotations.js"
import { LeaseId, LeaseNotFound, Seconds } from "./keys.js"
import type { Route } from "./terms.js"
import {
  BadRequest,
  Deadline,
  inPath,
  MaybeExecuted,
  NotExecuted,
  parameter,
  query,
  Reading,
  segments,
  TooLarge,
  wholeNumber
} from "./terms.js"

/** The keys of a queue begin with the name of the lock, and a key has at most 1,024 bytes. */
const maxNameBytes = 1_000

const Name = text(
  (name) => name !== "" && Utf8.encode(name).length <= maxNameBytes,
  () => `the name of a lock has 1 to ${maxNameBytes} bytes of UTF-8`,
  maxNameBytes
)

const Wait = wholeNumber(0, 60_000, "a wait is a whole number of milliseconds from 0 to 60000")

const Waiting = query({
  ...Deadline.fields,
  wait: parameter(Wait, "how long to wait for the lock in milliseconds; defaults to 0")
})

/** A claim to a lock, for a new lease of `ttl` seconds or for the `lease` that the client keeps alive. */
export class Claim extends Schema.Class<Claim>("Claim")({
  ttl: Schema.optional(Seconds),
  lease: Schema.optional(Schema.Int),
  value: Schema.optional(Schema.String).annotate({ description: "what others see of the holder, such as its name" }),
  keepPlace: Schema.optional(Schema.Boolean).annotate({
    description: "keeps the place in the queue after the wait: ask again with the same lease"
  })
}) {}

/** The holder of a lock. `token` is the fencing token: larger than that of every earlier holder. */
const holder = { lease: Schema.Number, token: Schema.Number, value: Schema.String }

/** The holder of a lock, as others see it. */
export const Holder = Schema.Struct(holder)

/** The lock is held. */
export class Held extends Schema.Class<Held>("Held")({ key: Schema.String, ...holder }) {}

/** The claim has a place in the queue, behind `ahead` others. */
export class Queued extends Schema.Class<Queued>("Queued")(
  { key: Schema.String, lease: Schema.Number, ahead: Schema.Number },
  status(202, "the place in the queue is kept")
) {}

/** The holder of a lock, and the number of claims behind it. */
export class LockState extends Schema.Class<LockState>("LockState")({
  key: Schema.String,
  holder: Schema.NullOr(Holder),
  waiting: Schema.Number
}) {}

/** The data of the event `leader`. */
export const Leading = Schema.Struct({ key: Schema.String, leader: Schema.NullOr(Holder) })

/** The outcome of a release. `released` says whether the lease had a claim. */
export class Released extends Schema.Class<Released>("Released")({ key: Schema.String, released: Schema.Boolean }) {}

/** The lock was not free in time. */
export class LockTimeout extends Schema.TaggedError<LockTimeout>()(
  "LockTimeout",
  { executed: Schema.Literal(false), message: Schema.String },
  status(409, "the lock was not free in time; the claim is withdrawn")
) {}

/** The lease does not hold the lock. */
export class LockNotHeld extends Schema.TaggedError<LockNotHeld>()(
  "LockNotHeld",
  { executed: Schema.Literal(false), message: Schema.String },
  status(404, "the lease does not hold the lock, or no longer holds it")
) {}

/** The path of a lock, or of an election. */
export const lockPath = segments({ key: inPath(Name) })

/** The path of a claim. */
export const claimPath = segments({ key: inPath(Name), lease: LeaseId })

/** The routes for locks that `synod/client` calls. An election has the same ones. */
export const lockRoutes = {
  acquire: {
    method: "POST",
    url: "/locks/:key",
    path: lockPath,
    urlParams: Waiting,
    payload: Claim,
    successes: [Held, Queued],
    errors: [BadRequest, TooLarge, LockTimeout, LeaseNotFound, NotExecuted, MaybeExecuted]
  },
  look: {
    method: "GET",
    url: "/locks/:key",
    path: lockPath,
    urlParams: Reading,
    successes: [LockState],
    errors: [NotExecuted]
  }
} as const satisfies Record<string, Route>
