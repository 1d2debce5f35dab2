/**
 * Reads the entries of Jepsen's histories: the maps of `history.edn`, and the lines of `history.txt`. Such a line has a
 * process, a type, a function, a value and sometimes an error, separated by tabs.
 */
import type { ProcessId } from "../History.js"
import { type Edn, isKeyword, type MapForm, Reader } from "../internal/edn.js"
import { processOf } from "../internal/numbers.js"
import { excerpt, forEachLine, ImportError, type Poll } from "./Source.js"

export { type Edn, isKeyword } from "../internal/edn.js"

/** An entry and its line. `get` takes the name of a keyword. */
export interface EdnMap {
  readonly line: number
  readonly source: string
  readonly get: (key: string) => Edn | undefined
}

/**
 * Returns the entries of a file: maps, bare or in one vector or list, or the lines of `history.txt`. Throws
 * `ImportError`.
 */
export const ednMaps = (text: string): ReadonlyArray<EdnMap> => {
  const maps: Array<EdnMap> = []
  forEachEntry(text, () => {}, (map) => maps.push(map))
  return maps
}

/**
 * Calls `visit` for each entry of a file, and `poll` before it. The entries are those of `ednMaps`. Throws
 * `ImportError`.
 */
export const forEachEntry = (text: string, poll: Poll, visit: (entry: EdnMap) => void): void =>
  LOGGED.test(text)
    ? forEachLogged(text, poll, visit)
    : new Reader(text).forEachMap(poll, (map) => visit(new Entry(map.line, map, fieldsOf(map))))

class Entry implements EdnMap {
  constructor(
    readonly line: number,
    private readonly origin: { readonly source: string },
    private readonly fields: ReadonlyMap<string, Edn>
  ) {}
  get source(): string {
    return this.origin.source
  }
  get(key: string): Edn | undefined {
    return this.fields.get(key)
  }
}

const fieldsOf = (map: MapForm): ReadonlyMap<string, Edn> => {
  const { forms } = map
  const fields = new Map<string, Edn>()
  for (let i = 0; i < forms.length; i += 2) {
    const key = forms[i]
    if (!isKeyword(key) || fields.has(key.keyword)) {
      throw new ImportError(map.line, "distinct keyword keys", excerpt(map.source))
    }
    fields.set(key.keyword, forms[i + 1]!)
  }
  return fields
}

/** The start of a line of `history.txt`. The first line distinguishes such a file from `history.edn`. */
const LOGGED = /^\s*(?:\d+|nil|:[^\s:,]+)[\s,]+:(?:invoke|ok|fail|info)[\s,]/

/** Reads `history.txt`. A printed error may span several lines, which belong to the entry before them. */
const forEachLogged = (text: string, poll: Poll, visit: (entry: EdnMap) => void): void => {
  let hasError = false
  forEachLine(text, poll, (source, line) => {
    if (source.trim() === "" || (hasError && !LOGGED.test(source))) return
    const reader = new Reader(source, line)
    const fields = new Map<string, Edn>()
    for (const field of ["process", "type", "f", "value"]) {
      if (reader.peek() === "") {
        throw new ImportError(line, "PROCESS :invoke|:ok|:fail|:info :F VALUE", excerpt(source))
      }
      fields.set(field, reader.form())
    }
    hasError = reader.peek() !== ""
    visit(new Entry(line, { source }, fields))
  })
}

const KINDS = ["invoke", "ok", "fail", "info"] as const

/**
 * Reads the fields of an entry. Returns `null` if its process is a keyword, such as `:nemesis`, which is not a client.
 * Another keyword that completes an operation with `:ok` is refused.
 * An entry without a process belongs to a single unnamed client. Throws `ImportError` for an invalid field.
 */
export const readEntry = (map: EdnMap) => {
  const process = map.get("process") ?? null
  const type = map.get("type")
  const isClient = isKeyword(type) && type.keyword === "ok"
  if (isKeyword(process) && (process.keyword.includes("nemesis") || !isClient)) return null
  const f = map.get("f") ?? { keyword: "" }
  const wrong = (expected: string) => new ImportError(map.line, expected, excerpt(map.source))
  if (process !== null && typeof process !== "number" && typeof process !== "bigint") throw wrong(":process INT")
  const kind = KINDS.find((name) => isKeyword(type) && name === type.keyword)
  if (kind === undefined) throw wrong(":type :invoke|:ok|:fail|:info")
  if (!isKeyword(f)) throw wrong(":f KEYWORD")
  const id: ProcessId = process === null ? "nil" : processOf(process)
  return { process: id, type: kind, f: f.keyword }
}
