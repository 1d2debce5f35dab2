/**
 * Nodes with different Schemas, on every network. A message keeps its meaning, or it is dropped with a sentence that
 * names the difference.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Codec from "../../src/network/Codec.js"
import * as FaultInjection from "../../src/network/FaultInjection.js"
import * as Network from "../../src/network/Network.js"
import * as SchemaChange from "../../src/network/SchemaChange.js"
import { logged } from "./logged.js"
import { a, b, freePort, serviceOf, tcp, turn, until } from "./support.js"

type Pair = Effect.Effect<readonly [Network.NetworkService, Network.NetworkService], unknown, Scope.Scope>

const memory = (options: Network.MemoryOptions = {}): Pair =>
  Effect.map(serviceOf(Network.layerMemory(options)), (network) => [network, network] as const)

const threads: Pair = Effect.gen(function*() {
  const ends = Network.mesh([a, b])
  const of = (node: typeof a) => serviceOf(Network.layerWorkers({ node, peers: ends.get(node)! }))
  return [yield* of(a), yield* of(b)] as const
})

const overTcp: Pair = Effect.gen(function*() {
  const ports = { a: yield* freePort, b: yield* freePort }
  return [yield* serviceOf(tcp(a, ports)), yield* serviceOf(tcp(b, ports))] as const
})

const decorated = Effect.flatMap(overTcp, ([one, two]) =>
  Effect.map(
    Effect.all([FaultInjection.make(one), FaultInjection.make(two)]),
    ([one, two]) => [one.decorated, two.decorated] as const
  ))

const networks: Record<string, Pair> = {
  memory: memory(),
  "memory, serialised": memory({ serialise: true }),
  threads,
  tcp: overTcp,
  "tcp with benign faults": decorated
}

const before = Codec.fromSchema(Schema.Struct({ amount: Schema.Int, cents: Schema.Int }))
const after = Codec.fromSchema(
  Schema.Struct({ cents: Schema.Int, amount: Schema.Number, note: Schema.optional(Schema.String) })
)
const other = Codec.fromSchema(Schema.Struct({ amount: Schema.String, cents: Schema.Int }))

/** Joins a channel, and records the received messages. */
const joined = <M>(network: Network.NetworkService, node: typeof a, codec: Codec.Codec<M>, channel = "main") =>
  Effect.gen(function*() {
    const heard: Array<M> = []
    const endpoint = yield* network.join({ node, channel, codec, receive: (_from, message) => heard.push(message) })
    return { endpoint, heard }
  })

/** Waits until `n` messages were dropped because of their Schema. */
const incompatible = (network: Network.NetworkService, n: number) =>
  Effect.repeat(Effect.andThen(turn, network.stats), { until: ({ dropped }) => (dropped.incompatible ?? 0) >= n })

