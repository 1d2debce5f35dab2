/**
 * Delivers the committed rows of one actor out of turn, for `deliverWaiting`. It runs at the host of the relay.
 *
 * A row passes from the table to the outbox of the relay, and from there to its actor. It leaves the table only after its send
 * has committed. So the rows have been handled if the table lacks them, and the sends that the outbox has after that are answered.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { lastSend } from "../../../protocols/durable-actors/Owner.js"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import { type DeliveryRequest, relayId, relayType } from "../../actors/internal/calls/Inbox.js"
import { briefOf } from "../../actors/internal/errors.js"
import type { Node } from "../../actors/internal/node.js"
import type { Epoch } from "../../actors/internal/partition/Epoch.js"
import { actorKey, partitionOf, pausedStore } from "../../actors/internal/rows/rowKeys.js"
import { prefixesOf } from "./body.js"
import { lookUp } from "./lookups.js"
import { batches, checkOwner, inTurn, owners, relayBatch } from "./polls.js"
import { withFollowUp } from "./relay.js"
import type { Table } from "./Table.js"

const relayKey = actorKey(relayType, relayId)

const maxPauseMillis = 50

/** The pause after a failure, and while the outbox is full. */
const retryMillis = 200

/** It also ends under a TestClock that nobody moves. */
const pause = (millis: number) => Standstill.unlessStill(Durations.sleep(millis), millis, undefined)

/** Returns the number of the last send of the relay to an actor, unless that has been handled. */
const lastSendTo = ({ owned }: Epoch, key: string): number | undefined => owned && lastSend(owned, relayKey, key)

/** A send enters its lane when its step has committed, and leaves it when it is answered. */
const isAnswered = ({ env: { driver, store }, partition: source }: Epoch, key: string, number: number): boolean => {
  const partition = partitionOf(key, store.partitions)
  for (const [, lane] of driver.state.lanes) {
    if (lane.source !== source || lane.partition !== partition) continue
    return lane.next > number && !lane.calls.has(String(number))
  }
  return false
}

/** Waits for the sends that the outbox has for an actor now. They are handled in order, so the last one stands for all. */
const awaitSends = Effect.fnUntraced(function*(epoch: Epoch, key: string) {
  const number = lastSendTo(epoch, key)
  if (number === undefined) return
  let millis = 1
  while (lastSendTo(epoch, key) !== undefined && !isAnswered(epoch, key, number)) {
    yield* pause(millis)
    millis = Math.min(2 * millis, maxPauseMillis)
  }
})

/** Its result counts only if the store confirms the epoch afterwards. Otherwise another host may have a send that this one lacks. */
export const deliver = (
  node: Node,
  table: Table,
  epoch: Epoch,
  { followUp, id, isOnlyOutbox, lane, millis, type }: DeliveryRequest
): Effect.Effect<void, string> => {
  const key = actorKey(type, id)
  const prefixes = isOnlyOutbox ? [] : prefixesOf({ type, id, lane })
  /** The last rows that the first read has found. Later ones are left to the polls. */
  let lasts: ReadonlyArray<string | undefined> | undefined
  /** An actor that is stuck gets no further rows. */
  let isMoving = false
  let obstacle = "the relay is busy, or its SqlClient does not answer"

  const takeUpTo = Effect.fnUntraced(function*(prefix: string, upTo: string) {
    if (!isMoving && lastSendTo(epoch, key) !== undefined) return "again"
    if (!owners.has(node.env)) yield* checkOwner(node, table, false)
    const { taken, unhandled } = yield* inTurn(node.env, batches, relayBatch(node, table, { prefix, upTo }))
    if (taken > 0 || unhandled < node.env.settings.outboxCapacity) return "again"
    obstacle = "the outbox of the relay is full (outboxCapacity)"
    return "later"
  })

  const takeSome = Effect.gen(function*() {
    const ranges = yield* lookUp(node.env, table, prefixes)
    const bounds = lasts ??= ranges.map((range) => range?.[1])
    const next = ranges.findIndex((range, i) => range !== undefined && BigInt(range[0]) <= BigInt(bounds[i] ?? -1))
    if (next < 0) return "done"
    if (epoch.pauses.holdsAll) return "paused"
    // each attempt of a task with a key may come here. One for each actor is enough, and all would delay the polls
    return yield* inTurn(node.env, key, takeUpTo(prefixes[next]!, bounds[next]!))
  })

  const attempt = Effect.catchCause(takeSome, (cause: Cause.Cause<unknown>) =>
    Effect.sync(() => {
      obstacle = briefOf(cause)
      return "later" as const
    }))

  const all = Effect.gen(function*() {
    while (epoch.status === "serving") {
      const next = yield* attempt
      if (next === "paused") return yield* Effect.fail(pausedStore)
      if (next === "later") yield* pause(retryMillis)
      else yield* awaitSends(epoch, key)
      if (next === "done") return
      isMoving = next === "again"
    }
  })

  const late = Effect.flatMap(Durations.sleep(millis), () =>
    Effect.fail(
      lastSendTo(epoch, key) === undefined
        ? obstacle
        : "their receiver has not handled them in time. `synod admin status` shows whether it is paused or stuck"
    ))
  const bounded = Effect.raceFirst(all, late)
  return followUp === undefined ? bounded : withFollowUp(epoch, { type, id, message: followUp }, bounded)
}
