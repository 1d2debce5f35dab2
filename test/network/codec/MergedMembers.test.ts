/** A member of a union does not become another one by losing its fields. */
import { expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as SchemaChange from "synod/network/SchemaChange"

const { Int, optional } = Schema
const [a, b, c] = [Int, Int, Int]

const verdictOf = (before: Schema.Top, after: Schema.Top) =>
  SchemaChange.check(before as Schema.Codec<unknown>, after as Schema.Codec<unknown>)._tag

it("refuses to remove the fields in which a member differs from another", () => {
  const rest = Schema.Struct({ a: optional(a), c: optional(c) })
  for (const removed of [Schema.Struct({ b }), Schema.Struct({ a, b }), Schema.Struct({ b: optional(b) })]) {
    const before = Schema.Union([Schema.Struct({ a: optional(a), c }), removed])
    expect(verdictOf(before, rest)).toBe("Unsafe")
    expect(verdictOf(before, Schema.NullOr(rest))).toBe("Unsafe")
    expect(verdictOf(Schema.Array(Schema.NullOr(before)), Schema.Array(Schema.NullOr(rest)))).toBe("Unsafe")
  }
})

it("removes other fields as from a struct", () => {
  const after = Schema.Struct({ a: optional(a), b: optional(b) })
  expect(verdictOf(Schema.Union([Schema.Struct({ a, c }), Schema.Struct({ b, c })]), after)).toBe("Safe")
  expect(verdictOf(Schema.Union([Schema.Struct({ a, c }), Schema.Struct({ b })]), after)).toBe("Safe")
})
