import { Effect, Fiber, FiberSet, Layer, Semaphore } from "effect"
import { describe, expect, it } from "vitest"
import * as ActorStore from "../../../../src/durable/actors/ActorStore.js"
import * as DiskActorStore from "../../../../src/durable/actors/DiskActorStore.js"
import type { ActorStoreService } from "../../../../src/durable/actors/internal/stores/types.js"
import * as Nodes from "../../../../src/lab/testing/Nodes.js"
import { encodeSync } from "../../../../src/network/Codec.js"
import { Network, type NetworkService } from "../../../../src/network/Network.js"
import * as Raft from "../../../../src/services/consensus/Raft.js"
import { seedsTo } from "../../../scale.js"
import { batch, claim, conformance, fullness, put, read, scanAll, whole } from "./conformance.js"
import { at, served, simulated } from "./support.js"

const nodes = ["a", "b", "c"]

const remote = (node: string, replicas = nodes) => ActorStore.layerRemote({ node, replicas })

/** The network of a node, with a limit for the messages that it sends. */
const narrow = (maxMessageBytes: number) =>
  Layer.effect(
    Network,
    Effect.map(Network, (real): NetworkService => ({
      ...real,
      maxMessageBytes,
      join: (options) =>
        Effect.map(real.join(options), (endpoint) => ({
          ...endpoint,
          send: (to, message) =>
            encodeSync(options.codec, message).length > maxMessageBytes
              ? options.onDrop?.(to, message, "oversized")
              : endpoint.send(to, message)
        }))
    }))
  )

/** The network of a node whose messages share a link with this speed. */
const slow = (link: { bytesPerMilli: number; largest: number }) =>
  Layer.effect(
    Network,
    Effect.gen(function*() {
      const [real, fork, turn] = [yield* Network, yield* FiberSet.makeRuntime(), yield* Semaphore.make(1)]
      const join: NetworkService["join"] = (options) =>
        Effect.map(real.join(options), (endpoint) => ({
          ...endpoint,
          send: (to, message) => {
            const { length } = encodeSync(options.codec, message)
            link.largest = Math.max(link.largest, length)
            const sent = Effect.sync(() => endpoint.send(to, message))
            fork(turn.withPermits(1)(Effect.delay(sent, length / link.bytesPerMilli)))
          }
        }))
      return { ...real, join }
    })
  )

const overMemory = (settings: { partitions?: number; maxBytes?: number }, frameBytes = 16_384) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    yield* cluster.start("a", Layer.provide(served({ node: "a", ...settings }), narrow(frameBytes)))
    const callers = ["x", "y"].map((node) =>
      cluster.start(node, Layer.provide(remote(node, ["a"]), narrow(frameBytes)))
    )
    return yield* Effect.flatMap(Effect.all(callers), Effect.forEach(at))
  })

const overRaft = (layerWith = ActorStore.layerConsensusWith, partitions = 4) =>
  Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const replica = (node: string) =>
      Layer.provide(layerWith({ partitions }), Raft.layer({ node, nodes, maxCommandBytes: 65_536, snapshotEvery: 16 }))
    const replicas = yield* Effect.forEach(nodes, (node) => cluster.start(node, replica(node)))
    return { cluster, replicas, x: yield* cluster.start("x", remote("x")) }
  })

const soon = <A, E>(effect: Effect.Effect<A, E>) => Nodes.eventually(effect, { within: "20 seconds" })

describe("a node without a replica, with small frames", () => {
  conformance({ open: (partitions) => overMemory({ partitions }), run: simulated, seeds: 1, calls: 100 })
  fullness(Effect.map(overMemory({ maxBytes: 40_000 }, 65_536), ([x]) => x!), simulated)

  it("divides reads of many rows, and names the limit of a view that does not fit", () =>
    simulated(Effect.gen(function*() {
      const [x] = yield* overMemory({}, 2_048)
      const keys = Array.from({ length: 40 }, (_, i) => String(100 + i).padEnd(100))
      for (const [i, key] of keys.entries()) yield* x!.commit([batch(0, 0, i + 1, put("actors", key, key + key))])
      const values = yield* x!.get(keys.map((key) => ({ table: "actors", partition: 0, key })))
      expect(values.map((value) => new TextDecoder().decode(value))).toEqual(keys.map((key) => key + key))
      const pages = yield* x!.scan(keys.map((after) => ({ ...whole("actors", 0), after })))
      expect(pages.map(({ rows }) => rows[0]?.[0])).toEqual([...keys.slice(1), undefined])
      yield* x!.coordinate([put("members", "x", "x".repeat(1_200))], [])
      const { message } = yield* Effect.flip(x!.coordinate([put("members", "y", "y".repeat(1_200))], []))
      expect(message).toMatch(/maxFrameBytes/)
    })))
})

