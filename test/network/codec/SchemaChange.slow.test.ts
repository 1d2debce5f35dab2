import { assert, describe, expect, it } from "@effect/vitest"
import * as Chunk from "effect/Chunk"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { omit } from "effect/Struct"
import * as Choice from "../../../src/core/Choice.js"
import * as Codec from "../../../src/network/Codec.js"
import { bytesOf } from "../../../src/network/codec/bytes.js"
import { derivations } from "../../../src/network/codec/derivations.js"
import * as Description from "../../../src/network/codec/description/description.js"
import { findingsOf } from "../../../src/network/codec/translation/relation.js"
import { relate } from "../../../src/network/codec/translation/translation.js"
import * as SchemaChange from "../../../src/network/SchemaChange.js"
import { scaled, sized } from "../../scale.js"
import { samplesOf } from "./generated.js"
import { type Edit, edit, Lost } from "./schemaEdits.js"

const { Array: List, Int, Number, String, TaggedStruct, optional } = Schema
const amount = { amount: Int }
const Deposit = TaggedStruct("Deposit", amount)
const Withdraw = TaggedStruct("Withdraw", amount)
const Bonus = TaggedStruct("Bonus", amount)

/** Writes with one Schema, stores its description as text, and reads with the other. */
const rereading = <A, I, B, J>(before: Schema.Codec<A, I>, after: Schema.Codec<B, J>): (value: A) => B => {
  const codec = Codec.fromSchema(before)
  const decode = Result.getOrThrowWith(
    SchemaChange.decoder(JSON.stringify(SchemaChange.describe(codec)), after),
    (error) => error
  )
  return (value) => {
    const reader = new Codec.Reader(Codec.encodeSync(codec, value))
    const read = decode(reader)
    assert.strictEqual(reader.remaining, 0)
    return read
  }
}

const reread = <A, I, B, J>(before: Schema.Codec<A, I>, after: Schema.Codec<B, J>, value: A): B =>
  rereading(before, after)(value)

/** What a value loses at a node that is known by its description alone. */
const lossIn = <A, I, B, J>(own: Schema.Codec<A, I>, theirs: Schema.Codec<B, J>) => {
  const codec = Codec.fromSchema(own)
  const lossOf = SchemaChange.loss(codec, JSON.stringify(SchemaChange.describe(theirs)))
  return (value: A) => lossOf?.(new Codec.Reader(Codec.encodeSync(codec, value)))
}

const sentences = <A, I, B, J>(before: Schema.Codec<A, I>, after: Schema.Codec<B, J>): ReadonlyArray<string> => {
  const verdict = SchemaChange.check(before, after)
  return verdict._tag === "Unsafe"
    ? verdict.differences.map(({ message }) => message)
    : [verdict.filled, verdict.skipped, verdict.widened].flat().map(({ message }) => message)
}

