import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "effect/FastCheck"
import { encode } from "synod/core/Canonical"
import { textOf } from "synod/lab/checker/internal/Text"

describe("the text of a component", () => {
  it("law: is its canonical encoding", () => {
    const key = FastCheck.oneof(
      FastCheck.constantFrom("a", "a!", "a\"", "ab", "1", "10", "", "toJSON"),
      FastCheck.string()
    )
    const all = { withBigInt: true, withMap: true, withSet: true, withNullPrototype: true, withSparseArray: true }
    FastCheck.assert(
      FastCheck.property(FastCheck.anything({ key, ...all }), (value) => {
        expect(textOf(value)).toBe(encode(value))
      }),
      { numRuns: 1_000 }
    )
    for (const value of [-0, [Uint8Array.of(1)], { toJSON: () => 1 }, { a: undefined }]) {
      expect(textOf(value)).toBe(encode(value))
    }
  })

  it("is refused with the path to a part that has none", () => {
    expect(() => textOf({ a: [() => 1] })).toThrow("$.a[0]: a function has no canonical encoding")
  })
})
