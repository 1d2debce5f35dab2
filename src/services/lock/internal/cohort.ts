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
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Microtask from "../../../fibers/Microtask.js"
import { type Entry, exclusive, type Grant, maxOrdinal } from "../../../protocols/lock/index.js"
import type { LockClient } from "./client.js"
import { Visit } from "./metrics.js"
import type { Held } from "./owner.js"
import type { Holding } from "./reentry.js"
import { type Ask, maxHoldsOf, refusal, type Refused, type Restore } from "./request.js"
import type { LockSession, Outcome, Request } from "./session.js"

/** How long a node keeps a lock that none of its fibers wants. */
const lingerMillis = 1

/** The time of a fiber inside. @internal */
export interface Turn {
  readonly lockSession: LockSession
  readonly holder: string
  readonly grant: Grant & Entry
}

type Failure = Exclude<Outcome, { readonly _tag: "Granted" | "Over" }>
type Ended = Turn | Failure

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

  private fail(outcome: Failure): void {
    this.asking = undefined
    const waiting = [...this.waiting]
    this.waiting.clear()
    this.onIdle()
    for (const waiter of waiting) waiter.onEnd(outcome)
  }
}

// Acquires a lock for a fiber through the cohort of its node, which passes the lock between its fibers.

/** The cohorts of this node, one for each lock and number of hand-overs. @internal */
export class Cohorts {
  private readonly all = new Map<string, Cohort>()

  constructor(private readonly client: LockClient) {}

  /** Waits until it is the fiber's turn. */
  acquire(restore: Restore, ask: Ask, holder: string, handOvers: number): Holding {
    return Effect.suspend(() => {
      const { names: [name = ""], options } = ask
      const visit = new Visit(this.client.port.now)
      const place = new Place(this.cohort(name, handOvers), holder, visit)
      place.enter(maxHoldsOf(ask))
      // no other owner was before it
      if (place.result !== undefined && !("_tag" in place.result)) return Effect.succeed(place.result)
      const patient = options.timeout === undefined
        ? place.ended
        : Effect.map(
          Effect.timeoutOption(place.ended, options.timeout),
          Option.getOrElse(() => place.giveUp())
        )
      const abandon = Effect.sync(() => {
        const late = place.giveUp()
        if (!("_tag" in late)) late.release(() => {})
      })
      return Effect.flatMap(
        Effect.onInterrupt(restore(patient), () => abandon),
        (held) => "_tag" in held ? refusal(ask, visit)(held) : Effect.succeed(held)
      )
    })
  }

  private cohort(name: string, handOvers: number): Cohort {
    const key = `${handOvers} ${name}`
    const known = this.all.get(key)
    if (known !== undefined) return known
    const cohort = new Cohort(this.client, name, handOvers, () => {
      // a late timer of an earlier cohort must not remove this one
      if (this.all.get(key) === cohort) this.all.delete(key)
    })
    this.all.set(key, cohort)
    return cohort
  }
}

/** The place of a fiber in the queue of a cohort. */
class Place implements Waiter {
  /** What the fiber holds, or why it holds nothing. Undefined while it waits. */
  result: Held | Refused | undefined
  private onResult: ((result: Held | Refused) => void) | undefined

  constructor(private readonly cohort: Cohort, readonly holder: string, private readonly visit: Visit) {}

  enter(maxHolds: number): void {
    this.cohort.enter(this, maxHolds)
  }

  onEnd(ended: Turn | Refused): void {
    const { cohort, holder, visit } = this
    visit.answered(!("_tag" in ended))
    const release = (onDone: () => void) => {
      cohort.leave()
      onDone()
    }
    this.result = "_tag" in ended
      ? ended
      : { lockSession: ended.lockSession, holder, grants: [ended.grant], visit, release, isLocal: true }
    this.onResult?.(this.result)
  }

  get ended(): Effect.Effect<Held | Refused> {
    return Microtask.callback((resume) => {
      if (this.result !== undefined) resume(Effect.succeed(this.result))
      else this.onResult = (result) => resume(Effect.succeed(result))
    })
  }

  /** Leaves the queue, unless it has ended. */
  giveUp(): Held | Refused {
    if (this.result !== undefined) return this.result
    this.visit.answered(false)
    this.cohort.forget(this)
    return { _tag: "Cancelled", ahead: 0 }
  }
}
