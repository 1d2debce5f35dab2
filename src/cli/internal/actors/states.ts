/** `synod actors states` prints the states of actors from a backup. It needs neither a node nor the application's code. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Decoder, decoding } from "../../../cluster/internal/backup/format.js"
import type { Pieces } from "../../../cluster/internal/backup/open.js"
import { type ActorRow, actorRow, type Manifest, manifest } from "../../../durable/actors/internal/rows/records.js"
import { actorKey, part, reminderNames } from "../../../durable/actors/internal/rows/rowKeys.js"
import { jsonIn, sideOf } from "../../../durable/actors/internal/schemas/manifests.js"
import { readable } from "../../../durable/actors/internal/stores/listings.js"
import { survivesJson } from "../../../network/codec/values/json.js"
import { BadInput, CheckFailed } from "../../Errors.js"
import * as Output from "../../Output.js"
import { nameOf, safe, word } from "./text.js"

export interface Query {
  readonly type: string
  readonly id: string | undefined
  readonly json: boolean
}

/** The descriptions of the Schemas, by the keys of their rows. */
type Manifests = ReadonlyMap<string, Manifest>

/** The Schemas follow the states, so this reads the backup twice. It prints nothing from a damaged one. */
export const printStates = (pieces: Pieces, { id, json, type }: Query) =>
  Effect.gen(function*() {
    const manifests = yield* manifestsIn(pieces)
    const versions = [...manifests.values()].filter((one) => one.type === type).map(({ version }) => version)
    if (versions.length === 0) {
      const types = [...new Set([...manifests.values()].map((one) => word(one.type)))].toSorted().join(", ")
      return yield* new BadInput({ message: `the backup has no type ${word(type)}; it has ${types || "none"}` })
    }

    const latest = Math.max(...versions)
    const wanted = actorKey(type, id ?? "")
    const remarks = new Remarks()
    let count = 0
    const lineOf = ([key, value]: readonly [string, Uint8Array]): ReadonlyArray<string> => {
      if (id === undefined ? !key.startsWith(wanted) : key !== wanted) return []
      const [row] = readable(() => actorRow.decode(value))
      if (row !== undefined && row.state === undefined) return []
      count++
      const found = row && stateOf(row, manifests)
      if (row === undefined || found === undefined) {
        remarks.add(notPrinted, row?.id ?? key)
        return []
      }
      const { state, version } = found
      if (version < latest) remarks.add(ofEarlierVersion, row.id)
      if (row.collections?.some(({ name }) => name !== reminderNames) === true) remarks.add(withCollections, row.id)
      if (json) return [JSON.stringify({ id: row.id, state, version })]
      return [id === undefined ? `${word(row.id)} ${state}` : state]
    }
    yield* Stream.runForEach(
      rowsOf(pieces, "actors"),
      (rows) => Output.printAll(rows.flatMap(lineOf).map((line) => `${safe(line)}\n`))
    )

    for (const remark of [ofEarlierVersion, withCollections]) {
      const note = remarks.about(remark)
      if (note !== undefined) Output.printNote(note)
    }
    const message = remarks.about(notPrinted)
    if (message !== undefined) return yield* new CheckFailed({ message })
    if (count > 0) return
    if (id === undefined) return Output.printNote("The list is empty.")
    return yield* new CheckFailed({ message: `the backup has no state of ${nameOf({ type, id })}` })
  })

const notPrinted = "These states are left out, because JSON would change them, or this release cannot read them. " +
  "Restore the backup into a separate store to read them"
const ofEarlierVersion = "These states have an earlier version of the type, and `set-state` does not run its " +
  "migrations. Convert them yourself"
const withCollections = "These actors have collections, which are not printed, and which `set-state` does not change"

const maxNamed = 5

/** For each remark, the number of actors that it concerns, and the first of them. */
class Remarks {
  private readonly all = new Map<string, { count: number; readonly ids: Array<string> }>()

  add(remark: string, id: string): void {
    const found = this.all.get(remark) ?? { count: 0, ids: [] }
    this.all.set(remark, found)
    if (++found.count <= maxNamed) found.ids.push(word(id))
  }

  about(remark: string): string | undefined {
    const found = this.all.get(remark)
    if (found === undefined) return undefined
    return `${remark}: ${found.ids.join(", ")}${found.count > maxNamed ? ` and ${found.count - maxNamed} more` : ""}`
  }
}

/** Returns `undefined` unless the JSON says all that the state does. */
const stateOf = ({ state: value }: ActorRow, manifests: Manifests) => {
  const written = value && manifests.get(`format/${part(value.format)}`)
  if (value === undefined || written === undefined) return undefined
  const state = jsonIn(written, "state", value)
  const [isExact] = readable(() => survivesJson(sideOf(written, "state")!.node, value.bytes))
  return state === undefined || isExact !== true ? undefined : { state, version: written.version }
}

const manifestsIn = (pieces: Pieces) =>
  Stream.runFold(rowsOf(pieces, "schemas"), () => new Map<string, Manifest>(), (manifests, rows) => {
    for (const [key, value] of rows) {
      const [found] = key.startsWith("format/") ? readable(() => manifest.decode(value)) : []
      if (found !== undefined) manifests.set(key, found)
    }
    return manifests
  })

const rowsOf = (pieces: Pieces, table: "actors" | "schemas") =>
  Stream.suspend(() => {
    const decoder = new Decoder()
    const rowsIn = (piece: Uint8Array) =>
      decoder.push(piece).flatMap((frame) => frame._tag === "Rows" && frame.table === table ? frame.rows : [])
    return Stream.concat(
      Stream.mapEffect(pieces, (piece) => decoding(() => rowsIn(piece))),
      Stream.drain(Stream.fromEffect(decoding(() => decoder.end())))
    )
  })
