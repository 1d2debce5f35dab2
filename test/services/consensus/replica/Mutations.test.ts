import { Effect, Hash, HashMap, Layer, Schema } from "effect"
import * as Nodes from "synod/lab/testing/Nodes"
import { checking } from "synod/services/consensus/internal/replica/values/check"
import { Warnings } from "synod/services/consensus/internal/replica/values/Warnings"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { expect, it } from "vitest"
import { simulate } from "../../../lab/testing/nodesSupport.js"

class Item extends Schema.Class<Item>("Item")({ price: Schema.Int }) {}
const state = Schema.Struct({
  list: Schema.mutable(Schema.Array(Schema.Int)),
  map: Schema.MapFromSelf({ key: Schema.Int, value: Schema.Int }),
  items: Schema.HashMapFromSelf({ key: Schema.Int, value: Item })
})
type State = typeof state.Type
const stateOf = (n: number): State => ({
  list: [n],
  map: new Map([[n, n]]),
  items: HashMap.make([0, new Item({ price: n })])
})
const itemOf = ({ items }: State) => [...items][0]![1]
const shop = () => ({
  command: Schema.Int,
  result: Schema.Void,
  state,
  initial: stateOf(0),
  apply: (_: State, n: number) => [stateOf(n), undefined] as const
})
const changes: ReadonlyArray<(state: State) => unknown> = [
  (whole) => Object.assign(whole, { list: [] }),
  ({ list }) => list.push(7),
  ({ map }) => map.set(7, 7),
  (whole) => Object.assign(itemOf(whole), { price: 7 })
]

it("a simulation refuses a change of the state in place", () =>
  simulate(Effect.gen(function*() {
    class Shop extends ReplicatedStateMachine.Tag<Shop>()("Shop", shop()) {}
    const a = yield* (yield* Nodes.make()).start(
      "a",
      Layer.provide(Shop.layer, Raft.layer({ node: "a", nodes: ["a"] }))
    )
    const replica = yield* a.run(Shop)
    yield* a.run(replica.propose(1))
    const read = yield* a.run(replica.read((whole) => whole))
    for (const change of changes) expect(() => change(read)).toThrow(TypeError)
    expect(Hash.hash(itemOf(read))).toBe(Hash.hash(new Item({ price: 1 })))
  })))

it("production allows it, and warns", () => {
  const warningsAfter = (change: (state: State) => unknown) => {
    const machine = ReplicatedStateMachine.machine("Shop", shop())
    const [warnings, texts] = [new Warnings(), new Array<string>()]
    warnings.follow(machine)
    const { apply } = checking(machine)
    const [first] = apply(machine.initial, 1)
    change(first)
    apply(first, 2)
    warnings.drain((text) => texts.push(text))
    return texts
  }
  for (const change of changes) expect(warningsAfter(change)).toEqual([expect.stringContaining("in place")])
  expect(warningsAfter((whole) => Hash.hash(itemOf(whole)))).toEqual([])
})
