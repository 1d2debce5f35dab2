/** The laws of `ActorStoreService`. Every store runs this suite. */
import { Effect, type Scope } from "effect"
import { expect, it } from "vitest"
import * as Prng from "../../../../src/core/Prng.js"
import type { ActorStoreService as Store, Range } from "../../../../src/durable/actors/internal/stores/types.js"
import type { Batch, Claim, Table, Verdict, Write } from "../../../../src/protocols/durable-actors/Rows.js"
import {
  maxKeyLength,
  overheadBytes,
  ownedTables,
  sharedTables
} from "../../../../src/protocols/durable-actors/Rows.js"
import { seedsTo } from "../../../scale.js"

export interface Subject {
  /** Opens a new, empty store with this number of partitions. Returns its service at one node or at several. */
  readonly open: (partitions: number) => Effect.Effect<ReadonlyArray<Store>, unknown, Scope.Scope>
  /** Runs a test, for example on virtual time. Defaults to `Effect.runPromise`. */
  readonly run?: (test: Effect.Effect<void, unknown>) => unknown
  /** The number of seeds, and of calls for each, in the comparison with the model. Default to 2 and 150. */
  readonly seeds?: number
  readonly calls?: number
  /** Defaults to true. */
  readonly takesForeignWrites?: boolean
}

const partitions = 4

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

/** Stores may return any kind of `Uint8Array`. */
const hex = (value: Uint8Array | undefined) => value && Buffer.from(value).toString("hex")

export const put = (table: Table, key: string, value?: string): Write<Uint8Array> => ({
  table,
  key,
  value: value === undefined ? undefined : bytes(value)
})

export const batch = (partition: number, epoch: number, sequence: number, ...writes: Array<Write<Uint8Array>>) => ({
  partition,
  epoch,
  sequence,
  writes
})

export const part = (partition: number, epoch: number, ...writes: Array<Write<Uint8Array>>) => ({
  partition,
  epoch,
  writes
})

export const carrying = (own: Batch<Uint8Array>, ...foreign: Array<ReturnType<typeof part>>) => ({ ...own, foreign })

export const claim = (partition: number, epoch: number, owner = "a"): Claim => ({ partition, epoch, owner })

export const read = (store: Store, table: Table, partition: number, key: string) =>
  Effect.map(store.get([{ table, partition, key }]), ([value]) => value && new TextDecoder().decode(value))

/** Reads a range to its end, page by page. */
export const scanAll = (store: Store, range: Range) =>
  Effect.gen(function*() {
    const all: Array<readonly [string, Uint8Array]> = []
    for (let rest = range;; rest = { ...range, [range.isReversed ? "before" : "after"]: all.at(-1)![0] }) {
      const [page] = yield* store.scan([rest])
      expect(page!.rows.length).toBeLessThanOrEqual(range.limit)
      for (const row of page!.rows) all.push(row)
      if (!page!.hasMore || page!.rows.length === 0) return all
    }
  })

export const whole = (table: Table, partition: number, limit = 1_000): Range => ({
  table,
  partition,
  after: "",
  before: undefined,
  limit
})

/** The slow twin of a store. It shares no code with one. */
class Model {
  readonly rows = new Map<string, string>()
  readonly partitions = Array.from({ length: partitions }, () => ({ owner: "", epoch: 0, sequence: 0 }))

  write(partition: number, writes: ReadonlyArray<Write<Uint8Array>>): void {
    for (const { key, table, value } of writes) {
      if (value === undefined) this.rows.delete(`${table} ${partition} ${key}`)
      else this.rows.set(`${table} ${partition} ${key}`, hex(value)!)
    }
  }

  coordinate(writes: ReadonlyArray<Write<Uint8Array>>, claims: ReadonlyArray<Claim>) {
    this.write(0, writes)
    for (const { epoch, owner, partition } of claims) {
      if (this.partitions[partition]!.epoch !== epoch) continue
      this.partitions[partition] = { owner, epoch: epoch + 1, sequence: 0 }
    }
    return { members: this.range(whole("members", 0)), owners: this.partitions.map((one) => [one.owner, one.epoch]) }
  }

  commit({ epoch, partition, sequence, writes }: Batch<Uint8Array>): Verdict {
    const known = this.partitions[partition]!
    if (known.epoch !== epoch) return "Fenced"
    if (sequence > known.sequence && writes.length > 0) {
      this.write(partition, writes)
      known.sequence = sequence
    }
    return "Committed"
  }

