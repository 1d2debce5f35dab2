/** Another build of the same source has the same indexes. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { transformSync } from "esbuild"
import { runInThisContext } from "node:vm"
import { Actor, DurableActor, DurableActors } from "synod"
import { buildRow } from "synod/durable/actors/internal/rows/records"
import { isSelfContained, portableSourceOf, sourceOf } from "synod/durable/actors/internal/schemas/sources"
import { tell } from "../bank.js"
import { story } from "../stage.js"
import { all } from "../worker.js"

const written = (code) => runInThisContext(`(${code})`)
const minified = (code) => runInThisContext(transformSync(`globalThis.built = ${code}`, { minify: true }).code)

const functions = [
  "(order) => order.status",
  "(order) => order.status === 'unpaid' ? [order.buyer, order.cents] : undefined",
  "(order) => (order.cents > 10_000 ? true : undefined)",
  "(order) => order.cents >= 10_000 ? true : undefined",
  "({ buyer }) => buyer",
  "({ buyer: name, cents }) => [\n  name, // the buyer\n  -cents * 0.5,\n]",
  "({ buyer, cents }) => [-cents * 0.5, buyer]",
  "(order) => `${order.buyer} of ${order.status}`",
  "(order) => `${order.status} of ${order.buyer}`",
  "function(order) { return order.buyer.toLowerCase(); }",
  "(order) => order.items.length > 0 ? order.items[0]?.price ?? 0 : null",
  "(order) => order.status === 'void 0'",
  "(order) => order.status === 'undefined'",
  "({ cents, ...rest }) => cents",
  "(old, id) => ({ id, old: old.total })",
  "(old, id) => ({ old: id, id: old.total })"
]

describe("the portable source of a function", () => {
  it.each(functions.filter((code) => !code.includes("...")))("survives a minifier: %s", (code) => {
    expect(portableSourceOf(minified(code))).toBe(portableSourceOf(written(code)))
  })

  it("differs for functions that differ", () => {
    const others = [
      "(a) => /a b/.test(a.x)",
      "(a) => first(a)",
      "(a) => second(a)",
      "(a) => (a.x + 1) * 2",
      "(a) => a.x + 1 * 2"
    ]
    const forms = [...functions, ...others].map((code) => portableSourceOf(written(code)))
    expect(new Set(forms).size).toBe(forms.length)
  })

  it("is the stored source of a plain function", () => {
    for (const f of functions.slice(0, 2).map(written)) expect(portableSourceOf(f)).toBe(sourceOf(f))
  })
})

it.each([
  ["(order) => order.status === 'unpaid' ? [order.buyer, Math.abs(order.cents)] : undefined", true],
  ["({ items }) => items.reduce((sum, { price }) => sum + price, 0)", true],
  ["(order) => `${order.buyer} of ${order.status}`", true],
  ["function(order) { return order.items.some(item => item.isLate) }", true],
  ["(order) => statusOf(order)", false],
  ["(order) => order.cents > limit", false],
  ["(order) => `${order.buyer} of ${rules.statusOf({ order })}`", false],
  ["(order) => [...prefix, order.buyer]", false],
  ["(order) => order.items.map((item, i = first()) => item)", false],
  ["(order) => форма(order)", false]
])("whether %s uses only its own code: %s", (code, expected) => {
  expect(isSelfContained(written(code))).toBe(expected)
})

class Place extends Actor.Message("Place") {}
const orderOf = (build, buyer = functions[4]) =>
  DurableActor.make("Order", {
    messages: [Place],
    state: Schema.Struct({ status: Schema.String, buyer: Schema.String, cents: Schema.Int }),
    initial: () => ({ status: "new", buyer: "", cents: 0 }),
    indexes: { debts: build(functions[1]), buyer: build(buyer) }
  }).on({ Place: () => ({ status: "unpaid", buyer: "ann", cents: 500 }) })

const found = (type, index, options?) => all(DurableActors.find(type, index, options))

story(
  "a minified caller queries the indexes of its host, with its cursors, unless they differ",
  function*({ caller, host }) {
    const [AtHost, AtCaller, Other] = [orderOf(written), orderOf(minified), orderOf(minified, "({ status }) => status")]
    const [a, b, c] = [yield* host("a", [AtHost]), yield* caller("b", [AtCaller]), yield* caller("c", [Other])]
    for (const id of ["o1", "o2"]) yield* a.run(tell(AtHost, id, new Place()))
    for (const index of ["debts", "buyer"]) {
      const [{ cursor }] = yield* a.run(found(AtHost, index))
      expect((yield* b.run(found(AtCaller, index, { cursor }))).map(({ id }) => id)).toEqual(["o2"])
    }
    expect((yield* Effect.flip(c.run(found(Other, "buyer")))).reason).toBe("Building")
  }
)

story("a minified host takes over complete indexes, and builds none of them again", function*({ host, store }) {
  const [Before, After] = [orderOf(written), orderOf(minified)]
  const a = yield* host("a", [Before])
  yield* a.run(tell(Before, "o1", new Place()))
  yield* a.run(found(Before, "buyer"))
  yield* a.stop
  const b = yield* host("b", [After])
  yield* Effect.sleep(1_000)
  expect(yield* b.run(found(After, "buyer"))).toHaveLength(1)
  const [row] = yield* store.get([{ table: "counters", partition: 0, key: "~derived/Order" }])
  expect(new Set(buildRow.decode(row).complete.map(([, epoch]) => epoch))).toEqual(new Set([1]))
})
