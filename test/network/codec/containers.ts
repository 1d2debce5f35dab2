/** The Schemas of Effect's collections, in either edition. */
import { Schema } from "effect"

export const optionOf = Schema.OptionFromSelf ?? Schema.Option
export const chunkOf = Schema.ChunkFromSelf ?? Schema.Chunk
export const hashMapOf = (key, value) => (Schema.HashMapFromSelf ?? Schema.HashMap)({ key, value })
