/** Nodes follow what the filter on keys of another release has decided. On a shared log, any node may decide a batch alone. */
import { Cause, Clock, Context, Effect, Exit, Fiber, HashMap, Layer, Option, Random, Schema, Stream } from "effect"
import {
  Codec,
  FaultInjection,
  LogConsensus,
  MemoryLog,
  Network,
  NodeId,
  ReplicatedStateMachine,
  SharedLog,
  Storage
} from "synod"
import { PersistentMap } from "synod/core/PersistentMap"
import { expect } from "vitest"
import { logged } from "../../../../network/logged.js"
import { sized } from "../../../../scale.js"
import { it } from "../../../../simulated.js"
import { quiet } from "../../../support.js"
import { hidden, keyOf, narrow, otherOutcome, plain, recordOf, release, unfiltered, wide } from "./keyFilters.js"
import { cluster, names } from "./upgrades.js"

/** `alter` may change the operations of each log that a node opens. */
const onSharedLog = (options = {}, logOptions = {}, alter = (_node, _name, log) => log) =>
  Effect.gen(function*() {
    const log = MemoryLog.make(logOptions)
    const connect = (node) => {
      const service = log.connect(node)
      return { ...service, open: (name) => Effect.map(service.open(name), (opened) => alter(node, name, opened)) }
    }
    const layer = ({ node }) =>
      Layer.provide(
        LogConsensus.layer({ node, cluster: "keys", ...options }),
        Layer.succeed(SharedLog.SharedLog, connect(node))
      )
    const nodes = yield* cluster(layer, () => Layer.empty)
    const problemsOf = (some) => Effect.forEach(some, (node) => Effect.map(nodes.at(node).status, (one) => one.problem))
    const keysAt = (some, { unwrap } = plain) =>
      Effect.forEach(some, (node) => nodes.at(node).read((state) => Object.keys(unwrap(state)).toSorted()))
    return { ...nodes, keysAt, log, problemsOf }
  })

/** Members halt and restart on purpose, and the stories judge their problems. */
const allowsDefect = () => true

const story = (name, body, ...options) =>
  it.sim(
    name,
    { seeds: 1, allowsDefect },
    quiet(Effect.scoped(Effect.flatMap(onSharedLog(...options), (nodes) => Effect.gen(() => body(nodes)))))
  )

/** Starts `a` with its own release, and cuts the other two off. */
function* isolated({ at, log, start }, own, theirs) {
  yield* Effect.forEach(names, (node) => start(node, node === "a" ? own : theirs))
  yield* Effect.forEach(names, (node) => at(node).propose(node))
  yield* Effect.sleep(1_000) // a node keeps its list of the voters for a moment, and `a` was alone at its start
  yield* Effect.forEach(["b", "c"], (node) => log.cut(node))
}

const inside = (schemaOf, wrap, unwrap) => ({ schemaOf: (key) => schemaOf(recordOf(key)), wrap, unwrap })
const inClass = (key) => {
  class Holder extends Schema.Class<Holder>("Holder")({ record: recordOf(key) }) {}
  return Holder
}

const { "beside another index signature": twoSignatures, ...others } = hidden
const shapes = Object.entries({
  "in a record": plain,
  ...others,
  "in a class": { schemaOf: inClass, wrap: (record) => ({ record }), unwrap: ({ record }) => record },
  "in a HashMap": inside(
    (value) => Schema.HashMap(Schema.String, value),
    (record) => HashMap.make(["only", record]),
    (map) => Option.getOrThrow(HashMap.get(map, "only"))
  ),
  "in a suspended Schema": inside((record) => Schema.suspend(() => record), plain.wrap, plain.unwrap),
  "in a PersistentMap": inside(
    (record) => Codec.persistentMap(Codec.fromSchema(record)),
    (record) => PersistentMap.empty().set("only", record),
    (map) => map.get("only")
  )
}).filter(([place]) => !place.includes("index signature"))

