/**
 * A field of a command that `apply` used is removed. Earlier commands keep their effect at every node, or a node stops
 * with the reason.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { going, quiet } from "../../../support.js"
import { cluster, memory, names } from "./upgrades.js"

const { Int, optional } = Schema

interface Sale {
  readonly amount: number
  readonly tip?: number | undefined
}

const till = (command: Schema.Codec<unknown, unknown>) =>
  ReplicatedStateMachine.machine<number, Sale, number, number, unknown, number>("till", {
    command,
    result: Int,
    state: Int,
    initial: 0,
    apply: (total, { amount, tip = 0 }) => [total + amount + tip, total + amount + tip]
  })
const withTips = till(Schema.Struct({ amount: Int, tip: optional(Int) }))
const withoutTips = till(Schema.Struct({ amount: Int }))

const sale = { amount: 10, tip: 1 }
const plain = { amount: 10 }

describe.each(["Raft", "Multi-Paxos"] as const)("a field that apply used, removed over %s", (algorithm) => {
  const begin = Effect.gen(function*() {
    const { ground } = yield* memory
    const nodes = yield* cluster<number, Sale, number>(algorithm, ground)
    for (const node of names) yield* nodes.start(node, withTips)
    const sell = (node: string, times: number) =>
      Effect.forEach(Array.from({ length: times }), () => nodes.at(node).propose(sale), { discard: true })
    const totals = Effect.forEach(names, (node) => nodes.at(node).read((total) => total))
    const problemOf = (node: string) =>
      Effect.map(Stream.runLast(nodes.at(node).statusChanges), (last) => Option.getOrThrow(last).problem ?? "")
    return { nodes, problemOf, sell, totals }
  })

  it.effect("does not change the state if all nodes were stopped, at different positions of the log", () =>
    going(quiet(Effect.gen(function*() {
      const { nodes, sell, totals } = yield* begin
      yield* sell("a", 3)
      yield* nodes.stop("c")
      yield* sell("a", 4)
      yield* nodes.stop("a")
      yield* nodes.stop("b")
      for (const node of names) yield* nodes.start(node, withoutTips)
      yield* nodes.at("c").propose(plain)
      assert.deepStrictEqual(yield* totals, [87, 87, 87])
    }))))

  it.effect("is refused in commands while one node is upgraded, for any order of the upgrade", () =>
    going(quiet(Effect.gen(function*() {
      const { nodes, sell, totals } = yield* begin
      yield* sell("a", 2)
      for (const first of names) {
        yield* nodes.restart(first, withoutTips)
        for (const node of names) yield* nodes.at(node).propose(plain)
        for (const node of names) {
          if (node === first) continue
          const error = yield* Effect.flip(nodes.at(node).propose(sale))
          assert.deepInclude(error, { _tag: "Unavailable", reason: "Unsupported", nodes: [NodeId.make(first)] })
          assert.include(error.message, "tip")
        }
        assert.strictEqual(new Set(yield* totals).size, 1)
        yield* nodes.restart(first, withTips)
      }
      assert.deepStrictEqual(yield* totals, [112, 112, 112])
    }))))

  it.effect("stops an upgraded node that missed commands with it, until the earlier Schemas have read them", () =>
    going(quiet(Effect.gen(function*() {
      const { nodes, problemOf, sell, totals } = yield* begin
      yield* sell("a", 2)
      yield* nodes.stop("c")
      yield* sell("a", 2)
      yield* nodes.start("c", withoutTips)
      assert.match(
        yield* problemOf("c"),
        /the command at log index \d+ .*tip: number.* was written, .*; start this node with the Schemas that wrote it, or declare a `migration`/
      )
      yield* nodes.restart("c", withTips)
      assert.deepStrictEqual(yield* totals, [44, 44, 44])
      yield* nodes.restart("c", withoutTips)
      yield* nodes.at("c").propose(plain)
      assert.deepStrictEqual(yield* totals, [54, 54, 54])
    }))))
})
