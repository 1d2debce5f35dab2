/**
 * Warnings about the values of a machine, on their way to the log of a replica. They arise in codecs, which know no
 * replica. So every replica of the machine in this process receives them.
 *
 * @internal
 */
import type { Warn } from "../../../../../network/codec/conformance/Walk.js"

/** Copies of a machine with other codecs have the same `apply`. */
interface Machine {
  readonly apply: object
}

/** Maximum number of warnings of a replica. Each has another reason. */
const maxWarnings = 32

const followers = new WeakMap<object, Set<WeakRef<Warnings>>>()

export class Warnings {
  private readonly reasons = new Set<string>()
  private waiting: Array<string> = []

  follow({ apply }: Machine): void {
    const others = [...followers.get(apply) ?? []].filter((one) => one.deref() !== undefined)
    followers.set(apply, new Set([...others, new WeakRef(this)]))
  }

  add(reason: string, place: () => string): void {
    if (this.reasons.has(reason) || this.reasons.size >= maxWarnings) return
    this.reasons.add(reason)
    this.waiting.push(`${place()}: ${reason}`)
  }

  /** Passes on the warnings that were added since the last call. */
  drain(warn: (text: string) => void): void {
    if (this.waiting.length === 0) return
    for (const text of this.waiting) warn(text)
    this.waiting = []
  }
}

export const warningOf = ({ apply }: Machine): Warn => (reason, place) => {
  for (const one of followers.get(apply) ?? []) one.deref()?.add(reason, place)
}
