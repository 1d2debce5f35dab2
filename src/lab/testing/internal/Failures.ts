/** The failures of a run that no fiber has received. Assertions and defects fail the run, and errors are printed. */
import * as Cause from "effect/Cause"
import * as Causes from "../../../fibers/Causes.js"
import { chainOf } from "./story.js"

export const defectsOf = Causes.defectsOf

export const errorsOf = (cause: Cause.Cause<unknown>): ReadonlyArray<unknown> => [
  ...Causes.errorsOf(cause),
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

export const hasTag = (error: unknown, tags: ReadonlyArray<string>): boolean =>
  typeof error === "object" && error !== null && "_tag" in error && tags.some((tag) => tag === error._tag)

/** A durable actor ends a handler in this way that has ignored its interruption. */
export const isCutOff = (defect: unknown): boolean => hasTag(defect, ["synod/StepCutOff"])

/** The last line of a failure that a defect has caused. */
export const remedy = "If the test expects this defect, let the option `allowsDefect` return true for it"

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
  /** The defects outside of nodes. They have no limit, because those that the test allows would hide later ones. */
  readonly defects = new Map<unknown, Failure>()
  readonly others = new Map<unknown, Failure>()

  /** Unless it is an assertion, a failure goes to the table `otherwise`, or to none. */
  add(failure: Failure, otherwise?: "defects" | "others"): void {
    if (Cause.isDone(failure.error)) return
    const table = isAssertion(failure.error) ? this.assertions : otherwise && this[otherwise]
    if (table === undefined || table.get(failure.error)?.isFinal === true) return
    if (table !== this.defects && table.size >= capacity) return
    table.set(failure.error, failure)
  }

  /** Called when a cause arrives in a fiber. It is added again if that fiber does not handle it. */
  receive(cause: Cause.Cause<unknown>, includesFinal = false): void {
    if (this.assertions.size + this.defects.size + this.others.size === 0) return
    for (const error of errorsOf(cause)) {
      for (const table of [this.assertions, this.defects, this.others]) {
        if (includesFinal || table.get(error)?.isFinal === false) table.delete(error)
      }
    }
  }
}
