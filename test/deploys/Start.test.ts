import { Effect, Schema } from "effect"
import { Actor } from "synod"
import { expect } from "vitest"
import { outcomeOf, story } from "../durable-actors/stage.js"
import { cart, change, ids, Int, optional, refusalOf, Text, under, visit, withDefault } from "./cart.js"

const statuses = (literals, fields = {}) => cart({ status: Schema.Literal(...literals), ...fields }, { status: "open" })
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
  expect(yield* refusalOf(stage, hotfix)).toMatch(/Cart "id9".*status.*"gift".*`migration`/s)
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
  expect(yield* refusalOf(stage, release())).toMatch(/Keep `renamed: \{ "credit": "balance" \}`/)
})

story("a name that two branches give different types is refused", function*(stage) {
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
