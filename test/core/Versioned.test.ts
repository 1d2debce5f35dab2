import { describe, expect, it } from "@effect/vitest"
import { encode } from "synod/core/Canonical"
import { excluding, including, set, without } from "synod/core/internal/versioned"
import * as Prng from "synod/core/Prng"

import { scaled } from "../scale.js"

const keys = Array.from({ length: 40 }, (_, i) => `k${i}`)

/** Mostly changes the newest version, and sometimes an earlier one. Phases of growth and shrinking alternate. */
const versions = <A>(
  seed: number,
  first: A,
  add: (a: A, key: string, n: number) => A,
  remove: typeof add
): Array<A> => {
  const prng = Prng.make(seed, "versions")
  const all = [first]
  for (let n = 0; n < 900; n++) {
    const from = all.at(prng.below(300) === 0 ? -1 - prng.below(Math.min(all.length, 20)) : -1)!
    const isAdded = prng.below(20) < (n % 600 < 400 ? 12 : 0)
    all.push((isAdded ? add : remove)(from, keys[prng.below(keys.length)]!, n))
  }
  return all
}

const lacking = <C extends { delete: (key: string) => boolean }>(copy: C, key: string): C => {
  copy.delete(key)
  return copy
}

const view = (all: ReadonlyMap<string, number> | ReadonlySet<string>): string => {
  const visited: Array<unknown> = []
  all.forEach((value, key) => visited.push([key, value]))
  const found = keys.map((key) => [all.has(key), "get" in all ? all.get(key) : 0])
  const orders = [[...all], [...all.keys()], [...all.values()], [...all.entries()], visited]
  return JSON.stringify([all.size, found, orders, encode(all)])
}

const seeds = Array.from({ length: scaled(3) }, (_, seed) => seed)

describe("versions of maps and sets", () => {
  it.each(seeds)("every version of a map stays what a copy would be, with its order (seed %i)", (seed) => {
    const none: ReadonlyMap<string, number> = new Map()
    const copies = versions(seed, none, (m, key, n) => new Map(m).set(key, n), (m, key) => lacking(new Map(m), key))
    expect(versions(seed, none, set, without).map(view)).toEqual(copies.map(view))
  })

  it.each(seeds)("every version of a set stays what a copy would be, with its order (seed %i)", (seed) => {
    const none: ReadonlySet<string> = new Set()
    const copies = versions(seed, none, (s, key) => new Set(s).add(key), (s, key) => lacking(new Set(s), key))
    expect(versions(seed, none, including, excluding).map(view)).toEqual(copies.map(view))
  })

  it("a version of a set has the algebra of a Set", () => {
    const all = keys.reduce<ReadonlySet<string>>(including, new Set())
    expect([...all.intersection(new Set(["k3", "other"]))]).toEqual(["k3"])
    expect([all.isSupersetOf(excluding(all, "k3")), all.isSubsetOf(excluding(all, "k3"))]).toEqual([true, false])
  })

  it("two changes of one version do not see each other", () => {
    const base = keys.reduce<ReadonlyMap<string, number>>((map, key) => set(map, key, 0), new Map())
    const all = [set(base, "k1", 1), without(base, "k1"), set(base, "k2", 2), base]
    expect(all.map((map) => [map.get("k1"), map.get("k2")])).toEqual([[1, 0], [undefined, 0], [0, 2], [0, 0]])
  })
})