for (const [place, shape] of shapes) {
  for (const [change, own, theirs] of [["wider", 9, 3], ["narrower", 3, 9]]) {
    story(`a majority that was cut off follows a ${change} filter ${place}`, function*(nodes) {
      const { at, keysAt, log, problemsOf } = nodes
      yield* isolated(nodes, release(own, "Key", shape), release(theirs, "Key", shape))
      yield* Effect.exit(at("a").propose("long"))
      const [keys] = yield* keysAt(["a"], shape)
      expect(keys.includes("long")).toBe(own === 9)
      yield* Effect.andThen(log.heal, Effect.sleep(3_000))
      expect(yield* problemsOf(names)).toEqual([undefined, undefined, undefined])
      expect(yield* keysAt(names, shape)).toEqual([keys, keys, keys])
    })
  }
}

for (const [place, shape] of shapes) {
  story(`a stored key stays ${place}, and the narrower filter still holds for new ones`, function*(nodes) {
    const { at, keysAt, restart, start } = nodes
    yield* start("a", release(9, "Key", shape))
    yield* Effect.forEach(["a", "long"], (key) => at("a").propose(key))
    yield* restart("a", release(3, "Key", shape))
    // a new value of the key might belong to another record, and hide what a constructor has dropped
    expect(Exit.isSuccess(yield* Effect.exit(at("a").propose("long")))).toBe(false)
    yield* Effect.andThen(at("a").propose("b"), Effect.exit(at("a").propose("much too long")))
    expect(yield* at("a").read(shape.unwrap)).toEqual({ a: 1, b: 1, long: 1 })
    yield* restart("a", release(3, "Key", shape))
    expect(yield* keysAt(["a"], shape)).toEqual([["a", "b", "long"]])
  })
}

story("a node follows any number of batches without a restart, also if the deciding node is gone", function*(nodes) {
  const { at, keysAt, log } = nodes
  yield* isolated(nodes, wide, narrow)
  for (let i = 0; i < 300; i++) yield* at("a").propose(`long${i % 3}`)
  yield* Effect.all([log.heal, log.cut("a"), Effect.sleep(3_000)])
  expect(yield* at("b").propose("b")).toBe(1)
  expect((yield* keysAt(["b"]))[0]).toEqual([...names, "long0", "long1", "long2"])
  expect((yield* at("b").stats).restarts).toBe(0)
})

story("a release that has no type for an accepted key stops, and the earlier one serves", function*(nodes) {
  yield* isolated(nodes, release(9, "Key", twoSignatures), release(3, "Key", twoSignatures))
  yield* Effect.all([nodes.at("a").propose("long"), nodes.log.heal, Effect.sleep(3_000)])
  expect((yield* nodes.problemsOf(names)).map((one) => one?.includes(otherOutcome))).toEqual([undefined, true, true])
  yield* nodes.restart("b", release(9, "Key", twoSignatures))
  expect(yield* nodes.keysAt(["b"])).toEqual([[...names, "long"]])
})

story(
  "an excess field does not become a key because another release has refused it without a filter",
  function*(nodes) {
    const beside = (...members) =>
      ReplicatedStateMachine.machine("keys", {
        command: Schema.String,
        result: Schema.Int,
        state: Schema.Struct({
          keys: recordOf(keyOf(3)),
          last: Schema.Union([Schema.Struct({ a: Schema.Int }), ...members])
        }),
        initial: { keys: {}, last: { a: 0 } },
        apply: ({ keys }, key) => [{ keys, last: key === "long" ? { a: 1, long: 1 } : { a: 1 } }, 1]
      })
    yield* isolated(
      nodes,
      beside(Schema.Struct({ b: Schema.Int })),
      beside(Schema.Struct({ b: Schema.Int }), recordOf(keyOf(3)))
    )
    const [exit] = yield* Effect.all([Effect.exit(nodes.at("a").propose("long")), nodes.log.heal, Effect.sleep(3_000)])
    expect(Exit.isFailure(exit)).toBe(true)
    expect((yield* nodes.problemsOf(["b"]))[0]).toContain(otherOutcome)
  }
)

