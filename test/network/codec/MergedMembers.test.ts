/** A member of a union does not become another one by losing its fields. */
import { expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as SchemaChange from "synod/network/SchemaChange"

const { Int, optional, Struct, Union } = Schema
const [a, b, c] = [Int, Int, Int]

const verdictOf = (before: Schema.Schema.Any, after: Schema.Schema.Any) =>
  SchemaChange.check(before as Schema.Schema<unknown>, after as Schema.Schema<unknown>)._tag

it("refuses to remove the fields in which a member differs from another", () => {
  const rest = Struct({ a: optional(a), c: optional(c) })
  for (const removed of [Struct({ b }), Struct({ a, b }), Struct({ b: optional(b) })]) {
    const before = Union(Struct({ a: optional(a), c }), removed)
    expect(verdictOf(before, rest)).toBe("Unsafe")
    expect(verdictOf(before, Schema.NullOr(rest))).toBe("Unsafe")
    expect(verdictOf(Schema.Array(Schema.NullOr(before)), Schema.Array(Schema.NullOr(rest)))).toBe("Unsafe")
  }
})

it("removes other fields as from a struct", () => {
  const after = Struct({ a: optional(a), b: optional(b) })
  expect(verdictOf(Union(Struct({ a, c }), Struct({ b, c })), after)).toBe("Safe")
  expect(verdictOf(Union(Struct({ a, c }), Struct({ b })), after)).toBe("Safe")
})