describe("SchemaChange: an old value keeps its meaning", () => {
  it("when a command is added and the list is sorted", () => {
    const after = Schema.Union([Bonus, Deposit, Withdraw])
    const before = Schema.Union([Deposit, Withdraw])
    for (const command of [Deposit.make({ amount: 100 }), Withdraw.make({ amount: 30 })]) {
      assert.deepStrictEqual(reread(before, after, command), command)
    }
    assert.deepStrictEqual(sentences(before, after), ["The value was Deposit | Withdraw and accepts also Bonus."])
  })

  it("when an optional field is added", () => {
    const after = Schema.Struct({ ...amount, note: optional(String) })
    assert.deepStrictEqual(reread(Schema.Struct(amount), after, { amount: -30 }), { amount: -30 })
    assert.deepStrictEqual(sentences(Schema.Struct(amount), after), [
      "note is new and optional: old values do not have it."
    ])
  })

  it("when the order of two fields changes", () => {
    const before = Schema.Struct({ amount: Int, cents: Int })
    const after = Schema.Struct({ cents: Int, amount: Int })
    assert.deepStrictEqual(reread(before, after, { amount: 70, cents: 5 }), { amount: 70, cents: 5 })
    assert.deepStrictEqual(sentences(before, after), [])
  })

  it("when classes, recursive parts and refinements change", () => {
    class Item extends Schema.TaggedClass<Item>()("Item", {
      price: Int.check(Schema.isBetween({ minimum: 0, maximum: 10 }))
    }) {}
    class Item2 extends Schema.TaggedClass<Item2>()("Item", {
      count: Int.pipe(
        Schema.withDecodingDefaultType(Effect.succeed(1)),
        Schema.withConstructorDefault(Effect.succeed(1))
      ),
      price: Int.check(Schema.isBetween({ minimum: 0, maximum: 99 }))
    }) {}
    const read = reread(List(Item), List(Item2), [new Item({ price: 3 })])
    assert.instanceOf(read[0], Item2)
    assert.deepStrictEqual({ ...read[0] }, { _tag: "Item", price: 3, count: 1 })

    interface Tree {
      readonly value: number
      readonly children: ReadonlyArray<Tree>
    }
    const Old = Schema.Struct({ value: Int, children: List(Schema.suspend((): Schema.Codec<Tree> => Old)) })
    const New = Schema.Struct({
      children: List(Schema.suspend((): Schema.Codec<Tree> => New)),
      name: optional(String),
      value: Number
    })
    const tree = { value: 1, children: [{ value: 2, children: [{ value: 3, children: [] }] }] }
    assert.deepStrictEqual(reread(Old, New, tree), tree)
  })

  it("when a class within a class changes", () => {
    class Item extends Schema.Class<Item>("Item")(amount) {}
    class Order extends Schema.Class<Order>("Order")({ item: Item }) {}
    class Item2 extends Schema.Class<Item2>("Item")({ note: optional(String), ...amount }) {}
    class Order2 extends Schema.Class<Order2>("Order")({ paid: optional(Schema.Boolean), item: Item2 }) {}
    const read = reread(Order, Order2, new Order({ item: new Item({ amount: 3 }) }))
    assert.instanceOf(read.item, Item2)
    assert.strictEqual(read.item.amount, 3)
  })

  it("when undefined was written for a field that has a default", () => {
    const after = Schema.Struct({
      a: String.pipe(
        Schema.withDecodingDefaultType(Effect.succeed("none")),
        Schema.withConstructorDefault(Effect.succeed("none"))
      )
    })
    const before = Schema.Struct({ a: optional(String) })
    assert.deepStrictEqual(reread(before, after, { a: undefined }), { a: "none" })
    assert.deepStrictEqual(reread(before, after, {}), { a: "none" })
    assert.deepStrictEqual(reread(before, after, { a: "some" }), { a: "some" })
  })
})

