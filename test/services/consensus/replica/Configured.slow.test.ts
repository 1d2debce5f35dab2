/** Layers that take their options from Effect's `Config`. */
import { PgClient } from "@effect/sql-pg"
import { expect, it } from "@effect/vitest"
import { Config, ConfigProvider, Duration, Effect, Layer, Option, Schema, Stream } from "effect"
import { FetchHttpClient } from "effect/http"
import * as ActorMetrics from "synod/actor/ActorMetrics"
import * as ActorSystem from "synod/actor/ActorSystem"
import { make as nodeId } from "synod/core/NodeId"
import * as Network from "synod/network/Network"
import * as PostgresNetwork from "synod/network/PostgresNetwork"
import * as Generators from "synod/protocols/graph/Generators"
import * as Datasets from "synod/services/algorithms/Datasets"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as DistributedGraph from "synod/services/DistributedGraph"
import * as DistributedLock from "synod/services/DistributedLock"
import * as DistributedSort from "synod/services/DistributedSort"
import * as EtcdLog from "synod/services/EtcdLog"
import * as FailureDetector from "synod/services/FailureDetector"
import * as KeyValue from "synod/services/KeyValue"
import * as LeaderElection from "synod/services/LeaderElection"
import * as MutualExclusion from "synod/services/lock/MutualExclusion"
import * as LogConsensus from "synod/services/LogConsensus"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as PostgresLog from "synod/services/PostgresLog"
import * as Raft from "synod/services/Raft"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import { going } from "../../../virtualTime.js"
import { refusedStorages } from "./clusterStorages.js"

