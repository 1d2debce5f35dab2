/**
 * Encodes the parts of states with everything that a function can observe in them. The text is canonical, unless the
 * order is kept. The form identifies what the text leaves out: the order of members and keys, keys with the value
 * `undefined`, and the identity of an object whose content is hidden.
 */
import { Digest, encode } from "../../../../core/Canonical.js"
import * as Marks from "../../../../core/internal/effectMarks.js"
import { isLog, isPersistentMap } from "../../../model/Symmetry.js"

type Fields = { readonly [key: string | symbol]: unknown }

/** The records that have the same keys in the same order. */
interface Layout {
  readonly longer: Map<string | symbol, Layout>
  form: number
  fields: ReadonlyArray<{ readonly key: string | symbol; readonly label: string }> | undefined
}

const mostLayouts = 1 << 12

const typeOf = (value: object): string => Marks.isRedacted(value) ? "Redacted" : value.constructor?.name ?? ""

/** Returns the keys that have the data of an object. */
export const dataKeys = (value: object): Array<string | symbol> =>
  Reflect.ownKeys(value).filter((key) => key !== "stack" || !(value instanceof Error))

const isIndex = (key: string): boolean => String(Number(key) >>> 0) === key

/** Returns the keys of a list that are not positions, as after `list[-1] = x`. They follow the positions. */
export const namedKeys = (list: ReadonlyArray<unknown>): ReadonlyArray<string> | undefined => {
  const keys = Object.keys(list)
  return keys.length === 0 || isIndex(keys[keys.length - 1]!) ? undefined : keys.filter((key) => !isIndex(key))
}

/** Throws after `map[key] = x`, which adds no entry. Copies and renamings of the collection would lose the field. */
const refuseFields = (collection: object): void => {
  const key = Object.keys(collection).at(-1)
  if (key === undefined || (ArrayBuffer.isView(collection) && isIndex(key))) return
  const way = collection instanceof Map
    ? "its method `set`"
    : collection instanceof Set
    ? "its method `add`"
    : "a record"
  throw new TypeError(`a ${typeOf(collection)} has the field ${JSON.stringify(key)}: use ${way}`)
}

/** Whether a class or one of its parents has `#private` fields. */
const hasPrivate = (prototype: object | null): boolean =>
  prototype !== null &&
  (/\.#\w|__private/.test(String(prototype.constructor)) ||
    hasPrivate(Object.getPrototypeOf(prototype) as object | null))

export class Encoder {
  /** The prototypes that were seen, by a name that is the same in every process. */
  readonly prototypes = new Map<string, object | null>()
  /** A class whose objects hide their content, if one was seen. */
  hidden: string | undefined = undefined
  private readonly names = new Map<object | null, { readonly name: string; readonly isPrivate: boolean }>()
  private readonly identities = new WeakMap<object, number>()
  private objects = 0
  private readonly root: Layout = { longer: new Map(), form: 0, fields: undefined }
  private layouts = 0
  private digest = new Digest()

  constructor(readonly keepsOrder: boolean, private readonly onNaN?: () => void) {}

  /** The form of the last value. */
  get form(): number {
    const [a, b] = this.digest.lanes()
    return this.keepsOrder ? 0 : a * 2 ** 21 + (b >>> 11)
  }

  /** With `isFrame`, the value is a record of the checker, whose own order does not count. */
  text(value: unknown, isFrame = false): string {
    this.digest = new Digest()
    try {
      return isFrame ? this.record(value as Fields, Object.keys(value as Fields), true) : this.write(value)
    } catch (error) {
      encode(value) // its error names the path to the part
      throw error
    }
  }

  /** Takes over the names that another search of the same model has given. */
  adopt(prototypes: ReadonlyMap<string, object | null>): void {
    for (const [name, prototype] of prototypes) {
      this.prototypes.set(name, prototype)
      this.names.set(prototype, { name, isPrivate: hasPrivate(prototype) })
    }
  }

  /** Returns the name of an object's class. */
  classOf(value: object): { readonly name: string; readonly isPrivate: boolean } {
    const prototype = Object.getPrototypeOf(value) as object | null
    let known = this.names.get(prototype)
    if (known !== undefined) return known
    const tag: unknown = prototype === null ? undefined : Object.getOwnPropertyDescriptor(prototype, "_tag")?.value
    let name = typeof tag === "string" ? tag : typeOf(value)
    // classes may share a name, so its methods count too
    const keys = prototype === null ? [] : Reflect.ownKeys(prototype)
    name += `#${new Digest().string(keys.map(String).join()).toString().slice(0, 4)}`
    while (this.prototypes.has(name)) name += "'"
    this.prototypes.set(name, prototype)
    this.names.set(prototype, known = { name, isPrivate: hasPrivate(prototype) })
    return known
  }

