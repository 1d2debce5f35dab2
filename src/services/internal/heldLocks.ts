/** The locks under which a fiber runs. The lock service notes them, and the services that a lock protects look them up. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { ownerOf } from "../../actor/internal/actorFiber.js"
import { type AnyFiber, setReference, withFiber } from "../../actor/internal/fiber.js"
import type { Fence } from "../../core/internal/fence.js"
import * as Requests from "../../fibers/Requests.js"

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
  /** Set if it is the term of an election. That protects machines as a lock does, and does not restrict durable actors. */
  readonly isTerm?: true
  /** True from the end of its body or its Scope. */
  readonly isOver: boolean
  /** True if its session has ended before it was over. */
  readonly isLost: boolean
  /** Returns its holder for a machine that has these fences. A lock within one process has none. Fails if the lock service cannot be read. */
  introduce(fences: Fences | undefined, timeoutMillis: number): Effect.Effect<Introduction | undefined, "Unreachable">
  /** Delays its release until the returned function is called. */
  beginWrite(): () => void
  /** Gives its session up. */
  lose(): void
}

/** The bodies of `withLock` around a fiber, from the innermost one, or the locks that it has acquired, from the latest one. */
export interface Chain {
  readonly lock: HeldLock
  readonly around: Chain | undefined
}

export const bodies = Requests.makeRef<Chain | undefined>("heldLocks/bodies", undefined)
const acquired = Requests.makeRef<Chain | undefined>("heldLocks/acquired", undefined)
/** Set inside `unfenced`. */
const ignored = Requests.makeRef<ReadonlyArray<HeldLock> | undefined>("heldLocks/ignored", undefined)

/** A lock that is held until a Scope closes. */
interface Acquisition {
  readonly lock: HeldLock
  readonly fiber: AnyFiber
}

/** By the fiber of the `acquire`, by its Scope, and by the consensus service of its node. */
const byOwner = new WeakMap<object, Set<Acquisition>>()

/** The lease under which a host runs virtual actors. Durable actors accept calls under it, and fence them. */
export interface Lease extends HeldLock {
  readonly holder: Holder
}

/** The leases, by the list that contains their activations. One also holds for the children and forks of those. */
export const leases = new WeakMap<object, Lease>()

const leaseOf = (fiber: AnyFiber): Lease | undefined => {
  let actor = ownerOf(fiber)
  while (actor?.parent !== undefined) actor = actor.parent
  return actor && leases.get(actor.siblings)
}

const locksIn = (chain: Chain | undefined): Array<HeldLock> => {
  const locks: Array<HeldLock> = []
  for (let at = chain; at !== undefined; at = at.around) locks.push(at.lock)
  return locks
}

const scopeOf = (fiber: AnyFiber) => Option.getOrUndefined(Context.getOption(fiber.context, Scope.Scope))

/** Notes a lock that is held until the Scope of this fiber closes. Returns a function that forgets it. */
export const noteAcquired = (fiber: AnyFiber, lock: HeldLock, node: object | undefined): () => void => {
  setReference(fiber, acquired, { lock, around: fiber.getRef(acquired) })
  const acquisition = { lock, fiber }
  const owners = [fiber, scopeOf(fiber), node].filter((owner) => owner !== undefined)
  for (const owner of owners) byOwner.set(owner, (byOwner.get(owner) ?? new Set()).add(acquisition))
  return () => {
    for (const owner of owners) byOwner.get(owner)?.delete(acquisition)
    if (fiber.pollUnsafe() === undefined) setReference(fiber, acquired, without(fiber.getRef(acquired), lock))
  }
}

/** Runs an effect, and the fibers that it forks, as the holder of a lock. */
export const holding = <A, E, R>(lock: HeldLock, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  withFiber((fiber) => Effect.provideService(effect, acquired, { lock, around: fiber.getRef(acquired) }))

/** Scopes release their latest lock first, so this seldom copies anything. */
const without = (chain: Chain | undefined, lock: HeldLock): Chain | undefined => {
  if (chain?.lock === lock) return chain.around
  const others = locksIn(chain).filter((one) => one !== lock)
  return others.reduceRight<Chain | undefined>((around, one) => ({ lock: one, around }), undefined)
}

/** True if forks do not inherit the lock. A reference does not leave a layer, a span or the fiber of a timeout. */
const isUntraceable = ({ fiber, lock }: Acquisition): boolean =>
  fiber.pollUnsafe() !== undefined || !locksIn(fiber.getRef(acquired)).includes(lock)

/**
 * Returns the locks of a fiber. It keeps a lock that it has inherited and that was lost, until it has a new one of that name. An
 * untraceable lock counts for all fibers in its Scope, and with `node` for all fibers of that node.
 */
export const heldBy = (fiber: AnyFiber, node?: object): ReadonlyArray<HeldLock> => {
  const found = [...locksIn(fiber.getRef(bodies)), ...locksIn(fiber.getRef(acquired))]
  const lease = leaseOf(fiber)
  if (lease !== undefined) found.push(lease)
  const left = fiber.getRef(ignored)
  for (const owner of [fiber, scopeOf(fiber), left === undefined ? node : undefined]) {
    for (const one of (owner && byOwner.get(owner)) ?? []) if (isUntraceable(one)) found.push(one.lock)
  }
  if (found.length === 0) return found

  const isRegained = ({ name }: HeldLock) => found.some((one) => one.name === name && !one.isOver && !one.isLost)
  return [...new Set(found)].filter((lock) =>
    left?.includes(lock) !== true && (lock.isLost ? !isRegained(lock) : !lock.isOver)
  )
}

/** Returns the lease among the locks of a fiber. */
export const leaseHeldBy = (fiber: AnyFiber): Lease | undefined => {
  const lease = leaseOf(fiber)
  return lease !== undefined && heldBy(fiber).includes(lease) ? lease : undefined
}

/** Runs an effect as if the present locks were not held. */
export const unfenced = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  withFiber((fiber) => Effect.provideService(effect, ignored, [...fiber.getRef(ignored) ?? [], ...heldBy(fiber)]))
