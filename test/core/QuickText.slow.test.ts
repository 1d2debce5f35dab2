import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { encode, encodeAs } from "synod/core/Canonical"
import { PersistentMap } from "synod/core/PersistentMap"
import { scaled } from "../scale.js"

describe("the fast canonical encoding", () => {
  it("law: equals the general one", async () => {
    const key = FastCheck.oneof(
      FastCheck.constantFrom("a", "a!", "a\"", "ab", "1", "10", "", "toJSON"),
      FastCheck.string()
    )
    const all = { withBigInt: true, withMap: true, withSet: true, withNullPrototype: true, withSparseArray: true }
    await FastCheck.assert(
      FastCheck.property(FastCheck.anything({ key, ...all }), (value) => {
        expect(encode(value)).toBe(encodeAs(value, JSON.stringify))
      }),
      { numRuns: scaled(1_000) }
    )
    const map = PersistentMap.empty<unknown>().set("b", { at: 0 }).set("a", new Set([true]))
    const texts = ["\\", "\n", "\u{1f600}", "\ud800", "\u00e9\u2028"]
    for (const value of [-0, [Uint8Array.of(1)], Buffer.of(1), { toJSON: () => 1 }, { a: undefined }, map, texts]) {
      expect(encode(value)).toBe(encodeAs(value, JSON.stringify))
    }
  })

  it("names the path to a part that it cannot encode", () => {
    expect(() => encode({ a: [() => 1] })).toThrow("$.a[0]: a function has no canonical encoding")
  })
})
