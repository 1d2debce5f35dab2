/** A field and an entry of a record are keys of the same object. */
import { expect, it } from "@effect/vitest"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import { declaring } from "synod/network/codec/translation/declared"
import * as SchemaChange from "synod/network/SchemaChange"

const { Int } = Schema

const entries = Schema.Record(Schema.String, Int)
const Before = Schema.StructWithRest(Schema.Struct({ a: Int }), [entries])
const WithB = Schema.StructWithRest(Schema.Struct({ b: Int }), [entries])
const renaming = (schema) => declaring(Codec.fromSchema(schema), { renamed: { a: "b" } })
const After = renaming(WithB)

it("a field cannot get a name that an entry may have", () => {
  expect(SchemaChange.check(Before, After)).toMatchObject({ _tag: "Unsafe", differences: [{ path: "b" }] })
  expect(SchemaChange.check(Schema.Chunk(Before), renaming(Schema.Chunk(WithB)))._tag).toBe("Unsafe")
  expect(SchemaChange.check(After, After)._tag).toBe("Safe")
})

it("only a value with such an entry is refused", () => {
  const decode = Result.getOrThrow(SchemaChange.decoder(SchemaChange.describe(Before), After))
  const read = (value: typeof Before.Type) =>
    decode(new Codec.Reader(Codec.encodeSync(Codec.fromSchema(Before), value)))
  expect(read({ a: 1, c: 2 })).toEqual({ b: 1, c: 2 })
  expect(() => read({ a: 1, b: 2 })).toThrow("b: an entry of a record was written")
})
