/** A key that a wider filter has admitted stays in its place and can be copied, and the narrower filter holds for all others. */
import { Effect, Exit, Layer, Schema } from "effect"
import { LogConsensus, MemoryLog, ReplicatedStateMachine, SharedLog } from "synod"
import { expect } from "vitest"
import { it } from "../../../../simulated.js"
import { quiet } from "../../../support.js"
import { hidden, keyOf, plain, recordOf, release } from "./keyFilters.js"
import { cluster, memory, names } from "./upgrades.js"

const shapes = Object.entries({ "in a record": plain, ...hidden }).filter(([place]) => !place.includes("signature"))

const story = (name, body) => it.sim(name, { seeds: 1 }, quiet(Effect.scoped(Effect.gen(body))))

const listOf = (key, { schemaOf, unwrap, wrap }) =>
  ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Array(schemaOf(key)),
    initial: [],
    apply: (all, command) => {
      const [first, second, ...rest] = all
      const edits = {
        fill: () => [{ a: 1, long: 7 }, { a: 2 }, { a: 3 }].map(wrap),
        swap: () => [second, first, ...rest],
        copy: () => [...all, first],
        clear: () => [wrap({ a: 0 })]
      }
      return [edits[command]?.() ?? [wrap({ ...unwrap(first), [command]: 1 }), ...all.slice(1)], 1]
    }
  })

for (const [place, shape] of shapes) {
  story(`replicas agree on a stored key ${place}, whichever objects they share`, function*() {
    const { at, restart, start, stop } = yield* cluster("Raft", (yield* memory).ground)
    const [wide, narrow] = [9, 3].map((limit) => listOf(keyOf(limit), shape))
    const states = Effect.forEach(names, (node) => at(node).read((all) => all.map((one) => shape.unwrap(one).long)))
    yield* Effect.forEach(names, (node) => start(node, wide))
    yield* Effect.all([at("a").propose("fill"), Effect.sleep(500), Effect.forEach(names, stop)])
    yield* Effect.forEach(names, (node) => start(node, narrow))
    for (const command of ["swap", "clear"]) {
      expect(Exit.isSuccess(yield* Effect.exit(at("a").propose(command)))).toBe(false)
    }
    yield* at("a").propose("copy")
    yield* Effect.all([Effect.delay(restart("c", narrow), 500), Effect.delay(at("a").propose("copy"), 1_000)])
    expect(yield* states).toEqual(names.map(() => [7, undefined, undefined, 7, 7]))
    // once the state has lost the key, it is a new one for all, also for a node that has never seen it
    yield* Effect.all([Effect.forEach(names, stop), Effect.forEach(names, (node) => start(node, wide))])
    yield* Effect.all([at("a").propose("clear"), Effect.sleep(500), Effect.forEach(names, stop)])
    yield* Effect.forEach(names, (node) => start(node, narrow))
    yield* Effect.exit(at("a").propose("long"))
    expect(yield* states).toEqual(names.map(() => [undefined]))
  })

  story(`an imported key stays ${place}, and the first command is checked`, function*() {
    const [log, narrow] = [MemoryLog.make(), release(3, "Key", shape)]
    const connected = (node) => Layer.succeed(SharedLog.SharedLog, log.connect(node))
    const imported = { cluster: "keys", machine: release(9, "Key", shape), state: shape.wrap({ a: 1, long: 7 }) }
    yield* Effect.provide(LogConsensus.importState(imported), connected("import"))
    const { start } = yield* cluster(({ node }) => LogConsensus.layer({ node, cluster: "keys" }), connected)
    const replica = yield* start("a", narrow)
    yield* Effect.exit(replica.propose("too long"))
    expect(Exit.isSuccess(yield* Effect.exit(replica.propose("b")))).toBe(true)
    expect(yield* replica.read(shape.unwrap)).toEqual({ a: 1, b: 1, long: 7 })
  })
}

for (const order of [(members) => members, (members) => members.toReversed()]) {
  const members = order([Schema.Struct({ total: Schema.Int }), recordOf(keyOf(3))])
  story(`a field is no stored key because a union has tried it as one, after ${members[0]}`, function*() {
    const { at, restart, start } = yield* cluster("Raft", (yield* memory).ground)
    const machine = ReplicatedStateMachine.machine("keys", {
      command: Schema.String,
      result: Schema.Int,
      state: Schema.Struct({ either: Schema.Union([...members]), record: recordOf(keyOf(3)) }),
      initial: { either: {}, record: {} },
      apply: (before, field) => [{ ...before, [field]: { total: 1 } }, 1]
    })
    const isExecuted = (field) => Effect.map(Effect.exit(at("a").propose(field)), Exit.isSuccess)
    yield* Effect.forEach(names, (node) => start(node, machine))
    expect(yield* Effect.forEach(["record", "either"], isExecuted)).toEqual([false, true])
    yield* Effect.forEach(names, (node) => Effect.delay(restart(node, machine), 500))
    expect(yield* Effect.delay(isExecuted("record"), 1_000)).toBe(false)
  })
}

story("`make` of a struct cannot drop a stored key", function*() {
  const { restart, start } = yield* cluster("Raft", (yield* memory).ground, { nodes: ["a"] })
  const making = (limit) => {
    const state = Schema.Struct({ record: recordOf(keyOf(limit)) })
    const apply = ({ record }, key) => [state.make({ record: { ...record, [key]: 1 } }), 1]
    return ReplicatedStateMachine.machine("keys", {
      command: Schema.String,
      result: Schema.Int,
      state,
      initial: { record: {} },
      apply
    })
  }
  yield* (yield* start("a", making(9))).propose("long")
  const replica = yield* restart("a", making(3))
  expect(Exit.isSuccess(yield* Effect.exit(replica.propose("b")))).toBe(false)
  expect(yield* replica.read(({ record }) => record)).toEqual({ long: 1 })
})

story("only the first refused command visits the whole state", function*() {
  let tests = 0
  const key = Schema.String.check(Schema.makeFilter((one) => (tests++, one.length < 3), { identifier: "Key" }))
  const { start } = yield* cluster("Raft", (yield* memory).ground, { nodes: ["a"] })
  const replica = yield* start("a", { ...listOf(key, plain), initial: Array.from({ length: 500 }, (_, a) => ({ a })) })
  yield* Effect.forEach(["b", "long", "c"], (command) => Effect.exit(replica.propose(command)))
  const before = yield* Effect.delay(Effect.sync(() => tests), 1_000)
  yield* Effect.forEach(["longer", "d", "longest"], (command) => Effect.exit(replica.propose(command)))
  expect(before).toBeGreaterThan(500)
  expect(tests - before).toBeLessThan(100)
})
