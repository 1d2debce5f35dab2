import { Effect, Schema } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
import { expect } from "vitest"
import { ask } from "../bank.js"
import { outcomeOf, story } from "../stage.js"
import { all } from "../worker.js"
import { cart, change, ids, Int, optional, refusalOf, served, Text, under, visit, withDefault } from "./cart.js"

const statuses = (literals, fields = {}) => cart({ status: Schema.Literals(literals), ...fields }, { status: "open" })
const [plain, gift] = [statuses(["open", "paid"]), statuses(["open", "paid", "gift"])]
const hotfix = statuses(["open", "paid"], { note: optional(Text) })

story("a literal that nobody has stored can be corrected", function*(stage) {
  yield* visit(stage, statuses(["open", "paid", "gfit"]), { status: "paid" })
  expect(yield* visit(stage, gift)).toEqual({ status: "paid" })
})

story("a Schema that has stored nothing can become any other", function*(stage) {
  yield* visit(stage, cart({ n: Text }, { n: "" }))
  expect(yield* visit(stage, plain)).toEqual({ status: "open" })
})

story("a new release that loses one actor is refused, names it, and changes nothing", function*(stage) {
  yield* under(stage, gift, Effect.forEach(ids, (id) => change(gift, id, { status: id === "id9" ? "gift" : "paid" })))
  const rows = yield* stage.keys("schemas")
  expect(yield* refusalOf(stage, hotfix)).toMatch(/Cart "id9".*status.*"gift".*one of two remedies.*`migration`/s)
  expect(yield* stage.keys("schemas")).toEqual(rows)
})

story("one unreadable actor stops neither a rollback nor its hotfix", function*(stage) {
  yield* under(stage, plain, Effect.forEach(ids, (id) => change(plain, id, { status: "paid" })))
  yield* visit(stage, gift, { status: "gift" })
  for (const type of [plain, hotfix]) {
    expect(yield* visit(stage, type, undefined, "id1")).toEqual({ status: "paid" })
    expect(yield* under(stage, type, outcomeOf(change(type, "ann", { status: "open" })))).toBe("Unsupported")
  }
  expect(stage.logged(/refuses some actors of Cart.*Of 17 states that were read, 1 /)).toHaveLength(1)
  expect(yield* visit(stage, gift)).toEqual({ status: "gift" })
})

story("a rollback that can read few actors is refused", function*(stage) {
  yield* visit(stage, plain, { status: "paid" })
  yield* under(stage, gift, Effect.forEach(ids, (id) => change(gift, id, { status: "gift" })))
  expect(yield* refusalOf(stage, plain)).toMatch(/Of 17 states that were read, 16 cannot be used/)
})

story("a rollback looks beyond a short page", function*(stage) {
  yield* under(stage, plain, Effect.forEach(ids, (id) => change(plain, id, { status: "paid" })))
  yield* visit(stage, gift, { status: "gift" })
  yield* visit(stage, plain, undefined, "id1")
  expect(stage.logged(/Of 17 states that were read, 1 /)).toHaveLength(1)
}, { wrap: (store) => ({ ...store, scan: (ranges) => store.scan(ranges.map((range) => ({ ...range, limit: 1 }))) }) })

story("the advice for a renamed field keeps its value", function*(stage) {
  yield* visit(stage, cart({ credit: Int }, { credit: 0 }), { credit: 500 })
  const advice = yield* refusalOf(stage, cart({ balance: Int }, { balance: 0 }))
  const renamed = JSON.parse(/`renamed: (.*?)`/.exec(advice)[1])
  expect(yield* visit(stage, cart({ balance: Int }, { balance: 0 }, { renamed }))).toEqual({ balance: 500 })
})

story("a line of `renamed` cannot go while a state has the former name", function*(stage) {
  const release = (options?) => cart({ balance: withDefault(0) }, { balance: 0 }, options)
  yield* visit(stage, cart({ credit: Int }, { credit: 0 }), { credit: 500 })
  yield* under(stage, release({ renamed: { credit: "balance" } }), Effect.void)
  expect(yield* refusalOf(stage, release())).toMatch(
    /Cart "ann" has a value in credit, and this release calls that field balance\. Keep `renamed: \{ "credit": "balance" \}`/
  )
})

