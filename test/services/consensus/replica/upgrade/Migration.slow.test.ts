/** A migration runs once, at one position of the log, and nothing that was acknowledged is lost. */
import { assert, describe, expect, it } from "@effect/vitest"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Choice from "synod/core/Choice"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import * as MachineChange from "synod/services/MachineChange"
import { machine } from "synod/services/ReplicatedStateMachine"
import { isSoak } from "../../../../scale.js"
import { foundation } from "../../../foundations.js"
import { going, id, quiet } from "../../../support.js"

const { Int } = Schema
const abc = ["a", "b", "c"]

const euros = machine("account", {
  command: Int,
  result: Int,
  state: Int,
  initial: 0,
  apply: (sum, by) => [sum + by, sum + by]
})

/** It has the same Schemas, so only the position of the migration keeps the replicas equal. */
const inCents = (state = (sum: number) => 100 * sum) =>
  machine("account", {
    command: Int,
    result: Int,
    state: Int,
    initial: 0,
    version: 2,
    migration: { from: euros, state },
    apply: (cents, by) => [cents + 100 * by, cents / 100 + by]
  })

const big = machine("account", {
  command: Schema.BigIntFromString,
  result: Schema.BigIntFromString,
  state: Schema.BigIntFromString,
  initial: 0n,
  version: 2,
  migration: { from: euros, state: BigInt, command: BigInt, result: BigInt },
  apply: (sum, by) => [sum + by, sum + by]
})

/** For each edit: both Schemas of a value, how to make one from a number, and the conversion. */
const edits: Record<string, readonly [Schema.Codec<unknown, unknown>, Schema.Codec<unknown, unknown>, Fn, Fn]> = {
  "Int to BigInt": [Int, Schema.BigIntFromString, (n) => n, BigInt],
  "Date to DateTimeUtc": [Schema.Date, Schema.DateTimeUtc, (n) => new Date(n), DateTime.fromDateUnsafe],
  "optional to Option": [
    Schema.Struct({ n: Schema.optional(Int) }),
    Schema.Struct({ n: Schema.Option(Int) }),
    (n) => n % 2 === 0 ? {} : { n },
    ({ n }) => ({ n: Option.fromNullishOr(n) })
  ],
  "a field is split": [
    Schema.Struct({ name: Schema.String }),
    Schema.Struct({ first: Schema.String, last: Schema.String }),
    (n) => ({ name: `a${n} b${n}` }),
    ({ name }) => ({ first: name.split(" ")[0], last: name.split(" ")[1] })
  ]
}
// oxlint-disable-next-line typescript/no-explicit-any -- the edits have different types
type Fn = (value: any) => unknown

/** The releases before an edit, with its migration, and without it again. A command sets 20 keys. */
const releasesOf = ([before, after, make, convert]: typeof edits[string]) => {
  const definition = (values: Schema.Codec<unknown, unknown>, of: Fn) => ({
    command: Int,
    result: Int,
    state: Codec.persistentMap(Codec.fromSchema<unknown, unknown>(values)),
    initial: PersistentMap.empty<unknown>(),
    apply: (map: PersistentMap<unknown>, n: number) => {
      for (let i = 0; i < 20; i++) map = map.set(`key ${20 * n + i}`, of(20 * n + i))
      return [map, map.size] as const
    }
  })
  const from = machine("map", definition(before, make))
  const later = { ...definition(after, (n) => convert(make(n))), version: 2 }
  const state = (map: PersistentMap<unknown>) => PersistentMap.from([...map].map(([key, one]) => [key, convert(one)]))
  return {
    from,
    migrating: machine("map", { ...later, migration: { from, state } }),
    plain: machine("map", { ...later, minVersion: 2 }),
    valueOf: (n: number) => convert(make(n))
  }
}

const kinds = ["Raft", "Multi-Paxos", "a shared log"] as const

