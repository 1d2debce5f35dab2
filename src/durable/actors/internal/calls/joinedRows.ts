/**
 * The actors to which this node has made a `tell` inside a SQL transaction. That row may still wait in the inbox, so a direct call
 * of such an actor has its committed rows delivered first.
 *
 * A delivery finds no row of an open transaction, and Effect does not report the end of one. So an actor is forgotten after a delivery
 * that was begun outside of a transaction by the only fiber that has joined rows, or a long time after the last row.
 */
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import { isOpen } from "../../../../fibers/OpenTransactions.js"
import type { Environment } from "../partition/Environment.js"
import { addressOf } from "../rows/rowKeys.js"

/** The last row for an actor. */
interface Joined {
  /** Monotonic. */
  readonly at: number
  /** Undefined if several fibers have joined rows. */
  readonly fiber: WeakRef<AnyFiber> | undefined
}

interface Memory {
  /** By the key of the actor, with the oldest first. */
  readonly actors: Map<string, Joined>
  /** By type, when the last row was joined whose actor had no room there. Any actor of such a type may have a row. */
  readonly droppedAt: Map<string, number>
  /** The actors of those types that are known to have none. */
  readonly delivered: Set<string>
}

const nodes = new WeakMap<Environment, Memory>()

/** A node remembers this many actors with rows, in about 20 MB, and as many without. */
const maxActors = 100_000

/** A transaction is taken to have ended this long after it has joined a row. */
const longestTransactionMillis = 60_000

/** True if the open transaction of another fiber may have a row. */
const isOfOthers = (env: Environment, { at, fiber }: Joined, own: AnyFiber): boolean =>
  fiber?.deref() !== own && env.tasks.now() - at < longestTransactionMillis

export const noteJoinedRow = (env: Environment, actorKey: string, fiber: AnyFiber): void => {
  const { actors, delivered, droppedAt } = nodes.getOrInsertComputed(env, (): Memory => (
    { actors: new Map(), droppedAt: new Map(), delivered: new Set() }
  ))
  const earlier = actors.get(actorKey)
  const isShared = earlier !== undefined && isOfOthers(env, earlier, fiber)
  delivered.delete(actorKey)
  actors.delete(actorKey)
  actors.set(actorKey, { at: env.tasks.now(), fiber: isShared ? undefined : new WeakRef(fiber) })
  if (actors.size <= maxActors) return

  // many at once, because the search for a Map's first entry passes all that were deleted before it
  for (const [oldest, { at }] of actors.entries().take(maxActors / 10)) {
    actors.delete(oldest)
    droppedAt.set(addressOf(oldest).type, at)
  }
}

/** Returns undefined if no row of this node can wait for the actor. Otherwise the result must be called after a delivery. */
export const joinedRowsOf = (env: Environment, actorKey: string, fiber: AnyFiber): (() => void) | undefined => {
  const memory = nodes.get(env)
  if (memory === undefined) return undefined
  const { actors, delivered, droppedAt } = memory
  const joined = actors.get(actorKey)
  const lastDrop = () => droppedAt.size === 0 ? undefined : droppedAt.get(addressOf(actorKey).type)
  if (joined === undefined && (delivered.has(actorKey) || lastDrop() === undefined)) return undefined

  const begunAt = env.tasks.now()
  const hasEnded = !isOpen(fiber.context) && (joined === undefined || !isOfOthers(env, joined, fiber))
  return () => {
    if (!hasEnded || actors.get(actorKey) !== joined) return
    actors.delete(actorKey)
    if (delivered.size >= maxActors) delivered.clear()
    if (begunAt - (lastDrop() ?? Infinity) >= longestTransactionMillis) delivered.add(actorKey)
  }
}
