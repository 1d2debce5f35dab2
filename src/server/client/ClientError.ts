/**
 * The errors of a client. Except for `LockLost` and `InvalidEndpoint` they are those of the HTTP API.
 *
 * @since 0.2.0
 */
import * as Data from "effect/Data"
import type {
  BadRequest,
  Forbidden,
  MaybeExecuted,
  NotExecuted,
  TooLarge,
  Unauthorized
} from "../../cluster/contract/terms.js"

/**
 * Why a read fails.
 *
 * @since 0.2.0
 * @category errors
 */
export type ReadError = BadRequest | Forbidden | NotExecuted | Unauthorized

/**
 * Why a write fails. Only `OutcomeUnknown` leaves open whether it was executed.
 *
 * @since 0.2.0
 * @category errors
 */
export type WriteError = ReadError | MaybeExecuted | TooLarge

export {
  /**
   * The request is invalid, and `message` names the reason. Nothing was executed.
   *
   * @since 0.2.0
   * @category errors
   */
  BadRequest,
  /**
   * The token does not permit the request. Nothing was executed.
   *
   * @since 0.2.0
   * @category errors
   */
  Forbidden,
  /**
   * The outcome is unknown: the operation may have been executed, or may still be. Read the key before you repeat a
   * write.
   *
   * @since 0.2.0
   * @category errors
   */
  MaybeExecuted as OutcomeUnknown,
  /**
   * No member could execute the operation in time. Nothing was executed, and nothing will be.
   *
   * @since 0.2.0
   * @category errors
   */
  NotExecuted as Unavailable,
  /**
   * The value is too large. Nothing was executed.
   *
   * @since 0.2.0
   * @category errors
   */
  TooLarge,
  /**
   * The client has no valid token. Nothing was executed.
   *
   * @since 0.2.0
   * @category errors
   */
  Unauthorized
} from "../../cluster/contract/terms.js"

export {
  /**
   * No member keeps the revision any more, or the watch has reached another cluster: list the keys again, and watch
   * from the revision after the listing.
   *
   * @since 0.2.0
   * @category errors
   */
  Compacted,
  /**
   * The lease has ended, or never existed. Nothing was executed.
   *
   * @since 0.2.0
   * @category errors
   */
  LeaseNotFound
} from "../../cluster/contract/keys.js"

export {
  /**
   * The lock was not free in time. The client has left the queue.
   *
   * @since 0.2.0
   * @category errors
   */
  LockTimeout
} from "../../cluster/contract/locks.js"

/**
 * The lease of a lock could not be renewed in time, or somebody has ended the claim. So another client may hold the
 * lock. A write that fails with it was not executed. Other resources must refuse the `token` once they have seen a
 * larger one.
 *
 * @since 0.2.0
 * @category errors
 */
export class LockLost extends Data.TaggedError("LockLost")<{ readonly key: string; readonly token: number }> {
  override get message(): string {
    return `the lock ${JSON.stringify(this.key)} with token ${this.token} was lost: its lease or its claim has ended`
  }
}

/**
 * The address of a member is invalid.
 *
 * @since 0.2.0
 * @category errors
 */
export class InvalidEndpoint extends Data.TaggedError("InvalidEndpoint")<{
  readonly endpoint: string
  /** Whether the token would travel there as plain text. */
  readonly exposesToken?: boolean
}> {
  override get message(): string {
    if (this.exposesToken === true) {
      return `the token would travel to ${this.endpoint} as plain text: use https://. Through a proxy or in a mesh ` +
        "that encrypts, set the option insecurePlainHttp"
    }
    return `${JSON.stringify(this.endpoint)} is not the HTTP address of a member, such as http://127.0.0.1:8101`
  }
}
