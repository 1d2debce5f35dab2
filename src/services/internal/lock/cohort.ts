/**
 * A cohort: the fibers of one node that want the same lock. The node holds the lock in the cluster and passes it
 * between its fibers, in the order of their requests, a limited number of times.
 *
 * A hand-over takes a few hundred nanoseconds, and no log entry. The order is strict. `Effect.makeSemaphore` would let
 * a new fiber take a free permit before those that wait.
 * Source: D. Dice, V. Marathe and N. Shavit, "Lock cohorting", PPoPP 2012.
 *
 * @internal
 */
import type { Entry, Grant } from "../../../protocols/lock/index.js"
import { exclusive, maxOrdinal } from "../../../protocols/lock/index.js"
import type { LockClient } from "./client.js"
import type { LockSession, Outcome, Request } from "./session.js"

/** How long a node keeps a lock that none of its fibers wants. */
const lingerMillis = 1

/** The time of a fiber inside. @internal */
export interface Turn {
  readonly lockSession: LockSession
  readonly holder: string
  readonly grant: Grant & Entry
}

type Refused = Exclude<Outcome, { readonly _tag: "Granted" | "Over" }>
type Ended = Turn | Refused

/** @internal */
export interface Waiter {
  readonly holder: string
  readonly onEnd: (ended: Ended) => void
}

interface Hold {
  readonly lockSession: LockSession
  readonly request: Request
  readonly grant: Grant
  /** The number of fibers that were let in under this hold, which is the number of the next one. */
  next: number
}

/** @internal */
export class Cohort {
  private readonly waiting = new Set<Waiter>()
  private asking: { lockSession: LockSession | undefined; request: Request | undefined } | undefined
  private hold: Hold | undefined
  private holder: string | undefined
  private holds = 0
  private isLingering = false

  /** `onIdle` is called when no fiber is inside or waits, and the cluster has the lock again. */
  constructor(
    private readonly client: LockClient,
    private readonly name: string,
    private readonly handOvers: number,
    private readonly onIdle: () => void
  ) {
    if (!Number.isSafeInteger(handOvers) || handOvers < 1 || handOvers > maxOrdinal) {
      throw new RangeError(`a cohort hands over from 1 to ${maxOrdinal} times, not ${handOvers}`)
    }
  }

  enter(waiter: Waiter, maxHolds: number): void {
    const { hold } = this
    if (hold !== undefined && this.holder === waiter.holder && !hold.lockSession.isOver()) {
      if (this.holds >= maxHolds) return waiter.onEnd({ _tag: "HoldLimit" })
      this.holds++
      return waiter.onEnd(this.turn(hold, waiter.holder, hold.next - 1))
    }
    this.waiting.add(waiter)
    if (this.holder === undefined && this.asking === undefined) this.pass()
  }

  /** Removes a waiting fiber. Returns whether it was still waiting. */
  forget(waiter: Waiter): boolean {
    if (!this.waiting.delete(waiter)) return false
    const { asking } = this
    if (this.waiting.size === 0 && asking !== undefined) {
      this.asking = undefined
      if (asking.request !== undefined) asking.lockSession?.release(asking.request, () => {})
      if (this.holder === undefined) this.onIdle()
    }
    return true
  }

  leave(): void {
    if (--this.holds > 0) return
    this.holder = undefined
    this.pass()
  }

  private pass(): void {
    if (this.hold?.lockSession.isOver() === true) this.hold = undefined
    if (this.hold !== undefined && this.hold.next > this.handOvers) this.giveBack()
    if (this.waiting.size === 0) return this.hold === undefined ? this.onIdle() : this.linger()
    if (this.hold === undefined) return this.ask()
    for (const waiter of this.waiting) {
      this.waiting.delete(waiter)
      this.holder = waiter.holder
      this.holds = 1
      return waiter.onEnd(this.turn(this.hold, waiter.holder, this.hold.next++))
    }
  }

  private giveBack(): void {
    const { hold } = this
    this.hold = undefined
    hold?.lockSession.release(hold.request, () => {})
  }

  /** A fiber that returns within a moment finds the lock still here. One timer serves any number of fibers. */
  private linger(): void {
    if (this.isLingering) return
    this.isLingering = true
    this.client.port.later(lingerMillis, () => {
      this.isLingering = false
      if (this.holder !== undefined || this.asking !== undefined) return
      this.giveBack()
      this.onIdle()
    })
  }

  private turn({ grant, lockSession }: Hold, holder: string, ordinal: number): Turn {
    return { lockSession, holder, grant: { name: this.name, at: grant.at, ordinal, holds: this.holds } }
  }

  private ask(): void {
    const asking: NonNullable<Cohort["asking"]> = { lockSession: undefined, request: undefined }
    this.asking = asking
    this.client.open((lockSession) => {
      if (this.asking !== asking) return
      if (typeof lockSession === "string") return this.fail({ _tag: "Unavailable", reason: lockSession })
      const holder = `cohort ${this.handOvers} ${this.name}`
      const request = lockSession.acquire({ holder, names: [this.name], mode: exclusive, isTry: false, maxHolds: 1 })
      asking.lockSession = lockSession
      asking.request = request
      request.listen((outcome) => {
        if (this.asking !== asking) return
        if (outcome._tag === "Over") return this.ask()
        if (outcome._tag !== "Granted") return this.fail(outcome)
        this.asking = undefined
        this.hold = { lockSession, request, grant: outcome.grants[0]!, next: 0 }
        this.pass()
      })
    })
  }

  private fail(outcome: Refused): void {
    this.asking = undefined
    const waiting = [...this.waiting]
    this.waiting.clear()
    this.onIdle()
    for (const waiter of waiting) waiter.onEnd(outcome)
  }
}
