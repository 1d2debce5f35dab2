/**
 * Checks the arguments of a caller. The types do not: JavaScript has none, and `JSON.stringify` may return `undefined`.
 * A member refuses a whole batch for one operation of the wrong shape, so each is checked before it joins one.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { Level } from "../../../cluster/contract/terms.js"
import { BadRequest } from "../ClientError.js"

/** The failure of an operation with a wrong argument. `undefined` if the argument is right. */
type Refusal = Effect.Effect<never, BadRequest> | undefined

const refuse = (problem: string): Refusal =>
  Effect.fail(new BadRequest({ executed: false, message: `${problem}; nothing was executed` }))

/** Shows no text and no object, because they may be secret. */
const wrong = (name: string, expected: string, given: unknown): Refusal =>
  refuse(
    `${name} must be ${expected}, got ${
      given === null || given === undefined || typeof given === "number" ? given : `this ${typeof given}`
    }`
  )

export const text = (name: string, given: unknown): Refusal =>
  typeof given === "string" ? undefined : wrong(name, "a string", given)

export const textOrNull = (name: string, given: unknown): Refusal =>
  typeof given === "string" || given === null ? undefined : wrong(name, "a string or null", given)

/** An optional text in a URL, which would hold U+FFFD instead of half of a surrogate pair, and so name other keys. */
export const inQuery = (name: string, given: unknown): Refusal => {
  if (typeof given !== "string") return given === undefined ? undefined : text(name, given)
  return given.isWellFormed() ? undefined : refuse(`${JSON.stringify(given)} has half of a surrogate pair`)
}

/** An optional revision. */
export const revision = (name: string, given: unknown): Refusal =>
  given === undefined || (typeof given === "number" && Number.isSafeInteger(given) && given >= 0)
    ? undefined
    : wrong(name, "a whole number from 0", given)

const levels: ReadonlySet<unknown> = new Set([undefined, ...Level.literals])

/** An optional level. */
export const level = (given: unknown): Refusal =>
  levels.has(given) ? undefined : wrong("level", "linearizable, sequential or stale", given)

/** A value that is read as bytes. */
export const asBytes = (value = ""): Refusal =>
  value.isWellFormed() ? undefined : refuse("this value has half of a surrogate pair, which UTF-8 cannot hold")

/** `instanceof` would refuse the arrays of another realm. */
export const bytes = (given: unknown): Refusal =>
  ArrayBuffer.isView(given) ? undefined : wrong("bytes", "a Uint8Array", given)
