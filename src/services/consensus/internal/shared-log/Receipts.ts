/**
 * Protects the fields that this release has and a narrower one lacks. Its `apply` may store something in them for any command,
 * and a snapshot of the narrower release would erase that.
 *
 * Invariant: once a node has executed a command, no narrower release publishes the first snapshot that contains it. It
 * publishes a later one only if it can read the values that the command has left, or an operator accepts the loss.
 *
 * ```
 * before a save (`SnapshotHold`):   announce its position,   then read the receipts
 * before a command is executed:     write a receipt,         then read the announcements
 * ```
 * Each side writes before it reads, and the engine is linearizable, so at least one sees the other. A command that this
 * release has proposed counts as a receipt for the log up to it.
 *
 * - A node that sees a receipt saves nothing.
 * - A node that sees an announcement executes nothing up to that position, and continues from the snapshot. The announcer may
 *   be dead or only slow, so the node saves a snapshot at the same position itself. The engine keeps the first of the two.
 *
 * No step depends on time or on which nodes run, and a node that stops follows the same rules.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Semaphore from "effect/Semaphore"
import { isUndeclared } from "../../../../network/codec/translation/edits.js"
import * as Durations from "../../../../time/Durations.js"
import * as Standstill from "../../../../time/Standstill.js"
import { LogCompacted, LogUnavailable } from "../../SharedLogError.js"
import { cached } from "../replica/upgrade/cached.js"
import { parse, partOf } from "../replica/upgrade/descriptions.js"
import { findingsBetween } from "../replica/upgrade/edits.js"
import type { SchemaReader } from "../replica/upgrade/schemaReader.js"
import type { Announcements } from "./Announcements.js"
import type { Entries } from "./entries.js"
import { imageAt } from "./replay.js"
import type { SnapshotHold } from "./SnapshotHold.js"
import type { Log } from "./types.js"

/** How long a stop waits for the snapshot that covers its receipts. */
const stopMillis = 10_000

/** The fields that the state of one release has, and the state of another lacks. */
const furtherFields = (text: string, otherText: string) => {
  const other = parse(otherText)
  const version = other.migrations.at(-1)?.[0] ?? other.minVersion
  const [own, theirs] = [partOf(parse(text), version), partOf(other, version)]
  return own === null || theirs === null
    ? []
    : findingsBetween(own, theirs).filter(({ change }) => change === "skipped")
}

export class Receipts<S, C, R> {
  /** The last position for which this node has written a receipt, and the last for which it has tried to. */
  private covered = 0
  private attempted = 0
  /** Whether the node has read the announcements since it has loaded a snapshot. */
  private hasChecked = false
  private readonly further = new Map<string, ReturnType<typeof furtherFields>>()
  /** The protocol repeats a read that takes long, which must not begin a second replay. */
  private readonly replays = Semaphore.makeUnsafe(1)

  constructor(
    private readonly log: Log,
    private readonly entries: Entries<S, C, R>,
    private readonly written: SchemaReader<S, C, R>,
    private readonly hold: SnapshotHold<S, C, R>,
    private readonly announcements: Announcements
  ) {}

  /** A later release that declares the removal of the fields is meant to erase them, so it does not count. */
  readonly isNarrower = (text: string): boolean => {
    const { written } = this
    if (!written.mayDrop || text === written.text) return false
    const fields = cached(this.further, text, () => furtherFields(written.text, text))
    return fields.some(isUndeclared) || (fields.length > 0 && written.cameAfter(text))
  }

  onLoad(): void {
    this.hasChecked = false
  }

  /**
   * Ends when the node may execute the entries that it has read after a position. Fails with `LogCompacted` if it must load
   * the snapshot instead. `onReceipt` gets the position that a stop must reach.
   */
  cover(after: number, onReceipt: (position: number) => void) {
    let last = 0
    for (const [text, position] of this.entries.lastCommands) {
      if (position > last && this.isNarrower(text)) last = position
    }
    if (last <= after && this.hasChecked) return Effect.void
    return Effect.gen({ self: this }, function*() {
      if (last > after) {
        onReceipt(last)
        yield* this.write(last)
      }
      const floor = last > after || this.written.texts.some(this.isNarrower) ? yield* this.decide(after) : after
      if (floor > after) return yield* new LogCompacted({ log: this.log.name, floor })
      this.hasChecked = true
    })
  }

  /** Runs when the node has stopped. A receipt beyond its last snapshot would hold the others although it was not killed. */
  readonly finish: Effect.Effect<void> = Effect.suspend(() => {
    if (this.attempted === 0) return Effect.void
    const save = Effect.gen({ self: this }, function*() {
      const saved = yield* this.saved()
      if (saved >= this.attempted) return
      yield* this.write(this.attempted)
      yield* this.decide(saved)
      // the other nodes may still outvote this release. Without their decision the stop is like a kill
      for (let tries = 0; tries < 4 && !(yield* this.saveAt(this.attempted, true)); tries++) yield* Durations.sleep(500)
    })
    return Effect.asVoid(Effect.uninterruptible(Effect.raceFirst(Effect.exit(save), Standstill.deadline(stopMillis))))
  })

  private write(position: number) {
    if (position <= Math.max(this.covered, this.entries.lastOwnCommand)) return Effect.void
    this.attempted = Math.max(this.attempted, position)
    return Effect.map(this.log.append([this.entries.receipt(position)]), () => {
      this.covered = Math.max(this.covered, position)
    })
  }

  private saved() {
    return Effect.map(this.log.snapshot.load, (found) => Option.getOrUndefined(found)?.position ?? 0)
  }

  /** Returns the last position that a narrower release has announced, once a snapshot covers it, or else `after`. */
  private decide(after: number) {
    return Effect.gen({ self: this }, function*() {
      for (let covered = 0;;) {
        const position = yield* this.announcements.highest(this.isNarrower)
        // an announcement beyond the end is left from entries that the engine has lost
        if (position <= after || position > (yield* this.log.head)) return after
        if (position <= (yield* this.saved())) return position
        if (position <= covered) return yield* Effect.as(this.saveAt(position), position)
        // The replay executes commands too, so it needs a receipt first. That also ends further announcements.
        yield* this.write(covered = position)
      }
    })
  }

  /** Returns false if it has left the snapshot for later. An announcer has waited for the outcomes, if its release has any. */
  private saveAt(position: number, needsOutcomes = false) {
    const { entries, hold, log, written } = this
    return this.replays.withPermits(1)(Effect.gen(function*() {
      const image = yield* imageAt(log, entries, written, position)
      if (image === undefined) return true
      if (needsOutcomes && !image.isDecided) return false
      // a third release may have fields that this one lacks
      if (!(yield* hold.allowsSave(position, []))) {
        const detail = hold.problem ?? `the snapshot at position ${position} is not saved yet`
        return yield* new LogUnavailable({ engine: "The shared log", detail })
      }
      yield* log.snapshot.save(entries.snapshot(position, image.data, log.limits.pieceBytes))
      return true
    }))
  }
}
