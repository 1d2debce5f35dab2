/**
 * Ensures that functions of a model read only the parts of a state that their `reads` name. Results are cached by the
 * values of these parts. If a function read another part, one state could get the result of another, and a violation
 * could be missed. Here such an access throws.
 */
import { Refusal } from "../Refusal.js"

/**
 * Wraps values by name. Reading any other name of `parts` throws. With `isWhole`, listing all names throws too, because
 * the function would take the values for the whole state.
 */
export const declaredOnly = (
  parts: ReadonlySet<string>,
  location: () => string,
  isWhole: boolean
): (values: Readonly<Record<string, unknown>>) => Readonly<Record<string, unknown>> => {
  const refuse = (what: string): never => {
    throw new Refusal(
      "impure",
      location(),
      `${location()} depends on more than it reads: it accesses ${what}, which is missing in its reads`
    )
  }
  const handler: ProxyHandler<Readonly<Record<string, unknown>>> = {
    get: (values, name) =>
      typeof name === "string" && parts.has(name) && !Object.hasOwn(values, name)
        ? refuse(name)
        : Reflect.get(values, name),
    has: (values, name) =>
      typeof name === "string" && parts.has(name) && !Object.hasOwn(values, name)
        ? refuse(name)
        : Reflect.has(values, name),
    ...(isWhole && {
      ownKeys: (values) => {
        const [missing] = [...parts].filter((name) => !Object.hasOwn(values, name))
        return missing === undefined ? Reflect.ownKeys(values) : refuse(missing)
      }
    })
  }
  return (values) => new Proxy(values, handler)
}
