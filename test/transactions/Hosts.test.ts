import { Effect } from "effect"
import { expect } from "vitest"
import { outcomeOf, range, story, together } from "../durable-actors/stage.js"
import { credit, transaction, Wallet } from "./market.js"

// The others remove the notes of a silent host, and its next heartbeat brings it back without them.
story("a host that has lost its notes is not taken for one of Synod 0.4.0", function*({ host, store }) {
  yield* host("a", [Wallet])
  const b = yield* host("b", [Wallet])
  yield* Effect.sleep(2_000)
  const { members } = yield* store.coordinate([], [])
  const removals = members.filter(([key]) => key.endsWith("/version"))
    .map(([key]) => ({ table: "members", key, value: undefined }))
  expect(removals).toHaveLength(2)
  yield* store.coordinate(removals, [])
  const calls = together(range(20), (i) => Effect.delay(outcomeOf(transaction([credit(`w${i}`, 1)])), 100 * i))
  expect(yield* b.run(calls)).not.toContain("Unsupported")
})
