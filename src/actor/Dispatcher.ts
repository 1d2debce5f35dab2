/**
 * The scheduling of actors. One dispatcher serves all actors of a system. Ready actors wait in a queue. Each one
 * handles at most one batch of messages per turn, and the dispatcher yields to the event loop after each slice.
 *
 * Guarantees: no actor handles more than one batch while another is ready. Between two macrotasks the dispatcher uses
 * at most one slice, also if handlers create chains of microtasks, promises or fibers. So timers and I/O run. Non-goal:
 * preemption of a plain handler that does not return.
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"

/**
 * How a dispatcher uses the event loop, and its limits.
 *
 * @since 0.1.0
 * @category models
 */
export interface Turns {
  /** Runs `turn` before timers and I/O. */
  readonly soon: (turn: () => void) => void
  /** Runs `turn` after timers and I/O. */
  readonly later: (turn: () => void) => void
  /** Returns the milliseconds of a monotonic clock. Only `maxMillis` uses it. */
  readonly now: () => number
  /** The maximum number of messages that one actor handles before the next ready actor. */
  readonly batch: number
  /** The maximum number of messages that all actors together handle in one turn of the event loop. */
  readonly slice: number
  /**
   * The maximum duration of a slice in milliseconds. In each turn, starts and terminations of actors have half of it in
   * addition.
   */
  readonly maxMillis: number
  /**
   * Returns the index of the ready actor that a turn begins with. 0 is the actor that has waited longest. Defaults to
   * 0.
   */
  readonly first?: (ready: number) => number
}

/**
 * The default: microtasks and `setImmediate`, a batch of 512 messages, and a slice of 4,096 messages or 5 ms. The 5 ms
 * leave time for garbage collection in a turn of 20 ms. A slice of plain messages takes about 0.2 ms. A slice of 1,024
 * made ping-pong a tenth slower in each of three runs on a busy machine, because each turn of the event loop costs
 * system calls.
 *
 * @since 0.1.0
 * @category constructors
 */
export const eventLoop: Turns = {
  soon: queueMicrotask,
  later: setImmediate,
  now: () => performance.now(),
  batch: 512,
  slice: 4_096,
  maxMillis: 5
}

/**
 * The event loop settings for actor systems. Defaults to `eventLoop`. The deterministic test runtime provides its own.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { ActorSystem, Dispatcher } from "synod"
 *
 * // leaves more time for requests that the same process serves
 * const turns = Layer.succeed(Dispatcher.Dispatcher, { ...Dispatcher.eventLoop, maxMillis: 2 })
 * const actors = Layer.provide(ActorSystem.layerLocal(), turns)
 * ```
 *
 * @since 0.1.0
 * @category tags
 */
export const Dispatcher = Context.Reference("synod/Dispatcher", {
  defaultValue: () => eventLoop
})
