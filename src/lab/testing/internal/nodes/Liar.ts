/**
 * The lies of one node. They act on encoded frames, so they work for any protocol, and cannot sign anything. Each lie is
 * a choice whose outcome 0 is the truth, so that reducing a schedule removes the lies that do not matter.
 */
import type { Choice } from "../../../../core/Choice.js"
import type { Timers } from "../Timers.js"
import type { Lie } from "./types.js"

export const lies: ReadonlyArray<Lie> = ["silent", "garble", "replay"]

/** A silent node draws one of this many outcomes for a frame. Only a reduced schedule has the 0 that lets it pass. */
const silences = 2 ** 30

/** How many changes of a frame are tried, to find one that still decodes. */
const maxAttempts = 8

/** A replay waits for up to 2 to the power of this number of milliseconds, which is about half a minute. */
const maxDelayBits = 15

/** The limits of the replays that wait. A frame that exceeds them is not replayed. */
const maxReplays = 1_024
const maxReplayBytes = 16 * 1024 * 1024

export class Liar {
  /** An object for each call of `begin`, because the test and a nemesis may begin the same lie. */
  private readonly active = new Set<{ readonly lie: Lie }>()
  private replays = 0
  private replayBytes = 0

  constructor(private readonly choice: Choice, private readonly timers: Timers) {}

  get isLying(): boolean {
    return this.active.size > 0
  }

  /** Begins a lie, and returns a function that ends it. That returns false if the lie has already ended. */
  begin(lie: Lie): () => boolean {
    const entry = { lie }
    this.active.add(entry)
    return () => this.active.delete(entry)
  }

  endAll(): void {
    this.active.clear()
  }

  /** Decides whether the next frame is withheld. */
  withholds(): boolean {
    return this.has("silent") && this.choice.fork("silent").below(silences, "withhold") > 0
  }

  /** Returns a changed copy of every second frame on average, and undefined for the others. */
  garble(frame: Uint8Array, decodes: (frame: Uint8Array) => boolean): Uint8Array | undefined {
    if (!this.has("garble") || frame.length === 0) return undefined
    const choice = this.choice.fork("garble")
    const outcome = choice.below(16, "garble")
    if (outcome < 8) return undefined

    // one garbled frame in eight is left to chance, so that receivers also meet some that they cannot decode
    const attempts = outcome === 15 ? 1 : maxAttempts
    let garbled = withChangedByte(frame, choice)
    for (let n = 1; n < attempts && !decodes(garbled); n++) garbled = withChangedByte(frame, choice)
    return garbled
  }

  /** Later calls `send` for every second frame on average, if the node then still replays. `send` draws the receiver. */
  replay(frame: Uint8Array, send: (choice: Choice) => void): void {
    if (!this.has("replay") || this.replays >= maxReplays || this.replayBytes + frame.length > maxReplayBytes) return
    const choice = this.choice.fork("replay")
    if (choice.below(2, "replay") === 0) return

    // each order of magnitude is equally likely
    const millis = 1 + choice.below(2 ** (1 + choice.below(maxDelayBits, "magnitude")), "millis")
    this.replays++
    this.replayBytes += frame.length
    this.timers.after(millis, () => {
      this.replays--
      this.replayBytes -= frame.length
      if (this.has("replay")) send(choice)
    })
  }

  private has(lie: Lie): boolean {
    for (const entry of this.active) if (entry.lie === lie) return true
    return false
  }
}

/** Most changes are in the low bits, where they turn a number, a flag or a character into another valid one. */
const masks = [1, 1, 1, 2, 2, 3, 4, 8, 16, 32, 64, 128]

const withChangedByte = (frame: Uint8Array, choice: Choice): Uint8Array => {
  const copy = Uint8Array.from(frame)
  copy[choice.below(copy.length, "byte")]! ^= masks[choice.below(masks.length, "bits")]!
  return copy
}
