/** The Schemas of Effect's collections, in either edition. */
import { Schema } from "effect"
import * as OldSchema from "../../old/Schema.js"

export const optionOf = OldSchema.OptionFromSelf ?? Schema.Option
export const chunkOf = Schema.ChunkFromSelf ?? Schema.Chunk
export const hashMapOf = (key, value) => (OldSchema.HashMapFromSelf ?? OldSchema.HashMap)({ key, value })
