/**
 * Acquires a lock for a fiber through the cohort of its node, which passes the lock between its fibers.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Durations from "../../../time/Durations.js"
import type { LockClient } from "./client.js"
import type { Turn, Waiter } from "./cohort.js"
import { Cohort } from "./cohort.js"
import { Visit } from "./metrics.js"
import type { Held } from "./owner.js"
import type { Holding } from "./reentry.js"
import type { Ask, Refused, Restore } from "./request.js"
import { maxHoldsOf, refusal } from "./request.js"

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
          Durations.patiently(Effect.timeoutOption(place.ended, options.timeout)),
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
    return Effect.async((resume) => {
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
