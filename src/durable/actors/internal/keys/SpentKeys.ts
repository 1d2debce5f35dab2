/**
 * The derived keys of steps and jobs that are committed, and so cannot run again. A former owner may still make their
 * calls until those time out, so the keys wait here before their owners are told to delete them. If this node ends first,
 * or a message is lost, they expire like other keys.
 */
import { Ring } from "../../../../actor/internal/Ring.js"
import type { Caller } from "../calls/Caller.js"
import type { Environment } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import { jobLeaseMillis } from "../step/gate.js"
import type { Origin } from "../step/Origin.js"
import { namesOfDerived } from "./rowNames.js"

const maxKeys = 500_000
/** Keys with a longer timeout would hold back those behind them. */
const maxTimeoutMillis = 600_000
/** Minimum time for a message that is on its way. */
const marginMillis = 60_000

export class SpentKeys {
  private readonly waiting = new Ring<{ readonly at: number; readonly partition: number; readonly hash: string }>()

  constructor(private readonly env: Environment, private readonly caller: Caller) {}

  /** `timeout` is the time for which a caller may still repeat the message of the step. */
  add({ keys, longestTimeout, minKeyLifetime }: Origin, timeout: number): void {
    const { settings: { keyLifetime, sessionLifetime }, tasks } = this.env
    const extra = longestTimeout + timeout + jobLeaseMillis
    const delay = Math.max(marginMillis, sessionLifetime) + extra
    if (extra > maxTimeoutMillis || 2 * delay > Math.max(keyLifetime, minKeyLifetime)) return
    const at = tasks.now() + delay
    for (const { callee: { key, partition }, text } of keys) {
      if (this.waiting.length < maxKeys) this.waiting.push({ at, partition, hash: namesOfDerived(key, text).long })
    }
  }

  /** Sends the keys whose time has come. Returns the time until the next one's. */
  tick(): number {
    const { env: { settings: { maxStepBytes, timeout }, tasks }, waiting } = this
    const now = tasks.now()
    const due = new Map<number, Array<string>>()
    const most = Math.min(256, maxStepBytes / 64)
    while ((waiting.peek()?.at ?? Infinity) <= now) {
      const { hash, partition } = waiting.shift()!
      if (due.getOrInsert(partition, []).push(hash) >= most) break
    }
    for (const [partition, rows] of due) {
      tasks.run(this.caller.call({ partition, body: records.body.encode({ _tag: "Forget", rows }), timeout }))
    }
    return (waiting.peek()?.at ?? Infinity) - now
  }
}