story("a name that two branches give different types is refused", function*(stage) {
  yield* served(stage, plain)
  yield* visit(stage, statuses(["open", "paid"], { note: optional(Int) }), { note: 1 })
  yield* visit(stage, plain, { status: "paid" })
  expect(yield* refusalOf(stage, hotfix)).toMatch(/note/)
})

story("a migration cannot go while only a reminder needs it", function*(stage) {
  class Pay extends Actor.Message("Pay") {}
  const release = (options?) => cart({ n: Int }, { n: 0 }, { messages: [Pay], ...options })
  yield* visit(stage, release(), (_, self) => self.remind("pay", { after: "1 day" }, new Pay()))
  yield* under(stage, release({ version: 2, migration: { from: release(), state: (state) => state } }), Effect.void)
  expect(yield* refusalOf(stage, release({ version: 2 }))).toMatch(/reminder Pay for Cart "ann" has version 1.*migrate/)
})

const scanned = []
const wrap = (store) => ({
  ...store,
  scan: (ranges) => (ranges.forEach(({ table }) => scanned.push(table)), store.scan(ranges))
})

story("only the start that narrows a Schema reads the actors", function*(stage) {
  yield* visit(stage, gift, { status: "paid" })
  const reads = []
  for (const type of [plain, plain, hotfix]) {
    scanned.length = 0
    yield* under(stage, type, Effect.void)
    reads.push(scanned.includes("actors"))
  }
  expect(reads).toEqual([true, false, false])
}, { wrap })

const named = (name, renamed?) => cart({ [name]: withDefault(0), n: Int }, { [name]: 0, n: 0 }, { renamed })

const forgotten = /lacks credit.*`renamed: \{ "credit": "balance" \}`.*`removed: \["credit"\]`.*keep it in the Schema/

const later = { balance: withDefault(0), n: Int }

for (
  const [remedy, type, state] of [
    ["`renamed`", named("balance", { credit: "balance" }), { balance: 500, n: 0 }],
    ["`removed`", cart(later, {}, { removed: ["credit"] }), { balance: 0, n: 0 }],
    ["both fields", cart({ ...later, credit: optional(Int) }, {}), { balance: 0, credit: 500, n: 0 }]
  ]
) {
  story(`a forgotten rename is refused, and a release with ${remedy} starts`, function*(stage) {
    yield* visit(stage, named("credit"), { credit: 500 })
    const rows = yield* stage.keys("schemas")
    const refusal = yield* refusalOf(stage, named("balance"))
    expect(refusal).toMatch(/Cart "ann" has a value in credit/)
    expect(refusal).toMatch(forgotten)
    expect(yield* stage.keys("schemas")).toEqual(rows)
    expect(yield* visit(stage, type)).toEqual(state)
  })
}

story("a forgotten rename is refused beside a running host, and not after its end", function*(stage) {
  const a = yield* stage.host("a", [named("credit")])
  expect(yield* refusalOf(stage, named("balance"))).toMatch(/host a can store a value in credit.*"credit": "balance"/)
  yield* a.kill
  yield* under(stage, named("balance"), Effect.void)
})

story("a forgotten rename is found in a list and in the rows of a collection", function*(stage) {
  const lineOf = (name) => Schema.Struct({ [name]: optional(Int) })
  const release = (inList, inRow) =>
    cart(
      { lines: Schema.Array(lineOf(inList)) },
      { lines: [] },
      { collections: { rows: DurableActor.map(Text, lineOf(inRow)) } }
    )
  yield* visit(stage, release("qty", "qty"), (_, self) => {
    self.collections.rows.set("a", { qty: 1 })
    return { lines: [{}, { qty: 1 }] }
  })
  expect(yield* refusalOf(stage, release("count", "qty"))).toContain(`{ "lines.qty": "count" }`)
  expect(yield* refusalOf(stage, release("qty", "count"))).toContain(`{ "rows.qty": "count" }`)
})

