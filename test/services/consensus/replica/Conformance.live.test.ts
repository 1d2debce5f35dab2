/**
 * The guarantees of every algorithm over every network and storage. The history of the clients is linearizable through
 * crashes and a partition, and all nodes end in the same state.
 */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import * as Grudge from "synod/network/Grudge"
import * as EtcdLog from "synod/services/EtcdLog"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import type { OutcomeUnknown, Status, Unavailable } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import type { Server } from "../../../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { inSoak, isSoak } from "../../../scale.js"
import type { Algorithm, Cluster, Grounds } from "../../support.js"
import { cluster, fileLayer, going, id, memoryGrounds, names, quiet, tcpGrounds } from "../../support.js"
import { workload } from "../../workload.js"
import { linkedCluster } from "../shared-log/cluster.js"
import { etcdServer, isInstalled as isEtcdInstalled } from "../shared-log/etcdServer.js"
import { postgres } from "../shared-log/postgres.js"

const keys = Object.fromEntries(names.map((name) => [name, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(names.map((name) => [name, keys[name]!.publicKey]))

/** With three nodes no node may be Byzantine, and one may be lost. */
const pbft: Algorithm = (options) =>
  Pbft.layer({
    faults: 0,
    ...options,
    patience: 400,
    authentication: { _tag: "Ed25519", privateKey: keys[options.node]!.privateKey, publicKeys }
  })

/** One line for each algorithm. */
const algorithms: ReadonlyArray<readonly [string, Algorithm]> = [
  ["Raft", Raft.layer],
  ["Multi-Paxos", MultiPaxos.layer],
  ["PBFT", pbft]
]

const grounds: ReadonlyArray<readonly [string, Grounds, "virtual" | "real"]> = [
  ["memory network, memory storage", memoryGrounds(), "virtual"],
  ["TCP, files", tcpGrounds(fileLayer), "real"],
  ["memory network through its codec, files", memoryGrounds({}, fileLayer, { serialise: true }), "real"],
  ["TCP, memory storage", tcpGrounds(Storage.layerMemory), "real"]
]

/**
 * A soak runs each algorithm in memory and over TCP with files, and Raft also on their combinations. Otherwise each
 * has one of them. PBFT has the one in memory, because its signatures make the other one ten times as expensive.
 */
const groundsOf = (algorithm: Algorithm) => {
  if (isSoak) return algorithm === Raft.layer ? grounds : grounds.slice(0, 2)
  return algorithm === pbft ? grounds.slice(0, 1) : grounds.slice(1, 2)
}

const networked = (algorithm: Algorithm, ground: Grounds) =>
  cluster({ timeout: "2 seconds", snapshotEvery: 64, checkpointBytes: 20_000 }, ground, algorithm)

/** Why a node has stopped. */
const problemOf = ({ problem, role }: Status) => role === "stopped" ? problem : undefined

/** On a busy machine a node may miss the deadline of its client, but it must not stop. */
const eventually = <A>(effect: Effect.Effect<A, Unavailable | OutcomeUnknown>) =>
  Effect.retry(effect, { while: (error) => error._tag === "OutcomeUnknown" || error.reason === "NoLeader" })

/** `disturb` adds further faults. Returns the sum of the incarnations of the nodes. */
const story = <E>(
  start: Effect.Effect<Cluster, E, Scope.Scope>,
  think: number,
  disturb: Effect.Effect<void> = Effect.void
) =>
  Effect.gen(function*() {
    const nodes = yield* start
    yield* eventually(nodes.stores.a.put("warm", "up"))
    const load = workload(nodes, Choice.random(7), think)
    let isOver = false
    // depends on the completed operations, and not only on the time, because clients are slow on a busy machine
    const answered = (more: number) => {
      const enough = load.tally.ok + more
      return Effect.repeat(Effect.sleep(20), { until: () => load.tally.ok >= enough })
    }
    const nemesis = Effect.gen(function*() {
      yield* answered(15)
      yield* nodes.stores[yield* nodes.leader].replica.crash(new Error("a bug in the leader"))
      yield* answered(20)
      const cut = yield* nodes.leader
      yield* nodes.partition(Grudge.components([id(cut)], names.filter((name) => name !== cut).map(id)))
      yield* Effect.sleep(900) // the leader that is cut off must notice
      yield* nodes.heal
      yield* answered(20)
      const stopped = yield* nodes.leader
      yield* nodes.stop(stopped)
      yield* answered(10)
      yield* nodes.restart(stopped)
      yield* disturb
      yield* answered(15)
      isOver = true
    })
    yield* Effect.all([nemesis, ...Array.from({ length: 6 }, (_, i) => load.client(i, () => isOver))], {
      concurrency: "unbounded"
    })
    expect(load.tally.ok).toBeGreaterThanOrEqual(80)
    expect(load.verdict()).toMatchObject({ verdict: "consistent" })
    const problems = yield* Effect.forEach(names, (name) => Effect.map(nodes.stores[name].replica.status, problemOf))
    expect(problems).toEqual([undefined, undefined, undefined])
    yield* eventually(nodes.stores.a.put("k9", "last"))
    const contents = yield* Effect.forEach(
      names,
      (name) => eventually(nodes.stores[name].replica.read((store) => JSON.stringify(store)))
    )
    expect(new Set(contents).size).toBe(1)
    const restarts = yield* Effect.forEach(
      names,
      (name) => Effect.map(nodes.stores[name].replica.status, (s) => s.incarnation)
    )
    return restarts.reduce((sum, incarnation) => sum + incarnation, 0)
  })

// one after the other: stories on virtual time need the whole processor, and those on real time would miss their
// deadlines
describe.each(algorithms)("KeyValue over %s: conformance", (_, algorithm) => {
  // a story ends after a number of operations, which takes long on a busy machine
  const timeout = 240_000
  for (const [name, ground, time] of groundsOf(algorithm)) {
    const law = `a linearizable history through a crash, a partition and a restart: ${name}`
    const run = (think: number) =>
      Effect.map(story(networked(algorithm, ground), think), (incarnations) => expect(incarnations).toBe(5))
    if (time === "virtual") it.effect(law, () => going(run(60), 25), timeout)
    else it.live(law, () => quiet(run(8)), timeout)
  }

  if (!isSoak && algorithm !== Raft.layer) return
  it.effect(
    "on a network with every fault the history is linearizable, and an operation that was Unavailable had no effect",
    () =>
      going(
        Effect.gen(function*() {
          const nodes = yield* cluster(
            { timeout: "1 second" },
            memoryGrounds({
              choice: Choice.random(11),
              faults: {
                loss: 0.1,
                duplication: 0.1,
                reordering: { probability: 0.1, within: 60 },
                delay: { _tag: "Exponential", min: 0, mean: 5 }
              }
            }),
            algorithm
          )
          const load = workload(nodes, Choice.random(12), 60)
          let isOver = false
          const cuts = Effect.gen(function*() {
            for (let round = 0; round < 3; round++) {
              yield* Effect.sleep(1_000)
              const cut = yield* nodes.leader
              yield* nodes.partition(Grudge.components([id(cut)], names.filter((name) => name !== cut).map(id)))
              yield* Effect.sleep(1_000)
              yield* nodes.heal
            }
            isOver = true
          })
          yield* Effect.all([cuts, ...Array.from({ length: 6 }, (_, i) => load.client(i, () => isOver))], {
            concurrency: "unbounded"
          })
          expect(load.tally.ok).toBeGreaterThan(60)
          expect(load.tally.unknown).toBeGreaterThan(0)
          expect(load.verdict()).toMatchObject({ verdict: "consistent" })
        }),
        25
      ),
    timeout
  )
})

const onLog = { timeout: 2_000, snapshotEvery: 64 }

const isInstalled = binaries() !== undefined

describe.skipIf(!isInstalled)("KeyValue over a shared log in PostgreSQL: conformance", () => {
  let server: Server
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())

  it.live(
    "a linearizable history through crashes of a node and of the server, a cut connection, a pause and a restart",
    () => {
      const disturb = Effect.gen(function*() {
        server.kill()
        server.restart()
        yield* Effect.sleep(500)
        server.pause()
        yield* Effect.sleep(1_500) // longer than a statement may take, and than a lease
        server.resume()
      })
      const nodes = linkedCluster(server.port, (port) => postgres({ ...server, port }), onLog)
      return quiet(story(nodes, 8, disturb))
    },
    240_000
  )
})

describe.skipIf(!isEtcdInstalled).each(inSoak("etcd"))("KeyValue over a shared log in %s: conformance", () => {
  it.live(
    "a linearizable history through crashes of a node and of the server, a cut connection, a pause and a restart",
    () =>
      quiet(Effect.gen(function*() {
        const { kill, pause, port, resume, start } = yield* etcdServer()
        const disturb = Effect.gen(function*() {
          yield* kill
          yield* start
          yield* pause
          yield* Effect.sleep(1_500) // longer than a request may take
          yield* resume
        })
        const engine = (port: number) =>
          EtcdLog.layer({ endpoints: `http://127.0.0.1:${port}`, timeout: "2 seconds", lease: "2 seconds" })
        yield* story(linkedCluster(port, engine, onLog), 8, disturb)
      })),
    240_000
  )
})
