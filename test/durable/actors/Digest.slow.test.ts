import { Chunk, Duration, Effect, HashMap, HashSet, Option } from "effect"
import * as Schema from "effect/Schema"
import { describe, expect, it } from "vitest"
import * as Actor from "../../../src/actor/Actor.js"
import type { Tagged } from "../../../src/actor/internal/types.js"
import { contentOf, digestOf, isSameMessage } from "../../../src/durable/actors/internal/keys/digest.js"
import { ActorType } from "../../../src/durable/actors/internal/schemas/ActorType.js"
import type { Declared } from "../../../src/durable/actors/internal/types.js"
import * as Codec from "../../../src/network/Codec.js"

/** A release whose messages `Pay` and `Refund` have these fields. */
const release = (fields: Schema.Struct.Fields, more: Partial<Declared> = {}) => {
  // the fields are not known to the compiler
  const make = Actor.Message as (tag: string, fields: unknown) => Declared["messages"][number]
  const classes = { Pay: make("Pay", fields), Refund: make("Refund", fields) }
  const declared = { name: "Bank", messages: Object.values(classes), state: Schema.Int, initial: () => 0, ...more }
  const type = new ActorType(declared)
  const message = (value: object, tag: keyof typeof classes = "Pay") => {
    const filled = Object.entries(defaults).filter(([name]) => fields[name] === euros || fields[name] === chance)
    const made = Reflect.construct(classes[tag], [{ ...Object.fromEntries(filled), ...value }]) as Tagged
    return type.read("message", type.write("message", tag, made), undefined) as Tagged
  }
  return { type, message, hex: (value: object) => Buffer.from(digestOf(type, message(value))).toString("hex") }
}
type Release = ReturnType<typeof release>

/** Whether `next` takes a message for a repetition of the one that `first` has executed. */
const repeats = (first: Release, value: object, next: Release, isEarlier = true) => {
  const digest = digestOf(first.type, first.message(value))
  const format = first === next ? undefined : { manifest: first.type.manifest, isEarlier }
  return (again: object, tag: "Pay" | "Refund" = "Pay") =>
    isSameMessage(next.type, next.message(again, tag), { digest, format })
}

const { Int, String: Text } = Schema
const euros = Text.pipe(
  Schema.withDecodingDefaultType(Effect.succeed("EUR")),
  Schema.withConstructorDefault(Effect.succeed("EUR"))
)
let drawn = 0
const chance = Schema.Number.pipe(
  Schema.withDecodingDefaultType(Effect.sync(() => ++drawn)),
  Schema.withConstructorDefault(Effect.sync(() => ++drawn))
)
const defaults = { currency: "EUR", fee: "EUR", at: 0.5 }

class Point {
  constructor(readonly x: number) {}
}
const point: Codec.Codec<Point> = { encode: ({ x }, w) => w.number(x), decode: (r) => new Point(r.number()) }
const PointSchema = Schema.declare((value) => value instanceof Point, { [Codec.AnnotationId]: point })

interface Tree {
  readonly parts: ReadonlyArray<Tree>
}
const Tree: Schema.Codec<Tree> = Schema.Struct({ parts: Schema.Array(Schema.suspend(() => Tree)) })

