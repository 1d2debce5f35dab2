/** Hosts with different types of actors. */
import { Effect } from "effect"
import { describe, expect } from "vitest"
import { story } from "../stage.js"
import { addAll, health, ownersOf, routesOf, typesOf, wide } from "./standby.js"

const { Cart, Coupon, Loyalty } = typesOf()

describe("a host that lacks a type", () => {
  story("takes no actors from one that has it, is ready, and says why", function*({ host, logged, store }) {
    const server = yield* host("server", [Loyalty, Cart])
    const before = yield* Effect.delay(routesOf(store), 1_000)
    const script = yield* host("script", [Loyalty])
    yield* Effect.sleep(3_000)
    expect(yield* routesOf(store)).toEqual(before)
    yield* addAll(script, Loyalty)
    yield* addAll(server, Cart)
    expect(yield* health(script)).toMatchObject({ isReady: true, problems: [expect.stringMatching(/stands by/)] })
    expect(logged(/lacks "Cart", which server has.*ActorNode\.layerCaller/)).toHaveLength(1)
  }, wide)

  story("serves while that one is down, and gives all back", function*({ host, store }) {
    const server = yield* host("server", [Loyalty, Cart])
    const script = yield* Effect.tap(host("script", [Loyalty]), Effect.sleep(1_000))
    yield* server.kill
    yield* addAll(script, Loyalty)
    yield* addAll(yield* host(server, [Loyalty, Cart]), Cart)
    expect(yield* Effect.delay(ownersOf(store), 1_000)).toEqual(["server"])
  }, wide)

  story("lets a deploy replace that type by another one", function*({ host, logged, store }) {
    const former = yield* Effect.forEach(["a", "b"], (name) => host(name, [Loyalty, Cart]))
    yield* addAll(former[0], Cart)
    const next = []
    for (const node of former) {
      next.push(yield* Effect.tap(host(`${node.name}2`, [Loyalty, Coupon]), Effect.sleep(1_000)))
      expect(yield* health(next.at(-1))).toMatchObject({ isReady: true })
      yield* addAll(node, Cart)
      yield* node.stop
    }
    expect(yield* addAll(next[0], Coupon)).toEqual([1])
    expect(yield* Effect.delay(ownersOf(store), 1_000)).toEqual(["a2", "b2"])
    expect(logged(/until then nobody serves "Coupon"/)).not.toEqual([])
  }, wide)
})
