/** Which calls of a node have the rows of the inbox delivered first. */
import { Effect } from "effect"
import { joinedRowsOf, noteJoinedRow } from "synod/durable/actors/internal/calls/joinedRows"
import { actorKey } from "synod/durable/actors/internal/rows/rowKeys"
import { expect, it } from "vitest"

it("a call follows a tell that the node had no room to remember, and needs only one delivery for that", () => {
  let now = 0
  const env = { tasks: { now: () => now } }
  const fiber = Effect.runFork(Effect.void)
  const join = (id) => noteJoinedRow(env, actorKey("Order", String(id)), fiber)
  /** Returns whether a call needs a delivery. */
  const call = (type, id) => {
    const onDelivered = joinedRowsOf(env, actorKey(type, String(id)), fiber)
    onDelivered?.()
    return onDelivered !== undefined
  }
  for (let id = 0; id <= 100_000; id++) join(id)
  // the transaction may still be open
  expect([call("Order", 0), call("Order", 0), call("Cart", 0)]).toEqual([true, true, false])

  now += 60_000
  expect([call("Order", 0), call("Order", 0)]).toEqual([true, false])
  for (let id = 0; id <= 100_000; id++) join(id)
  expect(call("Order", 0)).toBe(true)
})
