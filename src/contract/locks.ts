/** The routes for locks and for elections, which are locks with a value that others can read. */
import * as HttpApiEndpoint from "@effect/platform/HttpApiEndpoint"
import * as HttpApiGroup from "@effect/platform/HttpApiGroup"
import * as HttpApiSchema from "@effect/platform/HttpApiSchema"
import * as OpenApi from "@effect/platform/OpenApi"
import * as Schema from "effect/Schema"
import * as Utf8 from "../core/Utf8.js"
import { LeaseId, LeaseNotFound, Seconds } from "./keys.js"
import { BadRequest, Deadline, inPath, MaybeExecuted, NotExecuted, Reading, says, TooLarge } from "./terms.js"

/** The keys of a queue begin with the name of the lock, and a key has at most 1,024 bytes. */
const maxNameBytes = 1_000

const Name = Schema.String.pipe(
  Schema.filter((name): boolean => name !== "" && Utf8.encode(name).length <= maxNameBytes, {
    jsonSchema: { minLength: 1, maxLength: maxNameBytes },
    message: () => `the name of a lock has 1 to ${maxNameBytes} bytes of UTF-8`
  })
)

const Wait = Schema.NumberFromString.pipe(Schema.int(), Schema.between(0, 60_000)).annotations(
  says("a wait is a whole number of milliseconds from 0 to 60000")
)

const Waiting = Schema.Struct({
  ...Deadline.fields,
  wait: Schema.optionalWith(Wait, { exact: true }).annotations({
    description: "how long to wait for the lock in milliseconds; defaults to 0"
  })
}).annotations({ title: "query" })

/** A claim to a lock, for a new lease of `ttl` seconds or for the `lease` that the client keeps alive. */
export class Claim extends Schema.Class<Claim>("Claim")({
  ttl: Schema.optional(Seconds),
  lease: Schema.optional(Schema.Int),
  value: Schema.optional(Schema.String).annotations({ description: "what others see of the holder, such as its name" }),
  keepPlace: Schema.optional(Schema.Boolean).annotations({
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
  HttpApiSchema.annotations({ status: 202, description: "the place in the queue is kept" })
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
  HttpApiSchema.annotations({ status: 409, description: "the lock was not free in time; the claim is withdrawn" })
) {}

/** The lease does not hold the lock. */
export class LockNotHeld extends Schema.TaggedError<LockNotHeld>()(
  "LockNotHeld",
  { executed: Schema.Literal(false), message: Schema.String },
  HttpApiSchema.annotations({ status: 404, description: "the lease does not hold the lock, or no longer holds it" })
) {}

const path = Schema.Struct({ key: inPath(Name) }).annotations({ title: "path" })
const claimPath = Schema.Struct({ key: inPath(Name), lease: LeaseId }).annotations({ title: "path" })

/** The route that claims a lock. An election has the same one. */
const claiming = <const Name extends string>(name: Name, route: `/${string}/:key`) =>
  HttpApiEndpoint.post(name, route).setPath(path).setUrlParams(Waiting).setPayload(Claim)
    .addSuccess(Held).addSuccess(Queued).addError(BadRequest).addError(TooLarge).addError(LockTimeout)
    .addError(LeaseNotFound).addError(NotExecuted).addError(MaybeExecuted)

/** The routes for locks. */
export const locks = HttpApiGroup.make("locks")
  .annotate(OpenApi.Description, "Locks with fencing tokens. They are granted in the order of the requests.")
  .add(
    claiming("acquire", "/locks/:key").annotate(
      OpenApi.Description,
      "Acquires a lock for a lease. The same lease may ask again, and gets the same token."
    )
  )
  .add(
    HttpApiEndpoint.get("look", "/locks/:key").setPath(path).setUrlParams(Reading)
      .addSuccess(LockState).addError(NotExecuted)
  )
  .add(
    HttpApiEndpoint.post("renew", "/locks/:key/:lease/keepalive").setPath(claimPath).setUrlParams(Deadline)
      .annotate(OpenApi.Description, "Renews the lease, if it holds the lock.")
      .addSuccess(Held).addError(LockNotHeld).addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    HttpApiEndpoint.del("release", "/locks/:key/:lease").setPath(claimPath).setUrlParams(Deadline)
      .annotate(OpenApi.Description, "Releases the lock, or leaves its queue. The lease continues.")
      .addSuccess(Released).addError(NotExecuted).addError(MaybeExecuted)
  )

/** The routes for elections. */
export const elections = HttpApiGroup.make("elections")
  .annotate(OpenApi.Description, "Elections: a leader holds the lock of the same name, and others read its value.")
  .add(
    claiming("campaign", "/elections/:key")
      .annotate(OpenApi.Description, "Waits until the lease leads. `value` is what others see of the leader.")
  )
  .add(
    HttpApiEndpoint.get("leader", "/elections/:key").setPath(path).setUrlParams(Reading)
      .addSuccess(LockState).addError(NotExecuted)
  )
  .add(
    HttpApiEndpoint.get("observe", "/elections/:key/watch").setPath(path)
      .annotate(
        OpenApi.Description,
        "Server-sent events `leader` with the present leader: at the start, at each change, and every 10 seconds. `unavailable` ends the stream."
      )
      .addSuccess(HttpApiSchema.Text({ contentType: "text/event-stream" })).addError(NotExecuted)
  )
  .add(
    HttpApiEndpoint.del("resign", "/elections/:key/:lease").setPath(claimPath).setUrlParams(Deadline)
      .annotate(OpenApi.Description, "Ends the leadership, or the candidacy. The lease continues.")
      .addSuccess(Released).addError(NotExecuted).addError(MaybeExecuted)
  )
