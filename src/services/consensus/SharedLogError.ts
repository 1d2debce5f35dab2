/**
 * The errors of a shared log (`SharedLog`). Each has the engine's own error as its `cause`, if there is one.
 *
 * @since 0.2.0
 */
import * as Data from "effect/Data"

/**
 * The engine cannot be reached, did not answer in time, or has no room. Nothing was written. Trying again may help.
 *
 * @since 0.2.0
 * @category errors
 */
export class LogUnavailable extends Data.TaggedError("LogUnavailable")<{
  readonly engine: string
  readonly detail: string
  readonly cause?: unknown
}> {
  override get message(): string {
    return `${this.engine} is unavailable: ${this.detail}`
  }
}

/**
 * The connection was lost, or the answer did not come in time, after the request was sent. The entries may have been
 * appended, or may still be appended.
 *
 * @since 0.2.0
 * @category errors
 */
export class LogOutcomeUnknown extends Data.TaggedError("LogOutcomeUnknown")<{
  readonly engine: string
  readonly detail: string
  readonly cause?: unknown
}> {
  override get message(): string {
    return `${this.engine} did not answer, and whether the entries were appended is unknown: ${this.detail}`
  }
}

/**
 * The requested entries were removed. The newest snapshot contains their effect.
 *
 * @since 0.2.0
 * @category errors
 */
export class LogCompacted extends Data.TaggedError("LogCompacted")<{
  readonly log: string
  /** The entries up to this position were removed. */
  readonly floor: number
}> {
  override get message(): string {
    return `the log ${JSON.stringify(this.log)} has been compacted up to position ${this.floor}`
  }
}

/**
 * The engine refuses the request, and nothing was written. Repeating the request does not help before the cause is
 * removed. The reasons are:
 *
 * - `Authentication`: the engine does not accept the user, the password or the certificate.
 * - `Permission`: the user lacks a right, which `detail` names.
 * - `Version`: the engine, or the data of the log, have a version that this release does not support.
 * - `Configuration`: the address, the database or an option is wrong.
 * - `TooLarge`: the request exceeds a limit of the log (`Limits`).
 * - `NotCovered`: entries were to be compacted that no snapshot has.
 * - `NameTaken`: another running node has the same name in the same cluster, or the cluster belongs to another
 *   application.
 * - `Damaged`: the newest snapshot cannot be read. `detail` names its log and its position. In PostgreSQL, it
 *   also means that a table has lost rows of the log.
 *
 * @since 0.2.0
 * @category errors
 */
export class LogRefused extends Data.TaggedError("LogRefused")<{
  readonly engine: string
  readonly reason:
    | "Authentication"
    | "Permission"
    | "Version"
    | "Configuration"
    | "TooLarge"
    | "NotCovered"
    | "NameTaken"
    | "Damaged"
  readonly detail: string
  readonly cause?: unknown
}> {
  override get message(): string {
    return `${this.engine} refuses the request (${this.reason}): ${this.detail}`
  }
}

/**
 * The engine has lost entries that it had confirmed: it was restored from a backup, or an asynchronous standby was
 * promoted. Entries that were read before may be missing now, so the reader must not continue from its state.
 *
 * @since 0.2.0
 * @category errors
 */
export class LogWentBack extends Data.TaggedError("LogWentBack")<{
  readonly log: string
  /** The position up to which the log was seen. */
  readonly seen: number
  /** Where the log ends instead. Undefined if another entry is at the position. */
  readonly head: number | undefined
}> {
  override get message(): string {
    const found = this.head === undefined ? "has another entry there" : `ends at ${this.head}`
    return `the log ${JSON.stringify(this.log)} was seen up to position ${this.seen}, and ${found}: ` +
      `its engine has lost entries that it had confirmed`
  }
}

/**
 * The errors of every operation of a log.
 *
 * @since 0.2.0
 * @category errors
 */
export type LogError = LogUnavailable | LogRefused | LogWentBack
