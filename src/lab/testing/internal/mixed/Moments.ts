/**
 * The moments at which a nemesis can aim a fault: a node has received or sent a message, an actor of it has handled one,
 * or it has written to its disk. Many bugs need a crash within a few milliseconds of these, which a clock rarely hits.
 */
import type { Choice } from "../../../../core/Choice.js"
import type { Timers } from "../Timers.js"

const kinds = ["handle", "receive", "send", "write"] as const

export type Moment = typeof kinds[number]

/** The parts of a simulation that it uses. */
export interface Host {
  readonly timers: Timers
  /** Runs a function as code of the test, before the next turn. */
  readonly interject: (run: () => void) => void
}

/** Moments come in bursts. A fault lets fewer than one of these numbers pass, so that it also hits the later ones. */
const skips = [1, 1, 4, 16]

/** Half of the faults follow their moment after up to this many milliseconds, while a sync or an answer is under way. */
const maxLagMillis = 4

export class Moments {
  private readonly listeners = new Set<(kind: Moment, node: string) => void>()
  /** The nodes that have had each kind. A node may have no actors, or no disk, and no fault should wait for those. */
  private readonly seen: Record<Moment, Set<string>> = {
    handle: new Set(),
    receive: new Set(),
    send: new Set(),
    write: new Set()
  }

  constructor(private readonly host: Host) {}

  get now(): number {
    return this.host.timers.now
  }

  add(kind: Moment, node: string): void {
    this.seen[kind].add(node)
    if (this.listeners.size > 0) this.listeners.forEach((listener) => listener(kind, node))
  }

  /**
   * Calls `strike` with the node right after a moment that `choice` picks, or without a node if none comes within
   * `millis`. Returns a function that cancels it.
   */
  aim(
    choice: Choice,
    millis: number,
    nodes: ReadonlyArray<string>,
    strike: (node: string | undefined) => void
  ): () => void {
    const { timers } = this.host
    const likely = kinds.filter((kind) => nodes.some((node) => this.seen[kind].has(node)))
    const wanted = likely[choice.below(likely.length, "moment")] ?? "receive"
    const lag = Math.max(0, choice.below(2 * maxLagMillis, "lag") - maxLagMillis + 1)
    let left = choice.below(skips[choice.below(skips.length, "scale")]!, "skip")
    let isOpen = true

    const cancel = () => {
      isOpen = false
      deadline.cancel()
      this.listeners.delete(listener)
    }
    const end = (node: string | undefined) => {
      if (!isOpen) return
      cancel()
      strike(node)
    }
    const listener = (kind: Moment, node: string) => {
      if (kind !== wanted || !nodes.includes(node) || left-- !== 0) return
      if (lag === 0) this.host.interject(() => end(node))
      else timers.after(lag, () => end(node))
    }

    const deadline = timers.after(millis, () => end(undefined))
    this.listeners.add(listener)
    return cancel
  }
}
