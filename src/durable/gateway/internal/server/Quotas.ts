/** Counts what each user holds, and how fast they ask. A user who holds nothing is forgotten after a few seconds. */
import { addCount } from "../../../actors/internal/runtime/counts.js"
import { overLimit } from "./failures.js"
import type { Settings } from "./limits.js"
import type { Counts } from "./metrics.js"
import type { Failure } from "./types.js"

export type Kind = "Calls" | "Subscriptions" | "Sockets"

const burstMillis = 3_000

/** The part of the memory for large requests that one user may take. */
const shareOfUser = 1 / 4

const maxRecentUsers = 100_000

/** The event streams of a user who stays at a limit are ended at most once in this time. */
const suspicionMillis = 60_000

/** A younger event stream is taken to be alive. */
const youngMillis = 10_000

export class Quotas {
  readonly totals: Record<Kind, number> = { Calls: 0, Subscriptions: 0, Sockets: 0 }
  private readonly held: Record<Kind, Map<string, number>> = {
    Calls: new Map(),
    Subscriptions: new Map(),
    Sockets: new Map()
  }
  /** The users who have just lacked a place for a stream or a socket. A dead connection of theirs may hold it. */
  readonly short = new Set<string>()
  /** When the shortage of each user has begun. */
  private readonly shortSince = new Map<string, number>()
  /** When the leaky bucket of each user will be empty. */
  private readonly emptyAt = new Map<string, number>()
  /** The memory of large requests that have a place. */
  private readonly bytes = new Map<string, number>()
  private totalBytes = 0

  constructor(private readonly limits: Settings, private readonly now: () => number, private readonly counts: Counts) {}

  /** Takes a place, or returns the limit that forbids it. */
  take(kind: Kind, user: string): Failure | undefined {
    this.counts.requests++
    const failure = this.lackOfRoom(kind, user) ?? this.pace(user)
    if (failure === undefined) this.add(kind, user, 1)
    else this.counts.limited++
    return failure
  }

  release(kind: Kind, user: string): void {
    this.add(kind, user, -1)
  }

  /** One request may cross the limit, so that a message of any allowed size can pass. */
  takeBytes(user: string, bytes: number): Failure | undefined {
    const [own, most] = [this.bytes.get(user) ?? 0, this.limits.maxTransitBytes]
    const isOwn = own >= most * shareOfUser
    if (isOwn || this.totalBytes >= most) {
      this.counts.limited++
      if (isOwn) this.short.add(user)
      const detail = `the open requests of ${isOwn ? "a user" : "the gateway"} take too much memory (maxTransitBytes)`
      return overLimit(detail, 250, !isOwn)
    }
    this.bytes.set(user, own + bytes)
    this.totalBytes += bytes
    return undefined
  }

  releaseBytes(user: string, bytes: number): void {
    addCount(this.bytes, user, -bytes)
    this.totalBytes -= bytes
  }

  /** Returns the time before which an event stream must have begun to be suspected of causing its user's shortage. */
  suspectedBefore(user: string): number {
    return Math.min(this.shortSince.get(user) ?? -Infinity, this.now() - youngMillis)
  }

  sweep(): void {
    const now = this.now()
    for (const [user, time] of this.shortSince) if (now - time >= suspicionMillis) this.shortSince.delete(user)
    for (const [user, time] of this.emptyAt) if (time <= now) this.emptyAt.delete(user)
  }

  private lackOfRoom(kind: Kind, user: string): Failure | undefined {
    const isOwn = (this.held[kind].get(user) ?? 0) >= this.limits[`max${kind}`]
    if (!isOwn && this.totals[kind] < this.limits[`maxTotal${kind}`]) return undefined
    if (isOwn && kind !== "Calls") this.short.add(user)
    if (isOwn && kind === "Subscriptions" && !this.shortSince.has(user)) this.shortSince.set(user, this.now())
    const name = isOwn ? `max${kind}` as const : `maxTotal${kind}` as const
    return overLimit(
      `${isOwn ? "a user" : "the gateway"} has at most ${this.limits[name]} ${kind.toLowerCase()} at once (${name})`,
      kind === "Calls" ? 100 : 1_000,
      !isOwn
    )
  }

  private pace(user: string): Failure | undefined {
    const [now, rate, before] = [this.now(), this.limits.maxRequestsPerSecond, this.emptyAt.get(user)]
    if (before === undefined && this.emptyAt.size >= maxRecentUsers) {
      return overLimit(`the gateway serves at most ${maxRecentUsers} users in a second`, 1_000)
    }
    const emptyAt = Math.max(before ?? now, now) + 1_000 / rate
    const wait = Math.round(emptyAt - now - burstMillis)
    if (wait > 0) return overLimit(`a user sends at most ${rate} requests a second (maxRequestsPerSecond)`, wait)
    this.emptyAt.set(user, emptyAt)
    return undefined
  }

  private add(kind: Kind, user: string, change: number): void {
    addCount(this.held[kind], user, change)
    this.totals[kind] += change
  }
}
