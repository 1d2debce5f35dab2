/**
 * The size of a replica's encoded state, without encoding it: the size of the last image, and the growth by later
 * commands.
 *
 * The growth by a command is the result of `Definition.growth`, or the size of the command, which is too much if the
 * command replaces or removes something. Until the state reaches half of its limit, the larger of the two is used.
 * Then the state is measured once, and `growth` is used from there on. In Synod's own machines a command adds about its
 * size at most, so their `growth` is not called before that.
 * After any command the size may be too large. It is measured again when a command is refused, because no snapshot
 * follows a refusal.
 *
 * @internal
 */
import type { Limit } from "../limits.js"
import type { Machine } from "../machine.js"

/** The number of bytes that a command adds to the encoded state. `bytes` is the size of the command. */
export const growthOf = <S, C, R>({ growth }: Machine<S, C, R>, state: S, command: C, bytes: number): number => {
  if (growth === undefined) return bytes
  try {
    const added = growth(state, command)
    return Number.isFinite(added) ? added : bytes
  } catch {
    return bytes // `apply` may throw too, which is a result
  }
}

/** Whether a command may add much more than its size, and `growth` says how much. */
export const mayExpand = <S, C, R>({ growth, isGrowthVague, isInitialFixed }: Machine<S, C, R>): boolean =>
  growth !== undefined && isGrowthVague !== true && isInitialFixed !== true

export class StateSize {
  bytes = 0
  /** The size of all commands that were applied. */
  appliedBytes = 0
  /** The growth by all commands that were applied. */
  private grown = 0
  /** The part of `grown` that is the size of commands, and how much of it the last image covered. */
  private guessed = 0
  private guessedAtImage = 0
  /** Counts what may have made `bytes` too large, and how much of it the last image of the state alone covered. */
  private doubts = 0
  private doubtsAtImage = 0
  private isExact = false
  /** Counts images that replaced the state. */
  private lifetime = 0

  constructor(readonly limit: Limit) {}

  /** Starts with the state of a snapshot of this size, or with the initial state. */
  begin(length = 0): void {
    this.bytes = length
    this.guessedAtImage = this.guessed
    this.doubts++
    this.isExact = false
    this.lifetime++
  }

  /** A batch of this size is about to be applied to `state`. */
  applied<S, C, R>(machine: Machine<S, C, R>, state: S, commands: ReadonlyArray<C>, length: number): void {
    this.appliedBytes += length
    this.isExact ||= machine.growth !== undefined && machine.isGrowthVague !== true &&
      this.bytes + length > this.limit.bytes / 2
    let growth = 0
    if (this.isExact || mayExpand(machine)) {
      for (const command of commands) growth += growthOf(machine, state, command, Math.ceil(length / commands.length))
    }
    if (!this.isExact) this.guessed += growth = Math.max(growth, length)
    // `growth` is an estimate too: a command may remove more than it names, and two of a batch may add the same key
    this.doubts++
    this.grown += growth
    this.bytes = Math.max(0, this.bytes + growth)
  }

  /**
   * The current state will be encoded, alone or in a snapshot, which also contains recent results. Call the returned
   * function once with the size. Several images may be in progress.
   */
  due(content: "State" | "Snapshot"): (length: number) => void {
    const { doubts, grown, guessed, lifetime } = this
    return (length) => {
      if (lifetime !== this.lifetime) return
      this.bytes = Math.max(0, length + this.grown - grown)
      this.guessedAtImage = guessed
      if (content === "State") this.doubtsAtImage = doubts
      else this.doubts++
    }
  }

  /** Whether the state would exceed its limit. */
  isFullFor(growth: number): boolean {
    return growth > 0 && this.bytes + growth > this.limit.bytes
  }

  /** Whether the state may be smaller than its computed size. */
  get isGuessed(): boolean {
    return this.doubts > this.doubtsAtImage
  }

  /**
   * Whether an image is worth its cost: once if the size is exact afterwards, and otherwise after many commands near
   * the limit.
   */
  get isDoubtful(): boolean {
    const { bytes } = this.limit
    const guessed = this.guessed - this.guessedAtImage
    return this.isExact ? guessed > 0 : this.bytes > bytes * 0.75 && guessed > bytes / 16
  }
}
