/**
 * Counts the told messages that only a thread has, by their class: those of the actor to itself, those of its children,
 * and its stash. The memory is shared, so the proxy can report them as dead letters after the thread has died.
 */
import { tagOf } from "../../../network/codec/tree/Schemas.js"
import type { Definition, Tagged } from "../types.js"

export class Tally {
  private readonly places: ReadonlyMap<unknown, number>

  constructor(
    { messages }: Definition,
    readonly counts: Int32Array = new Int32Array(new SharedArrayBuffer(4 * messages.length))
  ) {
    this.places = new Map(messages.map((Class, place) => [tagOf(Class), place]))
  }

  /** Asks and the notes of the runtime have tags of their own, and do not count. */
  add(entry: Tagged | undefined, count: 1 | -1): void {
    const place = this.places.get(entry?._tag)
    if (place !== undefined) this.counts[place]! += count
  }

  /** One tag for each message. */
  *tags(): Iterable<unknown> {
    for (const [tag, place] of this.places) for (let left = this.counts[place]!; left > 0; left--) yield tag
  }
}
