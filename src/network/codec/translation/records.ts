/**
 * The entries of a record. A field and an entry with its name are the same key of an object, so a value moves between
 * them. An entry without a place in the reader is refused, never skipped: no Schema names it, so nobody has removed it.
 */
import { bytesOf, type Reader, type Writer } from "../bytes.js"
import { constantOf, type Described, type Field, type Struct } from "../description/shape.js"
import { bare, say } from "../description/typeNames.js"
import { findingsOf, Refusal, refusing, type Relate, type Relation, type Run } from "./relation.js"

type Entries = NonNullable<Struct<Described>["entries"]>

/** Converts the value of a field into an entry with its key. */
export const toEntry = (out: Relation, { name, of, optional }: Field<Described>, to: Entries, go: Relate): Run => {
  const key = go({ shape: constantOf(name) }, to.key)
  if (findingsOf(key).some(({ change }) => change !== "widened")) {
    out.note("refused", say(of), "an entry of a record", name)
    return () => {
      throw new Refusal(say(of), "an entry of a record", name)
    }
  }
  out.note("widened", "a field", "any entry of a record", name)
  const value = out.use(name, go(of, to.value), !optional)
  return (reader, writer) => {
    key.run(reader, writer) // a constant has no bytes
    value(reader, writer)
  }
}

/** Whether a field that is new in the reader may be among the written entries. */
export const mayHaveField = ({ entries }: Struct<Described>): boolean =>
  entries !== undefined && bare(entries.key).base.shape.kind === "string"

/**
 * Reads the written entries. Puts those that are fields of the reader into `fields`, writes the others, and returns
 * their number.
 */
export type ReadEntries = (reader: Reader, writer: Writer, fields: Array<Uint8Array | undefined>) => number

const [anEntry, aRenamedField] = ["an entry of a record", "a field that was renamed to this key"]

/** The names, on either side of the Schema, that fields have got and that were free for entries before. */
const newNamesOf = (from: Struct<Described>, fields: ReadonlyArray<Field<Described>>): ReadonlyArray<string> =>
  fields.flatMap(({ name, alias = name }) => [
    ...(from.fields.some((field) => field.name === name) ? [] : [name]),
    ...(from.fields.some((field) => (field.alias ?? field.name) === alias) ? [] : [alias])
  ])

/** `added` are the positions of the reader's fields that no written field fills. */
export const entriesOf = (
  out: Relation,
  from: Struct<Described>,
  to: Struct<Described>,
  added: ReadonlyArray<number>,
  go: Relate
): ReadEntries => {
  const [before, after] = [from.entries, to.entries]
  if (before === undefined) return () => 0
  const moves = new Map((mayHaveField(from) ? added : []).map((at) => {
    const { name, of } = to.fields[at]!
    const value = go(before.value, of)
    return [name, { at, run: out.use(name, value) }] as const
  }))
  const taken = mayHaveField(from) ? newNamesOf(from, to.fields.filter((_, at) => !added.includes(at))) : []
  for (const name of taken) out.note("removed", anEntry, aRenamedField, name)
  const hasNames = moves.size + taken.length > 0
  if (hasNames) out.isDirect = false
  const other = "an entry with another key"
  if (after === undefined) out.note("removed", other, say({ shape: to }))
  const key = after === undefined ? refusing(other, say({ shape: to })) : out.use("[key]", go(before.key, after.key))
  const value = after && out.use("[]", go(before.value, after.value))
  return (reader, writer, fields) => {
    let written = 0
    for (let count = reader.count(); count > 0; count--) {
      const start = reader.offset
      const name = hasNames ? reader.string() : undefined
      if (name !== undefined && taken.includes(name)) throw new Refusal(anEntry, aRenamedField, name)
      const move = name === undefined ? undefined : moves.get(name)
      if (move !== undefined) {
        fields[move.at] = bytesOf((scratch) => move.run(reader, scratch))
        continue
      }
      reader.offset = start
      key(reader, writer)
      value?.(reader, writer)
      written++
    }
    return written
  }
}
