/**
 * Carries the age of waiting jobs and executions from one owner of a partition to the next. Their rows have no time, so each
 * restart would otherwise make a backlog look new.
 *
 * The note has only the time of the oldest of each class. All that wait when the partition opens count as that old.
 */
import type { Epoch } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { waitsRow } from "../rows/records.js"
import { readable } from "../stores/listings.js"

const noteKey = "~waits"

/** A shorter wait is not stored, and a smaller change of one is not worth a write. */
const precisionMillis = 5_000

/** Work that begins to wait this soon after its partition has opened comes from the earlier owner. */
const openingMillis = 1_000

/** Since when the oldest work of each class has waited, on the monotonic clock. */
export type Ages = ReadonlyMap<string, number>

const inheritedAges = ({ env: { tasks, time }, inheritance }: Epoch): Ages => {
  const value = inheritance.notes.get(noteKey)
  const [note = []] = readable(() => value && waitsRow.decode(value))
  return new Map(note.map(({ firstAt, name }) => [name, tasks.now() - Math.max(0, time.now() - firstAt)]))
}

export class BacklogAges {
  private readonly books = new PerEpoch((epoch) => {
    const inherited = inheritedAges(epoch)
    return { inherited, stored: inherited }
  })

  hasNote(epoch: Epoch): boolean {
    return this.books.of(epoch).stored.size > 0
  }

  /** Returns the true beginning of a wait that this owner has seen since `since`. */
  beginningOf(epoch: Epoch, name: string, since: number): number {
    if (since > epoch.openedAt + openingMillis) return since
    return Math.min(since, this.books.of(epoch).inherited.get(name) ?? since)
  }

  /** Stores the ages of a partition if they differ from its note. */
  store(epoch: Epoch, ages: Ages): void {
    const book = this.books.of(epoch)
    const { shutdown, tasks, time } = epoch.env
    // a partition that is about to move takes its jobs out of their queues, although they still wait
    if (epoch.status !== "serving" || epoch.handover !== undefined || shutdown.holdsWork) return

    const now = tasks.now()
    const lasting = [...ages].filter(([, since]) => now - since >= precisionMillis)
    const isStored = ([name, since]: readonly [string, number]) =>
      Math.abs(since - (book.stored.get(name) ?? Infinity)) < precisionMillis
    if (lasting.length === book.stored.size && lasting.every(isStored)) return

    book.stored = new Map(lasting)
    const note = lasting.map(([name, since]) => ({ name, firstAt: time.now() - (now - since) }))
    const value = note.length === 0 ? undefined : waitsRow.encode(note)
    epoch.step({ writes: [{ table: "counters", key: noteKey, value }] })
  }
}
