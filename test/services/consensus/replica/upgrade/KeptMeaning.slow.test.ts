/** A changed program keeps the meaning of each value of its state, or does not start. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Choice from "synod/core/Choice"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import * as MachineChange from "synod/services/MachineChange"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { expected, meaningEdit, plain } from "../../../../network/codec/meaningEdits.js"
import { inSoak } from "../../../../scale.js"
import { going, quiet } from "../../../support.js"
import { cluster, memory, names } from "./upgrades.js"

const { Int } = Schema

type Values = Codec.Codec<unknown>
type State = PersistentMap<unknown>
type Machine = ReplicatedStateMachine.Machine<State, number, number>
type Replica = ReplicatedStateMachine.Replica<State, number, number>

const valuesOf = (schema: Schema.Codec<unknown, unknown>): Values => Codec.fromSchema<unknown, unknown>(schema)
const byHand: Codec.Codec<number> = { encode: (n, writer) => writer.u32(n), decode: (reader) => reader.u32() }

/** The codecs of a map that users can build from the codec of its values. */
const forms: Readonly<Record<string, (values: Values) => Codec.Codec<State>>> = {
  "a map": Codec.persistentMap,
  "a combination": (values) =>
    Codec.combine<State, readonly [number, State]>(
      [byHand, Codec.persistentMap(values)],
      (map) => [map.size, map],
      (_, map) => map
    ),
  "a map of combinations": (values) =>
    Codec.persistentMap(Codec.combine<unknown, readonly [unknown]>([values], (one) => [one], (one) => one)),
  "a map in a map": (values) =>
    Codec.combine<State, readonly [PersistentMap<State>]>(
      [Codec.persistentMap(Codec.persistentMap(values))],
      (map) => [PersistentMap.from([["all", map]])],
      (outer) => outer.get("all")!
    ),
  "a map with a format": (values) => ({ ...Codec.persistentMap(values), format: "accounts/1" }),
  "a cached map": (values) => Codec.cached(Codec.persistentMap(values))
}

/** A command sets that many keys. */
const machineOf = (state: Codec.Codec<State>, valueAt: (i: number) => unknown): Machine =>
  ReplicatedStateMachine.machine("accounts", {
    command: Int,
    result: Int,
    state,
    initial: PersistentMap.empty(),
    apply: (
      map,
      count
    ) => [Array.from({ length: count }).reduce<State>((all, _, i) => all.set(`${i}`, valueAt(i)), map), 0]
  })

const keys = 400
const contentOf = (replica: Replica) =>
  replica.read((map) => Array.from({ length: map.size }, (_, i) => plain(map.get(`${i}`))))

/** Starts one machine after the other on the same disk. */
const disk = (pagedImageBytes: number) =>
  Effect.map(
    memory,
    ({ ground }) => <A, E>(machine: Machine, act: (replica: Replica) => Effect.Effect<A, E>) =>
      Layer.build(Raft.layer({ node: "a", nodes: ["a"], seed: 1, pagedImageBytes }).pipe(Layer.provide(ground()))).pipe(
        Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine)),
        Effect.flatMap(act),
        Effect.scoped,
        quiet
      )
  )

const sizes = { whole: 1 << 30, "in pages": 100 }

describe("a start does what the check says, and keeps each value", () => {
  Object.entries(forms).forEach(([form, codecOf], f) => {
    Object.entries(sizes).forEach(([size, bytes], s) =>
      it.effect(`of ${form}, ${size}`, () =>
        going(Effect.forEach([1, ...inSoak(2, 3, 4)], (round) =>
          Effect.gen(function*() {
            const choice = Choice.random(100 * f + 10 * s + round)
            const edit = meaningEdit(choice, 2)
            const values = Array.from({ length: 8 }, () => edit.value(choice))
            const before = machineOf(codecOf(valuesOf(edit.before)), (i) => values[i % 8])
            const after = machineOf(codecOf(valuesOf(edit.after)), (i) => edit.move(values[i % 8]))
            const contentIf = (f: (value: unknown) => unknown) =>
              Array.from({ length: keys }, (_, i) => f(values[i % 8]))
            const start = yield* disk(bytes)
            const written = yield* start(
              before,
              (replica) => Effect.andThen(replica.propose(keys), contentOf(replica))
            )
            const found = yield* Effect.result(
              start(after, (replica) => Effect.tap(contentOf(replica), replica.propose(1)))
            )
            assert.strictEqual(MachineChange.check(before, after)._tag === "Unsafe", Result.isFailure(found), edit.name)
            assert.strictEqual(Result.isFailure(found), edit.losses > 0, edit.name)
            if (Result.isFailure(found)) {
              assert.strictEqual(found.failure._tag, "RecoveryFailed", edit.name)
              assert.include(found.failure.message, "state", edit.name)
              return assert.deepStrictEqual(yield* start(before, contentOf), written, edit.name)
            }
            assert.deepStrictEqual(found.success, contentIf((value) => expected(edit, value)), edit.name)
            // the image after one command shares no page with the old layout
            assert.deepStrictEqual(yield* start(after, contentOf), found.success, edit.name)
          }))))
    )
  })
})

