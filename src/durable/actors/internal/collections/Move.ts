/**
 * The rows that a migration has moved out of a state. They stay in memory until a step stores that state.
 *
 * They may be larger than a step. So they are written before it, and count as garbage until that step removes the markers.
 */
import { type Row, sizeOfRow } from "../partition/Epoch.js"
import { fitted } from "../partition/json.js"
import type { CollectionHead } from "../rows/records.js"
import { generationPrefix } from "../rows/rowKeys.js"
import type { Entry } from "../schemas/ActorType.js"
import type { Subject } from "../step/Subject.js"
import { markerOf } from "./Collector.js"
import { RowCodec } from "./RowCodec.js"

export class Move {
  readonly head: CollectionHead
  readonly rows: ReadonlyArray<Row>
  readonly bytes: number

  /** Throws if an entry cannot be stored. */
  constructor(private readonly subject: Subject, name: string, entries: ReadonlyArray<Entry>) {
    const codec = new RowCodec(subject, name)
    const generation = subject.epoch.unique()
    let last = ""
    this.rows = entries.map((entry) => {
      const { change, sortKey } = codec.write(generation, entry)
      if (sortKey > last) last = sortKey
      return { table: "actors", key: generationPrefix(generation) + sortKey, value: change(null) }
    })
    this.head = { name, generation, size: entries.length, last, format: subject.type.format }
    this.bytes = this.rows.reduce((sum, row) => sum + sizeOfRow(row), 0)
  }

  /** Returns the rows in portions that each fit into a step. The first has the marker. */
  batches(): ReadonlyArray<ReadonlyArray<Row>> {
    const { maxStepBytes } = this.subject.epoch.env.settings
    const batches = [[markerOf(this.head)]]
    let bytes = 0
    for (const row of fitted(this.rows, maxStepBytes)) {
      if (bytes + sizeOfRow(row) > maxStepBytes / 4) {
        batches.push([])
        bytes = 0
      }
      batches.at(-1)!.push(row)
      bytes += sizeOfRow(row)
    }
    return batches
  }
}
