/** The options with which a task is added and found, and their checks. Each check throws a `RangeError`. */
import * as Duration from "effect/Duration"
import * as Option from "effect/Option"
import { clampedMillis } from "../../../fibers/clamping.js"
import type { Frequency } from "../../actors/internal/runtime/callOptions.js"
import { assertKnown } from "../../actors/internal/stores/options.js"
import type { Definition, Of } from "./declaration.js"
import type { Keys } from "./names.js"

/**
 * Names a task that was added with a key.
 *
 * @since 0.8.0
 * @category models
 */
export interface Address {
  readonly key: string
  /** The serial key with which it was added, if any. */
  readonly serialKey?: string | undefined
}

/**
 * The options of an addition that commits with a SQL transaction.
 *
 * @since 0.10.0
 * @category models
 */
export interface RowOptions {
  /** The earliest time at which it runs. */
  readonly at?: Date | undefined
  /** The least time for which it waits. */
  readonly after?: Duration.Input | undefined
  /**
   * It replaces the task with this key that waits, is retried or has failed, and follows one that is running. A key has up to 255
   * characters, and is unique within its serial key.
   */
  readonly key?: string | undefined
  /** The tasks with one serial key run one at a time, by priority and then in the order in which they were added. */
  readonly serialKey?: string | undefined
  /** An integer of 32 bits. A lower number runs first, among the waiting tasks of one of 16 shards. Defaults to 0. */
  readonly priority?: number | undefined
}

/**
 * @since 0.8.0
 * @category models
 */
export interface AddOptions extends RowOptions, Frequency {
  /**
   * Only the first addition with this idempotency key counts, also after its task has ended. A repetition with another payload
   * or other options is refused. It is unique within the `serialKey`, or else the `key`, if the task has one.
   */
  readonly idempotencyKey?: string | undefined
}

/**
 * One of many tasks that are added together.
 *
 * @since 0.9.0
 * @category models
 */
export interface Item<A> extends AddOptions {
  readonly payload: A
}

/** Both keys, escaped as JSON, must fit into the name of a job. */
const maxKeyLength = 255

const checkedKey = (title: string, name: string, key: unknown): string => {
  if (typeof key === "string" && key !== "" && key.length <= maxKeyLength) return key
  const given = typeof key === "string" ? `${key.length} characters` : typeof key
  throw new RangeError(`${title}: ${name} must be a string of 1 to ${maxKeyLength} characters, got ${given}`)
}

const optionalKey = (title: string, name: string, key: unknown): string =>
  key === undefined ? "" : checkedKey(title, name, key)

/** A negative duration counts as none, as the time until a moment that has passed does. */
export const millisOf = (title: string, name: string, duration: Duration.Input): number => {
  const decoded = Number.isNaN(duration) ? undefined : Option.getOrUndefined(Duration.fromInput(duration))
  const millis = decoded === undefined ? NaN : clampedMillis(decoded)
  if (Number.isFinite(millis)) return millis
  throw new RangeError(`${title}: ${name} must be a finite duration, got ${String(duration)}`)
}

export const keysOf = ({ title }: Definition, address: Address): Keys => {
  assertKnown(title, address, ["key", "serialKey"])
  return { key: checkedKey(title, "key", address.key), serialKey: optionalKey(title, "serialKey", address.serialKey) }
}

export const addOf = ({ messages, title }: Definition, payload: unknown, options: RowOptions): Of<"Add"> => {
  assertKnown(title, options, ["at", "after", "key", "serialKey", "priority"])
  const { after, at, priority = 0 } = options
  if (at !== undefined && after !== undefined) throw new RangeError(`${title}: give either at or after, and not both`)
  if (at !== undefined && !(at instanceof Date && Number.isFinite(at.getTime()))) {
    throw new RangeError(`${title}: at must be a valid Date, got ${String(at)}`)
  }
  if (!Number.isInteger(priority) || Math.abs(priority) > 2 ** 31) {
    throw new RangeError(`${title}: priority must be an integer of 32 bits, got ${String(priority)}`)
  }
  return new messages.Add({
    key: optionalKey(title, "key", options.key),
    serialKey: optionalKey(title, "serialKey", options.serialKey),
    priority,
    at: at?.getTime() ?? null,
    after: after === undefined ? 0 : millisOf(title, "after", after),
    payload
  })
}
