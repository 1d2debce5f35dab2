/** Schemas of containers that many tests of codecs use. */
import { Schema, SchemaTransformation } from "effect"

/** Within a collection of Effect these have the layout of the bare type, and not its stored form. */
export const optionOf = (value) => Schema.Option(value).annotate({ identifier: "OptionFromSelf" })
export const hashMapOf = (key, value) => Schema.HashMap(key, value).annotate({ identifier: "HashMapFromSelf" })

export const chunkOf = Schema.Chunk

/** Reads a collection that is stored under this name as an array, as the manual says. */
export const storedAs = (identifier: string, item) =>
  Schema.declare(Array.isArray, {
    identifier,
    toCodec: () => Schema.link()(Schema.Array(item), SchemaTransformation.passthrough())
  })

/** The `List` of Effect 3. */
export const listOf = (item) => storedAs("effect/List", item)