const inner = (fields) => optional(Schema.Struct({ n: Int, ...fields }))

for (
  const [what, fields, name] of [
    ["nothing", {}, "newName"],
    ["a field of another kind", { note: optional(Text) }, "note"],
    ["a field of another struct", { inner: inner({ funds: optional(Int) }) }, "newName"],
    ["several fields", { fee: optional(Int), funds: optional(Int) }, "newName"]
  ]
) {
  story(`a stored field cannot give way to ${what} without a declaration`, function*(stage) {
    yield* visit(stage, cart({ credit: Int, inner: inner({}) }, { credit: 500 }), {})
    const release = (options?) => cart({ inner: inner({}), ...fields }, {}, options)
    const refusal = yield* refusalOf(stage, release())
    for (const text of [`renamed: { "credit": "${name}" }`, "`migration.from`", `removed: ["credit"]`]) {
      expect(refusal).toContain(text)
    }
    expect(yield* visit(stage, release({ removed: ["credit"] }))).toEqual({})
  })
}

story("a field without a stored value can go without a declaration", function*(stage) {
  yield* visit(stage, cart({ n: Int, isOld: optional(Schema.Boolean) }, { n: 0 }), { n: 1 })
  expect(yield* visit(stage, cart({ n: Int }, {}))).toEqual({ n: 1 })
})

for (const [what, fields, path] of [["field", { coupon: optional(Int) }, "coupon"], ["collection", {}, "seats"]]) {
  story(`the name of a removed ${what} is free only when no former value is stored`, function*(stage) {
    const names = what === "collection" ? ["seats"] : []
    yield* visit(stage, show(names, fields), (state, self) => {
      if (what === "field") return { ...state, coupon: 5 }
      self.collections.seats.set("1", "ann")
    })
    const without = show([], {}, [path])
    yield* served(stage, without)
    const again = show(names, { ...fields, more: optional(Int) })
    expect(yield* refusalOf(stage, again)).toMatch(new RegExp(`Cart "ann".*has removed ${path}.*DurableActors.migrate`))
    yield* under(stage, without, all(DurableActors.migrate(without)))
    expect(yield* visit(stage, again)).toEqual({ n: 0 })
  })
}

story("a field whose removal was taken back stays in the next release", function*(stage) {
  const first = show([], { coupon: optional(Int) })
  yield* visit(stage, first, { coupon: 5 })
  yield* served(stage, show([], {}, ["coupon"]), first)
  expect(yield* visit(stage, show([], { coupon: optional(Int), more: optional(Int) }))).toEqual({ n: 0, coupon: 5 })
})

story("a migration moves a value into a new struct, unless its `from` already lacks the field", function*(stage) {
  const [flat, fields] = [cart({ credit: Int }, { credit: 0 }), { wallet: optional(Schema.Struct({ credit: Int })) }]
  const release = (from, state) => cart(fields, {}, { version: 2, migration: { from, state } })
  yield* visit(stage, flat, { credit: 100 })
  expect(yield* refusalOf(stage, release(cart(fields, {}), (state) => state))).toMatch(
    /`migration.from` lacks credit.*declare it in `migration.from`/
  )
  expect(yield* visit(stage, release(flat, (wallet) => ({ wallet })))).toEqual({ wallet: { credit: 100 } })
})

story("a rollback may lack a stored field, and its successor may not", function*(stage) {
  yield* under(stage, named("balance"), Effect.void)
  yield* visit(stage, named("credit"), { credit: 500 })
  yield* under(stage, named("balance"), Effect.void)
  const hotfix = cart({ balance: withDefault(0), n: Int, note: optional(Text) }, {})
  expect(yield* refusalOf(stage, hotfix)).toMatch(/Cart "ann" has a value in credit/)
})

