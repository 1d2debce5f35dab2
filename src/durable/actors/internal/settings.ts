/** The options of a node of durable actors, and their defaults. */
import type * as Duration from "effect/Duration"
import { clampedMillis } from "../../../fibers/clamping.js"
import { assertKnown } from "./stores/options.js"
import type { ActorStoreService } from "./stores/types.js"

/**
 * Give all nodes the same limits.
 *
 * @since 0.3.0
 * @category models
 */
export interface Options {
  /** The deadline of a call. Defaults to 15 seconds. */
  readonly timeout?: Duration.Input | undefined
  /**
   * The time after which a `key` is forgotten, so that a repetition is executed again. By default only its answer expires, after 24
   * hours, and the key stays until its actor is purged.
   */
  readonly keyLifetime?: Duration.Input | undefined
  /** A host that is silent for this time loses its partitions. Defaults to 2.5 seconds. */
  readonly lostAfter?: Duration.Input | undefined
  /** An actor without a message for this time sleeps. Defaults to 1 minute. */
  readonly sleepAfter?: Duration.Input | undefined
  /**
   * The time that running handlers and background work get when their node stops. Defaults to 20 seconds beside other hosts, and
   * to 2 seconds at a node that runs alone. When a host joins, it limits only handlers, and defaults to 2 seconds.
   */
  readonly handoverTimeout?: Duration.Input | undefined
  /** A handler that takes longer is interrupted, and counts as crashed. A type can override it. Defaults to 30 seconds. */
  readonly stepTimeout?: Duration.Input | undefined
  /** An attempt of a job that takes longer is interrupted, and fails. `jobOptions` can override it. Defaults to 10 minutes. */
  readonly jobTimeout?: Duration.Input | undefined
  /**
   * A part of a transaction may wait this long for its actor, and its handler may then take as long. Otherwise the transaction is
   * aborted. Defaults to 5 seconds.
   *
   * @since 0.5.0
   */
  readonly transactionTimeout?: Duration.Input | undefined
  /** A step, a job, a send or a stop that takes longer is logged. Defaults to 30 seconds. */
  readonly warnAfter?: Duration.Input | undefined
  /** A stored message becomes a dead letter when no host has known it for this time. Defaults to 1 day. */
  readonly deadLetterUnknownAfter?: Duration.Input | undefined
  /** Maximum number of idle actors that stay awake at this node. Defaults to 15,000. */
  readonly maxAwakeActors?: number | undefined
  /** Maximum size of their encoded states and of the cached rows. The rows take at most half. Defaults to 32 MiB. */
  readonly maxAwakeBytes?: number | undefined
  /** Maximum number of messages that wait for one actor. Defaults to 10,000. */
  readonly mailboxCapacity?: number | undefined
  /** Maximum number of unfinished sends and jobs of one actor. Defaults to 10,000. */
  readonly outboxCapacity?: number | undefined
  /** Maximum size of the unfinished sends and jobs at this node. One actor can take half. Defaults to 64 MiB. */
  readonly maxOutboxBytes?: number | undefined
  /**
   * Maximum number of calls that this node waits for. Defaults to 65,536. Calls above 2 KiB also share 128 MiB, at a caller and
   * in the mailboxes of a host, and a higher number raises that in proportion.
   */
  readonly maxCalls?: number | undefined
  /** Maximum size of all that one step writes. A message may have half of it. Defaults to the limit of the store. */
  readonly maxStepBytes?: number | undefined
  /** Maximum number of reminders that fire at this node in a second. Defaults to 2,000. */
  readonly maxRemindersPerSecond?: number | undefined
  /** Maximum number of jobs that run at this node at once. Defaults to 320. */
  readonly maxRunningJobs?: number | undefined
  /** A job that has failed this often becomes a dead letter. Defaults to 20, which takes about 12 minutes. */
  readonly maxJobAttempts?: number | undefined
  /**
   * Maximum number of kept states in one partition. A step that needs a further one is refused. Defaults to 100,000.
   *
   * @since 0.5.0
   */
  readonly maxKeptStates?: number | undefined
  /**
   * Maximum number of rows in which the store records the Schemas of all releases. A node with new Schemas does not start
   * beyond it. Defaults to 20,000.
   *
   * @since 0.5.0
   */
  readonly maxSchemaRows?: number | undefined
  /** Whether spans follow messages to their handlers. Defaults to false. */
  readonly tracing?: boolean | undefined
  /**
   * A label for the code of this node, such as its commit. Hosts and failures show its first 100 characters.
   *
   * @since 0.7.0
   */
  readonly release?: string | undefined
  /**
   * A caller that is idle for this time is forgotten within twice the time.
   *
   * @internal
   */
  readonly sessionLifetime?: Duration.Input | undefined
}

