/** The limits of a gateway, and their defaults. */
import type * as Duration from "effect/Duration"
import { clampedMillis } from "../../../../fibers/clamping.js"

/**
 * The limits of one gateway.
 *
 * @since 0.4.0
 * @category models
 */
export interface Limits {
  /** Size of the JSON of a message. Default: 65,536. */
  readonly maxMessageBytes?: number | undefined
  /** Calls, new streams and new sockets of a user. A burst may use up three seconds at once. Default: 100. */
  readonly maxRequestsPerSecond?: number | undefined
  /** Calls of a user that wait for their answers. Default: 64. */
  readonly maxCalls?: number | undefined
  /** Open streams of a user. Default: 256. */
  readonly maxSubscriptions?: number | undefined
  /** Sockets of a user. Default: 32. */
  readonly maxSockets?: number | undefined
  /** Calls of all users. Default: 4,096. */
  readonly maxTotalCalls?: number | undefined
  /** Open streams of all users. Default: 50,000. */
  readonly maxTotalSubscriptions?: number | undefined
  /** Sockets of all users. Default: 20,000. */
  readonly maxTotalSockets?: number | undefined
  /** Sockets without a user. As many requests may wait for `authenticate`. Default: 1,024. */
  readonly maxUnauthenticated?: number | undefined
  /** Size of the events that the gateway keeps for slow readers. Default: 64 MiB. */
  readonly maxBufferedBytes?: number | undefined
  /**
   * Size of the requests that are arriving and of the answers that are not read yet, of all users. The messages above 2 KiB
   * of running calls and open streams may take as much again, and those of one user a quarter of that. Default: 64 MiB.
   *
   * @since 0.5.0
   */
  readonly maxTransitBytes?: number | undefined
  /** Time for `authenticate` or `authorize`. Default: 5 seconds. */
  readonly accessTimeout?: Duration.Input | undefined
  /** Time after which both are asked again for a socket or a stream. Default: 1 minute. */
  readonly recheckAfter?: Duration.Input | undefined
}

export type Settings = Readonly<Record<keyof Limits, number>>

const durations = { accessTimeout: 5_000, recheckAfter: 60_000 }

const defaults: Settings = {
  maxMessageBytes: 65_536,
  maxRequestsPerSecond: 100,
  maxCalls: 64,
  maxSubscriptions: 256,
  maxSockets: 32,
  maxTotalCalls: 4_096,
  maxTotalSubscriptions: 50_000,
  maxTotalSockets: 20_000,
  maxUnauthenticated: 1_024,
  maxBufferedBytes: 64 * 1_048_576,
  maxTransitBytes: 64 * 1_048_576,
  ...durations
}

export const settingsOf = (limits: Limits = {}): Settings => {
  const settings = { ...defaults }
  for (const [name, value] of Object.entries(limits)) {
    if (!Object.hasOwn(defaults, name)) {
      throw new TypeError(`a gateway has no limit ${name}. It has ${Object.keys(defaults).join(", ")}`)
    }
    if (value === undefined) continue
    const number: number = name in durations ? clampedMillis(value) : value
    if (!Number.isFinite(number) || number < 1) {
      throw new RangeError(`the limit ${name} of a gateway must be finite and at least 1, got ${String(value)}`)
    }
    Object.assign(settings, { [name]: number })
  }
  return settings
}