describe("SchemaChange: a value that would change its meaning is refused", () => {
  const order = (item: Schema.Codec<unknown, unknown>) => Schema.Struct({ items: List(item) })
  const unsafe: ReadonlyArray<
    readonly [string, Schema.Codec<unknown, unknown>, Schema.Codec<unknown, unknown>, string, value: unknown]
  > = [
    [
      "a new required field",
      order(Schema.Struct(amount)),
      order(Schema.Struct({ ...amount, owner: String })),
      "items[].owner is new and required: old values do not have it. Make it optional, or give it a default.",
      { items: [{ amount: 1 }] }
    ],
    [
      "a narrowed type",
      order(Schema.Struct({ amount: Number })),
      order(Schema.Struct(amount)),
      "items[].amount was number and is number (integer), which does not accept every old value.",
      { items: [{ amount: 0.5 }] }
    ],
    [
      "another brand",
      Schema.Struct({ price: Int.pipe(Schema.brand("Cents")) }),
      Schema.Struct({ price: Int.pipe(Schema.brand("Euros")) }),
      "price was number (Cents, integer) and is number (Euros, integer), which does not accept every old value.",
      { price: 1 }
    ],
    [
      "a member's field of another type",
      Schema.Union([Deposit, Withdraw]),
      Schema.Union([TaggedStruct("Withdraw", { amount: String }), Deposit]),
      "Withdraw.amount was number and is string, which does not accept every old value.",
      { _tag: "Withdraw", amount: 1 }
    ]
  ]
  for (const [what, before, after, sentence, value] of unsafe) {
    it(what, () => {
      assert.deepStrictEqual(sentences(before, after), [sentence])
      assert.throws(() => reread<unknown, unknown, unknown, unknown>(before, after, value))
    })
  }

  it("before the first value is read, if no value could be read", () => {
    const before = Schema.Struct({ price: Int, note: optional(String) })
    const refused = SchemaChange.decoder(
      SchemaChange.describe(before),
      Schema.Struct({ price: String, note: optional(Int) })
    )
    assert.isTrue(Result.isFailure(refused))
    assert.deepStrictEqual(Result.isFailure(refused) && refused.failure.differences.map(({ path }) => path), ["price"])
  })

  it("only if a narrower type does not accept it", () => {
    const before = Schema.Struct({ size: Number, colour: String, name: String })
    const after = Schema.Struct({
      size: Int.check(Schema.isBetween({ minimum: 0, maximum: 10 })),
      colour: Schema.Literals(["red", "green"]),
      name: String.check(Schema.isMaxLength(3))
    })
    const good = { size: 3, colour: "green", name: "abc" }
    const lossOf = lossIn(before, after)
    assert.deepStrictEqual(reread(before, after, good), { ...good, colour: "green" as const })
    assert.isUndefined(lossOf(good))
    for (const [field, value] of [["size", 0.5], ["size", 11], ["colour", "blue"], ["name", "abcd"]] as const) {
      const bad = { ...good, [field]: value }
      assert.throws(
        () => reread(before, after, bad),
        new RegExp(`^${field}: \\w+ was written, and .* does not accept it`)
      )
      assert.strictEqual(lossOf(bad)?.path, field)
    }
  })

  it("if it is a removed member of a union", () => {
    const before = Schema.Struct({ last: Schema.Union([Deposit, Withdraw]) })
    const after = Schema.Struct({ last: Deposit })
    assert.deepStrictEqual(reread(before, after, { last: Deposit.make({ amount: 1 }) }), {
      last: Deposit.make({ amount: 1 })
    })
    assert.throws(
      () => reread(before, after, { last: Withdraw.make({ amount: 1 }) }),
      "last: Withdraw was written, and Deposit does not accept it"
    )
    assert.strictEqual(SchemaChange.check(before, after)._tag, "Unsafe")
  })

  it("if it has no tag and two classes match it", () => {
    class Euro extends Schema.Class<Euro>("Euro")(amount) {}
    class Pound extends Schema.Class<Pound>("Pound")(amount) {}
    class Dollar extends Schema.Class<Dollar>("Dollar")(amount) {}
    assert.instanceOf(
      reread(Schema.Union([Euro, Pound]), Schema.Union([Dollar, Pound, Euro]), new Pound({ amount: 1 })),
      Pound
    )
    assert.strictEqual(
      SchemaChange.check(Schema.Union([Euro, String]), Schema.Union([Dollar, Pound, String]))._tag,
      "Unsafe"
    )
  })
})