  private readonly write = (value: unknown): string => {
    if (Number.isNaN(value)) this.onNaN?.()
    if (typeof value !== "object" || value === null) return encode(value)
    const prototype: unknown = Object.getPrototypeOf(value)
    if (prototype === Array.prototype) return this.list(value as ReadonlyArray<unknown>)
    if (prototype === Object.prototype && !("toJSON" in value)) {
      const symbols = Object.getOwnPropertySymbols(value)
      const keys = Object.getOwnPropertyNames(value)
      return this.record(value as Fields, symbols.length === 0 ? keys : [...keys, ...symbols], false)
    }
    if (
      prototype === Set.prototype || prototype === Map.prototype || prototype === Date.prototype ||
      ArrayBuffer.isView(value)
    ) refuseFields(value)
    if (prototype === Set.prototype) return `S${this.members(Array.from(value as Set<unknown>, this.write))}`
    if (prototype === Map.prototype) return `M${this.members(Array.from(value as Map<unknown, unknown>, this.pair))}`
    if (ArrayBuffer.isView(value)) {
      if (typeOf(value) !== "Buffer") return encode(value)
      this.digest.int(1) // it has the content of a Uint8Array, and other methods
      return (this.keepsOrder ? "Buffer" : "") + encode(value)
    }
    if (value instanceof Date) return `Date(${value.getTime()})`
    if (isLog(value) || isPersistentMap(value)) return `J${this.write(value.toJSON())}`
    return this.instance(value)
  }

  private readonly pair = ([key, item]: readonly [unknown, unknown]): string =>
    `${this.write(key)}=>${this.write(item)}`

  private instance(value: object): string {
    const { isPrivate, name } = this.classOf(value)
    const items = () => Array.from(value as Iterable<unknown>, this.write)
    if (Marks.isHashed(value)) return name + this.members(items())
    if (Marks.isSequence(value) || Array.isArray(value)) return `${name}[${items().join()}]`
    if (Marks.hasCaches(value)) return `${name}(${String(value)})`
    const fields = value as Fields
    const keys = dataKeys(value)
    if (value instanceof Set || value instanceof Map) {
      return name + this.members(items()) + this.record(fields, keys, false)
    }
    const data = keys.filter((key) => typeof fields[key] !== "function")
    const { toJSON } = fields
    if (typeof toJSON !== "function") {
      if (!isPrivate && (Marks.isData(value) || Object.getPrototypeOf(value) === null)) {
        return name + this.record(fields, keys, false)
      }
      throw new TypeError(`a ${typeOf(value)} has no canonical encoding`)
    }
    if (!isPrivate && data.length === keys.length && (keys.length > 0 || Marks.isOption(value))) {
      return name + this.record(fields, keys, false)
    }
    // only the model can look inside, so each such object may behave differently
    this.hidden ??= typeOf(value)
    if (!this.identities.has(value)) this.identities.set(value, this.objects++)
    const text = `${name}${this.record(fields, data, false)}${this.write(toJSON.call(value))}`
    this.digest.int(this.identities.get(value)!)
    return text
  }

  private list(items: ReadonlyArray<unknown>): string {
    let text = "["
    for (let i = 0; i < items.length; i++) text += (i === 0 ? "" : ",") + (i in items ? this.write(items[i]) : "")
    const named = namedKeys(items)
    return named === undefined ? `${text}]` : `${text}]${this.record(items as unknown as Fields, named, false)}`
  }

  private members(texts: ReadonlyArray<string>): string {
    if (this.keepsOrder || texts.length < 2) return `{${texts.join()}}`
    const sorted = texts.toSorted()
    if (texts.length > 32) this.digest.string(texts.join())
    else for (const text of texts) this.digest.int(sorted.indexOf(text))
    return `{${sorted.join()}}`
  }

  private record(record: Fields, keys: ReadonlyArray<string | symbol>, isFrame: boolean): string {
    const { fields, form } = this.layoutOf(keys)
    let text = ""
    for (let i = 0; i < fields!.length; i++) {
      const { key, label } = fields![i]!
      const item = record[key]
      if (item !== undefined) text += (text === "" ? "" : ",") + label + this.write(item)
    }
    if (isFrame) return `{${text}}`
    if (this.keepsOrder) return `{${text}}${JSON.stringify(keys.map(String))}`
    this.digest.int(form)
    return `{${text}}`
  }

  private layoutOf(keys: ReadonlyArray<string | symbol>): Layout {
    if (this.layouts > mostLayouts) {
      this.root.longer.clear()
      this.layouts = 0
    }
    let layout = this.root
    for (let i = 0; i < keys.length; i++) {
      let longer = layout.longer.get(keys[i]!)
      if (longer === undefined) {
        layout.longer.set(keys[i]!, longer = { longer: new Map(), form: 0, fields: undefined })
        this.layouts++
      }
      layout = longer
    }
    if (layout.fields !== undefined) return layout
    const fields = keys.map((key) => ({
      key,
      label: `${typeof key === "string" ? JSON.stringify(key) : String(key)}:`
    }))
    layout.form = new Digest().string(fields.map(({ label }) => label).join()).lanes()[0]
    layout.fields = fields.toSorted((a, b) => a.label < b.label ? -1 : 1)
    return layout
  }
}