  range({ after, before, isReversed, partition, table }: Range): Array<readonly [string, string]> {
    const prefix = `${table} ${partition} `
    return [...this.rows].filter(([name]) => name.startsWith(prefix))
      .map(([name, value]) => [name.slice(prefix.length), value] as const)
      .filter(([key]) => key > after && (before === undefined || key < before))
      .sort((a, b) => isReversed ? byKey(b, a) : byKey(a, b))
  }
}

const byKey = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]) => a < b ? -1 : 1

const shown = (rows: ReadonlyArray<readonly [string, Uint8Array]>) =>
  rows.map(([key, value]) => [key, hex(value)] as const)

/** Characters that collations, patterns and quotes treat specially. */
const alphabet = [" ", "%", "'", "/", "0", "B", "\\", "_", "a", "~"]

const generators = (seed: number, model: Model) => {
  const random = Prng.make(seed)
  const pick = <A>(all: ReadonlyArray<A>): A => all[random.below(all.length)]!
  const some = <A>(max: number, one: () => A) => Array.from({ length: random.below(max + 1) }, one)
  const unique = <A>(
    all: Array<A>,
    nameOf: (one: A) => unknown
  ) => [...new Map(all.map((a) => [nameOf(a), a])).values()]
  const key = () => [pick(alphabet), ...some(2, () => pick(alphabet))].join("").padEnd(pick([0, 0, 0, 300]), "x")
  const value = () => random.below(3) === 0 ? undefined : Uint8Array.from(some(pick([3, 90]), () => random.below(256)))
  const owned = () => random.below(3) === 0 ? pick(ownedTables) : "actors"
  const writes = (max: number, table: () => Table) =>
    unique(some(max, () => ({ table: table(), key: key(), value: value() })), (one) => `${one.table} ${one.key}`)
  const places = (max: number) => unique(some(max, () => random.below(partitions)), (one) => one)
  const epochOf = (partition: number) => Math.max(0, model.partitions[partition]!.epoch + pick([0, 0, 0, 0, 0, -1, 1]))
  const row = () =>
    random.below(8) === 0
      ? { table: pick(sharedTables), partition: 0 }
      : { table: owned(), partition: random.below(partitions) }
  return {
    pick,
    shared: () => writes(2, () => pick(sharedTables)),
    claims: () => places(1).map((one) => claim(one, epochOf(one), pick(["a", "b", "node-3"]))),
    batches: () =>
      places(4).map((one) => {
        const sequence = Math.max(0, model.partitions[one]!.sequence + pick([1, 1, 1, 5, 0, -1]))
        return batch(one, epochOf(one), sequence, ...writes(pick([0, 3, 30]), owned))
      }),
    keys: () => some(20, () => ({ ...row(), key: key() })),
    ranges: () =>
      some(3, () => ({
        ...row(),
        isReversed: pick([undefined, false, true, true]),
        after: pick(["", key()]),
        before: pick([undefined, key()]),
        limit: pick([1, 3, 50])
      }))
  }
}

const compare = (stores: ReadonlyArray<Store>, seed: number, calls: number) =>
  Effect.gen(function*() {
    const model = new Model()
    const draw = generators(seed, model)
    let store = stores[0]!
    for (let call = 0; call < calls; call++) {
      const kind = draw.pick(["coordinate", "commit", "commit", "commit", "get", "scan"])
      if (kind === "coordinate") {
        store = draw.pick(stores) // its reads now see everything
        const [writes, claims] = [draw.shared(), draw.claims()]
        const view = yield* store.coordinate(writes, claims)
        expect({ members: shown(view.members).sort(byKey), owners: view.partitions.map((p) => [p.owner, p.epoch]) })
          .toEqual(model.coordinate(writes, claims))
      } else if (kind === "commit") {
        const batches = draw.batches()
        expect(yield* store.commit(batches)).toEqual(batches.map((one) => model.commit(one)))
      } else if (kind === "get") {
        const keys = draw.keys()
        expect((yield* store.get(keys)).map(hex))
          .toEqual(keys.map(({ key, partition, table }) => model.rows.get(`${table} ${partition} ${key}`)))
      } else {
        const ranges = draw.ranges()
        const pages = yield* store.scan(ranges)
        expect(pages.length).toBe(ranges.length)
        for (const [i, { hasMore, rows }] of pages.entries()) {
          const all = model.range(ranges[i]!)
          expect(rows.length).toBeLessThanOrEqual(ranges[i]!.limit)
          expect(shown(rows)).toEqual(all.slice(0, Math.max(1, rows.length)))
          if (rows.length < all.length) expect(hasMore).toBe(true)
        }
      }
    }
    for (let partition = 0; partition < partitions; partition++) {
      const range = whole("actors", partition, 40)
      expect(shown(yield* scanAll(store, range))).toEqual(model.range(range))
      expect(shown(yield* scanAll(store, { ...range, isReversed: true }))).toEqual(model.range(range).toReversed())
    }
  })

