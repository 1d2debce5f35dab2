/** The locks under which a fiber runs. The lock service notes them, and the services that a lock protects look them up. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { type AnyFiber, setFiberRef, withFiber } from "../../actor/internal/fiber.js"
import * as Fibers from "../../edition/Fibers.js"
import * as Requests from "../../edition/Requests.js"
import type { Fence } from "../../protocols/lock/index.js"

/** What a command tells its machine about a lock under which it was sent. */
export interface Holder {
  /** The name of the lock service. */
  readonly service: string
  readonly session: number
  readonly fence: Fence
  /** The revision of a fence that comes from an earlier log of that service, and must go. Otherwise 0. */
  readonly replaces: number
}

/** The fences of a machine, by the names of the lock services. */
export type Fences = ReadonlyMap<string, Fence>

/** A holder, and whether the machine must learn of its fence before it is read. */
export interface Introduction {
  readonly holder: Holder
  readonly isNews: boolean
}

export interface HeldLock {
  readonly name: string
  /** True from the end of its body or its Scope. */
  readonly isOver: boolean
  readonly isLost: boolean
  /** Returns its holder for a machine that has these fences. A lock within one process has none. Fails if the lock service cannot be read. */
  introduce(fences: Fences | undefined, timeoutMillis: number): Effect.Effect<Introduction | undefined, "Unreachable">
  /** Delays its release until the returned function is called. With `isInDoubt`, that ends its session. */
  beginWrite(): (isInDoubt: boolean) => void
}

/** The bodies of `withLock` around a fiber, from the innermost one, or the locks that it has acquired, from the latest one. */
export interface Chain {
  readonly lock: HeldLock
  readonly around: Chain | undefined
}

export const bodies = Requests.makeRef<Chain | undefined>(undefined)
const acquired = Requests.makeRef<Chain | undefined>(undefined)
const ignored = Requests.makeRef<ReadonlyArray<HeldLock>>([])

/** A FiberRef does not leave a span or the fiber of a timeout. So the fiber and the Scope of an `acquire` know its lock too. */
const byOwner = new WeakMap<object, Set<HeldLock>>()

/** Notes a lock that is held until the Scope of this fiber closes. Returns a function that forgets it. */
export const noteAcquired = (fiber: AnyFiber, lock: HeldLock): () => void => {
  let around = Fibers.refOf(fiber, acquired)
  while (around?.lock.isOver === true) around = around.around
  setFiberRef(fiber, acquired, { lock, around })

  const owners = ownersOf(fiber)
  for (const owner of owners) byOwner.set(owner, (byOwner.get(owner) ?? new Set()).add(lock))
  return () => owners.forEach((owner) => byOwner.get(owner)?.delete(lock))
}

const ownersOf = (fiber: AnyFiber): ReadonlyArray<object> => {
  const scope = Context.getOption(Fibers.contextOf(fiber), Scope.Scope)
  return Option.isSome(scope) ? [fiber, scope.value] : [fiber]
}

export const heldBy = (fiber: AnyFiber): ReadonlyArray<HeldLock> => {
  const found: Array<HeldLock> = []
  for (const ref of [bodies, acquired]) {
    for (let at = Fibers.refOf(fiber, ref); at !== undefined; at = at.around) found.push(at.lock)
  }
  for (const owner of ownersOf(fiber)) for (const lock of byOwner.get(owner) ?? []) found.push(lock)
  if (found.length === 0) return found
  const left = Fibers.refOf(fiber, ignored)
  return [...new Set(found)].filter((lock) => !lock.isOver && !left.includes(lock))
}

/** Runs an effect as if the present locks were not held. */
export const unfenced = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  withFiber((fiber) => Effect.locally(effect, ignored, [...Fibers.refOf(fiber, ignored), ...heldBy(fiber)]))
