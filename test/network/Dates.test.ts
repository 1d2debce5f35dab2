import { expect, it } from "@effect/vitest"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { leaves, wrappers } from "../released/formats/vocabulary.js"

it("sends a valid date to a node whose Schema refuses invalid ones", () => {
  const lossOf = SchemaChange.loss(leaves.bareDate, JSON.stringify(SchemaChange.describe(leaves.date)))
  const bytes = Codec.encodeSync(Codec.fromSchema(leaves.bareDate), new Date(5))
  expect(lossOf?.(new Codec.Reader(bytes))).toBeUndefined()
})

it.each([
  [leaves.bareDate, leaves.date],
  [leaves.bigintFromString, leaves.bigint],
  [leaves.bareOption, wrappers.option(leaves.int)]
])("refuses the other form of a Schema within a collection, and says which to use", (before, after) => {
  expect(SchemaChange.check(wrappers.hashMap(before), wrappers.hashMap(after))).toMatchObject({
    _tag: "Unsafe",
    differences: [{ message: expect.stringContaining("Use the form that wrote the values") }]
  })
})
