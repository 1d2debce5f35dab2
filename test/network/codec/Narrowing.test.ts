/** A wider Schema and the description of a narrower one give the verdict of the narrower Schema. */
import { describe, expect, it } from "@effect/vitest"
import * as Chunk from "effect/Chunk"
import * as Effect from "effect/Effect"
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { conform, misfitIn } from "../../../src/network/codec/conformance/conformance.js"
import { Misfit, nothing, Walk } from "../../../src/network/codec/conformance/Walk.js"
import { compareStates } from "../../../src/services/consensus/internal/replica/upgrade/stateTypes.js"
import { sized } from "../../scale.js"
import { listOf } from "./containers.js"

const { Int, NullOr, String: Text, TaggedStruct, optional } = Schema

type Any = Schema.Codec<unknown, unknown>

const described = <A>(codec: Codec.Codec<A>) => JSON.stringify(SchemaChange.describe(codec))
const record = (key: Any): Any => Schema.Record(key, Int)
const [A, B] = [TaggedStruct("A", { n: Int }), TaggedStruct("B", { n: NullOr(Int) })]

/** The narrow Schema, the wide one, a value of both, and a value of the wide one. */
const widenings: ReadonlyArray<readonly [Any, Any, unknown, unknown]> = [
  [Int, NullOr(Int), 1, null],
  [Schema.Literals(["a", "b"]), Schema.Literals(["c", "b", "a"]), "b", "c"],
  [Schema.Literals(["a", "b"]), Text, "a", "z"],
  [Schema.Enum({ a: 1, b: 2 }), Schema.Enum({ a: 1, b: 2, c: 3 }), 2, 3],
  [Int, Schema.Unknown, 1, "text"],
  [Schema.Struct({ a: Int }), Schema.Struct({ a: optional(Int) }), { a: 1 }, {}],
  [Schema.Struct({ a: Int }), Schema.Struct({ a: Schema.optionalKey(Int) }), { a: 1 }, {}],
  [A, Schema.Union([B, A]), { _tag: "A", n: 1 }, { _tag: "B", n: 1 }],
  [
    Schema.Union([A, B]),
    Schema.Union([TaggedStruct("A", { n: NullOr(Int) }), B]),
    { _tag: "B", n: null },
    { _tag: "A", n: null }
  ],
  [
    Schema.Struct({ mail: Text }),
    Schema.Union([Schema.Struct({ phone: Int }), Schema.Struct({ mail: Text })]),
    { mail: "" },
    { phone: 1 }
  ],
  [Schema.Tuple([Int]), Schema.Tuple([Int, Schema.optionalKey(Int)]), [1], [1, 2]]
]

/** Where a value may be. A value that is there already makes the change a small one. */
const places: ReadonlyArray<readonly [(of: Any) => Any, (value: unknown, other: unknown) => unknown]> = [
  [(of) => Schema.Array(of), (value, other) => [other, value]],
  [(of) => Schema.Tuple([Int, of]), (value) => [1, value]],
  [
    (of) =>
      Schema.Struct({
        in: of,
        at: Int.pipe(
          Schema.withDecodingDefaultType(Effect.succeed(0)),
          Schema.withConstructorDefault(Effect.succeed(0))
        )
      }),
    (value) => ({ in: value, at: 0 })
  ],
  [(of) => Schema.Struct({ in: optional(Schema.Struct({ of })) }), (value) => ({ in: { of: value } })],
  [(of) => Schema.Union([TaggedStruct("X", { of }), TaggedStruct("Y", {})]), (value) => ({ _tag: "X", of: value })],
  [(of) => Schema.Record(Text, of), (value, other) => ({ other, value })],
  [(of) => Schema.Option(of), (value) => Option.some(value)],
  [(of) => Schema.Result(Int, of), (value) => Result.fail(value)],
  [(of) => Schema.ReadonlyMap(Int, of), (value, other) => new Map([[1, other], [2, value]])],
  [(of) => Schema.HashMap(Int, of), (value, other) => HashMap.make([1, other], [2, value])],
  [(of) => Schema.Chunk(of), (value, other) => Chunk.make(other, value)],
  [(of) => listOf(of), (value, other) => [value, other]]
]

