/** Digests of states, by which replicas compare them. */
import { describe, expect, it } from "@effect/vitest"
import * as Hash from "effect/Hash"
import * as HashMap from "effect/HashMap"
import * as Schema from "effect/Schema"
import * as FastCheck from "fast-check"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import { digestOf } from "synod/services/consensus/internal/replica/divergence/digest"
import { arbitraryOf } from "../../../network/codec/generated.js"
import { scaled } from "../../../scale.js"

const drained = <A>(codec: Codec.Codec<A>, value: A): { readonly digest: string; readonly pauses: number } => {
  const steps = digestOf(codec, value)
  for (let pauses = 0;; pauses++) {
    const next = steps.next()
    if (next.done === true) return { digest: next.value.toString(), pauses }
  }
}
const text = <A>(codec: Codec.Codec<A>, value: A): string => drained(codec, value).digest

class Tree extends Schema.Class<Tree>("Tree")({
  label: Schema.String,
  children: Schema.Array(Schema.suspend((): Schema.Codec<Tree, TreeEncoded> => Tree))
}) {}
interface TreeEncoded {
  readonly label: string
  readonly children: ReadonlyArray<TreeEncoded>
}

const { Array: List, Int, NullOr, Number, Option, String, TaggedStruct } = Schema
const schemas: { readonly [name: string]: Schema.Codec<unknown, unknown> } = {
  "a list": List(Int),
  "a tuple": Schema.Tuple([Int, List(String)]),
  "a record": Schema.Record(String, List(Int)),
  "a struct with more": Schema.StructWithRest(Schema.Struct({ fixed: Int, free: Schema.optional(List(Int)) }), [
    Schema.Record(String, Schema.Unknown)
  ]),
  "a map": Schema.ReadonlyMap(String, Schema.Struct({ count: Int, tags: Schema.ReadonlySet(String) })),
  "a union": NullOr(
    Schema.Union([
      TaggedStruct("Open", { ids: List(Int) }),
      TaggedStruct("Closed", { why: Schema.Literals(["a", "b"]) })
    ])
  ),
  "an option": Option(List(Number)),
  "a tree": Tree,
  "a HashMap": Schema.HashMap(String, Int)
}

describe("the digest of a state", () => {
  it.each(Object.entries(schemas))(
    "law: %s: two values have equal digests if and only if their encodings are equal",
    async (_, schema) => {
      const codec = Codec.fromSchema(schema)
      const value = arbitraryOf(Schema.toType(schema))
      await FastCheck.assert(
        FastCheck.property(value, value, (a, b) => {
          const bytes = Codec.encodeSync(codec, a)
          expect(text(codec, Codec.decodeSync(codec, bytes))).toBe(text(codec, a))
          const isSame = Buffer.compare(bytes, Codec.encodeSync(codec, b)) === 0
          expect(text(codec, a) === text(codec, b)).toBe(isSame)
        }),
        { numRuns: scaled(15, 50) }
      )
    }
  )

  it("pauses within a large state, for any position of the large part", () => {
    const many = Array.from({ length: 20_000 }, (_, i) => i * 1_000)
    const at: ReadonlyArray<readonly [Schema.Codec<unknown, unknown>, unknown]> = [
      [List(Int), many],
      [Schema.Struct({ inner: NullOr(Schema.Struct({ list: List(Int) })) }), { inner: { list: many } }],
      [Schema.ReadonlySet(Int), new Set(many)],
      [Schema.Record(String, Int), Object.fromEntries(many.map((n) => [`k${n}`, n]))],
      [Schema.HashMap(Int, Int), HashMap.fromIterable(many.map((n) => [n, n] as const))]
    ]
    for (const [schema, value] of at) expect(drained(Codec.fromSchema(schema), value).pauses).toBeGreaterThan(1)
  })

  it("distinguishes lists of lists that have the same elements in total", () => {
    const codec = Codec.fromSchema(List(List(Int)))
    expect(text(codec, [[1], [2]])).not.toBe(text(codec, [[1, 2], []]))
  })

  it("ignores fields that the Schema does not have, like a snapshot", () => {
    const codec = Codec.fromSchema(Schema.Struct({ items: List(Int) }))
    expect(text(codec, { items: [1], cache: 7 } as never)).toBe(text(codec, { items: [1] }))
  })

  it("does not depend on the order of a HashMap whose keys have one hash", () => {
    expect(Hash.string("lgwu1u")).toBe(Hash.string("lg1sok"))
    const codec = Codec.fromSchema(Schema.HashMap(String, Int))
    const map = HashMap.make(["lgwu1u", 1], ["lg1sok", 2])
    const again = HashMap.make(["lg1sok", 2], ["lgwu1u", 1])
    expect([...again]).not.toEqual([...map])
    expect(text(codec, again)).toBe(text(codec, map))
    expect(text(codec, HashMap.set(map, "lg1sok", 3))).not.toBe(text(codec, map))
  })

  it("pauses between the steps of a codec that was written by hand", () => {
    const encode = (text: string, writer: Codec.Writer) => writer.string(text)
    const codec: Codec.Codec<string> = { encode, decode: (reader) => reader.string() }
    const inSteps = {
      ...codec,
      *steps(text: string, writer: Codec.Writer) {
        yield
        encode(text, writer)
        yield
      }
    }
    const value = "state ".repeat(10_000)
    expect(drained(inSteps, value)).toEqual({ digest: text(codec, value), pauses: drained(codec, value).pauses + 2 })
    expect(text(codec, `${value}x`)).not.toBe(text(codec, value))
  })

  it("uses the digest of the codec if it has one, also within a Schema", () => {
    let encoded = 0
    const value: Codec.Codec<number> = {
      encode: (one, writer) => {
        encoded++
        writer.number(one)
      },
      decode: (reader) => reader.number()
    }
    const own = Codec.persistentMap(value)
    const InSchema = Schema.declare((u): u is PersistentMap<number> => u instanceof PersistentMap, {
      identifier: "Numbers",
      [Codec.AnnotationId]: own
    })
    const codec = Codec.fromSchema(Schema.Struct({ counts: InSchema }))
    const counts = PersistentMap.from(Array.from({ length: 10_000 }, (_, i) => [`k${i}`, i] as const))
    const first = text(codec, { counts })
    expect(encoded).toBe(10_000)
    expect(text(codec, { counts: counts.set("k5", 0) })).not.toBe(first)
    expect(encoded).toBeLessThan(10_200)
  })
})
