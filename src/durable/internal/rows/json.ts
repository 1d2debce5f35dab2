/** The JSON of states and rows, for people and for SQL. */
import type { Environment } from "../runtime/Environment.js"
import type { ActorType } from "../schemas/ActorType.js"

/** Encoded forms that JSON cannot represent become arrays and strings. */
const replacer = (_: string, value: unknown): unknown =>
  typeof value === "bigint"
    ? String(value)
    : value instanceof Map || value instanceof Set || value instanceof Uint8Array
    ? [...value]
    : value

export const jsonText = (encoded: unknown): string => JSON.stringify(encoded, replacer) ?? "null"

/** Whether the rows of a type get their JSON. */
export const keepsJson = ({ store }: Environment, { declared }: ActorType): boolean =>
  declared.sql === true && store.prepareJson !== undefined

/** `JSON.stringify` escapes a surrogate only if it stands alone. */
const escapes = /\\(?:\\|u0000|ud[89a-f][\da-f]{2})/g

/** Returns JSON that `jsonb` accepts: NUL and lone surrogates become U+FFFD. Numbers that are not finite become strings. */
export const documentOf = (fields: object): string =>
  JSON.stringify(
    fields,
    (key, value: unknown) => typeof value === "number" && !Number.isFinite(value) ? String(value) : replacer(key, value)
  ).replace(escapes, (escape) => escape === "\\\\" ? escape : "\uFFFD")
