/**
 * The canonical encoding of the values that models use most. `Canonical.encode` is the slow twin, and encodes all other
 * values. This function builds no path for an error message, and sorts the fields once for all objects that have them.
 *
 * With `Canonical.encode`, a quarter of a check of Paxos with 3 clients is the encoding of states.
 */
import { encode } from "../../../core/Canonical.js"

/** The objects whose fields begin with the same names in the same order. */
interface Layout {
  readonly longer: Map<string, Layout>
  /** The names in canonical order, each with the text before its value. */
  fields: ReadonlyArray<{ readonly name: string; readonly label: string }> | undefined
}

/** Objects that serve as maps may have any number of layouts. All are forgotten after this many. */
const mostLayouts = 1 << 12

const empty: Layout = { longer: new Map(), fields: undefined }
let layouts = 0

/** Returns what `Canonical.encode` returns, and throws what it throws. */
export const textOf = (value: unknown): string => {
  try {
    return write(value)
  } catch {
    return encode(value) // its error names the path to the part
  }
}

const write = (value: unknown): string => {
  if (typeof value === "string") return JSON.stringify(value)
  if (typeof value === "number" && value !== 0) return `${value}`
  if (typeof value !== "object" || value === null) return encode(value)
  if (Array.isArray(value)) return list(value)
  if (value instanceof Set) return `S{${Array.from(value, write).sort().join()}}`
  if (value instanceof Map) return `M{${Array.from(value, pair).sort().join()}}`
  const record = value as { readonly [name: string]: unknown } // any field may be read
  if (Object.getPrototypeOf(value) !== Object.prototype || record["toJSON"] !== undefined) return encode(value)
  const fields = fieldsOf(Object.keys(value))
  let text = ""
  for (let i = 0; i < fields.length; i++) {
    const { label, name } = fields[i]!
    const item = record[name]
    if (item !== undefined) text += (text === "" ? "{" : ",") + label + write(item)
  }
  return text === "" ? "{}" : `${text}}`
}

const list = (items: ReadonlyArray<unknown>): string => {
  let text = "["
  for (let i = 0; i < items.length; i++) text += (i === 0 ? "" : ",") + (i in items ? write(items[i]) : "")
  return `${text}]`
}

const pair = (entry: readonly [unknown, unknown]): string => `${write(entry[0])}=>${write(entry[1])}`

const fieldsOf = (names: ReadonlyArray<string>): NonNullable<Layout["fields"]> => {
  if (layouts > mostLayouts) {
    empty.longer.clear()
    layouts = 0
  }
  let layout = empty
  for (let i = 0; i < names.length; i++) {
    let longer = layout.longer.get(names[i]!)
    if (longer === undefined) {
      layout.longer.set(names[i]!, longer = { longer: new Map(), fields: undefined })
      layouts++
    }
    layout = longer
  }
  return layout.fields ??= names.map((name) => ({ name, label: `${JSON.stringify(name)}:` }))
    .sort((a, b) => a.label < b.label ? -1 : 1)
}
