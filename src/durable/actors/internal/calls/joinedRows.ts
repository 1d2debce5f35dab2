/**
 * The actors to which this node has made a `tell` inside a SQL transaction. That row may still wait in the inbox, so a direct call
 * of such an actor has its committed rows delivered first.
 *
 * A delivery finds no row of an open transaction, and Effect does not report the end of one. So an actor is forgotten after a delivery
 * that was begun outside of a transaction by the only fiber that has joined rows, or a long time after the last row.
 */
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import * as Fibers from "../../../../edition/Fibers.js"
import { isOpen } from "../../../../edition/OpenTransactions.js"
import type { Environment } from "../partition/Environment.js"
import { cached } from "../schemas/manifests.js"

/** The last row for an actor. */
interface Joined {
  /** Monotonic. */
  readonly at: number
  /** Undefined if several fibers have joined rows. */
  readonly fiber: WeakRef<AnyFiber> | undefined
}

/** By the key of the actor, with the oldest first. */
const nodes = new WeakMap<Environment, Map<string, Joined>>()

/** A node remembers this many actors, in about 20 MB. */
const maxActors = 100_000

/** A transaction is taken to have ended this long after it has joined a row. */
const longestTransactionMillis = 60_000

/** True if the open transaction of another fiber may have a row. */
const isOfOthers = (env: Environment, { at, fiber }: Joined, own: AnyFiber): boolean =>
  fiber?.deref() !== own && env.tasks.now() - at < longestTransactionMillis

export const noteJoinedRow = (env: Environment, actorKey: string, fiber: AnyFiber): void => {
  const actors = cached(nodes, env, () => new Map<string, Joined>())
  const earlier = actors.get(actorKey)
  const isShared = earlier !== undefined && isOfOthers(env, earlier, fiber)
  actors.delete(actorKey)
  actors.set(actorKey, { at: env.tasks.now(), fiber: isShared ? undefined : new WeakRef(fiber) })
  if (actors.size > maxActors) actors.delete(actors.keys().next().value!)
}

/** Returns undefined if no row of this node can wait for the actor. Otherwise the result must be called after a delivery. */
export const joinedRowsOf = (env: Environment, actorKey: string, fiber: AnyFiber): (() => void) | undefined => {
  const actors = nodes.get(env)
  const joined = actors?.get(actorKey)
  if (actors === undefined || joined === undefined) return undefined
  const hasEnded = !isOpen(Fibers.contextOf(fiber)) && !isOfOthers(env, joined, fiber)
  return () => {
    if (hasEnded && actors.get(actorKey) === joined) actors.delete(actorKey)
  }
}
