/**
 * Runs Effect programs on virtual time, in an order of events that a seed determines. It controls fibers, actors,
 * timers and promises.
 *
 * Guarantees: a seed gives the same run every time and on every machine, if the program stays inside the simulation.
 * The simulation provides time and randomness, both to Effect and to code that uses `Date.now`, `setTimeout`,
 * `Math.random` and similar functions. Real I/O ends the run with an `Escape`. Every interleaving that this runtime
 * shows can also happen in production: Effect guarantees no order among ready fibers, and a fiber can yield between any
 * two operations.
 *
 * Non-goals: to interrupt plain JavaScript, which runs to its end in production too, and to measure the duration of
 * code. Virtual time advances when no fiber is ready, or after 1,000 turns at one instant.
 *
 * @example
 * ```ts
 * import { Effect, Ref } from "effect"
 * import { Deterministic } from "synod/lab"
 *
 * const program = Effect.gen(function*() {
 *   const balance = yield* Ref.make(0)
 *   const deposit = Effect.flatMap(Ref.get(balance), (read) => Ref.set(balance, read + 10))
 *   yield* Effect.all([deposit, deposit], { concurrency: "unbounded" })
 *   if ((yield* Ref.get(balance)) !== 20) return yield* Effect.fail("a deposit is lost")
 * })
 *
 * export const verdict = Deterministic.check(program, { seeds: 1_000 }) // fails with a Counterexample
 * ```
 *
 * @since 0.1.0
 */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import type { Choice } from "../../core/Choice.js"
import * as Choices from "../../core/Choice.js"
import type { NodeId } from "../../core/NodeId.js"
import * as Tapes from "../../core/Tape.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Html from "../explorer/Html.js"
import { traceOf } from "./internal/lanes.js"
import { mixed } from "./internal/mixed/portfolio.js"
import { Narration } from "./internal/Narration.js"
import { valid, warnOfIgnored } from "./internal/nodes/validation.js"
import * as Order from "./internal/Order.js"
import { perform, type Report, searching } from "./internal/perform.js"
import { shrink } from "./internal/shrink.js"
import type { Setup } from "./internal/Simulator.js"
import { story, summary } from "./internal/story.js"
import { Tally } from "./internal/Tally.js"
import type { Entry } from "./internal/Transcript.js"
import { warn, Warnings } from "./internal/Warnings.js"
import { NonDeterminism } from "./SimulationError.js"

/**
 * Options for the schedules under which a program runs.
 *
 * @since 0.1.0
 * @category models
 */
export interface Schedule {
  /**
   * How the order of events is chosen. Defaults to `mixed`.
   *
   * - `mixed` lets each seed pick a strategy. Most seeds keep some fibers, actors, requests or links slow, and aim the
   *   faults of a nemesis at messages and writes.
   * - `random` chooses any ready fiber.
   * - `pct` always chooses the fiber with the highest random priority, and changes the priorities at `depth - 1` turns.
   */
  readonly strategy?: "mixed" | "random" | "pct"
  /** For `pct`: the number of events that must happen in a certain order to cause the bug. Defaults to 3. */
  readonly depth?: number
  /**
   * For `mixed` and `random`: the probability from 0 to 1 that a turn may end between two operations, as Effect ends it after 2,048
   * operations. One run in five has no such turns; the others differ in how early turns end. Defaults to 1.
   */
  readonly preemption?: number
  /**
   * The probability that a ready fiber is delayed, as on an overloaded machine, and the longest delay. By default no
   * fiber is delayed, and timers are exact.
   */
  readonly stall?: { readonly chance: number; readonly upTo: Duration.Input }
  /**
   * The maximum number of turns. A longer run fails with `TurnLimit`. Defaults to 200,000, or 5,000,000 with `Nodes`.
   * The strategy `mixed` may take about 100,000 more, because it divides the same work into more turns.
   */
  readonly maxTurns?: number
  /**
   * Whether the report and the page of a run with actors also show Synod's own actors and frames, and the turns of
   * fibers. It does not change the run. Defaults to false.
   *
   * @since 0.8.0
   */
  readonly internals?: boolean
  /**
   * A defect in the background fails the run, also the crash of a supervised actor, unless this function returns true
   * for it. `node` is undefined outside of `Nodes`. A failed assertion is never allowed.
   *
   * @since 0.9.0
   */
  readonly allowsDefect?: ((defect: unknown, node: NodeId | undefined) => boolean) | undefined
}

