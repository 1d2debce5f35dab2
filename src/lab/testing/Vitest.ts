/**
 * `it` of @effect/vitest, extended by `it.sim`, which runs a test under many schedules, and by `it.check`.
 *
 * @since 0.1.0
 */
import { it as effectIt } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { shellWord } from "../../cluster/input/shellWord.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type * as ActorCheck from "../applications/ActorCheck.js"
import { checkAsPromise } from "../applications/internal/check.js"
import type { WithServices } from "../applications/internal/types.js"
import { onNodes } from "../workloads/internal/onNodes.js"
import { randomRuns } from "../workloads/internal/randomRuns.js"
import type { Ready } from "../workloads/Workload.js"
import type * as Deterministic from "./Deterministic.js"
import { defaultSeeds, defaultStrategy } from "./internal/Order.js"
import { simulate, writePage } from "./internal/simulate.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface SimOptions extends Deterministic.CheckOptions {
  /** The timeout for all seeds together, in real milliseconds. It ends when a seed fails, and `reduceFor` is at most a quarter of it by default. Defaults to 60,000. */
  readonly timeout?: number
  /**
   * The file to which a failure is written as an HTML page. Its folder is created. Defaults to the environment
   * variable `SYNOD_PAGE`. Without both, no page is written.
   *
   * @since 0.3.0
   */
  readonly page?: string
}

/**
 * Registers a test that passes if `program` succeeds under every seed.
 *
 * @since 0.1.0
 * @category models
 */
export interface Sim {
  <A, E>(name: string, program: Effect.Effect<A, E, Scope.Scope>): void
  <A, E>(name: string, options: SimOptions, program: Effect.Effect<A, E, Scope.Scope>): void
  /** Runs a ready workload on simulated nodes. */
  <P extends Vocabulary>(name: string, workload: Ready<P>): void
  <P extends Vocabulary>(name: string, options: SimOptions, workload: Ready<P>): void
}

/**
 * Registers a test that passes if a check of actors holds. `unknown` fails too. Only the check's own `timeout` applies.
 *
 * @since 0.4.0
 * @category models
 */
export interface Check {
  <R, P = never>(name: string, options: WithServices<R, P> & Pick<SimOptions, "page">): void
  <R = never, P = never>(name: string, options: ActorCheck.Options<R, P> & Pick<SimOptions, "page">): void
}

type Environment = { readonly [name: string]: string | undefined }

/**
 * Returns an integer from an environment variable, or undefined if it is not set. Throws a `RangeError` for any other
 * value.
 */
const given = (environment: Environment, name: string): number | undefined => {
  const text = environment[name]
  if (text === undefined || text === "") return undefined
  const value = Number(text)
  if (!Number.isSafeInteger(value)) throw new RangeError(`${name} must be an integer, got ${text}`)
  return value
}

const strategies = ["mixed", "random", "pct"] as const

const withStrategy = (options: SimOptions, name: string | undefined): SimOptions => {
  if (name === undefined || name === "") return options
  const strategy = strategies.find((known) => known === name)
  if (strategy === undefined) {
    throw new RangeError(`SYNOD_STRATEGY must be one of ${strategies.join(", ")}, got ${name}`)
  }
  return { ...options, strategy }
}

/**
 * Returns `options` with the seeds and the strategy from the environment. `SYNOD_SEED=14` runs only seed 14,
 * `SYNOD_SEEDS=1000` runs 1,000 seeds, and `SYNOD_STRATEGY=random` sets the strategy. Throws a `RangeError` if a value
 * is invalid.
 *
 * @since 0.1.0
 * @category accessors
 */
export const fromEnvironment = (options: SimOptions, environment: Environment = process.env): SimOptions => {
  const [seed, seeds] = [given(environment, "SYNOD_SEED"), given(environment, "SYNOD_SEEDS")]
  const chosen = withStrategy(options, environment["SYNOD_STRATEGY"])
  if (seed !== undefined) return { ...chosen, from: seed, seeds: 1 }
  return seeds === undefined ? chosen : { ...chosen, seeds }
}

