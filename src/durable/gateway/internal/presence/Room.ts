/**
 * The presence at one actor, as a gateway knows it. A room works in turns, at most 20 a second. A turn takes the latest value of
 * each seat, joins them with the entries of other gateways, and tells the seats and the owner. So all that comes faster is merged.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import type { Target } from "../../../actors/internal/calls/calls.js"
import { Crowd, maxEntries, maxEntriesOfUser } from "../../../actors/internal/presence/Crowd.js"
import type { PresenceEntry } from "../../../actors/internal/rows/records.js"
import { turnMillis } from "../rpc/group.js"
import { overLimit } from "../server/failures.js"
import type { Failure } from "../server/types.js"
import { Listing } from "./Listing.js"
import { Others, type Sender } from "./Others.js"
import type { Seat } from "./Seat.js"

/** An entry that the owner has refused asks again after this time. */
const retryMillis = 5_000

const full = overLimit(
  `the entry waits for a place: an actor has at most ${maxEntries}, and ${maxEntriesOfUser} of one user`,
  retryMillis
)

export class Room {
  readonly seats = new Set<Seat>()
  readonly now: () => number
  private readonly others: Others
  private readonly isDue = new Microtask.Latch()
  private listing: Listing | undefined = undefined

  constructor(target: Target, sender: Sender) {
    this.now = target.node.env.tasks.now
    this.others = new Others(target, sender, (refused) => this.onNews(refused))
  }

  /** Takes turns until the room has been empty for one of them. */
  readonly run: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    let wasEmpty = false
    while (!wasEmpty || this.seats.size > 0) {
      yield* this.isDue.await
      this.isDue.closeUnsafe()
      wasEmpty = this.seats.size === 0
      if (wasEmpty) this.others.leave()
      else this.turn()
      yield* Durations.sleep(turnMillis)
    }
  })

  wake(): void {
    this.isDue.openUnsafe()
  }

  /** Each answer of the owner causes a turn. Without answers, entries must still expire. */
  sweep(): void {
    if (this.now() - this.others.answeredAt >= retryMillis) this.wake()
  }

  end(problem: Failure): void {
    for (const seat of this.seats) seat.end(problem)
    this.seats.clear()
    this.others.leave()
    this.wake()
  }

  private onNews(refused: ReadonlyArray<string>): void {
    const keys = new Set(refused)
    for (const seat of keys.size > 0 ? this.seats : []) {
      if (!keys.has(seat.key)) continue
      seat.isListed = false
      seat.retryAt = this.now() + retryMillis
    }
    this.wake()
  }

  private turn(): void {
    const { others, seats } = this
    others.expire(this.now())
    for (const seat of seats) seat.accept()
    const entries = this.join()

    const own: Array<PresenceEntry> = []
    for (const seat of seats) {
      if (seat.entry === undefined || !seat.isListed) continue
      if (entries.get(seat.key) === seat.entry) own.push(seat.entry)
      else {
        // its client has moved on, and this entry must not return when that client leaves
        seat.entry = undefined
        seat.isListed = false
      }
    }

    const fresh = new Listing(entries, others.isComplete)
    const listing = this.listing?.equals(fresh) === true ? this.listing : fresh
    this.listing = listing
    for (const seat of seats) seat.show(listing, seat.entry === undefined || seat.isListed ? others.problem : full)
    others.publish(own)
  }

  /** Gives the free places to waiting entries. Returns the newest entry of each key. */
  private join(): ReadonlyMap<string, PresenceEntry> {
    const now = this.now()
    const crowd = new Crowd()
    const entries = new Map<string, PresenceEntry>()
    const add = (key: string, entry: PresenceEntry): void => {
      crowd.add(key, entry.user)
      if (entry.version >= (entries.get(key)?.version ?? 0)) entries.set(key, entry)
    }

    for (const group of this.others.groups.values()) for (const [key, entry] of group.entries) add(key, entry)
    for (const { entry, isListed, key } of this.seats) if (entry !== undefined && isListed) add(key, entry)
    for (const seat of this.seats) {
      const { entry, isListed, key, retryAt } = seat
      if (entry === undefined || isListed || now < retryAt) continue
      seat.isListed = crowd.admit(key, entry.user)
      if (seat.isListed) add(key, entry)
    }
    return entries
  }
}
