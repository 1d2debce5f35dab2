/** Schemas that contain themselves. */
import { describe, expect, it } from "@effect/vitest"
import * as Either from "effect/Either"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { conform } from "../../../src/network/codec/conformance/conformance.js"
import { nothing, Walk } from "../../../src/network/codec/conformance/Walk.js"

const { Int, NullOr, Struct, Union, suspend } = Schema

type Any = Schema.Schema.AnyNoContext

const reloaded = <A>(codec: Codec.Codec<A>, value: A): A => Codec.decodeSync(codec, Codec.encodeSync(codec, value))

const nodeOf = (self: () => Any, more = {}) =>
  Struct({ a: Int, d: Schema.optionalWith(Int, { default: () => 0 }), ...more, kids: Schema.Array(suspend(self)) })

/** Operators for which Effect derives the Type side, and what they make of a node. */
const operators: Record<string, readonly [(node: ReturnType<typeof nodeOf>) => Any, (value: object) => object]> = {
  "rename": [(node) => Schema.rename(node, { a: "b" }), (value) => ({ b: 1, ...value })],
  "rename twice": [
    (node) => node.pipe(Schema.rename({ a: "b" }), Schema.rename({ b: "c" })),
    (value) => ({ c: 1, ...value })
  ],
  "attachPropertySignature": [Schema.attachPropertySignature("k", "x"), (value) => ({ a: 1, k: "x", ...value })],
  "transform": [
    (node) => Schema.transform(node, Schema.typeSchema(node), { decode: (one) => one, encode: (one) => one }),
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
      const decode = Either.getOrThrow(SchemaChange.decoder(SchemaChange.describe(Tree), Later))
      expect(decode(new Codec.Reader(Codec.encodeSync(codec, tree)))).toEqual(tree)
    }
  )

  it("has the layout of its Type side", () => {
    const Tree: Any = nodeOf(() => Tree)
    expect(SchemaChange.describe(Schema.typeSchema(Tree)).fingerprint).toBe(SchemaChange.describe(Tree).fingerprint)
  })

  const unions: Record<string, (n: Any, next: Any) => Any> = {
    "a nullable struct": (n, next) => NullOr(Struct({ n, next })),
    "a nullable link": (n, next) => Struct({ n, next: NullOr(next) }),
    "structs without tags": (n, next) => Union(Schema.Null, Struct({ text: Schema.String }), Struct({ n, next }))
  }

  it.each(Object.entries(unions))("law: %s is encoded in linear time, and tested at each level", (_, of) => {
    let visits = 0
    const List: Any = of(Schema.Number.pipe(Schema.filter((n) => ++visits > 0 && n >= 0)), suspend(() => List))
    const listOf = (last: number) =>
      Array.from({ length: 100 }).reduce((next, _, n) => ({ n, next }), { n: last, next: null })
    const codec = Codec.fromSchema(List)
    expect(() => Codec.encodeSync(codec, listOf(-1))).toThrow(Codec.CodecError)
    visits = 0
    expect(reloaded(codec, conform(codec, listOf(0), nothing, new Walk("state")))).toEqual(listOf(0))
    expect(visits).toBeLessThan(500)
  })
})
