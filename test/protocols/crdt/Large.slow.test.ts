/** Large replicated values share their parts. They act like plain ones, and a change costs as much as the change. */
import { describe, expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { inspect, isDeepStrictEqual } from "node:util"
import { deepFreeze, encode } from "synod/core/Canonical"
import type { NodeId } from "synod/core/NodeId"
import * as NodeIds from "synod/core/NodeId"
import * as Numbers from "synod/core/Numbers"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import * as Dots from "synod/protocols/crdt/Dots"
import * as LastWriter from "synod/protocols/crdt/LastWriter"
import type { Lattice } from "synod/protocols/crdt/Lattice"
import { greatest, map, union } from "synod/protocols/crdt/Lattice"
import * as ObservedRemoveSet from "synod/protocols/crdt/ObservedRemoveSet"
import * as TwoPhaseSet from "synod/protocols/crdt/TwoPhaseSet"
import { Encoder } from "../../../src/lab/checker/internal/space/Encoder.js"
import { fromPlain, toPlain } from "../../../src/lab/checker/internal/space/plainValue.js"
import { seedsTo } from "../../scale.js"
import { growthOf } from "../work.js"

const nodes = ["a", "b", "c"].map(NodeIds.make)
const a = nodes[0]!

const filled = <S>({ empty, join }: Lattice<S>, count: number, change: (value: S, n: number) => S): S => {
  let value = empty
  for (let n = 0; n < count; n++) value = join(value, change(value, n))
  return value
}

describe("a change costs the same in a value of ten times the size", () => {
  const { add, lattice, remove } = ObservedRemoveSet
  const set = lattice<number>()
  const grown = (count: number) => filled(set, count, (value, n) => add(value, a, n))

  it.each<readonly [string, (count: number) => unknown]>([
    ["grow-only set", (count) => filled(union<number>(), count, (_, n) => new Set([n]))],
    [
      "two-phase set",
      (count) =>
        filled(TwoPhaseSet.lattice<number>(), count, (_, n) => n % 3 ? TwoPhaseSet.add(n) : TwoPhaseSet.remove(n - 1))
    ],
    [
      "last-writer map",
      (count) =>
        filled(LastWriter.registers<number, number>(), count, (value, n) => LastWriter.set(value, a, n, n >> 1, n))
    ],
    ["map of sets", (count) => filled(map(union<number>()), count, (_, n) => new Map([[n % 2, new Set([n])]]))],
    ["observed-remove set", grown],
    [
      "removals from a decoded set",
      (count) =>
        filled(
          { ...set, empty: set.join(set.empty, decoded(grown(2 * count))) },
          count,
          (value, n) => remove(value, 2 * n)
        )
    ],
    ["a replica that has missed the first delta", (count) => {
      const first = grown(1)
      let replica = set.empty
      filled({ ...set, empty: first }, count, (value, n) => {
        const delta = add(value, a, n + 1)
        replica = set.join(replica, delta)
        return delta
      })
    }],
    ["the delta as the first argument", (count) => {
      const flipped = <S>({ empty, join }: Lattice<S>): Lattice<S> => ({
        empty,
        join: (one, other) => join(other, one)
      })
      filled(flipped(set), count, (value, n) => add(value, a, n))
      filled(flipped(union<number>()), count, (_, n) => new Set([n]))
      filled(flipped(map(greatest)), count, (_, n) => new Map([[n, n]]))
    }]
  ])("%s", (_, fill) => {
    expect(growthOf(fill)).toBeLessThan(1.5)
  })
})

describe("large values equal those of a twin that copies everything", () => {
  const odd: ReadonlyArray<unknown> = [NaN, 1, "1", 0, -0, undefined, null, { id: 1 }, { id: 1 }]

  /** Replicas change their values, lose and reorder deltas, join whole values, and go back to earlier ones. */
  const agrees = <S>(
    [fast, slow]: readonly [Lattice<S>, Lattice<S>],
    change: (value: S, node: NodeId, member: unknown, isAdded: boolean, isTwin: boolean) => S
  ) => {
    for (const seed of seedsTo(2)) {
      const prng = Prng.make(seed, "replicas")
      const states = nodes.map(() => [fast.empty, slow.empty] as const)
      const past: Array<readonly [S, S]> = [states[0]!]
      const joined = (own: readonly [S, S], other: readonly [S, S]) => {
        const both = [fast.join(own[0], other[0]), slow.join(own[1], other[1])] as const
        expect(both[0] === own[0]).toBe(both[1] === own[1])
        return both
      }
      for (let step = 0; step < 1_500; step++) {
        const at = prng.below(2) * prng.below(3)
        const own = states[at]!
        const member = prng.below(8) === 0 ? odd[prng.below(odd.length)] : prng.below(400)
        const isAdded = prng.below(4) > 0
        const delta = [
          change(own[0], nodes[at]!, member, isAdded, false),
          change(own[1], nodes[at]!, member, isAdded, true)
        ] as const
        expect(encode(delta[0])).toBe(encode(delta[1]))
        states[at] = joined(own, delta)

        const peer = prng.below(3)
        if (prng.below(10) > 0) states[peer] = joined(states[peer]!, delta)
        const earlier = past[prng.below(past.length)]!
        if (prng.below(150) === 0) states[peer] = joined(states[peer]!, prng.below(2) === 0 ? earlier : own)
        if (prng.below(20) === 0) past.push(own, delta, joined(earlier, states[peer]!))
      }
      for (const [value, twin] of [...states, ...past]) expect(encode(value)).toBe(encode(twin))
    }
  }

  it("observed-remove set", () => {
    agrees([Dots.lattice<unknown>(), slowDots], (value, node, member, isAdded, isTwin) => {
      const isSame = (one: unknown) => one === member
      if (isTwin) return isAdded ? Dots.put(value, node, member, isSame) : Dots.take(value, isSame)
      return isAdded ? ObservedRemoveSet.add(value, node, member) : ObservedRemoveSet.remove(value, member)
    })
  })

  it("grow-only set", () => {
    const slow: Lattice<ReadonlySet<unknown>> = {
      empty: new Set(),
      join: (one, other) => other.isSubsetOf(one) ? one : one.union(other)
    }
    agrees([union<unknown>(), slow], (_, __, member) => new Set([member]))
  })

  it("last-writer map", () => {
    const { join } = LastWriter.register<unknown>()
    const slow: Lattice<LastWriter.Registers<unknown, unknown>> = {
      empty: new Map(),
      join: (one, other) => {
        const changed = [...other].filter(([key, theirs]) => join(one.get(key), theirs) !== one.get(key))
        return changed.length === 0 ? one : new Map([...one, ...changed])
      }
    }
    agrees([LastWriter.registers(), slow], (value, node, key, isAdded) => LastWriter.set(value, node, 1, key, isAdded))
  })

  it("an object stays removable after a larger set has brought a copy of it", () => {
    const { add, lattice, members, remove } = ObservedRemoveSet
    const set = lattice<object>()
    const member = { id: -1 }
    const own = add(set.empty, a, member)
    const larger = filled({ ...set, empty: structuredClone(own) }, 100, (value, id) => add(value, a, { id }))
    const both = set.join(own, larger)
    expect(members(set.join(both, remove(both, member))).size).toBe(100)
  })
})

describe("a large value acts like a plain one", () => {
  const sets = map<number, ReadonlySet<number>>(union())
  const make = (count: number) => filled(sets, count, (_, n) => new Map([[0, new Set([n])], [n + 1, new Set([n])]]))
  const large = make(100)
  const plain = new Map([...large].map(([key, members]) => [key, new Set(members)]))

  it("for the model checker and its checkpoints", () => {
    const encoder = new Encoder(false)
    expect([encoder.text(deepFreeze(large)), encoder.form]).toEqual([encoder.text(plain), encoder.form])
    expect(fromPlain(toPlain(large, encoder, () => {}), encoder.prototypes)).toEqual(plain)
  })

  it("for codecs", () => {
    const codec = Codec.fromSchema(
      Schema.ReadonlyMap(
        Schema.Number,
        Schema.ReadonlySet(Schema.Number).annotate({ identifier: "ReadonlySetFromSelf" })
      ).annotate({ identifier: "ReadonlyMapFromSelf" })
    )
    expect(Codec.encodeSync(codec, large)).toEqual(Codec.encodeSync(codec, plain))
  })

  it("for tests and logs", () => {
    expect(large).toEqual(plain)
    expect(large).not.toEqual(make(101))
    expect(isDeepStrictEqual(large, make(100))).toBe(true)
    expect(isDeepStrictEqual(large, make(101))).toBe(false)
    expect(inspect(large)).toContain("Map(101)")
  })
})

const decoded = <S>(value: S): S => fromPlain(toPlain(value, new Encoder(false), () => {}), new Map()) as S

const slowDots: Lattice<Dots.Dots<unknown>> = {
  empty: { live: new Map(), seen: new Map() },
  join: (one, other) => {
    const live = new Map(one.live)
    const seen = new Map(one.seen)
    let isNew = false
    for (const [node, theirs] of other.seen) {
      const own = one.seen.get(node) ?? Numbers.none
      const ours = [...one.live.get(node) ?? []]
      const kept = ours.filter(([number]) => other.live.get(node)?.has(number) || !Numbers.has(theirs, number))
      const added = [...other.live.get(node) ?? []].filter(([number]) => !Numbers.has(own, number))
      seen.set(node, Numbers.union(own, theirs))
      live.set(node, new Map([...kept, ...added]))
      if (kept.length + added.length === 0) live.delete(node)
      isNew ||= seen.get(node) !== own || kept.length < ours.length
    }
    return isNew ? { live, seen } : one
  }
}

it("a join keeps no collection that its caller may still change", () => {
  const members = new Set(Array.from({ length: 100 }, (_, n) => n))
  const entries = new Map([...members].map((n) => [n, 1]))
  const joined = [union().join(new Set(), members), map(greatest).join(new Map(), entries)]
  members.clear()
  entries.clear()
  expect(joined.map(({ size }) => size)).toEqual([100, 100])
})