describe.each(kinds.filter((kind) => isSoak || kind !== "Multi-Paxos"))("a migration on %s", (kind) => {
  // the kinds share the edits, and a soak runs every pair
  const cases = Object.keys(edits).map((name, seed) => ({ name, seed }))
  it.effect.each(cases.filter(({ seed }) => isSoak || kinds[seed] === kind))(
    "keeps every value through a rolling upgrade with crashes: $name",
    ({ name, seed }) =>
      quiet(going(
        Effect.gen(function*() {
          const choice = Choice.random(seed + kind.length)
          const { from, migrating, plain, valueOf } = releasesOf(edits[name]!)
          const options = { snapshotEvery: 3, pagedImageBytes: seed % 2 === 0 ? 256 : Infinity, timeout: 60_000 }
          const { crash, start } = yield* foundation(kind, abc, options)
          const replicas = yield* Effect.forEach(abc, (node) => start(node, from))
          let count = 0
          const work = Effect.gen(function*() {
            const at = replicas[choice.below(3, "node")]!
            assert.strictEqual(yield* at.propose(count++), 20 * count)
          })
          for (const release of [migrating, plain]) {
            for (const [i, node] of abc.entries()) {
              yield* Effect.repeat(work, { times: 1 })
              if (Choice.chance(choice, "crash")) yield* crash(node)
              replicas[i] = yield* start(node, release)
              const last = 20 * count - 1
              const found = yield* replicas[i].read((map) => [map.size, map.get("key 3"), map.get(`key ${last}`)])
              assert.deepStrictEqual(found, [20 * count, valueOf(3), valueOf(last)])
            }
            yield* Effect.sleep("3 seconds")
            for (const replica of replicas) assert.strictEqual((yield* replica.status).version, 2)
          }
        }),
        50
      ))
  )

  it.effect("runs at the same position at every member, and a new member gets its result", () =>
    quiet(going(
      Effect.gen(function*() {
        const { start } = yield* foundation(kind, abc)
        const replicas = yield* Effect.forEach(abc, (node) => start(node, euros))
        let sum = 0
        for (const [i, node] of abc.entries()) {
          replicas[i] = yield* start(node, inCents())
          for (const replica of replicas) assert.strictEqual(yield* replica.propose(1), ++sum)
        }
        yield* Effect.sleep("12 seconds") // the replicas compare their states
        const d = yield* start("d", inCents())
        if (kind !== "a shared log") yield* replicas[0]!.changeMembership([{ _tag: "AddLearner", id: id("d") }])
        for (const replica of [...replicas, d]) assert.strictEqual(yield* replica.read((cents) => cents), 900)
      }),
      50
    )))

  it.effect("runs once, also if the node crashes right after it", () =>
    quiet(going(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      yield* (yield* start("a", euros)).propose(7)
      let runs = 0
      for (let round = 0; round < 2; round++) {
        const a = yield* start("a", inCents((sum) => (runs++, 100 * sum)))
        assert.strictEqual(yield* a.read((cents) => cents), 700)
        yield* Effect.sleep(100)
        yield* crash("a")
      }
      assert.strictEqual(runs, 1)
    }))))

  it.effect("converts commands and results too, also those that a crash has left in the log", () =>
    quiet(going(Effect.gen(function*() {
      const { crash, start } = yield* foundation(kind, ["a"])
      yield* (yield* start("a", euros)).propose(7)
      yield* crash("a")
      assert.strictEqual(yield* (yield* start("a", big)).propose(2n ** 70n), 2n ** 70n + 7n)
    }))))

  it.effect("that fails leaves the earlier version in force, and says why", () =>
    quiet(going(Effect.gen(function*() {
      const { start } = yield* foundation(kind, ["a"])
      yield* (yield* start("a", euros)).propose(7)
      const a = yield* start("a", inCents((sum) => sum % 2 === 0 ? 100 * sum : 0.5))
      assert.strictEqual(yield* a.propose(0), 7)
      expect((yield* a.status).versionChange?.problem).toMatch(/version 1 stays in force: .*state: /)
      assert.strictEqual(yield* a.propose(1), 8)
      yield* Effect.sleep("6 seconds")
      assert.strictEqual((yield* a.status).version, 2)
      assert.strictEqual(yield* a.read((cents) => cents), 800)
    }))))

  it.effect("is named by a refusal, and lets the field that was added last be removed", () =>
    quiet(going(Effect.gen(function*() {
      const { start, stop } = yield* foundation(kind, ["a"])
      const common = { command: Int, result: Schema.Void, initial: { sum: 0 } }
      const plain = {
        ...common,
        state: Schema.Struct({ sum: Int }),
        apply: ({ sum }: { sum: number }, by: number) => [{ sum: sum + by }, undefined] as const
      }
      const noted = machine("notes", {
        ...common,
        state: Schema.Struct({ sum: Int, note: Schema.optional(Int) }),
        apply: ({ sum }, by) => [{ sum: sum + by, note: by }, undefined]
      })
      yield* (yield* start("a", machine("notes", plain))).propose(1)
      yield* (yield* start("a", noted)).propose(2)
      yield* stop("a")
      const refusal = yield* Effect.matchEffect(start("a", machine("notes", plain)), {
        onFailure: (error) => Effect.succeed(String(error)),
        onSuccess: (a) => Effect.map(Effect.delay(a.status, 500), ({ problem }) => problem)
      })
      assert.include(refusal, "`migration`")
      const migration = { from: noted, state: ({ sum }: { sum: number }) => ({ sum }) }
      const a = yield* start("a", machine("notes", { ...plain, version: 2, migration }))
      assert.deepStrictEqual(yield* a.read((state) => state), { sum: 3 })
    }))))
})

