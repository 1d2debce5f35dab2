/** The check executes the body of a workflow without the numbers of its run, and the real runtime with them. */
import { expect, it } from "@effect/vitest"
import { payoutCheck } from "../../durable/workflows/payouts.js"
import { scaled } from "../../scale.js"
import { walkerOf } from "./walks.js"

it("the real runtime repeats random runs of a workflow with two faults", async () => {
  const settings = { followsPromises: true, outwardTypes: [] }
  const { replay, unexplored, walk } = walkerOf(payoutCheck(true, { clock: "stored" }), settings)
  const repeat = () => Array.from({ length: scaled(8, 40) }, (_, seed) => replay(walk(seed)) ?? []).flat()
  // an execution id comes from a promise, whose reactions only a callback of the event loop can run
  expect(await new Promise((resolve) => setImmediate(() => resolve(repeat())))).toEqual([])
  expect([...unexplored]).toEqual([])
})
