import { Effect } from "effect"
import { expect } from "vitest"
import { range, story, together } from "../stage.js"
import { credit, debit, transaction, walletWith } from "./market.js"

story("releases that disagree about `hot` do not deadlock", function*(stage) {
  const [First, Second] = ["ann", "bob"].map((hot) => walletWith({ hot: (id) => id === hot }))
  const hosts = [[yield* stage.host("a", [First]), First], [yield* stage.host("b", [Second]), Second]]
  yield* Effect.sleep(5_000)
  const pay = ([host, type]) =>
    host.run(transaction([debit("ann", 1, type), credit("bob", 1, type)], { timeout: 1_000 }))
  const answers = yield* together(range(20), (i) => pay(hosts[i % 2]))
  expect(answers.map(([left]) => left).toSorted()).toEqual(range(20).map((i) => 80 + i))
}, { seeds: 3 })