/** A Schema, two equal values of it, and others. */
const samples: Record<string, readonly [Schema.Top, ...ReadonlyArray<unknown>]> = {
  record: [Schema.Record(Text, Int), { a: 1, b: 2 }, { b: 2, a: 1 }, { a: 2, b: 1 }, { a: 1 }, {}],
  map: [
    Schema.ReadonlyMap(Int, Int),
    new Map([[1, 2], [3, 4]]),
    new Map([[3, 4], [1, 2]]),
    new Map([[1, 4], [3, 2]]),
    new Map([[2, 1], [4, 3]])
  ],
  set: [Schema.ReadonlySet(Int), new Set([1, 4]), new Set([4, 1]), new Set([2, 3]), new Set()],
  // members with one hash are listed in the order in which they were added
  hashSet: [Schema.HashSet(Text), HashSet.make("8t", "fj", "Aa"), HashSet.make("Aa", "fj", "8t"), HashSet.make("8t")],
  hashMap: [
    Schema.HashMap(Text, Int),
    HashMap.make(["8t", 1], ["fj", 2]),
    HashMap.make(["fj", 2], ["8t", 1]),
    HashMap.make(["8t", 2], ["fj", 1])
  ],
  unknown: [Schema.Unknown, { a: [1n], b: null }, { b: null, a: [1n] }, { a: [1], b: null }, "1", 1, [1], null, true],
  list: [Schema.Array(Schema.Array(Int)), [[1], [2]], [[1], [2]], [[2], [1]], [[1, 2], []], [[1, 2]]],
  chunk: [Schema.Chunk(Int), Chunk.make(1, 2), Chunk.make(1, 2), Chunk.make(2, 1)],
  tuple: [
    Schema.TupleWithRest(Schema.Tuple([Text]), [Int, Text]),
    ["a", 1, "b"],
    ["a", 1, "b"],
    ["a", "b"],
    ["a", 1, 1, "b"],
    ["a", 1, "c"]
  ],
  absent: [
    Schema.Struct({ a: Schema.optional(Int), b: Schema.optional(Int) }),
    {},
    { a: undefined },
    { a: 0 },
    { b: 0 }
  ],
  option: [Schema.Option(Int), Option.some(1), Option.some(1), Option.some(2), Option.none()],
  union: [Schema.Union([Text, Int, Schema.Null]), "1", "1", 1, null, ""],
  date: [Schema.Date, new Date(5), new Date(5), new Date(6)],
  duration: [Schema.Duration, Duration.seconds(1), Duration.millis(1_000), Duration.seconds(2)],
  bytes: [Schema.Uint8Array, Uint8Array.of(1), Uint8Array.of(1), Uint8Array.of(1, 0), Uint8Array.of()],
  byHand: [PointSchema, new Point(1), new Point(1), new Point(2)],
  tree: [Tree, { parts: [] }, { parts: [] }, { parts: [{ parts: [] }] }]
}

describe("the digest of a message", () => {
  it.each(Object.keys(samples))("law: only equal values have the same, also at the next release: %s", (name) => {
    const [value, one, same, ...others] = samples[name]!
    const before = release({ value, amount: Int })
    const hex = (value: unknown) => before.hex({ value, amount: 1 })
    expect(hex(same)).toBe(hex(one))
    expect(new Set([one, ...others].map(hex)).size).toBe(others.length + 1)
    const isSame = repeats(before, { value: one, amount: 1 }, release({ currency: euros, amount: Int, value }))
    expect(isSame({ value: same, amount: 1 })).toBe(true)
    expect(isSame({ value: same, amount: 2 })).toBe(false)
    for (const value of others) expect(isSame({ value, amount: 1 })).toBe(false)
  })

  it("never changes, because rows contain it", () => {
    const { hex } = release({ amount: Int, to: Text, tags: Schema.ReadonlySet(Text), more: Schema.Unknown })
    expect(hex({ amount: 5, to: "Zoë", tags: new Set(["a"]), more: { at: [1.5, null, true] } })).toBe(
      "62393208bde516c90c3e"
    )
  })

  it("differs for each of many small messages", () => {
    const { hex } = release({ a: Int, b: Int })
    const all = new Set(Array.from({ length: 10_000 }, (_, i) => hex({ a: i % 100, b: Math.floor(i / 100) })))
    expect(all.size).toBe(10_000)
  })
})

