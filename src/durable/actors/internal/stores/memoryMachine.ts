/**
 * The machine of a store with its rows in memory. One map has the values, so that a row is read and replaced without a
 * search. A second one has the order of the keys (`keyIndex`), and changes only when a row is added or deleted.
 */
import { type Draft, PersistentMap } from "../../../../core/PersistentMap.js"
import { type Codec, combine, persistentMap, Writer } from "../../../../network/Codec.js"
import { blob } from "../../../../network/codec/combinators.js"
import { trusted } from "../../../../network/codec/conformance/conformance.js"
import { mapCodec } from "../../../../network/codec/pages/mapCodec.js"
import { MapPacker } from "../../../../network/codec/pages/mapPacker.js"
import { text } from "../../../../network/codec/pages/textCodec.js"
import { ownedTables, sharedTables } from "../../../../protocols/durable-actors/Rows.js"
import { type Machine, machine } from "../../../../services/consensus/StateMachine.js"
import { type Command, command, type Result, result } from "./commands.js"
import { addKey, estimate, keysAfter, keysBefore, type ReadonlyNodes, removeKey } from "./keyIndex.js"
import {
  execute,
  machineName,
  type ReadonlyRows,
  type Retained,
  type Rows,
  sectionOf,
  type Sections,
  versioning
} from "./machine.js"
import type { Usage } from "./types.js"
import { rowBytes } from "./usage.js"

interface ReadonlyValues {
  get(name: string): Uint8Array | undefined
}

class Maps<Values extends ReadonlyValues, Index extends ReadonlyNodes> implements Sections {
  constructor(readonly values: Values, readonly index: Index) {}

  get(section: string, key: string): Uint8Array | undefined {
    return this.values.get(section + key)
  }

  *entries(section: string, from: string, isReversed = false): Iterable<readonly [string, Uint8Array]> {
    const keys = (isReversed ? keysBefore : keysAfter)(this.index, section, from)
    for (const key of keys) yield [key, this.get(section, key)!]
  }
}

export class State extends Maps<PersistentMap<Uint8Array>, PersistentMap<string>> implements ReadonlyRows {
  retain(commands: ReadonlyArray<Command>): Retained {
    return { rows: applyAll(this, commands)[0], close: () => {} }
  }
}

type Changing<V> = Pick<Draft<V>, "delete" | "get" | "set" | "size">

/** A longer value may be a part of a slab, and would keep all of it in memory. */
const detached = (value: Uint8Array): Uint8Array =>
  value.length > 64 && value.buffer.byteLength > value.length ? new Uint8Array(value) : value

class Drafts extends Maps<Changing<Uint8Array>, Changing<string>> implements Rows {
  set(section: string, key: string, value: Uint8Array | undefined): void {
    const { index, values } = this
    const { size } = values
    if (value === undefined) values.delete(section + key)
    else values.set(section + key, detached(value))
    if (values.size > size) addKey(index, section, key)
    else if (values.size < size) removeKey(index, section, key)
  }
}

const values = mapCodec(blob)

/** In a large map, bytes take a fraction of the memory of objects. */
const packer = new MapPacker(values.values, 4_096)

const state: Codec<State> = trusted({
  ...combine<State, readonly [State["values"], State["index"]]>(
    [values, persistentMap(text)],
    ({ index, values }) => [values, index],
    (values, index) => new State(values, index)
  ),
  format: "actor-store-state/1"
})

const applyAll = (before: State, commands: ReadonlyArray<Command>, series?: object) => {
  const values = PersistentMap.draft(before.values, series).packedBy(packer)
  const index = PersistentMap.draft(before.index, series)
  const rows = new Drafts(values, index)
  const results = commands.map((one) => execute(rows, one))
  return [new State(values.finish(), index.finish()), results] as const
}

const scratch = new Writer()

/** A draft that counts by how many bytes the encoding of its entries grows. */
class Measured<V> implements Changing<V> {
  growth = 0
  private readonly draft: Draft<V>

  constructor(map: PersistentMap<V>, private readonly codec: Codec<V>) {
    this.draft = PersistentMap.draft(map)
  }

  get size(): number {
    return this.draft.size
  }

  get(key: string): V | undefined {
    return this.draft.get(key)
  }

  set(key: string, value: V): void {
    this.growth += this.bytesOf(key, value) - this.bytesOf(key, this.get(key))
    this.draft.set(key, value)
  }

  delete(key: string): boolean {
    this.growth -= this.bytesOf(key, this.get(key))
    return this.draft.delete(key)
  }

  private bytesOf(key: string, value: V | undefined): number {
    if (value === undefined) return 0
    scratch.reset()
    scratch.string(key)
    this.codec.encode(value, scratch)
    return scratch.length
  }
}

/** Returns how many bytes a command adds to the entries of the encoded state. */
export const growthOf = (before: State, one: Command): number => {
  const values = new Measured(before.values, blob)
  const index = new Measured(before.index, text)
  execute(new Drafts(values, index), one)
  return values.growth + index.growth
}

/** Estimates the bytes of each table from a few rows of each partition, so its cost does not grow with the rows. */
export const tablesOf = (rows: State, partitions: number): Usage["tables"] => {
  const samples = Math.max(4, Math.min(64, Math.floor(1_024 / partitions)))
  const tables: Usage["tables"] = {}
  for (const table of [...ownedTables, ...sharedTables]) {
    let bytes = 0
    for (let partition = 0; partition < partitions; partition++) {
      const section = sectionOf(table, partition)
      bytes += estimate(rows.index, section, (key) => rowBytes(key, rows.get(section, key)!), samples)
    }
    if (bytes > 0) tables[table] = Math.round(bytes)
  }
  return tables
}

/** Whether a full store refuses the command if it adds something. */
export const needsRoom = (one: Command): boolean => one._tag === "Commit" && !one.isFull

const unversioned: Machine<State, Command, Result> = machine(machineName, {
  command,
  result,
  state,
  initial: new State(PersistentMap.empty<Uint8Array>(), PersistentMap.empty<string>()),
  isInitialFixed: true,
  apply: (before, one) => {
    const [after, results] = applyAll(before, [one])
    return [after, results[0]!]
  },
  applyAll: (before, commands, _version, _revision, series) => applyAll(before, commands, series),
  growth: (before, one) => Math.min(growthOf(before, one), needsRoom(one) ? Infinity : 0)
})

export const memoryMachine: Machine<State, Command, Result> = { ...unversioned, ...versioning }
