/** The machine of a store with its rows in a map on disk. A value is stored as text, with one character for each byte. */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { bufferOf, heapBytes, shortTextOf } from "../../../../network/codec/slab.js"
import type { Definition } from "../../../../services/consensus/DiskState.js"
import { type LmdbMap, openLmdb } from "../../../../services/consensus/internal/replica/disk/lmdb/map.js"
import { prefixOf } from "../../../../services/consensus/internal/replica/disk/tables.js"
import { type Command, command, type Result, result } from "./commands.js"
import { execute, type ReadonlyRows, type Rows, type Sections, versioning } from "./machine.js"

const bytesOf = (text: string): Uint8Array => {
  if (text.length <= heapBytes) {
    const bytes = new Uint8Array(text.length)
    for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i)
    return bytes
  }
  const { buffer, byteOffset, length } = Buffer.from(text, "latin1")
  return new Uint8Array(buffer, byteOffset, length)
}

const textOf = (bytes: Uint8Array): string =>
  bytes.length <= heapBytes ? shortTextOf(bytes, 0, bytes.length, 255)! : bufferOf(bytes).toString("latin1")

/** The rows are in the first table of the map. */
const table = prefixOf("")

const sectionsOf = (map: Pick<LmdbMap, "entries" | "get">): Sections => ({
  get: (section, key) => {
    const text = map.get(table + section + key)
    return text === undefined ? undefined : bytesOf(text)
  },
  *entries(section, from, isReversed) {
    const prefix = table + section
    for (const [name, text] of map.entries({ prefix, after: prefix + from, isReversed })) {
      yield [name.slice(prefix.length), bytesOf(text)]
    }
  }
})

const rowsOf = (map: LmdbMap): ReadonlyRows & Rows => ({
  ...sectionsOf(map),
  set: (section, key, value) => {
    if (value === undefined) map.remove(table + section + key)
    else map.set(table + section + key, textOf(value))
  },
  retain(commands) {
    for (const one of commands) execute(this, one)
    const version = map.version()
    return { rows: sectionsOf(version), close: () => version.close() }
  }
})

export const diskMachine: Definition<ReadonlyRows & Rows, Command, Result, Command, Result> = {
  engine: {
    open: (folder) => Effect.map(openLmdb(folder), (state) => ({ ...state, data: rowsOf(state) }))
  },
  ...versioning,
  command,
  result,
  apply: execute
}
