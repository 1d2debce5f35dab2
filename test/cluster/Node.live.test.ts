/** `ClusterNode` with real files and sockets. */
import { Effect, Layer, Stream } from "effect"
import { mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import {
  ActorNode,
  ClusterNode,
  DistributedSort,
  FaultInjection,
  KeyValue,
  MutualExclusion,
  Network,
  Storage
} from "synod/cluster"
import { ActorStore, DurableActors, Raft } from "synod/durable"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import * as Pbft from "synod/services/Pbft"
import { describe, expect, it } from "vitest"
import { addresses, folder } from "../durable/actors/actor-node/live.js"
import { Counter } from "../durable/actors/actor-node/support.js"
import { once, patient, start } from "./live.js"
import { actors, add, count, everything, isReady, on, soon, Total, total, useEverything } from "./support.js"

describe("a node on TCP", () => {
  it("runs every service on one port and in one folder, also after a restart", async () => {
    const [root, peers] = [folder(), await addresses("a", "b", "c")]
    const nodeOf = (id: string) => start(on(everything(), { ...patient, id, peers, data: join(root, id) }))
    const [a, b, c] = [nodeOf("a"), nodeOf("b"), nodeOf("c")]
    await Promise.all([a, b, c].map((node) => node.runPromise(soon(isReady))))
    await a.runPromise(useEverything(1, "a,b,c"))
    const sorted = DistributedSort.stream("float64", Stream.make(new Uint8Array(Float64Array.of(3, 1, 2).buffer)))
    const [bytes] = await b.runPromise(Stream.runCollect(sorted))
    expect([...new Float64Array(bytes!.slice().buffer)]).toEqual([1, 2, 3])
    await a.dispose()
    const again = nodeOf("a")
    await Promise.all([again, b, c].map((node) => node.runPromise(soon(isReady))))
    await again.runPromise(useEverything(2, "a,b,c"))
    expect(readdirSync(root)).toEqual(["a", "b", "c"])
  })

  it("answers nothing when a fault layer around its sockets loses everything", async () => {
    const [root, peers] = [folder(), await addresses("a", "b")]
    const nodeOf = (id: string) =>
      start(Layer.provideMerge(
        Total.layer,
        ClusterNode.layer({
          ...patient,
          id,
          peers,
          data: join(root, id),
          network: (tcp) => Layer.provide(FaultInjection.layer(), tcp)
        })
      ))
    const [a, b] = [nodeOf("a"), nodeOf("b")]
    expect(await Promise.all([a, b].map((node) => node.runPromise(count(0))))).toEqual([0, 0])
    await a.runPromise(Effect.flatMap(FaultInjection.FaultInjection, (faults) => faults.setFaults({ loss: 1 })))
    const proposal = Effect.flatMap(Total, (replica) => replica.propose(1, { timeout: "500 millis" }))
    await expect(a.runPromise(proposal)).rejects.toThrow()
  })

  it("signs with the keys in its files on PBFT, and names a wrong one", async () => {
    const root = folder()
    mkdirSync(join(root, "keys"))
    for (const name of ["a", "other"]) {
      const { privateKey, publicKey } = Pbft.generateKeys()
      writeFileSync(join(root, `${name}.key`), privateKey)
      writeFileSync(join(root, "keys", `${name}.pub`), publicKey)
    }
    const options = { algorithm: "pbft", data: join(root, "data"), pbftPublicKeys: join(root, "keys") } as const
    const withKey = (name: string) =>
      on(Layer.merge(Total.layer, actors), { ...options, pbftKeyFile: join(root, `${name}.key`) })
    expect(await once(withKey("a"), Effect.all([count(), add()]))).toEqual([1, 1])
    await expect(once(withKey("other"), total)).rejects.toThrow(/other.key does not belong to .*a\.pub/)
  })
})

describe("the folder of a node", () => {
  it("is shared by ActorNode and ClusterNode, in both directions", async () => {
    const data = folder()
    const own = ActorNode.layer([Counter], { data, partitions: 4 })
    expect(await once(own, add())).toBe(1)
    expect(await once(on(Layer.merge(actors, Total.layer), { data }), Effect.all([add(), count()]))).toEqual([2, 1])
    expect(await once(own, add())).toBe(3)
  })

  it("may have been written by layers that were wired by hand", async () => {
    const data = folder()
    const place = { node: "a", nodes: ["a"] }
    const byHand = Layer.merge(Total.layer, MutualExclusion.layerLamport(place)).pipe(
      Layer.provide(Raft.layer(place)),
      Layer.provide([Network.layerMemory(), Storage.layerFile({ directory: data })])
    )
    const use = Effect.all([count(), MutualExclusion.withLock(Effect.succeed)])
    const [, first] = await once(byHand, use)
    const [counted, second] = await once(on(Layer.merge(Total.layer, MutualExclusion.layerLamport()), { data }), use)
    expect(counted).toBe(2)
    expect(second).toBeGreaterThan(first)
  })

  it("is refused with the remedy if it has another name or algorithm", async () => {
    const data = folder()
    await once(on(Total.layer, { data }), count())
    await expect(once(on(Total.layer, { data, id: "b" }), total)).rejects.toThrow(/SYNOD_ID=a and SYNOD_CLUSTER=synod/)
    await expect(once(on(Total.layer, { data, algorithm: "multi-paxos" }), total)).rejects.toThrow(
      /by raft.*SYNOD_ALGORITHM/
    )
    expect(await once(on(Total.layer, { data }), total)).toBe(1)
  })

  it("is refused with the remedy if it has another kind of store", async () => {
    const [inMemory, onDisk, ofKeys] = [folder(), folder(), folder()]
    const byHand = (directory: string) =>
      DurableActors.layer([Counter]).pipe(
        Layer.provide(ActorStore.layerConsensusWith({ partitions: 4 })),
        Layer.provide(Raft.layer({ node: "a", nodes: ["a"] })),
        Layer.provide([Network.layerMemory(), Storage.layerFile({ directory })])
      )
    await once(byHand(inMemory), add())
    await expect(once(on(actors, { data: inMemory }), add())).rejects.toThrow(/ActorStore.layerConsensus/)
    expect(await once(byHand(inMemory), add())).toBe(2)
    await once(on(actors, { data: onDisk }), add())
    await expect(once(byHand(onDisk), add())).rejects.toThrow(/ActorNode.*DiskActorStore/)
    expect(await once(on(actors, { data: onDisk }), add())).toBe(2)
    await once(on(KeyValue.layer, { data: ofKeys }), KeyValue.put("a", "b"))
    await expect(once(on(DiskKeyValue.layer, { data: ofKeys }), KeyValue.get("a"))).rejects.toThrow(/KeyValue/)
  })
})
