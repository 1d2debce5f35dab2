/**
 * Tells whether a host of Synod 0.4.0 has run since some moment, also if no later host was there to see it. Such a host gives
 * the calls of a job other keys, so a job must know whether one may have made an attempt.
 *
 * When all hosts are later ones, one of them writes a note into `members` whose name begins like that of a host's note. A host
 * of 0.4.0 takes it for a leftover, and deletes it before it serves a partition. A new tripwire gets another name.
 *
 * With another `prefix`, which only later versions spare, it does the same for the hosts before those versions.
 */
import { hash } from "../../../protocols/durable-actors/Placement.js"
import type { Write } from "../../../protocols/durable-actors/Rows.js"
import { tripwirePrefix } from "../rows/rowKeys.js"
import { counter, type Notes } from "./notes.js"

export class Tripwire {
  /** Hosts that start together may each write one. */
  private names: ReadonlyArray<string> = []
  private isDue = false
  private views = 0

  constructor(private readonly prefix = tripwirePrefix) {}

  /** The name of a tripwire that is in the store, if there is one. */
  get name(): string | undefined {
    return this.names[0]
  }

  /** True if no host of 0.4.0 has served since the tripwire with this name was written. */
  isIntact(name: string): boolean {
    return this.names.includes(name)
  }

  /** `isWanted` must be false while an earlier host runs. */
  observe(notes: Notes, isWanted: boolean): void {
    this.views++
    this.names = [...notes.keys()].filter((key) => key.startsWith(this.prefix))
      .map((key) => key.slice(this.prefix.length))
    this.isDue = this.names.length === 0 && isWanted
  }

  /** Returns what the host with this id adds to a round. */
  writes(id: string): ReadonlyArray<Write<Uint8Array>> {
    return this.isDue ? [counter(this.prefix + hash(id, this.views).toString(36), 1)] : []
  }
}
