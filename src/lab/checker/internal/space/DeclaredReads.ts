/**
 * Ensures that functions of a model read only the parts of a state that their `reads` name. Results are cached by the
 * values of these parts. If a function read another part, one state could get the result of another, and a violation
 * could be missed. Here such an access throws.
 */
import { Refusal } from "../Refusal.js"
import type { Audit } from "./Audit.js"

/** A key that only a copy asks for. `Object.keys`, `Object.values` and `for in` skip symbols. */
const copied = Symbol("copied")

/** Names that libraries read from any object. */
const probes: ReadonlySet<string> = new Set(["toJSON", "then", "_tag", "_op"])

/**
 * Wraps values by name. Reading any other name of `parts` throws. Listing the names throws too, because the function
 * would take the values for the whole state. With `onCopy`, a copy such as `{ ...values }` is allowed: `onCopy` gets 1
 * for each listing, and -1 for each listing that was part of a copy.
 */
export const declaredOnly = (
  parts: ReadonlySet<string>,
  location: () => string,
  audit: Audit,
  onCopy?: (change: number) => void
): (values: Readonly<Record<string, unknown>>) => Readonly<Record<string, unknown>> => {
  const refuse = (what: string): never => {
    throw audit.refusal ??= new Refusal(
      "impure",
      location(),
      `${location()} depends on more than it reads: it accesses ${what}, which is missing in its reads`
    )
  }
  const handler: ProxyHandler<Readonly<Record<string, unknown>>> = {
    get: (values, name) => {
      if (typeof name === "symbol" || name in values || probes.has(name)) return Reflect.get(values, name)
      if (parts.has(name)) return refuse(name)
      const known = [...parts].join(", ")
      throw audit.refusal ??= new Refusal(
        "invalid",
        location(),
        `${location()} accesses ${name}, but a state has only ${known}`
      )
    },
    has: (values, name) =>
      typeof name === "string" && parts.has(name) && !Object.hasOwn(values, name)
        ? refuse(name)
        : Reflect.has(values, name),
    ownKeys: (values) => {
      const names = Reflect.ownKeys(values)
      if (names.length === parts.size) return names
      if (onCopy === undefined) return refuse([...parts].find((name) => !Object.hasOwn(values, name))!)
      onCopy(1)
      return [...names, copied]
    },
    getOwnPropertyDescriptor: (values, name) => {
      if (name === copied) onCopy?.(-1)
      if (typeof name === "string" && parts.has(name) && !Object.hasOwn(values, name)) refuse(name)
      return Reflect.getOwnPropertyDescriptor(values, name)
    }
  }
  return (values) => new Proxy(values, handler)
}

/** Wraps a record or a list of the checker, so that reading a field that it cannot have throws. */
export const knownOnly = <A extends object>(
  what: string,
  fields: ReadonlyArray<string>,
  place: string,
  audit: Audit
): (value: A) => A => {
  const handler: ProxyHandler<A> = {
    get: (value, name) => {
      if (typeof name === "symbol" || name in value || probes.has(name) || fields.includes(name)) {
        return Reflect.get(value, name)
      }
      if (Array.isArray(value) && !Number.isNaN(Number(name))) return undefined
      throw audit.refusal ??= new Refusal(
        "invalid",
        place,
        `${place} accesses ${name}, but ${what} has only ${fields.join(", ")}`
      )
    }
  }
  return (value) => new Proxy(value, handler)
}

/** Returns an object that acts as a string, and reports each access to a field that strings do not have. */
export const watchedText = (text: string, onField: (name: string) => void): string =>
  new Proxy(Object(text), {
    get: (boxed, name) => {
      if (typeof name === "string" && name !== "toJSON" && !(name in boxed) && Number.isNaN(Number(name))) onField(name)
      const member: unknown = Reflect.get(boxed, name)
      return typeof member === "function" ? member.bind(text) : member
    }
  })

export const envelopeFields = ["from", "to", "message", "left", "mayBeLost"]

/** Calls a function with guarded arguments, and drops its result, so that no guard becomes part of a state. */
export const rehearse = (run: () => unknown): void => {
  try {
    run()
  } catch {
    // the audit keeps the refusal of a guard, and the real call reports any error of the model
  }
}
