/** `ClusterNode` on a real PostgreSQL server. */
import { Effect, Layer } from "effect"
import {
  ActorNode,
  Datasets,
  DistributedSort,
  MutualExclusion,
  TransactionalStore,
  TwoPhaseCommit
} from "synod/cluster"
import { describe, expect, it, onTestFinished } from "vitest"
import { binaries, start as startPostgres } from "../../benchmarks/suites/commit/postgres.js"
import { Counter } from "../durable/actors/actor-node/support.js"
import { once, patient, start } from "./live.js"
import { add, greeter, greetings, isReady, on, portableInRealTime, soon, Total, total, usePortable } from "./support.js"

describe.skipIf(binaries() === undefined)("a node on PostgreSQL", () => {
  it("runs the same program on the shared log, and refuses what needs a disk or fixed members", async () => {
    const { port, stop, username } = await startPostgres()
    onTestFinished(() => void stop())
    const settings = { postgresUrl: `postgres://${username}@127.0.0.1:${port}/postgres`, listen: "127.0.0.1:0" }
    // a schema that ActorNode has named keeps its name
    await once(ActorNode.layer([Counter], { ...settings, partitions: 4, timeout: "1 minute" }), add("bob"))
    await expect(once(on(Total.layer, { ...settings, cluster: "green" }), total)).rejects.toThrow(
      /SYNOD_CLUSTER=synod:/
    )

    const nodeOf = (id: string) => start(on(portableInRealTime, { ...patient, ...settings, id, lostAfter: "1 minute" }))
    const [a, b] = [nodeOf("a"), nodeOf("b")]
    await Promise.all([a, b].map((node) => node.runPromise(soon(isReady))))
    await a.runPromise(usePortable(1, "a,b"))
    await a.dispose()
    await nodeOf("c").runPromise(usePortable(2, "b,c"))
    await b.dispose()

    const other = { ...settings, postgresSchema: "other", create: true }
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
      [Layer.effectDiscard(TransactionalStore.make({ name: "stock" })), /needs a lasting disk, but/],
      [MutualExclusion.layerLamport({ node: "d", nodes: ["d"] }), /PostgreSQL has no lasting disk/]
    ] as const
    for (const [layer, reason] of refused) {
      await expect(d!.runPromise(Effect.provide(Effect.void, layer))).rejects.toThrow(reason)
    }
  })
})
