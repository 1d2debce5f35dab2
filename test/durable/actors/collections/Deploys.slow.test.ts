import { Effect, Option, Schema, SchemaTransformation } from "effect"
import { Actor, ActorChange, DurableActor, DurableActors } from "synod"
import { describe, expect, it } from "vitest"
import { cart, change, Int, optional, refusalOf, served, Text, under, withDefault } from "../deploys/cart.js"
import { outcomeOf, range, story, together } from "../stage.js"
import { all } from "../worker.js"
import { booksOf, run, settle, shelf, step } from "./shelf.js"

const release = (fields, { key = Int, ...options } = {}) =>
  shelf({ collections: { books: DurableActor.map(key, Schema.Struct(fields)) }, ...options })
const following = (from, migration = {}, version = 2) => ({
  version,
  migration: { from, state: (s) => s, ...migration }
})

const First = release({ n: Int })
const Renamed = release({ count: withDefault(0) }, { renamed: { "books.n": "count" } })
const inCents = following(First, { rows: { books: ({ n }) => ({ cents: 100 * n }) } })
const Cents = release({ cents: Int }, inCents)
const OnlyCents = release({ cents: Int }, { version: 2 })
const Without = shelf({ collections: {} })
const Removed = shelf({ collections: {}, removed: ["books"] })

const visit = (stage, type, body, options?) => under(stage, type, step(type, "ann", body), options)
const put = (stage, type, rows) => visit(stage, type, ({ books }) => rows.forEach((row) => books.set(...row)))
const numbered = (count) => range(count).map((n) => [n, { n }])
/** JSON leaves out the marks of carried fields. */
const read = (stage, type) =>
  Effect.map(under(stage, type, booksOf(type, "ann")), (rows) => JSON.parse(JSON.stringify(rows)))
const migrate = (stage, type, options?) => under(stage, type, all(DurableActors.migrate(type)), options)
const kept = (stage, type) => under(stage, type, all(DurableActors.keptStates(type)))
const isRow = ({ key }) => key.startsWith("%r/")
const rowCount = ({ keys }) => Effect.map(keys("actors"), (found) => found.filter((key) => isRow({ key })).length)
const get = (books, key) => Effect.map(books.get(key), Option.getOrThrow)
const small = { maxStepBytes: 16_384 }

/** A store whose commits hang after the first one that has rows, while `kill` runs. */
const stalling = () => {
  const gate = { isArmed: false, isShut: false }
  const wrap = (store) => ({
    ...store,
    commit: (batches) =>
      Effect.suspend(() => {
        if (gate.isShut) return Effect.never
        gate.isShut = gate.isArmed && batches.flatMap(({ writes }) => writes).some(isRow)
        return store.commit(batches)
      })
  })
  /** Kills a host in the middle of its work. */
  const kill = (stage, type, work, options) =>
    Effect.gen(function*() {
      const node = yield* stage.host("victim", [type], options)
      gate.isArmed = true
      yield* Effect.forkChild(Effect.exit(node.run(work)))
      while (!gate.isShut) yield* Effect.sleep(100)
      yield* Effect.delay(node.kill, 100)
      gate.isArmed = gate.isShut = false
    })
  return { kill, wrap }
}