it.sim(
  "an outvoted node warns, and its caller and its watcher get what the majority has decided",
  { seeds: 2, allowsDefect },
  Effect.suspend(() => {
    const lines = []
    return Effect.provide(
      Effect.scoped(Effect.gen(function*() {
        const { at, keysAt, start } = yield* onSharedLog()
        yield* Effect.forEach(names, (node) => start(node, node === "c" ? wide : narrow))
        yield* Effect.forEach(names, (node) => at(node).propose(node))
        const watching = yield* Effect.forkChild(Stream.runHead(at("c").watch({ from: 4 })))
        for (let i = 0; i < 20; i++) expect(Exit.isSuccess(yield* Effect.exit(at("c").propose("long")))).toBe(false)
        yield* at("c").propose("d")
        expect(Option.getOrThrow(yield* Fiber.join(watching)).command).toBe("d")
        expect(yield* keysAt(["a", "c"])).toEqual([[...names, "d"], [...names, "d"]])
        expect(lines.filter((line) => line.includes("follows the recorded decisions"))).toHaveLength(1)
      })),
      logged(lines)
    )
  })
)

story("of two nodes that disagree, the first by name decides without a wait", function*({ at, keysAt, start }) {
  yield* Effect.forEach([["a", wide], ["b", narrow]], ([node, machine]) => start(node, machine))
  yield* Effect.forEach(["a", "b"], (node) => at(node).propose(node))
  const began = yield* Effect.delay(Clock.currentTimeMillis, 1_000)
  for (let i = 0; i < 20; i++) {
    yield* Effect.forEach(["long", "longer"], (key) => at("b").propose(key), { concurrency: 2 })
  }
  expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(1_000) // of virtual time
  expect(yield* keysAt(["b"])).toEqual([["a", "b", "long", "longer"]])
})

story("a migration is followed too", function*({ at, keysAt, log, problemsOf, restart, start }) {
  const shape = hidden["in a transformation"]
  const migrating = (limit) =>
    ReplicatedStateMachine.machine("keys", {
      command: Schema.String,
      result: Schema.Int,
      version: 2,
      state: shape.schemaOf(keyOf(limit)),
      initial: shape.wrap({}),
      migration: { from: unfiltered, state: (record) => shape.wrap({ ...record }) },
      apply: (before) => [before, 1]
    })
  yield* Effect.forEach(names, (node) => start(node, unfiltered))
  yield* Effect.forEach(["a", "long"], (key) => at("a").propose(key))
  yield* Effect.forEach(names, (node) => restart(node, migrating(node === "c" ? 3 : 9)))
  yield* Effect.andThen(Effect.sleep(15_000), log.heal)
  expect(yield* problemsOf(names)).toEqual([undefined, undefined, undefined])
  expect(yield* keysAt(["c"], shape)).toEqual([["a", "long"]])
})

story("a node waits only once for the votes of a killed one", function*({ at, log, start }) {
  yield* Effect.forEach(["a", "b"], (node) => Effect.flatMap(start(node, wide), () => at(node).propose(node)))
  yield* Effect.andThen(log.cut("b"), at("a").propose("c"))
  const began = yield* Clock.currentTimeMillis
  yield* Effect.repeat(at("a").propose("a"), { times: 9 })
  expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(1_000) // of virtual time
})

story("the nodes that join after a kill are not outvoted by the survivor", function*({ at, keysAt, log, start }) {
  yield* Effect.forEach(["a", "z"], (node) => Effect.flatMap(start(node, wide), () => at(node).propose(node)))
  yield* Effect.andThen(log.cut("z"), at("a").propose("a"))
  yield* Effect.forEach(["b", "c"], (node) => start(node, narrow))
  yield* Effect.exit(Effect.delay(at("a").propose("long"), 15_000))
  expect(yield* Effect.delay(keysAt(["a", "b"]), 20_000)).toEqual([["a", "z"], ["a", "z"]])
})

for (const [cut, cutMillis, pauseMillis] of [["has healed", 4_000, 3_000], ["is short, under load", 500, 0]]) {
  story(`the majority decides if its cut ${cut}`, function*(nodes) {
    const { at, keysAt, log } = nodes
    yield* isolated(nodes, wide, narrow)
    yield* Effect.forkChild(Effect.delay(log.heal, cutMillis))
    for (let i = 0; i < 40; i++) yield* Effect.delay(Effect.forkChild(Effect.exit(at("a").propose("a"))), 2)
    if (pauseMillis > 0) yield* Effect.sleep(cutMillis + pauseMillis + 5_000)
    yield* Effect.exit(at("a").propose("long"))
    expect(yield* Effect.delay(keysAt(names), 8_000)).toEqual([names, names, names])
  })
}

