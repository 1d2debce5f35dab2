/** The limits on the entries of one actor. Its owner decides, and a gateway refuses in advance what cannot fit. */
import type { PresenceEntry } from "../rows/records.js"

export const maxEntries = 256

/** No user can fill a room alone. */
export const maxEntriesOfUser = 32

/** Entries with the same key count as one. Two gateways have such entries while a client moves between them. */
export const keyOf = ({ connection, user }: Pick<PresenceEntry, "connection" | "user">): string =>
  JSON.stringify([user, connection])

export class Crowd {
  private readonly keys = new Set<string>()
  private readonly counts = new Map<string, number>()

  /** Counts an entry that has its place already. */
  add(key: string, user: string): void {
    if (this.keys.has(key)) return
    this.keys.add(key)
    this.counts.set(user, (this.counts.get(user) ?? 0) + 1)
  }

  /** Counts an entry if it fits, and returns whether it does. */
  admit(key: string, user: string): boolean {
    const hasRoom = this.keys.size < maxEntries && (this.counts.get(user) ?? 0) < maxEntriesOfUser
    if (hasRoom) this.add(key, user)
    return this.keys.has(key)
  }
}
