/** Compares scalar values, and turns them into unique texts. */

/**
 * A value that a register can hold and a history file can contain. Null means that nothing was written. An integer that
 * a double cannot represent exactly is a bigint. `5` and `5n` are different values, and the importers produce `5`.
 *
 * @since 0.1.0
 * @category models
 */
export type Value = string | number | bigint | boolean | null

/** Compares like the keys of a `Map`: NaN equals NaN. */
export const same = (a: Value, b: Value): boolean => a === b || (a !== a && b !== b)

/**
 * Returns a unique text for a value. Such texts can be concatenated without ambiguity: a string is preceded by its
 * length and a quote, and a bigint ends with an n.
 */
export const valueKey = (value: Value | undefined): string => {
  switch (typeof value) {
    case "string":
      return `${value.length}"${value}`
    case "bigint":
      return `${value}n`
    default:
      return value === 0 ? "0" : String(value)
  }
}

export const isValue = (state: unknown): state is Value => state === null || scalars.has(typeof state)

const scalars = new Set(["string", "number", "bigint", "boolean"])

/** A write returns null. Undefined means that the result is unknown. */
export const acknowledged = (output: Value | undefined): boolean => output === undefined || output === null

/** Returns true if the result is as expected, or unknown. */
export const answers = (output: Value | undefined, expected: Value): boolean =>
  output === undefined || same(output, expected)

/** Like `JSON.stringify`, but also accepts bigints. */
export const jsonText = (value: unknown, number: (value: number) => string = JSON.stringify): string => {
  if (typeof value === "bigint") return String(value)
  if (typeof value === "number") return number(value)
  if (Array.isArray(value)) return `[${value.map((item) => jsonText(item, number)).join()}]`
  if (typeof value !== "object" || value === null) return JSON.stringify(value)
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${jsonText(field, number)}`).join()}}`
}