describe("migrations", () => {
  const thousandths = machine("account", {
    command: Int,
    result: Int,
    state: Schema.Struct({ thousandths: Int }),
    initial: { thousandths: 5 },
    version: 3,
    migration: { from: inCents(), state: (cents) => ({ thousandths: 10 * cents }) },
    apply: (state) => [state, 0]
  })

  it.effect("run one after the other, and a new cluster begins with the latest initial state", () =>
    quiet(going(Effect.gen(function*() {
      const [old, fresh] = [yield* foundation("Raft", ["a"]), yield* foundation("Raft", ["a"])]
      yield* (yield* old.start("a", euros)).propose(7)
      assert.strictEqual(yield* (yield* old.start("a", thousandths)).read((state) => state.thousandths), 7_000)
      assert.strictEqual(yield* (yield* fresh.start("a", thousandths)).read((state) => state.thousandths), 5)
    }))))

  it.effect("cannot be dropped before they have run", () =>
    quiet(going(Effect.gen(function*() {
      const { start } = yield* foundation("Raft", abc)
      const [a] = yield* Effect.forEach(abc, (node) => start(node, euros))
      yield* a!.propose(7)
      yield* start("a", inCents())
      const refused = yield* Effect.flip(start("a", { ...inCents(), migration: undefined }))
      assert.include(String(refused), "the migration to version 2 has not run on these data")
      assert.strictEqual(yield* (yield* start("a", euros)).read((sum) => sum), 7)
    }))))

  it.effect("refuse a command of the new type until every member has them", () =>
    quiet(going(Effect.gen(function*() {
      const { start } = yield* foundation("Raft", abc)
      yield* Effect.forEach(abc, (node) => start(node, euros))
      const refused = yield* Effect.flip((yield* start("a", big)).propose(1n, { timeout: 2_000 }))
      expect(refused).toMatchObject({ reason: "Unsupported", nodes: ["b", "c"] })
    }))))

  it.effect("convert no command twice if a later release widens the new Schema", () =>
    quiet(going(Effect.gen(function*() {
      const Cents = Int.pipe(Schema.brand("Cents"))
      const release = (command: Schema.Codec<unknown, unknown>) =>
        machine("account", {
          command,
          result: Int,
          state: Int,
          initial: 0,
          version: 2,
          migration: { from: euros, state: (sum) => 100 * sum, command: (by) => 100 * by },
          apply: (cents, by) => [cents + by, cents + by]
        })
      const { crash, start } = yield* foundation("Raft", ["a"])
      yield* (yield* start("a", euros)).propose(1)
      yield* crash("a")
      assert.strictEqual(yield* (yield* start("a", release(Cents))).propose(5), 105)
      yield* crash("a")
      assert.strictEqual(yield* (yield* start("a", release(Schema.NullOr(Cents)))).read((cents) => cents), 105)
    }))))

  it.effect("keep a waiting command as it was proposed", () =>
    quiet(going(Effect.gen(function*() {
      const sum = { command: Schema.Array(Int), result: Int, state: Int, initial: 0 }
      const apply = (total: number, [by = 0]: ReadonlyArray<number>) => [total + by, total + by] as const
      const migration = { from: machine("sum", { ...sum, apply }), state: Number }
      const a = yield* (yield* foundation("Raft", ["a"])).start(
        "a",
        machine("sum", { ...sum, apply, version: 2, migration })
      )
      const result = yield* Effect.callback<number, unknown>((resume) => {
        const command = [1]
        a.unsafePropose(command, resume)
        command[0] = 99
      })
      assert.strictEqual(result, 1)
    }))))

  it.effect("may change their argument, and keep a value that broke a filter", () =>
    quiet(going(
      Effect.gen(function*() {
        const common = {
          command: Int,
          result: Schema.Void,
          state: Schema.mutable(Schema.Array(Schema.Number.check(Schema.isGreaterThanOrEqualTo(0))))
        }
        const apply = (all: Array<number>, one: number): [Array<number>, undefined] => [[...all, one], undefined]
        const from = machine("prices", { ...common, initial: [-7], apply })
        const state = (all: Array<number>) => all.fill(100 * all[0]!)
        const { start } = yield* foundation("Raft", abc)
        const [a] = yield* Effect.forEach(abc, (node) => start(node, from))
        yield* a!.propose(2)
        const next = machine("prices", { ...common, initial: [], apply, version: 2, migration: { from, state } })
        const replicas = yield* Effect.forEach(abc, (node) => Effect.tap(start(node, next), (one) => one.read(() => 0)))
        yield* replicas[0]!.propose(1)
        for (const one of replicas) assert.deepStrictEqual(yield* one.read((all) => all), [-700, -700, 1])
      }),
      50
    )))

  it.effect("that fail make reads unavailable", () =>
    quiet(going(Effect.gen(function*() {
      const { start } = yield* foundation("Raft", ["a"])
      yield* (yield* start("a", euros)).propose(7)
      const refused = yield* Effect.flip((yield* start("a", inCents(() => 0.5))).read((cents) => cents))
      assert.include(refused.message, "fails for the present state")
    }))))

  it.effect("are not skipped by a leader that lacks them", () =>
    quiet(going(
      Effect.gen(function*() {
        const { start } = yield* foundation("Raft", abc)
        const [, , old] = yield* Effect.forEach(abc, (node) => start(node, euros))
        yield* old!.propose(7)
        const c = yield* start("c", { ...inCents(), migration: undefined })
        yield* start("a", inCents())
        yield* c.transferLeadership({ to: id("c") })
        const b = yield* start("b", inCents())
        yield* Effect.sleep("3 seconds")
        assert.include((yield* c.status).versionChange?.problem, "have different migrations")
        yield* start("c", inCents())
        yield* Effect.sleep("7 seconds")
        assert.strictEqual((yield* b.status).version, 2)
        assert.strictEqual(yield* b.read((cents) => cents), 700)
      }),
      50
    )))

  it.effect("are refused over PBFT, with the way that it has instead", () =>
    Effect.gen(function*() {
      const { start } = yield* foundation("PBFT", ["a"])
      assert.include(String(yield* Effect.flip(start("a", big))), "begin a new cluster")
    }))

  it("are refused where they are defined if they could lose a meaning", () => {
    const same = { command: Int, result: Int, state: Int, initial: 0, apply: euros.apply }
    const migration = { from: euros, state: Number }
    expect(() => machine("account", { ...same, migration })).toThrow("needs `version: 2`")
    expect(() => machine("account", { ...same, version: 2, migration: { ...migration, command: Number } }))
      .toThrow("a brand")
    expect(() => machine("account", { ...same, version: 2, result: Schema.Natural, migration }))
      .toThrow("needs a function `result`")
  })

  it("change the verdict of a check", () => {
    const { from, migrating, plain } = releasesOf(edits["Int to BigInt"]!)
    const stored = (release: typeof from) => JSON.stringify(MachineChange.describe(release))
    expect(MachineChange.check(from, plain)).toMatchObject({
      _tag: "Unsafe",
      differences: [{ path: "minVersion" }, { message: expect.stringContaining("`migration`") }]
    })
    assert.strictEqual(MachineChange.check(stored(from), stored(migrating))._tag, "Rolling")
    assert.strictEqual(MachineChange.check(stored(migrating), plain)._tag, "Rolling")
    assert.strictEqual(MachineChange.check(euros, big)._tag, "Stop")
    assert.strictEqual(MachineChange.check(euros, thousandths)._tag, "Rolling")
  })
})