/** Quotes a test name for the shell, and as the regular expression that vitest expects. */
const quoted = (name: string): string => `"${name.replaceAll(/^-|[^\w ,:-]/g, ".")}"`

const testLine = (file: string, name: string): string => `npx vitest run ${shellWord(file)} -t ${quoted(name)}`

/**
 * Returns the shell command that runs a failed test again with the seed that failed, and with its strategy if one is
 * given.
 *
 * @since 0.1.0
 * @category accessors
 */
export const replayLine = (seed: number, file: string, name: string, strategy?: SimOptions["strategy"]): string =>
  `SYNOD_SEED=${seed} ${strategy === undefined ? "" : `SYNOD_STRATEGY=${strategy} `}${testLine(file, name)}`

/** All tests share `SYNOD_PAGE`, so each also gets a file of its own beside it. */
const pagesOf = ({ id, name }: { readonly id: string; readonly name: string }): ReadonlyArray<string> | undefined => {
  const shared = process.env["SYNOD_PAGE"]
  const own = `${name.slice(0, 60)}-${id}`.replaceAll(/\W+/g, "-")
  return shared ? [...new Set([shared, shared.replace(/\.html?$/i, `.${own}$&`)])] : undefined
}

/** A seed or a search blocks its thread, so no other test may run beside it. */
const alone = { timeout: 0, concurrent: false, sequential: true }

type Program = Effect.Effect<unknown, unknown, Scope.Scope>

const sim: Sim = <P extends Vocabulary>(
  name: string,
  ...rest: [Program | Ready<P>] | [SimOptions, Program | Ready<P>]
) => {
  const [options, subject] = rest.length === 1 ? [{}, ...rest] : rest
  const program = "protocol" in subject ? onNodes(subject) : subject
  // the timeout of vitest is off, because it would replace the report of a failure that is being reduced
  effectIt(name, { ...alone }, async ({ annotate, task }) => {
    const { page = pagesOf(task), ...given } = fromEnvironment(options)
    // this waits for the worker's open calls to vitest, which would time out during a seed of more than a minute
    await annotate("a simulation")
    const replay = (seed: number) =>
      `replay: ${replayLine(seed, task.file.name, name, given.strategy ?? defaultStrategy)}`
    await simulate(name, { ...given, page }, program, replay)
    if (!("protocol" in subject)) return
    const { from = 1, seeds = defaultSeeds } = given
    const { failure } = await Effect.runPromise(randomRuns(subject, { from, seeds }))
    if (failure === undefined) return
    const variable = seeds === 1 ? `SYNOD_SEED=${from}` : `SYNOD_SEEDS=${seeds}`
    throw new Error(`${failure.text}\n\nreplay: ${variable} ${testLine(task.file.name, name)}`)
  })
}

const check: Check = <R, P>(name: string, options: ActorCheck.Options<R, P> & Pick<SimOptions, "page">) =>
  effectIt(name, { ...alone }, async ({ annotate, task }) => {
    const { page = pagesOf(task), ...given } = options
    // this waits for the worker's open calls to vitest, which would time out during a search of more than a minute
    await annotate("a check of actors")
    const { report, toHtml } = await checkAsPromise(given)
    if (report.verdict === "holds") return void await annotate(report.text)
    const written = page && toHtml ? writePage(page, toHtml(name)) : ""
    throw new Error(`${report.text}\n\n${written}replay: ${testLine(task.file.name, name)}`)
  })

/**
 * `it` of @effect/vitest with `it.sim` and `it.check`. A failure prints the run that causes it, and the command that
 * replays it.
 *
 * @example
 * ```ts
 * import { Effect, Queue } from "effect"
 * import { it } from "synod/testing"
 *
 * it.sim("what goes in comes out", { seeds: 1_000 }, Effect.gen(function*() {
 *   const queue = yield* Queue.bounded<number>(1)
 *   yield* Effect.forkChild(Queue.offer(queue, 1))
 *   return yield* Queue.take(queue)
 * }))
 * ```
 *
 * @since 0.1.0
 * @category testing
 */
export const it: typeof effectIt & { readonly sim: Sim; readonly check: Check } = Object.assign(effectIt, {
  sim,
  check
})
