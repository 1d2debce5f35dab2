/** The constructor of a class runs a filter on keys inside `apply`, and silently drops the keys that it refuses. */
import { Cause, Chunk, Effect, Exit, HashMap, Option, Random, Schema, SchemaTransformation } from "effect"
import { Codec, ReplicatedStateMachine } from "synod"
import { PersistentMap } from "synod/core/PersistentMap"
import { afterEach, expect, vi } from "vitest"
import { conform, keyChangeOf } from "../../../../../src/network/codec/conformance/conformance.js"
import { nothing, Walk } from "../../../../../src/network/codec/conformance/Walk.js"
import { it } from "../../../../simulated.js"
import { quiet } from "../../../support.js"
import { Box, keyOf, otherOutcome, recordOf } from "./keyFilters.js"
import { acceptClasses, storyOn } from "./mixedClusters.js"
import { cluster, memory, names } from "./upgrades.js"

afterEach(() => void vi.unstubAllEnvs())

const classOf = (limit, fields = {}) => {
  const key = limit === undefined ? Schema.String : keyOf(limit)
  return class Holder extends Schema.Class<Holder>("Holder")({ record: recordOf(key), ...fields }) {}
}

/** The Schema around one instance, and how to put it in and take it out. */
const places = {
  "as the state": [(one) => one, (one) => one, (one) => one],
  "in an array": [Schema.Array, (one) => [one], ([one]) => one],
  "in a class": [
    (inner) => Schema.Class("Outer")({ inner }),
    (inner) => ({ inner }),
    ({ inner }) => inner
  ],
  "in a HashMap": [
    (value) => Schema.HashMap(Schema.String, value),
    (one) => HashMap.make(["only", one]),
    (map) => Option.getOrThrow(HashMap.get(map, "only"))
  ],
  "in a PersistentMap": [
    (one) => Codec.persistentMap(Codec.fromSchema(one)),
    (one) => PersistentMap.empty().set("only", one),
    (map) => map.get("only")
  ],
  "in a transformation": [
    (one) =>
      one.pipe(
        Schema.decodeTo(
          Schema.instanceOf(Box),
          SchemaTransformation.transform({ decode: (of) => new Box(of), encode: (b) => b.open() })
        )
      ),
    (one) => new Box(one),
    (box) => box.open()
  ]
}

const release = (limit, [schemaOf, wrap, unwrap] = places["as the state"], fields = {}) => {
  const Holder = classOf(limit, fields)
  return ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: schemaOf(Holder),
    initial: wrap(new Holder({ record: {} })),
    apply: (before, key) => [wrap(new Holder({ record: { ...unwrap(before).record, [key]: 1 } })), 1]
  })
}
const inRecord = ([, , unwrap] = places["as the state"]) => ({ unwrap: (state) => unwrap(state).record })

