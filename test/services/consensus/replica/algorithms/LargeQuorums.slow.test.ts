import { Effect, Layer } from "effect"
import { KeyValue, MultiPaxos } from "synod"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"

const begin = (size: number, quorums: { readonly elect: number; readonly commit: number }, delay: number) =>
  simulate(Effect.gen(function*() {
    const nodes = [..."abcdefg"].slice(0, size)
    const cluster = yield* Nodes.make()
    const start = (node: string) =>
      cluster.start(node, Layer.provide(KeyValue.layer, MultiPaxos.layer({ node, nodes, quorums })))
    const [first] = yield* Effect.forEach(nodes.slice(0, -1), start)
    if (delay < Infinity) yield* Effect.delay(start(nodes.at(-1)!), delay)
    return yield* first!.run(Effect.isSuccess(Effect.retry(KeyValue.put("key", "value"), { times: 2 })))
  }))

it.each([[4, 4, 1], [5, 5, 1], [5, 1, 5]])(
  "%i nodes of Multi-Paxos with quorums of %i and %i begin although one starts late",
  async (size, elect, commit) => expect(await begin(size, { elect, commit }, 1_000)).toBe(true)
)

it("five nodes with quorums of 4 and 2 begin without the fifth", async () => {
  expect(await begin(5, { elect: 4, commit: 2 }, Infinity)).toBe(true)
})
