/**
 * `it` of @effect/vitest, extended by `it.sim`, which runs a test under many schedules.
 *
 * @since 0.1.0
 */
import { it as effectIt } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, resolve } from "node:path"
import * as Deterministic from "./Deterministic.js"
import { summary } from "./internal/story.js"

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
export type Sim = <A, E>(name: string, options: SimOptions, program: Effect.Effect<A, E, Scope.Scope>) => void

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

/**
 * Returns `options` with the seeds from the environment. `SYNOD_SEED=14` runs only seed 14, and `SYNOD_SEEDS=1000` runs
 * 1,000 seeds. Throws a `RangeError` if a value is not an integer.
 *
 * @since 0.1.0
 * @category accessors
 */
export const fromEnvironment = (options: SimOptions, environment: Environment = process.env): SimOptions => {
  const [seed, seeds] = [given(environment, "SYNOD_SEED"), given(environment, "SYNOD_SEEDS")]
  if (seed !== undefined) return { ...options, from: seed, seeds: 1 }
  return seeds === undefined ? options : { ...options, seeds }
}

/** Quotes a test name for the shell, and as the regular expression that vitest expects. */
const quoted = (name: string): string => `"${name.replaceAll(/[^\w ,:-]/g, ".")}"`

/**
 * Returns the shell command that runs a failed test again with the seed that failed.
 *
 * @since 0.1.0
 * @category accessors
 */
export const replayLine = (seed: number, file: string, name: string): string =>
  `SYNOD_SEED=${seed} npx vitest run ${file} -t ${quoted(name)}`

/** Writes a page, and returns a line for the report. An error of the disk must not hide the failure. */
const writePage = (path: string, html: string): string => {
  try {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, html)
    return `page: ${resolve(path)}\n`
  } catch (error) {
    return `the page was not written: ${String(error)}\n`
  }
}

const sim: Sim = (name, options, program) =>
  // the timeout of vitest is off, because it would replace the report of a failure that is being reduced
  effectIt(name, { timeout: 0 }, async ({ task }) => {
    const { timeout = 60_000, ...given } = fromEnvironment(options)
    const replay = (seed: number) => `replay: ${replayLine(seed, task.file.name, name)}`
    const search = new AbortController()
    const timer = timeout > 0 && timeout < 2 ** 31 ? setTimeout(() => search.abort(), timeout) : undefined
    const check = Deterministic.check(program, {
      reduceFor: timer === undefined ? 10_000 : Math.min(10_000, timeout / 4),
      ...given,
      onFailure: (seed, failure) => {
        clearTimeout(timer)
        if (options.onFailure !== undefined) return options.onFailure(seed, failure)
        process.stderr.write(`"${name}" fails under seed ${seed}: ${summary(failure)}\n${replay(seed)}\n`)
      }
    })
    const verdict = await Effect.runPromiseExit(Effect.either(check), { signal: search.signal })
    clearTimeout(timer)
    if (search.signal.aborted) {
      throw new Error(`timed out after ${timeout} ms, and no seed has failed: raise \`timeout\`, or run fewer seeds`)
    }
    if (Exit.isFailure(verdict)) throw Cause.squash(verdict.cause)
    if (Either.isRight(verdict.value)) return
    const { left: found } = verdict.value
    const { page = process.env["SYNOD_PAGE"] } = options
    const written = page && found._tag === "Counterexample"
      ? writePage(page, Deterministic.toHtml(found, `${name}, seed ${found.seed}`))
      : ""
    throw new Error(
      `${found.message}\n${written}${replay(found.seed)}`,
      found.failure && { cause: Cause.squash(found.failure) }
    )
  })

/**
 * `it` of @effect/vitest with `it.sim`. A failure prints the schedule that causes it, and the command that replays it.
 *
 * @example
 * ```ts
 * import { Effect, Queue } from "effect"
 * import { it } from "synod/testing"
 *
 * it.sim("what goes in comes out", { seeds: 1_000 }, Effect.gen(function*() {
 *   const queue = yield* Queue.bounded<number>(1)
 *   yield* Effect.fork(Queue.offer(queue, 1))
 *   return yield* Queue.take(queue)
 * }))
 * ```
 *
 * @since 0.1.0
 * @category testing
 */
export const it: typeof effectIt & { readonly sim: Sim } = Object.assign(effectIt, { sim })
