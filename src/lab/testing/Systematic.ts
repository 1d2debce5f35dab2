/**
 * Runs a small actor program under every order in which its messages can be delivered. It finds races that need an
 * order which random seeds rarely choose.
 *
 * The plain schedule is first come, first served. A delay lets one conflicting step go first: a delivery waits for
 * another delivery, or a sender waits for another sender to the same actor. The search tries the schedules with fewer
 * delays first, so a failure has the fewest delays that can cause it. Messages between `Nodes` are deliveries too.
 *
 * Guarantee: every order that it shows can happen in production.
 *
 * Non-goals: races that involve no two messages, such as on a shared `Ref`, or between a message and a stop or
 * an interruption; timers that fire before a pending delivery; and random faults. `Deterministic.check` covers these.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, ActorSystem } from "synod"
 * import * as Systematic from "synod/lab/testing/Systematic"
 *
 * class Add extends Actor.Request("Add", { success: Schema.Int }) {}
 * const Counter = Actor.make("Counter", { messages: [Add], initial: () => 0 }).on({
 *   Add: (total) => Actor.reply(total + 1, total + 1)
 * })
 * const program = Effect.gen(function*() {
 *   const add = ActorRef.ask(yield* ActorSystem.spawn(Counter), new Add())
 *   const [first] = yield* Effect.all([add, add], { concurrency: 2 })
 *   if (first !== 1) return yield* Effect.fail("the second caller was first")
 * }).pipe(Effect.provide(ActorSystem.layerLocal()))
 *
 * export const verdict = Systematic.explore(program) // fails with a FailingOrder that has one delay
 * ```
 *
 * @since 0.3.0
 */
import type * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { createHash } from "node:crypto"
import * as Choice from "../../core/Choice.js"
import type { NodeId } from "../../core/NodeId.js"
import { Deliveries, formsOf, observeActors, type Turn } from "./internal/Deliveries.js"
import { Narration } from "./internal/Narration.js"
import { valid } from "./internal/nodes/validation.js"
import { perform, searching } from "./internal/perform.js"
import { lines, summary } from "./internal/story.js"
import type { Entry } from "./internal/Transcript.js"
import { Warnings } from "./internal/Warnings.js"
import { NonDeterminism } from "./SimulationError.js"

/**
 * The bounds of a search.
 *
 * @since 0.3.0
 * @category models
 */
export interface Options {
  /** The maximum number of delays in one run. By default there is no limit. */
  readonly maxDelays?: number | undefined
  /** The maximum number of runs. Defaults to 20,000. */
  readonly maxRuns?: number | undefined
  /** The maximum number of turns in one run, as in `Deterministic.Schedule`. */
  readonly maxTurns?: number | undefined
  /**
   * Whether a failure also shows what Synod does for itself, as in `Deterministic.Schedule`.
   *
   * @since 0.8.0
   */
  readonly internals?: boolean | undefined
  /**
   * Which defects the test expects, as in `Deterministic.Schedule`.
   *
   * @since 0.9.0
   */
  readonly allowsDefect?: ((defect: unknown, node: NodeId | undefined) => boolean) | undefined
}

/**
 * What a search without a failure has covered.
 *
 * @since 0.3.0
 * @category models
 */
export interface Coverage {
  /** Whether every order was run. It is false in an `IncompleteSearch`, and `summary` then names the reason. */
  readonly isComplete: boolean
  /** All schedules with up to this number of delays were run. */
  readonly delays: number
  /** The number of different orders of deliveries. Equal messages to one actor are not distinguished. */
  readonly orders: number
  /** The largest number of deliveries in one run. */
  readonly deliveries: number
  /** The number of runs. It includes those that were abandoned because they could only repeat an order. */
  readonly runs: number
  /** All this in one sentence. */
  readonly summary: string
}

const counted = (count: number, one: string, many = `${one}s`): string => `${count} ${count === 1 ? one : many}`

/**
 * An order of deliveries under which the program fails. `Deterministic.toHtml` can show it.
 *
 * @since 0.3.0
 * @category errors
 */
export class FailingOrder extends Data.TaggedError("FailingOrder")<{
  /** The number of runs, including this one. */
  readonly runs: number
  readonly delays: number
  readonly failure: Cause.Cause<unknown>
  readonly trace: ReadonlyArray<Entry>
}> {
  override get message(): string {
    const { delays, failure, runs, trace } = this
    const told = trace.filter(({ what }) => what !== "turn" && what !== "cut" && what !== "send")
    const story = Narration.of(trace)?.text(summary(failure)) ?? lines(
      told.map((entry) => entry.what === "receive" ? { ...entry, text: `receives ${entry.text}` } : entry)
    )
    return `fails with ${counted(delays, "delay")}, after ${counted(runs, "run")}:\n${story}\n${summary(failure)}`
  }
}

/**
 * No order has failed, but some were not run. So it is unknown whether the program is correct.
 *
 * @since 0.9.0
 * @category errors
 */