for (const foundation of ["Raft", "a shared log"]) {
  const story = storyOn(foundation)

  for (const [name, place] of Object.entries(places)) {
    story(`a node whose class ${name} keeps a key that the others drop is outvoted`, function*(nodes) {
      yield* nodes.startAll((node) => release(node === "c" ? 9 : 3, place))
      expect(Exit.isSuccess(yield* Effect.exit(nodes.at("c").propose("long")))).toBe(false)
      expect(yield* nodes.stopped).toEqual({ c: expect.stringContaining(otherOutcome) })
      yield* nodes.restart("c", release(3, place))
      expect(yield* nodes.keysAt(names, inRecord(place))).toEqual([names, names, names])
    })

    story(`a narrower class ${name} fails the command that would drop a stored key`, function*(nodes) {
      const { at, keysAt, start, startAll, stop } = nodes
      const deploy = (limit) =>
        Effect.all([
          Effect.delay(Effect.forEach(names, stop), 500),
          Effect.forEach(names, (node) => start(node, release(limit, place)))
        ])
      yield* startAll(() => release(9, place))
      yield* Effect.andThen(at("a").propose("long"), deploy(3))
      const cause = yield* Effect.flip(Effect.sandbox(at("a").propose("d")))
      expect(Cause.squash(cause).message).toContain("would remove a stored key")
      yield* deploy(9)
      expect(yield* keysAt(["b"], inRecord(place))).toEqual([[...names, "long"]])
    })
  }

  story("a class may get a filtered record in a rolling deploy", function*({ at, restart, startAll, stopped }) {
    const tagged = release(undefined, undefined, { tags: Schema.optional(recordOf(keyOf(3))) })
    yield* startAll(() => release(undefined))
    const load = yield* Effect.forkChild(
      Effect.forever(Effect.delay(Effect.suspend(() => Effect.exit(at("a").propose("long"))), 50))
    )
    for (const node of ["c", "b", "a"]) yield* Effect.delay(restart(node, tagged), 1_000)
    expect([yield* stopped, load.pollUnsafe()]).toEqual([{}, undefined])
  })

  story(
    "a node that goes back to a filter in its class stops at the commands of a release without one",
    function*(nodes) {
      yield* Effect.all([nodes.startAll(() => release(3)), Effect.forEach(names, nodes.stop)])
      yield* Effect.forEach(names, (node) => nodes.start(node, release(undefined)))
      yield* Effect.andThen(nodes.stop("c"), Effect.delay(nodes.at("a").propose("long"), 1_000))
      acceptClasses(release(3), release(undefined))
      const refusal = yield* Effect.match(nodes.start("c", release(3)), {
        onFailure: String,
        onSuccess: () => undefined
      })
      expect(refusal ?? (yield* nodes.stopped).c).toContain("come from a release without the filter")
    }
  )

  story("two migrations whose constructors keep other keys have other outcomes", function*(nodes) {
    const from = release(undefined)
    const migrating = (limit) => {
      const Holder = classOf(limit)
      return ReplicatedStateMachine.machine("keys", {
        command: Schema.String,
        result: Schema.Int,
        version: 2,
        state: Holder,
        initial: new Holder({ record: {} }),
        migration: { from, state: ({ record }) => new Holder({ record }) },
        apply: (before) => [before, 1]
      })
    }
    yield* nodes.startAll(() => from)
    yield* nodes.at("a").propose("long")
    yield* Effect.forEach(names, (node) => nodes.restart(node, migrating(node === "c" ? 9 : 3)))
    expect(yield* Effect.delay(nodes.stopped, 12_000)).toEqual({ c: expect.stringContaining(otherOutcome) })
  })
}

storyOn("Raft")("a valid key that one index signature refuses is no stored key", function*({ at, startAll }) {
  const beside = Schema.StructWithRest(Schema.Struct({}), [
    recordOf(keyOf(3)),
    recordOf(Schema.TemplateLiteral(["x", Schema.String]))
  ])
  class Item extends Schema.Class<Item>("Item")({ beside }) {}
  const list = ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Array(Item),
    initial: [],
    apply: (all, command) => [command === "clear" ? [] : [new Item({ beside: { xlong: 1 } })], all.length]
  })
  yield* startAll(() => list)
  expect(yield* at("a").propose("clear")).toBe(1)
})

it.sim(
  "a stored key is safe from the constructor also before all members have met",
  { seeds: 1, allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { ground, newNetwork } = yield* memory
    const { at, start, stop } = yield* cluster("Raft", ground)
    yield* Effect.forEach(names, (node) => start(node, release(9)))
    yield* Effect.all([at("a").propose("long"), Effect.sleep(500), Effect.forEach(names, stop), newNetwork])
    yield* Effect.forEach(["a", "b"], (node) => start(node, release(3)))
    yield* Effect.exit(at("a").propose("d"))
    expect(yield* at("a").read(({ record }) => record)).toEqual({ long: 1 })
  })))
)