/**
 * @since 0.1.0
 * @category models
 */
export interface RunOptions extends Schedule {
  /** The seed, a safe integer. Defaults to 1. */
  readonly seed?: number
  /** Whether the report contains a trace. It does not change the run, and has no turns after `Nodes.make`. Defaults to false. */
  readonly trace?: boolean
}

/** @since 0.1.0 */
export type { Entry } from "./internal/Transcript.js"

/** @since 0.1.0 */
export type { Report } from "./internal/perform.js"

const orderOf = ({ depth = 3, strategy = Order.defaultStrategy }: Schedule, choice: Choice): Order.Order =>
  strategy === "mixed" ? mixed(choice) : strategy === "random" ? Order.random(choice) : Order.pct(choice, depth)

const choiceOf = ({ preemption = 1, seed = 1, stall }: RunOptions): Choice =>
  Choices.random(seed, { preempt: preemption, stall: stall?.chance ?? 0 })

const setupOf = (options: RunOptions, choice: Choice): Setup => ({
  seed: options.seed ?? 1,
  choice,
  order: orderOf(options, choice),
  stallMillis: options.stall === undefined ? 0 : Math.ceil(clampedMillis(options.stall.upTo)),
  maxTurns: options.maxTurns,
  internals: options.internals,
  allowsDefect: options.allowsDefect,
  isTold: options.trace === true
})

/**
 * Runs a program once and returns a report. It never fails: the failure of the program is in `exit`, and so is a
 * failed assertion or an unexpected defect in the background.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Deterministic } from "synod/lab"
 *
 * const report = Deterministic.run(Effect.sleep("1 hour"), { seed: 14 })
 * const program = Effect.map(report, ({ millis }) => millis) // 3600000, at once
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const run = <A, E>(
  program: Effect.Effect<A, E, Scope.Scope>,
  options: RunOptions = {}
): Effect.Effect<Report<A, E>> =>
  Effect.suspend(() => {
    try {
      warnOfIgnored(valid("check", options, "ignore"), ["seed", "trace"])
    } catch (error) { // released programs may pass such options
      warn(`Deterministic.run has an invalid option: ${String(error)}`)
    }
    return once(program, options, { returnsResult: true })
  })

const once = <A, E>(
  program: Effect.Effect<A, E, Scope.Scope>,
  options: RunOptions,
  observers?: Pick<Setup, "returnsResult" | "tally" | "warnings">
) => perform(program, { ...setupOf(options, choiceOf(options)), ...observers })

/**
 * @since 0.1.0
 * @category models
 */
export interface CheckOptions extends Schedule {
  /** The number of seeds. Defaults to 100. */
  readonly seeds?: number
  /** The first seed. Defaults to 1. */
  readonly from?: number
  /**
   * How long the schedule of a failure is reduced, in real time. Defaults to 10 seconds.
   *
   * @since 0.3.0
   */
  readonly reduceFor?: Duration.Input
  /**
   * Called as soon as a seed fails, before its schedule is reduced. By default the seed and the failure are printed to
   * standard error.
   *
   * @since 0.3.0
   */
  readonly onFailure?: (seed: number, failure: Cause.Cause<unknown>) => void
  /**
   * Called when all seeds have passed, with one line that says what they have tried, and which kinds of faults never
   * happened. By default the line is printed to the console.
   *
   * @since 0.8.0
   */
  readonly onSuccess?: (summary: string) => void
}

