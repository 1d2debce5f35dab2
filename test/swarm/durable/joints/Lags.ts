/**
 * The delays that the joints add to the shared store. Reads overtake each other and the commits, but no call is so slow that
 * its host counts as lost.
 */
import * as Effect from "effect/Effect"
import { together } from "../../workloads/callers.js"
import type { Stage } from "../Setting.js"
import type { Lag } from "../SharedStore.js"
import type { History } from "./History.js"

/** A slow commit takes at least this time. */
export const slowCommitMillis = 60

export class Lags {
  /** For each task that slows the commits down now, their longest time. */
  private readonly slowdowns: Array<number> = []
  /** The probability of a slow read at other times. */
  private readonly tail: number
  private heldMillis = 0
  /** The number of tasks that make each read slow now. */
  private slowReaders = 0

  constructor(private readonly stage: Stage, private readonly history: History) {
    this.tail = stage.draws.pick([0, 0.1, 0.3])
  }

  readonly of: Lag = (kind) => {
    const { heldMillis, slowdowns, stage: { draws } } = this
    const half = () => draws.between(slowCommitMillis, Math.max(...slowdowns)) >> 1
    if (kind === "commit") return slowdowns.length > 0 ? [half(), half()] : [0, 0]
    this.heldMillis = 0
    if (heldMillis > 0) return [0, heldMillis]
    if (this.slowReaders > 0) return [draws.between(slowCommitMillis >> 1, slowCommitMillis), 0]
    if (!draws.chance(slowdowns.length > 0 ? 0.4 : this.tail)) return [0, 0]
    const millis = draws.size(10, 2 * slowCommitMillis)
    return draws.chance(0.3) ? [millis, 0] : [0, millis]
  }

  /** Lets the store answer the next read at once, and delays that answer on its way back. */
  holdNextRead(millis: number): void {
    this.heldMillis = millis
  }

  /** Makes each read of the store slow during a look, and starts a write that is likely to commit between two of these reads. */
  race(look: Effect.Effect<unknown>, write: Effect.Effect<unknown>): Effect.Effect<unknown> {
    return Effect.suspend(() => {
      const { draws } = this.stage
      const end = Effect.delay(Effect.sync(() => this.slowReaders--), 4 * slowCommitMillis)
      this.slowReaders++
      return together([look, Effect.delay(write, draws.between(slowCommitMillis >> 1, 2 * slowCommitMillis)), end])
    })
  }

  /** Lets commits take up to this time while an effect runs. */
  slowly(millis: number, effect: Effect.Effect<unknown>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const end = this.history.open("slow commit")
      this.slowdowns.push(millis)
      yield* effect
      this.slowdowns.splice(this.slowdowns.indexOf(millis), 1)
      end()
    })
  }
}
