/**
 * The numbers that JSON lacks. Valid inputs can combine to them, so views and events must be able to carry them.
 * `Infinity` is written as `1e999`, which `JSON.parse` reads back. No such literal gives `NaN`, so that is a string.
 */

export const isObject = (value: unknown): value is Record<PropertyKey, unknown> =>
  typeof value === "object" && value !== null

export const isNotFinite = (value: unknown): boolean => typeof value === "number" && !Number.isFinite(value)

/** Returns the path of the first part of a tree that passes the test. */
export const pathTo = (json: unknown, test: (part: unknown) => boolean): ReadonlyArray<string> | undefined => {
  if (test(json)) return []
  if (!isObject(json)) return undefined
  const parts = Array.isArray(json) ? json : Object.values(json)
  for (let i = 0; i < parts.length; i++) {
    const path = pathTo(parts[i], test)
    if (path !== undefined) return [Object.keys(json)[i]!, ...path]
  }
  return undefined
}

/** Like `JSON.stringify`, which would turn these numbers into `null`. */
export const withAllNumbers = (json: unknown, nan = `"NaN"`): string | undefined => {
  if (isNotFinite(json)) return Number.isNaN(json) ? nan : json === Infinity ? "1e999" : "-1e999"
  if (!isObject(json) || typeof json["toJSON"] === "function") return JSON.stringify(json)
  if (Array.isArray(json)) return `[${Array.from(json, (part) => withAllNumbers(part, nan) ?? "null").join()}]`
  const fields = Object.entries(json).flatMap(([name, part]) => {
    const text = withAllNumbers(part, nan)
    return text === undefined ? [] : [`${JSON.stringify(name)}:${text}`]
  })
  return `{${fields.join()}}`
}

/** Returns a copy in which the string "NaN" is the number at these paths. */
export const withNaN = (json: unknown, paths: ReadonlyArray<ReadonlyArray<PropertyKey>>): unknown => {
  const places = new Set(paths.map((path) => JSON.stringify(path.map(String))))
  const copy = (part: unknown, path: ReadonlyArray<string>): unknown => {
    if (!isObject(part)) return part === "NaN" && places.has(JSON.stringify(path)) ? NaN : part
    return Array.isArray(part)
      ? part.map((inner, i) => copy(inner, [...path, String(i)]))
      : Object.fromEntries(Object.entries(part).map(([name, inner]) => [name, copy(inner, [...path, name])]))
  }
  return copy(json, [])
}
