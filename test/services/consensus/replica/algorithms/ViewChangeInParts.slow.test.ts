import { Effect, Layer } from "effect"
import { KeyValue, Network, Pbft } from "synod"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"
import { probedNetwork } from "../../../../swarm/probes.js"

const nodes = ["a", "b", "c", "d"]
const keys = Object.fromEntries(nodes.map((node) => [node, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(nodes.map((node) => [node, keys[node]!.publicKey]))

const narrowIn = (moments: Set<string>) => {
  const narrow = Layer.effect(
    Network.Network,
    Effect.map(Network.Network, (all) => probedNetwork(all, 2_000, (moment) => moments.add(moment), () => {}))
  )
  return (node: string) => {
    const secrets = Object.fromEntries(nodes.map((peer) => [peer, [node, peer].sort().join()]))
    const authentication = { _tag: "Hmac", privateKey: keys[node]!.privateKey, publicKeys, secrets } as const
    return KeyValue.layer.pipe(Layer.provide(Pbft.layer({ node, nodes, authentication })), Layer.provide(narrow))
  }
}

it("PBFT replaces its primary although a view change exceeds the messages of the network", async () => {
  const moments = new Set<string>()
  const layerOf = narrowIn(moments)
  const value = await simulate(Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const [a, b] = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)))
    for (let i = 0; i < 10; i++) yield* b!.run(KeyValue.put("key", `${i}`))
    yield* a!.kill
    return yield* b!.run(Effect.retry(KeyValue.get("key"), { times: 3 }))
  }))
  expect(value).toMatchObject({ value: "9" })
  expect(moments).toContain("view change in parts")
})

it("PBFT orders a batch whose signatures exceed the messages of the network", async () => {
  const moments = new Set<string>()
  const layerOf = narrowIn(moments)
  await simulate(Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const all = yield* Effect.forEach(nodes, (node) => cluster.start(node, layerOf(node)))
    yield* Effect.forEach(all, (node) => node.run(KeyValue.put("first", "x")))
    const puts = all.flatMap((node) =>
      Array.from({ length: 8 }, (_, i) => Effect.delay(node.run(KeyValue.put(`k${i}`, "x".repeat(200))), i))
    )
    yield* Effect.all(puts, { concurrency: "unbounded" })
  }))
  expect(moments).toContain("view change in parts")
})
