/** An error that a function of the model threw, with the name of the function. */
import { Refusal } from "../Refusal.js"

export class Thrown extends Error {
  constructor(readonly place: string, override readonly cause: unknown) {
    super(`${place} threw: ${String(cause)}`)
  }
}

/** Runs a function of the model, and adds its name to what it throws. */
export const guarded = <A>(place: () => string, run: () => A): A => {
  try {
    return run()
  } catch (error) {
    throw error instanceof Thrown || error instanceof Refusal ? error : new Thrown(place(), error)
  }
}

/** Describes a value that has the wrong form. */
export const shown = (value: unknown): string => {
  if (typeof value === "string") return JSON.stringify(value)
  if (typeof value === "function") return "a function"
  if (typeof value !== "object" || value === null) return String(value)
  const kind = Object.prototype.toString.call(value).slice(8, -1)
  return kind === "Array" ? "a list" : kind === "Object" ? "an object" : `a ${kind}`
}

/** Throws a `Refusal` for a function of the model that returned a value of the wrong form. */
export const refuseResult = (place: string, expected: string, result: unknown): never => {
  if (result instanceof Promise) result.catch(() => {}) // its rejection must not end the process
  throw new Refusal("invalid", place, `${place} must return ${expected}, but returned ${shown(result)}`)
}

/** Runs a predicate of the model. Other values than true and false are refused: a Promise or a list is always truthy. */
export const truthOf = (place: () => string, run: () => unknown): boolean => {
  const answer = guarded(place, run)
  return typeof answer === "boolean" ? answer : refuseResult(place(), "true or false", answer)
}