describe("SchemaChange: what a value loses at a node of another version", () => {
  const old = Schema.Struct(amount)
  let made = 0
  const next = Schema.Struct({
    ...amount,
    note: optional(String),
    count: Int.pipe(
      Schema.withDecodingDefaultType(Effect.succeed(7)),
      Schema.withConstructorDefault(Effect.succeed(7))
    ),
    serial: Int.pipe(
      Schema.withDecodingDefaultType(Effect.sync(() => made++)),
      Schema.withConstructorDefault(Effect.sync(() => made++))
    )
  })

  it("nothing if the types are equal or accept more", () => {
    const theirs = Schema.Struct({ note: optional(String), amount: Schema.NullOr(Number) })
    assert.isUndefined(SchemaChange.loss(old, Schema.Struct({ ...amount })))
    assert.isUndefined(SchemaChange.loss(old, JSON.stringify(SchemaChange.describe(theirs))))
  })

  it("a field that the other node does not have, unless the field is undefined or has its default", () => {
    const lossOf = lossIn(next.mapFields(omit(["serial"])), old)
    assert.isUndefined(lossOf({ amount: 1, count: 7, note: undefined }))
    assert.strictEqual(
      lossOf({ amount: 1, count: 7, note: "a" })?.message,
      "note: string | undefined was written, and the reader has no such field " +
        "(if a later release has added it, upgrade the reader; if it was removed, put it back)."
    )
    assert.strictEqual(lossIn(next, old)({ amount: 1, count: 8, serial: 0 })?.path, "count")
    assert.strictEqual(lossIn(next, old)({ amount: 1, count: 7, serial: 0 })?.path, "serial")
  })

  it("a command that the other node does not know", () => {
    const lossOf = lossIn(Schema.Union([Deposit, Withdraw, Bonus]), Schema.Union([Withdraw, Deposit]))
    assert.isUndefined(lossOf(Withdraw.make({ amount: 1 })))
    assert.strictEqual(
      lossOf(Bonus.make({ amount: 1 }))?.message,
      "Bonus was written, and Withdraw | Deposit does not accept it."
    )
  })

  it("a translator turns bytes of one description into those of another, defaults included", () => {
    const theirs = Schema.Struct({
      count: Int.pipe(
        Schema.withDecodingDefaultType(Effect.succeed(7)),
        Schema.withConstructorDefault(Effect.succeed(7))
      ),
      ...amount
    })
    const translate = Result.getOrThrow(
      SchemaChange.translator(SchemaChange.describe(old), JSON.stringify(SchemaChange.describe(theirs)))
    )
    const writer = new Codec.Writer()
    translate?.(new Codec.Reader(Codec.encodeSync(Codec.fromSchema(old), { amount: 3 })), writer)
    assert.deepStrictEqual(Codec.decodeSync(Codec.fromSchema(theirs), writer.finish()), { amount: 3, count: 7 })
    assert.isUndefined(Result.getOrThrow(SchemaChange.translator(old, Schema.Struct(amount))))
  })
})

describe("SchemaChange: descriptions", () => {
  it("contain the constant defaults, separately from the layout", () => {
    const after = Schema.Struct({
      a: Int.pipe(Schema.withDecodingDefaultType(Effect.succeed(7)), Schema.withConstructorDefault(Effect.succeed(7))),
      // oxlint-disable-next-line house/no-wall-clock -- a default that users write
      b: Int.pipe(Schema.withDecodingDefaultType(Effect.sync(() => new Date().getTime())))
    })
    const { fingerprint, type } = SchemaChange.describe(after)
    assert.deepStrictEqual(type, ["struct", ["a", "int", 0, "07"], ["b", "int", 0, null]])
    assert.strictEqual(fingerprint, SchemaChange.describe(Schema.Struct({ a: Int, b: Int })).fingerprint)
  })

  it("equal fingerprints give the codec's own decoder", () => {
    const codec = Codec.fromSchema(Schema.Struct(amount))
    const decode = SchemaChange.decoder(SchemaChange.describe(Schema.Struct(amount)), codec)
    assert.strictEqual(Result.getOrThrow(decode), codec.decode)
  })

  it("are also read in their first notation", () => {
    const stored = {
      synod: "schema/1",
      fingerprint: "d19704be4d72d1e2",
      type: {
        kind: "union",
        members: [
          {
            kind: "struct",
            fields: [
              { name: "_tag", of: { kind: "constant", type: "string", text: "Put" } },
              { name: "key", of: { kind: "string" } },
              { name: "value", of: { kind: "string" } }
            ]
          },
          {
            kind: "struct",
            fields: [
              { name: "_tag", of: { kind: "constant", type: "string", text: "Delete" } },
              { name: "key", of: { kind: "string" } }
            ]
          }
        ]
      },
      definitions: []
    }
    const after = Schema.Union([
      TaggedStruct("Put", { key: String, value: String }),
      TaggedStruct("Delete", { key: String })
    ])
    const verdict = SchemaChange.check(JSON.stringify(stored), after)
    assert.deepStrictEqual(verdict, { _tag: "Safe", isSameLayout: true, filled: [], skipped: [], widened: [] })
    assert.strictEqual(SchemaChange.describe(after).fingerprint, stored.fingerprint)
  })

  it("of twenty commands have less than 3,000 characters", () => {
    const fields = { name: String, size: Int, note: optional(String), at: Schema.DateTimeUtc }
    const commands = Array.from({ length: 20 }, (_, i) => TaggedStruct(`Command${i}`, fields))
    assert.isBelow(JSON.stringify(SchemaChange.describe(Schema.Union([...commands]))).length, 3_000)
  })

  it("do not depend on how a Schema shares or unfolds its parts", () => {
    const Shared = Schema.Struct(amount)
    assert.deepStrictEqual(
      SchemaChange.describe(Schema.Struct({ a: Shared, b: Shared })),
      SchemaChange.describe(Schema.Struct({ a: Schema.Struct(amount), b: Schema.Struct(amount) }))
    )
  })

  it("a codec written by hand is known by its format", () => {
    const first: Codec.Codec<Uint8Array> = { ...Codec.bytes, format: "image/1" }
    const second: Codec.Codec<Uint8Array> = { ...Codec.bytes, format: "image/2" }
    assert.strictEqual(SchemaChange.check(first, first)._tag, "Safe")
    assert.strictEqual(SchemaChange.check(SchemaChange.describe(first), second)._tag, "Unsafe")
    assert.throws(() => SchemaChange.describe(Codec.bytes), "a codec written by hand needs a format")
    assert.throws(() => SchemaChange.describe({ schema: first } as never), "expected a Schema or a codec")
  })

  it("an invalid description is refused, and the error says what is wrong", () => {
    const text = JSON.stringify(SchemaChange.describe(Schema.Struct(amount)), null, 2)
    assert.strictEqual(
      SchemaChange.check(`\uFEFF${text.replaceAll("\n", "\r\n")}\r\n`, Schema.Struct(amount))._tag,
      "Safe"
    )
    for (
      const [broken, fault] of [
        [text.slice(0, -9), "not JSON"],
        [text.replace("\"amount\"", "\"count\""), "its fingerprint does not match its content"],
        ["{}", "[\"synod\"]"]
      ] as const
    ) assert.throws(() => SchemaChange.check(broken, Schema.Struct(amount)), fault)
  })
})