describe("the parts of a combination with equal Schemas", () => {
  /** A command sets that many keys in the part `stock`. Without `hasNames`, the description is that of earlier releases. */
  const shop = (fields: ReadonlyArray<string>, hasNames = true) => {
    const join = (...parts) => Object.fromEntries(fields.map((field, i) => [field, parts[i]]))
    const state = Codec.combine(
      fields.map(() => Codec.persistentMap(valuesOf(Schema.NumberFromString))),
      (whole) => fields.map((field) => (hasNames ? whole : { ...whole })[field]),
      join
    )
    return ReplicatedStateMachine.machine("shop", {
      command: Int,
      result: Int,
      state,
      initial: join(PersistentMap.empty(), PersistentMap.empty()),
      apply: (whole, count) => {
        const stock = Array.from({ length: count }).reduce<State>((all, _, i) => all.set(`${i}`, i), whole.stock)
        return [{ ...whole, stock }, stock.size]
      }
    }) as unknown as Machine
  }

  for (const [size, pagedImageBytes] of Object.entries(sizes)) {
    it.effect(`may be renamed, but must not change places, ${size}`, () =>
      going(Effect.gen(function*() {
        const start = yield* disk(pagedImageBytes)
        const stockIn = (machine: Machine) => start(machine, (replica) => replica.propose(1))
        yield* start(shop(["stock", "orders"], false), (replica) => replica.propose(keys))
        assert.strictEqual(yield* stockIn(shop(["stock", "orders"])), keys)

        const swapped = shop(["orders", "stock"])
        assert.include((yield* Effect.flip(stockIn(swapped))).message, "the earlier part is now at [1]")
        assert.strictEqual(MachineChange.check(shop(["stock", "orders"]), swapped)._tag, "Unsafe")
        assert.strictEqual(yield* stockIn(shop(["stock", "sales"])), keys)
      })))
  }
})

const account = { balance: 100, debt: 5 }
const [earlier, later] = [Schema.Struct({ balance: Int, debt: Int }), Schema.Struct({ debt: Int, balance: Int })]
  .map((schema) => machineOf(Codec.persistentMap(valuesOf(schema)), () => account)) as [Machine, Machine]
const accounts = Array.from({ length: keys }, () => account)

describe("a map whose values are edited", () => {
  it.effect("is translated if each value has a page of its own", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(sizes["in pages"])
      const value = { id: 7, text: "a".repeat(5_000) }
      const [before, after] = [
        Schema.Struct({ id: Int, text: Schema.String }),
        Schema.Struct({ text: Schema.String, id: Int })
      ]
        .map((schema) => machineOf(Codec.persistentMap(valuesOf(schema)), () => value))
      yield* start(before!, (replica) => replica.propose(40))
      yield* start(after!, (replica) => replica.propose(1))
      assert.deepStrictEqual(yield* start(after!, contentOf), Array.from({ length: 40 }, () => value))
    })))

  for (const [size, pagedImageBytes] of Object.entries(sizes)) {
    it.effect(`that was stored without a description gets that of the next start, ${size}`, () =>
      going(Effect.gen(function*() {
        const start = yield* disk(pagedImageBytes)
        // with its own `decode` the codec has no description, as in version 0.2.0
        yield* start(
          { ...earlier, state: { ...earlier.state, decode: (reader) => earlier.state.decode(reader) } },
          (replica) => replica.propose(keys)
        )
        assert.deepStrictEqual(yield* start(earlier, contentOf), accounts)
        assert.deepStrictEqual(yield* start(later, contentOf), accounts)
      })))

    it.effect(`is opened although a stored value breaks a filter, ${size}`, () =>
      going(Effect.gen(function*() {
        const start = yield* disk(pagedImageBytes)
        const broken = { balance: 0.5, debt: 5 }
        const [initial] = machineOf(earlier.state, () => broken).apply(PersistentMap.empty(), keys)
        yield* start({ ...earlier, initial }, (replica) => replica.propose(0))
        assert.deepStrictEqual(yield* start(later, contentOf), accounts.map(() => broken))
      })))

    it.effect(`reaches a member with other Schemas in a snapshot, ${size}`, () =>
      going(quiet(Effect.gen(function*() {
        const { ground } = yield* memory
        const nodes = yield* cluster<State, number, number>("Raft", ground, { pagedImageBytes, snapshotEvery: 4 })
        for (const node of names) yield* nodes.start(node, earlier)
        yield* nodes.at("c").propose(1)
        yield* nodes.stop("c")
        for (let i = 0; i < 24; i++) yield* nodes.at("a").propose(i === 0 ? keys : 1)
        assert.deepStrictEqual(yield* contentOf(yield* nodes.start("c", later)), accounts)
        assert.deepStrictEqual(yield* contentOf(yield* nodes.restart("c", later)), accounts)
      }))))
  }
})
