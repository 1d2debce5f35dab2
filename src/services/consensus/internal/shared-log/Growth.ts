/**
 * Bounds a log whose leader holds its snapshots back (`SnapshotHold`). A node of the wider release then saves them, although
 * it does not lead. If none runs, the held nodes refuse commands at a limit.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Microtask from "../../../../fibers/Microtask.js"
import { LogRefused } from "../../SharedLogError.js"
import { schemasIn } from "../replica/divergence/messages.js"
import type { SchemaReader } from "../replica/upgrade/schemaReader.js"
import type { Appended, Log } from "./types.js"

const reviewMillis = 5_000

/** The entries after the snapshot at which another node saves, and at which commands are refused, in units of `snapshotEvery`. */
const overdue = 16
const limit = 256

export class Growth<S, C, R> {
  /** Set while the node appends nothing. */
  refusal: LogRefused | undefined
  /** The number of entries since the node has learned of the snapshot. Positions have gaps, so they cannot tell it. */
  private count = 0
  private snapshot = 0
  private through = 0

  constructor(
    private readonly log: Log,
    private readonly written: SchemaReader<S, C, R>,
    private readonly hold: { readonly problem: string | undefined },
    private readonly snapshotEvery: number
  ) {}

  onSnapshot(position: number): void {
    if (position > this.snapshot) this.count = 0
    this.snapshot = position
  }

  onEntry(position: number): void {
    if (position <= this.through) return
    this.through = position
    this.count++
  }

  /** If other entries lie before these, the node will read them all. */
  onAppended({ positions, previous = Infinity }: Appended): void {
    if (previous <= Math.max(this.through, this.snapshot)) positions.forEach((position) => this.onEntry(position))
  }

  /** `declarations` finds out what the other running nodes declare. */
  watch(
    declarations: Effect.Effect<ReadonlyArray<string>>,
    isNarrower: (text: string) => boolean
  ): Effect.Effect<never> {
    const { hold, log, snapshotEvery, written } = this
    const review = Effect.gen({ self: this }, function*() {
      if (!written.mayDrop || !written.isMixed || this.count < overdue * snapshotEvery) return undefined
      this.onSnapshot(Option.getOrUndefined(yield* log.snapshot.load)?.position ?? 0)
      if (this.count < overdue * snapshotEvery) return undefined
      const others = (yield* declarations).map(schemasIn)
      if (hold.problem === undefined) {
        // a long declaration is only a hash, so an unknown one may be of any release
        if (others.some((text) => !written.texts.includes(text) || isNarrower(text))) written.requestSnapshot()
        return undefined
      }
      if (this.count < limit * snapshotEvery || others.some((text) => written.lostInReplay(text).length > 0)) {
        return undefined
      }
      const detail =
        `the log has reached its limit of ${limit * snapshotEvery} entries after the snapshot (${limit} times ` +
        `\`snapshotEvery\`), so the node refuses commands. The cause is that ${hold.problem}`
      return new LogRefused({ engine: "The shared log", reason: "TooLarge", detail })
    })
    const update = Effect.map(review, (refusal) => void (this.refusal = refusal))
    return Microtask.forever(Effect.delay(Effect.ignore(update), reviewMillis))
  }
}