type Law = (first: Store, last: Store, all: ReadonlyArray<Store>) => Effect.Effect<void, unknown>

const laws: Record<string, Law> = {
  "a new store has no members and no owners": (store) =>
    Effect.gen(function*() {
      expect(store.partitions).toBe(partitions)
      expect(yield* store.coordinate([], []))
        .toEqual({ members: [], partitions: Array.from({ length: partitions }, () => ({ owner: "", epoch: 0 })) })
      expect([yield* store.commit([]), yield* store.get([]), yield* store.scan([])]).toEqual([[], [], []])
      expect(yield* store.scan([whole("actors", 0)])).toEqual([{ rows: [], hasMore: false }])
    }),

  "of the claims on one epoch, one wins": (first, _, all) =>
    Effect.gen(function*() {
      const views = yield* Effect.forEach(
        ["a", "b", "c", "d"],
        (owner, i) => all[i % all.length]!.coordinate([], [claim(1, 0, owner)]),
        { concurrency: "unbounded" }
      )
      const winner = (yield* first.coordinate([], [])).partitions[1]!
      expect(winner.epoch).toBe(1)
      for (const view of views) expect(view.partitions[1]).toEqual(winner)
    }),

  "a former owner is fenced, also without writes, and the next one sees what it has written": (first, last) =>
    Effect.gen(function*() {
      yield* first.coordinate([], [claim(0, 0), claim(1, 0)])
      expect(yield* first.commit([batch(0, 1, 7, put("actors", "ann", "1"))])).toEqual(["Committed"])
      yield* last.coordinate([], [claim(0, 1, "b")])
      expect(yield* read(last, "actors", 0, "ann")).toBe("1")
      expect(yield* first.commit([batch(0, 1, 8), batch(1, 1, 1)])).toEqual(["Fenced", "Committed"])
      const late = [batch(0, 1, 8, put("actors", "ann", "2")), batch(1, 1, 1, put("actors", "bob", "2"))]
      expect(yield* first.commit(late)).toEqual(["Fenced", "Committed"])
      expect([yield* read(first, "actors", 0, "ann"), yield* read(first, "actors", 1, "bob")]).toEqual(["1", "2"])
      yield* last.commit([batch(0, 2, 1, put("actors", "ann", "3"))])
      expect(yield* read(last, "actors", 0, "ann")).toBe("3")
    }),

  "a repeated batch is confirmed, and does not undo a later one": (store) =>
    Effect.gen(function*() {
      yield* store.coordinate([], [claim(2, 0)])
      const early = batch(2, 1, 2 ** 40, put("actors", "ann", "1"), put("outbox", "1", "sent"))
      yield* store.commit([early])
      yield* store.commit([batch(2, 1, 2 ** 40 + 1, put("actors", "ann", "2"), put("outbox", "1"))])
      expect(yield* store.commit([early])).toEqual(["Committed"])
      expect([yield* read(store, "actors", 2, "ann"), yield* read(store, "outbox", 2, "1")]).toEqual(["2", undefined])
    }),

  "a commit that races with a claim is either fenced or seen by the new owner": (first, last) =>
    Effect.gen(function*() {
      yield* first.coordinate([], [claim(3, 0)])
      for (let epoch = 1; epoch <= 6; epoch++) {
        const key = `round ${epoch}`
        const write = first.commit([batch(3, epoch, 1, put("actors", key, "written"))])
        const take = Effect.andThen(last.coordinate([], [claim(3, epoch, "b")]), read(last, "actors", 3, key))
        const [[verdict], seen] = epoch % 2 === 0
          ? yield* Effect.all([write, take], { concurrency: 2 })
          : yield* Effect.map(Effect.all([take, write], { concurrency: 2 }), ([a, b]) => [b, a] as const)
        expect(seen).toBe(verdict === "Committed" ? "written" : undefined)
      }
    }),

  "keys may begin with any printable character, and values may have one byte": (store) =>
    Effect.gen(function*() {
      const keys = [" ", "#", "#1/a", "0", "}", "~", "~1/a", "~".repeat(maxKeyLength)]
      const writes = keys.map((key, i) => ({ table: "keys" as const, key, value: Uint8Array.of(255 * (i % 2)) }))
      const rows = shown(writes.map(({ key, value }) => [key, value]))
      yield* store.commit([batch(0, 0, 1, ...writes)])
      expect(shown(yield* scanAll(store, whole("keys", 0, 3)))).toEqual(rows)
      expect(shown(yield* scanAll(store, { ...whole("keys", 0), after: "#", before: "~" }))).toEqual(rows.slice(2, 5))
      expect(shown(yield* scanAll(store, { ...whole("keys", 0), after: "~" }))).toEqual(rows.slice(6))
      expect((yield* store.get(keys.map((key) => ({ table: "keys", partition: 0, key })))).map(hex))
        .toEqual(rows.map(([, value]) => value))
    }),

  "any printable text is a key and a bound, in both directions of one scan": (store) =>
    Effect.gen(function*() {
      const short = [" ", "  ", "\"", "$1", "$$", "'", "'; --", "NULL", "\\", "\\\"", "\\'", "a", "a ", "a  ", "a,b"]
      const long = [" ", "\\", "~"].map((last) => "~~".padEnd(maxKeyLength, last))
      const keys = [...short, "{", "{\"a\"}", "{}", "}", "~", "~~", "~~ ", ...long]
      const ranges = ["", ...keys].flatMap((key) => [{ after: key }, { before: key }, { after: "a ", before: key }])
        .flatMap((bounds) => [true, false].map((isReversed) => ({ ...whole("actors", 1, 1), ...bounds, isReversed })))
      const model = new Model()
      yield* store.commit([0, 2].map((partition) => batch(partition, 0, 1, put("actors", "neighbour", "0"))))
      for (const round of [1, 2, 3]) {
        const writes = keys.map((key, i) => put("actors", key, i % round === 0 ? `${round}` : undefined))
        model.write(1, writes)
        yield* store.commit([batch(1, 0, round, ...writes)])
        expect((yield* store.scan(ranges)).map(({ hasMore, rows }) => [shown(rows), hasMore]))
          .toEqual(ranges.map((range) => model.range(range)).map((all) => [all.slice(0, 1), all.length > 1]))
      }
    }),

  "the longest key, an empty value and commits of the largest size are stored whole": (store) =>
    Effect.gen(function*() {
      yield* store.coordinate([], [claim(0, 0)])
      const keys = ["1", "2", "3"].map((digit) => digit.repeat(maxKeyLength))
      const value = new Uint8Array(store.maxCommitBytes - maxKeyLength - 2 * overheadBytes)
      for (let i = 0; i < value.length; i += 7) value[i] = i
      for (const [i, key] of keys.entries()) {
        expect(yield* store.commit([batch(0, 1, i + 1, { table: "actors", key, value })])).toEqual(["Committed"])
      }
      const isWhole = (found: Uint8Array | undefined) => found !== undefined && Buffer.compare(found, value) === 0
      const found = yield* store.get(keys.map((key) => ({ table: "actors", partition: 0, key })))
      expect(found.map(isWhole)).toEqual([true, true, true])
      const rows = yield* scanAll(store, whole("actors", 0))
      expect(rows.map(([key, one]) => [key, isWhole(one)])).toEqual(keys.map((key) => [key, true]))
      const reversed = yield* scanAll(store, { ...whole("actors", 0), isReversed: true })
      expect(reversed.map(([key, one]) => [key, isWhole(one)])).toEqual(keys.toReversed().map((key) => [key, true]))
      const pages = yield* store.scan(["", keys[0]!, keys[1]!].map((after) => ({ ...whole("actors", 0), after })))
      expect(pages.map(({ rows }) => rows[0]![0])).toEqual(keys)
      yield* store.commit([batch(0, 1, 9, put("keys", "empty", ""))])
      expect(yield* read(store, "keys", 0, "empty")).toBe("")
    })
}

