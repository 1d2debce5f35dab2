/** The links of a faulty network: their current behaviour, and the random streams that decide it. */
import type { Choice } from "../../../core/Choice.js"
import { happens } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as Grudge from "../../Grudge.js"

/**
 * How long a message takes, in milliseconds. `exponential` uses a table of 16 quantiles, so that every JavaScript
 * engine gives the same results.
 *
 * @since 0.1.0
 * @category models
 */
export type Delay =
  | { readonly _tag: "Constant"; readonly millis: number }
  | { readonly _tag: "Uniform"; readonly min: number; readonly max: number }
  | { readonly _tag: "Exponential"; readonly min: number; readonly mean: number }
  | {
    readonly _tag: "LongTail"
    readonly min: number
    readonly typical: number
    readonly tail: number
    readonly probability: number
  }

/**
 * The faults of a link. Probabilities are in [0, 1], and default to 0.
 *
 * @since 0.1.0
 * @category models
 */
export interface LinkFaults {
  readonly loss?: number | undefined
  readonly duplication?: number | undefined
  /** The message is delayed by up to `within` milliseconds (default 50), and later ones may overtake it. */
  readonly reordering?: { readonly probability: number; readonly within?: number | undefined } | undefined
  /**
   * Bits of the encoded message change. With "checked" a checksum notices it, and the message is lost and counted. With
   * "unchecked" the message is delivered if it can still be decoded.
   */
  readonly corruption?: { readonly probability: number; readonly mode: "checked" | "unchecked" } | undefined
  readonly delay?: Delay | undefined
}

/**
 * The effects on messages since the layer was built.
 *
 * @since 0.1.0
 * @category models
 */
export interface FaultStats {
  readonly passed: number
  readonly lost: number
  readonly cut: number
  readonly duplicated: number
  readonly reordered: number
  readonly corrupted: number
  readonly delayed: number
  readonly overflowed: number
}

/** Quantiles of the exponential distribution in thousandths of its mean, at (i + 1/2) / 16. */
const exponential = [32, 98, 170, 247, 330, 421, 521, 633, 758, 901, 1_068, 1_269, 1_520, 1_856, 2_367, 3_466]

export class State {
  readonly isolated = new Set<NodeId>()
  readonly stats: { -readonly [K in keyof FaultStats]: number } = {
    passed: 0,
    lost: 0,
    cut: 0,
    duplicated: 0,
    reordered: 0,
    corrupted: 0,
    delayed: 0,
    overflowed: 0
  }
  private readonly links = new Map<string, Link>()

  constructor(private choice: Choice, public faults: LinkFaults, public grudge: Grudge.Grudge) {}

  isCut(from: NodeId, to: NodeId): boolean {
    return from !== to && (this.isolated.has(from) || this.isolated.has(to) || Grudge.cuts(this.grudge, to, from))
  }

  link(from: NodeId, to: NodeId): Link {
    const key = `${from}\n${to}`
    let link = this.links.get(key)
    if (link === undefined) {
      link = new Link(from, to, this.choice)
      this.links.set(key, link)
    }
    return link
  }

  /** Loses the delayed messages of every link that is cut now, so that they do not arrive after it has healed. */
  loseDelayed(): void {
    for (const link of this.links.values()) {
      if (link.delayed.size === 0 || !this.isCut(link.from, link.to)) continue
      this.stats.cut += link.delayed.size
      link.delayed.clear()
      link.lastDue = 0
    }
  }

  /** From the next message on, everything is drawn from this stream. */
  draw(choice: Choice): void {
    this.choice = choice
    for (const link of this.links.values()) link.draw(choice)
  }
}

export class Link {
  faults: LinkFaults | undefined
  /** The latest time at which an ordered message of this link is due. */
  lastDue = 0
  /** The deliveries of the messages that `FaultInjection` delays. One that is no longer in this set is lost. */
  readonly delayed = new Set<() => void>()
  private loss!: Choice
  private duplication!: Choice
  private reordering!: Choice
  private damage!: Choice
  private delay!: Choice

  constructor(readonly from: NodeId, readonly to: NodeId, choice: Choice) {
    this.draw(choice)
  }

  draw(choice: Choice): void {
    const own = choice.fork("net").fork(this.from).fork(this.to)
    this.loss = own.fork("loss")
    this.duplication = own.fork("duplication")
    this.reordering = own.fork("reordering")
    this.damage = own.fork("corruption")
    this.delay = own.fork("delay")
  }

  isLost(state: State): boolean {
    const lost = happens(this.loss, (this.faults ?? state.faults).loss, "lose")
    if (lost) state.stats.lost++
    return lost
  }

  copies(state: State): number {
    if (!happens(this.duplication, (this.faults ?? state.faults).duplication, "duplicate")) return 1
    state.stats.duplicated++
    return 2
  }

  corruption(state: State): "checked" | "unchecked" | undefined {
    const { corruption } = this.faults ?? state.faults
    return happens(this.damage, corruption?.probability, "corrupt") ? corruption?.mode : undefined
  }

  /** Flips one to three bits. */
  flip(bytes: Uint8Array): Uint8Array {
    for (let n = this.damage.below(3, "bits"); n >= 0 && bytes.length > 0; n--) {
      const bit = this.damage.below(bytes.length * 8, "bit")
      bytes[bit >> 3]! ^= 1 << (bit & 7)
    }
    return bytes
  }

  /**
   * The arrival time of a message that is sent at `now`. Messages arrive in order unless one is reordered. `millis`
   * replaces the drawn delay.
   */
  dueAt(state: State, now: number, millis?: number): number {
    const { delay, reordering } = this.faults ?? state.faults
    const due = now + (millis ?? (delay === undefined ? 0 : draw(this.delay, delay)))
    if (happens(this.reordering, reordering?.probability, "reorder")) {
      state.stats.reordered++
      return due + 1 + this.reordering.below(reordering?.within ?? 50, "hold")
    }
    this.lastDue = Math.max(due, this.lastDue)
    return this.lastDue
  }
}

/** Whether these faults depend on chance. */
export const isDrawn = ({ corruption, delay, duplication, loss, reordering }: LinkFaults): boolean =>
  [corruption?.probability, duplication, loss, reordering?.probability].some((probability) => (probability ?? 0) > 0) ||
  (delay !== undefined && delay._tag !== "Constant")

const between = (choice: Choice, min: number, max: number): number =>
  max <= min ? min : min + choice.below(Math.floor(max - min) + 1, "millis")

const draw = (choice: Choice, delay: Delay): number => {
  switch (delay._tag) {
    case "Constant":
      return delay.millis
    case "Uniform":
      return between(choice, delay.min, delay.max)
    case "Exponential":
      return delay.min + Math.round((delay.mean - delay.min) * exponential[choice.below(16, "quantile")]! / 1_000)
    case "LongTail":
      return happens(choice, delay.probability, "tail")
        ? between(choice, delay.typical, delay.tail)
        : between(choice, delay.min, delay.typical)
  }
}
