/** A replica freezes its state, so a command that changes it in place fails at each replica alike. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Hash, HashMap, Option, Schema, SchemaTransformation } from "effect"
import { runInThisContext } from "node:vm"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import { Batch } from "synod/services/consensus/internal/replica/batch"
import { batched } from "synod/services/consensus/internal/replica/batchMachine"
import { machine } from "synod/services/ReplicatedStateMachine"
import { foundation } from "../../foundations.js"
import { going, quiet } from "../../support.js"

const { Int } = Schema

class Item extends Schema.Class<Item>("Item")({ price: Int }) {}
const State = Schema.Struct({
  list: Schema.mutable(Schema.Array(Int)),
  map: Schema.ReadonlyMap(Int, Int).annotate({ identifier: "ReadonlyMapFromSelf" }),
  set: Schema.ReadonlySet(Int).annotate({ identifier: "ReadonlySetFromSelf" }),
  date: Schema.Date.annotate({ identifier: "DateFromSelf" }),
  option: Schema.Option(Schema.Struct({ n: Int })).annotate({ identifier: "OptionFromSelf" }),
  items: Schema.HashMap(Int, Item).annotate({ identifier: "HashMapFromSelf" })
})
type State = typeof State.Type
const stateOf = (n: number): State => ({
  list: [n],
  map: new Map([[n, n]]),
  set: new Set([n]),
  date: new Date(n),
  option: Option.some({ n }),
  items: HashMap.make([0, new Item({ price: n })])
})
const itemOf = ({ items }: State) => [...items][0]![1]
const changes: ReadonlyArray<(state: State) => unknown> = [
  (whole) => Object.assign(whole, { list: [] }),
  ({ list }) => list.push(7),
  ({ map }) => map.set(7, 7),
  ({ set }) => set.clear(),
  ({ date }) => date.setTime(7),
  ({ option }) => Object.assign(Option.getOrThrow(option), { n: 7 }),
  (whole) => Object.assign(itemOf(whole), { price: 7 })
]

/** A command is the index of a change in place, or the number for a new state. */
const shop = () =>
  machine("Shop", {
    command: Int,
    result: Schema.Void,
    state: State,
    initial: stateOf(0),
    apply: (state, n) => {
      changes[n]?.(state)
      return [n < changes.length ? state : stateOf(n), undefined]
    }
  })

const failureOf = <A, E>(proposal: Effect.Effect<A, E>) => Effect.map(Effect.exit(proposal), String)

it.effect("a change in place fails its command: of the initial state, of a new one, and of one from a snapshot", () =>
  going(quiet(Effect.gen(function*() {
    const { start } = yield* foundation("Raft", ["a"])
    let replica = yield* start("a", shop())
    for (const step of ["initial", "command", "snapshot"]) {
      if (step === "command") yield* replica.propose(100)
      if (step === "snapshot") replica = yield* start("a", shop())
      for (const n of changes.keys()) {
        expect(yield* failureOf(replica.propose(n)), `${step} ${n}`).toContain("ApplyFailed")
      }
      const [state, expected] = [yield* replica.read((whole) => whole), stateOf(step === "initial" ? 0 : 100)]
      expect(Schema.toEquivalence(State)(state, expected)).toBe(true)
      expect(Hash.hash(itemOf(state))).toBe(Hash.hash(itemOf(expected)))
    }
  }))))

it.effect("so does a change of a value that is read from a page later", () =>
  going(quiet(Effect.gen(function*() {
    const keys = Array.from({ length: 3_000 }, (_, i) => i)
    const valueOf = (i: number) => ({ list: [i], note: "x".repeat(i === 1 ? 20_000 : 50) })
    const lists = () =>
      machine("lists", {
        command: Int,
        result: Schema.Void,
        state: Codec.persistentMap(Codec.fromSchema(Schema.Struct({ list: State.fields.list, note: Schema.String }))),
        initial: PersistentMap.empty<ReturnType<typeof valueOf>>(),
        apply: (all, i) => {
          all.get(`${i}`)?.list.push(7)
          return [i < 0 ? PersistentMap.from(keys.map((key) => [`${key}`, valueOf(key)])) : all, undefined]
        }
      })
    const { start } = yield* foundation("Raft", ["a"], { pagedImageBytes: 256 })
    yield* (yield* start("a", lists())).propose(-1)
    const replica = yield* start("a", lists())
    for (const i of [0, 1, 2, 1_500, 2_999]) expect(yield* failureOf(replica.propose(i))).toContain("ApplyFailed")
  }))))

/** Runs commands under the checks of this release, and returns the last state with the number of executed commands. */
const afterCommands = (state, initial, apply, commands: ReadonlyArray<number>) => {
  const replica = batched(machine("m", { command: Int, result: Schema.Void, state, initial, apply }))
  return commands.reduce(
    (before, n) => replica.apply(before, new Batch([n], new Uint8Array(1), () => [n]), 1, {}, 3 * 2 ** 44).state,
    replica.initial
  )
}

