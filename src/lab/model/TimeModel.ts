/**
 * The guarantees about time under which a system is checked. They are a parameter of the system, not of the protocol.
 *
 * @since 0.1.0
 */
import type { Millis } from "../../core/Protocol.js"

/**
 * - `asynchronous`: there is no clock. Any enabled event may be next, and a timer that is set may fire at any moment.
 * - `synchronous`: rounds in lock-step. In a round, every live node receives all messages that were sent to it in the
 *   last round, in any order. Then its timers fire, in any order. A node that crashes in a round
 *   has sent its messages to some of their receivers.
 * - `partiallySynchronous`: asynchronous until the global stabilisation time (GST), which may come at any moment. After
 *   it, a clock ticks. A message that affects its receiver arrives at most `delta` after GST or after it was sent,
 *   whichever is later. A timer fires within the range with which it was set. Only a crash loses messages. Every
 *   run reaches GST, so each partition heals.
 *
 * @since 0.1.0
 * @category models
 */
export type TimeModel =
  | { readonly kind: "asynchronous" }
  | { readonly kind: "synchronous" }
  | {
    readonly kind: "partiallySynchronous"
    /** In ticks. */
    readonly delta: number
    /** The duration of one tick of the clock. The range of a timer is widened to whole ticks. */
    readonly tick: Millis
    /**
     * The given `delta`, if it had to be rounded.
     *
     * @since 0.8.0
     */
    readonly deltaMillis?: Millis | undefined
  }

/**
 * There is no clock. This is the default of a model.
 *
 * @since 0.1.0
 * @category constructors
 */
export const asynchronous: TimeModel = { kind: "asynchronous" }

/**
 * All nodes take their steps in common rounds.
 *
 * @since 0.1.0
 * @category constructors
 */
export const synchronous: TimeModel = { kind: "synchronous" }

/**
 * Time bounds apply from an unknown moment on. Both options are in milliseconds. `delta` is the maximum delay of a
 * message, and is rounded up to whole ticks. Throws a `RangeError` if a tick is not positive or `delta` is negative.
 *
 * @example
 * ```ts
 * import { TimeModel } from "synod/lab"
 *
 * // for the `time` of a system model: after GST, a message takes at most two ticks of 100 ms
 * TimeModel.partiallySynchronous({ delta: 200, tick: 100 })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const partiallySynchronous = (options: { readonly delta: Millis; readonly tick: Millis }): TimeModel => {
  if (!(options.tick > 0 && options.delta >= 0 && Number.isFinite(options.delta / options.tick))) {
    throw new RangeError(
      `partial synchrony: delta must not be negative and tick must be positive, got ${options.delta} ` +
        `ms and ${options.tick} ms`
    )
  }
  const { delta, tick } = options
  const rounded = Number.isInteger(delta / tick) ? {} : { deltaMillis: delta }
  return { kind: "partiallySynchronous", delta: Math.ceil(delta / tick), tick, ...rounded }
}
