/** A store needs room for a whole batch, whereas a node asks a step only for the bytes that it adds. */
import { Effect, Exit } from "effect"
import { Capacity } from "synod/durable/actors/internal/runtime/Capacity"
import { expect, it } from "vitest"

it("a step that a full store refuses again and again is soon refused by the node, which ends the restarts", () => {
  const usage = { bytes: 990_000, maxBytes: 1_000_000, isFull: false, tables: {} }
  const tasks = { now: () => 0, warn: () => {}, log: () => {}, run: (_, onExit) => onExit(Exit.succeed(usage)) }
  const capacity = new Capacity({ usage: Effect.succeed(usage) }, tasks, 1_000)
  // the step replaces a state of 50,000 bytes by one that is 100 bytes longer
  let refusals = 0
  while (refusals < 100 && capacity.take(100)) {
    capacity.onRefusal(50_100)
    refusals++
  }
  expect(refusals).toBe(9)
})
