/** The classes of messages and the formats of durable actors are those that Effect 3 has stored. */
import { expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import { classOf, schemaOf, write } from "../../src/actor/internal/remote/messageCodec.js"
import { typeOf } from "../../src/durable/actors/internal/schemas/ActorType.js"
import { fields, leaves, make, wrappers } from "../released/formats/vocabulary.js"

class Refused extends Schema.TaggedError<Refused>()("Refused", { until: leaves.utc }) {}
class Close extends Schema.TaggedClass<Close>()("Close", { id: leaves.brandedId }) {}
class Pay extends Actor.Request("Pay", {
  payload: {
    cents: leaves.int,
    at: leaves.utc,
    note: fields.optional(leaves.string),
    payer: fields.exact(ActorRef.schema())
  },
  success: wrappers.option(leaves.decimal),
  failure: Refused
}) {}

const pay = new Pay({ cents: 5, at: make.utc(0) })

it("a message has its stored fingerprint and bytes", () => {
  const written = [pay, new Close({ id: "a" })].map((message) => [
    schemaOf(message).of,
    Buffer.from(write(message).bytes).toString("hex")
  ])
  expect(written).toEqual([
    [3209535817537240, "0530313937302d30312d30315430303a30303a30302e3030305a00"],
    [3255114675220992, "0261"]
  ])
})

it("a message lacks the optional fields that were not given", () => {
  expect(Object.keys(pay)).toEqual(["cents", "at"])
})

it("a tagged class is found by its tag", () => {
  expect(classOf([Pay, Close], "Close")).toBe(Close)
})

it("a durable actor has its stored format", () => {
  const state = Schema.Struct({
    limits: wrappers.hashMap(leaves.duration),
    opened: leaves.date,
    currency: fields.default(leaves.nonEmpty, "EUR")
  })
  const declared = { name: "Account", messages: [Pay, Close], state, events: leaves.literals, initial: () => ({}) }
  expect(typeOf(declared).format).toBe("lBxT37zZazmj")
})