/** Whether a replica with the wide codec accepts a state in a batch that has the narrow one. */
const accepts = <S>(narrow: Codec.Codec<S>, wide: Codec.Codec<S>, value: S, before: S | typeof nothing): boolean => {
  const other = compareStates(described(narrow), wide)
  try {
    const conformed = conform(wide, value, before, new Walk("state"))
    if (other?._tag === "Narrower") other.check(conformed, before, new Walk("state"))
    return true
  } catch (error) {
    if (error instanceof Misfit) return false
    throw error
  }
}

describe("the check against a narrower Schema", () => {
  it("law: gives the verdict of that Schema, wherever the type was widened", () => {
    for (let seed = 0; seed < sized(Math.max(widenings.length, places.length), 132); seed++) {
      const random = Prng.make(seed)
      let [narrow, wide, both, only] = widenings[seed % widenings.length]!
      for (const at of [seed % places.length, random.below(places.length)].slice(0, 1 + random.below(2))) {
        const [around, wrap] = places[at]!
        ;[narrow, wide, both, only] = [around(narrow), around(wide), wrap(both, both), wrap(only, both)]
      }
      const [old, next] = [Codec.fromSchema(narrow), Codec.fromSchema(wide)]
      const about = `seed ${seed}: ${String(wide.ast)}`
      expect(compareStates(described(next), old)?._tag, about).toBe("Wider")
      expect(compareStates(described(next), next), about).toBeUndefined()
      for (const [value, before] of [[both, nothing], [only, nothing], [only, both]]) {
        expect(accepts(old, next, value, before), about).toBe(misfitIn(old, value, before) === undefined)
      }
    }
  })

  it.each([
    [Text.check(Schema.isMinLength(2)), "ab", "a"],
    [Text.check(Schema.isPattern(/^[a-f]+$/i)), "AB", "x"],
    [Schema.TemplateLiteral(["user.", Text]), "user.1", "users"],
    [Schema.Literal("a"), "a", "a"]
  ])("tests the keys of a record: %s", (key, valid, other) => {
    const [old, next] = [
      Codec.fromSchema<unknown, unknown>(record(key)),
      Codec.fromSchema<unknown, unknown>(record(Text))
    ]
    for (const value of [{ [valid]: 1 }, { [other]: 1 }, {}]) {
      expect(accepts(old, next, value, nothing)).toBe(misfitIn(old, value, nothing) === undefined)
    }
  })

  it("ignores filters, and fields that were added, removed or renamed", () => {
    const old = Codec.fromSchema<unknown, unknown>(
      Schema.Struct({
        a: Schema.Number.check(Schema.isGreaterThan(0, { identifier: "Positive" })),
        gone: Int,
        n: Int
      }) as Any
    )
    const next = Codec.fromSchema<unknown, unknown>(
      Schema.Struct({ a: Schema.Number, m: NullOr(Int), note: optional(Text) }).pipe(Schema.encodeKeys({ m: "n" }))
    )
    expect([1, null].map((one) => accepts(old, next, { a: -1, m: one, note: "" }, nothing))).toEqual([true, false])
  })

  it("visits only the changed values of a PersistentMap in a combination, and follows recursion", () => {
    const codecOf = (n: Any) => {
      const Link: Any = Schema.Struct({ n, next: NullOr(Schema.suspend(() => Link)) })
      const map = Codec.persistentMap(Codec.fromSchema<unknown, unknown>(Link))
      return Codec.combine([map], ({ all }: { all: PersistentMap<unknown> }) => [all], (all) => ({ all }))
    }
    const listOf = (n: number | null) => ({ n: 0, next: { n, next: null } })
    const all = PersistentMap.from<unknown>([["earlier", listOf(null)]])
    const [old, next] = [codecOf(Int), codecOf(NullOr(Int))]
    expect([1, null].map((n) => accepts(old, next, { all: all.set("k", listOf(n)) }, { all }))).toEqual([true, false])
  })
})
