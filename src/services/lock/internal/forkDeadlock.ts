/**
 * Detects deadlocks that the lock machine cannot see: the body of a lock waits for a fiber that it forked, and this
 * fiber waits for another lock. For the machine they are two independent owners.
 *
 * A forked fiber that has waited for a second looks for a cycle itself, and again each second. Every body is assumed to
 * wait for all fibers that it forked.
 *
 * @internal
 */
import * as Exit from "effect/Exit"
import { waitsFor } from "../../../protocols/lock/Deadlock.js"
import type { Owner, State } from "../../../protocols/lock/index.js"
import { idOf, parentsOf } from "./owner.js"
import type { LockSession, Port, Request } from "./session.js"

/** The interval between two checks of a waiting request. */
const lookMillis = 1_000

/** Ends the request with a deadlock if it is part of one. @internal */
export const watch = (port: Port, lockSession: LockSession, request: Request): void => {
  const own = { session: lockSession.id, holder: request.wish.holder }
  if (parentsOf(own.holder).length === 0) return
  const look = (): void => {
    if (request.outcome !== undefined) return
    port.machine.unsafeRead((state) => cycleOf(state, own), (found) => {
      if (request.outcome !== undefined) return
      const cycle = Exit.isSuccess(found) ? found.value : undefined
      if (cycle === undefined) return port.later(lookMillis, look)
      lockSession.release(request, () => {})
      request.end({ _tag: "Deadlock", cycle })
    })
  }
  port.later(lookMillis, look)
}

/**
 * Returns the owners that wait in a cycle, this one first. Returns undefined without a cycle, and if another forked
 * fiber in the cycle must give way.
 */
const cycleOf = (state: State, own: Owner): ReadonlyArray<Owner> | undefined => {
  const ownersOf = (session: number) => state.sessions.get(String(session))?.owners
  const holdersOf = (session: number) => Array.from(ownersOf(session) ?? [], ([holder]) => holder)
  const table = {
    lockOf: (name: string) => state.locks.get(name),
    requestsOf: ({ holder, session }: Owner) => ownersOf(session)?.get(holder) ?? []
  }
  const keyOf = ({ holder, session }: Owner) => `${session} ${idOf(holder)}`
  /** The owners that count as this one: itself, and the bodies around it. */
  const ends = new Set([idOf(own.holder), ...parentsOf(own.holder)])
  const others = holdersOf(own.session)
  for (const id of ends) {
    for (const parent of parentsOf(others.find((holder) => idOf(holder) === id) ?? id)) ends.add(parent)
  }
  /** Only a forked fiber that waits for a lock looks for cycles. */
  const looks = (one: Owner) => parentsOf(one.holder).length > 0 && waitsFor(table, one).length > 0
  /** Returns the fibers that a body forked, for which it waits. */
  const forkedBy = ({ holder, session }: Owner): ReadonlyArray<Owner> =>
    holdersOf(session).filter((other) => parentsOf(other).includes(idOf(holder))).map((holder) => ({ session, holder }))
  const seen = new Set<string>()
  const paths: Array<ReadonlyArray<Owner>> = [[own]]
  for (const path of paths) {
    const last = path.at(-1)!
    for (const next of last === own ? waitsFor(table, own) : [...waitsFor(table, last), ...forkedBy(last)]) {
      if (next.session === own.session && ends.has(idOf(next.holder))) {
        const isFirst = path.every((one) => !looks(one) || keyOf(one) <= keyOf(own))
        return isFirst ? path : undefined
      }
      if (seen.has(keyOf(next))) continue
      seen.add(keyOf(next))
      paths.push([...path, next])
    }
  }
  return undefined
}
