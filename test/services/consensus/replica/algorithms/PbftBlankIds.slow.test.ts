import { Context, Effect, Layer } from "effect"
import { KeyValue, Network, Pbft, Storage } from "synod"
import { expect, it } from "vitest"
import { simulate } from "../../../../lab/testing/nodesSupport.js"

/** A replica would take an old order in the log, and the late replies to it, for the answer to its new request. */
it("a replica with a blank disk repeats no id of its earlier orders", () =>
  simulate(Effect.gen(function*() {
    const nodes = ["a", "b", "c", "d"]
    const keys = nodes.map(() => Pbft.generateKeys())
    const publicKeys = Object.fromEntries(nodes.map((node, i) => [node, keys[i].publicKey]))
    const authentication = { _tag: "Ed25519", privateKey: keys[1].privateKey, publicKeys } as const
    const firstId = Effect.scoped(Effect.gen(function*() {
      const network = Context.get(yield* Layer.build(Network.layerMemory()), Network.Network)
      const ids: Array<number> = []
      const send = (_, { message }) => void (message?._tag === "Order" && ids.push(message.order.id))
      // the peers are reachable, and compare no disks
      const links = { send, reachable: () => true, peer: undefined }
      const join = (options) => Effect.map(network.join(options), (endpoint) => ({ ...endpoint, ...links }))
      const store = yield* Layer.build(KeyValue.KeyValue.layer.pipe(
        Layer.provide(Pbft.layer({ node: "b", nodes, authentication })),
        Layer.provide([Storage.layerMemory, Layer.succeed(Network.Network, { ...network, join })])
      ))
      yield* Effect.ignore(Context.get(store, KeyValue.KeyValue).get("k", { timeout: 100 }))
      expect(ids).not.toEqual([])
      return ids[0]
    }))
    expect(yield* firstId).not.toBe(yield* firstId)
  })))
