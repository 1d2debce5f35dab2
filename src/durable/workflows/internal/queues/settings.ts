/** The options of the queues, and their defaults. */
import type * as Duration from "effect/Duration"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { assertKnown } from "../../../actors/internal/stores/options.js"

/**
 * Give all nodes the same options.
 *
 * @since 0.6.0
 * @category models
 */
export interface Options {
  /** An item goes to another worker if its worker has not reached the queue for this time. Defaults to 30 seconds. */
  readonly lease?: Duration.Input | undefined
  /**
   * A queue forgets the id of an item this long after its end, and then takes that id again. By default it never forgets an id that
   * you have chosen.
   */
  readonly retention?: Duration.Input | undefined
  /** A queue with this many unfinished items refuses further ones. Defaults to 100,000. */
  readonly maxItems?: number | undefined
}

/** Durations are in milliseconds. */
export interface Settings extends Readonly<Record<keyof Options, number>> {
  /** True unless the user has set `retention`. */
  readonly keepsIds: boolean
}

/** Throws a `RangeError` for an unknown or invalid option. */
export const settingsOf = (options: Options): Settings => {
  const { lease = "30 seconds", maxItems = 100_000, retention = "7 days" } = options
  const settings = { lease: clampedMillis(lease), retention: clampedMillis(retention), maxItems }
  assertKnown("queues", options, Object.keys(settings))
  for (const [name, value] of Object.entries(settings)) {
    if (Number.isFinite(value) && value >= 1) continue
    throw new RangeError(`queues: ${name} must be finite and at least 1, got ${value}`)
  }
  return { ...settings, keepsIds: options.retention === undefined }
}
