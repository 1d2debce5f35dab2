/** Hosts with different types of actors: the order of their starts, and faults. */
import { Effect, Layer } from "effect"
import { DurableActors } from "synod"
import { expect } from "vitest"
import { scaled } from "../../../scale.js"
import { story, together } from "../stage.js"
import { addAll, health, ownersOf, routesOf, typesOf, wide } from "./standby.js"

const { Cart, Coupon, Loyalty } = typesOf()

story("a script that starts while the server is down gives its actors back", function*({ host, store }) {
  const server = yield* host("server", [Loyalty, Cart])
  yield* addAll(server, Cart)
  yield* server.stop
  yield* addAll(yield* host("script", [Loyalty]), Loyalty)
  expect(yield* addAll(yield* host(server, [Loyalty, Cart]), Cart)).toEqual([2])
  expect(yield* Effect.delay(ownersOf(store), 1_000)).toEqual(["server"])
}, wide)

story("the first host of a release that adds a type gets only its share", function*({ host, store }) {
  yield* addAll(yield* host("a", [Loyalty]), Loyalty)
  yield* host("b", [Loyalty, Cart])
  expect(yield* Effect.delay(ownersOf(store), 5_000)).toEqual(["a", "b"])
}, wide)

story("a host that stands by and is cut off is not ready, and displaces nobody", function*({ cluster, host, store }) {
  const server = yield* host("server", [Loyalty, Cart])
  const script = yield* Effect.tap(host("script", [Loyalty]), Effect.sleep(1_000))
  const before = yield* routesOf(store)
  yield* Effect.andThen(cluster.cut(script, server), Effect.sleep(10_000))
  expect(yield* routesOf(store)).toEqual(before)
  expect(yield* health(script)).toMatchObject({ isReady: false })
}, wide)

story("a host with more types that reaches nobody displaces nobody", function*({ cluster, host, store }) {
  const former = yield* host("former", [Loyalty, Cart])
  yield* addAll(former, Cart)
  yield* former.stop
  const server = yield* host("server", [Loyalty])
  const blank = yield* cluster.start("laptop", Layer.empty)
  yield* cluster.cut(blank, server)
  yield* host(blank, [Loyalty, Cart])
  expect(yield* Effect.delay(ownersOf(store), 10_000)).toEqual(["server"])
}, wide)

const lists = [[Loyalty], [Loyalty, Cart], [Loyalty, Coupon], [Cart], [Loyalty, Cart, Coupon]]

story(
  "after faults, hosts with the same types serve all partitions, none has more types, and all are ready",
  function*({ cluster, host, launch, store }) {
    const first = yield* host("first", lists.at(-1))
    yield* together(lists.at(-1), (type) => addAll(first, type))
    yield* first.stop
    const types = new Map([..."abcd"].map((name) => [name, lists[cluster.choice.below(lists.length, "types")]]))
    const nodes = yield* together([...types], ([name, list]) => launch(name, DurableActors.layer(list)))
    yield* cluster.nemesis({ duration: 15_000, interval: 2_000, faults: ["kill", "stop", "pause", "partition"] })
    const before = yield* Effect.delay(routesOf(store), 25_000)

    const owners = yield* ownersOf(store)
    const served = types.get(owners[0])
    expect(owners.filter((name) => types.get(name) !== served)).toEqual([])
    for (const node of nodes) {
      const own = types.get(node.name)
      expect(own !== served && served.every((type) => own.includes(type))).toBe(false)
      expect(yield* health(node)).toMatchObject({ isReady: true })
      for (const type of own.filter((one) => served.includes(one))) expect(yield* addAll(node, type)).toHaveLength(1)
    }
    expect(yield* Effect.delay(routesOf(store), 5_000)).toEqual(before)
  },
  { ...wide, seeds: scaled(4, 4) }
)
