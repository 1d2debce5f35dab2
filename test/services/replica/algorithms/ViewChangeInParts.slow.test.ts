import { Effect, Layer } from "effect"
import { KeyValue, Network, Pbft } from "synod"
import { Nodes } from "synod/testing"
import { expect, it } from "vitest"
import { probedNetwork } from "../../../../src/swarm/probes.js"
import { simulate } from "../../../lab/testing/nodesSupport.js"

const nodes = ["a", "b", "c", "d"]
const keys = Object.fromEntries(nodes.map((node) => [node, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(nodes.map((node) => [node, keys[node]!.publicKey]))

it("PBFT replaces its primary although a view change exceeds the messages of the network", async () => {
  const moments = new Set<string>()
  const narrow = Layer.effect(
    Network.Network,
    Effect.map(Network.Network, (all) => probedNetwork(all, 2_000, (moment) => moments.add(moment), () => {}))
  )
  const layerOf = (node: string) => {
    const secrets = Object.fromEntries(nodes.map((peer) => [peer, [node, peer].sort().join()]))
    const authentication = { _tag: "Hmac", privateKey: keys[node]!.privateKey, publicKeys, secrets } as const
    return KeyValue.layer.pipe(Layer.provide(Pbft.layer({ node, nodes, authentication })), Layer.provide(narrow))
  }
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