/**
 * The layout of a description and that of the codec are the same: bytes that are translated to their own layout stay as
 * they are.
 */
const assertSameBytes = (schema: Schema.Codec<unknown, unknown>, values: ReadonlyArray<unknown>): void => {
  const codec = Codec.fromSchema<unknown, unknown>(schema)
  const { node } = derivations.get(codec)!
  const description = Description.describe(node)
  const stored = Result.getOrThrow(Description.read(JSON.stringify(description)))
  assert.deepStrictEqual(Description.describe(stored), description)
  const relation = relate(stored, node, { defaults: () => undefined })
  assert.deepStrictEqual(findingsOf(relation), [])
  for (const value of values) {
    const bytes = Codec.encodeSync(codec, value)
    assert.deepStrictEqual(bytesOf((writer) => relation.run(new Codec.Reader(bytes), writer)), bytes)
  }
}

describe("SchemaChange: the data types of Effect", () => {
  it("have a description that matches the layout of their codec", () => {
    assertSameBytes(Schema.Duration, [Duration.infinity, Duration.seconds(3), Duration.nanos(7n)])
    assertSameBytes(Schema.Chunk(Int), [Chunk.make(1, 2)])
    assertSameBytes(Schema.ReadonlyMap(String, List(Schema.Null)), [new Map([["a", [null, null]]])])
    assertSameBytes(Schema.Result(Schema.Unknown, String), [
      Result.fail("a"),
      Result.succeed({ b: [1] })
    ])
  })
})

