import { describe, expect, it } from "@effect/vitest"
import { difference } from "synod/core/internal/trieDifference"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Prng from "synod/core/Prng"
import { KeyOrder } from "synod/protocols/key-value/KeyOrder"
import { scaled } from "../../scale.js"

const finished = <A>(steps: Generator<void, A>): A => {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** The order of `after`, made from that of `before`. */
const follow = (order: KeyOrder, before: PersistentMap<number>, after: PersistentMap<number>): KeyOrder => {
  const added: Array<string> = []
  const removed = new Set<string>()
  finished(
    difference(PersistentMap.rootOf(before), PersistentMap.rootOf(after), (key, isAdded) => {
      if (isAdded) added.push(key)
      else removed.add(key)
    })
  )
  return finished(order.changed(added, removed))
}

/** Each two have the same hash. */
const colliding = ["ylhsu338ockl", "1mowmcs3l1w7o", "fhi8uda0on2z", "b8tq3gjs90ro"]

describe("the order of the keys of a map", () => {
  it("law: it is the sorted list of keys after any changes between two versions", () => {
    for (let seed = 1; seed <= scaled(4, 8); seed++) {
      const prng = Prng.make(seed)
      const keys = prng.below(2) === 0 ? 12 : 2_500
      const keyOf = (n: number) => n < colliding.length ? colliding[n]! : `k${n}`
      let before = PersistentMap.empty<number>()
      let order = KeyOrder.empty
      for (let version = 0; version < 8; version++) {
        const draft = PersistentMap.draft(before)
        const isMostlyRemoved = prng.below(3) === 0
        for (let left = prng.below(keys); left > 0; left--) {
          const key = keyOf(prng.below(keys))
          if (prng.below(10) < (isMostlyRemoved ? 9 : 3)) draft.delete(key)
          else draft.set(key, prng.below(3))
        }
        const after = draft.finish()
        order = follow(order, before, after)
        const expected = [...after].map(([key]) => key).sort()
        const from = keyOf(prng.below(keys))
        expect([...order.from("")], `seed ${seed}, version ${version}`).toEqual(expected)
        expect([...order.from(from)]).toEqual(expected.filter((key) => key >= from))
        expect([order.size, order.rank(from)]).toEqual([expected.length, expected.filter((key) => key < from).length])
        before = after
      }
    }
  })

  it("visits only the parts that two versions do not share", () => {
    const before = PersistentMap.from(Array.from({ length: 50_000 }, (_, i) => [`k${i}`, i] as const))
    let steps = 0
    for (const _ of difference(PersistentMap.rootOf(before), PersistentMap.rootOf(before.set("new", 1)), () => {})) {
      steps++
    }
    expect(steps).toBeLessThan(5)
  })
})