const everyClaim = [0, 1, 2, 3].map((partition) => claim(partition, 0))

const valuesOf = (store: Store, key: string) => Effect.forEach([0, 1, 2, 3], (one) => read(store, "actors", one, key))

const foreignLaws: Record<string, Law> = {
  "foreign writes take effect with their batch, once, and change no other sequence number": (store, other) =>
    Effect.gen(function*() {
      const set = (value?: string) => put("actors", "k", value)
      const first = carrying(
        batch(0, 1, 7),
        part(1, 1, set("b")),
        part(0, 1, set("a")),
        part(2, 1),
        part(1, 1, put("keys", "k", "key"))
      )
      expect(yield* store.commit([first, batch(2, 1, 1, set("c"))])).toEqual(["Committed", "Committed"])
      expect([yield* valuesOf(store, "k"), yield* read(store, "keys", 1, "k")]).toEqual([
        ["a", "b", "c", undefined],
        "key"
      ])
      yield* other.commit([carrying(batch(1, 1, 1, set("later")), part(2, 1, set()))])
      yield* other.coordinate([], [claim(2, 1)])
      expect(yield* store.commit([first])).toEqual(["Committed"])
      expect(yield* valuesOf(store, "k")).toEqual(["a", "later", undefined, undefined])
    }),

  "a foreign epoch that has ended fences its whole batch, and no other one": (store) =>
    Effect.gen(function*() {
      yield* store.coordinate([], [claim(3, 1)])
      const [no, yes] = [put("actors", "no", "x"), put("actors", "yes", "x")]
      expect(
        yield* store.commit([
          carrying(batch(0, 1, 1, no), part(1, 1, no), part(3, 2, no), part(3, 1)),
          carrying(batch(1, 1, 1, yes), part(0, 1, yes), part(3, 2, yes)),
          carrying(batch(2, 0, 1), part(2, 1, no))
        ])
      ).toEqual(["Fenced", "Committed", "Fenced"])
      expect(yield* valuesOf(store, "no")).toEqual([undefined, undefined, undefined, undefined])
      expect(yield* valuesOf(store, "yes")).toEqual(["x", "x", undefined, "x"])
      expect(yield* store.commit([carrying(batch(0, 1, 5), part(3, 2)), carrying(batch(1, 1, 1), part(3, 1))]))
        .toEqual(["Committed", "Fenced"])
      yield* store.commit([batch(0, 1, 1, no)])
      expect(yield* read(store, "actors", 0, "no")).toBe("x")
    }),

  "after a claim, the outcome of a concurrent foreign write is final": (store, other) =>
    Effect.gen(function*() {
      for (let epoch = 1; epoch <= 12; epoch++) {
        const [[verdict], found] = yield* Effect.all([
          store.commit([carrying(batch(0, 1, epoch), part(1, epoch, put("actors", `${epoch}`, "x")))]),
          Effect.flatMap(other.coordinate([], [claim(1, epoch)]), () => read(other, "actors", 1, `${epoch}`))
        ], { concurrency: 2 })
        expect(found).toBe(verdict === "Committed" ? "x" : undefined)
      }
    }),

  "after any commit or round, a node reads what the others had committed before": (store, other) =>
    Effect.gen(function*() {
      const calls = [
        () => other.commit([]),
        () => other.commit([batch(1, 1, 1)]),
        () => other.commit([batch(1, 1, 1, put("keys", "k", "x"))]),
        () => other.commit([batch(1, 0, 2, put("keys", "k", "x"))]),
        () => other.coordinate([], [])
      ]
      for (const [i, call] of calls.entries()) {
        yield* store.commit([carrying(batch(0, 1, i + 1), part(1, 1, put("actors", "k", `${i}`)))])
        yield* call()
        expect(yield* read(other, "actors", 1, "k")).toBe(`${i}`)
      }
    }),

  "foreign writes are checked, and count for the size of a call": (store) =>
    Effect.gen(function*() {
      const sized = (more: number) =>
        put("actors", "k", "x".repeat(store.maxCommitBytes - 3 * overheadBytes - 1 + more))
      for (const bad of [part(4, 1), part(1, -1), part(1, 1, put("members", "k")), part(1, 1, sized(1))]) {
        expect((yield* Effect.flip(store.commit([carrying(batch(0, 1, 1), bad)])))._tag).toBe("ActorStoreError")
      }
      expect(yield* store.commit([carrying(batch(0, 1, 1), part(1, 1, sized(0)))])).toEqual(["Committed"])
    })
}

