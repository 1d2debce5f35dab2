/** The counters of a network, and its log, with one line for each peer and reason. */
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { makeStopwatch } from "../../../time/Durations.js"
import type { DropReason, NetworkStats } from "../types.js"

/** Maximum number of peers in the log. Unknown peers must not fill the memory. */
const maxLogged = 1_024

/**
 * Messages for a channel without an endpoint are logged only after this many, and after this time. A node joins and
 * leaves its channels one after the other while its peers send, and may read a long journal in between.
 */
const [startingMessages, startingMillis] = [100, 30_000]

const longestDetail = 1_000

export class Ledger {
  sent = 0
  received = 0
  bytesSent = 0
  bytesReceived = 0
  connections = 0
  private readonly dropped: { [reason in DropReason]?: number } = {}
  private readonly logged = new Set<string>()
  /** For each channel without an endpoint, when its first message arrived. */
  private readonly unknownSince = new Map<string, number>()

  constructor(private readonly runtime: Context.Context<never>, private readonly now: () => number) {}

  drop(reason: DropReason): void {
    this.dropped[reason] = (this.dropped[reason] ?? 0) + 1
  }

  /** Counts a refusal, and logs the first of its kind. */
  refuse(peer: string, reason: DropReason, detail = ""): void {
    this.drop(reason)
    this.warn(peer, reason, detail, `${peer} ${reason}`)
  }

  /** Counts a message for a channel without an endpoint, and logs it if such messages continue. */
  unknownChannel(peer: string, channel: string): void {
    this.drop("unknown-channel")
    const since = this.unknownSince.get(channel) ?? (this.unknownSince.size < maxLogged ? this.now() : -Infinity)
    if (since > -Infinity) this.unknownSince.set(channel, since)
    if (this.dropped["unknown-channel"]! <= startingMessages || this.now() - since < startingMillis) return
    this.warn(peer, "unknown-channel", JSON.stringify(channel), `${peer} unknown-channel`)
  }

  /** The channel has an endpoint now. */
  joined(channel: string): void {
    this.unknownSince.delete(channel)
  }

  /** Counts a message that has no meaning under the receiver's Schema. */
  incompatible(peer: string, channel: string, difference: string): void {
    this.drop("incompatible")
    this.differ(peer, channel, difference)
  }

  /** Logs a difference between the Schemas of two nodes, once. */
  differ(peer: string, channel: string, difference: string): void {
    // names come from the peer's Schema
    const detail = `channel ${JSON.stringify(channel)}: ${difference}`.replaceAll(/\p{Cc}+/gu, " ").slice(
      0,
      longestDetail
    )
    this.warn(peer, "incompatible", detail, `${peer} ${detail}`)
  }

  /** Logs a problem that has dropped nothing. */
  warnOnce(peer: string, text: string): void {
    this.log(`${peer} ${text}`, text, { peer })
  }

  /** A peer has gone for good, and leaves its room in the log to others. */
  forget(peer: string): void {
    for (const key of this.logged) if (key.startsWith(`${peer} `)) this.logged.delete(key)
  }

  private warn(peer: string, reason: DropReason, detail: string, key: string): void {
    this.log(key, `${reason}${detail && ` (${detail})`}`, { peer, reason })
  }

  private log(key: string, text: string, annotations: Record<string, string>): void {
    if (this.logged.has(key) || this.logged.size >= maxLogged) return
    this.logged.add(key)
    Effect.runForkWith(this.runtime)(ObservedLog.warning(`network: ${text}`).pipe(Effect.annotateLogs(annotations)))
  }

  snapshot(): NetworkStats {
    const { bytesReceived, bytesSent, connections, received, sent } = this
    return { sent, received, bytesSent, bytesReceived, connections, dropped: { ...this.dropped } }
  }
}

export const make: Effect.Effect<Ledger> = Effect.zipWith(
  Effect.context<never>(),
  makeStopwatch,
  (runtime, now) => new Ledger(runtime, now)
)
