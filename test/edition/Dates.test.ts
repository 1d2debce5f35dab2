import { expect, it } from "@effect/vitest"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { leaves } from "./formats/vocabulary.js"

it("sends a valid date to a node whose Schema refuses invalid ones", () => {
  const lossOf = SchemaChange.loss(leaves.bareDate, JSON.stringify(SchemaChange.describe(leaves.date)))
  const bytes = Codec.encodeSync(Codec.fromSchema(leaves.bareDate), new Date(5))
  expect(lossOf?.(new Codec.Reader(bytes))).toBeUndefined()
})
