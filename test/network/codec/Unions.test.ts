import { expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import { quickGuardOf } from "synod/network/codec/schema/unionCodec"
import { astOf, guardOf } from "../../../src/network/codec/tree/Schemas.js"

const { Array, Int, NullOr, Number, String, TaggedStruct, optional } = Schema

const fields = Schema.Struct({
  a: String,
  b: optional(Number),
  c: Schema.optionalKey(Schema.Union([Schema.Literal(1), Schema.Null]))
})
const tagged = Schema.Union([TaggedStruct("A", { a: String }), TaggedStruct("B", { b: NullOr(Array(Number)) })])
const plain = [
  fields,
  tagged,
  Array(fields),
  Array(tagged),
  Array(Array(Number)),
  Schema.Struct({ a: optional(fields) })
]

const atoms = [undefined, null, "", "A", 1, 1.5, true, [], [1], ["A"], globalThis.Array(1), {}, { a: "" }, () => 1]
const records = atoms.flatMap((a) =>
  atoms.flatMap((b) => [{ a }, { a, b }, { a, c: b }, { _tag: "A", a }, { _tag: "B", b }, { _tag: a, a: b }])
)
const values = [...atoms, ...records, Object.create({ a: "" })].flatMap((value) => [value, [value], { a: value }])

it("law: the quick guard of a member accepts exactly the values of its Schema", () => {
  for (const schema of plain) {
    const [quick, is] = [quickGuardOf(astOf(schema))!, guardOf(astOf(schema))]
    expect(values.filter((value) => quick(value) !== is(value)), globalThis.String(schema)).toEqual([])
    expect(values.some((value) => quick(value))).toBe(true)
  }
})

it("rules and options of the parser choose the member of a union", () => {
  const strict = Schema.Struct({ a: String }).annotate({ parseOptions: { onExcessProperty: "error" } })
  const codec = Codec.fromSchema(
    Schema.Union([strict, Schema.Struct({ n: Int }), Schema.Struct({ a: String, n: Number })])
  )
  const all = [{ a: "" }, { n: 1 }, { a: "", n: 1.5 }]
  expect(all.map((value) => Codec.decodeSync(codec, Codec.encodeSync(codec, value)))).toEqual(all)
})
