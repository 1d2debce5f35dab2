/** The routes of the server for many keys, batches, locks and elections. */
import { Batch, maxAnswerBytes, Outcomes, shortType } from "./batch.js"
import { keyRoutes, LeaseNotFound, Transacted, Watching, Writing } from "./keys.js"
import { claimPath, Held, LockNotHeld, lockPath, lockRoutes, Released } from "./locks.js"
import type { Group } from "./terms.js"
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

const keyPath = segments({ key: Key })

/** The routes for many keys. */
export const keys = {
  description: "Many keys of the store.",
  routes: {
    list: {
      ...keyRoutes.list,
      description:
        "The keys with a prefix, in order. With `limit`, ask the same member for the next page within a minute, with `revision` and `after`."
    },
    watch: {
      method: "GET",
      url: "/watch",
      urlParams: Watching,
      description:
        "Server-sent events: `change` with the revision and its events, `progress` with the revision that was reached, and `compacted` or `unavailable`, which end the stream.",
      gives: "text/event-stream",
      successes: [],
      errors: [NotExecuted]
    },
    transact: {
      ...keyRoutes.transact,
      description: "Executes `success` if all comparisons hold, and `failure` otherwise, as one command."
    },
    getBytes: {
      method: "GET",
      url: "/kv/:key/bytes",
      path: keyPath,
      urlParams: Reading,
      description: "The value alone, with the content type that it was written with.",
      gives: "application/octet-stream",
      successes: [],
      errors: [BadRequest, KeyNotFound, NotExecuted]
    },
    putBytes: {
      method: "PUT",
      url: "/kv/:key/bytes",
      path: keyPath,
      urlParams: Writing,
      takes: "application/octet-stream",
      description: "The body is the value, whatever its bytes. Its content type is kept.",
      successes: [Transacted],
      errors: [BadRequest, TooLarge, LeaseNotFound, NotExecuted, MaybeExecuted]
    },
    grantLease: { ...keyRoutes.grantLease, description: "A lease of `ttl` seconds. Its keys end with it." },
    keepAlive: keyRoutes.keepAlive,
    revokeLease: { ...keyRoutes.revokeLease, description: "Ends the lease, and deletes its keys." }
  }
} as const satisfies Group

/** The route for many small operations. */
export const batches = {
  description: "Many small operations in one request.",
  routes: {
    execute: {
      method: "POST",
      url: "/batch",
      urlParams: Deadline,
      payload: Batch,
      description:
        `Executes independent operations, in any order. A string is a get of this key. Each has its own outcome. With \`Accept: ${shortType}\`, the outcome of a get is its value or null, that of a put is true, and that of a delete is whether the key existed. The values in an answer have at most ${maxAnswerBytes} bytes.`,
      successes: [Outcomes],
      errors: [BadRequest, TooLarge, NotExecuted]
    }
  }
} as const satisfies Group

/** The routes for locks. */
export const locks = {
  description: "Locks with fencing tokens. They are granted in the order of the requests.",
  routes: {
    acquire: {
      ...lockRoutes.acquire,
      description: "Acquires a lock for a lease. The same lease may ask again, and gets the same token."
    },
    look: lockRoutes.look,
    renew: {
      method: "POST",
      url: "/locks/:key/:lease/keepalive",
      path: claimPath,
      urlParams: Deadline,
      description: "Renews the lease, if it holds the lock.",
      successes: [Held],
      errors: [LockNotHeld, NotExecuted, MaybeExecuted]
    },
    release: {
      method: "DELETE",
      url: "/locks/:key/:lease",
      path: claimPath,
      urlParams: Deadline,
      description: "Releases the lock, or leaves its queue. The lease continues.",
      successes: [Released],
      errors: [NotExecuted, MaybeExecuted]
    }
  }
} as const satisfies Group

/** The routes for elections. */
export const elections = {
  description: "Elections: a leader holds the lock of the same name, and others read its value.",
  routes: {
    campaign: {
      ...lockRoutes.acquire,
      url: "/elections/:key",
      description: "Waits until the lease leads. `value` is what others see of the leader."
    },
    leader: { ...lockRoutes.look, url: "/elections/:key" },
    observe: {
      method: "GET",
      url: "/elections/:key/watch",
      path: lockPath,
      description:
        "Server-sent events `leader` with the present leader: at the start, at each change, and every 10 seconds. `unavailable` ends the stream.",
      gives: "text/event-stream",
      successes: [],
      errors: [NotExecuted]
    },
    resign: {
      method: "DELETE",
      url: "/elections/:key/:lease",
      path: claimPath,
      urlParams: Deadline,
      description: "Ends the leadership, or the candidacy. The lease continues.",
      successes: [Released],
      errors: [NotExecuted, MaybeExecuted]
    }
  }
} as const satisfies Group
