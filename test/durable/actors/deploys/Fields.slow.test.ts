import { Effect, HashMap, Option, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { expect, test } from "vitest"
import { hashMapOf, optionOf } from "../../../network/codec/containers.js"
import { ask, tell } from "../bank.js"
import { story } from "../stage.js"
import { all } from "../worker.js"
import { cart, change, ids, Int, optional, refusalOf, served, Text, under, visit, withDefault } from "./cart.js"

const { Array: List } = Schema
const plain = cart({ items: Int }, { items: 0 })
const credited = cart({ items: Int, credit: optional(Int) }, { items: 0 })

story("two branches of releases keep the fields of each other", function*(stage) {
  const hotfix = cart({ items: Int, note: optional(Text) }, { items: 0 })
  const merged = cart({ items: Int, note: optional(Text), credit: optional(Int) }, { items: 0 })
  yield* served(stage, plain, hotfix)
  yield* visit(stage, credited, { credit: 500 })
  expect(yield* visit(stage, plain, { items: 2 })).toEqual({ items: 2 })
  yield* visit(stage, hotfix, { note: "hot" })
  yield* visit(stage, plain, { items: 3 })
  yield* visit(stage, credited, ({ credit, items }) => ({ items, credit: credit + 1 }))
  expect(yield* visit(stage, merged)).toEqual({ items: 3, note: "hot", credit: 501 })
  expect(stage.logged(/credit is not in the Schema.*removed: \["credit"\]/)).not.toEqual([])
  expect(yield* under(stage, merged, all(DurableActors.keptStates(merged)))).toEqual([])
})

const line = (fields) => Schema.Struct({ sku: Text, count: Int, ...fields })
const order = (fields, options?) => cart({ lines: List(line(fields)), total: Int }, { lines: [], total: 0 }, options)
const [short, noted] = [order({}), order({ note: optional(Text) })]
const [a, b] = [{ sku: "a", count: 1 }, { sku: "b", count: 1 }]
const notedLines = [{ ...a, note: "red" }, { ...b, note: "blue" }]

story("an element keeps its fields wherever it moves", function*(stage) {
  yield* served(stage, short)
  yield* visit(stage, noted, { lines: notedLines })
  yield* visit(stage, short, ({ lines }) => ({ lines: [{ sku: "c", count: 1 }, ...lines.toReversed()], total: 3 }))
  expect((yield* visit(stage, noted)).lines).toEqual([{ sku: "c", count: 1 }, ...notedLines.toReversed()])
  expect(yield* stage.keys("actors")).toHaveLength(1)
})

story("a state that a step cannot carry is kept aside once for each rollback", function*(stage) {
  const bump = (sku) => (state) => ({
    ...state,
    lines: state.lines.map((one) => one.sku === sku ? { sku, count: one.count + 1 } : one)
  })
  const kept = (type) => under(stage, type, all(DurableActors.keptStates(type)))
  yield* served(stage, short)
  yield* visit(stage, noted, { lines: notedLines })
  yield* visit(stage, short, bump("a"))
  yield* visit(stage, short, bump("b"))
  const [first, ...others] = yield* kept(short)
  expect([first.id, first.fields, JSON.parse(first.json).lines, others]).toEqual([
    "ann",
    ["lines[].note"],
    notedLines,
    []
  ])
  expect(stage.logged(/Cart "ann" cannot carry lines\[\].note/)).toHaveLength(1)
  expect((yield* kept(noted))[0].state.lines).toEqual(notedLines)

  yield* visit(stage, noted, { lines: [{ ...a, note: "green" }] })
  yield* visit(stage, short, bump("a"))
  expect(yield* kept(short)).toHaveLength(2)
  const twice = Effect.all([DurableActors.discard(first.key), DurableActors.discard(first.key)])
  expect(yield* under(stage, short, twice)).toEqual([true, false])
  expect((yield* kept(short)).map(({ json }) => json)).toEqual([expect.stringContaining("green")])
  yield* visit(stage, noted, (_, self) => self.delete())
  expect(yield* stage.keys("actors")).toEqual([])
})

story("a state that takes most of a step can be kept aside", function*(stage) {
  const lines = [{ sku: "x".repeat(15_000), count: 1, note: "red" }]
  const options = { maxStepBytes: 40_000 }
  yield* served(stage, short)
  yield* under(stage, noted, Effect.ignore(change(noted, "ann", { lines })), options)
  yield* under(stage, short, change(short, "ann", { lines: [{ ...lines[0], note: undefined, count: 2 }] }), options)
  expect(yield* stage.keys("actors")).toHaveLength(2)
})

const containers = {
  record: [(of) => Schema.Record(Text, of), (v) => ({ k: v }), (c) => c.k],
  map: [(of) => Schema.ReadonlyMap(Int, of), (v) => new Map([[7, v]]), (c) => c.get(7)],
  HashMap: [
    (of) => hashMapOf(Text, of),
    (v) => HashMap.make(["k", v]),
    (c) => Option.getOrThrow(HashMap.get(c, "k"))
  ],
  option: [optionOf, Option.some, Option.getOrThrow],
  "nullable struct": [Schema.NullOr, (v) => v, (c) => c],
  tuple: [(of) => Schema.Tuple([Int, of]), (v) => [1, v], (c) => c[1]]
}

for (const [name, [schemaOf, wrap, unwrap]] of Object.entries(containers)) {
  story(`a changed value in a ${name} keeps its unknown field`, function*(stage) {
    const release = (fields) => cart({ box: schemaOf(line(fields)) }, { box: wrap(a) })
    const [before, after] = [release({}), release({ note: optional(Text) })]
    let found
    yield* served(stage, before)
    yield* visit(stage, after, { box: wrap({ ...a, note: "red" }) })
    yield* visit(stage, before, ({ box }) => ({ box: wrap({ ...unwrap(box), count: 9 }) }))
    yield* visit(stage, after, ({ box }) => void (found = unwrap(box)))
    expect(found).toEqual({ sku: "a", count: 9, note: "red" })
  })
}

story("a declared name works in both directions, and through a second one", function*(stage) {
  const release = (name, renamed?) => cart({ [name]: Int }, { [name]: 0 }, { renamed })
  yield* visit(stage, release("credit"), { credit: 500 })
  const balance = release("balance", { credit: "balance" })
  expect(yield* visit(stage, balance, (state) => ({ balance: state.balance + 1 }))).toEqual({ balance: 501 })
  expect(yield* visit(stage, release("credit"), (state) => ({ credit: state.credit + 1 }))).toEqual({ credit: 502 })
  expect(yield* visit(stage, release("funds", { credit: "balance", balance: "funds" }), {})).toEqual({ funds: 502 })
  expect(yield* visit(stage, balance)).toEqual({ balance: 502 })
})

story("a rename reaches into lists, recursive structs and waiting messages", function*(stage) {
  const release = (name, renamed?) => {
    const Node = Schema.Struct({ [name]: Int, children: List(Schema.suspend(() => Node)) })
    class Pay extends Actor.Message("Pay", { [name]: Int }) {}
    const handlers = { Pay: (state, message) => ({ ...state, paid: message[name] }) }
    return [cart({ trees: List(Node), paid: Int }, { trees: [], paid: 0 }, { renamed, messages: [Pay], handlers }), Pay]
  }
  const [before, Pay] = release("qty")
  yield* visit(stage, before, (state, self) => {
    self.remind("pay", { after: 5_000 }, new Pay({ qty: 3 }))
    return { ...state, trees: [{ qty: 1, children: [{ qty: 2, children: [] }] }] }
  })
  const [after] = release("count", { "trees.qty": "count", "Pay.qty": "count" })
  expect(yield* under(stage, after, Effect.delay(change(after, "ann"), 6_000)))
    .toEqual({ trees: [{ count: 1, children: [{ count: 2, children: [] }] }], paid: 3 })
})

story("only a declared removal deletes a value, and only at its path", function*(stage) {
  const release = (fields, options?) => {
    const Address = Schema.Struct({ city: Text, ...fields })
    return cart({ home: Address, work: Address }, { home: { city: "" }, work: { city: "" } }, options)
  }
  const full = release({ zip: optional(Int) })
  yield* visit(stage, full, { home: { city: "a", zip: 1 }, work: { city: "b", zip: 2 } })
  expect(yield* refusalOf(stage, release({}, { removed: ["home.zip"] }))).toMatch(/has a value in work.zip/)
  yield* visit(stage, release({}, { removed: ["home.zip", "work.zip"] }), { home: { city: "c" } })
  expect(yield* visit(stage, full)).toEqual({ home: { city: "c" }, work: { city: "b" } })
  expect(stage.logged(/home.zip/)).toEqual([])
})

story("a migration keeps aside what another branch has stored", function*(stage) {
  const migration = { from: plain, state: ({ items }) => ({ count: items }) }
  const second = cart({ count: Int }, { count: 0 }, { version: 2, migration })
  yield* served(stage, second)
  yield* visit(stage, credited, { items: 1, credit: 500 })
  expect(yield* visit(stage, second)).toEqual({ count: 1 })
  expect(yield* under(stage, second, all(DurableActors.keptStates(second))))
    .toMatchObject([{ fields: ["credit"], state: undefined, json: `{"items":1,"credit":500}` }])
})

test.each([
  [{ removed: ["items"] }, /items is declared as removed, and the Schema has it/],
  [{ removed: ["Run"] }, /Run is declared as removed, and the type has it/],
  [{ removed: "credit" }, /must be an array/],
  [{ removed: ["lnes.note"] }, /begins with lnes/],
  [{ renamed: { items: "credit" } }, /items is now credit, and the Schema has no such field/],
  [{ renamed: new Map() }, /plain object/]
])("the declaration %j is refused", (options, cause) => {
  expect(() => cart({ items: Int }, { items: 0 }, options)).toThrow(cause)
})

story("a written value stays when its default or `initial` changes, also through a rollback", function*(stage) {
  const release = (fee) => cart({ items: Int, fee: withDefault(fee) }, { items: 0, fee })
  yield* visit(stage, plain, { items: 1 }, "translated")
  for (const id of ["translated", "new"]) yield* visit(stage, release(5), { fee: 5 }, id)
  yield* visit(stage, release(5), undefined, "only read")
  yield* visit(stage, plain, { items: 2 }, "translated")
  const fees = yield* Effect.forEach(
    ["translated", "new", "only read"],
    (id) => visit(stage, release(9), undefined, id)
  )
  expect(fees.map(({ fee }) => fee)).toEqual([5, 5, 9])
})

story("a number that equals `initial` is stored by a command, and not by a query", function*(stage) {
  class Reset extends Actor.Message("Reset") {}
  class Get extends Actor.Request("Get", { success: Int }) {}
  const release = (initial) =>
    DurableActor.make("Fee", { messages: [Reset, Get], state: Int, initial: () => initial })
      .on({ Reset: () => 5, Get: (fee) => Actor.reply(fee, fee) })
  const [five, nine] = [release(5), release(9)]
  yield* under(stage, five, Effect.andThen(tell(five, "set", new Reset()), ask(five, "read", new Get())))
  expect(yield* under(stage, nine, Effect.forEach(["set", "read"], (id) => ask(nine, id, new Get())))).toEqual([5, 9])
})

story("a field outside of the Schema crashes the step, in a state, in place and in a row", function*(stage) {
  const type = order({}, { collections: { rows: DurableActor.map(Text, line({})) } })
  const steps = [
    [{ lines: [{ ...a, nte: "red" }] }, "state.lines[0]"],
    [(state) => void (state.lines[0].nte = "red"), "state.lines[0]"],
    [(_, self) => void self.collections.rows.set("a", { ...a, nte: "red" }), "rows"]
  ]
  yield* visit(stage, type, { lines: [{ ...a, nte: undefined }] })
  for (const [step, path] of steps) {
    const { message } = yield* Effect.flip(visit(stage, type, step))
    expect(message).toContain(path)
    expect(message).toMatch(/the Schema has no field "nte".*Add the field to the Schema/)
  }
  expect([yield* visit(stage, type), yield* stage.keys("actors")]).toEqual([{ lines: [a], total: 0 }, ["Cart/ann"]])
}, { crashes: true })

const inCents = cart(
  { cents: Int },
  { cents: 0 },
  { version: 2, migration: { from: plain, state: ({ items }) => ({ cents: 100 * items }) } }
)

for (const end of ["stop", "kill"]) {
  story(`a canary that only reads can go back, also after a ${end} of it`, function*({ host }) {
    const old = yield* host("a", [plain])
    yield* old.run(Effect.forEach(ids, (id) => change(plain, id, { items: 1 })))
    const canary = yield* host("b", [inCents])
    yield* Effect.sleep(2_000)
    const seen = yield* old.run(Effect.forEach(ids, (id) => change(plain, id, {})))
    expect(seen).toContainEqual({ cents: 100 })
    yield* canary[end]
    expect(yield* old.run(Effect.forEach(ids, (id) => change(plain, id)))).toEqual(ids.map(() => ({ items: 1 })))
  })
}

story("a canary stores no migration while the earlier host restarts after a crash", function*({ host }) {
  const old = yield* host("a", [plain])
  yield* old.run(Effect.forEach(ids, (id) => change(plain, id, { items: 1 })))
  const canary = yield* host("b", [inCents])
  yield* old.kill
  yield* canary.run(Effect.forEach(ids, (id) => change(inCents, id)))
  const back = yield* old.restart()
  yield* canary.stop
  expect(yield* back.run(Effect.forEach(ids, (id) => change(plain, id)))).toEqual(ids.map(() => ({ items: 1 })))
})

const payment = (fields) => Schema.Struct({ cents: Int, ...fields })
const payments = (Payment) =>
  cart({ queue: List(Payment), open: Payment, hold: optional(Payment) }, { queue: [], open: { cents: 0 } })
const [anonymous, addressed] = [payments(payment({})), payments(payment({ to: optional(Text) }))]
const [ann, bob, cy, di] = ["ann", "bob", "cy", "di"].map((to) => ({ cents: 10, to }))
const fresh = { cents: 10 }

for (
  const [name, step, isKept] of [
    ["removes one of two equal elements", ({ queue }) => ({ queue: queue.slice(1) }), true],
    ["replaces an element by an equal one", ({ queue }) => ({ queue: [queue[1], { ...fresh }] }), true],
    ["prepends an equal element", ({ queue }) => ({ queue: [{ ...fresh }, ...queue] }), false],
    [
      "changes each element with a spread",
      ({ queue }) => ({ queue: queue.map((one) => ({ ...one, cents: 11 })) }),
      false
    ],
    ["swaps two equal structs", ({ hold, open }) => ({ hold: open, open: hold }), false],
    ["moves a struct into a list", ({ open, queue }) => ({ open: { cents: 3 }, queue: [...queue, open] }), false],
    ["replaces an optional struct", () => ({ hold: { cents: 7 } }), true],
    ["changes a list in place", ({ queue }) => (queue.push(queue.shift(), { cents: 1 }), {}), false]
  ]
) {
  story(`a step that ${name} has the result of the release that knows all fields`, function*(stage) {
    const begin = () => structuredClone({ queue: [ann, bob], open: cy, hold: di })
    yield* served(stage, anonymous)
    yield* visit(stage, addressed, begin())
    const twice = [{}, (state) => ({ ...state, ...step(state) })]
    yield* under(stage, anonymous, Effect.forEach(twice, (one) => change(anonymous, "ann", one)))
    expect(yield* visit(stage, addressed)).toEqual(twice[1](begin()))
    expect(yield* stage.keys("actors")).toHaveLength(isKept ? 2 : 1)
  })
}

story(
  "a failed step loses no carried field, and a deep copy leaves those of elements in the kept state",
  function*(stage) {
    yield* served(stage, short)
    yield* visit(stage, noted, { lines: notedLines })
    const steps = [
      ({ lines }) => (lines.pop(), JSON.parse("no")),
      (state) => ({ ...state, lines: state.lines.map((one) => ({ ...one, count: 2 })) })
    ]
    yield* under(stage, short, Effect.forEach(steps, (step) => Effect.ignore(change(short, "ann", step))))
    const { lines } = yield* visit(stage, noted)
    expect(lines).toEqual(notedLines.map((one) => ({ ...one, count: 2 })))
    yield* visit(stage, short, (state) => ({ ...structuredClone(state), total: 4 }))
    expect((yield* visit(stage, noted)).lines).toEqual([{ ...a, count: 2 }, { ...b, count: 2 }])
    expect(yield* under(stage, noted, all(DurableActors.keptStates(noted)))).toMatchObject([{ state: { lines } }])
  },
  { crashes: true }
)

story("a rebuilt struct that may be another one gets no field, which stays in the copy", function*(stage) {
  const release = (fields) => cart({ last: line(fields) }, { last: a })
  const after = release({ note: optional(Text) })
  yield* served(stage, release({}))
  yield* visit(stage, after, { last: notedLines[0] })
  yield* visit(stage, release({}), { last: { sku: "a", count: 2 } })
  expect(yield* visit(stage, after)).toEqual({ last: { sku: "a", count: 2 } })
  expect(yield* under(stage, after, all(DurableActors.keptStates(after)))).toMatchObject([{
    state: { last: notedLines[0] }
  }])
})

story("a field is carried behind hundreds of other differences", function*(stage) {
  const release = (more) => {
    const Part = Schema.Struct({ n: Int, ...more && { x: optional(Int), y: optional(Int), z: optional(Int) } })
    const parts = Object.fromEntries(Array.from({ length: 80 }, (_, i) => [`p${i}`, optional(Part)]))
    return cart({ ...parts, z: optional(Schema.Struct({ n: Int, ...more && { credit: optional(Int) } })) }, {})
  }
  yield* served(stage, release(false))
  yield* visit(stage, release(true), { z: { n: 1, credit: 500 } })
  yield* visit(stage, release(false), { p0: { n: 1 } })
  expect((yield* visit(stage, release(true))).z.credit).toBe(500)
})

story("a removal does not reach a struct that only looks like its own", function*(stage) {
  const release = (note, options?) =>
    cart({ items: List(Schema.Struct({ items: Int, ...note })), ...note }, { items: [] }, options)
  const full = release({ note: optional(Text) })
  yield* visit(stage, full, { note: "top", items: [{ items: 1, note: "inner" }] })
  expect(yield* refusalOf(stage, release({}, { removed: ["note"] }))).toMatch(/has a value in items.note/)
})

story("a removal does not reach a field of a later release", function*(stage) {
  const without = cart({ items: Int }, { items: 0 }, { removed: ["credit"] })
  yield* visit(stage, without, { items: 1 })
  yield* visit(stage, credited, { credit: 500 })
  yield* visit(stage, without, { items: 2 })
  expect(yield* visit(stage, credited)).toEqual({ items: 2, credit: 500 })
})

story("a written `Option.none()` stays when `initial` changes", function*(stage) {
  const release = (initial) => cart(optionOf(Int), initial)
  yield* visit(stage, release(Option.none()), Option.none)
  expect(yield* visit(stage, release(Option.some(9)))).toMatchObject({ _tag: "None" })
})

story("a migration that returns a field outside of the Schema is refused", function*(stage) {
  yield* visit(stage, plain, { items: 1 })
  const migration = { from: plain, state: () => ({ n: 1, oops: 2 }) }
  expect(yield* refusalOf(stage, cart({ n: Int }, { n: 0 }, { version: 2, migration }))).toMatch(/no field "oops"/)
})

story(
  "a class, whose constructor copies all objects, keeps its state aside when an element may be another one",
  function*(stage) {
    const release = (fields) => {
      class State extends Schema.Class("State")({ queue: List(payment(fields)) }) {}
      return [cart(State, new State({ queue: [] })), State]
    }
    const [[before, Short], [after, Full]] = [release({}), release({ to: optional(Text) })]
    yield* served(stage, before)
    yield* visit(stage, after, () => new Full({ queue: [ann, bob] }))
    yield* visit(stage, before, ({ queue }) => new Short({ queue: [...queue, fresh] }))
    expect(yield* visit(stage, after)).toEqual({ queue: [fresh, fresh, fresh] })
    expect(yield* stage.keys("actors")).toHaveLength(2)
  }
)

story("only an object that carries a value has a symbol, and a spread of another object leaves it", function*(stage) {
  let symbols
  const [full, empty] = [
    { n: 1, x: 1, draft: { n: 2, x: 2 }, other: { n: 3 } },
    { n: 0, draft: { n: 0 }, other: { n: 0 } }
  ]
  const of = (more) =>
    cart(
      { n: Int, draft: Schema.Struct({ n: Int, ...more }), other: Schema.Struct({ n: Int, ...more }), ...more },
      empty
    )
  yield* served(stage, of({}))
  yield* visit(stage, of({ x: optional(Int) }), full)
  yield* visit(
    stage,
    of({}),
    (state) => (symbols = Object.getOwnPropertySymbols(state.other), { ...state, ...state.draft })
  )
  expect([symbols, yield* visit(stage, of({ x: optional(Int) }))]).toEqual([[], { ...full, n: 2 }])
})

story("the values of a HashMap with objects as keys keep their own fields", function*(stage) {
  const release = (fields) =>
    cart({ n: Int, map: hashMapOf(Schema.Struct({ id: Int }), payment(fields)) }, { n: 0, map: HashMap.empty() })
  const [before, after] = [release({}), release({ to: optional(Text) })]
  let found
  yield* served(stage, before)
  yield* visit(stage, after, { map: HashMap.fromIterable(ids.map((to, id) => [{ id }, { cents: 1, to }])) })
  yield* under(stage, before, Effect.forEach([1, 2, 3], (n) => change(before, "ann", { n })))
  yield* visit(
    stage,
    after,
    ({ map }) => void (found = [...map].sort(([x], [y]) => x.id - y.id).map(([, { to }]) => to))
  )
  expect(found).toEqual(ids)
})

story("a reused name stays safe when a third release has carried it", function*(stage) {
  const without = cart({ items: Int }, { items: 0 }, { removed: ["credit"] })
  for (
    const [type, step] of [
      [plain, {}],
      [without, {}],
      [credited, { credit: 500 }],
      [plain, { items: 1 }],
      [without, {
        items: 2
      }]
    ]
  ) {
    yield* visit(stage, type, step)
  }
  expect(yield* visit(stage, credited)).toEqual({ items: 2, credit: 500 })
})

story("a canary stores no row for an actor that it only reads", function*(stage) {
  const old = yield* stage.host("a", [plain])
  yield* stage.host("b", [inCents])
  yield* Effect.sleep(2_000)
  expect(yield* old.run(Effect.forEach(ids, (id) => change(plain, id)))).toContainEqual({ cents: 0 })
  expect(yield* stage.keys("actors")).toEqual([])
})

for (const fate of ["runs", "is lost"]) {
  story(`a written value that equals \`initial\` stays, while the earlier host ${fate}`, function*(stage) {
    const [old, canary] = [yield* stage.host("a", [plain]), yield* stage.host("b", [inCents])]
    yield* Effect.delay(fate === "runs" ? Effect.void : old.kill, 2_000)
    yield* canary.run(Effect.forEach(ids, (id) => change(inCents, id, {})))
    yield* Effect.all([old.stop, canary.stop])
    const generous = cart({ cents: Int }, { cents: 500 }, { version: 2, migration: inCents.declared.migration })
    expect(yield* under(stage, generous, Effect.forEach(ids, (id) => change(generous, id))))
      .toEqual(ids.map(() => ({ cents: 0 })))
  })
}

story("a deletion keeps what it has not seen after a rollback", function*(stage) {
  const remove = (_, self) => self.delete()
  const kept = () => under(stage, credited, all(DurableActors.keptStates(credited)))
  yield* served(stage, plain)
  yield* under(stage, credited, Effect.forEach(["ann", "bob"], (id) => change(credited, id, { credit: 500 })))
  yield* visit(stage, plain, remove, "ann")
  const later = cart({ items: Int, credit: optional(Int), tip: optional(Int) }, { items: 0 })
  yield* visit(stage, later, { tip: 7 }, "bob")
  yield* visit(stage, credited, remove, "bob")
  expect(yield* kept()).toEqual(expect.arrayContaining([
    expect.objectContaining({ id: "ann", fields: ["credit"] }),
    expect.objectContaining({ id: "bob", fields: ["tip"], state: undefined })
  ]))
})
