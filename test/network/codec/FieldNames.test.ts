/** A field may have a name that every object inherits. */
import { describe, expect, it } from "@effect/vitest"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import { conform } from "synod/network/codec/conformance/conformance"
import { nothing, Walk } from "synod/network/codec/conformance/Walk"
import * as SchemaChange from "synod/network/SchemaChange"

const { Int, optional, String: Text } = Schema

const codecOf = (schema: Schema.Top) => Codec.fromSchema(schema as Schema.Codec<object>)

describe.each(Object.getOwnPropertyNames(Object.prototype))("an optional field %s", (name) => {
  const before = Schema.Struct({ a: Int })
  const after = Schema.Struct({ a: Int, [name]: optional(Text) })
  const schemas = [
    after,
    Schema.Struct({ a: Int, [name]: Schema.optionalKey(Text) }),
    Schema.Struct({ a: Int, [name]: optional(Schema.Unknown) }),
    Schema.Union([Schema.Struct({ a: Int, b: optional(Int) }), after])
  ]

  it.each([{ a: 1 }, { a: 1, [name]: "x" }])("is stored as it is in %j", (value) => {
    for (const codec of schemas.map(codecOf)) {
      const conformed = conform(codec, value, nothing, new Walk("state"))
      const copy = codec.decode(new Codec.Reader(Codec.encodeSync(codec, conformed)))
      expect(Object.entries(copy)).toEqual(Object.entries(value))
    }
  })

  it("can be added", () => {
    const codec = codecOf(after)
    const decode = Result.getOrThrow(SchemaChange.decoder(SchemaChange.describe(before), codec))
    const read = decode(new Codec.Reader(Codec.encodeSync(codecOf(before), { a: 1 })))
    expect(Object.keys(codec.decode(new Codec.Reader(Codec.encodeSync(codec, read))))).toEqual(["a"])
  })
})
