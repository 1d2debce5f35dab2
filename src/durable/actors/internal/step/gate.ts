/** Lets a call of a step or a job leave only after the earlier steps of its actor, and after their sends to the same actor. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import { laneOf } from "../../../../protocols/durable-actors/Lanes.js"
import { lastSend } from "../../../../protocols/durable-actors/Owner.js"
import { sessionOf } from "../../../../protocols/durable-actors/Types.js"
import { Refused } from "../errors.js"
import type { Epoch } from "../partition/Epoch.js"

/** A job calls without a commit for this time after the store has confirmed its epoch. */
export const jobLeaseMillis = 10_000

export interface Gated {
  /** The key of the calling actor. */
  readonly from: string
  readonly callee: { readonly key: string; readonly partition: number }
  readonly deadline: number
  /** True if a recent confirmation of the epoch is enough, because all that the call depends on is durable. */
  readonly needsNoCommit: boolean
  /** Returns true if a step of the called actor waits for this call. That actor can then handle no send. */
  readonly isCalleeBlocked?: () => boolean
}

const hasMoved = () => new Refused({ reason: "Unreachable", detail: "the calling actor has moved" })

const confirmedAt = new WeakMap<Epoch, number>()

/** The latch of each epoch that opens at its next delivery. */
const deliveries = new WeakMap<Epoch, Microtask.Latch>()

/** Call it when a send of this epoch has been handled. */
export const noteDelivery = (epoch: Epoch): void => {
  const latch = deliveries.get(epoch)
  deliveries.delete(epoch)
  latch?.openUnsafe()
}

const pause = (epoch: Epoch, millis: number): Effect.Effect<void> =>
  epoch.env.tasks.mode.pause(millis, () => deliveries.getOrInsertComputed(epoch, () => new Microtask.Latch()).await)

/** Waits until the steps so far are durable, and the store has confirmed the epoch. */
const commit = (epoch: Epoch): Effect.Effect<void, Refused> =>
  epoch.wait<void, Refused>((done) => {
    const now = epoch.env.tasks.now()
    epoch.step({
      onCommitted: () => {
        confirmedAt.set(epoch, now)
        done()
      }
    })
  }, Effect.failSync(hasMoved))

/** Waits until a committed send has been handled. It looks at growing intervals, up to twice in a tick of the node. */
const delivery = (epoch: Epoch, gated: Gated, sequence: number, millis: number): Effect.Effect<void, Refused> => {
  const { callee, deadline, isCalleeBlocked } = gated
  const { driver, tasks, ticker } = epoch.env
  if (epoch.owned === undefined) return Effect.fail(hasMoved())
  if (laneOf(driver.state, sessionOf(epoch.partition), callee.partition)?.calls.has(String(sequence)) !== true) {
    return Effect.void
  }
  if (isCalleeBlocked?.() === true) {
    const detail =
      "the called actor waits for the calling one, and has not handled its earlier send; use self.send instead"
    return Effect.fail(new Refused({ reason: "Deadlock", detail }))
  }
  if (tasks.now() < deadline) {
    const next = Math.min(2 * millis, Math.max(50, ticker.interval / 2))
    return Effect.flatMap(pause(epoch, millis), () => delivery(epoch, gated, sequence, next))
  }
  const detail = "an earlier send of the calling actor to this one has not been handled before the deadline"
  return Effect.fail(new Refused({ reason: "Unreachable", detail }))
}

/** Waits until the earlier steps of the actor are durable, and their sends to the called actor have been handled. */
export const earlierSteps = (epoch: Epoch, gated: Gated): Effect.Effect<void, Refused> =>
  Effect.suspend(() => {
    const { env: { tasks }, owned } = epoch
    const sequence = owned && lastSend(owned, gated.from, gated.callee.key)
    if (sequence !== undefined) return Effect.flatMap(commit(epoch), () => delivery(epoch, gated, sequence, 1))
    const isLeased = owned !== undefined && tasks.now() - (confirmedAt.get(epoch) ?? -Infinity) < jobLeaseMillis
    return gated.needsNoCommit && isLeased ? Effect.void : commit(epoch)
  })