story("commands wait instead of failing while too many batches are undecided", function*({ at, log, start }) {
  yield* Effect.forEach(["a", "b"], (node) => Effect.flatMap(start(node, wide), () => at(node).propose(node)))
  yield* Effect.delay(log.cut("b"), 1_000)
  const calls = []
  for (let i = 0; i < 1_100; i++) calls.push(yield* Effect.delay(Effect.forkChild(at("a").propose("c")), 1))
  expect((yield* at("a").stats).entries).toBeLessThan(1_050)
  expect(new Set(yield* Effect.forEach(calls, (call) => Fiber.join(call)))).toEqual(new Set([1]))
})

story(
  "votes fit into the appends of the log",
  function*({ at, log, start }) {
    const { schemaOf, wrap } = hidden["in a transformation"]
    const flooding = ReplicatedStateMachine.machine("keys", {
      command: Schema.Int,
      result: Schema.Int,
      state: schemaOf(keyOf(3)),
      initial: wrap({}),
      apply: (_, length) => [wrap(Object.fromEntries(Array.from({ length }, (_, i) => [`long${i}`, 1]))), length]
    })
    yield* Effect.forEach(["a", "b"], (node) => start(node, flooding))
    yield* Effect.delay(log.cut("b"), 1_000)
    const lengths = [1_000, ...Array(30).fill(40)]
    const calls = yield* Effect.forEach(lengths, (length) => Effect.delay(Effect.forkChild(at("a").propose(length)), 1))
    expect(yield* Effect.forEach(calls, (call) => Fiber.join(call))).toEqual(lengths)
  },
  {},
  { limits: { appendBytes: 4_096, pieceBytes: 2_048 } }
)

story(
  "a fast node that is often outvoted executes each command only a few times",
  function*({ at, start }) {
    let count = 0
    const counted = { ...narrow, apply: (...given) => (count++, narrow.apply(...given)) }
    yield* Effect.forEach(names, (node) => start(node, node === "a" ? counted : wide))
    const add = (i) => Effect.delay(Effect.forkChild(at("a").propose(i % 2 === 0 ? `long${i}` : "a")), 10)
    const calls = yield* Effect.delay(Effect.forEach(Array(200).keys(), add), 2_000)
    yield* Effect.forEach(calls, (call) => Fiber.join(call))
    expect(count).toBeGreaterThan(200)
    expect(count).toBeLessThan(2_000)
  },
  {},
  {},
  (node, _, log) => {
    const slow = (request) => Effect.delay(request, node === "a" ? 1 : 30)
    return { ...log, append: (entries) => slow(log.append(entries)), read: (...range) => slow(log.read(...range)) }
  }
)

const limits = []
story(
  "a node that loads a later snapshot keeps the size of its pages",
  function*({ at, log, start }) {
    yield* Effect.forEach(["a", "b"], (node) => start(node, wide))
    const burst = Effect.repeat(Effect.delay(at("a").propose("a"), 20), { times: 59 })
    yield* Effect.andThen(burst, log.cut("b"))
    const before = limits.splice(0).at(-1)
    yield* Effect.all([burst, burst, log.heal, Effect.sleep(15_000)])
    expect(yield* at("b").read(({ a }) => a)).toBe(180)
    expect([before > 4, Math.min(...limits) >= before]).toEqual([true, true])
  },
  { snapshotEvery: 50 },
  {},
  (node, name, log) => ({
    ...log,
    read: (after, limit) => (node === "b" && name.includes("commands") && limits.push(limit), log.read(after, limit))
  })
)

let reads = 0
story(
  "a node that starts reads each entry once",
  function*({ at, log, start }) {
    yield* start("a", wide)
    for (let i = 0; i < 150; i++) yield* at("a").propose("a")
    reads = 0
    yield* Effect.andThen(log.cut("a"), start("b", wide))
    yield* at("b").read(Object.keys)
    // each command has its vote and its digest
    expect(reads).toBeGreaterThan(440)
    expect(reads).toBeLessThan(480)
  },
  {},
  {},
  (_, name, log) => ({
    ...log,
    read: (...range) =>
      Effect.tap(
        log.read(...range),
        ({ entries }) => Effect.sync(() => reads += name.includes("commands") ? entries.length : 0)
      )
  })
)

