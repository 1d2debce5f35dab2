/** The latest events of one actor, as they were encoded. All its readers share them. */
import { type Events, lastOf } from "./types.js"

const maxBytes = 262_144
/** A reader takes this much at once, or one answer of the owner. */
const bytesAtOnce = 65_536

/** The bytes that the backlogs of a gateway may still take. */
export interface Room {
  bytes: number
}

interface Batch {
  /** The number of the event before it. It is below `after` where a restore has skipped numbers. */
  readonly previous: number
  readonly update: Events
  readonly bytes: number
}

export class Backlog {
  /** Each continues the one before it. */
  private readonly batches: Array<Batch> = []
  private bytes = 0

  constructor(private readonly room: Room) {}

  /** The last batch always stays, because the readers that keep up are about to take it. */
  add(previous: number, update: Events): void {
    const bytes = update.events.reduce((sum, json) => sum + json.length + 32, 128)
    this.batches.push({ previous, update, bytes })
    this.count(bytes)
    while (this.batches.length > 1 && (this.bytes > maxBytes || this.room.bytes < 0)) {
      this.count(-this.batches.shift()!.bytes)
    }
  }

  clear(): void {
    this.batches.length = 0
    this.count(-this.bytes)
  }

  private count(bytes: number): void {
    this.bytes += bytes
    this.room.bytes -= bytes
  }

  /** Returns the events that follow a number, or none if it does not have the next one. */
  after(number: number): ReadonlyArray<Events> {
    const { batches } = this
    const first = batches.findLastIndex(({ previous }) => previous <= number)
    if (first < 0) return []
    const { previous, update } = batches[first]!
    if (number > previous && (number < update.after || number >= lastOf(update))) return []
    const updates = [
      number === previous ? update : { ...update, after: number, events: update.events.slice(number - update.after) }
    ]
    let { bytes } = batches[first]!
    for (let i = first + 1; i < batches.length; i++) {
      bytes += batches[i]!.bytes
      if (bytes > bytesAtOnce) break
      updates.push(batches[i]!.update)
    }
    return updates
  }
}
