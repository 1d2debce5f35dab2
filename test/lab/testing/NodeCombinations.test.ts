import { Clock, Effect, Layer, Schema } from "effect"
import { Codec, Network, NodeId, Storage } from "synod"
import * as Nodes from "synod/lab/testing/Nodes"
import * as Systematic from "synod/lab/testing/Systematic"
import { expect, it } from "vitest"
import { failureOf, simulate } from "./nodesSupport.js"

const open = Effect.flatMap(Storage.Storage, (storage) => storage.open({ node: NodeId.make("a"), cluster: "test" }))

const join = (node: Nodes.Node<never>, receive: (from: string) => void = () => {}) =>
  node.run(Effect.flatMap(
    Network.Network,
    (network) => network.join({ node: node.name, codec: Codec.fromSchema(Schema.Int), receive })
  ))

it("a search lets a message that follows a sync overtake another", async () => {
  const orders = new Set<string>()
  const { isComplete } = await Effect.runPromise(Systematic.explore(Effect.gen(function*() {
    const cluster = yield* Nodes.make()
    const [a, b] = [yield* cluster.start("a", Layer.empty), yield* cluster.start("b", Layer.empty)]
    const events: Array<string> = []
    const own = yield* join(a, (from) => events.push(from))
    const [endpoint, journal] = [yield* join(b), yield* a.run(open)]
    yield* b.run(Effect.sync(() => endpoint.send(a.name, 1)))
    yield* a.run(Effect.map(journal.append([Uint8Array.of(1)]), () => own.send(a.name, 2)))
    yield* Effect.sleep(10)
    orders.add(events.join())
  })))
  expect([isComplete, [...orders].sort()]).toEqual([true, ["a,b", "b,a"]])
})

it.each(["skew", "slow-disk", "failing-disk"] as const)(
  "faults by hand outlast a %s, until heal",
  (fault) =>
    simulate(Effect.gen(function*() {
      const cluster = yield* Nodes.make()
      const a = yield* cluster.start("a", Layer.empty)
      const afterNemesis = Effect.gen(function*() {
        expect(yield* cluster.nemesis({ duration: 10_000, faults: [fault] })).toContain(fault)
        return yield* a.run(
          Effect.all([Effect.map(Clock.currentTimeMillis, (now) => now > 1e6), Effect.isSuccess(open)])
        )
      })
      yield* a.skew({ offsetMillis: 1e6 })
      yield* a.setDiskFaults({ failure: { code: "EIO" } })
      expect(yield* afterNemesis).toEqual([true, false])
      yield* cluster.heal
      expect(yield* afterNemesis).toEqual([false, true])
    }))
)

it("eventually keeps its limit in a finalizer", async () => {
  const wait = Effect.orDie(Nodes.eventually(Effect.never, { within: 100 }))
  expect(await failureOf(Effect.ensuring(Effect.void, wait))).toContain("no success within 100 ms")
})
