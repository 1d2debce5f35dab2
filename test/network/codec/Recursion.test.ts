/** Schemas that contain themselves. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaTransformation from "effect/SchemaTransformation"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { conform } from "../../../src/network/codec/conformance/conformance.js"
import { nothing, Walk } from "../../../src/network/codec/conformance/Walk.js"

const { Int, NullOr, suspend } = Schema

type Any = Schema.Codec<unknown, unknown>

const reloaded = <A>(codec: Codec.Codec<A>, value: A): A => Codec.decodeSync(codec, Codec.encodeSync(codec, value))

const nodeOf = (self: () => Any, more = {}) =>
  Schema.Struct({
    a: Int,
    d: Int.pipe(Schema.withDecodingDefaultType(Effect.succeed(0)), Schema.withConstructorDefault(Effect.succeed(0))),
    ...more,
    kids: Schema.Array(suspend(self))
  })

/** Operators that need the Type side, and what they make of a node. */
const operators: Record<string, readonly [(node: ReturnType<typeof nodeOf>) => Any, (value: object) => object]> = {
  "encodeKeys": [
    ({ fields: { a, ...others } }) => Schema.Struct({ b: a, ...others }).pipe(Schema.encodeKeys({ b: "a" })),
    (value) => ({ b: 1, ...value })
  ],
  "tagDefaultOmit": [
    ({ fields }) => Schema.Struct({ ...fields, k: Schema.tagDefaultOmit("x") }),
    (value) => ({ a: 1, k: "x", ...value })
  ],
  "transform": [
    (node) =>
      node.pipe(
        Schema.decodeTo(
          Schema.toType(node),
          SchemaTransformation.transform({ decode: (one) => one, encode: (one) => one })
        )
      ),
    (value) => ({ a: 1, ...value })
  ]
}

describe("a recursive Schema", () => {
  it.each(Object.entries(operators))(
    "has a codec and a description under %s, and can be edited",
    (_, [operator, of]) => {
      const Tree: Any = operator(nodeOf(() => Tree))
      const Later: Any = operator(nodeOf(() => Later, { note: Schema.optional(Int) }))
      const tree = [1, 2, 3, 4].reduce((kid, d) => of({ d, kids: [kid] }), of({ d: 0, kids: [] }))
      const codec = Codec.fromSchema(Tree)
      expect(reloaded(codec, conform(codec, tree, nothing, new Walk("state")))).toEqual(tree)
      const decode = Result.getOrThrow(SchemaChange.decoder(SchemaChange.describe(Tree), Later))
      expect(decode(new Codec.Reader(Codec.encodeSync(codec, tree)))).toEqual(tree)
    }
  )

  it("has the layout of its Type side", () => {
    const Tree: Any = nodeOf(() => Tree)
    expect(SchemaChange.describe(Schema.toType(Tree)).fingerprint).toBe(SchemaChange.describe(Tree).fingerprint)
  })

  const unions: Record<string, (n: Any, next: Any) => Any> = {
    "a nullable struct": (n, next) => NullOr(Schema.Struct({ n, next })),
    "a nullable link": (n, next) => Schema.Struct({ n, next: NullOr(next) }),
    "structs without tags": (n, next) =>
      Schema.Union([Schema.Null, Schema.Struct({ text: Schema.String }), Schema.Struct({ n, next })])
  }

  it.each(Object.entries(unions))("law: %s is encoded in linear time, and tested at each level", (_, of) => {
    let visits = 0
    const List: Any = of(
      Schema.Number.check(Schema.makeFilter((n) => ++visits > 0 && n >= 0)),
      suspend(() => List)
    )
    const listOf = (last: number) =>
      Array.from({ length: 100 }).reduce((next, _, n) => ({ n, next }), { n: last, next: null })
    const codec = Codec.fromSchema(List)
    expect(() => Codec.encodeSync(codec, listOf(-1))).toThrow(Codec.CodecError)
    visits = 0
    expect(reloaded(codec, conform(codec, listOf(0), nothing, new Walk("state")))).toEqual(listOf(0))
    expect(visits).toBeLessThan(500)
  })
})
