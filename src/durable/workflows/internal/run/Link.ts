/** A run's connection to the actor of its execution. It writes entries in their order, and keeps the `History` up to date. */
import * as Effect from "effect/Effect"
import type { AnyRequest, Success, Tagged } from "../../../../actor/Actor.js"
import { type Entry, sizeOf } from "../execution/data.js"
import { End, type Page, Read, Write } from "../execution/declaration.js"
import { History } from "./History.js"

/** The actor, as a run reaches it. Its Effects outlast any failure of the store or the network. */
export interface Line {
  readonly ask: <Q extends Tagged & AnyRequest>(request: Q) => Effect.Effect<Success<Q>>
  /** Like `ask`, but it never calls. It gives undefined if the actor is at another node, or has not answered. */
  readonly askHere: <Q extends Tagged & AnyRequest>(request: Q) => Effect.Effect<Success<Q> | undefined>
  /** Waits until an entry from outside may have followed the event with this number. Returns a later number. */
  readonly awaitEntry: (event: number) => Effect.Effect<number>
  /** True if the actor is at this node, still follows this run, and has no more entries than these. */
  readonly isCurrent: (run: number, length: number) => boolean
  readonly maxValueBytes: number
}

interface Queued {
  readonly entry: Entry
  readonly onStored: (() => void) | undefined
}

const maxEntriesAtOnce = 256

export class Link {
  readonly history = new History()
  /** True if the actor may have entries that the history lacks. */
  isBehind = false
  /** True if another run has taken over. */
  isFenced = false
  /** The history has all entries that were there at the event with this number. */
  event = 0
  onEntry: (entry: Entry) => void = () => {}
  private readonly queue: Array<Queued> = []
  /** Entries that are not worth a write of their own. */
  private readonly deferred: Array<Entry> = []
  private writes = 0
  private isWriting = false
  /** Set while the body has a result that is not durable. These functions wait for that. */
  private afterAhead: Array<() => void> | undefined = undefined
  /** The number of entries that must be stored before an activity begins. */
  urgent = 0

  constructor(readonly line: Line, readonly run: number) {}

  get hasWrites(): boolean {
    return this.queue.length > 0
  }

  get queued(): number {
    return this.queue.length
  }

  add(entry: Entry, onStored?: () => void): void {
    for (const earlier of this.deferred.splice(0)) this.queue.push({ entry: earlier, onStored: undefined })
    this.queue.push({ entry, onStored })
  }

  get isAhead(): boolean {
    return this.afterAhead !== undefined
  }

  /** True if the history has all entries that the run has added, and all that the actor has. */
  get isCurrent(): boolean {
    return !this.hasWrites && !this.isWriting && this.line.isCurrent(this.run, this.history.length)
  }

  /** Adds the result of an activity, and gives it its turn at once. It requires `isCurrent`. */
  addAhead(entry: Entry): void {
    const waiting = this.afterAhead = new Array<() => void>()
    this.history.anticipate(entry)
    this.add(entry, () => {
      this.afterAhead = undefined
      for (const f of waiting) f()
    })
  }

  /** Calls a function as soon as each result that the body has got is durable. */
  whenDurable(f: () => void): void {
    if (this.afterAhead === undefined) f()
    else this.afterAhead.push(f)
  }

  addUrgent(entry: Entry): void {
    this.urgent++
    this.add(entry, () => this.urgent--)
  }

  /** Stores an entry with the next one that is added. */
  defer(entry: Entry): void {
    this.deferred.push(entry)
  }

  /** Queues the deferred entries as urgent ones. Returns false if there are none. */
  storeDeferred(): boolean {
    const last = this.deferred.pop()
    if (last !== undefined) this.addUrgent(last)
    return last !== undefined
  }

  private ingest(entries: ReadonlyArray<Entry>): void {
    for (const entry of entries) {
      this.history.add(entry)
      this.onEntry(entry)
    }
  }

  /** Takes a page, and reads all that follows it. */
  load({ entries, event, length }: Page): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.ingest(entries)
      if (this.history.length < length) return this.catchUp
      this.event = Math.max(this.event, event)
      return Effect.void
    })
  }

  readonly catchUp: Effect.Effect<void> = Effect.suspend(() => {
    this.isBehind = false
    return Effect.flatMap(this.line.ask(new Read({ from: this.history.length })), (page) => this.load(page))
  })

  /** Stores the first of the queued entries, as many as fit into one step. Without any it only marks the execution as active. */
  write(attempting: string, key: string | undefined): Effect.Effect<void> {
    const { history, line, queue, run } = this
    let bytes = 0
    const end = queue.findIndex(({ entry }, i) =>
      i > 0 && (i >= maxEntriesAtOnce || (bytes += 4 * sizeOf(entry)) + sizeOf(queue[0]!.entry) > line.maxValueBytes)
    )
    const batch = queue.splice(0, end < 0 ? queue.length : end)
    const entries = batch.map(({ entry }) => entry)
    const message = new Write({ run, number: ++this.writes, from: history.length, entries, attempting, key })
    this.isWriting = true
    return Effect.flatMap(line.ask(message), (answer) => {
      if (answer === null) return Effect.sync(() => void (this.isFenced = true))
      const { at = 0, event } = answer
      const stored = entries.map((entry) => ({ ...entry, at }))
      const page = { entries: stored, event, length: history.length + entries.length }
      return Effect.map(answer.isExact ? this.load(page) : this.catchUp, () => {
        this.isWriting = false
        for (const { onStored } of batch) onStored?.()
      })
    })
  }

  /** True if the queued entries fit into one step with this exit. */
  fitsWith(exit: string): boolean {
    const bytes = this.queue.reduce((sum, { entry }) => sum + sizeOf(entry), exit.length)
    return this.queue.length <= maxEntriesAtOnce && 4 * bytes <= this.line.maxValueBytes
  }

  /** Ends the execution, and stores the queued entries in the same step. Gives undefined if they need a write first. */
  end(
    fields: Omit<ConstructorParameters<typeof End>[0], "entries" | "run">
  ): Effect.Effect<boolean | null | undefined> {
    const { line, queue, run } = this
    if (queue.length === 0) return line.ask(new End({ ...fields, run }))
    const entries = queue.map(({ entry }) => entry)
    return Effect.map(line.askHere(new End({ ...fields, run, entries })), (isAccepted) => {
      const stored = isAccepted === true ? queue.splice(0, entries.length) : []
      for (const { onStored } of stored) onStored?.()
      return isAccepted
    })
  }
}
