/**
 * Ensures that functions of a model read only the parts of a state that their `reads` name. Results are cached by the
 * values of these parts. If a function read another part, one state could get the result of another, and a violation
 * could be missed. Here such an access throws.
 */
import { Refusal } from "../Refusal.js"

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
  onCopy?: (change: number) => void
): (values: Readonly<Record<string, unknown>>) => Readonly<Record<string, unknown>> => {
  const refuse = (what: string): never => {
    throw new Refusal(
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
      throw new Refusal("invalid", location(), `${location()} accesses ${name}, but a state has only ${known}`)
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
    ...(onCopy !== undefined && {
      getOwnPropertyDescriptor: (values, name) => {
        if (name === copied) onCopy(-1)
        return Reflect.getOwnPropertyDescriptor(values, name)
      }
    })
  }
  return (values) => new Proxy(values, handler)
}
