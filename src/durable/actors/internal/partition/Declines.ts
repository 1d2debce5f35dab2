/**
 * Why the owner of a partition has declined sends. The protocol gives a declined send no answer, and its sender repeats it.
 * So only this table can tell an operator why it waits.
 */
import { briefOf } from "../errors.js"

export interface Decline {
  readonly detail: string
  /** The monotonic times at which the send was first and last declined. */
  readonly firstAt: number
  readonly lastAt: number
}

export const maxDeclines = 1_000

export class Declines {
  /** A full table keeps the sends that have waited longest, because reports list those. */
  private readonly all = new Map<string, Decline>()

  get isFull(): boolean {
    return this.all.size >= maxDeclines
  }

  /** `id` is the name that `callIdOf` gives the send. */
  get(id: string): Decline | undefined {
    return this.all.get(id)
  }

  add(id: string, detail: string, now: number): void {
    const earlier = this.all.get(id)
    if (earlier === undefined && this.isFull) return
    this.all.set(id, { detail: briefOf(detail), firstAt: earlier?.firstAt ?? now, lastAt: now })
  }

  /** Forgets the sends that have not been declined since a time. They have been handled or discarded. */
  forgetBefore(time: number): void {
    for (const [id, { lastAt }] of this.all) if (lastAt < time) this.all.delete(id)
  }
}

/** The detail for a message that has overtaken an earlier one of its sender on the way. */
export const outOfTurn = "it came too early: an earlier message of its sender must be handled first"