for (const [name, [schemaOf, wrap]] of Object.entries(places)) {
  /** The measure of a class with these filters that has a key in one of its records. */
  const sumOf = (keys, field) => {
    const each = (f) => Object.fromEntries(Object.entries(keys).map(([one, key]) => [one, f(one, key)]))
    class All extends Schema.Class<All>("All")(each((_, key) => recordOf(key))) {}
    const schema = schemaOf(All)
    const state = wrap(new All(each((one) => one === field ? { long: 1 } : {})))
    return keyChangeOf(Schema.isSchema(schema) ? Codec.fromSchema(schema) : schema, state, nothing).sum
  }

  it(`two records of a class ${name} cannot trade a key unnoticed, also if their filters have one identifier`, () => {
    for (const other of ["X", "Y"]) {
      const sums = [["x", 9, 3], ["y", 3, 9]].map(([field, x, y]) =>
        sumOf({ x: keyOf(x, "X"), y: keyOf(y, other) }, field)
      )
      expect(sums[0]).not.toBe(sums[1])
    }
  })

  it(`records of a class ${name} that share their filter can be renamed, reordered and added`, () => {
    const [one, other] = [keyOf(9), keyOf(9)]
    expect(sumOf({ w: other, y: other, z: other }, "z")).toBe(sumOf({ x: one, y: one }, "x"))
  })
}

const collections = {
  array: [Schema.Array, (all) => all],
  Chunk: [Schema.Chunk, Chunk.fromIterable],
  Set: [Schema.ReadonlySet, (all) => new Set(all)],
  record: [(value) => recordOf(Schema.String, value), (all) => ({ ...all })],
  HashMap: [(value) => Schema.HashMap(Schema.Int, value), (all) => HashMap.fromIterable(all.entries())],
  "array of arrays": [(one) => Schema.Array(Schema.Array(one)), (all) => [all.slice(0, 2), all.slice(2)]]
}

for (const [name, [schemaOf, make]] of Object.entries(collections)) {
  it.sim(
    `law: the change of the keys in each ${name} is that of their totals, whatever the states share`,
    { seeds: 2, allowsDefect: () => true },
    Effect.gen(function*() {
      const Holder = classOf(3)
      const codec = Codec.fromSchema(schemaOf(Holder))
      const totalOf = (state) => keyChangeOf(codec, state, nothing).sum
      const pool = [{}, { a: 1 }, { a: 1 }, { a: 1, b: 1 }, { c: 1 }].map((record) => new Holder({ record }))
      const draw = Effect.flatMap(
        Random.nextIntBetween(0, 6, { halfOpen: true }),
        (length) =>
          Effect.replicateEffect(
            Effect.map(Random.nextIntBetween(0, pool.length, { halfOpen: true }), (i) => pool[i]),
            length
          )
      )
      const sums = new Set()
      for (let i = 0; i < 100; i++) {
        const [after, before] = [make(yield* draw), make(yield* draw)]
        sums.add(keyChangeOf(codec, after, before).sum)
        expect(keyChangeOf(codec, after, before).sum).toBe(totalOf(after) - totalOf(before))
      }
      expect(sums.size).toBeGreaterThan(10)
    })
  )
}

it("a further shift of a long array tests only the keys of the elements that come and go", () => {
  let tests = 0
  const key = Schema.String.check(Schema.makeFilter(() => ++tests > 0, { identifier: "Key" }))
  class Holder extends Schema.Class<Holder>("Holder")({ record: recordOf(key) }) {}
  const all = Array.from({ length: 500 }, (_, i) => new Holder({ record: { [`k${i}`]: 1 } }))
  const codec = Codec.fromSchema(Schema.Array(Holder))
  keyChangeOf(codec, all.slice(1, -1), all.slice(0, -2))
  tests = 0
  expect(keyChangeOf(codec, all.slice(2), all.slice(1, -1)).sum).not.toBe(0)
  expect(tests).toBeLessThan(10)
})

const holders = {
  array: collections.array,
  Chunk: collections.Chunk,
  record: collections.record,
  HashMap: collections.HashMap,
  "array of structs": [(one) => Schema.Array(Schema.Struct({ one })), (all) => all.map((one) => ({ one }))]
}