describe("a host", () => {
  story("is refused for one row that it cannot read, and says what to write", function*(stage) {
    yield* put(stage, First, numbered(300))
    const below = (limit) => Int.pipe(Schema.check(Schema.isLessThan(limit)))
    for (
      const [type, text] of [
        [release({ n: below(299) }), /"ann".*row 299 of books.*books\[\]\.n was.*migration\.rows\.books/s],
        [release({ count: Int }), /renamed: \{ "books.n": "count" \}/],
        [release({ n: Int }, { key: Text }), /books\[key\] was.*No migration changes keys/s],
        [release({ n: Int }, { key: below(299) }), /row 299 of books.*No migration changes keys/s],
        [release({ n: Int }, following(Without)), /`migration.from` lacks the collection books/],
        [release({ n: Int }, following(First, { rows: { books: () => ({}) } })), /Of 32 rows of books.*Correct `migr/s]
      ]
    ) expect(yield* refusalOf(stage, type)).toMatch(text)
    expect(yield* read(stage, release({ n: below(300) }))).toHaveLength(300)
    yield* under(stage, Removed, Effect.void)
    expect(yield* refusalOf(stage, release({ n: Int }, { key: Text }))).toMatch(/No migration changes keys/)
  })

  story("finds each row under its key, or is refused", function*(stage) {
    const [Short, Long] = [Schema.Tuple([Int]), Schema.Tuple([Int, Int])]
    const keyed = (key) => release({ n: Int }, { key })
    const old = yield* stage.host("old", [keyed(Long)])
    expect(yield* refusalOf(stage, keyed(Short))).toMatch(/A running host has keys of another type in books/)
    yield* old.run(together(range(8), (i) => settle(keyed(Long), `${i}`, "lyon")))
    yield* old.stop
    yield* put(stage, keyed(Short), [[[1], { n: 1 }]])
    const Filled = Short.pipe(
      Schema.decodeTo(Long, SchemaTransformation.transform({ decode: ([a]) => [a, 0], encode: ([a]) => [a] }))
    )
    for (const key of [Long, Filled]) expect(yield* refusalOf(stage, keyed(key))).toMatch(/No migration changes keys/)
    const found = yield* visit(stage, keyed(Schema.Union([Text, Schema.Array(Int)])), function*({ books }) {
      return yield* get(books, [1])
    })
    expect(found).toEqual({ n: 1 })
  })

  story("goes back past a few rows that it cannot read, and not past most", function*(stage) {
    const Wide = release({ n: Schema.Union([Int, Text]) })
    yield* under(stage, First, together(range(8), (i) => settle(First, `${i}`, "lyon")))
    yield* put(stage, Wide, [[1, { n: "one" }]])
    yield* put(stage, First, [[1, { n: 1 }]])
    expect(stage.logged(/refuses some rows of Shelf/)).toHaveLength(1)
    expect(yield* kept(stage, First)).toMatchObject([{ collection: "books", json: `[[1,{"n":"one"}]]` }])
    yield* put(stage, Wide, range(9).map((n) => [n, { n: "many" }]))
    expect(yield* refusalOf(stage, First)).toMatch(/Of 9 rows of books that were read, 9 cannot/)
  })

  const scanned = []
  story("reads no row at a usual start, and gives rows the default of a new field", function*(stage) {
    const Added = release({ n: Int, stars: withDefault(3) })
    yield* served(stage, Without)
    yield* put(stage, First, numbered(1))
    scanned.length = 0
    for (const type of [First, Renamed, First, Added, Without, Added]) yield* under(stage, type, Effect.void)
    expect(scanned.flat().filter(({ after }) => isRow({ key: after }))).toEqual([])
    expect(yield* read(stage, Added)).toEqual([[0, { n: 0, stars: 3 }]])
  }, { wrap: (store) => ({ ...store, scan: (ranges) => (scanned.push(ranges), store.scan(ranges)) }) })
})

describe("ActorChange.check", () => {
  const indexed = (city) => release({ n: Int }, { indexes: { city } })
  it.each([
    ["a new collection", Without, First, "Safe", /books is new/],
    ["a vanished collection", First, Without, "NeedsMigration", /removed: \["books"\]/],
    [
      "one that vanishes with a version",
      First,
      shelf({ collections: {}, ...following(First) }),
      "NeedsMigration",
      /is gone/
    ],
    ["a removed collection", First, Removed, "OneWay", /migrate deletes its rows/],
    ["a name that returns", Removed, First, "NeedsMigration", /former rows/],
    ["a new field", First, release({ n: Int, m: optional(Int) }), "Safe", /books\[\]\.m is new[^\n]*$/],
    ["a vanished field", First, release({ m: optional(Text) }), "NeedsMigration", /removed: \["books.n"\]/],
    [
      "a removed field",
      First,
      release({ m: optional(Text) }, { removed: ["books.n"] }),
      "OneWay",
      /each write deletes/
    ],
    ["a rename", First, Renamed, "Safe", /n is now count/],
    ["a dropped rename", Renamed, release({ count: withDefault(0) }), "Safe", /Run DurableActors.migrate/],
    ["other rows", First, release({ n: Text }), "NeedsMigration", /function in `rows`/],
    ["converted rows", First, Cents, "OneWay", /^[^\n]*Version 1 cannot[^\n]*$/],
    ["a wrong `from`", First, release({ n: Int }, following(Without)), "NeedsMigration", /lacks the collection/],
    ["other keys", First, release({ n: Int }, { key: Text }), "NeedsMigration", /No migration changes keys/],
    ["wider keys", First, release({ n: Int }, { key: Schema.Union([Int, Text]) }), "OneWay", /books\[key\] can be/],
    ["a new index", First, indexed((s) => s.city), "Safe", /city is new/],
    ["a changed index", indexed((s) => s.city), indexed((s) => s.rings), "Safe", /city has changed/],
    ["the same index", indexed((s) => s.city), indexed((s) => s.city), "Safe", /^$/]
  ])("judges %s", (_, before, after, verdict, text) => {
    const { _tag, differences } = ActorChange.check(JSON.stringify(ActorChange.describe([before])), [after])
    expect([_tag, differences.map(({ message }) => message).join("\n")]).toEqual([verdict, expect.stringMatching(text)])
  })

  it("never meets a migration that would lose rows, because its declaration throws", () => {
    expect(() => release({ cents: Int }, { ...inCents, key: Text })).toThrow(/No migration changes keys/)
    expect(() => release({ n: Text }, following(First))).toThrow(/migration.rows.books/)
    expect(() => release({ m: optional(Text) }, following(First))).toThrow(/removed: \["books.n"\]/)
  })
})

describe("the fields of a later release", () => {
  const fields = (more) => ({ n: Int, pages: Schema.Array(Schema.Struct({ p: Int, ...more })), ...more })
  const [Old, Later] = [release(fields({})), release(fields({ note: optional(Text) }))]
  const Hotfix = release({ ...fields({}), fix: optional(Int) })
  const book = (n) => ({ n, note: `of ${n}`, pages: [{ p: 1, note: `first of ${n}` }, { p: 2, note: `last of ${n}` }] })
  const turned = (one) => ({ ...one, pages: one.pages.toReversed() })
  const begin = (stage, count) =>
    Effect.andThen(served(stage, Old, Hotfix), put(stage, Later, range(count).map((n) => [n, book(n)])))

  for (const [name, type] of [["rollback", Old], ["hotfix", Hotfix]]) {
    story(`survive the writes of a ${name}`, function*(stage) {
      yield* begin(stage, 5)
      for (const n of [10, 20, 30]) {
        yield* visit(stage, type, function*({ books }) {
          books.set(0, { ...yield* get(books, 0), n })
          books.set(1, { n, pages: [{ p: 1 }, { p: 2 }] })
          books.set(2, { n, pages: [{ p: 1 }, { p: 2 }] })
          books.set(2, { ...yield* get(books, 2), n: n + 1 })
          const [[, third]] = yield* books.range({ equals: 3 })
          books.set(3, { ...third, n })
          books.set(3, turned(third))
          const fourth = yield* get(books, 4)
          books.set(4, turned(fourth))
          books.set(4, turned(yield* get(books, 4)))
        })
      }
      yield* migrate(stage, type)
      const pages = [{ p: 1 }, { p: 2 }]
      expect((yield* read(stage, Later)).map(([, value]) => value))
        .toEqual([
          { ...book(0), n: 30 },
          { ...book(1), n: 30, pages },
          { ...book(2), n: 31, pages },
          turned(book(3)),
          book(4)
        ])
      // after a blind write the fields of the elements of a list are only in the copy, which each such row gets once
      expect((yield* kept(stage, Later)).map(({ json }) => JSON.parse(json)[0]).sort()).toEqual([
        [1, book(1)],
        [2, book(2)]
      ])
    })

    story(`follow a value that a ${name} moves to another key`, function*(stage) {
      yield* begin(stage, 3)
      yield* visit(stage, type, function*({ books }) {
        const [a, b, c] = (yield* books.range()).map(([, value]) => value)
        books.remove(0)
        for (const row of [[1, c], [2, b], [7, { ...a }], [8, { n: 8, pages: [] }]]) books.set(...row)
      })
      expect(yield* read(stage, Later)).toEqual([[1, book(2)], [2, book(1)], [7, book(0)], [8, { n: 8, pages: [] }]])
    })
  }

  story("follow a moved value beside the rows of a third release", function*(stage) {
    const Third = release({ ...fields({ note: optional(Text) }), author: optional(Int) })
    yield* begin(stage, 1)
    yield* put(stage, Third, [[1, { ...book(1), author: 5 }]])
    yield* visit(stage, Old, function*({ books }) {
      const rows = yield* books.range()
      books.clear()
      for (const [key, value] of rows) books.set(key + 5, value)
    })
    expect(yield* read(stage, Third)).toEqual([[5, book(0)], [6, { ...book(1), author: 5 }]])
  })

  story("are kept aside with a row that loses them", function*(stage) {
    yield* begin(stage, 2)
    yield* visit(stage, Old, ({ books }) => (books.set(0, { n: 0, pages: [] }), books.remove(1)))
    const rows = yield* kept(stage, Later)
    expect(new Map(rows.flatMap(({ json }) => JSON.parse(json)))).toEqual(new Map([[0, book(0)], [1, book(1)]]))
    for (const { fields } of rows) expect(fields).toContain("books[].pages[].note")
    yield* under(stage, Later, together(rows, ({ key }) => DurableActors.discard(key)))
    expect(yield* kept(stage, Later)).toEqual([])
  })
})

describe("rows", () => {
  story("have a renamed field in both releases, and need the line until they are rewritten", function*(stage) {
    const Dropped = release({ count: withDefault(0) })
    yield* served(stage, Without)
    yield* put(stage, First, [[1, { n: 1 }]])
    yield* put(stage, Renamed, [[2, { count: 2 }]])
    expect(yield* read(stage, First)).toEqual([[1, { n: 1 }], [2, { n: 2 }]])
    const rows = [[1, { count: 1 }], [2, { count: 2 }]]
    expect(yield* read(stage, Renamed)).toEqual(rows)
    expect(yield* refusalOf(stage, Dropped)).toMatch(/row of books.*"ann".*"books.n": "count".*migrate has finished/s)
    yield* under(stage, Without, Effect.void)
    expect(yield* refusalOf(stage, Dropped)).toMatch(/"books.n": "count"/)
    yield* migrate(stage, Renamed)
    expect(yield* read(stage, Dropped)).toEqual(rows)
  })

  story("of an unknown collection stay until a release removes it", function*(stage) {
    yield* served(stage, Without)
    yield* put(stage, First, numbered(3))
    yield* under(stage, Without, settle(Without, "ann", "lyon"))
    yield* Effect.flip(Effect.sandbox(visit(stage, Without, ({ self }) => self.delete())))
    yield* migrate(stage, Without)
    expect(yield* read(stage, First)).toEqual(numbered(3))
    yield* migrate(stage, Removed)
    expect([yield* read(stage, First), yield* rowCount(stage)]).toEqual([[], 0])
  }, { crashes: true })

  story("pass a chain of migrations, which they need until they are rewritten", function*(stage) {
    const rows = { books: ({ cents }, key, id) => ({ text: `${id} ${key} ${cents}` }) }
    const Third = release({ text: Text }, following(Cents, { rows }, 3))
    yield* put(stage, First, [[1, { n: 1 }]])
    yield* put(stage, Cents, [[2, { cents: 2 }]])
    expect(yield* refusalOf(stage, OnlyCents)).toMatch(/"ann".*row 1 of books.*`migration` from version 1/s)
    const expected = [[1, { text: "ann 1 100" }], [2, { text: "ann 2 2" }]]
    expect(yield* read(stage, Third)).toEqual(expected)
    yield* migrate(stage, Third)
    expect(yield* read(stage, release({ text: Text }, { version: 3 }))).toEqual(expected)
  })

  const { kill, wrap } = stalling()
  story("are converted once each, although the host is killed", function*(stage) {
    yield* put(stage, First, numbered(600))
    yield* kill(stage, Cents, all(DurableActors.migrate(Cents)), small)
    expect(yield* refusalOf(stage, OnlyCents)).toMatch(/row [1-9]\d+ of books/)
    yield* migrate(stage, Cents, small)
    expect(yield* read(stage, OnlyCents)).toEqual(range(600).map((n) => [n, { cents: 100 * n }]))
  }, { wrap })
})

describe("reminders beyond the first 16", () => {
  class Pay extends Actor.Message("Pay", { n: Int }) {}
  const paying = (options?) => cart(Int, 0, { messages: [Pay], handlers: { Pay: (sum, { n }) => sum + n }, ...options })
  const Euros = paying()
  const remind = (stage) =>
    under(
      stage,
      Euros,
      change(
        Euros,
        "ann",
        (_, self) => range(150).forEach((i) => self.remind(`${i}`, { after: 30_000 }, new Pay({ n: 1 })))
      )
    )
  const sumUnder = (stage, type) => under(stage, type, Effect.delay(change(type, "ann"), 35_000))

  story("are converted once each, although the host is killed", function*(stage) {
    let count = 0
    const Next = paying(
      following(Euros, { message: (one) => one._tag === "Pay" ? (count++, new Pay({ n: 100 * one.n })) : one })
    )
    yield* remind(stage)
    const node = yield* stage.host("victim", [Next], small)
    yield* Effect.forkChild(Effect.exit(node.run(all(DurableActors.migrate(Next)))))
    yield* Effect.repeat(Effect.sleep(2), { until: () => count > 170 })
    yield* node.kill
    expect(yield* refusalOf(stage, paying({ version: 2 }))).toMatch(/reminder Pay/)
    yield* migrate(stage, Next, small)
    expect(yield* sumUnder(stage, paying({ version: 2 }))).toBe(15_000)
  })

  story("can be discarded", function*(stage) {
    const Plain = cart(Int, 0)
    yield* Effect.andThen(under(stage, Plain, Effect.void), remind(stage))
    const waiting = yield* under(stage, Plain, all(DurableActors.waitingMessages))
    yield* under(stage, Plain, together(waiting.slice(100), ({ key }) => DurableActors.discard(key)))
    expect([yield* sumUnder(stage, Euros), yield* rowCount(stage), yield* stage.keys("reminders")]).toEqual([
      100,
      0,
      []
    ])
  })
})

describe("an array that moves into a collection", () => {
  const Listed = shelf({ collections: {}, state: Schema.Array(Int), initial: () => [] })
  const moving = (books) =>
    release({ n: Int }, following(Listed, { state: () => ({ city: "", rings: 0 }), collections: { books } }))
  const Moved = moving((list) => list.map((n) => [n, { n }]))
  const Done = release({ n: Int }, { version: 2 })
  const fill = (stage, list, id = "ann") => under(stage, Listed, step(Listed, id, (given) => void (given.state = list)))
  const listOf = (stage, id = "ann") => under(stage, Listed, step(Listed, id, ({ state }) => state))

  const { kill, wrap } = stalling()
  story("may be larger than a step, and leaves nothing behind if its host is killed", function*(stage) {
    yield* fill(stage, range(600))
    yield* kill(stage, Moved, settle(Moved, "ann", "lyon"), small)
    expect(yield* rowCount(stage)).toSatisfy((count) => count > 0 && count < 600)
    expect(yield* listOf(stage)).toEqual(range(600))
    yield* migrate(stage, Moved, small)
    expect([yield* read(stage, Done), yield* rowCount(stage)]).toEqual([numbered(600), 600])
  }, { wrap, maxCommitBytes: 20_000 })

  story("stays in the state while a canary only reads", function*(stage) {
    const ids = range(8).map(String)
    const old = yield* stage.host("old", [Listed])
    yield* old.run(together(ids, (id) => step(Listed, id, (given) => void (given.state = range(3)))))
    const look = function*({ books }) {
      return books && (yield* books.range())
    }
    const seen = yield* under(stage, Moved, Effect.delay(together(ids, (id) => step(Moved, id, look)), 3_000))
    expect(seen).toContainEqual(numbered(3))
    expect(yield* rowCount(stage)).toBe(0)
    for (const id of ids) expect(yield* old.run(step(Listed, id, ({ state }) => state))).toEqual(range(3))
  })

  story("outlasts first steps that fail or crash", function*(stage) {
    yield* fill(stage, range(3))
    const node = yield* stage.host("a", [Moved])
    for (const end of [Effect.die("no"), Effect.fail("no")]) {
      yield* Effect.exit(node.run(step(Moved, "ann", function*({ books }) {
        books.clear()
        yield* end
      })))
    }
    expect(yield* rowCount(stage)).toBe(0)
    yield* Effect.andThen(node.run(settle(Moved, "ann", "lyon")), node.stop)
    expect(yield* read(stage, Done)).toEqual(numbered(3))
  }, { crashes: true })

  for (
    const [name, body, rows] of [
      ["clears it", ({ books }) => (books.clear(), books.set(0, { n: 0 })), numbered(1)],
      ["deletes the actor", ({ self }) => self.delete(), []],
      ["removes a row", ({ books }) => books.remove(2), numbered(2)],
      ["removes all rows", ({ books }) => range(3).forEach((n) => books.remove(n)), []],
      ["adds a row", ({ books }) => books.set(3, { n: 3 }), numbered(4)]
    ]
  ) {
    story(`obeys a first step that ${name}`, function*(stage) {
      yield* fill(stage, range(3))
      expect(yield* under(stage, Moved, Effect.andThen(step(Moved, "ann", body), booksOf(Moved, "ann")))).toEqual(rows)
      expect([yield* read(stage, Done), yield* rowCount(stage)]).toEqual([rows, rows.length])
    })
  }

  story("passes a later migration of its rows", function*(stage) {
    yield* fill(stage, [1])
    const Third = release({ cents: Int }, following(Moved, { rows: inCents.migration.rows }, 3))
    expect(yield* read(stage, Third)).toEqual([[1, { cents: 100 }]])
  })

  story("stays if its keys repeat or its rows do not fit", function*(stage) {
    yield* fill(stage, [1, 1])
    expect(yield* refusalOf(stage, Moved)).toMatch(/"ann".*returns the key 1 twice/)
    expect(yield* refusalOf(stage, moving(() => [[1, { n: "one" }]]))).toMatch(/"ann".*books.*\.n/)
    yield* fill(stage, [1], "bob")
    expect((yield* Effect.flip(read(stage, Moved))).message).toMatch(/key 1 twice/)
    expect(yield* listOf(stage)).toEqual([1, 1])
  }, { crashes: true })

  story("can be read and cleared in a store that has no room for its rows", function*(stage) {
    yield* fill(stage, range(1_000))
    expect(yield* read(stage, Moved)).toHaveLength(1_000)
    expect(yield* under(stage, Moved, outcomeOf(settle(Moved, "ann", "lyon")))).toBe("Full")
    expect([yield* listOf(stage), yield* rowCount(stage)]).toEqual([range(1_000), 0])
    yield* visit(stage, Moved, ({ books }) => books.clear())
    expect(yield* read(stage, Done)).toEqual([])
  }, { maxBytes: 50_000 })
})

story("migrate converts the rows of a busy actor", function*(stage) {
  yield* put(stage, First, numbered(1_500))
  const node = yield* stage.host("b", [Cents])
  const slow = run(function*() {
    yield* Effect.sleep(1_000)
  })
  yield* node.run(
    step(Cents, "ann", ({ self }) => range(5).forEach((i) => self.remind(`${i}`, { every: 1_000 }, slow)))
  )
  yield* Effect.sleep(3_000)
  yield* node.run(Effect.timeout(all(DurableActors.migrate(Cents)), 60_000))
})

describe("going back deletes no values of a later release", () => {
  story("if that has used a removed name again", function*(stage) {
    const [Removed, Again] = [shelf({ collections: {}, removed: ["books"] }), shelf()]
    yield* under(stage, Removed, settle(Removed, "ann", "lyon"))
    yield* under(stage, Again, step(Again, "ann", ({ books }) => books.set(1, "one")))
    yield* under(stage, Removed, all(DurableActors.migrate(Removed)))
    expect(yield* under(stage, Again, booksOf(Again, "ann"))).toEqual([[1, "one"]])
  })

  const withField = (name) => Schema.Struct({ city: Text, rings: Int, [name]: optional(Text) })
  for (const isInherited of [true, false]) {
    story(isInherited ? "if a hotfix inherits the removal" : "unless the removal is new", function*(stage) {
      const removal = { collections: {}, removed: ["books", "note"] }
      const Before = isInherited ? shelf(removal) : Without
      const Later = shelf({ state: withField("note") })
      yield* under(stage, Before, settle(Before, "ann", "lyon"))
      yield* visit(stage, Later, (given) => {
        given.books.set(1, "one")
        given.state = { ...given.state, note: "rare" }
      })
      yield* under(stage, Before, Effect.void)
      yield* migrate(stage, shelf({ ...removal, state: withField("fix") }))
      expect([yield* read(stage, Later), yield* visit(stage, Later, ({ state }) => state.note)])
        .toEqual(isInherited ? [[[1, "one"]], "rare"] : [[], undefined])
    })
  }

  story("if a hotfix with the old lines follows at once, until it lists the names again", function*(stage) {
    const [Tagged, Again] = [{}, { author: optional(Int) }].map((more) =>
      release({ n: Int, tag: optional(Text), ...more })
    )
    const hotfix = (...removed) => release({ n: Int, fix: optional(Int) }, { removed })
    yield* under(stage, Tagged, Effect.void)
    yield* under(stage, release({ n: Int }, { removed: ["books.tag"] }), Effect.void)
    yield* under(stage, Removed, Effect.void)
    yield* put(stage, Again, [[1, { n: 1, tag: "rare" }]])
    yield* migrate(stage, hotfix("books.tag"))
    const without = (...removed) => shelf({ collections: {}, state: withField("fix"), removed })
    yield* migrate(stage, without("books"))
    expect(yield* read(stage, Again)).toEqual([[1, { n: 1, tag: "rare" }]])
    yield* migrate(stage, hotfix("books.tag", "books.tag"))
    expect(yield* read(stage, Again)).toEqual([[1, { n: 1 }]])
    yield* migrate(stage, without("books", "books"))
    expect(yield* read(stage, Again)).toEqual([])
  })

  story("if the earlier release removes their row", function*(stage) {
    const Later = release({ n: Int, tag: optional(Text) })
    yield* served(stage, First)
    yield* under(stage, Later, step(Later, "ann", ({ books }) => books.set(1, { n: 1, tag: "rare" })))
    yield* under(stage, First, step(First, "ann", ({ books }) => books.remove(1)))
    expect((yield* under(stage, Later, all(DurableActors.keptStates(Later))))[0]?.json).toMatch(/rare/)
  })
})

story("a row keeps the value that a read has got from a new default without a fixed result", function*(stage) {
  let draws = 0
  const Coded = release({
    n: Int,
    code: Int.pipe(
      Schema.withDecodingDefaultType(Effect.sync(() => draws++)),
      Schema.withConstructorDefault(Effect.sync(() => draws++))
    )
  })
  yield* put(stage, First, numbered(3))
  const [one, again] = yield* visit(stage, Coded, function*({ books }) {
    return [yield* get(books, 1), yield* get(books, 1)]
  })
  const rows = yield* read(stage, Coded)
  expect([again.code, rows[1][1].code]).toEqual([one.code, one.code])
  expect(yield* read(stage, Coded)).toEqual(rows)
})

story("a row keeps such a value also if it has become part of a declared failure", function*(stage) {
  let draws = 0
  const Coded = release({
    n: Int,
    code: Int.pipe(
      Schema.withDecodingDefaultType(Effect.sync(() => draws++)),
      Schema.withConstructorDefault(Effect.sync(() => draws++))
    )
  })
  yield* put(stage, First, numbered(1))
  const refusal = () =>
    Effect.flip(visit(stage, Coded, function*({ books }) {
      return yield* Effect.fail(`code ${(yield* get(books, 0)).code}`)
    }))
  expect(yield* refusal()).toBe(yield* refusal())
})
