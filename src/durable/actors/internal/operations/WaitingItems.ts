/**
 * The ready items of the queues, and the waiting tasks of each shard, which counts as a queue here. A queue without a worker sleeps, and its next owner would never load it. So the step that changes
 * its ready items also writes their number and their age into a note, which each owner of the partition has in memory.
 *
 * The note has only the time of the oldest item. After a move, all earlier items count as that old until they are taken.
 */
import type { Feature, Host, Partition } from "../Feature.js"
import { type Epoch, removal, type Row } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { type ActorRow, actorRow, backlogRow } from "../rows/records.js"
import { actorKey, hashed } from "../rows/rowKeys.js"
import type { BacklogSource, Waiting } from "../runtime/backlog.js"
import type { Draft, StepPart } from "../step/Draft.js"
import { readable } from "../stores/listings.js"

const notePrefix = "~backlog/"

/** The type of the actors of queues. Any other note belongs to a task. */
const queueType = "WorkflowQueue"

/** Returns the number of waiting items or tasks from the collections of an actor. Only a task has `parked`. */
export const waitingIn = (heads: ActorRow["collections"] = []): number =>
  heads.reduce((sum, { name, size }) => name === "ready" || name === "parked" ? sum + size : sum, 0)

/** What one step does to the ready items of its queue. Items are named by their positions. */
export interface ItemChanges {
  /** The name of the queue, as its users know it. */
  readonly name: string
  /** The number of ready items that the step has found. */
  readonly found: number
  readonly removed: ReadonlyArray<number>
  readonly added: ReadonlyArray<number>
  /** True if the program has asked for the wait, by a serial key or a `concurrency`. */
  readonly isIntended?: boolean
}

/** The ready items of one queue. Times are monotonic. */
interface Line {
  readonly kind: "queue" | "task"
  readonly name: string
  readonly count: number
  readonly isIntended: boolean
  /** The time of the oldest. */
  readonly since: number
  /** Since when each item is ready, the oldest first. It lacks those of earlier owners, which are older still. */
  readonly times: Map<number, number>
}

const kindOf = (type: string): Line["kind"] => type === queueType ? "queue" : "task"

const noteKeyOf = (key: string): string => notePrefix + hashed(key)

class ItemsPart implements StepPart {
  changes: ItemChanges = { name: "", found: 0, removed: [], added: [] }
  /** Set in the stage `write`. */
  private next: Line | undefined = undefined
  private now = 0

  constructor(private readonly draft: Draft, private readonly lines: Map<string, Line>) {}

  write(): void {
    const {
      changes: { added, found, isIntended = false, name, removed },
      draft: { actor: { epoch, id, key, type }, rows }
    } = this
    const { tasks, time } = epoch.env
    const line = this.lines.get(key)
    const count = found - removed.length + added.length
    if (count === 0) {
      if (line !== undefined) rows.push(removal("counters", noteKeyOf(key)))
      return
    }

    this.now = tasks.now()
    const since = (line && this.oldestLeftOf(line)) ?? this.now
    this.next = { kind: kindOf(type.name), name, count, isIntended, since, times: line?.times ?? new Map() }
    const note = { type: type.name, id, name, count, firstAt: time.now() - (this.now - since) }
    rows.push({ table: "counters", key: noteKeyOf(key), value: backlogRow.encode(note) })
  }

  private oldestLeftOf({ since, times }: Line): number | undefined {
    const { found, removed } = this.changes
    const inherited = found - times.size - removed.filter((position) => !times.has(position)).length
    if (inherited > 0) return since
    for (const [position, time] of times) if (!removed.includes(position)) return time
    return undefined
  }

  apply(): void {
    const { changes: { added, removed }, draft: { actor: { key } }, lines, next } = this
    if (next === undefined) {
      lines.delete(key)
      return
    }
    for (const position of removed) next.times.delete(position)
    for (const position of added) next.times.set(position, this.now)
    lines.set(key, next)
  }
}

export class WaitingItems implements Feature, BacklogSource {
  /** By the keys of the actors. A queue without ready items has no entry, and no note. */
  private readonly lines = new PerEpoch(() => new Map<string, Line>())

  constructor(private readonly host: Host) {}

  open({ epoch }: Partition): void {
    const { reads, store, tasks, time } = epoch.env
    const lines = this.lines.of(epoch)
    for (const [noteKey, value] of epoch.inheritance.notes) {
      const [note] = noteKey.startsWith(notePrefix) ? readable(() => backlogRow.decode(value)) : []
      if (note === undefined) continue
      const key = actorKey(note.type, note.id)
      const since = tasks.now() - Math.max(0, time.now() - note.firstAt)
      const kind = kindOf(note.type)
      // the next poll of a shard tells why its tasks wait
      const line = { kind, name: note.name, count: note.count, isIntended: kind === "task", since, times: new Map() }
      lines.set(key, line)
      reads.insist(epoch, store.get([{ table: "actors", partition: epoch.partition, key }]), ([row]) => {
        if (lines.get(key) === line) this.correct(epoch, key, line, row)
      })
    }
  }

  /** A stored note may be behind its queue. */
  private correct(epoch: Epoch, key: string, line: Line, row: Row["value"]): void {
    const lines = this.lines.of(epoch)
    const [heads] = readable(() => row && actorRow.decode(row).collections)
    const count = waitingIn(heads)
    if (count > 0) lines.set(key, { ...line, count })
    else {
      lines.delete(key)
      epoch.step({ writes: [removal("counters", noteKeyOf(key))] })
    }
  }

  /** Call it in each step of a queue. */
  record(draft: Draft, changes: ItemChanges): void {
    const { epoch, key } = draft.actor
    const line = this.lines.of(epoch).get(key)
    const isKnown = line === undefined
      ? changes.found === 0
      : changes.found === line.count && line.isIntended === (changes.isIntended ?? false)
    if (isKnown && changes.added.length + changes.removed.length === 0) return
    draft.part(this).changes = changes
  }

  onDelete(draft: Draft): void {
    if (this.lines.of(draft.actor.epoch).has(draft.actor.key)) draft.part(this)
  }

  newPart(draft: Draft): ItemsPart {
    return new ItemsPart(draft, this.lines.of(draft.actor.epoch))
  }

  get hasBacklog(): boolean {
    return this.host.partitions.values().some(({ epoch }) => this.lines.of(epoch).size > 0)
  }

  *backlog(): Iterable<Waiting> {
    for (const { epoch } of this.host.partitions.values()) {
      for (const [key, { count, isIntended, kind, name, since }] of this.lines.of(epoch)) {
        yield { kind, name, count, since, isIntended: isIntended || epoch.pauses.holdsJobsOf(key) }
      }
    }
  }
}
