/** The entries of an actor at one moment. Readers that keep up all need the same changes, and so share their text. */
import type { PresenceEntry } from "../../../actors/internal/rows/records.js"
import type { Entries } from "../feeds/types.js"

/** What a reader has been sent: the version of each key. It has no values, so a stalled reader holds little memory. */
export type Versions = ReadonlyMap<string, number>

export const nothing: Versions = new Map()

export class Listing {
  readonly versions: Versions
  private readonly changes = new WeakMap<Versions, Entries>()

  constructor(private readonly entries: ReadonlyMap<string, PresenceEntry>, readonly isComplete: boolean) {
    this.versions = new Map(Array.from(entries, ([key, { version }]) => [key, version]))
  }

  equals({ isComplete, versions }: Listing): boolean {
    return isComplete === this.isComplete && versions.size === this.versions.size &&
      [...versions].every(([key, version]) => this.versions.get(key) === version)
  }

  changesSince(sent: Versions): Entries {
    return this.changes.getOrInsertComputed(sent, () => {
      const changed = [...this.entries].filter(([key, { version }]) => sent.get(key) !== version)
      return {
        _tag: "Entries",
        changed: changed.map(([, { connection, json, user }]) => ({ user, connection, json })),
        removed: [...sent.keys()].filter((key) => !this.entries.has(key)),
        isComplete: this.isComplete
      }
    })
  }
}
