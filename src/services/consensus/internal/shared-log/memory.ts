/**
 * One log of `MemoryLog`, the shared log in memory.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Choice } from "../../../../core/Choice.js"
import { LogCompacted, LogRefused, LogWentBack } from "../../SharedLogError.js"
import type { Appended, Entry, Limits, Page } from "./types.js"

interface Saved {
  readonly position: number
  readonly pieces: ReadonlyArray<Uint8Array>
}

interface Lease {
  readonly term: number
  readonly candidate: string
  readonly until: number
}

export class Ledger {
  readonly listeners = new Set<(position: number) => void>()
  snapshot: Saved | undefined
  private entries: ReadonlyArray<Entry> = []
  /** The positions to which the log went back. */
  private readonly losses: Array<number> = []
  private floor = 0
  private head = 0
  private term = 0
  private lease: Lease | undefined

  constructor(
    private readonly name: string,
    private readonly limits: Limits,
    private readonly choice: Choice,
    private readonly step: number
  ) {}

  /** The log as one client sees it, who remembers the last entry that it saw. */
  reader() {
    let seen = 0
    /** The number of losses before this client saw that position. */
    let known = 0
    const check = (): Effect.Effect<void, LogWentBack> =>
      this.losses.some((position, i) => i >= known && position < seen)
        ? Effect.fail(new LogWentBack({ log: this.name, seen, head: this.head < seen ? this.head : undefined }))
        : Effect.void
    const saw = (position: number): void => {
      seen = Math.max(seen, position)
      known = this.losses.length
    }
    return {
      append: (data: ReadonlyArray<Uint8Array>): Effect.Effect<Appended, LogRefused | LogWentBack> =>
        Effect.andThen(
          check(),
          Effect.suspend(() => {
            const bytes = data.reduce((sum, { length }) => sum + length, 0)
            if (data.length === 0) return Effect.die(new Error("an append needs at least one entry"))
            if (data.length > this.limits.appendEntries || bytes > this.limits.appendBytes) {
              return refuse("TooLarge", `${data.length} entries with ${bytes} bytes`)
            }
            const previous = this.head
            const added = data.map((one) => ({ position: this.next(), data: one }))
            this.entries = [...this.entries, ...added]
            saw(this.head)
            for (const listener of this.listeners) listener(this.head)
            return Effect.succeed({ positions: added.map(({ position }) => position), previous })
          })
        ),
      save: (saved: Saved): Effect.Effect<void, LogRefused | LogWentBack> => Effect.andThen(check(), this.save(saved)),
      head: (): Effect.Effect<number, LogWentBack> => Effect.map(check(), () => this.head),
      read: (after: number, limit: number): Effect.Effect<Page, LogCompacted | LogWentBack> =>
        Effect.andThen(
          check(),
          Effect.suspend(() => {
            if (after < this.floor) return Effect.fail(new LogCompacted({ log: this.name, floor: this.floor }))
            const from = this.entries.findIndex(({ position }) => position > after)
            const entries = from < 0 ? [] : this.entries.slice(from, from + limit)
            const isAll = from < 0 || from + limit >= this.entries.length
            saw(entries.at(-1)?.position ?? (after === this.head ? after : 0))
            return Effect.succeed({ entries, through: isAll ? Math.max(after, this.head) : entries.at(-1)!.position })
          })
        )
    }
  }

  private next(): number {
    this.head += 1 + this.choice.below(this.step, "gap")
    return this.head
  }

  private save(saved: Saved): Effect.Effect<void, LogRefused> {
    return Effect.suspend(() => {
      if (saved.pieces.some(({ length }) => length > this.limits.pieceBytes)) return refuse("TooLarge", "a piece")
      if (saved.position > (this.snapshot?.position ?? -1)) this.snapshot = saved
      return Effect.void
    })
  }

  compact(through: number): Effect.Effect<void, LogRefused> {
    return Effect.suspend(() => {
      const covered = this.snapshot?.position ?? 0
      if (through > covered) return refuse("NotCovered", `the newest snapshot is at ${covered}, not at ${through}`)
      this.floor = Math.max(this.floor, through)
      this.entries = this.entries.filter(({ position }) => position > this.floor)
      return Effect.void
    })
  }

  acquire(candidate: string, now: number, millis: number): number | undefined {
    if (this.lease !== undefined && this.lease.until > now) return undefined
    this.lease = { term: ++this.term, candidate, until: now + millis }
    return this.term
  }

  renew(term: number, now: number, millis: number): boolean {
    if (this.lease?.term !== term) return false
    this.lease = { ...this.lease, until: now + millis }
    return true
  }

  release(term: number): void {
    if (this.lease?.term === term) this.lease = undefined
  }

  goBack(position: number): void {
    this.entries = this.entries.filter((entry) => entry.position <= position)
    this.head = Math.min(this.head, position)
    this.floor = Math.min(this.floor, position)
    this.losses.push(position)
    if (this.snapshot !== undefined && this.snapshot.position > position) this.snapshot = undefined
  }
}

const refuse = (reason: LogRefused["reason"], detail: string) =>
  Effect.fail(new LogRefused({ engine: "the memory log", reason, detail }))
