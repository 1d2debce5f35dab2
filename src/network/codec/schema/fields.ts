/** The fields of a value. What every object inherits, such as `constructor` or `__proto__`, is not a field. */
type Fields = Readonly<Record<PropertyKey, unknown>>

export const hasField = (record: object, name: PropertyKey): boolean =>
  name in record && (Object.hasOwn(record, name) || !(name in Object.prototype))

/** Returns `undefined` for a missing field. */
export const fieldIn = (record: Fields, name: PropertyKey): unknown => {
  const value = record[name]
  return (typeof value === "function" || name === "__proto__") && !hasField(record, name) ? undefined : value
}
