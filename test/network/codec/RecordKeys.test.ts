/** A field and an entry of a record are keys of the same object. */
import { expect, it } from "@effect/vitest"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import * as OldSchema from "../../old/Schema.js"

const { Int } = Schema

const entries = Schema.Record(Schema.String, Int)
const Before = OldSchema.Struct({ a: Int }, entries)
const After = OldSchema.Struct({ b: OldSchema.propertySignature(Int).pipe(OldSchema.fromKey("a")) }, entries)

it("a field cannot get a name that an entry may have", () => {
  expect(SchemaChange.check(Before, After)).toMatchObject({ _tag: "Unsafe", differences: [{ path: "b" }] })
  expect(SchemaChange.check(Schema.Chunk(Before), Schema.Chunk(After))._tag).toBe("Unsafe")
  expect(SchemaChange.check(After, After)._tag).toBe("Safe")
})

it("only a value with such an entry is refused", () => {
  const decode = Result.getOrThrow(SchemaChange.decoder(SchemaChange.describe(Before), After))
  const read = (value: typeof Before.Type) =>
    decode(new Codec.Reader(Codec.encodeSync(Codec.fromSchema(Before), value)))
  expect(read({ a: 1, c: 2 })).toEqual({ b: 1, c: 2 })
  expect(() => read({ a: 1, b: 2 })).toThrow("b: an entry of a record was written")
})
