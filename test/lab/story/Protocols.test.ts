/** A failed simulation tells what the protocols of the user have done. */
import { Effect, Layer, Schema } from "effect"
import { ActorSystem, ClusterNode, Codec, KeyValue, NodeId, Protocol, ProtocolNode } from "synod"
import { Deterministic, Nodes, TestCluster } from "synod/testing"
import { expect, it } from "vitest"

const Copy = Schema.TaggedStruct("Copy", { value: Schema.Int })

type Words = Protocol.Types<{
  state: { value: number; isStale: boolean }
  message: typeof Copy.Type
  request: { readonly _tag: "Write"; readonly value: number }
  reply: string
  timer: "expiry"
  record: number
  durable: number
}>

const [a, b] = [NodeId.make("a"), NodeId.make("b")]

/** It changes its state in place. */
const protocol = Protocol.make<Words>({
  name: "backup",
  durable: { empty: 0, fold: (_, value) => value },
  start: (_, value) => ({ value, isStale: false }),
  onRequest: (state, id, { value }, out) => {
    out.persist(value)
    out.send(b, { _tag: "Copy", value })
    out.reply(id, "ok")
    return Object.assign(state, { value })
  },
  onMessage: (state, _, { value }, out) => {
    if (value < 0) throw new RangeError("negative")
    out.setTimer("expiry", 50)
    return Object.assign(state, { value })
  },
  onTimer: (state) => Object.assign(state, { isStale: true })
})

const pair = Effect.gen(function*() {
  const cluster = yield* Nodes.make()
  const number = Codec.fromSchema(Schema.Number)
  const codecs = { message: Codec.fromSchema(Copy), record: number, durable: number }
  const start = (node: NodeId.NodeId) =>
    Effect.gen(function*() {
      const machine = yield* cluster.start(node, ActorSystem.layerLocal())
      const running = yield* machine.run(ProtocolNode.make({ protocol, cluster: "test", node, nodes: [a, b], codecs }))
      return { machine, running }
    })
  const primary = yield* start(a)
  const backup = yield* start(b)
  const write = (value: number) =>
    Effect.andThen(primary.machine.run(primary.running.request({ _tag: "Write", value })), Effect.sleep(100))
  return { primary, write, loseAll: cluster.setLinks(primary.machine, backup.machine, { loss: 1 }), heal: cluster.heal }
})

const failureOf = async (program: Parameters<typeof Deterministic.check<unknown, unknown>>[0]) => {
  const check = Deterministic.check(Effect.andThen(program, Effect.fail("wrong")), {
    seeds: 1,
    reduceFor: 0,
    onFailure: () => {}
  })
  const found = await Effect.runPromise(Effect.flip(check))
  if (found._tag !== "Counterexample") throw found
  const text = found.message.replace(/^ +\d+\. \[[\d.]+ s\] /gm, "").replace(/^ +/gm, "  ")
  return { text, page: Deterministic.toHtml(found) }
}

it("the story of a protocol has its requests, messages, timers, states and answers", async () => {
  const { page, text } = await failureOf(Effect.flatMap(pair, ({ write }) => write(7)))
  expect(text).toContain([
    `caller 1 on a asks backup on a for Write { value: 7 }`,
    `backup on a handles Write { value: 7 } from caller 1`,
    `  value: 0 → 7; persists 7; sends Copy { value: 7 } to b; answers "ok"`,
    `caller 1 gets "ok" for Write { value: 7 }`,
    `backup on b handles Copy { value: 7 } from a`,
    `  value: 0 → 7; sets the timer "expiry"`,
    `backup on b handles the timer "expiry"`,
    `  isStale: false → true`
  ].join("\n"))
  expect(page).toContain("isStale: false → true")
  expect(page).toMatch(/autofocus[^\n]*FAILS: wrong/)
  expect(text + page).not.toMatch(/Deliver|Question|Incarnation/)
})

it("it has a message that is lost", async () => {
  const { text } = await failureOf(
    Effect.flatMap(pair, ({ heal, loseAll, write }) => Effect.all([loseAll, write(7), heal, write(7)]))
  )
  expect(text).toMatch(/backup on b NEVER GETS Copy \{ value: 7 \} from a: the network loses it.*on b handles Copy/s)
})

it("it has an answer for which nobody waits any more", async () => {
  const { text } = await failureOf(Effect.gen(function*() {
    const { primary: { machine, running } } = yield* pair
    yield* machine.setDiskFaults({ delay: { min: 50, max: 50 } })
    yield* machine.run(Effect.timeoutOption(running.request({ _tag: "Write", value: 7 }), 10))
    yield* Effect.sleep(1_000)
  }))
  expect(text).toContain("caller 1 NEVER GETS the answer to Write { value: 7 }: it has stopped waiting")
})

it("its page opens at the crash that fails the test", async () => {
  const { page } = await failureOf(Effect.flatMap(pair, ({ write }) => write(-1)))
  expect(page).toMatch(/autofocus[^\n]*backup on b CRASHES in Copy/)
})

it("it does not change the run", async () => {
  const program = Effect.flatMap(pair, ({ write }) => Effect.all([write(1), write(2)], { concurrency: 2 }))
  for (const seed of [1, 2, 3, 4]) {
    const { hash, turns } = await Effect.runPromise(Deterministic.run(program, { seed }))
    expect(await Effect.runPromise(Deterministic.run(program, { seed, trace: true }))).toMatchObject({ hash, turns })
  }
})

it("the protocols of Synod's services are not in it", async () => {
  const main = Layer.provideMerge(KeyValue.layer, ClusterNode.layer())
  const { text } = await failureOf(
    Effect.flatMap(TestCluster.make(main, { nodes: ["a"] }), ({ nodes }) => nodes.a.run(KeyValue.put("k", "v")))
  )
  expect(text).not.toMatch(/handles|its state/)
})