const allowed = { a: Infinity, b: Infinity, c: Infinity, d: Infinity }
for (const [own, theirs] of [[9, 3], [3, 9]]) {
  story(
    `a release with another field and the limit ${own} saves no undecided batch when it stops`,
    function*(nodes) {
      const { at, start, stop } = nodes
      const withFields = (limit, fields) =>
        release(
          limit,
          "Key",
          inside((record) => Schema.Struct({ record, ...fields }), (record) => ({ record }), ({ record }) => record)
        )
      const [usual, wider] = [withFields(theirs, {}), withFields(own, { note: Schema.optional(Schema.Int) })]
      yield* Effect.forEach(names, (node) => start(node, node === "c" ? wider : usual))
      yield* Effect.andThen(Effect.forEach(names, (node) => at(node).propose(node)), Effect.sleep(3_000))
      Object.assign(allowed, { a: 1, b: 0 }) // the command gets through, and the votes of the majority are late
      const call = yield* Effect.forkChild(Effect.exit(at("a").propose("long")))
      yield* Effect.delay(stop("c"), 50)
      Object.assign(allowed, { a: Infinity, b: Infinity })
      yield* Effect.andThen(Fiber.join(call), start("d", usual))
      const [first, joined] = yield* Effect.forEach(["a", "d"], (node) => at(node).read(({ record }) => record))
      expect(joined).toEqual(first)
    },
    {},
    {},
    (node, name, log) => ({
      ...log,
      append: (entries) =>
        Effect.gen(function*() {
          const isHeld = () => name.includes("commands") && allowed[node]-- <= 0
          while (isHeld()) yield* Effect.sleep(10)
          return yield* log.append(entries)
        })
    })
  )
}

/** Each answer and each failure depends on all earlier commands, so one batch that a node has decided alone shows in the rest. */
const counting = (limit, { schemaOf, unwrap, wrap }) =>
  ReplicatedStateMachine.machine("keys", {
    command: Schema.Struct({ id: Schema.Int, key: Schema.String }),
    result: Schema.Int,
    state: schemaOf(limit === undefined ? Schema.String : keyOf(limit)),
    initial: wrap({ a: 0 }),
    apply: (before, { id, key }) => {
      const { [key]: old, ...rest } = unwrap(before)
      const hash = (rest.a * 31 + id + Object.keys(rest).length) % 1_000_003
      if (hash % 5 === 0) throw new Error("refused by the state")
      return [wrap({ ...rest, a: hash, ...(old === undefined && { [key]: 1 }) }), hash]
    }
  })

const oneOf = (all) => Effect.map(Random.nextIntBetween(0, all.length, { halfOpen: true }), (i) => all[i])

/** A cluster with journals, whose network has the controls of the shared log. */
const journaled = (algorithm) => (options, { faults: { delay, loss }, seed }, members) =>
  Effect.gen(function*() {
    const faults = { loss, delay: { _tag: "Constant", millis: delay } }
    const network = Layer.provideMerge(FaultInjection.layer({ seed, faults }), Network.layerMemory({ serialise: true }))
    const ground = yield* Layer.build(Layer.merge(Storage.layerMemory, network))
    const nodes = yield* cluster(algorithm, () => Layer.succeedContext(ground), { ...options, nodes: members })
    const { heal, isolate, setFaults } = Context.get(ground, FaultInjection.FaultInjection)
    const problemsOf = (some) => Effect.forEach(some, (node) => Effect.map(nodes.at(node).status, (one) => one.problem))
    return { ...nodes, problemsOf, log: { cut: (node) => isolate(NodeId.make(node)), heal, setFaults } }
  })