/**
 * A schedule under which the program fails. It is reduced to the choices that the failure needs, as far as
 * `reduceFor` allows.
 *
 * @since 0.1.0
 * @category errors
 */
export class Counterexample extends Data.TaggedError("Counterexample")<{
  /** The seed that reproduces the failure with `run` and `check`. */
  readonly seed: number
  /** The number of seeds that were run, including this one. */
  readonly runs: number
  readonly failure: Cause.Cause<unknown>
  /** How many choices of the schedule differ from the plain one: first come first served, nobody put aside. */
  readonly choices: number
  /**
   * Whether `reduceFor` ended the reduction. The failure may then need fewer choices.
   *
   * @since 0.3.0
   */
  readonly isOverBudget?: boolean
  readonly trace: ReadonlyArray<Entry>
}> {
  override get message(): string {
    const { choices, failure, runs, seed } = this
    const needs = choices === 0
      ? "it needs no special order of fibers or messages"
      : this.isOverBudget === true
      ? "this run is real, but a longer `reduceFor` may find a simpler one"
      : `${choices} of the schedule's choices matter`
    return `fails under seed ${seed}, after ${runs} ${runs === 1 ? "run" : "runs"}; ${needs}:\n${
      Narration.of(this.trace)?.text(summary(failure)) ?? story(this.trace)
    }\n${summary(failure)}`
  }
}

/** One in this number of seeds is run twice, to check that nothing outside the simulation affects the program. */
const doubled = 20

/**
 * Runs a program under many seeds until one fails. Returns the number of runs. Fails with a reduced `Counterexample`,
 * or with `NonDeterminism` if a seed gives two different runs. Dies with a `RangeError` if an option is invalid.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Deterministic } from "synod/lab"
 *
 * const program = Effect.gen(function*() {
 *   const order: Array<string> = []
 *   const join = (name: string) => Effect.sync(() => order.push(name))
 *   yield* Effect.all([join("a"), join("b")], { concurrency: "unbounded" })
 *   if (order[0] !== "a") return yield* Effect.fail("b was first")
 * })
 * const found = Effect.flip(Deterministic.check(program)) // a Counterexample with the schedule
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const check = <A, E>(
  program: Effect.Effect<A, E, Scope.Scope>,
  options: CheckOptions = {}
): Effect.Effect<number, Counterexample | NonDeterminism> =>
  searching(Effect.gen(function*() {
    const { from = 1, onFailure = printSeed, onSuccess = printSummary, seeds = Order.defaultSeeds } = valid(
      "check",
      options,
      "ignore"
    )
    warnOfIgnored(options)
    const warnings = new Warnings()
    const tally = new Tally()
    for (let seed = from; seed < from + seeds; seed++) {
      const { exit, hash, turns } = yield* once(program, { ...options, seed }, { tally, warnings })
      const runs = seed - from + 1
      if (Exit.isFailure(exit)) {
        try {
          onFailure(seed, exit.cause)
        } catch (error) {
          warn(`onFailure has thrown: ${String(error)}`)
        }
        return yield* counterexample(program, { ...options, seed }, runs, { failure: exit.cause, hash, turns })
      }
      if (runs % doubled !== 1) continue
      const again = yield* once(program, { ...options, seed })
      const failure = Exit.isFailure(again.exit) ? again.exit.cause : undefined
      if (again.hash !== hash || failure !== undefined) {
        return yield* new NonDeterminism({ seed, hashes: [hash, again.hash], failure })
      }
    }
    yield* warnings.conclude
    onSuccess(tally.line(from, options.strategy ?? Order.defaultStrategy))
    return seeds
  }))

/**
 * Returns a run as an HTML page without further files. It has a lane for each node, or without nodes for each actor and
 * fiber. It shows all faults, the messages around the last ones, and the end of the run. A `Report` needs the option `trace`.
 *
 * A run with actors has a lane for each actor and caller instead, and none of Synod's own frames. The page of a failed
 * run opens at its failure.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { writeFileSync } from "node:fs"
 * import { Deterministic } from "synod/lab"
 *
 * export const verdict = Deterministic.check(Effect.fail("no money")).pipe(
 *   Effect.tapErrorTag("Counterexample", (found) => Effect.sync(() => writeFileSync("run.html", Deterministic.toHtml(found))))
 * )
 * ```
 *
 * @since 0.3.0
 * @category rendering
 */
