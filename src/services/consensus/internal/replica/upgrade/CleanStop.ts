/**
 * Records in the journal that a node has stopped cleanly. A member receives entries until its last moment, so its log may go on
 * after its last snapshot. No caller of this node has seen their effects. An earlier release may therefore apply them, just as
 * it applies those that arrive after its start.
 *
 * The record is the first piece of a frame that has no further ones, so recovery skips it. It counts only while it
 * is the last one in the journal.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { cut } from "../../../../../node/internal/Fragments.js"
import type { Journal } from "../../../../../storage/Storage.js"

const pattern = /^stopped cleanly after (\d+) in version (\d+)( beside an earlier Synod)?$/
const longestRecord = 96

export interface Stop {
  /** The highest version of the machine in the release that has stopped. */
  readonly version: number
  /** True if PBFT stopped beside a member of 0.4.0 or earlier, whose batches have no tags (`SchemaTags.ts`). */
  readonly hadUntaggedMember: boolean
}

export class CleanStop {
  /** Set if the last run of this node has recorded its stop. */
  earlier: Stop | undefined
  /** The last index of the recovered log whose effects a caller of this node may have seen. */
  private seenEarlier = Infinity
  private record: string | undefined

  constructor(private readonly version: number) {}

  /** Reads the record of the last stop, and writes that of the next one before the journal closes. */
  open(journal: Journal): Effect.Effect<void, never, Scope.Scope> {
    return Effect.suspend(() => {
      const text = new TextDecoder().decode(journal.recovered.frames.at(-1)?.[1]?.subarray(0, longestRecord))
      const [, seen, version, beside] = pattern.exec(text) ?? []
      this.seenEarlier = Number(seen ?? Infinity)
      this.earlier = seen === undefined
        ? undefined
        : { version: Number(version), hadUntaggedMember: beside !== undefined }
      return Effect.addFinalizer(() => Effect.sync(() => this.write(journal)))
    })
  }

  /** Takes the last index of the recovered log. Returns the last one whose effects a caller may have seen. */
  recovered(last: number): number {
    return this.seenEarlier = Math.min(this.seenEarlier, last)
  }

  /** The node answers no further call, and its callers have seen nothing beyond this index since its start. */
  end(index: number): void {
    this.record = `stopped cleanly after ${Math.max(index, this.seenEarlier)} in version ${this.version}`
  }

  /** If the record is lost, the next start only takes the stop for a kill. */
  private write(journal: Journal): void {
    if (this.record === undefined) return
    const bytes = new TextEncoder().encode(`${this.record}.`)
    journal.unsafeAppend(cut(bytes, 0, bytes.length - 1), () => {})
  }
}
