/**
 * Re-entrant locks: a fiber that runs in the body of a lock enters it again immediately, without the log.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { join } from "../../../core/Names.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { isReentrant } from "../../../protocols/lock/index.js"
import type { LockError } from "../LockError.js"
import type { LockClient } from "./client.js"
import { Visit } from "./metrics.js"
import type { Asker, Held, Section } from "./owner.js"
import { sectionOf } from "./owner.js"
import type { Ask, Restore } from "./request.js"
import { cohortOf, maxHoldsOf, refusal } from "./request.js"

/** @internal */
export type Holding = Effect.Effect<Held, LockError | "Busy">

/** @internal */
export type Hold = (restore: Restore, ask: Ask, who: Asker) => Holding

/** Enters the sections in which the asking fiber runs, and acquires the other names with `acquire`. @internal */
export const entering = (
  client: LockClient,
  leaving: Section["leaving"],
  acquire: (restore: Restore, ask: Ask, holder: string) => Holding
): Hold => {
  const hold: Hold = (restore, ask, who) =>
    Effect.suspend(() => {
      const { mode, names, options } = ask
      if (who.place === undefined && leaving.size === 0) return acquire(restore, ask, who.holder)
      const isCohort = cohortOf(ask) !== undefined
      const sections = isReentrant(mode) ? names.flatMap((name) => sectionOf(leaving, who, name) ?? []) : []
      // the owner's own holds are re-entered in the log; there a cohort is a different owner
      const shared = sections.filter(({ held }) => held.holder !== who.holder || held.isLocal || isCohort)
      if (shared.length > 0) return again(restore, ask, who, shared)
      const others = names.filter((name) => !sections.some((section) => section.name === name))
      const full = options.owner === undefined
        ? others.find((name) => leaving.has(join(" ", who.holder, name)))
        : undefined
      return full === undefined
        ? acquire(restore, ask, who.holder)
        : afterwards(restore, ask, who, join(" ", who.holder, full))
    })

  const again = (restore: Restore, ask: Ask, who: Asker, sections: ReadonlyArray<Section>): Holding => {
    const visit = new Visit(client.port.now)
    const refuse = refusal(ask, visit)
    const upgrade = sections.find(({ mode }) => mode.units < ask.mode.units)
    if (upgrade !== undefined) {
      const { holder, lockSession } = upgrade.held
      return refuse({ _tag: "Deadlock", cycle: [{ session: lockSession.id, holder }] })
    }
    const entered = sections.map((section) => section.enter(visit))
    const leave = () => entered.forEach(({ release }) => release(() => {}))
    if (entered.some(({ grants: [grant] }) => grant!.holds > maxHoldsOf(ask))) {
      leave()
      return refuse({ _tag: "HoldLimit" })
    }
    visit.answered(true)
    const names = ask.names.filter((name) => !sections.some((section) => section.name === name))
    if (names.length === 0 && entered.length === 1) return Effect.succeed(entered[0]!)
    const more = names.length === 0 ? Effect.succeed(undefined) : hold(restore, { ...ask, names }, who)
    return Effect.map(Effect.onError(more, () => Effect.sync(leave)), (more): Held => {
      const grants = [...entered, ...more === undefined ? [] : [more]].flatMap((held) => held.grants)
      return {
        ...more ?? entered[0]!,
        grants: ask.names.map((name) => grants.find((grant) => grant.name === name)!),
        release: (onDone) => {
          leave()
          if (more === undefined) onDone()
          else more.release(onDone)
        }
      }
    })
  }

  /** The owner has left, and fibers that it had forked are still inside under its name. */
  const afterwards = (restore: Restore, ask: Ask, who: Asker, key: string): Holding => {
    if (ask.isTry === true) return Effect.fail("Busy")
    const visit = new Visit(client.port.now)
    const { timeout } = ask.options
    const empty = Microtask.callback<void>((resume) => {
      const waiting = leaving.get(key)
      if (waiting === undefined) resume(Effect.void) // Effect may have run other fibers in between
      else waiting.push(() => resume(Effect.void))
    })
    const patient = timeout === undefined ? Effect.asSome(empty) : Effect.timeoutOption(empty, timeout)
    return Effect.flatMap(
      Effect.onInterrupt(restore(patient), () => Effect.sync(() => visit.answered(false))),
      (isEmpty) => {
        if (Option.isNone(isEmpty)) return refusal(ask, visit)({ _tag: "Cancelled", ahead: 0 })
        visit.answered(false)
        if (timeout === undefined) return hold(restore, ask, who)
        const left = Math.max(0, clampedMillis(timeout) - visit.elapsed)
        return hold(restore, { ...ask, options: { ...ask.options, timeout: left } }, who)
      }
    )
  }

  return hold
}