export const toHtml = (
  run: Report<unknown, unknown> | Pick<Counterexample, "failure" | "trace">,
  title = "seed" in run ? `seed ${String(run.seed)}` : "run"
): string => {
  const failure = "failure" in run ? run.failure : Exit.isFailure(run.exit) ? run.exit.cause : undefined
  const finding = failure && summary(failure)
  return Narration.of(run.trace)?.page(title, finding ?? "") ?? Html.toHtml(traceOf(run.trace, title, finding))
}

/** Returns the kind of a failure, without details that differ between runs. */
const kindOf = (cause: Cause.Cause<unknown>): unknown => {
  const failure = Cause.squash(cause)
  return failure instanceof Error ? failure.name : failure
}

// oxlint-disable-next-line no-console -- a test runner names the test beside such a line, or hides it on request
const printSummary = (line: string): void => console.error(line)

const printSeed = (seed: number, failure: Cause.Cause<unknown>): void =>
  void process.stderr.write(`fails under seed ${seed}: ${summary(failure)}\n`)

/** Reduces the schedule of a failing run, and traces the result. */
const counterexample = <A, E>(
  program: Effect.Effect<A, E, Scope.Scope>,
  options: CheckOptions & { readonly seed: number },
  runs: number,
  found: { readonly failure: Cause.Cause<unknown>; readonly hash: string; readonly turns: number }
): Effect.Effect<never, Counterexample | NonDeterminism> =>
  Effect.gen(function*() {
    const { reduceFor = 10_000, seed } = options
    const { failure, turns } = found
    const [began, budget] = [performance.now(), clampedMillis(reduceFor)]
    const spent = () => budget === 0 ? 1 : (performance.now() - began) / budget
    const attempt = (choice: Choice, limit: number | undefined, trace: boolean) => {
      const followed = Tapes.record(choice)
      const setup = setupOf({ ...options, ...(limit !== undefined && { maxTurns: limit }), trace }, followed)
      return Effect.map(perform(program, setup), (report) => ({ ...report, tape: followed.tape() }))
    }
    const first = yield* attempt(choiceOf(options), undefined, true)
    if (Exit.isSuccess(first.exit)) {
      return yield* new NonDeterminism({ seed, hashes: [found.hash, first.hash], failure })
    }
    const kind = kindOf(first.exit.cause)
    const maxTurns = Math.min(options.maxTurns ?? Number.POSITIVE_INFINITY, 1_000 + 10 * turns)
    const isSame = (exit: Exit.Exit<unknown, unknown>) => Exit.isFailure(exit) && kindOf(exit.cause) === kind
    const trial = (choice: Choice) =>
      Effect.map(attempt(choice, maxTurns, false), ({ exit, tape }) => isSame(exit) ? tape : undefined)
    const tape = yield* shrink(first.tape, {
      cut: (turn, operations) => trial(Order.oneCut(turn, operations)),
      fails: (candidate) => trial(Tapes.bend(candidate)),
      spent
    })
    const isOverBudget = spent() >= 1
    const reduced = tape === first.tape ? first : yield* attempt(Tapes.bend(tape), maxTurns, true)
    const shown = isSame(reduced.exit) ? reduced : first
    return yield* new Counterexample({
      seed,
      runs,
      choices: Tapes.decisions(shown.tape).length,
      isOverBudget,
      failure: Exit.isFailure(shown.exit) ? shown.exit.cause : failure,
      trace: shown.trace
    })
  })
