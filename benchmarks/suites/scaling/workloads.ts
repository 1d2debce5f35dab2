/** Puts at the leader and asks of durable actors, on simulated nodes with default options. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { ActorStore, DurableActors, KeyValue, Raft } from "synod"
import { Deterministic } from "synod/lab"
import * as Nodes from "synod/lab/testing/Nodes"
import type { Round } from "../../harness/Suite.js"
import { add, Counter } from "../durable/counter.js"
import { type Counts, makeMeter, type Meter } from "./meter.js"

export interface Shape {
  readonly operation: "put" | "ask"
  readonly replicas: number
  /** Nodes that host actors, and have no replica. */
  readonly furtherHosts: number
  readonly inFlight: number
  readonly partitions: number
  /** The number of keys or actors. */
  readonly ids: number
}

interface Running {
  /** Operation `i` succeeds with 1 if its result is right. */
  readonly operate: (i: number) => Effect.Effect<number, unknown>
  readonly counts: Effect.Effect<Counts, unknown>
}

const names = (prefix: string, length: number): ReadonlyArray<string> =>
  Array.from({ length }, (_, i) => `${prefix}${i}`)

const raft = (meter: Meter, node: string, nodes: ReadonlyArray<string>) =>
  Layer.provideMerge(Raft.layer({ node, nodes }), meter.storage)

/** Elections and the placement of partitions have ended after this time. */
const settle = Effect.sleep("5 seconds")

const startStore = (cluster: Nodes.Cluster, meter: Meter, { ids, replicas }: Shape) =>
  Effect.gen(function*() {
    const all = names("n", replicas)
    const nodes = yield* Effect.forEach(
      all,
      (node) => cluster.start(node, Layer.provide(KeyValue.layer, raft(meter, node, all)))
    )
    yield* settle
    const { leader } = yield* nodes[0]!.run(Effect.flatMap(KeyValue.KeyValue, ({ replica }) => replica.status))
    const caller = nodes[all.indexOf(leader!)]!
    return {
      operate: (i) => Effect.as(caller.run(KeyValue.put(`key-${i % ids}`, "v".repeat(100))), 1),
      counts: caller.run(meter.read)
    } satisfies Running
  })

const startActors = (cluster: Nodes.Cluster, meter: Meter, { furtherHosts, ids, partitions, replicas }: Shape) =>
  Effect.gen(function*() {
    const all = names("n", replicas)
    const hosting = Layer.provide(DurableActors.layer([Counter]), meter.store)
    const withReplica = yield* Effect.forEach(all, (node) =>
      cluster.start(
        node,
        hosting.pipe(
          Layer.provide(ActorStore.layerConsensusWith({ partitions })),
          Layer.provide(raft(meter, node, all))
        )
      ))
    const without = yield* Effect.forEach(
      names("h", furtherHosts),
      (node) => cluster.start(node, Layer.provide(hosting, ActorStore.layerRemote({ node, replicas: all })))
    )
    const nodes = [...withReplica, ...without]
    yield* settle
    // each actor exists and is awake, and each caller asks all of them
    const ask = (i: number) => nodes[Math.floor(i / 7) % nodes.length]!.run(add(String(i % ids)))
    yield* Effect.forEach(Array.from({ length: ids }, (_, i) => i), ask, { concurrency: 256, discard: true })
    return {
      operate: (i) => Effect.map(ask(i), (count) => Number(count > 1)),
      counts: nodes[0]!.run(meter.read)
    } satisfies Running
  })

const idleSeconds = 2

const program = (shape: Shape, n: number) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const start = shape.operation === "put" ? startStore : startActors
    const { counts, operate }: Running = yield* start(cluster, makeMeter(), shape)
    yield* Effect.sleep("1 second")
    const quiet = yield* counts
    yield* Effect.sleep(idleSeconds * 1_000)
    const before = yield* counts
    const began = yield* Clock.currentTimeMillis
    const results = yield* Effect.forEach(Array.from({ length: n }, (_, i) => i), operate, {
      concurrency: shape.inFlight
    })
    const millis = (yield* Clock.currentTimeMillis) - began
    const after = yield* counts
    const each = (what: keyof Counts): number => (after[what] - before[what]) / n
    const idle = (what: keyof Counts): number => (before[what] - quiet[what]) / idleSeconds
    return {
      operations: n,
      checksum: String(results.reduce((sum, one) => sum + one, 0)),
      value: each("messages"),
      figures: {
        bytes: each("bytes"),
        syncs: each("syncs"),
        ...(shape.operation === "ask" && { commits: each("commits") }),
        ms: millis * shape.inFlight / n,
        "idle: messages a second": idle("messages"),
        "idle: bytes a second": idle("bytes"),
        "idle: syncs a second": idle("syncs")
      }
    } satisfies Round
  })

/** Returns the costs of one of `n` operations, as the sums over all nodes. */
export const count = async (shape: Shape, n: number): Promise<Round> => {
  const options = { seed: 1, maxTurns: Number.POSITIVE_INFINITY, strategy: "random" } as const
  const { exit } = await Effect.runPromise(Deterministic.run(Effect.scoped(program(shape, n)), options))
  if (exit._tag === "Failure") throw new Error(Cause.pretty(exit.cause))
  return exit.value
}