describe("a node without a replica, on a slow link", () => {
  it.each(["get", "scan"])(
    "reads less at a time after a %s has timed out, and more when the link is fast",
    (call) =>
      simulated(Effect.gen(function*() {
        const [cluster, link] = [yield* Nodes.make(), { bytesPerMilli: 1e6, largest: 0 }]
        yield* cluster.start("a", Layer.provide(served({ node: "a" }), slow(link)))
        const store = yield* at(yield* cluster.start("x", remote("x", ["a"])))
        const keys = Array.from({ length: 150 }, (_, i) => String(100 + i))
        for (const [i, key] of keys.entries()) {
          yield* store.commit([batch(0, 0, i + 1, put("actors", key, key.padEnd(20_000)))])
        }
        const values = call === "get"
          ? store.get(keys.map((key) => ({ table: "actors", partition: 0, key })))
          : Effect.map(scanAll(store, whole("actors", 0)), (rows) => rows.map(([, value]) => value))
        const all = Effect.map(values, (found) => found.map((value) => new TextDecoder().decode(value).trim()))
        link.bytesPerMilli = 100
        // small reads succeed in between
        const attempt = Effect.andThen(Effect.ignore(read(store, "keys", 0, "absent")), all)
        expect(yield* Nodes.eventually(attempt, { within: "90 seconds" })).toEqual(keys)
        link.largest = 0
        yield* all
        expect(link.largest).toBeLessThan(150_000)
        link.bytesPerMilli = 1e6
        yield* all
        expect(link.largest).toBeGreaterThan(1_000_000)
      }))
  )
})

describe("a node without a replica, on Raft", () => {
  conformance({
    open: (partitions) =>
      Effect.flatMap(overRaft(undefined, partitions), ({ replicas, x }) => Effect.forEach([x, replicas[0]!], at)),
    run: simulated,
    seeds: 1,
    calls: 40
  })

  it("learns no usage of a store on disk", () =>
    simulated(Effect.gen(function*() {
      const { x } = yield* overRaft(DiskActorStore.layerWith)
      expect(yield* soon((yield* at(x)).usage!)).toBeUndefined()
    })))

  it("does not read from a replica that lacks what another one has confirmed", () =>
    simulated(Effect.gen(function*() {
      const { cluster, replicas: [a, b, c], x } = yield* overRaft()
      const store = yield* at(x)
      yield* cluster.cut(x, [a!, c!])
      yield* soon(store.commit([batch(0, 0, 1, put("actors", "ann", "old"))]))
      expect(yield* soon(read(store, "actors", 0, "ann"))).toBe("old")
      yield* cluster.heal
      yield* cluster.cut(b!, [a!, c!, x])
      yield* soon(store.commit([batch(0, 0, 2, put("actors", "ann", "new"))]))
      yield* cluster.heal
      yield* cluster.cut([b!, x], [a!, c!])
      const reading = yield* Effect.forkChild(Nodes.eventually(read(store, "actors", 0, "ann"), { within: "1 minute" }))
      yield* Effect.sleep("20 seconds")
      yield* cluster.heal
      expect(yield* Fiber.join(reading)).toBe("new")
    })))

  it("reads without a majority once its replica has caught up", () =>
    simulated(Effect.gen(function*() {
      const { cluster, replicas, x } = yield* overRaft()
      const store = yield* at(x)
      yield* soon(store.commit([batch(0, 0, 1, put("actors", "ann", "1"))]))
      yield* read(store, "actors", 0, "ann")
      yield* cluster.cut(replicas[0]!, replicas.slice(1))
      yield* cluster.cut(replicas[1]!, replicas[2]!)
      expect(yield* read(store, "actors", 0, "ann")).toBe("1")
    })))

  it("commits again within 4 seconds after any replica has fallen silent", () =>
    simulated(Effect.gen(function*() {
      const { replicas, x } = yield* overRaft()
      const store = yield* at(x)
      for (const [i, replica] of [...replicas, ...replicas].entries()) {
        yield* replica.pause
        yield* Nodes.eventually(store.commit([batch(0, 0, i + 1, put("actors", "ann", "1"))]), { within: "4 seconds" })
        yield* replica.resume
        yield* Effect.sleep("1 second")
      }
    })))

  it.each(seedsTo(1, 2))(
    "law: under faults it sees all confirmed writes, and afterwards it commits, seed %i",
    (seed) =>
      simulated(
        Effect.gen(function*() {
          const { cluster, x } = yield* overRaft(seed % 2 === 0 ? DiskActorStore.layerWith : undefined)
          const store: ActorStoreService = yield* at(x)
          yield* soon(store.coordinate([], [claim(0, 0)]))
          let [sent, confirmed, known] = [0, 0, 0]
          const write = Effect.gen(function*() {
            const sequence = ++sent
            const verdicts = yield* store.commit([batch(0, 1, sequence, put("actors", "count", String(sequence)))])
            expect(verdicts).toEqual(["Committed"])
            confirmed = sequence
          })
          // a new lifetime of the node knows of earlier writes from its first `coordinate` on
          let lifetime: unknown
          const check = x.run(Effect.gen(function*() {
            const here = yield* ActorStore.ActorStore
            if (lifetime !== here) yield* here.coordinate([], [])
            lifetime = here
            const least = confirmed
            known = Number((yield* read(here, "actors", 0, "count")) ?? 0)
            expect(known).toBeGreaterThanOrEqual(least)
          }))
          const loops = [write, check].map((one) => Effect.forever(Effect.delay(Effect.ignore(one), 60)))
          yield* Effect.raceFirst(cluster.nemesis({ duration: "10 seconds" }), Effect.all(loops, { concurrency: 2 }))
          yield* soon(write)
          yield* soon(check)
          expect(known).toBe(sent)
        }),
        seed
      )
  )
})

it("refuses a list of replicas that is empty, or that has the node itself", async () => {
  for (const replicas of [[], ["a", "x"], [""]]) {
    const error = await simulated(
      Effect.flatMap(
        Nodes.make(),
        (cluster) =>
          Effect.flatMap(cluster.start("x", Layer.empty), (x) => x.run(Effect.flip(Layer.build(remote("x", replicas)))))
      )
    )
    expect(error.message).toMatch(/one or more other nodes/)
  }
})