/** Declares the tests. Call it inside of a `describe`. */
export const conformance = (
  { calls = 150, open, run = Effect.runPromise, seeds = 2, takesForeignWrites = true }: Subject
): void => {
  const test = (name: string, law: Law) =>
    it(name, async () => {
      await run(Effect.scoped(Effect.flatMap(open(partitions), (all) => law(all[0]!, all.at(-1)!, all))))
    })
  for (const [name, law] of Object.entries(laws)) test(name, law)
  for (const [name, law] of Object.entries(takesForeignWrites ? foreignLaws : {})) {
    test(name, (first, last, all) =>
      Effect.gen(function*() {
        yield* first.coordinate([], everyClaim)
        expect(first.takesForeignWrites?.()).toBe(true)
        yield* law(first, last, all)
      }))
  }
  for (const seed of seedsTo(seeds)) {
    test(`answers as the model does, seed ${seed}`, (_, __, all) => compare(all, seed, calls))
  }
}

/** Declares the test of a store that is full at 40 kB. */
export const fullness = (open: Effect.Effect<Store, unknown, Scope.Scope>, run: Subject["run"] = Effect.runPromise) =>
  it("a full store refuses only batches that make it grow, and says what fills it", async () => {
    await run(Effect.scoped(Effect.gen(function*() {
      const store = yield* open
      yield* store.coordinate([], [claim(0, 0), claim(1, 0), claim(2, 0)])
      const [long, longer] = ["x".repeat(2_000), "x".repeat(10_000)]
      const adding = (sequence: number) => batch(0, 1, sequence, put("actors", `id ${sequence}`, long))
      let next = 1
      expect(yield* store.usage!).toEqual({ bytes: expect.any(Number), maxBytes: 40_000, isFull: false, tables: {} })
      while (next < 60 && (yield* store.commit([adding(next)]))[0] === "Committed") next++
      expect(next > 10 && next < 60).toBe(true)
      expect(yield* read(store, "actors", 0, `id ${next}`)).toBeUndefined()
      const full = (yield* store.usage!)!
      expect([full.isFull, full.bytes > 37_000, Object.keys(full.tables)]).toEqual([true, true, ["actors"]])
      expect(full.tables.actors! / (2_000 * (next - 1))).toBeCloseTo(1, 1)
      const exempt = batch(1, 1, 1, put("answers", "1", longer), put("counters", "1", long))
      const fenced = batch(2, 0, 1, put("actors", "late", long))
      expect(yield* store.commit([adding(next), exempt, fenced])).toEqual(["Full", "Committed", "Fenced"])
      expect(yield* store.commit([adding(next - 1)])).toEqual(["Committed"])
      expect((yield* store.coordinate([put("members", "b", long)], [claim(2, 1, "b")])).members.length).toBe(1)
      const move = batch(0, 1, next++, put("actors", "id 1"), put("outbox", "id 1", long))
      expect(yield* store.commit([move])).toEqual(["Committed"])
      const same = batch(0, 1, next++, put("actors", "id 2", long.toUpperCase()), put("actors", "absent"))
      const renamed = batch(1, 1, 2, put("answers", "2", "x"), put("counters", "2", "x"), put("keys", "absent"))
      expect(yield* store.commit([same, batch(2, 2, 1, put("keys", "k", "x")), renamed]))
        .toEqual(["Committed", "Full", "Committed"])
      const growing = carrying(batch(1, 1, 3), part(2, 2, put("actors", "id 3", long)))
      expect(yield* store.commit([growing])).toEqual(["Full"])
      expect(yield* store.commit([carrying(growing, ...growing.foreign, part(0, 1, put("actors", "id 3")))]))
        .toEqual(["Committed"])
      const deletions = Array.from({ length: next }, (_, i) => put("actors", `id ${i}`))
      expect(yield* store.commit([batch(0, 1, next, ...deletions)])).toEqual(["Committed"])
      expect((yield* store.usage!)?.isFull).toBe(false)
      expect(yield* store.commit([adding(next + 1)])).toEqual(["Committed"])
    })))
  })
