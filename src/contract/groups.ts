/** The endpoints of the server for many keys, batches, locks and elections. */
import * as HttpApiEndpoint from "@effect/platform/HttpApiEndpoint"
import * as HttpApiGroup from "@effect/platform/HttpApiGroup"
import * as HttpApiSchema from "@effect/platform/HttpApiSchema"
import * as OpenApi from "@effect/platform/OpenApi"
import { Batch, maxAnswerBytes, Outcomes, shortType } from "./batch.js"
import { keyRoutes, LeaseNotFound, Transacted, Watching, Writing } from "./keys.js"
import { claimPath, Held, LockNotHeld, lockPath, lockRoutes, Released } from "./locks.js"
import type { PartOf, Route } from "./terms.js"
import {
  BadRequest,
  Deadline,
  Key,
  KeyNotFound,
  MaybeExecuted,
  NotExecuted,
  Reading,
  segments,
  TooLarge
} from "./terms.js"

type Endpoint<Name extends string, R extends Route> = HttpApiEndpoint.HttpApiEndpoint<
  Name,
  R["method"],
  PartOf<R, "path">,
  PartOf<R, "urlParams">,
  PartOf<R, "payload">,
  never,
  PartOf<R, "successes">,
  PartOf<R, "errors">
>

/** An endpoint under construction, whose type changes with each step. */
interface Unfinished
  extends Record<"addError" | "addSuccess" | "setPath" | "setPayload", (schema: object) => Unfinished>
{}

/** The endpoint of a route that the client calls too. */
const endpoint = <const Name extends string, const R extends Route>(name: Name, route: R): Endpoint<Name, R> => {
  const { errors, method, path, payload, successes, url, urlParams } = route
  let all = HttpApiEndpoint.make(method)(name, url).setUrlParams(urlParams) as unknown as Unfinished
  if (path !== undefined) all = all.setPath(path)
  if (payload !== undefined) all = all.setPayload(payload)
  for (const success of successes) all = all.addSuccess(success)
  for (const error of errors) all = all.addError(error)
  return all as unknown as Endpoint<Name, R>
}

const keyPath = segments({ key: Key })

/** The routes for many keys. */
export const keys = HttpApiGroup.make("keys")
  .annotate(OpenApi.Description, "Many keys of the store.")
  .add(
    endpoint("list", keyRoutes.list)
      .annotate(
        OpenApi.Description,
        "The keys with a prefix, in order. Ask the same member for the next page within a minute, with `revision` and `after`."
      )
  )
  .add(
    HttpApiEndpoint.get("watch", "/watch").setUrlParams(Watching)
      .annotate(
        OpenApi.Description,
        "Server-sent events: `change` with the revision and its events, `progress` with the revision that was reached, and `compacted` or `unavailable`, which end the stream."
      )
      .addSuccess(HttpApiSchema.Text({ contentType: "text/event-stream" })).addError(NotExecuted)
  )
  .add(
    endpoint("transact", keyRoutes.transact)
      .annotate(
        OpenApi.Description,
        "Executes `success` if all comparisons hold, and `failure` otherwise, as one command."
      )
  )
  .add(
    HttpApiEndpoint.get("getBytes", "/kv/:key/bytes").setPath(keyPath).setUrlParams(Reading)
      .annotate(OpenApi.Description, "The value alone, with the content type that it was written with.")
      .addSuccess(HttpApiSchema.Uint8Array()).addError(BadRequest).addError(KeyNotFound).addError(NotExecuted)
  )
  .add(
    HttpApiEndpoint.put("putBytes", "/kv/:key/bytes").setPath(keyPath).setUrlParams(Writing)
      .setPayload(HttpApiSchema.Uint8Array())
      .annotate(OpenApi.Description, "The body is the value, whatever its bytes. Its content type is kept.")
      .addSuccess(Transacted).addError(BadRequest).addError(TooLarge).addError(LeaseNotFound)
      .addError(NotExecuted).addError(MaybeExecuted)
  )
  .add(
    endpoint("grantLease", keyRoutes.grantLease)
      .annotate(OpenApi.Description, "A lease of `ttl` seconds. Its keys end with it.")
  )
  .add(
    endpoint("keepAlive", keyRoutes.keepAlive)
  )
  .add(
    endpoint("revokeLease", keyRoutes.revokeLease)
      .annotate(OpenApi.Description, "Ends the lease, and deletes its keys.")
  )

/** The route for many small operations. */
export const batches = HttpApiGroup.make("batches")
  .annotate(OpenApi.Description, "Many small operations in one request.")
  .add(
    HttpApiEndpoint.post("execute", "/batch").setUrlParams(Deadline).setPayload(Batch)
      .annotate(
        OpenApi.Description,
        `Executes independent operations, in any order. A string is a get of this key. Each has its own outcome. With \`Accept: ${shortType}\`, the outcome of a get is its value or null, that of a put is true, and that of a delete is whether the key existed. The values in an answer have at most ${maxAnswerBytes} bytes.`
      )
      .addSuccess(Outcomes).addError(BadRequest).addError(TooLarge).addError(NotExecuted)
  )

/** The routes for locks. */
export const locks = HttpApiGroup.make("locks")
  .annotate(OpenApi.Description, "Locks with fencing tokens. They are granted in the order of the requests.")
  .add(
    endpoint("acquire", lockRoutes.acquire).annotate(
      OpenApi.Description,
      "Acquires a lock for a lease. The same lease may ask again, and gets the same token."
    )
  )
  .add(endpoint("look", lockRoutes.look))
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
    endpoint("campaign", { ...lockRoutes.acquire, url: "/elections/:key" })
      .annotate(OpenApi.Description, "Waits until the lease leads. `value` is what others see of the leader.")
  )
  .add(endpoint("leader", { ...lockRoutes.look, url: "/elections/:key" }))
  .add(
    HttpApiEndpoint.get("observe", "/elections/:key/watch").setPath(lockPath)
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
