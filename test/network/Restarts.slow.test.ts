/** After a command a state is what a restart would read, or the command fails. */
import { describe, expect, it } from "@effect/vitest"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Schema from "effect/Schema"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import { conform, misfitIn } from "../../src/network/codec/conformance/conformance.js"
import { nothing, Walk } from "../../src/network/codec/conformance/Walk.js"

const { Int } = Schema

const kept = <A>(codec: Codec.Codec<A>, value: A, before: A | typeof nothing = nothing): A =>
  conform(codec, value, before, new Walk("state"))

const reloaded = <A>(codec: Codec.Codec<A>, value: A): A => Codec.decodeSync(codec, Codec.encodeSync(codec, value))

const Key = Schema.Struct({ a: Int, b: Int })
const maps = Codec.fromSchema(Schema.HashMap(Key, Int))
const sets = Codec.fromSchema(Schema.HashSet(Key))

describe("a state after a command", () => {
  it("law: the keys of a HashMap and a HashSet are those that a restart reads", () => {
    const law = <A extends Iterable<unknown>>(codec: Codec.Codec<A>, empty: A, add: (all: A, key: never) => A) => {
      const random = Prng.make(1)
      let [state, failures] = [empty, 0]
      for (let step = 0; step < 200; step++) {
        const [a, b] = [random.below(6), random.below(6)]
        const next = add(state, ([{ a, b }, { b, a }, { a, b, z: step }][random.below(3)]!) as never)
        if (misfitIn(codec, next, state) !== undefined) failures++
        else {
          state = kept(codec, next, state)
          expect([...state].length).toBe([...next].length)
          expect(JSON.stringify([...state])).toBe(JSON.stringify([...reloaded(codec, state)]))
        }
      }
      expect(failures).toBeGreaterThan(0)
      expect([...state].length).toBeGreaterThan(20)
    }
    let count = 0
    law(maps, HashMap.empty(), (all, key) => HashMap.set(all, key, count++))
    law(sets, HashSet.empty(), (all, key) => HashSet.add(all, key))
  })

  it("two keys that become one fail the command", () => {
    const all = HashMap.make([{ a: 1, b: 1, z: 1 }, 1], [{ a: 1, b: 1, z: 2 }, 2])
    expect(misfitIn(maps, all, nothing)).toBe("state: two keys are equal after they are stored")
  })

  it("a part of a combination conforms also if it is the whole value", () => {
    const Item = Schema.Struct({ a: Int })
    const item = { a: 1, password: 2 }
    const map = Codec.combine(
      [Codec.fromSchema(Int), Codec.persistentMap(Codec.fromSchema(Item))],
      (all: PersistentMap<typeof Item.Type>) => [all.size, all],
      (_, all) => all
    )
    expect(kept(map, PersistentMap.from([["k", item]])).get("k")).toEqual({ a: 1 })
    const record = Codec.combine<{ item: typeof Item.Type; n: number }, [{ readonly item: typeof Item.Type }, number]>(
      [Codec.fromSchema(Schema.Struct({ item: Item })), Codec.fromSchema(Int)],
      (all) => [all, all.n],
      ({ item }, n) => ({ item, n })
    )
    const walk = new Walk("state")
    expect(conform(record, { item, n: 1 }, nothing, walk)).toEqual({ item: { a: 1 }, n: 1 })
    walk.refusesExcess = true
    expect(() => conform(record, { item, n: 1 }, nothing, walk)).toThrow(
      `state.item: the Schema has no field "password"`
    )
  })
})
