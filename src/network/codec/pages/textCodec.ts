/**
 * The codec of the strings in a large map.
 *
 * @internal
 */
import type { Codec } from "../types.js"

export const text: Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string(),
  pass: (reader) => reader.passString()
}
