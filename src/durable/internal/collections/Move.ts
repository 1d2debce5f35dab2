/**
 * The rows that a migration has moved out of a state. They stay in memory until a step stores that state.
 *
 * They may be larger than a step. So they are written before it, and count as garbage until that step removes the markers.
 */
import { overheadBytes } from "../../../protocols/durable-actors/Rows.js"
import { fitted } from "../rows/json.js"
import type { CollectionHead } from "../rows/records.js"
import { generationPrefix } from "../rows/rowKeys.js"
import type { Row } from "../runtime/Epoch.js"
import type { Entry } from "../schemas/ActorType.js"
import type { Subject } from "../steps/Subject.js"
import { markerOf } from "./Collector.js"
import { RowCodec } from "./RowCodec.js"

const bytesOf = ({ key, value }: Row): number => overheadBytes + key.length + value!.length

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
    this.bytes = this.rows.reduce((sum, row) => sum + bytesOf(row), 0)
  }

  /** Submits the rows. The next step of the epoch must be that of the actor. */
  submit(): void {
    const { epoch } = this.subject
    let [writes, bytes] = [[markerOf(this.head)], 0]
    for (const row of fitted(this.rows, epoch.env.settings.maxStepBytes)) {
      if (bytes + bytesOf(row) > epoch.env.settings.maxStepBytes / 4) {
        epoch.step({ writes, mayGrow: true })
        ;[writes, bytes] = [[], 0]
      }
      writes.push(row)
      bytes += bytesOf(row)
    }
    epoch.step({ writes, mayGrow: true })
  }
}
