/**
 * Detects the deadlocks that the lock machine cannot see:
 * - The body of a lock waits for a fiber that it forked, and this fiber waits for another lock. For the machine they are
 *   two independent owners. Every body is assumed to wait for all fibers that it forked.
 * - The holders of a semaphore all wait, and leave too few permits only together.
 *
 * A wait that needs both explanations is only logged: work that starts further work in the background looks the same.
 *
 * A request that may be part of one reads the state after a second, and again each second. Of all requests that wait for
 * each other, the latest gives way.
 * Source: the reduction of a graph and its knots, after R. C. Holt, ACM Computing Surveys 4(3), 1972.
 *
 * @internal
 */
import * as Exit from "effect/Exit"
import { isSame, placeIn } from "../../../protocols/lock/Deadlock.js"
import type { Lock, Owner, State, Waiter } from "../../../protocols/lock/index.js"
import { isBlockedBy, unitsOf } from "../../../protocols/lock/Mode.js"
import { idOf, isNamed, parentsOf } from "./owner.js"
import type { LockSession, Port, Request } from "./session.js"

/** The interval between two checks of a waiting request. */
const lookMillis = 1_000

/** A suspected deadlock is logged when it has lasted for this many checks. */
const suspectLooks = 10

/** The kinds of waits that a search follows. */
type Assumption = "forks" | "sums" | "both"

/** Ends the request with a deadlock if it has closed one. @internal */
export const watch = (port: Port, lockSession: LockSession, request: Request): void => {
  const own = { session: lockSession.id, holder: request.wish.holder }
  // nobody waits for the end of any other request
  if (parentsOf(own.holder).length === 0 && !lockSession.hasSeveralRequests(own.holder)) return
  let suspicions = 0
  const search = (state: State) => {
    const cycleBy = (assumption: Assumption) => new Waits(state, assumption).closedBy(own, request.seq)
    return { cycle: cycleBy("sums") ?? cycleBy("forks"), isSuspect: cycleBy("both") !== undefined }
  }
  const look = (): void => {
    if (request.outcome !== undefined) return
    port.machine.unsafeRead(search, (found) => {
      if (request.outcome !== undefined) return
      const { cycle, isSuspect } = Exit.isSuccess(found) ? found.value : { cycle: undefined, isSuspect: false }
      suspicions = isSuspect ? suspicions + 1 : 0
      if (suspicions === suspectLooks) port.warn(suspicion(request))
      if (cycle === undefined) return port.later(lookMillis, look)
      lockSession.release(request, () => {})
      request.end({ _tag: "Deadlock", cycle })
    })
  }
  port.later(lookMillis, look)
}

const suspicion = ({ wish: { names } }: Request): string =>
  `synod: a request for ${
    JSON.stringify(names)
  } waits for holders of permits who have each forked a fiber that waits ` +
  "too. If they wait for those fibers, as in Effect.all or Effect.timeout, that is a deadlock. Take all permits at once"

/** An owner in the graph of waits. */
interface Vertex {
  readonly owner: Owner
  /** Its requests in queues. */
  readonly waits: ReadonlyArray<{ readonly name: string; readonly waiter: Waiter; readonly place: number }>
}

/** Returns everything that can be reached from a vertex, with the vertex before it on a shortest path. */
const reach = (from: Vertex, next: (vertex: Vertex) => ReadonlyArray<Vertex>): ReadonlyMap<Vertex, Vertex> => {
  const before = new Map(next(from).map((one) => [one, from]))
  for (const vertex of before.keys()) for (const one of next(vertex)) if (!before.has(one)) before.set(one, vertex)
  return before
}

/** Which owner waits for which, in one state. */
class Waits {
  private readonly vertices = new Map<string, Vertex>()
  /** By session, the holders that the body of each owner has forked. */
  private readonly forks = new Map<number, Map<string, Array<string>>>()

  constructor(private readonly state: State, private readonly assumption: Assumption) {}