const options = { node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") }
const environment = (node: string) =>
  Effect.provideService(
    ConfigProvider.ConfigProvider,
    ConfigProvider.fromEnvRecord(Object.fromEntries(new Map([["NODE", node], ["NODES", "a"], ["DATA", ""]])), {
      preserveEmptyStrings: true
    })
  )

it.effect.each(
  [["Raft", Raft.layerConfig(options)], ["Multi-Paxos", MultiPaxos.layerConfig(options)]] as const
)(
  "%s takes its options from the configuration, and the store is used through its module",
  ([, consensus]) =>
    going(
      Effect.gen(function*() {
        yield* KeyValue.put("colour", "blue")
        expect(yield* KeyValue.compareAndSet("colour", "red", "green")).toEqual({
          written: false,
          found: Option.some("blue")
        })
        expect(yield* KeyValue.get("colour")).toEqual(Option.some("blue"))
        expect(yield* KeyValue.delete("colour")).toBe(true)
        expect(yield* DistributedLock.withLock("door")((grant) => Effect.succeed(grant.holds))).toBe(1)
      }).pipe(
        Effect.provide([KeyValue.layer, DistributedLock.layer()]),
        Effect.provide(consensus),
        Effect.provide([Network.layerMemory(), Storage.layerMemory]),
        environment("a")
      )
    )
)

const keys = Pbft.generateKeys()
const authentication = Config.succeed(
  {
    _tag: "Ed25519",
    privateKey: keys.privateKey,
    publicKeys: { a: keys.publicKey }
  } as const
)

const stranger = "node \"b\" is not among nodes"
const participants = Config.succeed([])
const consensus = Raft.layer({ node: "a", nodes: ["a"] })
/** Only for layers that refuse their options: they never use it. */
const client = Layer.succeed(PgClient.PgClient, {} as PgClient.PgClient)
const lease = Config.succeed(Duration.millis(1))
const exclusions = {
  Lamport: MutualExclusion.layerLamportConfig,
  "Ricart and Agrawala": MutualExclusion.layerRicartAgrawalaConfig,
  Maekawa: MutualExclusion.layerMaekawaConfig,
  "Suzuki and Kasami": MutualExclusion.layerSuzukiKasamiConfig
}
const log = LogConsensus.layerConfig({ node: options.node, cluster: Config.String("DATA") })
const refused: ReadonlyArray<
  readonly [name: string, reason: string, layer: Layer.Layer<never, unknown, Network.Network | Storage.Storage>]
> = [
  ["Raft", stranger, Layer.flatMap(Raft.layerConfig(options), () => Layer.empty)],
  ["Multi-Paxos", stranger, Layer.flatMap(MultiPaxos.layerConfig(options), () => Layer.empty)],
  ["PBFT", stranger, Layer.flatMap(Pbft.layerConfig({ ...options, authentication }), () => Layer.empty)],
  [
    "a shared log",
    "the name of the cluster is empty",
    Layer.flatMap(Layer.provide(log, SharedLog.layerMemory()), () => Layer.empty)
  ],
  [
    "atomic commit",
    stranger,
    Layer.flatMap(TwoPhaseCommit.layerConfig({ ...options, participants: Config.succeed([]) }), () => Layer.empty)
  ],
  [
    "an actor system",
    "invalid node id",
    Layer.flatMap(ActorSystem.layerConfig({ node: Config.String("DATA") }), () => Layer.empty)
  ],
  [
    "local actors",
    "invalid node id",
    Layer.flatMap(ActorSystem.layerLocalConfig({ node: Config.String("DATA") }), () => Layer.empty)
  ],
  [
    "a detector with a timeout",
    stranger,
    Layer.flatMap(FailureDetector.layerTimeoutConfig(options), () => Layer.empty)
  ],
  ["an adaptive detector", stranger, Layer.flatMap(FailureDetector.layerAdaptiveConfig(options), () => Layer.empty)],
  [
    "a phi-accrual detector",
    stranger,
    Layer.flatMap(FailureDetector.layerPhiAccrualConfig(options), () => Layer.empty)
  ],
  ["SWIM", stranger, Layer.flatMap(FailureDetector.layerSwimConfig(options), () => Layer.empty)],
  ...Object.entries(exclusions).map(([name, layer]) =>
    [name, stranger, Layer.flatMap(layer(options), () => Layer.empty)] as const
  ),
  [
    "a sort",
    stranger,
    Layer.flatMap(
      DistributedSort.layerConfig({ ...options, datasets: Config.succeed(Datasets.memory()) }),
      () => Layer.empty
    )
  ],
  [
    "a graph",
    stranger,
    Layer.flatMap(
      DistributedGraph.layerConfig({ ...options, graph: Config.succeed(Generators.path(3)) }),
      () => Layer.empty
    )
  ],
  [
    "atomic commit with a replicated log",
    stranger,
    Layer.flatMap(
      Layer.provide(TwoPhaseCommit.layerReplicatedConfig({ ...options, participants }), consensus),
      () => Layer.empty
    )
  ],
  [
    "Paxos Commit",
    "invalid f = 2",
    Layer.flatMap(
      TwoPhaseCommit.layerPaxosCommitConfig({
        ...options,
        node: Config.succeed("a"),
        participants,
        f: Config.succeed(2)
      }),
      () => Layer.empty
    )
  ],
  ...refusedStorages,
  [
    "a network over PostgreSQL",
    "invalid node id",
    Layer.flatMap(
      Layer.provide(
        PostgresNetwork.layerConfig({
          cluster: Config.succeed("shop"),
          secret: Config.succeed("secret-0123456789abcdef"),
          node: Config.succeed(""),
          peers: options.nodes
        }),
        client
      ),
      () => Layer.empty
    )
  ],
  [
    "a log in PostgreSQL",
    "lease must be at least 100 ms",
    Layer.flatMap(Layer.provide(PostgresLog.layerConfig({ lease }), client), () => Layer.empty)
  ],
  [
    "a log in PostgreSQL with its own client",
    "lease must be at least 100 ms",
    Layer.flatMap(PostgresLog.layerConnectConfig({}, { lease }), () => Layer.empty)
  ],
  [
    "a log in etcd",
    "is not an HTTP address",
    Layer.flatMap(
      Layer.provide(
        EtcdLog.layerWithoutClientConfig({ endpoints: Config.succeed("etcd") }),
        FetchHttpClient.layer
      ),
      () => Layer.empty
    )
  ]
]

it.effect.each(refused)(
  "an option that the layer of %s refuses is an error of the configuration, with the reason",
  ([, reason, layer]) =>
    Effect.gen(function*() {
      const error = yield* Effect.flip(Effect.scoped(Layer.build(layer)))
      expect(error).toBeInstanceOf(Config.ConfigError)
      expect(String(error)).toContain(reason)
    }).pipe(Effect.provide([Network.layerMemory(), Storage.layerMemory]), environment("b"))
)

it.effect("locks take their options from the configuration", () =>
  Effect.gen(function*() {
    const locks = DistributedLock.layerConfig({ lease: Config.Duration("LEASE") })
    const refused = yield* Effect.flip(Effect.scoped(Layer.build(locks)))
    expect(String(refused)).toContain("LEASE")
    yield* Effect.scoped(Layer.build(DistributedLock.layerConfig({}))) // all options have defaults
  }).pipe(
    Effect.provide(Raft.layer({ node: "a", nodes: ["a"] })),
    Effect.provide([Network.layerMemory(), Storage.layerMemory]),
    environment("a")
  ))

it.effect("commit, mutual exclusion and elections are used through their modules", () =>
  going(
    Effect.gen(function*() {
      expect(yield* MutualExclusion.withLock((token) => Effect.succeed(token > 0))).toBe(true)
      expect(yield* Effect.scoped(MutualExclusion.acquire)).toBeGreaterThan(0)
      const store = yield* TransactionalStore.make({ node: "a", name: "store" })
      const put = TwoPhaseCommit.enlist(store, [{ _tag: "Put", key: "x", value: "1" }])
      const commit = TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants: [store] })
      expect((yield* Effect.provide(TwoPhaseCommit.run([put]), commit))._tag).toBe("Committed")
      expect(yield* store.get("x")).toEqual(Option.some("1"))
      expect(yield* LeaderElection.whileLeading(() => Effect.succeed("leads"))).toBe("leads")
    }).pipe(
      Effect.scoped,
      Effect.provide(MutualExclusion.layerLamport({ node: "a", nodes: ["a"] })),
      Effect.provide(
        Layer.provide(LeaderElection.layerOmega, FailureDetector.layerAdaptive({ node: "a", nodes: ["a"] }))
      ),
      Effect.provide([Network.layerMemory(), Storage.layerMemory])
    )
  ))

