/** The ways in which a run of a benchmark fails. `Benchmark` exports them. */
import * as Data from "effect/Data"
import { inspect } from "node:util"

/**
 * An operation has returned a result that `check` refuses.
 *
 * @since 0.8.0
 * @category errors
 */
export class WrongResult extends Data.TaggedError("WrongResult")<{
  readonly variant: string
  readonly operation: number
  readonly result: unknown
  /** What `check` has thrown, if it has not returned. */
  readonly cause?: unknown
}> {
  override get message(): string {
    const result = inspect(this.result, { breakLength: Infinity, maxArrayLength: 30, maxStringLength: 200 })
    const thrown = this.cause === undefined ? "" : `\n\`check\` gave no verdict: ${explain(this.cause)}`
    return `operation ${this.operation} of ${subjectOf(this.variant)} has the wrong result ${result}${thrown}`
  }
}

/**
 * The system could not be measured: it did not start, no operation succeeded, or a fault could not be injected.
 *
 * @since 0.8.0
 * @category errors
 */
export class BenchmarkFailed extends Data.TaggedError("BenchmarkFailed")<{
  readonly variant: string
  readonly reason: string
  readonly cause?: unknown
}> {
  override get message(): string {
    return `${subjectOf(this.variant)} was not measured: ${this.reason}`
  }
}

export type RunError = WrongResult | BenchmarkFailed

/** Turns the error of a place into that of the run. */
export const asRunError = (variant: string) => (cause: unknown): RunError =>
  cause instanceof WrongResult || cause instanceof BenchmarkFailed
    ? cause
    : new BenchmarkFailed({ variant, reason: cause instanceof Error ? cause.message : inspect(cause), cause })

const subjectOf = (variant: string): string => variant === "default" ? "the benchmark" : `the variant "${variant}"`

const explain = (error: unknown): string => error instanceof Error ? error.stack ?? String(error) : inspect(error)
