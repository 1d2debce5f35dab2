/**
 * The errors of locks. All of them can be encoded, so services can return them to remote callers.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedLock } from "synod"
 *
 * const program = DistributedLock.withLock("report", { timeout: "1 second" })(() => Effect.log("report written")).pipe(
 *   Effect.catchTags({
 *     LockTimeout: ({ position }) => Effect.log(`another node writes it, and ${position} nodes wait`),
 *     SessionLost: () => Effect.logWarning("the lease ended, and the body was interrupted")
 *   })
 * )
 * ```
 *
 * @since 0.1.0
 */
import * as Schema from "effect/Schema"

const { Array, Number, String, Struct } = Schema

/**
 * The lock was not granted in time, and the request has left the queue. `waited` is in milliseconds. `position` is the
 * number of requests that were before it at the end.
 *
 * @since 0.1.0
 * @category errors
 */
export class LockTimeout extends Schema.TaggedError<LockTimeout>("synod/LockTimeout")("LockTimeout", {
  name: String,
  waited: Number,
  position: Number
}) {
  override get message(): string {
    return `${
      JSON.stringify(this.name)
    } was not granted within ${this.waited} ms; ${this.position} requests were before it`
  }
}

/**
 * The request would wait forever. Each owner in `cycle` waits for the next one, and the last one waits for the first,
 * which made this request. Release a lock, and try again.
 *
 * @since 0.1.0
 * @category errors
 */
export class LockDeadlock extends Schema.TaggedError<LockDeadlock>("synod/LockDeadlock")("LockDeadlock", {
  name: String,
  cycle: Array(Struct({ session: Number, holder: String }))
}) {
  override get message(): string {
    const owners = this.cycle.map(({ holder, session }) => `${holder} of session ${session}`)
    return `waiting for ${JSON.stringify(this.name)} would close a cycle of ${owners.join(", ")}`
  }
}

/**
 * This node could not renew its lease, so another owner may have the lock. Only the fencing token protects what the
 * former holder is still doing.
 *
 * @since 0.1.0
 * @category errors
 */
export class SessionLost extends Schema.TaggedError<SessionLost>("synod/SessionLost")("SessionLost", {
  name: String,
  token: Schema.BigIntFromString
}) {
  override get message(): string {
    return `the session that held ${JSON.stringify(this.name)} with token ${this.token} has ended`
  }
}

/**
 * The lock was not acquired. The reasons are:
 *
 * - `NoQuorum`: no majority answered in time.
 * - `Overloaded`: a limit was reached.
 * - `TooLarge`: the names are too long together.
 * - `Closed`: the service of this node has ended.
 *
 * If a size is the reason, `detail` has the size, the limit and its option.
 *
 * @since 0.1.0
 * @category errors
 */
export class LockUnavailable extends Schema.TaggedError<LockUnavailable>("synod/LockUnavailable")("LockUnavailable", {
  name: String,
  reason: Schema.Literals(["NoQuorum", "Overloaded", "TooLarge", "Closed"]),
  detail: Schema.optional(String)
}) {
  override get message(): string {
    const name = this.name.length > 200 ? `${this.name.slice(0, 200)}...` : this.name
    return `${JSON.stringify(name)} is not held: ${this.detail ?? reasons[this.reason]}`
  }
}

const reasons = {
  NoQuorum: "no majority answered in time",
  Overloaded: "too many requests are waiting",
  TooLarge: "the names are too long",
  Closed: "the service has ended"
}

/**
 * The owner already holds the lock as often as `maxHolds` allows.
 *
 * @since 0.1.0
 * @category errors
 */
export class HoldLimitExceeded
  extends Schema.TaggedError<HoldLimitExceeded>("synod/HoldLimitExceeded")("HoldLimitExceeded", {
    name: String,
    maxHolds: Number
  })
{
  override get message(): string {
    return `the owner already holds ${JSON.stringify(this.name)} ${this.maxHolds} times`
  }
}

/**
 * A write was refused, because its token is older than one that was used before. The writer has lost the lock.
 *
 * @since 0.1.0
 * @category errors
 */
export class StaleToken extends Schema.TaggedError<StaleToken>("synod/StaleToken")("StaleToken", {
  token: Schema.BigIntFromString,
  highest: Schema.BigIntFromString
}) {
  override get message(): string {
    return `token ${this.token} is older than ${this.highest}`
  }
}

/**
 * The errors of acquiring a lock.
 *
 * @since 0.1.0
 * @category errors
 */
export type LockError = LockTimeout | LockDeadlock | LockUnavailable | HoldLimitExceeded
