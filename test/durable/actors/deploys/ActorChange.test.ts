import { Effect, Schema } from "effect"
import { Actor, ActorChange, SchemaChange } from "synod"
import { expect, test } from "vitest"
import { cart, Int, optional, Text, withDefault } from "./cart.js"

const base = { credit: Int, status: Schema.Literals(["open", "paid"]) }
const [Paid, Gift] = ["Paid", "Gift"].map((tag) => Schema.TaggedStruct(tag, {}))
const pay = (payload = { amount: Int }, success = Int) => [class extends Actor.Request("Pay", { payload, success }) {}]
const release = (fields = base, options = {}) => cart(fields, {}, { messages: pay(), events: Paid, ...options })
const before = release()
const { credit: _, ...rest } = base

test.each([
  ["nothing", release(), "Safe", undefined],
  ["an optional field", release({ ...base, note: optional(Text) }), "Safe", /note is new/],
  ["a field with a default", release({ ...base, fee: withDefault(1) }), "Safe", /fee is new/],
  ["a required field", release({ ...base, fee: Int }), "NeedsMigration", /fee is new and required/],
  [
    "a literal",
    release({ ...base, status: Schema.Literals(["open", "paid", "gift"]) }),
    "OneWay",
    /status can be "gift"/
  ],
  ["a lost literal", release({ ...base, status: Schema.Literal("open") }), "NeedsMigration", /status could be "paid"/],
  ["a silent removal", release(rest), "NeedsMigration", /removed: \["credit"\]/],
  ["a declared removal", release(rest, { removed: ["credit"] }), "OneWay", /credit is declared as removed/],
  [
    "a silent rename",
    release({ ...rest, balance: withDefault(0) }),
    "NeedsMigration",
    /renamed: \{ "credit": "balance" \}/
  ],
  ["a declared rename", release({ ...rest, balance: Int }, { renamed: { credit: "balance" } }), "Safe", /now balance/],
  [
    "a message",
    release(base, { messages: [...pay(), class extends Actor.Message("Bonus") {}] }),
    "OneWay",
    /Bonus is new.*Go back only while no such send/
  ],
  ["a lost message", release(base, { messages: [] }), "NeedsMigration", /removed: \["Pay"\]/],
  ["a removed message", release(base, { messages: [], removed: ["Pay"] }), "OneWay", /dead letters.*only when/],
  [
    "an optional field of a message",
    release(base, { messages: pay({ amount: Int, memo: optional(Text) }) }),
    "OneWay",
    /value in memo.*Go back only/
  ],
  [
    "a wider field of a message",
    release(base, { messages: pay({ amount: Schema.NullOr(Int) }) }),
    "OneWay",
    /amount can be null.*Go back only/
  ],
  [
    "a message that becomes a job",
    release(base, { messages: [], jobs: pay(), jobHandlers: { Pay: () => Effect.void } }),
    "NeedsMigration",
    /Pay was a message and is a job/
  ],
  ["a lost field of a message", release(base, { messages: pay({}) }), "NeedsMigration", /removed: \["Pay.amount"\]/],
  ["a wider answer", release(base, { messages: pay(undefined, Schema.NullOr(Int)) }), "OneWay", /deploy them first/],
  ["another answer", release(base, { messages: pay(undefined, Text) }), "NeedsMigration", /Answers are not migrated/],
  [
    "an event",
    release(base, { events: Schema.Union([Paid, Gift]) }),
    "OneWay",
    /subscribers fail at such an event, unless/
  ],
  ["a version alone", release(base, { version: 2 }), "NeedsMigration", /no `migration` from version 1/],
  [
    "a migration",
    release(rest, { version: 2, migration: { from: before, state: (s) => s } }),
    "OneWay",
    /Version 1 cannot/
  ],
  [
    "a migration from another Schema",
    release(base, { version: 2, migration: { from: release(rest), state: (s) => s } }),
    "NeedsMigration",
    /credit/
  ],
  ["another name of the type", release(base, { name: "Basket" }), "NeedsMigration", /Cart: The type is gone/]
])("the verdict on %s", (_, after, tag, reason) => {
  const verdict = ActorChange.check([before], [after])
  expect(verdict._tag).toBe(tag)
  expect(verdict.differences[0]?.message).toEqual(reason && expect.stringMatching(reason))
  const saved = `\uFEFF${JSON.stringify(ActorChange.describe([before]), null, 2).replaceAll("\n", "\r\n")}`
  expect(ActorChange.check(saved, ActorChange.describe([after]))).toEqual(verdict)
})

test("a file that is no description, or was edited, is refused", () => {
  const saved = JSON.stringify(ActorChange.describe([before]))
  for (const text of ["", "{}", saved.slice(0, -9), saved.replace("credit", "debit")]) {
    expect(() => ActorChange.check(text, [before])).toThrow(SchemaChange.InvalidDescription)
  }
})

test("a description that does not name its jobs still compares", () => {
  const withJob = release(base, { messages: [], jobs: pay(), jobHandlers: { Pay: () => Effect.void } })
  const earlier = JSON.stringify(ActorChange.describe([withJob]), (key, value) => key === "jobs" ? undefined : value)
  expect(ActorChange.check(earlier, [withJob])).toEqual({ _tag: "Safe", differences: [] })
  expect(ActorChange.check([withJob], [before]).differences[0].message).toMatch(/Pay was a job and is a message/)
})

test("the name of a removed field is not free, and the former name of an event stays needed", () => {
  const verdictOf = (from, to) => ActorChange.check([from], [to]).differences[0]
  expect(verdictOf(release(rest, { removed: ["credit"] }), release({ ...rest, credit: optional(Int) })))
    .toMatchObject({ verdict: "NeedsMigration", path: "credit" })
  const events = Schema.Struct({ amount: Int })
  expect(verdictOf(release(base, { events, renamed: { "events.credit": "amount" } }), release(base, { events })))
    .toMatchObject({ verdict: "NeedsMigration", path: "events.credit" })
})

test("the verdict names each filter whose code it cannot compare", () => {
  const notesOn = (amount) => {
    const type = release(base, { messages: pay({ amount }) })
    return ActorChange.check([type], [type]).differences.map(({ message, path }) => `${path} ${message}`).join()
  }
  for (const annotations of [undefined, { identifier: "Small" }]) {
    expect(notesOn(Int.pipe(Schema.check(Schema.makeFilter((n) => n < 10, annotations))))).toMatch(
      /^Pay.amount .*only if.*same values/
    )
  }
  for (const known of [Schema.Date, Schema.Trimmed, Schema.Finite, Schema.NonEmptyString]) {
    expect(notesOn(known)).toBe("")
  }
})