describe.each(Object.entries(networks))("nodes with changed Schemas: %s", (_name, pair) => {
  it.live("each node reads the messages of the other", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const old = yield* joined(one, a, before)
      const young = yield* joined(two, b, after)
      yield* until(() => old.endpoint.reachable(b) && young.endpoint.reachable(a))
      old.endpoint.send(b, { amount: 70, cents: 5 })
      young.endpoint.send(a, { amount: 80, cents: 6, note: "rent" })
      yield* until(() => old.heard.length === 1 && young.heard.length === 1)
      assert.deepStrictEqual(young.heard, [{ cents: 5, amount: 70 }])
      assert.deepStrictEqual(old.heard, [{ amount: 80, cents: 6 }])
      assert.isUndefined((yield* one.stats).dropped.incompatible)
    }))

  it.live("a message that would change its meaning is dropped with a log line, and the other channels work", () => {
    const lines: Array<string> = []
    return Effect.gen(function*() {
      const [one, two] = yield* pair
      const old = yield* joined(one, a, before)
      const young = yield* joined(two, b, other)
      const aside = [yield* joined(one, a, before, "aside"), yield* joined(two, b, after, "aside")] as const
      yield* until(() => old.endpoint.reachable(b) && young.endpoint.reachable(a))
      for (let i = 0; i < 3; i++) old.endpoint.send(b, { amount: i, cents: i })
      aside[0].endpoint.send(b, { amount: 1, cents: 2 })
      yield* until(() => aside[1].heard.length === 1)
      assert.deepStrictEqual(aside[1].heard, [{ cents: 2, amount: 1 }])
      assert.strictEqual((yield* incompatible(two, 3)).dropped.incompatible, 3)
      assert.deepStrictEqual(young.heard, [])
      assert.include(
        lines,
        `WARN a incompatible: network: incompatible (channel "main": amount: the sender writes number, and the receiver expects string)`
      )
      assert.strictEqual(lines.filter((line) => line.startsWith("WARN a incompatible")).length, 1)
      assert.isUndefined((yield* two.stats).dropped.malformed)
    }).pipe(Effect.provide(logged(lines)))
  })

  it.live("only the messages that the receiver does not know are lost", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const Add = Schema.TaggedStruct("Add", { n: Schema.Int })
      const Clear = Schema.TaggedStruct("Clear", {})
      const young = yield* joined(one, a, Codec.fromSchema(Schema.Union([Clear, Add])))
      const old = yield* joined(two, b, Codec.fromSchema(Schema.Union([Add])))
      yield* until(() => young.endpoint.reachable(b) && old.endpoint.reachable(a))
      young.endpoint.send(b, { _tag: "Add", n: 1 })
      young.endpoint.send(b, { _tag: "Clear" })
      young.endpoint.send(b, { _tag: "Add", n: 2 })
      yield* until(() => old.heard.length === 2)
      assert.deepStrictEqual(old.heard.map(({ n }) => n), [1, 2])
      assert.strictEqual((yield* two.stats).dropped.incompatible, 1)
    }))

  it.live("each node knows the Schemas of the other before the first message, also for channels that it joins later", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const old = yield* joined(one, a, before)
      assert.isUndefined(old.endpoint.peer!(b)?.declaration)
      const young = yield* joined(two, b, after)
      const speech = (codec: typeof before | typeof after) => ({
        protocol: 9,
        declaration: JSON.stringify(SchemaChange.describe<unknown, unknown>(codec as Codec.Codec<unknown>))
      })
      yield* until(() =>
        old.endpoint.peer!(b)?.declaration !== undefined && young.endpoint.peer!(a)?.declaration !== undefined
      )
      assert.deepStrictEqual(old.endpoint.peer!(b), speech(after))
      assert.deepStrictEqual(young.endpoint.peer!(a), speech(before))
      assert.deepStrictEqual(young.endpoint.peer!(b), speech(after))
      const [late, there] = [yield* joined(one, a, after, "late"), yield* joined(two, b, before, "late")]
      yield* until(() =>
        late.endpoint.peer!(b)?.declaration !== undefined && there.endpoint.peer!(a)?.declaration !== undefined
      )
      assert.deepStrictEqual(late.endpoint.peer!(b), speech(before))
      assert.deepStrictEqual(there.endpoint.peer!(a), speech(after))
    }))

  it.live("a node that joins again with another Schema is compared again", () =>
    Effect.gen(function*() {
      const [one, two] = yield* pair
      const receiver = yield* joined(two, b, after)
      const life = yield* Scope.make()
      const wrong = yield* Scope.provide(joined(one, a, other), life)
      yield* until(() => wrong.endpoint.reachable(b))
      wrong.endpoint.send(b, { amount: "1", cents: 1 })
      yield* incompatible(two, 1)
      yield* Scope.close(life, Exit.void)
      const right = yield* joined(one, a, before)
      right.endpoint.send(b, { amount: 2, cents: 2 })
      yield* until(() => receiver.heard.length === 1)
      assert.deepStrictEqual(receiver.heard, [{ cents: 2, amount: 2 }])
    }))
})
