/**
 * Supervision: what happens after an actor has crashed.
 *
 * @since 0.1.0
 */
import type * as Cause from "effect/Cause"
import type * as Duration from "effect/Duration"
import { clampedMillis } from "../fibers/clamping.js"
import { alwaysRestart, alwaysStop } from "./internal/directives.js"
import type {
  AnyGroup,
  AnySpec,
  AutoShutdown,
  Backoff,
  Directive,
  Group,
  Strategy,
  Supervision
} from "./internal/types.js"

/** @since 0.1.0 */
export type { Backoff, Directive, Supervision } from "./internal/types.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface RestartOptions {
  /** Returns the reaction to a crash. Defaults to `restart` for every cause. */
  readonly decide?: ((cause: Cause.Cause<unknown>) => Directive) | undefined
  /** The maximum number of restarts within one period. Defaults to 3. */
  readonly intensity?: number | undefined
  /** Defaults to 5 seconds. */
  readonly period?: Duration.Input | undefined
  /** The delays before restarts. By default there is no delay. */
  readonly backoff?: Backoff | undefined
}

/**
 * Returns a supervision that restarts the actor after a crash, by default at most 3 times in 5 seconds and without a
 * delay. Throws a `RangeError` for a negative intensity, or a period that is not longer than 0 ms.
 *
 * @example
 * ```ts
 * import { Supervision } from "synod"
 * import { Schedule } from "effect"
 *
 * export const patient = Supervision.restart({ intensity: 10, period: "1 minute", backoff: Schedule.exponential("100 millis") })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const restart = (options: RestartOptions = {}): Supervision => ({
  decide: options.decide ?? alwaysRestart,
  ...limits(options)
})

/**
 * Keeps the last state that a handler returned, without a limit on crashes. Each crash consumes its message, and
 * ends only the fibers that its handler has forked.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, ActorSystem, Supervision } from "synod"
 *
 * class Line extends Actor.Message("Line", { json: Schema.String }) {}
 * const Parser = Actor.make("Parser", { messages: [Line], initial: () => 0 }).on({
 *   Line: (parsed, { json }) => JSON.parse(json) === null ? parsed : parsed + 1 // throws for an invalid line
 * })
 * ActorSystem.spawn(Parser, { supervision: Supervision.resume }) // skips invalid lines, and keeps the count
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const resume: Supervision = {
  decide: () => "resume",
  intensity: Number.POSITIVE_INFINITY,
  periodMillis: 0,
  backoff: undefined
}

/**
 * Terminates the actor at the first crash. This is the default of `spawn`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const stop: Supervision = { decide: alwaysStop, intensity: 0, periodMillis: 0, backoff: undefined }

/**
 * Supervisions with recommended limits: `sturdy` for transient faults (3 restarts in 5 s), `eager` for short tasks that
 * depend on an unreliable service (100 in 10 s), and `strict` for actors whose crash is a bug (1 in 1 h).
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, ActorSystem, Supervision } from "synod"
 *
 * class Fetch extends Actor.Message("Fetch", { url: Schema.String }) {}
 * const Fetcher = Actor.make("Fetcher", { messages: [Fetch], initial: () => 0 }).on({ Fetch: (count) => count + 1 })
 * ActorSystem.spawn(Fetcher, { supervision: Supervision.presets.eager })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const presets = {
  sturdy: restart(),
  eager: restart({ intensity: 100, period: "10 seconds" }),
  strict: restart({ intensity: 1, period: "1 hour" })
} as const

/** @since 0.1.0 */
export type { AnySpec, AutoShutdown, ChildSpec, Group, Restart, Strategy, SubtreeSpec } from "./internal/types.js"

/**
 * Returns a group for `ActorSystem.supervise` or `ActorSystem.spawnGroup`. The `behavior` of a child may also be a group,
 * `Router.poolOf` or `Router.groupOf`.
 *
 * `intensity` and `period` limit the crashes of all children together and default to 3 in 5 seconds. At a crash above the
 * limit the group gives up, which is a crash in the group above it, or of the actor that has started it. Throws a
 * `RangeError` for a permanent child that is significant, or for an invalid limit.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, ActorSystem, Supervision } from "synod"
 *
 * class Store extends Actor.Message("Store", { text: Schema.String }) {}
 * const Writer = Actor.make("Writer", { messages: [Store], initial: () => 0 }).on({ Store: (stored) => stored + 1 })
 * const Reader = Actor.make("Reader", { messages: [Store], initial: () => 0 }).on({ Store: (seen) => seen + 1 })
 *
 * const program = Effect.gen(function*() {
 *   const { children } = yield* ActorSystem.spawnGroup(Supervision.group({
 *     strategy: "rest-for-one", // the reader restarts when the writer has crashed
 *     children: [{ id: "writer", behavior: Writer }, { id: "reader", behavior: Reader }]
 *   }))
 *   yield* ActorRef.tell(children.writer, new Store({ text: "first" }))
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const group = <const Children extends ReadonlyArray<AnySpec>>(
  options: {
    readonly strategy: Strategy
    readonly children: Children
    /** Defaults to `any`. A group without a significant child runs until it is stopped. */
    readonly autoShutdown?: AutoShutdown | undefined
    /** How long a stop waits for the handlers of all children together. Defaults to 5 seconds. */
    readonly shutdown?: Duration.Input | undefined
    readonly intensity?: number | undefined
    readonly period?: Duration.Input | undefined
    readonly backoff?: Backoff | undefined
  }
): Group<Children> => {
  const { autoShutdown = "any", children, shutdown, strategy } = options
  children.forEach(checked)
  return growing({ strategy, children, autoShutdown, shutdown, ...limits(options) })
}

const growing = <Children extends ReadonlyArray<AnySpec>>(group: AnyGroup): Group<Children> => ({
  ...group,
  add: (make) => growing({ ...group, children: [...group.children, (earlier) => checked(make(earlier))] })
})

const checked = (spec: AnySpec): AnySpec => {
  const { id, restart = "permanent", significant } = spec
  if (significant === true && restart === "permanent") {
    throw new RangeError(`the child ${id} cannot be significant, because it is permanent`)
  }
  return spec
}

function limits(options: Pick<RestartOptions, "backoff" | "intensity" | "period">) {
  const intensity = options.intensity ?? 3
  const periodMillis = clampedMillis(options.period ?? "5 seconds")
  if (!(intensity >= 0)) throw new RangeError(`intensity must not be negative, got ${intensity}`)
  if (!(periodMillis > 0)) throw new RangeError(`the period must be longer than 0 ms, got ${periodMillis}`)
  return { intensity, periodMillis, backoff: options.backoff }
}
