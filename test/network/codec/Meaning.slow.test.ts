/** An edit keeps the meaning of each value or refuses it, on both sides of a Schema and within every combinator. */
import { assert, describe, it } from "@effect/vitest"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Choice from "../../../src/core/Choice.js"
import { PersistentMap } from "../../../src/core/PersistentMap.js"
import * as Codec from "../../../src/network/Codec.js"
import { shortened, translatorOf } from "../../../src/network/internal/channels/declarations.js"
import * as SchemaChange from "../../../src/network/SchemaChange.js"
import { isSoak, scaled } from "../../scale.js"
import { expected, leaves, mayFollow, meaningEdit, plain, unit, wrapped, wrappers } from "./meaningEdits.js"
import type { Edit } from "./schemaEdits.js"

const { Int } = Schema

const stored = <A, I>(shape: SchemaChange.Shape<A, I>): string => JSON.stringify(SchemaChange.describe(shape))

/** What version 0.2.0 stored. */
const released = (text: string): string => JSON.stringify({ ...JSON.parse(text), detail: undefined })

/** Returns `undefined` for a value that is refused. */
const rereading = <A, B>(before: Codec.Codec<A>, after: Codec.Codec<B>) => {
  const decode = Result.getOrUndefined(SchemaChange.decoder(stored(before), after))
  return (value: A): B | undefined => {
    const bytes = Codec.encodeSync(before, value)
    try {
      return decode?.(new Codec.Reader(bytes))
    } catch (error) {
      if (error instanceof Codec.CodecError) return undefined
      throw error
    }
  }
}

const reread = <A, B>(before: Codec.Codec<A>, after: Codec.Codec<B>, value: A) => rereading(before, after)(value)

const assertLaw = (name: string, edit: Edit, choice: Choice.Choice): void => {
  const [before, after] = [Codec.fromSchema(edit.before), Codec.fromSchema(edit.after)]
  const verdict = edit.losses === 0 ? "Safe" : "Unsafe"
  assert.strictEqual(SchemaChange.check(before, after)._tag, verdict, name)
  assert.strictEqual(SchemaChange.check(stored(before), stored(after))._tag, verdict, `${name}, as text`)
  const read = rereading(before, after)
  for (let i = 0; i < 3; i++) {
    const value = edit.value(choice)
    const found = read(value)
    assert.deepStrictEqual(found === undefined ? found : plain(found), expected(edit, value), name)
  }
}

describe("an edit keeps the meaning of a value, or is unsafe and refuses it", () => {
  for (const [row, [name, leaf]] of Object.entries(leaves).entries()) {
    it(name, () => {
      const choice = Choice.random(1)
      assertLaw(name, leaf, choice)
      for (const [column, [around, wrapper]] of Object.entries(wrappers).entries()) {
        if (!isSoak && (row + column) % 3 !== 0) continue // each wrapper still meets a third of the edits
        if (mayFollow(name, around)) assertLaw(around, wrapped(leaf, wrapper), choice)
      }
    })
  }

  it("at any depth", () => {
    for (let seed = 1; seed <= scaled(10, 150); seed++) {
      const choice = Choice.random(seed)
      const edit = meaningEdit(choice, 4)
      assertLaw(`seed ${seed}: ${edit.name}`, edit, choice)
    }
  })
})

describe("a description without details", () => {
  it("is no change, in either direction", () => {
    for (let seed = 1; seed <= scaled(6, 60); seed++) {
      const { after, name } = meaningEdit(Choice.random(seed), 3)
      const codec = Codec.fromSchema(after)
      const old = released(stored(codec))
      const none = { _tag: "Safe", isSameLayout: true, filled: [], skipped: [], widened: [] }
      assert.deepStrictEqual<unknown>(SchemaChange.check(old, codec), none, name)
      assert.deepStrictEqual<unknown>(SchemaChange.check(codec, old), none, name)
      assert.strictEqual(Result.getOrThrow(SchemaChange.decoder(old, codec)), codec.decode, name)
      assert.isUndefined(translatorOf(codec, shortened(old, 0)), name)
    }
  })

  it("does not make the filters in a HashMap look new when another part changes", () => {
    const stock = Schema.HashMap(Schema.String, Schema.Natural)
    const after = Schema.Struct({ stock, note: Schema.optional(Schema.String) })
    assert.strictEqual(SchemaChange.check(released(stored(Schema.Struct({ stock }))), after)._tag, "Safe")
  })

  it("is sent in the place of one that is too long", () => {
    const text = stored(Schema.Struct({ delay: unit("Seconds") }))
    assert.strictEqual(shortened(text, text.length - 1), released(text))
  })

  it("is not made by editing the details", () => {
    const text = stored(unit("Seconds")).replace("Seconds", "Millis")
    assert.throws(() => SchemaChange.check(text, unit("Millis")), /fingerprint does not match/)
  })
})

describe("the transformations of Effect", () => {
  it("can replace each other", () => {
    assert.strictEqual(SchemaChange.check(Schema.DateFromString, Schema.DateFromMillis)._tag, "Safe")
    assert.strictEqual(SchemaChange.check(Schema.Uint8ArrayFromHex, Schema.Uint8ArrayFromBase64)._tag, "Safe")
    assert.strictEqual(SchemaChange.check(Schema.Number, Schema.NumberFromString)._tag, "Safe")
  })
})

describe("a combinator", () => {
  const before = Codec.fromSchema(Schema.Struct({ balance: Int, debt: Int }))
  const after = Codec.fromSchema(Schema.Struct({ debt: Int, balance: Int }))
  const account = { balance: 100, debt: 5 }
  const byHand: Codec.Codec<number> = { encode: (n, writer) => writer.u32(n), decode: (reader) => reader.u32() }
  const pair = <A, B>(a: Codec.Codec<A>, b: Codec.Codec<B>) =>
    Codec.combine<readonly [A, B], readonly [A, B]>([a, b], (both) => both, (...both) => both)

  it("translates its parts, also beside one that was written by hand", () => {
    assert.deepStrictEqual(reread(pair(byHand, before), pair(byHand, after), [7, account]), [7, account])
    assert.deepStrictEqual(reread(Codec.cached(before), Codec.cached(after), account), account)
  })

  it("translates its parts within the annotation of a declaration", () => {
    const holding = (values: typeof before) =>
      Codec.fromSchema(Schema.Struct({
        accounts: Schema.declare((map): map is PersistentMap<typeof account> => map instanceof PersistentMap, {
          identifier: "Accounts",
          [Codec.AnnotationId]: Codec.persistentMap(values)
        })
      }))
    const found = reread(holding(before), holding(after), { accounts: PersistentMap.from([["a", account]]) })
    assert.deepStrictEqual(found?.accounts.get("a"), account)
  })

  it("refuses parts that have changed places, or another number of them", () => {
    const [a, b] = ["a", "b"].map((name) => Codec.fromSchema(Schema.Struct({ [name]: Schema.optional(Int) })))
    assert.strictEqual(SchemaChange.check(pair(a!, b!), pair(b!, a!))._tag, "Unsafe")
    const one = Codec.combine<typeof account, readonly [typeof account]>([before], (it) => [it], (it) => it)
    assert.strictEqual(SchemaChange.check(pair(before, before), one)._tag, "Unsafe")
  })

  it("compares the format of a part, and has no description if no part has one", () => {
    const [first, second] = ["n/1", "n/2"].map((format) => Codec.persistentMap({ ...byHand, format }))
    assert.strictEqual(SchemaChange.check(first!, second!)._tag, "Unsafe")
    assert.isFalse(SchemaChange.isDescribed(Codec.persistentMap(byHand)))
  })
})
