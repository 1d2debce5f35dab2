/**
 * The canonical encoding of the values that models use most. `canonicalText` is the slow twin, and encodes all other
 * values. This function builds no path for an error message, and sorts the fields once for all objects that have them.
 *
 * With `canonicalText`, a quarter of a check of Paxos with 3 clients is the encoding of states.
 *
 * @internal
 */
import { canonicalText } from "./canonicalText.js"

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

/** Returns what `canonicalText` returns, and throws what it throws. */
export const quickText = (value: unknown): string => {
  try {
    return write(value)
  } catch {
    return canonicalText(value) // its error names the path to the part
  }
}

const write = (value: unknown): string => {
  if (typeof value === "string") return isPlain(value) ? `"${value}"` : JSON.stringify(value)
  if (typeof value === "number") return Object.is(value, -0) ? "-0" : `${value}`
  if (typeof value === "boolean") return value ? "true" : "false"
  if (typeof value !== "object" || value === null) return canonicalText(value)
  if (Array.isArray(value)) return list(value)
  if (value instanceof Set) return `S{${Array.from(value, write).sort().join()}}`
  if (value instanceof Map) return `M{${Array.from(value, pair).sort().join()}}`
  const record = value as { readonly [name: string]: unknown } // any field may be read
  const { toJSON } = record
  if (typeof toJSON === "function" && !ArrayBuffer.isView(value)) return `J${write(toJSON.call(value))}`
  if (Object.getPrototypeOf(value) !== Object.prototype) return canonicalText(value)
  const fields = fieldsOf(Object.keys(value))
  let text = ""
  for (let i = 0; i < fields.length; i++) {
    const { label, name } = fields[i]!
    const item = record[name]
    if (item !== undefined) text += (text === "" ? "{" : ",") + label + write(item)
  }
  return text === "" ? "{}" : `${text}}`
}

/** Whether a text is short, and has only characters that JSON writes as they are. */
const isPlain = (text: string): boolean => {
  if (text.length > 32) return false
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code < 0x20 || code === 0x22 || code === 0x5c || code >= 0xd800) return false
  }
  return true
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