it.effect("actors take their options from the configuration", () =>
  Effect.gen(function*() {
    expect((yield* ActorSystem.ActorSystem).node).toBe("a")
    const metrics = ActorMetrics.layerConfig(Config.Duration("INTERVAL"))
    expect(String(yield* Effect.flip(Effect.scoped(Layer.build(metrics))))).toContain("INTERVAL")
  }).pipe(
    Effect.provide(ActorSystem.layerConfig(options)),
    Effect.provide(Network.layerMemory()),
    environment("a")
  ))

it.effect("graphs and failure detectors are used through their modules", () =>
  going(
    Effect.gen(function*() {
      const { distances, parents } = yield* DistributedGraph.breadthFirstSearch(0)
      expect([[...distances], [...parents]]).toEqual([[0, 1, 2], [0, 0, 1]])
      expect([...yield* DistributedGraph.shortestPaths(0)]).toEqual([0, 1, 2])
      expect([...yield* DistributedGraph.components()]).toEqual([0, 0, 0])
      expect((yield* DistributedGraph.pageRank()).length).toBe(3)
      expect([...yield* DistributedGraph.communities({ rounds: 0 })]).toEqual([0, 1, 2])
      expect([...yield* DistributedGraph.clustering()]).toEqual([0, 0, 0])
      expect((yield* Effect.flip(DistributedGraph.run("own")))._tag).toBe("UnknownProgram")

      const other = nodeId("b")
      expect(yield* FailureDetector.opinion(other)).toBe("unknown")
      yield* FailureDetector.watch(other)
      const silent = yield* Stream.runHead(FailureDetector.changes)
      expect(silent).toEqual(Option.some({ _tag: "Suspect", node: "b" }))
      expect([...yield* FailureDetector.suspected]).toEqual(["b"])
      yield* FailureDetector.forget(other)
      const view = yield* Stream.runHead(Stream.filter(FailureDetector.views, ({ nodes }) => nodes.length === 1))
      expect(view).toEqual(Option.some(yield* FailureDetector.view))
    }).pipe(
      Effect.provide(DistributedGraph.layer({ node: "a", nodes: ["a"], graph: Generators.path(3) })),
      Effect.provide(FailureDetector.layerTimeout({ node: "a", nodes: ["a"] })),
      Effect.provide([Network.layerMemory(), Storage.layerMemory])
    )
  ))
