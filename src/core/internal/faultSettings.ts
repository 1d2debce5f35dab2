/**
 * Checks the settings of injected faults. Test runners do not check types, and a test whose faults are ignored passes
 * without having tested anything.
 */
import * as Choice from "../Choice.js"
import { rewound } from "./rewind.js"

/** Returns what is wrong with the value at `path` and how to correct it, or undefined. */
export type Rule = (value: unknown, path: string) => string | undefined

const shown = (value: unknown): string =>
  typeof value === "string"
    ? JSON.stringify(value)
    : typeof value === "function"
    ? "a function"
    : typeof value === "object" && value !== null
    ? Array.isArray(value) ? "an array" : "an object"
    : String(value)

export const satisfying = (expected: string, test: (value: unknown) => boolean): Rule => (value, path) =>
  test(value) ? undefined : `${path} is ${value === undefined ? "missing" : shown(value)}, and must be ${expected}`

const number = (expected: string, test: (value: number) => boolean): Rule =>
  satisfying(expected, (value) => typeof value === "number" && test(value))

export const probability: Rule = (value, path) => {
  const isPercent = typeof value === "number" && value > 1 && value <= 100
  const example = isPercent ? `for ${value} percent, write ${Number((value / 100).toPrecision(12))}` : "0.2 is a fifth"
  return number(`a probability from 0 to 1: ${example}`, (n) => n >= 0 && n <= 1)(value, path)
}

export const millis = number("a finite number of milliseconds, at least 0", (n) => n >= 0 && Number.isFinite(n))

export const wholeMillis = number("a whole number of milliseconds, at least 0", (n) => n >= 0 && Number.isInteger(n))

export const count = number("an integer of at least 0", (n) => n >= 0 && (Number.isInteger(n) || n === Infinity))

export const anything: Rule = () => undefined

export const oneOf = (...values: ReadonlyArray<string>): Rule =>
  satisfying(`one of ${values.map(shown).join(", ")}`, (value) => values.some((one) => one === value))

export const optional = (rule: Rule): Rule => (value, path) => value === undefined ? undefined : rule(value, path)

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value)

/** An object with no other fields than these. The fields named in `ascending` must not decrease. */
export const struct =
  (fields: Readonly<Record<string, Rule>>, ascending: ReadonlyArray<string> = []): Rule => (value, path) => {
    const names = Object.keys(fields).join(", ")
    if (!isObject(value)) return satisfying(`an object with the fields ${names}`, isObject)(value, path)
    const unknown = Object.keys(value).find((key) => !Object.hasOwn(fields, key) && value[key] !== undefined)
    if (unknown !== undefined) return `${path}.${unknown} is not a setting: ${path} takes ${names}`
    for (const [key, rule] of Object.entries(fields)) {
      const problem = rule(value[key], `${path}.${key}`)
      if (problem !== undefined) return problem
    }
    const isAscending = ascending.every((key, i) => i === 0 || Number(value[ascending[i - 1]!]) <= Number(value[key]))
    return isAscending ? undefined : `${path} has ${ascending.map((key) => `${key} ${value[key]}`).join(", ")}, ` +
      `and must have ${ascending.join(" <= ")}`
  }

/** An object whose `_tag` chooses its rule. */
export const tagged = (cases: Readonly<Record<string, Rule>>, example: string): Rule => (value, path) =>
  isObject(value)
    ? oneOf(...Object.keys(cases))(value["_tag"], `${path}._tag`) ?? cases[String(value["_tag"])]!(value, path)
    : satisfying(`an object such as ${example}`, isObject)(value, path)

/** Returns the value. Throws a RangeError that names the first invalid or unknown setting. */
export const checked = <A>(caller: string, path: string, rule: Rule, value: A): A => {
  const problem = rule(value, path)
  if (problem !== undefined) throw new RangeError(`${caller}: ${problem}`)
  return value
}

interface Source {
  readonly seed?: number | undefined
  readonly choice?: Choice.Choice | undefined
}

/** The options of a layer that injects faults: `seed` or `choice`, and these fields. */
export const plan = (fields: Readonly<Record<string, Rule>>): Rule => {
  const whole = struct({
    seed: optional(number("an integer", Number.isSafeInteger)),
    choice: optional(satisfying(
      "a Choice; give a number as `seed`",
      (value) => isObject(value) && typeof value["below"] === "function"
    )),
    ...fields
  })
  return (value, path) =>
    whole(value, path) ??
      (isObject(value) && value["seed"] !== undefined && value["choice"] !== undefined
        ? `${path} has both seed and choice: remove one of them`
        : undefined)
}

/** Returns the source of randomness for one build. Each call begins at the seed, so builds do not affect each other. */
export const choiceOf = ({ choice, seed }: Source): Choice.Choice | undefined =>
  seed !== undefined ? Choice.random(seed) : choice === undefined ? undefined : rewound(choice)