  /** Returns a cycle of owners that wait forever, this one first, if its request is the latest among them. */
  closedBy(owner: Owner, seq: number): ReadonlyArray<Owner> | undefined {
    const own = this.vertexOf(owner)
    const at = own.waits.find(({ waiter }) => waiter.seq === seq)?.waiter.at
    if (at === undefined) return undefined

    // all owners count as stuck at first, and each that waits for no stuck one is removed
    const stuck = new Set(reach(own, this.edges(() => true)).keys())
    let next = this.edges((one) => stuck.has(one))
    while (stuck.has(own)) {
      const free = [...stuck].filter((one) => next(one).length === 0)
      if (free.length === 0) break
      for (const one of free) stuck.delete(one)
      next = this.edges((one) => stuck.has(one))
    }
    if (!stuck.has(own)) return undefined

    const before = reach(own, next)
    const knot = [...before.keys()]
    if (knot.some(({ waits }) => waits.some(({ waiter }) => waiter.at > at))) return undefined
    // an owner that does not wait for this one is in another deadlock, whose end may end this one
    if (reach(own, (one) => knot.filter((other) => next(other).includes(one))).size < knot.length) return undefined
    if (!before.has(own)) return undefined
    const cycle: Array<Owner> = []
    for (let one = before.get(own)!; one !== own; one = before.get(one)!) cycle.unshift(one.owner)
    return [own.owner, ...cycle]
  }

  /** Returns the function that names the stuck owners for which an owner waits. */
  private edges(isStuck: (vertex: Vertex) => boolean): (vertex: Vertex) => ReadonlyArray<Vertex> {
    const obstacles = new Map<string, ReturnType<Waits["obstacleAt"]>>()
    const edges = new Map<Vertex, ReadonlyArray<Vertex>>()
    return (vertex) =>
      edges.getOrInsertComputed(vertex, ({ owner, waits }) => [
        ...waits.flatMap(({ name, place }) => {
          const { from, holders } = obstacles.getOrInsertComputed(name, () => this.obstacleAt(name, isStuck))
          return place >= from ? holders : []
        }),
        ...this.assumption === "sums" ? [] : this.forkedBy(owner).filter(isStuck)
      ])
  }

  /** Returns the first place in a queue for which the stuck holders leave no room. No later request overtakes it. */
  private obstacleAt(name: string, isStuck: (vertex: Vertex) => boolean) {
    const { holds, queue } = this.lockOf(name)
    const lasting = holds.filter((hold) => isStuck(this.vertexOf(hold)))
    // callers with one name do not wait for each other
    const counted = this.assumption === "forks" ? [] : lasting.filter(({ holder }) => !isNamed(holder))
    const units = counted.reduce((sum, hold) => sum + unitsOf(hold), 0)
    const largest = lasting.reduce((most, hold) => Math.max(most, unitsOf(hold)), units)
    const from = queue.findIndex(({ mode }) => largest + mode.units > mode.limit)
    if (from < 0) return { from: Infinity, holders: [] }
    const { mode } = queue[from]!
    const blocking = units + mode.units > mode.limit ? counted : lasting.filter((hold) => isBlockedBy(hold, mode))
    return { from, holders: blocking.map((hold) => this.vertexOf(hold)) }
  }

  private forkedBy({ holder, session }: Owner): ReadonlyArray<Vertex> {
    const forks = this.forks.getOrInsertComputed(session, () => {
      const found = new Map<string, Array<string>>()
      for (const [child] of this.ownersOf(session) ?? []) {
        for (const parent of parentsOf(child)) found.getOrInsert(parent, []).push(child)
      }
      return found
    })
    return (forks.get(idOf(holder)) ?? []).map((child) => this.vertexOf({ session, holder: child }))
  }

  private vertexOf({ holder, session }: Owner): Vertex {
    return this.vertices.getOrInsertComputed(`${session} ${holder}`, () => {
      const owner = { session, holder }
      const waiting = this.ownersOf(session)?.get(holder)?.filter(({ waits }) => waits > 0) ?? []
      const waits = waiting.flatMap(({ names, seq }) =>
        names.flatMap((name) => {
          const { queue } = this.lockOf(name)
          const position = queue.findIndex((one) => one.seq === seq && isSame(one, owner))
          const waiter = queue[position]
          return waiter === undefined ? [] : { name, waiter, place: placeIn(queue, owner, waiter.mode, position) }
        })
      )
      return { owner, waits }
    })
  }

  private ownersOf(session: number) {
    return this.state.sessions.get(String(session))?.owners
  }

  private lockOf(name: string): Lock {
    return this.state.locks.get(name)! // a name with a request has an entry
  }
}