const durations = {
  timeout: 15_000,
  keyLifetime: 86_400_000,
  lostAfter: 2_500,
  sleepAfter: 60_000,
  handoverTimeout: 2_000,
  stepTimeout: 30_000,
  jobTimeout: 600_000,
  transactionTimeout: 5_000,
  warnAfter: 30_000,
  deadLetterUnknownAfter: 86_400_000,
  sessionLifetime: 300_000
}

export const defaultMaxCalls = 65_536

const counts = {
  maxAwakeActors: 15_000,
  maxAwakeBytes: 32 * 2 ** 20,
  mailboxCapacity: 10_000,
  outboxCapacity: 10_000,
  maxOutboxBytes: 64 * 2 ** 20,
  maxCalls: defaultMaxCalls,
  maxStepBytes: Infinity,
  maxRemindersPerSecond: 2_000,
  // `Places` holds back up to three eighths, which leaves 200 for one class at one actor
  maxRunningJobs: 320,
  maxJobAttempts: 20,
  maxKeptStates: 100_000,
  maxSchemaRows: 20_000
}

/** A stop of this length, with its last commits, fits the 30 seconds that Kubernetes and most platforms allow. */
const clusterStopTimeout = 20_000

/** Durations are in milliseconds. */
export type Settings = Readonly<typeof durations & typeof counts> & {
  /** Replaces `handoverTimeout` at a node that stops beside other hosts. */
  readonly clusterStopTimeout: number
  /** True if a key of the application leaves a mark when its answer expires. */
  readonly remembersKeys: boolean
  readonly tracing: boolean
  readonly release?: string | undefined
}

/** Throws a `RangeError` for an unknown or invalid option. */
export const settingsOf = (options: Options): Settings => {
  const settings = {
    ...durations,
    ...counts,
    tracing: options.tracing ?? false,
    release: options.release?.slice(0, 100) || undefined
  }
  assertKnown("durable actors", options, Object.keys(settings))
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || name === "tracing" || name === "release") continue
    const number: unknown = name in durations ? clampedMillis(value) : value
    if (typeof number !== "number" || !(number >= 1)) {
      throw new RangeError(`durable actors: ${name} must be at least 1, got ${String(number)}`)
    }
    Object.assign(settings, { [name]: number })
  }
  if (settings.lostAfter === Infinity) throw new RangeError("durable actors: lostAfter must be finite")
  if (settings.transactionTimeout === Infinity) {
    throw new RangeError("durable actors: transactionTimeout must be finite, because it ends deadlocks")
  }
  const isDefault = options.handoverTimeout === undefined
  return {
    ...settings,
    clusterStopTimeout: isDefault ? clusterStopTimeout : settings.handoverTimeout,
    remembersKeys: options.keyLifetime === undefined
  }
}

const equalLimits = [
  "keyLifetime",
  "lostAfter",
  "stepTimeout",
  "jobTimeout",
  "deadLetterUnknownAfter",
  "mailboxCapacity",
  "outboxCapacity",
  "maxStepBytes",
  "maxJobAttempts"
] as const

/** The limits that must not change when an actor moves to another host. */
export const equalLimitsOf = (settings: Settings): Record<string, number> =>
  Object.fromEntries(equalLimits.map((name) => [`${name} of durable actors`, settings[name]]))

/** What the protocol adds to a step, in a commit or in a message. */
export const reservedBytes = 512

/** Lowers the size of a step to what the store and the network can carry. */
export const limitedBy = (settings: Settings, { maxCommitBytes, network }: ActorStoreService): Settings => {
  const most = Math.min(maxCommitBytes, network.maxMessageBytes ?? Infinity) - reservedBytes
  return { ...settings, maxStepBytes: Math.min(settings.maxStepBytes, most) }
}

/** Maximum length of an id, a key or the name of a reminder, in UTF-16 code units. */
export const maxNameLength = 4_096
