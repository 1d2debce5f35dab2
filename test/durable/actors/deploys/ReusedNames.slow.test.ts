/** A line of `removed` or `renamed` affects only the field that it meant, whichever release still has it. */
import { Effect } from "effect"
import { Actor, DurableActors } from "synod"
import { expect } from "vitest"
import { deadLetters, story, together } from "../stage.js"
import { all } from "../worker.js"
import { cart, change, ids, Int, optional, refusalOf, served, Text, under, visit, withDefault } from "./cart.js"

const release = (names, options?) =>
  cart({ n: Int, ...Object.fromEntries(names.map((name) => [name, optional(Int)])) }, { n: 0 }, options)
const removal = { removed: ["coupon"] }
const [first, second, hotfix] = [release(["coupon"]), release([], removal), release(["fix"], removal)]

for (const [how, third] of Object.entries({ "new Schemas": release(["coupon", "more"]), "its first Schemas": first })) {
  story(`a hotfix keeps a field that has returned with ${how}, and a second line deletes it`, function*(stage) {
    const branch = cart({ n: Int, other: optional(Text) }, { n: 0 })
    yield* served(stage, branch)
    yield* visit(stage, first, { coupon: 1 })
    yield* visit(stage, second, { n: 1 })
    expect(yield* visit(stage, third, { coupon: 500 })).toEqual({ n: 1, coupon: 500 })
    for (const type of [hotfix, second, branch, hotfix]) {
      yield* visit(stage, type, ({ n }) => ({ n: n + 1 }))
    }
    expect(yield* visit(stage, third)).toEqual({ n: 5, coupon: 500 })
    const removed = JSON.parse(/`removed: (.*?)`/.exec(stage.logged(/brought that name back/)[0])[1])
    yield* visit(stage, release(["fix"], { removed }), { n: 6 })
    expect(yield* visit(stage, third)).toEqual({ n: 6 })
  })
}

story("a running host keeps the values of a canary that brings the first Schemas back", function*(stage) {
  yield* under(stage, first, together(ids, (id) => change(first, id, { coupon: 1 })))
  const old = yield* stage.host("a", [second])
  yield* old.run(together(ids, (id) => change(second, id, { n: 1 })))
  const canary = yield* stage.host("b", [first])
  // only the actors at the canary store it
  const give = (id) => Effect.ignore(change(second, id, { coupon: 500 }))
  yield* Effect.delay(old.run(together(ids, give)), 2_000)
  yield* canary.stop
  yield* old.run(together(ids, (id) => change(second, id, { n: 2 })))
  yield* old.stop
  const states = yield* under(stage, first, together(ids, (id) => change(first, id)))
  expect(states).toContainEqual({ n: 2, coupon: 500 })
}, { crashes: true })

story("a removal still deletes after a host has restarted during its deploy", function*(stage) {
  const [a, b] = [yield* stage.host("a", [first]), yield* stage.host("b", [first])]
  yield* a.run(change(first, "ann", { coupon: 1 }))
  const canary = yield* stage.host("c", [second])
  yield* Effect.andThen(a.stop, stage.host(a, [first]))
  yield* Effect.all([a.stop, b.stop, canary.stop])
  yield* visit(stage, hotfix, { n: 1 })
  expect(yield* visit(stage, first)).toEqual({ n: 1 })
})

story("a spent line in `migration.from` keeps the state aside", function*(stage) {
  yield* visit(stage, second, { n: 1 })
  yield* visit(stage, first, { coupon: 500 })
  const migrating = release([], { version: 2, migration: { from: second, state: (state) => state } })
  yield* visit(stage, migrating, { n: 2 })
  expect(yield* under(stage, migrating, all(DurableActors.keptStates(migrating)))).toMatchObject([{
    fields: ["coupon"]
  }])
})

for (const path of ["Pay.tip", "Pay"]) {
  story(`a stored message waits under a hotfix that has an old line for ${path}`, function*(stage) {
    class Plain extends Actor.Message("Pay", {}) {}
    class Tipped extends Actor.Message("Pay", { tip: optional(Int) }) {}
    const handlers = { Pay: ({ n }, { tip = 0 }) => ({ n: n + tip }) }
    const without = { ...path === "Pay" ? {} : { messages: [Plain], handlers }, removed: [path] }
    const third = release(["more"], { messages: [Tipped], handlers })
    yield* visit(stage, release([], without))
    yield* visit(stage, third, (_, self) => self.remind("pay", { after: 5_000 }, new Tipped({ tip: 7 })))
    const lists = Effect.delay(Effect.all([all(DurableActors.waitingMessages), deadLetters]), 8_000)
    expect(yield* under(stage, release(["fix"], without), lists)).toMatchObject([[{ tag: "Pay" }], []])
    expect(yield* under(stage, third, Effect.delay(change(third, "ann"), 3_000))).toEqual({ n: 7 })
  })
}

const wallet = (names, options?) =>
  cart(
    Object.fromEntries(names.map((name) => [name, withDefault(0)])),
    Object.fromEntries(names.map((name) => [name, 0])),
    options
  )
const renaming = { renamed: { credit: "balance" } }

for (
  const [fate, third] of Object.entries({
    "stays": wallet(["balance", "credit"]),
    "is removed": wallet(["credit"], { removed: ["balance"] })
  })
) {
  story(`an old line of \`renamed\` is refused when its name returns and the renamed field ${fate}`, function*(stage) {
    const hotfix = cart({ balance: withDefault(0), fix: optional(Text) }, { balance: 0 })
    yield* served(stage, wallet(["balance"], renaming), wallet(["balance"]), hotfix)
    yield* visit(stage, third, { credit: 5 })
    for (const names of [["balance"], ["balance", "fix"]]) {
      expect(yield* refusalOf(stage, wallet(names, renaming))).toMatch(/Cart "ann".*Delete the line for credit/)
    }
    yield* under(stage, wallet(["balance"]), Effect.void)
    expect(yield* visit(stage, hotfix, { fix: "a" })).toEqual({ balance: 0, fix: "a" })
    expect((yield* visit(stage, third)).credit).toBe(5)
  })
}

story("a former name cannot return while a host has its line of `renamed`", function*(stage) {
  yield* stage.host("a", [wallet(["balance"], renaming)])
  expect(yield* refusalOf(stage, wallet(["balance", "credit"]))).toMatch(/host a runs another release.*another name/)
})

story("a removal of the later name keeps the value of a rename that was taken back", function*(stage) {
  yield* visit(stage, wallet(["credit"]), { credit: 100 })
  yield* visit(stage, wallet(["balance"], renaming), { balance: 101 })
  const cleanup = wallet(["credit"], { removed: ["balance"] })
  expect(yield* visit(stage, cleanup, ({ credit }) => ({ credit: credit + 1 }))).toEqual({ credit: 102 })
  expect(yield* visit(stage, wallet(["balance"], renaming))).toEqual({ balance: 102 })
})

story("a removal of the former name does not replace a line of `renamed`", function*(stage) {
  const removed = ["credit"]
  yield* visit(stage, wallet(["credit"]), { credit: 100 })
  yield* under(stage, wallet(["balance"], renaming), Effect.void)
  expect(yield* refusalOf(stage, wallet(["balance"], { removed }))).toMatch(/Keep `renamed: \{ "credit": "balance"/)
  expect(yield* visit(stage, wallet(["balance"], { ...renaming, removed }))).toEqual({ balance: 100 })
})
