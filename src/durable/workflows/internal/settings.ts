/** The options of the engine, and their defaults. */
import type * as Duration from "effect/Duration"
import { clampedMillis } from "../../../fibers/clamping.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { assertKnown } from "../../actors/internal/stores/options.js"

/**
 * Give all nodes the same options.
 *
 * @since 0.5.0
 * @category models
 */
export interface Options {
  /**
   * A finished execution is deleted after this time, and its idempotency key can then execute again. By default its history and
   * its result are deleted after 7 days, and the key never executes again until you purge it.
   */
  readonly retention?: Duration.Input | undefined
  /**
   * Signals for an execution that has not started are deleted after this time. By default they stay, and show as a dead letter
   * after 1 day.
   */
  readonly earlySignalLifetime?: Duration.Input | undefined
  /**
   * An execution that only waits leaves the memory after this time. It stays a tenth longer for each entry of its history, and at
   * most 10 minutes longer, because its next replay costs more. Defaults to 1 second.
   */
  readonly suspendAfter?: Duration.Input | undefined
  /** A replay is blocked if a concurrent branch does not reach its recorded work in this time. Defaults to 10 seconds. */
  readonly replayTimeout?: Duration.Input | undefined
  /** A start, a signal or a poll from outside of a workflow is repeated for this time, and then dies. Defaults to 1 minute. */
  readonly timeout?: Duration.Input | undefined
  /** Maximum number of executions that run activities at one node at once. Defaults to 512. */
  readonly maxRunning?: number | undefined
  /**
   * Maximum number of executions that run across all hosts, by the name of their workflow. An execution counts from its first run
   * to its end, and further ones begin in the order of their starts. Defaults to no limit.
   *
   * @since 0.6.0
   */
  readonly concurrency?: Readonly<Record<string, number>> | undefined
  /** Maximum memory of the executions that wait at one node. Beyond it, the oldest leave early. Defaults to 64 MiB. */
  readonly maxWaitingBytes?: number | undefined
  /** An execution that has written this many entries is blocked. As many signals can come on top. Defaults to 50,000. */
  readonly maxHistoryEntries?: number | undefined
  /** The same limit for the size of the entries. Defaults to 16 MiB. */
  readonly maxHistoryBytes?: number | undefined
  /** Maximum number of signals for one execution that has not started. Defaults to 100. */
  readonly maxEarlySignals?: number | undefined
}

const day = 86_400_000

const durations = {
  retention: 7 * day,
  earlySignalLifetime: day,
  suspendAfter: 1_000,
  replayTimeout: 10_000,
  timeout: 60_000
}

const counts = {
  maxRunning: 512,
  maxWaitingBytes: 64 * 2 ** 20,
  maxHistoryEntries: 50_000,
  maxHistoryBytes: 16 * 2 ** 20,
  maxEarlySignals: 100
}

/** Durations are in milliseconds. */
export interface Settings extends Readonly<typeof durations & typeof counts> {
  readonly concurrency: ReadonlyMap<string, number>
  /** Each is true unless the user has set that lifetime. */
  readonly keepsKeys: boolean
  readonly keepsSignals: boolean
}

const limitsOf = (concurrency: Options["concurrency"] = {}): Settings["concurrency"] => {
  if (typeof concurrency !== "object") {
    throw new RangeError("workflows: concurrency has a limit for each name of a workflow, such as { Payout: 10 }")
  }
  for (const [name, limit] of Object.entries(concurrency)) {
    if (Number.isSafeInteger(limit) && limit >= 1) continue
    throw new RangeError(`workflows: the concurrency of ${name} must be a positive integer, got ${limit}`)
  }
  return new Map(Object.entries(concurrency))
}

/** Throws a `RangeError` for an unknown or invalid option. */
export const settingsOf = (options: Options): Settings => {
  const settings = { ...durations, ...counts, concurrency: limitsOf(options.concurrency) }
  assertKnown("workflows", options, Object.keys(settings))
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || name === "concurrency") continue
    const number: unknown = name in durations ? clampedMillis(value) : value
    if (typeof number !== "number" || !(number >= 1)) {
      throw new RangeError(`workflows: ${name} must be at least 1, got ${String(number)}`)
    }
    Object.assign(settings, { [name]: number })
  }
  return {
    ...settings,
    keepsKeys: options.retention === undefined,
    keepsSignals: options.earlySignalLifetime === undefined
  }
}

/** The name of a workflow is a part of the key of an index, which is limited. */
export const maxWorkflowLength = 100

/** Maximum length of the name of an activity, a deferred, a clock or a patch, and of an execution id. */
export const maxNameLength = 1_000

/** Maximum size of a payload, a result or a signal. One step may store such a value, and send it on, and answer with it. */
export const maxValueBytesOf = ({ settings }: Environment): number =>
  Math.min(2 ** 20, Math.floor(settings.maxStepBytes / 4))