for (const [name, [schemaOf, make]] of Object.entries(holders)) {
  it.sim(
    `law: a step in each ${name} is refused exactly if a refused key leaves its place or value, whatever is shared`,
    { seeds: 2, allowsDefect: () => true },
    Effect.gen(function*() {
      const Holder = classOf(3)
      const codec = Codec.fromSchema(schemaOf(Holder))
      const records = [{}, { a: 1 }, { long: 1 }, { long: 1 }, { a: 1, long: 1 }, { long: 2 }, { other: 1 }]
      const stored = (record) => new Holder({ record }, { disableChecks: true })
      const pool = records.map(stored)
      const draw = Effect.flatMap(
        Random.nextIntBetween(0, 4, { halfOpen: true }),
        (length) =>
          Effect.replicateEffect(
            Effect.map(Random.nextIntBetween(0, pool.length, { halfOpen: true }), (i) => pool[i]),
            length
          )
      )
      const verdicts = new Set()
      for (let i = 0; i < 300; i++) {
        const [after, before] = [yield* draw, yield* draw]
        const isLost = before.some(({ record }, at) =>
          Object.keys(record).some((key) => key.length >= 3 && after[at]?.record[key] !== record[key])
        )
        verdicts.add(isLost)
        for (const next of [after, after.map(({ record }) => stored({ ...record }))]) {
          expect(keyChangeOf(codec, make(next), make(before)).hasLostStoredKey).toBe(isLost)
        }
      }
      expect(verdicts.size).toBe(2)
    })
  )
}

it("a transformation around classes with a refused key must keep that key in its place", () => {
  const Holder = classOf(3)
  const [schemaOf, wrap] = places["in a transformation"]
  const codec = Codec.fromSchema(schemaOf(Schema.Array(Holder)))
  const [one, other] = [1, 1].map((long) => new Holder({ record: { long } }, { disableChecks: true }))
  const isLost = (...after) => keyChangeOf(codec, wrap(after), wrap([one, other])).hasLostStoredKey
  expect([isLost(other, one), isLost(new Holder(one), other, other)]).toEqual([false, true])
})

for (const copied of ["long", "other"]) {
  storyOn("Raft")(
    `a copy of an instance with the key ${copied} hides no key that a constructor drops`,
    function*(nodes) {
      const listOf = (limit) => {
        const Holder = classOf(limit)
        const [first, second] = ["long", copied].map((key) => new Holder({ record: { [key]: 1 } }))
        return ReplicatedStateMachine.machine("keys", {
          command: Schema.String,
          result: Schema.Int,
          state: Schema.Array(Holder),
          initial: [],
          apply: (all, command) => [command === "copy" ? [new Holder(all[0]), all[1], all[1]] : [first, second], 1]
        })
      }
      yield* Effect.all([nodes.startAll(() => listOf(9)), Effect.forEach(names, nodes.stop)])
      yield* Effect.forEach(names, (node) => nodes.start(node, listOf(3)))
      const cause = yield* Effect.flip(Effect.sandbox(nodes.at("a").propose("copy")))
      expect(Cause.squash(cause).message).toContain("would remove a stored key")
      expect(yield* nodes.at("b").read((all) => all.map(({ record }) => record))).toEqual([
        { long: 1 },
        { [copied]: 1 }
      ])
    }
  )
}

it("a frozen class within a class keeps its private fields and its stored keys", () => {
  class Inner extends classOf(3) {
    #size = Object.keys(this.record).length
    constructor(...given) {
      super(...given)
      Object.freeze(this)
    }
    size() {
      return this.#size
    }
  }
  class Outer extends Schema.Class<Outer>("Outer")({ inner: Inner }) {}
  const codec = Codec.fromSchema(Outer)
  const { inner } = conform(codec, { inner: { record: { a: 1, long: 1 } } }, nothing, new Walk("state").keepingKeys())
  expect([inner.record, inner.size()]).toEqual([{ a: 1, long: 1 }, 2])
})
