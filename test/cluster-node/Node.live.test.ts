/** `ClusterNode` with real files, sockets and PostgreSQL. */
import { Effect, Layer, ManagedRuntime, Stream } from "effect"
import { mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import {
  ActorNode,
  ClusterNode,
  Datasets,
  DistributedSort,
  FaultInjection,
  KeyValue,
  MutualExclusion,
  Network,
  Storage,
  TransactionalStore,
  TwoPhaseCommit
} from "synod/cluster"
import { ActorStore, DurableActors, Raft } from "synod/durable"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import * as Pbft from "synod/services/Pbft"
import { describe, expect, it, onTestFinished } from "vitest"
import { binaries, start as startPostgres } from "../../benchmarks/suites/commit/postgres.js"
import { addresses, folder } from "../actor-node/live.js"
import { Counter } from "../actor-node/support.js"
import {
  actors,
  add,
  count,
  everything,
  greeter,
  greetings,
  isReady,
  on,
  portable,
  soon,
  Total,
  total,
  useEverything,
  usePortable
} from "./support.js"

const patient = { lostAfter: "5 seconds", replicas: { timeout: "1 minute" } } as const

const start = <A, E>(layer: Layer.Layer<A, E>) => {
  const node = ManagedRuntime.make(layer)
  onTestFinished(() => node.dispose())
  return node
}

const once = <A, E, B, E2>(layer: Layer.Layer<A, E>, effect: Effect.Effect<B, E2, NoInfer<A>>) =>
  Effect.runPromise(Effect.provide(effect, layer))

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

describe.skipIf(binaries() === undefined)("a node on PostgreSQL", () => {
  it("runs the same program on the shared log, and refuses what needs a disk or fixed members", async () => {
    const { port, stop, username } = await startPostgres()
    onTestFinished(() => void stop())
    const settings = { postgresUrl: `postgres://${username}@127.0.0.1:${port}/postgres`, listen: "127.0.0.1:0" }
    // a schema that ActorNode has named keeps its name
    await once(ActorNode.layer([Counter], { ...settings, partitions: 4 }), add("bob"))
    await expect(once(on(Total.layer, { ...settings, cluster: "green" }), total)).rejects.toThrow(
      /SYNOD_CLUSTER=synod:/
    )

    const nodeOf = (id: string) => start(on(portable, { ...patient, ...settings, id }))
    const [a, b] = [nodeOf("a"), nodeOf("b")]
    await Promise.all([a, b].map((node) => node.runPromise(soon(isReady))))
    await a.runPromise(usePortable(1, "a,b"))
    await a.dispose()
    await nodeOf("c").runPromise(usePortable(2, "b,c"))
    await b.dispose()

    const other = { ...settings, postgresSchema: "other" }
    // plain actors find each other without durable ones
    const [d, e] = ["d", "e"].map((id) => start(on(greeter, { ...other, id })))
    await Promise.all(
      [d!, e!].map((node) => node.runPromise(soon(Effect.map(greetings, (names) => expect(names).toBe("d,e")))))
    )
    await expect(once(on(Total.layer, { ...other, cluster: "green" }), total)).rejects.toThrow(/SYNOD_CLUSTER=synod:/)
    const refused = [
      [TwoPhaseCommit.layer({ participants: [] }), /two-phase commit needs a lasting disk and a fixed list of members/],
      [MutualExclusion.layerLamport(), /mutual exclusion "lock" needs a lasting disk/],
      [DistributedSort.layer({ datasets: Datasets.memory() }), /sort needs a fixed list of members/],
      [Layer.scopedDiscard(TransactionalStore.make({ name: "stock" })), /needs a lasting disk, but/],
      [MutualExclusion.layerLamport({ node: "d", nodes: ["d"] }), /PostgreSQL has no lasting disk/]
    ] as const
    for (const [layer, reason] of refused) {
      await expect(d!.runPromise(Effect.provide(Effect.void, layer))).rejects.toThrow(reason)
    }
  })
})