describe("code that is not in strict mode, whose writes to a frozen object do not throw", () => {
  const sloppy = (body: string) => runInThisContext(`(state, n) => { ${body} }`)
  const Totals = Schema.Struct({
    sum: Int,
    byName: Schema.Record(Schema.String, Int),
    map: Schema.ReadonlyMap(Int, Schema.Struct({ n: Int })).annotate({ identifier: "ReadonlyMapFromSelf" })
  })
  const after = (body: string) =>
    afterCommands(Totals, { sum: 0, byName: { old: 1 }, map: new Map([[0, { n: 0 }]]) }, sloppy(body), [1, 2])

  it.each([
    "state.sum += n; return [state]",
    "const next = { ...state, sum: n }; next.byName.fresh = n; return [next]",
    "delete state.byName.old; return [state]",
    "state.map.get(0).n = n; return [state]",
    "state.map.forEach((one) => one.n = n); return [state]",
    "for (const [, one] of state.map) one.n = n; return [state]"
  ])("fails for %s", (body) => expect(after(body).revision).toBe(0))

  it("may change its own copies", () => {
    const body =
      "const next = { ...state, map: new Map(state.map) }; next.sum += n; next.map.set(n, { n }); return [next]"
    expect(after(body)).toMatchObject({ revision: 2, state: { sum: 3, map: { size: 3 } } })
  })
})

it("a write to a byte array of the state fails its command, and one to a copy does not", () => {
  const Bytes = Schema.Uint8Array
  const { revision, state } = afterCommands(
    Schema.Struct({
      bits: Bytes,
      files: Schema.ReadonlyMap(Int, Bytes).annotate({ identifier: "ReadonlyMapFromSelf" })
    }),
    { bits: new Uint8Array(2), files: new Map([[0, new Uint8Array(1)]]) },
    (before, n) => {
      if (n === 1) before.bits[0] = 1
      if (n === 2) new DataView(before.files.get(0).buffer).setUint8(0, 1)
      return [n < 3 ? before : { ...before, bits: before.bits.with(1, n) }, undefined]
    },
    [1, 2, 3, 1]
  )
  expect([revision, [...state.bits], [...state.files.get(0)]]).toEqual([1, [0, 3], [0]])
})

it("so does a write to a byte array by a method of a Schema.Class", () => {
  class Flags extends Schema.Class<Flags>("Flags")({ bits: Schema.Uint8Array }) {
    raise() {
      this.bits[0]++
    }
  }
  const initial = new Flags({ bits: new Uint8Array(1) })
  const { revision, state } = afterCommands(Flags, initial, (flags) => [flags, flags.raise()], [1])
  expect([revision, state.bits[0]]).toEqual([0, 0])
})

describe("an instance of a class that is no Schema.Class", () => {
  class Tally {
    #count: number
    cache: string | undefined
    constructor(count: number) {
      this.#count = count
    }
    get count() {
      return this.#count
    }
    add() {
      this.#count++
    }
    plus(n: number) {
      this.cache ??= `${this.#count}`
      return new Tally(this.#count + n)
    }
  }
  const OfTally = Int.pipe(Schema.decodeTo(
    Schema.instanceOf(Tally),
    SchemaTransformation.transform({
      decode: (count) => new Tally(count),
      encode: ({ count }) => count
    })
  ))
  const places = {
    "the state": [OfTally, (one) => one, (state) => state],
    "a field": [Schema.Struct({ one: OfTally }), (one) => ({ one }), (state) => state.one],
    "a value of a map": [
      Codec.persistentMap(Codec.fromSchema(OfTally)),
      (one) => PersistentMap.from([["one", one]]),
      (state) => state.get("one")
    ]
  } as const

  it.each(Object.entries(places))(
    "as %s may fill its caches, and any other change fails",
    (_, [state, wrap, unwrap]) => {
      const apply = (before, n: number) => {
        if (n < 10) unwrap(before).add()
        if (n === 2) throw new Error("refused")
        return [n < 10 ? before : wrap(unwrap(before).plus(n)), undefined]
      }
      const after = afterCommands(state, wrap(new Tally(0)), apply, [1, 2, 10, 1, 2, 20])
      expect([after.revision, unwrap(after.state).count]).toEqual([2, 30])
    }
  )
})

describe.each([0, 1, 2, 4, 5, 6])("a stored batch of kind %i that changes the state in place", (kind) => {
  const run = (replica: ReturnType<typeof batched<State, number, void>>, before, n: number, of: number) =>
    replica.apply(before, new Batch([n], new Uint8Array(1), () => [n]), 1, {}, of * 2 ** 44).state

  it("has its effect again, and the state is frozen afterwards", () => {
    const replica = batched(shop())
    const replayed = run(replica, run(replica, replica.initial, 100, kind), 1, kind)
    expect([replayed.revision, replayed.state.list]).toEqual([2, [100, 7]])
    expect(run(replica, replayed, 1, 3).revision).toBe(2)
  })

  it("stops a replica whose process has frozen the state", () => {
    const replica = batched(shop())
    run(replica, replica.initial, 100, 3)
    expect(() => run(replica, replica.initial, 1, kind)).toThrow(/changes the state in place.*Restart the process/)
  })
})