describe("a repetition of a message", () => {
  const plain = release({ amount: Int, kind: Schema.Literals(["card", "cash"]) })
  const paid = { amount: 5, kind: "cash" }

  it("has the same class and content", () => {
    const isSame = repeats(plain, paid, plain)
    expect([isSame(paid), isSame({ ...paid, amount: 6 }), isSame(paid, "Refund")]).toEqual([true, false, false])
  })

  const kind = Schema.Literals(["card", "cash"])
  it.each<[string, Schema.Struct.Fields, object]>([
    ["an optional field", { amount: Int, kind, note: Schema.optional(Text) }, { note: "x" }],
    ["a default", { amount: Int, kind, currency: euros }, { currency: "USD" }],
    ["another order", { kind, amount: Int }, { kind: "card" }],
    ["another literal", { amount: Int, kind: Schema.Literals(["gift", "cash", "card"]) }, { kind: "gift" }],
    ["a wider type", { amount: Schema.NullOr(Schema.Number), kind: Text }, { amount: null }],
    ["a default that changes", { amount: Int, kind, at: chance }, { kind: "card" }]
  ])("law: is compared by its content after a change of the Schema: %s", (_, fields, difference) => {
    const isSame = repeats(plain, paid, release(fields))
    expect(isSame(paid)).toBe(true)
    expect(isSame({ ...paid, amount: 6 })).toBe(false)
    expect(isSame({ ...paid, ...difference })).toBe(false)
    expect(isSame(paid, "Refund")).toBe(false)
  })

  it("may have a new default inside a collection, or where a field was absent", () => {
    const items = (fields: Schema.Struct.Fields) => release({ items: Schema.Chunk(Schema.Struct(fields)) })
    const isSame = repeats(items({ n: Int }), { items: Chunk.of({ n: 1 }) }, items({ n: Int, currency: euros }))
    expect(isSame({ items: Chunk.of({ n: 1, currency: "EUR" }) })).toBe(true)
    expect(isSame({ items: Chunk.of({ n: 1, currency: "USD" }) })).toBe(false)
    const [before, after] = [Schema.optional(Text), euros].map((currency) => release({ currency, fee: euros }))
    for (const first of [{}, { currency: "EUR" }]) {
      expect([{}, { currency: "USD" }].map((again) => repeats(before!, first, after!)(again))).toEqual([true, false])
    }
  })

  it("is compared by its class if the contents cannot be compared", () => {
    const migration = {
      from: { declared: plain.type.declared },
      state: (state: unknown) => state,
      message: (message: Tagged) => message
    } as Declared["migration"]
    const cents = release({ amount: Int, kind }, { version: 2, migration })
    const noted = release({ amount: Int, kind, note: Schema.optional(Text) })
    for (
      const isSame of [
        repeats(plain, paid, release({ amount: Int })),
        repeats(plain, paid, cents),
        repeats(cents, paid, plain, false),
        repeats(noted, { ...paid, note: "x" }, plain, false)
      ]
    ) expect([isSame({ ...paid, amount: 500 }), isSame(paid, "Refund")]).toEqual([true, false])
  })

  it("is compared by its content with one of a later release that has changed only the state", () => {
    const isSame = repeats(release({ amount: Int, kind }, { state: Schema.Number }), paid, plain, false)
    expect([isSame(paid), isSame({ ...paid, amount: 6 })]).toEqual([true, false])
  })
})

describe("the content by which a task finds its shard", () => {
  const named = (by: Release, value: object) => contentOf(by.type, by.type.write("message", "Pay", by.message(value)))
  const plain = release({ cents: Int, to: Text })
  const original = named(plain, { cents: 5, to: "ann" })

  it("differs with each field", () => {
    expect(new Set([original, named(plain, { cents: 6, to: "ann" }), named(plain, { cents: 5, to: "bob" })]).size).toBe(
      3
    )
  })

  it("is the same with a further field that has its default", () => {
    const wider = release({ currency: euros, to: Text, cents: Int })
    expect(named(wider, { cents: 5, to: "ann" })).toBe(original)
    expect(named(wider, { cents: 5, to: "ann", currency: "USD" })).not.toBe(original)
  })
})