story("a new type cannot differ from a stored one only in capitals or blanks", function*(stage) {
  const called = (name) => cart({ n: Int }, { n: 0 }, { name })
  yield* visit(stage, called("Cart"), { n: 100 })
  for (const name of ["cart", " Cart", "CART\n"]) {
    expect(yield* refusalOf(stage, called(name))).toMatch(/actors of "Cart".*Name the type "Cart"/)
  }
  yield* under(stage, [called("Cart"), called("cart")], Effect.void)
  yield* under(stage, called("cart"), Effect.void)
})

story("a forgotten rename can be declared later, also after writes and a rollback", function*(stage) {
  yield* under(stage, named("balance"), Effect.void) // a release that has served is not refused
  yield* visit(stage, named("credit"), { credit: 500 })
  yield* visit(stage, named("balance"), { n: 1 })
  yield* visit(stage, named("credit"), (state) => ({ ...state, credit: state.credit + 100 }))
  expect(yield* visit(stage, named("balance", { credit: "balance" }))).toEqual({ balance: 600, n: 1 })
  yield* visit(stage, named("balance", { credit: "balance" }), { n: 2 })
  expect(yield* stage.keys("actors")).toEqual([expect.stringContaining("kept"), "Cart/ann"])
})

story("two values under the two names of a field need a migration", function*(stage) {
  yield* under(stage, named("balance"), Effect.void)
  yield* visit(stage, named("credit"), { credit: 500 })
  yield* visit(stage, named("balance"), { balance: 10 })
  const refusal = yield* refusalOf(stage, named("balance", { credit: "balance" }))
  expect(refusal).toMatch(/two values are stored for this field, under the names balance and credit\. `renamed` makes/)
  expect(refusal).toMatch(/To write that migration, raise `version`.*`migration.state`\.$/)
  expect(refusal).not.toMatch(/accepts? the stored values/)
  const from = cart({ credit: withDefault(0), balance: withDefault(0), n: Int }, {})
  const migration = { from, state: ({ balance, credit, n }) => ({ balance: balance + credit, n }) }
  expect(yield* visit(stage, cart({ balance: Int, n: Int }, {}, { version: 2, migration }))).toEqual({
    balance: 510,
    n: 0
  })
})

story("a second rename cannot take the place of the first line", function*(stage) {
  yield* visit(stage, named("credit"), { credit: 500 })
  yield* under(stage, named("balance", { credit: "balance" }), Effect.void)
  expect(yield* refusalOf(stage, named("funds", { balance: "funds" }))).toMatch(
    /Keep `renamed: \{ "credit": "funds" \}`/
  )
})

story("a release without the line is refused again after a rollback has written the former name", function*(stage) {
  yield* under(stage, named("credit"), Effect.void)
  yield* under(stage, named("balance", { credit: "balance" }), Effect.void)
  yield* under(stage, named("balance"), Effect.void)
  yield* visit(stage, named("credit"), { credit: 500 })
  expect(yield* refusalOf(stage, named("balance"))).toMatch(/Keep `renamed/)
})

story("a new field cannot take the name of a rename that was taken back", function*(stage) {
  yield* visit(stage, named("balance", { credit: "balance" }), { balance: 600 })
  const both = cart({ credit: withDefault(0), balance: withDefault(0), n: Int }, {})
  const refusal = yield* refusalOf(stage, both)
  expect(refusal).toMatch(/another name/)
  expect(refusal).not.toMatch(/two remedies/)
})

for (const path of ["events.credit", "Pay.credit", "Pay.success.credit"]) {
  story(`the line for ${path} cannot go while a stored value has that name`, function*(stage) {
    const release = (name, renamed?) => {
      const fieldsOf = (own) => ({ [own === path ? name : "credit"]: withDefault(0) })
      class Pay extends Actor.Request("Pay", {
        payload: fieldsOf("Pay.credit"),
        success: Schema.Struct(fieldsOf("Pay.success.credit"))
      }) {}
      const handlers = { Pay: (state) => Actor.reply({ credit: 500 }, state) }
      return [
        cart(
          { n: Int },
          { n: 0 },
          { messages: [Pay], events: Schema.Struct(fieldsOf("events.credit")), handlers, renamed }
        ),
        Pay
      ]
    }
    const [first, Pay] = release("credit")
    yield* visit(stage, first, (_, self) => {
      self.publish({ credit: 500 })
      self.remind("pay", { after: "1 day" }, new Pay({ credit: 500 }))
    })
    yield* under(stage, first, ask(first, "ann", new Pay({ credit: 500 }), { key: "k" }))
    yield* under(stage, release("amount", { [path]: "amount" })[0], Effect.void)
    expect(yield* refusalOf(stage, release("amount")[0])).toContain(`Keep \`renamed: { "${path}": "amount" }\``)
  })
}