for (
  const [name, foundation, seeds] of [
    ["a shared log", (options, faults) => onSharedLog(options, faults), sized(4, 200)],
    ["Raft", journaled("Raft"), sized(2, 100)],
    ["Multi-Paxos", journaled("Multi-Paxos"), sized(1, 100)]
  ]
) {
  it.sim(
    `law: on ${name}, under any filters, cuts and deploys, all nodes have one history, and it has each answer that a caller got`,
    { seeds, maxTurns: 1_500_000, allowsDefect },
    quiet(Effect.scoped(Effect.gen(function*() {
      const [[place, shape], members] = [
        yield* oneOf(shapes),
        ["a", "b", "c", "d", "e"].slice(0, yield* oneOf([2, 3, 4, 5]))
      ]
      const { at, log, problemsOf, restart, start } = yield* foundation(
        { snapshotEvery: yield* oneOf([16, 2_000]) },
        { seed: yield* Random.nextInt, faults: { delay: yield* oneOf([0, 8]), loss: yield* oneOf([0, 0.02]) } },
        members
      )
      const releases = [3, 5, 9].map((limit) => counting(limit, shape))
      const [history, answers, failed, seen] = [new Map(), new Map(), [], new Set()]
      const record = (node) =>
        Effect.forkScoped(
          Stream.runForEach(
            at(node).watch(),
            ({ command, result, revision }) =>
              Effect.sync(() => history.set(revision, new Set(history.get(revision)).add(`${command.id} ${result}`)))
          )
        )
      for (const node of members) yield* Effect.flatMap(start(node, yield* oneOf(releases)), () => record(node))
      let id = 0
      const call = Effect.gen(function*() {
        const command = { id: ++id, key: yield* oneOf(["b", "c", "long", "more", "longest"]) }
        const exit = yield* Effect.exit(at(yield* oneOf(members)).propose(command))
        const look = at(yield* oneOf(members)).read((state) => void seen.add(shape.unwrap(state).a), { level: "stale" })
        yield* Effect.forkScoped(Effect.exit(look))
        if (Exit.isSuccess(exit)) answers.set(command.id, exit.value)
        else if (Option.isNone(Cause.findErrorOption(exit.cause))) failed.push(command.id)
      })
      const load = (count) =>
        Effect.repeat(Effect.flatMap(oneOf([0, 2, 5, 100]), (pause) => Effect.delay(Effect.forkScoped(call), pause)), {
          times: count
        })
      for (let round = 0; round < 3; round++) {
        const [node, millis] = [yield* oneOf(members), yield* oneOf([300, 2_500, 2_500, 40_000])]
        const cut = yield* Effect.filter(
          members,
          (other) => Effect.map(Random.next, (chance) => other !== node && chance < 0.7)
        )
        yield* Effect.forEach(cut, (other) => log.cut(other))
        yield* Effect.all([load(6), Effect.sleep(millis)])
        yield* Effect.all([load(10), Effect.delay(log.heal, 150)], { concurrency: 2 })
        if (yield* Random.nextBoolean) yield* Effect.flatMap(restart(node, yield* oneOf(releases)), () => record(node))
      }
      // a release without the filter can repeat a failure, but not the removal of a key
      const last = counting(/record|suspended|Persistent/.test(place) ? undefined : yield* oneOf([3, 9]), shape)
      yield* log.setFaults({})
      for (const node of members) {
        yield* Effect.all([
          load(3),
          Effect.delay(restart(node, last), 300),
          Effect.suspend(() => record(node))
        ])
      }
      yield* Effect.all([Effect.sleep(45_000), load(6), Effect.sleep(2_000)])
      expect(yield* problemsOf(members)).toEqual(members.map(() => undefined))
      const states = yield* Effect.forEach(members, (node) => at(node).read(shape.unwrap))
      expect(states).toEqual(members.map(() => states[0]))
      expect([...history].filter(([, versions]) => versions.size > 1)).toEqual([])
      const watched = new Map([...history.values()].map(([one]) => one.split(" ").map(Number)))
      expect([...answers].filter(([id, result]) => (watched.get(id) ?? result) !== result)).toEqual([])
      const hashes = [0, ...watched.values()]
      // a watcher ends when a snapshot overtakes it
      const isWhole = history.size === Math.max(...history.keys()) && hashes.includes(states[0].a)
      if (isWhole) expect([...seen].filter((hash) => !hashes.includes(hash))).toEqual([])
      expect(failed.filter((id) => watched.has(id))).toEqual([])
      const restarts = yield* Effect.forEach(members, (node) => Effect.map(at(node).stats, (one) => one.restarts))
      if (name === "a shared log") expect(restarts).toEqual(members.map(() => 0))
      expect(answers.size).toBeGreaterThan(0)
    })))
  )
}
