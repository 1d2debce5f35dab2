/**
 * What the commands and the reads of a store do with its rows, in memory or on disk.
 *
 * ```
 * section                              key              value
 * code of a table, partition, "/"      that of a row    that of the row
 * "P/"                                 a partition      its epoch, its sequence number and its owner
 * "S/"                                 "partitions"     their number
 * ```
 */
import { Reader, Writer } from "../../../../network/Codec.js"
import type {
  Batch,
  ForeignWrites,
  Ownership,
  Table,
  Verdict,
  View,
  Write
} from "../../../../protocols/durable-actors/Rows.js"
import { judge } from "../../../../protocols/durable-actors/Rows.js"
import { partsOf } from "./arguments.js"
import { codes, type Command, type Result } from "./commands.js"
import { afterAllKeys, type Page, type Range, type RowKey } from "./types.js"

/** The name of the machine, and of its channel. */
export const machineName = "actor-store"

/** Version 2 has added foreign writes. Each command has the same result in both versions, so an older log replays unchanged. */
export const versioning = { version: 2 }

/** Rows in sections. No name of a section begins with another one. */
export interface Sections {
  get(section: string, key: string): Uint8Array | undefined
  /** Yields the rows with keys above `from` in ascending order, or those below it in descending order. */
  entries(section: string, from: string, isReversed?: boolean): Iterable<readonly [key: string, value: Uint8Array]>
}

/** The state of the machine, as a read gets it. */
export interface ReadonlyRows extends Sections {
  /** Returns the rows after these commands, which no later one changes. With commands, call it in a rehearsal. */
  retain(commands: ReadonlyArray<Command>): Retained
}

export interface Retained {
  readonly rows: Sections
  readonly close: () => void
}

export interface Rows extends Sections {
  /** `undefined` deletes the row. */
  set(section: string, key: string, value: Uint8Array | undefined): void
}

interface Partition extends Ownership {
  readonly sequence: number
}

/** A page ends after the row with which it reaches this size, or its share of the size of a scan. */
const maxPageBytes = 1_048_576
const scanBytes = 4_194_304

export const execute = (rows: Rows, command: Command): Result => {
  switch (command._tag) {
    case "Create":
      if (partitionsOf(rows) === undefined) {
        scratch.reset()
        scratch.varint(command.partitions)
        rows.set("S/", "partitions", scratch.finish())
      }
      return []
    case "Coordinate":
      writeAll(rows, 0, command.writes)
      for (const { epoch, owner, partition } of command.claims) {
        if (partitionOf(rows, partition).epoch !== epoch) continue
        setPartition(rows, partition, { owner, epoch: epoch + 1, sequence: 0 })
      }
      return []
    case "Commit":
      return command.batches.map((batch) => commit(rows, batch, command.isFull))
  }
}

/** Returns the number of partitions, or `undefined` for a new store. */
export const partitionsOf = (rows: Sections): number | undefined => {
  const bytes = rows.get("S/", "partitions")
  return bytes && new Reader(bytes).varint()
}

export const viewOf = (rows: Sections, partitions: number): View<Uint8Array> => ({
  members: [...rows.entries(sectionOf("members", 0), "")],
  partitions: Array.from({ length: partitions }, (_, partition) => {
    const { epoch, owner } = partitionOf(rows, partition)
    return { owner, epoch }
  })
})

/** Returns the verdict on a batch without writes. */
export const verdictOf = (rows: Sections, batch: Batch<unknown>): Verdict =>
  judge(partitionOf(rows, batch.partition), batch, epochsOf(rows)) === "refuse" ? "Fenced" : "Committed"

export const valueOf = (rows: Sections, { key, partition, table }: RowKey): Uint8Array | undefined =>
  rows.get(sectionOf(table, partition), key)

export const pagesOf = (rows: Sections, ranges: ReadonlyArray<Range>): ReadonlyArray<Page> =>
  ranges.map((range) => pageOf(rows, range, Math.min(maxPageBytes, scanBytes / ranges.length)))

const pageOf = (rows: Sections, range: Range, pageBytes: number): Page => {
  const { after, before, isReversed = false, limit, partition, table } = range
  const found: Array<readonly [string, Uint8Array]> = []
  let bytes = 0
  for (
    const row of rows.entries(sectionOf(table, partition), isReversed ? before ?? afterAllKeys : after, isReversed)
  ) {
    if (isReversed ? row[0] <= after : before !== undefined && row[0] >= before) break
    if (found.length >= limit || bytes >= pageBytes) return { rows: found, hasMore: true }
    found.push(row)
    bytes += row[0].length + row[1].length
  }
  return { rows: found, hasMore: false }
}

const commit = (rows: Rows, batch: Batch<Uint8Array>, isFull: boolean): Verdict => {
  const before = partitionOf(rows, batch.partition)
  const action = judge(before, batch, epochsOf(rows))
  if (action !== "write") return action === "skip" ? "Committed" : "Fenced"
  const parts = partsOf(batch)
  if (isFull && parts.reduce((sum, part) => sum + growthOf(rows, part), 0) > 0) return "Full"
  for (const { partition, writes } of parts) writeAll(rows, partition, writes)
  setPartition(rows, batch.partition, { owner: before.owner, epoch: before.epoch, sequence: batch.sequence })
  return "Committed"
}

const epochsOf = (rows: Sections) => (partition: number): number => partitionOf(rows, partition).epoch

/** Returns how much a part of a batch adds to the keys and values of the tables that count for `Full`. */
const growthOf = (rows: Sections, { partition, writes }: ForeignWrites<Uint8Array>): number => {
  let bytes = 0
  for (const { key, table, value } of writes) {
    if (table === "answers" || table === "counters") continue
    const before = valueOf(rows, { table, partition, key })
    if (value !== undefined) bytes += key.length + value.length
    if (before !== undefined) bytes -= key.length + before.length
  }
  return bytes
}

const writeAll = (rows: Rows, partition: number, writes: ReadonlyArray<Write<Uint8Array>>): void => {
  for (const { key, table, value } of writes) rows.set(sectionOf(table, partition), key, value)
}

const sections = new Map(Object.keys(codes).map((table) => [table, new Array<string>()]))

export const sectionOf = (table: Table, partition: number): string =>
  sections.get(table)![partition] ??= `${codes[table]}${partition}/`

const partitionOf = (rows: Sections, partition: number): Partition => {
  const bytes = rows.get("P/", String(partition))
  if (bytes === undefined) return { epoch: 0, sequence: 0, owner: "" }
  const reader = new Reader(bytes)
  return { epoch: reader.varint(), sequence: reader.varint(), owner: reader.string() }
}

const scratch = new Writer()

const setPartition = (rows: Rows, partition: number, { epoch, owner, sequence }: Partition): void => {
  scratch.reset()
  scratch.varint(epoch)
  scratch.varint(sequence)
  scratch.string(owner)
  rows.set("P/", String(partition), scratch.finish())
}