const first = cart({ euros: Int }, { euros: 0 })
const second = (fields, state) => cart(fields, {}, { version: 2, migration: { from: first, state } })

story("a migration that fails for most states is refused", function*(stage) {
  yield* visit(stage, first, { euros: 1 })
  expect(yield* refusalOf(stage, second({ cents: Int }, ({ euros }) => ({ cents: euros / 3 })))).toMatch(
    /cents.*Correct `migration`/s
  )
})

story("a release that has restarted during a deploy is judged again", function*(stage) {
  const next = second({ cents: Int }, ({ euros }) => ({ cents: 100 * euros }))
  yield* visit(stage, first, { euros: 1 })
  const node = yield* stage.host("a", [next])
  yield* under(stage, first, Effect.void)
  yield* node.run(change(next, "ann", { cents: 5 }))
  yield* node.stop
  expect(yield* refusalOf(stage, first)).toMatch(/version 2/)
})

story("another migration to a version that was taken back is refused, and the same one starts", function*(stage) {
  yield* under(stage, first, Effect.forEach(ids, (id) => change(first, id, { euros: 6 })))
  yield* visit(stage, second({ cents: Int }, ({ euros }) => ({ cents: 100 * euros })), { cents: 601 }, "id1")
  yield* under(stage, first, Effect.void)
  const mills = second({ mills: withDefault(0) }, ({ euros }) => ({ mills: 1_000 * euros }))
  expect(yield* refusalOf(stage, mills)).toMatch(/Cart "id1" was converted.*version 3/)
  const corrected = second({ cents: Int }, ({ euros }) => ({ cents: 10 * euros }))
  expect(yield* refusalOf(stage, corrected)).toMatch(/Cart "id1" was converted.*version 3/)
  yield* served(stage, second({ cents: Int }, ({ euros }) => ({ cents: 100 * euros })))
})

story("a canary that only stops has been taken back", function*(stage) {
  const old = yield* stage.host("a", [first])
  yield* old.run(Effect.forEach(ids, (id) => change(first, id, { euros: 6 })))
  const canary = yield* stage.host("b", [second({ cents: Int }, ({ euros }) => ({ cents: 100 * euros }))])
  yield* Effect.delay(
    old.run(Effect.forEach(ids, (id) => change(first, id, (state) => "cents" in state ? { cents: 601 } : state))),
    2_000
  )
  yield* canary.stop
  yield* Effect.sleep(2_000)
  expect(yield* refusalOf(stage, second({ mills: withDefault(0) }, () => ({ mills: 0 })))).toMatch(/taken back/)
})

story("going back over a rename whose line has gone is refused", function*(stage) {
  yield* under(stage, named("credit"), Effect.void)
  yield* under(stage, named("balance", { credit: "balance" }), Effect.void)
  yield* visit(stage, named("balance"), { balance: 500 })
  expect(yield* refusalOf(stage, named("credit"))).toMatch(/`renamed: \{ "balance": "credit" \}`/)
})

story("a new required field of a message is refused while such a message is stored", function*(stage) {
  const release = (fields) => {
    class Pay extends Actor.Message("Pay", fields) {}
    return [cart({ n: Int }, { n: 0 }, { messages: [Pay] }), Pay]
  }
  const [before, Pay] = release({})
  yield* visit(stage, before, (_, self) => self.remind("pay", { after: "1 day" }, new Pay()))
  expect(yield* refusalOf(stage, release({ fee: Int })[0])).toMatch(
    /reminder Pay for Cart "ann".*fee is new and required/
  )
})

