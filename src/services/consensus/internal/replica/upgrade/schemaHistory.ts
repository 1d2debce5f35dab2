/**
 * The Schemas that data have had, the oldest first. They decide which of two Schemas is the later one, and so whether a
 * part that one of them lacks was removed or does not exist yet.
 *
 * The journal contains them in its origin (`../origin.ts`). Images of snapshots bring them to nodes that join later. They
 * are at the end of the image.
 *
 * @internal
 */
import type { Codec } from "../../../../../network/Codec.js"

/** The Schemas that a node knows. Each text describes the Schemas of a machine. */
export interface SchemaHistory {
  readonly texts: ReadonlyArray<string>
  /** Adds the Schemas that other data have had. */
  readonly learn: (texts: ReadonlyArray<string>) => void
}

/** Merges both lists into one order. A text that only `others` has follows the text before it there, or comes first. */
export const merged = (own: ReadonlyArray<string>, others: ReadonlyArray<string>): ReadonlyArray<string> => {
  const all = [...own]
  let at = 0
  for (const text of others) {
    const found = all.indexOf(text)
    if (found >= 0) at = Math.max(at, found + 1)
    else all.splice(at++, 0, text)
  }
  return all
}

/** The kind of the addition to an image. The next kind gets another number. */
const SCHEMA_HISTORY = 1

/** Writes nothing if the data have had only one Schema. The history learns what the codec reads. */
export const schemaHistoryCodec = (schemaHistory: SchemaHistory | undefined): Codec<SchemaHistory | undefined> => ({
  encode: (_, writer) => {
    const { texts } = schemaHistory ?? { texts: [] }
    if (texts.length < 2) return
    writer.u8(SCHEMA_HISTORY)
    writer.varint(texts.length)
    for (const text of texts) writer.string(text)
  },
  decode: (reader) => {
    if (schemaHistory === undefined || reader.remaining === 0 || reader.u8() !== SCHEMA_HISTORY) return schemaHistory
    const texts: Array<string> = []
    for (let count = reader.count(); count > 0; count--) texts.push(reader.string())
    schemaHistory.learn(texts)
    return schemaHistory
  }
})
