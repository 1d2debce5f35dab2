/** Two running processes with one node name, on real connections. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { spawnSync } from "node:child_process"
import { binaries, start } from "../../benchmarks/suites/commit/postgres.js"
import type { NodeId } from "../../src/core/NodeId.js"
import { makeMemory } from "../../src/durable/actors/internal/stores/memory.js"
import { Actor, ActorRef, ActorStore, ActorSystem, DurableActor, DurableActors } from "../../src/index.js"
import * as NatsNetwork from "../../src/network/NatsNetwork.js"
import * as Network from "../../src/network/Network.js"
import * as PostgresNetwork from "../../src/network/PostgresNetwork.js"
import * as Raft from "../../src/services/consensus/Raft.js"
import * as KeyValue from "../../src/services/key-value/KeyValue.js"
import * as Storage from "../../src/storage/Storage.js"
import { logged } from "./logged.js"
import { natsServer } from "./natsServer.js"
import { postgresClient } from "./postgresClient.js"
import { a, at, b, c, freePort, serviceOf, tcp, text } from "./support.js"

const eventually = (condition: () => boolean) => Effect.repeat(Effect.sleep("20 millis"), { until: condition })

const launch = <E>(node: NodeId, layer: Layer.Layer<Network.Network, E>) =>
  Effect.gen(function*() {
    const [lines, got, told]: [Array<string>, Array<string>, Array<string>] = [[], [], []]
    yield* Effect.sleep("5 millis") // each process has another time of start
    const network = yield* Effect.provide(serviceOf(layer), logged(lines))
    const onDisplaced = (detail: string) => void told.push(detail)
    const endpoint = yield* network.join({ node, codec: text, receive: (_, said) => got.push(said), onDisplaced })
    return { network, endpoint, lines, got, told, onDisplaced }
  })

type Process = Effect.Success<ReturnType<typeof launch<never>>>

const expectOutcome = (peer: Process, winner: Process, loser: Process) =>
  Effect.gen(function*() {
    yield* eventually(() => loser.told.length + winner.told.length > 0)
    expect(loser.lines.filter((line) => /^error/i.test(line))).toEqual([expect.stringContaining("have the name a")])
    yield* eventually(() => {
      loser.endpoint.send(b, "loser")
      winner.endpoint.send(b, "winner")
      peer.endpoint.send(a, "peer")
      return peer.got.length > 30 && winner.got.length > 30
    })
    expect([winner.told, loser.got, loser.told.length]).toEqual([[], [], 1])
    expect(peer.got).not.toContain("loser")
    expect(peer.lines.filter((line) => line.includes("have the name a"))).toHaveLength(1)
    expect((yield* loser.network.stats).connections).toBe(0)
  })

const earlierContinues = <E>(layerOf: (node: NodeId) => Layer.Layer<Network.Network, E>) =>
  Effect.gen(function*() {
    const peer = yield* launch(b, layerOf(b))
    const earlier = yield* launch(a, layerOf(a))
    yield* expectOutcome(peer, earlier, yield* launch(a, layerOf(a)))
  })

const brokered = { cluster: "test", secret: "secret-0123456789abcdef", peers: [a, b] }

class Add extends Actor.Request("Add", { success: Schema.Int }) {}
const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 })
  .on({ Add: (count) => Actor.reply(count + 1, count + 1) })
const Idle = Actor.make("Idle", { messages: [Add], initial: () => 0 }).on({ Add: () => Actor.reply(0, 0) })

describe.concurrent("of two processes with one name", () => {
  it.live("one can ask the other, although the peers are fixed", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort }
      const joining = { node: a, codec: text, receive: () => {} }
      yield* (yield* serviceOf(tcp(a, ports))).join({ ...joining, onInquiry: (question) => `${question}!` })
      const { directory } = yield* (yield* serviceOf(tcp(a, ports, { listen: at(0) }))).join(joining)
      const answer = Effect.callback((resume) =>
        directory!.inquire(a, at(ports.a), "hello", (said) => resume(Effect.succeed(said)))
      )
      expect(yield* Effect.repeat(answer, { until: (said) => said !== undefined })).toBe("hello!")
    }))

  it.live("the one at the configured address continues, and the other names both addresses", () =>
    Effect.gen(function*() {
      const [ports, other] = [{ a: yield* freePort, b: yield* freePort, c: yield* freePort }, yield* freePort]
      const peer = yield* launch(b, tcp(b, ports))
      yield* launch(c, tcp(c, ports))
      const earlier = yield* launch(a, tcp(a, ports))
      const later = yield* launch(a, tcp(a, { ...ports, a: other }))
      yield* expectOutcome(peer, earlier, later)
      expect(later.told[0]).toMatch(new RegExp(`port ${other}.* stops.*port ${ports.a}.* continues`))
      const { network, onDisplaced, told } = later
      yield* network.join({ node: a, channel: "late", codec: text, receive: () => {}, onDisplaced })
      expect(told).toHaveLength(2)
    }))

  it.live("the earlier one continues if no address is configured", () =>
    Effect.flatMap(
      freePort,
      (port) =>
        earlierContinues((node) => tcp(node, { b: port }, { listen: at(node === b ? port : 0), meetsStrangers: true }))
    ))

  it.live.skipIf(spawnSync("nats-server", ["-v"]).status !== 0)(
    "the earlier one continues on NATS",
    () =>
      Effect.flatMap(
        natsServer(),
        ({ url }) => earlierContinues((node) => NatsNetwork.layer({ ...brokered, node, servers: url }))
      )
  )

  it.live.skipIf(binaries() === undefined)(
    "the earlier one continues on PostgreSQL",
    () =>
      Effect.gen(function*() {
        const server = yield* Effect.acquireRelease(
          Effect.promise(() => start()),
          (one) => Effect.sync(() => one.stop())
        )
        yield* earlierContinues((node) =>
          Layer.provide(PostgresNetwork.layer({ ...brokered, node }), postgresClient(server))
        )
      })
  )

  it.live("the replica of an application that stops says why, and the other serves", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort, c: yield* freePort }
      const start = (node: NodeId, port: number) =>
        KeyValue.layer.pipe(
          Layer.provide(Raft.layer({ node, nodes: [a, b, c] })),
          Layer.provide([tcp(node, ports, { listen: at(port) }), Storage.layerMemory]),
          Layer.build,
          Effect.map(Context.get(KeyValue.KeyValue))
        )
      const [first] = yield* Effect.all([start(a, ports.a), start(b, ports.b), start(c, ports.c)], { concurrency: 3 })
      yield* first.put("key", "before")
      const twin = yield* start(a, 0)
      yield* Effect.repeat(Effect.delay(twin.replica.status, "50 millis"), {
        until: ({ problem }) => problem?.includes("have the name a") === true
      })
      yield* first.put("key", "after")
    }))

  it.live(
    "the replica that stops says why, and the other serves",
    () =>
      Effect.gen(function*() {
        const { makeCluster } = yield* Effect.promise(() => import("../cli/cluster.js"))
        const { folder, start } = yield* makeCluster("abc")
        const [first] = yield* Effect.all([start("a"), start("b"), start("c")], { concurrency: 3 })
        yield* first.store.put("key", "before")
        const twin = yield* start("a", { data: `${folder}/twin`, listen: `127.0.0.1:${yield* freePort}` })
        yield* Effect.repeat(Effect.delay(twin.store.replica.status, "50 millis"), {
          until: ({ problem }) => problem?.includes("have the name a") === true
        })
        yield* first.store.put("key", "after")
      })
  )

  it.live("the one that stops ends its sessions", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const hasMoved = yield* Latch.make()
      const newPeers = Stream.fromEffect(Effect.as(hasMoved.await, [a, at(ports.a)] as const))
      const systemOf = (node: NodeId, port: number) =>
        ActorSystem.layer({ node, nodes: [a, b], lostAfter: "1 hour" }).pipe(
          Layer.provide(tcp(node, { b: ports.b }, { listen: at(port), meetsStrangers: true, newPeers })),
          Layer.build,
          Effect.map(Context.get(ActorSystem.ActorSystem))
        )
      const { address } = yield* (yield* systemOf(b, ports.b)).spawn(Idle)
      const earlier = yield* systemOf(a, 0)
      const ref = earlier.refAt<Add>(address)
      yield* Effect.eventually(Effect.delay(ActorRef.ask(ref, new Add()), "50 millis"))
      yield* Effect.andThen(launch(a, tcp(a, ports)), hasMoved.open)
      expect((yield* earlier.await(ref)).reason._tag).toBe("NodeLost")
    }))

  it.live("the host that stops refuses calls with the cause, and the other serves its durable actors", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const peer = yield* launch(b, tcp(b, ports))
      const store = yield* makeMemory({ node: a, network: peer.network, partitions: 2 })
      const hostOn = ({ network }: Process) =>
        Layer.build(
          Layer.provide(DurableActors.layer([Counter]), Layer.succeed(ActorStore.ActorStore, { ...store, network }))
        )
      const add = Effect.flatMap(DurableActor.ref(Counter, "x"), (ref) => DurableActor.ask(ref, new Add()))
      const loser = yield* launch(a, tcp(a, { ...ports, a: 0 }))
      const stopping = yield* hostOn(loser)
      expect(yield* Effect.provide(add, stopping)).toBe(1)
      const continuing = yield* hostOn(yield* launch(a, tcp(a, ports)))
      yield* eventually(() => loser.told.length > 0)
      expect(yield* Effect.provide(add, continuing)).toBe(2)
      expect((yield* Effect.flip(Effect.provide(add, stopping))).message).toContain("have the name a")
    }))
})
