/** The error for a refused value names the value and the remedy, and shows no secret. */
import { Redacted, Result, Schema } from "effect"
import { DurableActor } from "synod"
import { typeOf } from "synod/durable/actors/internal/schemas/ActorType"
import * as Codec from "synod/network/Codec"
import * as SchemaChange from "synod/network/SchemaChange"
import { expect, it } from "vitest"

const messageOf = (f) => Result.getOrThrow(Result.flip(Result.try(f))).message
const bytesOf = (schema, value) => Codec.encodeSync(Codec.fromSchema(schema), value)
const refusalOfBytes = (schema, bytes) => messageOf(() => Codec.decodeSync(Codec.fromSchema(schema), bytes))

const refusalOfState = (schema, value) => {
  const { declared } = DurableActor.make("A", {
    messages: [],
    state: Schema.Struct({ n: schema }),
    initial: () => ({})
  })
  return messageOf(() => typeOf(declared).check("state", "", { n: value }))
}

it("a number that is too large for an Int is named, with the limit", () => {
  const hint = /\(got 9007199254740992, which has too many digits: .*9007199254740991, so use a bigint\)/
  expect(refusalOfBytes(Schema.Int, bytesOf(Schema.Number, 2 ** 53))).toMatch(hint)
  expect(refusalOfState(Schema.Int, 2 ** 53)).toMatch(hint)
  expect(refusalOfState(Schema.Int, 0.5)).toMatch(/^state\.n: not an .* \(got 0\.5\)$/)
})

it("a string that a filter refuses is shown only by its length", () => {
  expect(refusalOfState(Schema.Trimmed, " secret")).toMatch(/\(got a string of length 7\)$/)
})

it("a number inside a Redacted is not shown", () => {
  const secretsOf = (pin) => {
    class Card extends Schema.Class("Card")({ pin }) {}
    const card = Object.assign(new Card({ pin: 1 }), { pin: 4711.5 })
    return [
      [Schema.Redacted(pin), Redacted.make(4711.5)],
      [Schema.Redacted(Schema.Struct({ card: Schema.toType(Card) })), Redacted.make({ card })]
    ]
  }
  const loose = secretsOf(Schema.Number)
  secretsOf(Schema.Int).forEach(([schema, value], i) => {
    for (const message of [refusalOfBytes(schema, bytesOf(...loose[i])), refusalOfState(schema, value)]) {
      expect(message).toMatch(/not an? /)
      expect(message).not.toContain("4711")
    }
  })
})

it("a field that the reader lacks is explained by a later release", () => {
  const [earlier, later] = [Schema.Struct({}), Schema.Struct({ memo: Schema.String })]
  expect(SchemaChange.loss(later, earlier)(new Codec.Reader(bytesOf(later, { memo: "a" }))).message)
    .toMatch(/^memo: string was written, and the reader has no such field \(if a later release has added it, upgrade/)
})

it("a value that a codec refuses is named, with the remedy", () => {
  expect(refusalOfBytes(Schema.Int, bytesOf(Schema.Number, 0.5))).toMatch(/not an Int \(got 0\.5: correct the value/)
  expect(refusalOfBytes(Schema.TemplateLiteral(["id-", Schema.String]), bytesOf(Schema.String, "x")))
    .toMatch(/got a string of length 1: correct the value/)
  expect(messageOf(() => bytesOf(Schema.Literals(["a", "b"]), null))).toMatch(/got null: correct the value/)
})