class Ping extends Actor.Message("Ping") {}

/** A type that shares no message with a cart. */
const stranger = (name, fields) =>
  DurableActor.make(name, { messages: [Ping], state: Schema.Struct(fields), initial: () => ({ euros: 0, text: "" }) })
    .on({ Ping: (state) => state })

story("stored actors of a type that the layer lacks are named", function*(stage) {
  yield* visit(stage, first, { euros: 500 })
  yield* under(stage, stranger("Basket", { text: Text }), Effect.void)
  expect(stage.logged(/has actors of "Cart"/)).toHaveLength(1)
})

const carts = cart({ euros: Int }, { euros: 0 }, { name: "Carts" })

for (
  const [what, type, reason] of [
    ["reads its states", stranger("Carts", { euros: Schema.Number }), /can read the states of "Cart"/],
    ["has one of its messages", cart({ text: Text }, { text: "" }, { name: "Carts" }), /Both types have the class Run/]
  ]
) {
  story(`a new type cannot replace a stored one in one deploy if it ${what}`, function*(stage) {
    yield* visit(stage, first, { euros: 500 })
    const rows = yield* stage.keys("schemas")
    const refusal = yield* refusalOf(stage, type)
    expect(refusal).toMatch(reason)
    expect(refusal).toMatch(/keep the name "Cart".*unrelated, keep "Cart" in the list of types for this deploy/)
    expect(yield* stage.keys("schemas")).toEqual(rows)
    yield* under(stage, [first, type], Effect.void)
    yield* under(stage, type, Effect.void)
    expect(yield* visit(stage, first)).toEqual({ euros: 500 })
  })
}

story("a new type can replace one without stored actors", function*(stage) {
  yield* visit(stage, first)
  expect(yield* visit(stage, carts)).toEqual({ euros: 0 })
})

story(
  "a type that the last release lacked refuses no type that only reads its states, until it returns",
  function*(stage) {
    const carts = stranger("Carts", { euros: Int })
    const other = stranger("Basket", { text: Text })
    yield* under(stage, [first, other], change(first, "ann", { euros: 500 }))
    yield* under(stage, other, Effect.void)
    yield* under(stage, [first, other], Effect.void)
    expect(yield* refusalOf(stage, [other, carts])).toMatch(/keep the name "Cart"/)
    yield* under(stage, other, Effect.void)
    yield* under(stage, [other, carts], Effect.void)
  }
)

story("a type that was rolled back cannot return under another name", function*(stage) {
  const other = stranger("Basket", { text: Text })
  yield* under(stage, [first, other], change(first, "ann", { euros: 500 }))
  yield* under(stage, other, Effect.void)
  expect(yield* refusalOf(stage, [other, carts])).toMatch(/keep the name "Cart"/)
})

const show = (names, fields = {}, removed?) =>
  cart(
    { n: Int, ...fields },
    { n: 0 },
    { collections: Object.fromEntries(names.map((name) => [name, DurableActor.map(Text, Text)])), removed }
  )

story("a collection with rows cannot go, unless that is declared as removed", function*(stage) {
  yield* visit(stage, show(["seats", "unused"]), (_, self) => void self.collections.seats.set("1", "ann"))
  expect(yield* refusalOf(stage, show(["places"]))).toMatch(
    /lacks the collection seats.*under that name.*removed: \["seats"\]/
  )
  yield* under(stage, show(["places"], {}, ["seats"]), Effect.void)
})

story("a start keeps its progress when calls of the store fail", function*(stage) {
  for (const type of [plain, gift]) {
    expect(yield* Effect.timeout(visit(stage, type), "1 minute")).toEqual({ status: "open" })
  }
}, {
  wrap: (store) => {
    let calls = 0
    const lossy = (call) => (...given) =>
      Effect.suspend(() => ++calls % 5 === 0 ? new ActorStore.ActorStoreError({ detail: "lost" }) : call(...given))
    return { ...store, coordinate: lossy(store.coordinate), get: lossy(store.get), scan: lossy(store.scan) }
  }
})
