/** The failures of a run that no fiber has received. An assertion among them fails the run, and the others are printed. */
import * as Cause from "effect/Cause"
import * as Causes from "../../../edition/Causes.js"
import { chainOf } from "./story.js"

export const defectsOf = (cause: Cause.Cause<unknown>): ReadonlyArray<unknown> =>
  Array.from(Cause.defects(cause)).flatMap((defect) => {
    const wrapped = Causes.ofRejection(defect)
    return wrapped !== undefined && Cause.isDie(wrapped) ? defectsOf(wrapped) : [Cause.originalError(defect)]
  })

export const errorsOf = (cause: Cause.Cause<unknown>): ReadonlyArray<unknown> => [
  ...Array.from(Cause.failures(cause), Cause.originalError),
  ...defectsOf(cause)
]

/** Returns the errors among the causes of an error and in their fields. */
const partsOf = (error: unknown): ReadonlyArray<Error> =>
  chainOf(error).flatMap((link) => {
    if (link instanceof AggregateError) return [link, ...link.errors]
    return link instanceof Error ? [link, ...Object.values(link)] : []
  }).filter((part) => part instanceof Error)

/** Finds an error of `node:assert`, chai, vitest or jest, also inside another one. */
export const assertionIn = (error: unknown): Error | undefined =>
  partsOf(error).find((part) =>
    String(part.name).endsWith("AssertionError") || "matcherResult" in part ||
    part.constructor.name === "JestExtendError"
  )

/** Also recognises the errors of `Nodes.eventually` and of probes. */
export const isAssertion = (error: unknown): boolean =>
  assertionIn(error) !== undefined ||
  partsOf(error).some((part) => ["NoProgress", "Unexpected"].includes(part.name) && "withinMillis" in part)

export interface Failure {
  readonly error: unknown
  readonly source: string
  readonly millis: number
  /** Whether it counts even if a fiber receives it, as the crash of an actor does. */
  readonly isFinal: boolean
}

/** The maximum number of assertions, and of other failures. */
const capacity = 10_000

export class Failures {
  readonly assertions = new Map<unknown, Failure>()
  readonly others = new Map<unknown, Failure>()

  add(failure: Failure, isPrinted: boolean): void {
    if (Causes.isEndOfStream(failure.error)) return
    const table = isAssertion(failure.error) ? this.assertions : isPrinted ? this.others : undefined
    if (table === undefined || table.size >= capacity || table.get(failure.error)?.isFinal === true) return
    table.set(failure.error, failure)
  }

  /** Called when a cause arrives in a fiber. It is added again if that fiber does not handle it. */
  receive(cause: Cause.Cause<unknown>, includesFinal = false): void {
    if (this.assertions.size + this.others.size === 0) return
    for (const error of errorsOf(cause)) {
      for (const table of [this.assertions, this.others]) {
        if (includesFinal || table.get(error)?.isFinal === false) table.delete(error)
      }
    }
  }
}
