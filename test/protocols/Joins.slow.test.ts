/**
 * The laws of replicated data and of logical clocks. All states are reachable: no two of them give one dot to different
 * values.
 */
import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { encode } from "synod/core/Canonical"
import type { NodeId } from "synod/core/NodeId"
import * as NodeIds from "synod/core/NodeId"
import * as Numbers from "synod/core/Numbers"
import * as Hybrid from "synod/protocols/clock/Hybrid"
import * as Vector from "synod/protocols/clock/Vector"
import * as Counter from "synod/protocols/crdt/Counter"
import type { Dots } from "synod/protocols/crdt/Dots"
import * as LastWriter from "synod/protocols/crdt/LastWriter"
import type { Lattice } from "synod/protocols/crdt/Lattice"
import * as MultiValue from "synod/protocols/crdt/MultiValue"
import * as ObservedRemoveSet from "synod/protocols/crdt/ObservedRemoveSet"
import * as TwoPhaseSet from "synod/protocols/crdt/TwoPhaseSet"
import { scaled } from "../scale.js"

const [a, b, c] = ["a", "b", "c"].map(NodeIds.make) as [NodeId, NodeId, NodeId] // there are three names and three ids
const replicas = [a, b, c] as const
const numbers = { numRuns: scaled(200) }

/** A replica makes the change with this number, or merges the data of another replica. */
const script = FastCheck.array(
  FastCheck.record({ at: FastCheck.nat(2), from: FastCheck.nat(5), what: FastCheck.nat(7) }),
  { maxLength: 14 }
)

const isEven = (what: number): boolean => what % 2 === 0

describe("replicated data types", () => {
  const obeys = <S>(name: string, { empty, join }: Lattice<S>, change: (value: S, node: NodeId, what: number) => S) => {
    it(`law: ${name}: joins are associative, commutative and idempotent, and return the same value if nothing is new`, async () => {
      await FastCheck.assert(
        FastCheck.property(script, (steps) => {
          const states: Array<S> = [empty, empty, empty]
          for (const { at, from, what } of steps) {
            const own = states[at]!
            const other = from < 3 ? states[from]! : change(own, replicas[at]!, what)
            states[at] = join(own, other)
          }
          const [x, y, z] = states as [S, S, S]
          const same = (one: S, other: S): void => expect(encode(one)).toBe(encode(other))
          same(join(x, join(y, z)), join(join(x, y), z))
          same(join(x, y), join(y, x))
          same(join(empty, x), x)
          const both = join(x, y)
          for (const known of [x, y, empty, both]) expect(join(both, known)).toBe(both)
        }),
        numbers
      )
    })
  }
  obeys("counter", Counter.lattice, (value, node, what) => Counter.add(value, node, what - 3))
  obeys<TwoPhaseSet.TwoPhaseSet<number>>(
    "two-phase set",
    TwoPhaseSet.lattice(),
    (_, __, what) => isEven(what) ? TwoPhaseSet.add(what) : TwoPhaseSet.remove(what - 1)
  )
  obeys<Dots<number>>(
    "observed-remove set",
    ObservedRemoveSet.lattice(),
    (value, node, what) =>
      isEven(what) ? ObservedRemoveSet.add(value, node, what) : ObservedRemoveSet.remove(value, what - 1)
  )
  obeys<Dots<number>>("multi-value register", MultiValue.lattice(), MultiValue.write)
  obeys<LastWriter.Register<number>>(
    "last writer's register",
    LastWriter.register(),
    (value, node, what) => LastWriter.write(value, node, 1, what)
  )
  obeys<LastWriter.Registers<number, number>>(
    "last writers' map",
    LastWriter.registers(),
    (value, node, what) => LastWriter.set(value, node, 1, what >> 1, isEven(what) ? what : undefined)
  )

  it("law: a set of numbers keeps all added numbers", async () => {
    const some = FastCheck.array(FastCheck.nat(9))
    await FastCheck.assert(
      FastCheck.property(some, some, (one, other) => {
        const of = (all: ReadonlyArray<number>) => all.reduce(Numbers.including, Numbers.none)
        const both = Numbers.union(of(one), of(other))
        expect(both).toEqual(of([...other, ...one]))
        for (let n = 0; n < 10; n++) expect(Numbers.has(both, n)).toBe(one.includes(n) || other.includes(n))
      }),
      numbers
    )
  })

  it("an addition wins over a concurrent removal, and a removed member leaves a number", () => {
    const { add, lattice, members, remove } = ObservedRemoveSet
    const { empty, join } = lattice<string>()
    const cart = add(empty, a, "milk")
    const again = join(cart, add(cart, b, "milk"))
    expect(members(join(again, remove(cart, "milk")))).toEqual(new Set(["milk"]))
    const gone = join(again, remove(again, "milk"))
    expect(gone).toEqual({
      live: new Map(),
      seen: new Map([a, b].map((node) => [node, { next: 1, beyond: new Set() }]))
    })
  })

  it("concurrent writes are all kept, and the next write replaces them", () => {
    const { lattice, values, write } = MultiValue
    const { empty, join } = lattice<string>()
    const both = join(write(empty, a, "red"), write(empty, b, "blue"))
    expect(values(both).toSorted()).toEqual(["blue", "red"])
    expect(values(join(both, write(both, c, "green")))).toEqual(["green"])
  })

  it("a write is later than all writes that its node has seen, also if its clock is behind", () => {
    const first = LastWriter.write<string>(undefined, a, 1_000, "red")
    expect(LastWriter.register<string>().join(first, LastWriter.write(first, b, 400, "blue"))?.value).toBe("blue")
  })
})

describe("clocks", () => {
  it("law: vector clocks are ordered like their counters", async () => {
    const vector = FastCheck.array(FastCheck.nat(2), { minLength: 3, maxLength: 3 })
    await FastCheck.assert(
      FastCheck.property(vector, vector, (one, other) => {
        const of = (counts: ReadonlyArray<number>) =>
          new Map(replicas.flatMap((node, i) => counts[i] === 0 ? [] : [[node, counts[i]!] as const]))
        const isLess = one.every((count, i) => count <= other[i]!)
        const isMore = one.every((count, i) => count >= other[i]!)
        expect(Vector.compare(of(one), of(other))).toBe(
          isLess ? isMore ? "equal" : "before" : isMore ? "after" : "concurrent"
        )
      })
    )
  })

  it("law: hybrid times keep their order in 64 bits, and grow even after the last number of a millisecond", async () => {
    const time = FastCheck.record({ wall: FastCheck.nat(3), count: FastCheck.constantFrom(0, 1, 65_534, 65_535) })
    await FastCheck.assert(
      FastCheck.property(time, time, FastCheck.nat(4), (one, other, now) => {
        const { compare, hear, pack, tick, unpack } = Hybrid
        expect(unpack(pack(one))).toEqual(one)
        expect(Math.sign(compare(one, other))).toBe(Number(pack(one) > pack(other)) - Number(pack(one) < pack(other)))
        expect(compare(tick(one, now), one)).toBeGreaterThan(0)
        const heard = hear(one, other, now, 1)
        expect(heard === undefined).toBe(other.wall > now + 1)
        if (heard !== undefined) { for (const known of [one, other]) expect(compare(heard, known)).toBeGreaterThan(0) }
      })
    )
    expect(Hybrid.pack({ wall: 2 ** 48 - 1, count: 65_535 })).toBe(2n ** 64n - 1n)
  })
})
