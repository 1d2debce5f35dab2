/** The machine of a store with its rows in a map on disk. A value is stored as text, with one character for each byte. */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { bufferOf } from "../../../codec/slab.js"
import * as DiskMap from "../../../services/DiskMap.js"
import type { Definition } from "../../../services/DiskState.js"
import { type Command, command, type Result, result } from "./commands.js"
import { execute, type Rows } from "./machine.js"

const bytesOf = (text: string): Uint8Array => {
  const { buffer, byteOffset, length } = Buffer.from(text, "latin1")
  return new Uint8Array(buffer, byteOffset, length)
}

const rowsOf = (map: DiskMap.DiskMap): Rows => ({
  get: (section, key) => {
    const text = map.get(section + key)
    return text === undefined ? undefined : bytesOf(text)
  },
  *entries(section, after) {
    for (const [name, text] of map.entries({ prefix: section, after: section + after })) {
      yield [name.slice(section.length), bytesOf(text)]
    }
  },
  set: (section, key, value) => {
    if (value === undefined) map.delete(section + key)
    else map.set(section + key, bufferOf(value).toString("latin1"))
  }
})

export const diskMachine: Definition<Rows, Command, Result, Command, Result> = {
  engine: {
    open: (folder) => Effect.map(DiskMap.engine.open(folder), (state) => ({ ...state, data: rowsOf(state.data) }))
  },
  command,
  result,
  apply: execute
}
