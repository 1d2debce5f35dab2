/** The body of a test of `it.sim`. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, resolve } from "node:path"
import * as Deterministic from "../Deterministic.js"
import { summary } from "./story.js"

/** Writes a page to each path, and returns a line with the last. An error of the disk must not hide the failure. */
export const writePage = (paths: string | ReadonlyArray<string>, html: string): string => {
  const all = [paths].flat()
  try {
    for (const path of all) {
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, html)
    }
    return `page: ${resolve(all.at(-1)!)}\n`
  } catch (error) {
    return `the page was not written: ${String(error)}\n`
  }
}

/** Rejects with the report of a failure. `replay` returns the line that tells how to repeat a seed. */
export const simulate = async <A, E>(
  name: string,
  options: Deterministic.CheckOptions & {
    readonly timeout?: number
    readonly page?: string | ReadonlyArray<string> | undefined
  },
  program: Effect.Effect<A, E, Scope.Scope>,
  replay: (seed: number) => string
): Promise<void> => {
  const { page, timeout = 60_000, ...given } = options
  const search = new AbortController()
  const timer = timeout > 0 && timeout < 2 ** 31 ? setTimeout(() => search.abort(), timeout) : undefined
  const check = Deterministic.check(program, {
    reduceFor: timer === undefined ? 10_000 : Math.min(10_000, timeout / 4),
    // oxlint-disable-next-line no-console -- vitest names the test beside such a line, and obeys `silent`
    onSuccess: (line) => console.log(line),
    ...given,
    onFailure: (seed, failure) => {
      clearTimeout(timer)
      if (options.onFailure !== undefined) return options.onFailure(seed, failure)
      process.stderr.write(`"${name}" fails under seed ${seed}: ${summary(failure)}\n${replay(seed)}\n`)
    }
  })
  const verdict = await Effect.runPromiseExit(Effect.result(check), { signal: search.signal })
  clearTimeout(timer)
  if (search.signal.aborted) {
    throw new Error(`timed out after ${timeout} ms, and no seed has failed: raise \`timeout\`, or run fewer seeds`)
  }
  if (Exit.isFailure(verdict)) throw Cause.squash(verdict.cause)
  if (Result.isSuccess(verdict.value)) return
  const found = verdict.value.failure
  const written = page && found._tag === "Counterexample"
    ? writePage(page, Deterministic.toHtml(found, `${name}, seed ${found.seed}`))
    : ""
  throw new Error(
    `${found.message}\n${written}${replay(found.seed)}`,
    found.failure && { cause: Cause.squash(found.failure) }
  )
}