describe("SchemaChange: random Schemas", () => {
  const each = (lossy: number, law: (edit: Edit, values: ReadonlyArray<unknown>, seed: number) => void): void => {
    for (let seed = 1; seed <= scaled(35, 100); seed++) {
      const choice = Choice.random(seed)
      const one = edit({ choice: choice.fork("schema"), depth: 3, lossy })
      const values = Array.from({ length: 8 }, (_, i) => one.value(choice.fork(`value ${i}`)))
      try {
        law(one, values, seed)
      } catch (error) {
        const what = `${one.before.toString()} -> ${one.after.toString()}`.slice(0, 2_000)
        throw new Error(`seed ${seed}: ${what}`, { cause: error })
      }
    }
  }

  it("have a description that matches the layout of their codec", () => {
    each(0, ({ before }, values) => assertSameBytes(before, values))
  })

  it("have the same fingerprint if they have the same bytes", () => {
    let [same, moved] = [0, 0]
    each(0, ({ after, before }, values) => {
      const again = Schema.Struct({ first: before, more: optional(after), last: before })
      const aliased = Schema.Struct({ first: Schema.make(before.ast), last: before, more: optional(after) })
      const swapped = Schema.Struct({ last: before, first: before, more: optional(after), extra: Schema.Null })
      const [one, two, three] = [again, aliased, swapped].map(({ ast }) =>
        Codec.fromSchema(Schema.make<unknown, unknown>(ast))
      )
      const of = (codec: typeof one) => SchemaChange.describe(codec!).fingerprint
      assert.strictEqual(of(one), of(two))
      assert.notStrictEqual(of(one), of(three))
      for (const first of values) {
        const value = { first, last: values[0] }
        assert.deepStrictEqual(Codec.encodeSync(one!, value), Codec.encodeSync(two!, value))
        const bytes = Codec.encodeSync(three!, { ...value, extra: null })
        if (Buffer.from(bytes).equals(Codec.encodeSync(one!, value))) same++
        else moved++
      }
    })
    assert.isAbove(moved, same)
  })

  it("keep every value through safe edits", () => {
    let same = 0
    each(0, ({ after, before, move }, values) => {
      const verdict = SchemaChange.check(before, after)
      if (verdict._tag === "Unsafe") return assert.fail(sentences(before, after).join("\n"))
      const read = rereading<unknown, unknown, unknown, unknown>(before, after)
      for (const value of values) assert.deepStrictEqual(read(value), move(value))
      if (!verdict.isSameLayout) return
      same++
      const [old, next] = [Codec.fromSchema(before), Codec.fromSchema(after)]
      for (const value of values) {
        assert.deepStrictEqual(Codec.decodeSync(next, Codec.encodeSync(old, value)), move(value))
      }
    })
    assert.isAbove(same, sized(3, 10))
  })

  it("a value without a loss is read by a node of the other version, and returns unchanged", () => {
    let [kept, lost] = [0, 0]
    each(6, ({ after, before, move }, values, seed) => {
      const [old, next] = [Codec.fromSchema<unknown, unknown>(before), Codec.fromSchema<unknown, unknown>(after)]
      const lossOf = SchemaChange.loss(next, JSON.stringify(SchemaChange.describe(old)))
      const toOld = SchemaChange.decoder(SchemaChange.describe(next), old, { lossless: true })
      const toNext = SchemaChange.decoder(SchemaChange.describe(old), next)
      const moved = values.flatMap((value) =>
        Result.match(Result.try(() => move(value)), { onFailure: () => [], onSuccess: (one) => [one] })
      )
      for (const value of [...moved, ...samplesOf(after, 4, seed)]) {
        const bytes = Codec.encodeSync(next, value)
        const back = Result.flatMap(toOld, (decode) => Result.try(() => decode(new Codec.Reader(bytes))))
        const difference = lossOf?.(new Codec.Reader(bytes))
        assert.strictEqual(Result.isSuccess(back), difference === undefined, difference?.message)
        if (Result.isFailure(back)) lost++
        else {
          kept++
          const again = Result.getOrThrow(toNext)(new Codec.Reader(Codec.encodeSync(old, back.success)))
          expect(again).toEqual(value) // a field that is `undefined` may come back absent
        }
      }
    })
    assert.isAbove(kept, sized(35, 100))
    assert.isAbove(lost, sized(35, 100))
  })

  it("never misread a value after unsafe edits", () => {
    let refused = 0
    each(6, ({ after, before, losses, move }, values) => {
      const expected = losses > 0 ? "Unsafe" : "Safe"
      const again = Result.try(() => rereading<unknown, unknown, unknown, unknown>(before, after))
      assert.strictEqual(SchemaChange.check(before, after)._tag, expected, sentences(before, after).join("\n"))
      for (const value of values) {
        const read = Result.flatMap(again, (reread) => Result.try(() => reread(value)))
        const meant = Result.try({ try: () => move(value), catch: (error) => assert.instanceOf(error, Lost) })
        if (Result.isSuccess(read)) assert.deepStrictEqual(read, meant)
        else {
          assert.isAbove(losses, 0)
          refused++
        }
      }
    })
    assert.isAbove(refused, sized(17, 50))
  })
})
