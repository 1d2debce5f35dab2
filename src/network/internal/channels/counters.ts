/** The counters of a network, and its log, with one line for each peer and reason. */
import * as Effect from "effect/Effect"
import * as Runtime from "effect/Runtime"
import type { DropReason, NetworkStats } from "../types.js"

/** Maximum number of peers in the log. Unknown peers must not fill the memory. */
const maxLogged = 1_024

/**
 * The number of messages for a channel without an endpoint that are not logged. A node that starts joins its channels
 * one after the other, while its peers already send messages.
 */
const startingMessages = 100

const longestDetail = 1_000

export class Ledger {
  sent = 0
  received = 0
  bytesSent = 0
  bytesReceived = 0
  connections = 0
  private readonly dropped: { [reason in DropReason]?: number } = {}
  private readonly logged = new Set<string>()

  constructor(private readonly runtime: Runtime.Runtime<never>) {}

  drop(reason: DropReason): void {
    this.dropped[reason] = (this.dropped[reason] ?? 0) + 1
  }

  /** Counts a refusal, and logs the first of its kind. */
  refuse(peer: string, reason: DropReason, detail = ""): void {
    this.drop(reason)
    if (reason === "unknown-channel" && this.dropped[reason]! <= startingMessages) return
    this.warn(peer, reason, detail, `${peer} ${reason}`)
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
    Runtime.runFork(this.runtime)(Effect.logWarning(`network: ${text}`).pipe(Effect.annotateLogs(annotations)))
  }

  snapshot(): NetworkStats {
    const { bytesReceived, bytesSent, connections, received, sent } = this
    return { sent, received, bytesSent, bytesReceived, connections, dropped: { ...this.dropped } }
  }
}

export const make: Effect.Effect<Ledger> = Effect.map(Effect.runtime<never>(), (runtime) => new Ledger(runtime))
