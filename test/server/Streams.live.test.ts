/** Streams end when their member cannot serve, and the client moves on. Real sockets, on virtual time. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Option, Scope, Stream } from "effect"
import { Client } from "synod/client"
import * as NodeHttp from "synod/client/NodeHttp"
import * as Choice from "synod/core/Choice"
import { FaultInjection } from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import * as Server from "synod/server/http/server"
import * as Removal from "synod/services/consensus/internal/replica/members/removal"
import { KeyValue } from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { seedsTo } from "../scale.js"
import type { Name } from "../services/support.js"
import { cluster, going, id, memoryGrounds, names, quiet } from "../services/support.js"

const limits = { algorithm: "raft", maxValueBytes: 1_000, maxInFlight: 64 }

const until = (holds: () => boolean) => Effect.repeat(Effect.sleep(50), { until: holds })

const connect = (endpoints: ReadonlyArray<string>) =>
  Effect.flatMap(Layer.build(NodeHttp.layer()), (http) => Effect.provide(Client.make({ endpoints }), http))

const ask = (url: string, init?: RequestInit) => Effect.promise(() => fetch(url, init))
const textOf = (response: Response) => Effect.promise(() => response.text())

const collect = <A, E>(stream: Stream.Stream<A, E>) =>
  Effect.gen(function*() {
    const seen: Array<A | E> = []
    const note = (one: A | E) => Effect.sync(() => seen.push(one))
    yield* Effect.forkScoped(Effect.catch(Stream.runForEach(stream, note), note))
    return seen
  })

const three = Effect.gen(function*() {
  const grounds = yield* memoryGrounds()
  const { follower, leader, stores } = yield* cluster({ timeout: 2_000 }, Effect.succeed(grounds))
  const network = Context.get(grounds.a, Network.Network)
  const origins: Record<string, string> = {}
  for (const name of names) {
    const store = stores[name]
    const removal = yield* Removal.follow(store.replica, network)
    const { address } = yield* Server.make({
      ...limits,
      listen: { host: "127.0.0.1", port: 0 },
      store,
      network,
      removal
    })
    origins[name] = `http://127.0.0.1:${address.port}`
  }
  const origin = (name: Name) => origins[name]!
  return { follower, leader, stores, origin, faults: Context.get(grounds.a, FaultInjection) }
})

const slowly = <A, E, R>(story: Effect.Effect<A, E, R>) => quiet(going(story, 25))

describe("a stream at a member that cannot serve", () => {
  const cases = (["leader", "follower"] as const).flatMap((role) =>
    (["cut off", "removed"] as const).map((fate) => ({ role, fate }))
  )

  it.effect.each(cases)(
    "ends, and the client misses nothing: a $role that is $fate",
    ({ fate, role }) =>
      slowly(Effect.gen(function*() {
        const members = yield* three
        const { origin, stores } = members
        const lost = yield* members[role]
        const others = names.filter((name) => name !== lost)
        const healthy = stores[others[0]!]
        const direct = yield* connect(others.map(origin))
        const client = yield* connect([lost, ...others].map(origin))
        const term = yield* Scope.make()
        yield* Scope.provide(direct.elections.campaign("boss", "old", { ttl: 600 }), term)
        const values = yield* collect(Stream.map(client.watch({ key: "k", from: 1 }), ({ events }) => events[0]))
        const leaders = yield* collect(
          Stream.map(client.elections.observe("boss"), (one) => Option.getOrNull(one)?.value)
        )
        const raw = yield* Effect.forEach(["/watch", "/elections/boss/watch"], (path) => ask(origin(lost) + path))
        const body = JSON.stringify({ ttl: 600, keepPlace: true })
        const waiter = yield* Effect.forkChild(ask(`${origin(lost)}/locks/boss?wait=60000`, { method: "POST", body }))
        yield* Effect.repeat(direct.locks.look("boss"), { until: ({ waiting }) => waiting === 1 })
        yield* healthy.put("k", "1")
        yield* until(() => values.length === 1 && leaders.length === 1)

        if (fate === "cut off") yield* members.faults.isolate(id(lost))
        else yield* healthy.replica.changeMembership([{ _tag: "Remove", id: id(lost) }])
        yield* Effect.eventually(healthy.get("k"))
        yield* healthy.put("k", "2")
        yield* Scope.close(term, Exit.void)
        yield* healthy.put("k", "3")

        for (const response of raw) assert.match(yield* textOf(response), /event: unavailable\n.*\n\n$/)
        yield* until(() => values.length >= 3 && leaders.length >= 2)
        assert.deepEqual(values, ["1", "2", "3"].map((value) => ({ _tag: "Put", key: "k", value })))
        assert.deepEqual(leaders, ["old", ""])
        assert.strictEqual((yield* ask(`${origin(lost)}/watch?from=1`)).status, 503)
        assert.isTrue(
          waiter.pollUnsafe() !== undefined,
          "the wait for the lock has ended"
        )
        const again = yield* ask(`${origin(lost)}/watch`, { headers: { "last-event-id": "1" } })
        assert.strictEqual(again.status, 200, "a browser would give up")
        assert.match(yield* textOf(again), /^event: unavailable\n/)
        for (const path of ["/status", "/health/ready", "/kv/k"]) {
          const text = yield* Effect.flatMap(ask(origin(lost) + path), textOf)
          assert.strictEqual(text.includes("was removed from the cluster"), fate === "removed", `${path}: ${text}`)
        }
      }))
  )
})

describe("a removed member", () => {
  it.effect("learns of it after a partition, and serves again when it is added", () =>
    slowly(Effect.gen(function*() {
      const { faults, follower, leader, origin, stores } = yield* three
      const [lost, { replica }] = [yield* follower, stores[yield* leader]]
      const health = (holds: (text: string) => boolean) =>
        Effect.repeat(Effect.delay(Effect.flatMap(ask(`${origin(lost)}/health`), textOf), 500), { until: holds })
      yield* stores[lost].put("k", "1")
      yield* stores[lost].get("k")
      yield* faults.isolate(id(lost))
      yield* replica.changeMembership([{ _tag: "Remove", id: id(lost) }])
      yield* Effect.sleep(3_000)
      yield* faults.heal
      yield* health((text) => text.includes("was removed"))
      assert.strictEqual((yield* ask(`${origin(lost)}/kv/k?level=stale`)).status, 200)
      yield* replica.changeMembership([{ _tag: "AddLearner", id: id(lost), promote: false }])
      yield* health((text) => text.includes("serving"))
      yield* replica.changeMembership([{ _tag: "Remove", id: id(lost) }])
      yield* health((text) => text.includes("was removed")) // also as a learner
    })))
})

describe("a watch at a single node", () => {
  it.effect.each(seedsTo(2))(
    "survives orderly restarts, whatever is written before the stop: seed %i",
    (seed) =>
      slowly(Effect.gen(function*() {
        const ground = yield* Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemory))
        const network = Context.get(ground, Network.Network)
        const start = (port: number) =>
          Effect.gen(function*() {
            const scope = yield* Effect.acquireRelease(Scope.make(), (own) => Scope.close(own, Exit.void))
            const layer = Layer.provide(KeyValue.layer, Raft.layer({ node: "a", nodes: ["a"] }))
            const store = Context.get(yield* Effect.provide(Layer.buildWithScope(layer, scope), ground), KeyValue)
            const server = yield* Server.make({ ...limits, listen: { host: "127.0.0.1", port }, store, network })
            return { server, store, stop: Scope.close(scope, Exit.void) }
          })
        let node = yield* start(0)
        const { port } = node.server.address
        const client = yield* connect([`http://127.0.0.1:${port}`])
        const seen = yield* collect(Stream.map(client.watch({ key: "k", from: 1 }), ({ events }) => events[0]))
        const choice = Choice.random(seed)
        for (let round = 1; round <= 3; round++) {
          const { server, stop, store } = node
          const noise = Effect.flatMap(
            Effect.sync(() => 1 + choice.below(8, "number")),
            (count) => Effect.orDie(Effect.replicateEffect(store.put("other", ""), count))
          )
          yield* store.put("k", "v")
          yield* until(() => seen.length === round)
          assert.deepEqual(seen.at(-1), { _tag: "Put", key: "k", value: "v" })
          yield* noise
          yield* server.drainWith(Effect.andThen(noise, stop))
          node = yield* start(port)
        }
      }))
  )
})