export class IncompleteSearch extends Data.TaggedError("IncompleteSearch")<{
  readonly coverage: Coverage
  /** Whether `maxRuns` or `maxDelays` has excluded an order. */
  readonly isBounded: boolean
}> {
  override get message(): string {
    const remedy = this.isBounded ? ". Raise `maxRuns` or `maxDelays`, or make the program smaller" : ""
    return `unknown: ${this.coverage.summary}${remedy}`
  }
}

/** Says why no schedule can reach some orders of a run, if that is so. */
const obstacleIn = ({ hasForeignSender, hasSlowLink }: Deliveries): string | undefined => {
  if (hasSlowLink) return "the delay of a link hides orders: remove it, or use it.sim"
  if (!hasForeignSender) return undefined
  return "it cannot schedule a fiber that sends, such as one of Effect.runPromise: use `yield*`, or fork the fiber"
}

const coverageOf = (counts: Omit<Coverage, "summary">, obstacle: string | undefined): Coverage => {
  const { delays, deliveries, isComplete, orders, runs } = counts
  const what = `${counted(orders, "order")} of up to ${counted(deliveries, "delivery", "deliveries")}`
  const extent = isComplete
    ? "these are all"
    : obstacle !== undefined
    ? `incomplete, because ${obstacle}`
    : `incomplete, but all with up to ${counted(delays, "delay")} are among them`
  return { ...counts, summary: `${what} in ${counted(runs, "run")}; ${extent}` }
}

/**
 * Runs a program under all orders of deliveries, and fails with `IncompleteSearch` if it cannot. The program must create
 * its state again in each run. Some runs are abandoned without running finalizers. Dies with a `RangeError` if a bound
 * is invalid.
 *
 * @since 0.3.0
 * @category running
 */
export const explore = <A, E>(
  program: Effect.Effect<A, E, Scope.Scope>,
  options: Options = {}
): Effect.Effect<Coverage, FailingOrder | IncompleteSearch | NonDeterminism> => {
  const { allowsDefect, internals, maxDelays = Number.POSITIVE_INFINITY, maxRuns = 20_000, maxTurns } = options
  const run = (delays: ReadonlyArray<Turn>, isTold: boolean, warnings?: Warnings) => {
    const order = new Deliveries(delays)
    const setup = { seed: 1, choice: Choice.benign, order, stallMillis: 0, maxTurns, isTold, internals, warnings }
    return Effect.map(perform(program, { ...setup, allowsDefect }), (report) => ({ ...report, order }))
  }
  const search = Effect.gen(function*() {
    valid("explore", options)
    const orders = new Set<string>()
    const schedules: Array<ReadonlyArray<Turn>> = [[]]
    const warnings = new Warnings()
    let deliveries = 0
    let lastDigest = ""
    let obstacle: string | undefined
    /** The fewest delays of a schedule that a bound has excluded. */
    let excluded = Number.POSITIVE_INFINITY
    for (const [i, delays] of schedules.entries()) {
      const { exit, hash, order } = yield* run(delays, false, warnings)
      obstacle ??= obstacleIn(order)
      const failure = Exit.isFailure(exit) && !order.isAbandoned ? exit.cause : undefined
      if (order.mismatch !== undefined) return yield* new NonDeterminism({ seed: 1, hashes: order.mismatch, failure })
      if (failure !== undefined) {
        const again = yield* run(delays, true)
        if (again.hash !== hash) return yield* new NonDeterminism({ seed: 1, hashes: [hash, again.hash], failure })
        return yield* new FailingOrder({ runs: i + 1, delays: delays.length, failure, trace: again.trace })
      }
      const digest = createHash("sha256").update(order.delivered.join("\n")).digest("base64")
      if (!order.isAbandoned) orders.add(digest)
      deliveries = Math.max(deliveries, order.delivered.length)
      order.conclude()
      // the late form of a delay runs right after the early one. If both deliver the same, the start of the turn did not matter
      if (delays.at(-1)?.isLate === true && digest === lastDigest) continue
      lastDigest = digest
      for (const turn of order.candidates.flatMap(formsOf)) {
        if (delays.length + 1 <= maxDelays && schedules.length + 1 <= maxRuns) schedules.push([...delays, turn])
        else excluded = Math.min(excluded, delays.length + 1)
      }
    }
    const isBounded = excluded < Number.POSITIVE_INFINITY
    const isComplete = !isBounded && obstacle === undefined
    const delays = isBounded ? excluded - 1 : schedules.at(-1)!.length
    const coverage = coverageOf(
      { isComplete, delays, orders: orders.size, deliveries, runs: schedules.length },
      obstacle
    )
    yield* warnings.conclude
    return isComplete ? coverage : yield* new IncompleteSearch({ coverage, isBounded })
  })
  return Effect.acquireUseRelease(
    Effect.sync(observeActors),
    () => searching(search),
    (restore) => Effect.sync(restore)
  )
}
