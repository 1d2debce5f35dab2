/** The replicas of a cluster vote on what a filter on keys has decided, and a release with another filter gives way. */
import { Cause, Clock, Context, Effect, Exit, Layer, Random, Schema, SchemaTransformation, Stream } from "effect"
import { FaultInjection, Network, NodeId, Pbft, ReplicatedStateMachine, Storage } from "synod"
import { expect } from "vitest"
import { it } from "../../../../simulated.js"
import { quiet } from "../../../support.js"
import { Box, hidden, keyOf, narrow, otherOutcome, plain, recordOf, release, unfiltered, wide } from "./keyFilters.js"
import { algorithms, cluster, names } from "./upgrades.js"

/** An outvoted node restarts once. */
const restartsOf = ({ at }) => Effect.forEach(names, (node) => Effect.map(at(node).stats, ({ restarts }) => restarts))

for (const algorithm of Object.keys(algorithms)) {
  const trio = Effect.gen(function*() {
    const ground = yield* Layer.build(Layer.merge(Storage.layerMemory, Network.layerMemory({ serialise: true })))
    return yield* cluster(algorithm, () => Layer.succeedContext(ground), { snapshotEvery: 4 })
  })

  /** The leader `a` has the wide filter, and the others have `theirs`. */
  const mixed = (theirs, commands) =>
    Effect.tap(trio, ({ at, start }) =>
      Effect.gen(function*() {
        yield* Effect.forEach(names, (node) => start(node, node === "a" ? wide : theirs))
        for (let i = 0; i < commands; i++) yield* at("b").propose("a")
        yield* Effect.ignore(at("a").transferLeadership({ to: NodeId.make("a") }))
        yield* Effect.sleep(500)
      }))

  for (const caller of names) {
    it.sim(
      `on ${algorithm}, one node with another filter follows the others, also if ${caller} takes the command`,
      { seeds: 2, allowsDefect: () => true },
      quiet(Effect.forEach([1, 2, 3, 4], (commands) =>
        Effect.scoped(Effect.gen(function*() {
          const { at } = yield* mixed(narrow, commands)
          expect(Exit.isSuccess(yield* Effect.exit(at(caller).propose("long")))).toBe(false)
          expect(yield* Effect.delay(restartsOf({ at }), 5_000)).toEqual([1, 0, 0])
          expect(yield* at("b").propose("b")).toBe(1)
          expect(yield* at("a").read(Object.keys)).toEqual(["a", "b"])
        }))))
    )
  }

  for (const [direction, chosen, keys] of [["back", narrow, ["a", "b"]], ["ahead", wide, ["a", "long", "b"]]]) {
    it.sim(
      `on ${algorithm}, two nodes that disagree while the third is down say so, and the deploy can go ${direction}`,
      { seeds: 2, allowsDefect: () => true },
      quiet(Effect.scoped(Effect.gen(function*() {
        const { at, restart, stop } = yield* mixed(narrow, 1)
        yield* stop("c")
        expect((yield* Effect.flip(at("a").propose("long", { timeout: 20_000 })))._tag).toBe("OutcomeUnknown")
        const { commitIndex, problem } = yield* at("b").status
        expect(problem).toContain("in another way than a, so")
        expect(yield* Effect.flip(at("b").propose("c"))).toMatchObject({ _tag: "Unavailable", detail: problem })
        expect((yield* Effect.delay(at("b").status, 5_000)).commitIndex - commitIndex).toBeLessThan(5)
        yield* restart(chosen === wide ? "b" : "a", chosen)
        expect(yield* Effect.delay(at("b").propose("b"), 5_000)).toBe(1)
        expect(yield* at("a").read(Object.keys)).toEqual(keys)
      })))
    )
  }

  it.sim(
    `on ${algorithm}, the last node with a filter serves beside those without one`,
    { seeds: 1, allowsDefect: () => true },
    quiet(Effect.forEach([plain, hidden["in a transformation"]], (shape) =>
      Effect.scoped(Effect.gen(function*() {
        const { at, restart, start } = yield* trio
        yield* Effect.forEach(names, (node) => start(node, release(9, "Key", shape)))
        yield* at("a").propose("a")
        yield* Effect.forEach(["b", "c"], (node) => restart(node, release(undefined, "Key", shape)))
        expect(yield* Effect.delay(at("a").propose("b", { timeout: 8_000 }), 3_000)).toBe(1)
      }))))
  )

  it.sim(
    `on ${algorithm}, a call at a follower waits for no heartbeat`,
    { seeds: 1, allowsDefect: () => true },
    quiet(Effect.scoped(Effect.gen(function*() {
      const { at } = yield* mixed(wide, 1)
      const began = yield* Clock.currentTimeMillis
      yield* Effect.repeat(at("b").propose("a"), { times: 9 })
      expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(200)
    })))
  )

  it.sim(
    `on ${algorithm}, the other nodes record a batch whose proposer has stopped, and go on`,
    { seeds: 10, allowsDefect: () => true },
    quiet(Effect.scoped(Effect.gen(function*() {
      const { at, start, stop } = yield* trio
      yield* Effect.forEach(names, (node) => start(node, wide))
      yield* Effect.forEach(names, (node) => at(node).propose(node))
      yield* Effect.forkChild(at("c").propose("long"))
      for (let turns = yield* Random.nextIntBetween(0, 20, { halfOpen: true }); turns > 0; turns--) {
        yield* Effect.yieldNow
      }
      yield* stop("c")
      const keysAt = (node) => Effect.delay(at(node).read((state) => Object.keys(state)), 2_000)
      expect(yield* keysAt("a")).toEqual(yield* keysAt("b"))
      expect(yield* at("a").propose("last")).toBe(1)
    })))
  )

  it.sim(
    `on ${algorithm}, recording outcomes through losses and restarts keeps each answer true, and all calls end`,
    { seeds: 5, allowsDefect: () => true },
    quiet(Effect.scoped(Effect.gen(function*() {
      const faults = FaultInjection.layer({
        seed: yield* Random.nextIntBetween(1, 1e6, { halfOpen: true }),
        faults: { loss: 0.15 }
      })
      const ground = yield* Layer.build(
        Layer.merge(Storage.layerMemory, Layer.provide(faults, Network.layerMemory({ serialise: true })))
      )
      const { at, restart, start, stop } = yield* cluster(algorithm, () => Layer.succeedContext(ground), {
        snapshotEvery: 8
      })
      yield* Effect.forEach(names, (node) => start(node, wide))
      const answers = new Map()
      const propose = (node, key, options?) =>
        Effect.map(
          Effect.exit(Effect.suspend(() => at(node).propose(key, options))),
          (exit) => answers.set(key, Exit.isSuccess(exit) ? "executed" : Cause.squash(exit.cause)._tag)
        )
      const keysOf = (node) =>
        Array.from({ length: 20 }, (_, i) => i % 4 === 0 ? `too long ${node}${i}` : `${node}${i}`)
      // some deadlines fall between a batch and its outcome
      const calls = (node) =>
        Effect.forEach(
          keysOf(node),
          (key) =>
            Effect.flatMap(
              Random.choice([20, 100, 2_000]),
              (timeout) => Effect.delay(propose(node, key, { timeout }), 100)
            )
        )
      yield* Effect.all(
        [...names.map(calls), Effect.forEach(names, (node) => Effect.delay(restart(node, wide), 700))],
        { concurrency: "unbounded" }
      )
      yield* propose("a", "last", { timeout: 60_000 })
      const state = yield* at("a").read((state) => state, { timeout: 60_000 })
      const allowed = {
        executed: [1],
        OutcomeUnknown: [undefined, 1],
        Unavailable: [undefined],
        ApplyFailed: [undefined]
      }
      for (const [key, answer] of answers) expect(allowed[answer], `${key}: ${answer}`).toContain(state[key])
      expect(answers.get("last")).toBe("executed")
      yield* Effect.forEach(names, stop)
    })))
  )
}

const raftTrio = Effect.gen(function*() {
  const network = Layer.provideMerge(FaultInjection.layer({ seed: 1 }), Network.layerMemory({ serialise: true }))
  const ground = yield* Layer.build(Layer.merge(Storage.layerMemory, network))
  const nodes = yield* cluster("Raft", () => Layer.succeedContext(ground), { snapshotEvery: 4 })
  const problems = Effect.forEach(names, (node) => Effect.map(nodes.at(node).status, ({ problem }) => problem))
  return { ...nodes, faults: Context.get(ground, FaultInjection.FaultInjection), problems }
})

const onRaft = (name, body) =>
  it.sim(
    name,
    { seeds: 1, allowsDefect: () => true },
    quiet(Effect.scoped(Effect.flatMap(raftTrio, (nodes) => Effect.gen(() => body(nodes)))))
  )

onRaft(
  "replicas with compatible Schemas agree on what a filter has removed",
  function*({ at, restart, start }) {
    const { unwrap, wrap } = hidden["in a transformation"]
    const withFields = (fields) =>
      ReplicatedStateMachine.machine("keys", {
        command: Schema.String,
        result: Schema.Int,
        state: recordOf(keyOf(3), Schema.Struct({ n: Schema.Int, ...fields })).pipe(
          Schema.decodeTo(
            Schema.instanceOf(Box),
            SchemaTransformation.transform({
              decode: wrap,
              encode: unwrap
            })
          )
        ),
        initial: wrap({}),
        apply: (before, key) => [wrap({ ...unwrap(before), [key]: { n: 1 } }), 1]
      })
    yield* Effect.forEach(names, (node) => start(node, withFields({})))
    yield* Effect.andThen(at("a").propose("a"), restart("c", withFields({ note: Schema.optional(Schema.String) })))
    yield* Effect.delay(at("c").propose("long"), 1_000)
    expect(yield* Effect.delay(restartsOf({ at }), 4_000)).toEqual([0, 0, 0])
  }
)

onRaft("a migration has an outcome too", function*({ at, problems, restart, start }) {
  const { schemaOf, wrap } = hidden["in a transformation"]
  const migrating = (limit) =>
    ReplicatedStateMachine.machine("keys", {
      command: Schema.String,
      result: Schema.Int,
      version: 2,
      state: schemaOf(keyOf(limit)),
      initial: wrap({}),
      migration: { from: unfiltered, state: (record) => wrap({ ...record }) },
      apply: (before) => [before, 1]
    })
  yield* Effect.forEach(names, (node) => start(node, unfiltered))
  yield* at("a").propose("long")
  yield* Effect.forEach(names, (node) => restart(node, migrating(node === "c" ? 3 : 9)))
  expect(yield* Effect.delay(restartsOf({ at }), 8_000)).toEqual([0, 0, 1])
  expect(yield* problems).toEqual([undefined, undefined, undefined])
  expect(yield* at("c").read((box) => box.open())).toEqual({ long: 1 })
})

/** The leader `c` executes the key "long", and is cut off before it can record that. The others have the narrow filter. */
function* cutOff({ at, faults, start }) {
  const isolating = ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: recordOf(keyOf(9)),
    initial: {},
    apply: (before, key) => {
      if (key === "long") Effect.runSync(faults.isolate(NodeId.make("c")))
      return [{ ...before, [key]: (before[key] ?? 0) + 1 }, 1]
    }
  })
  yield* Effect.forEach(names, (node) => start(node, node === "c" ? isolating : narrow))
  yield* at("a").propose("a")
  yield* Effect.andThen(Effect.ignore(at("c").transferLeadership({ to: NodeId.make("c") })), Effect.sleep(500))
  const watched = []
  yield* Effect.forkChild(Stream.runForEach(at("c").watch(), ({ command }) => Effect.succeed(watched.push(command))))
  expect((yield* Effect.flip(Effect.delay(at("c").propose("long"), 10)))._tag).toBe("OutcomeUnknown")
  return watched
}

onRaft("a watcher gets no unrecorded command that a snapshot has replaced", function*(nodes) {
  const watched = yield* cutOff(nodes)
  for (let i = 0; i < 12; i++) yield* Effect.delay(nodes.at("a").propose("b"), 20)
  yield* Effect.andThen(nodes.faults.heal, Effect.sleep(3_000))
  expect([watched, yield* nodes.at("c").read(Object.keys)]).toEqual([[], ["a", "b"]])
})

onRaft(
  "without a quorum, a stale read gets the recorded state, and a stop does not wait for a record",
  function*(nodes) {
    yield* cutOff(nodes)
    expect(yield* nodes.at("c").read(Object.keys, { level: "stale" })).toEqual(["a"])
    const began = yield* Clock.currentTimeMillis
    yield* nodes.stop("c")
    expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(1_000) // of virtual time
  }
)

const four = ["a", "b", "c", "d"]
const pbftCluster = Effect.gen(function*() {
  const pairs = four.map((node) => [node, Pbft.generateKeys()])
  const publicKeys = Object.fromEntries(pairs.map(([node, { publicKey }]) => [node, publicKey]))
  const ground = yield* Layer.build(Layer.merge(Storage.layerMemory, Network.layerMemory({ serialise: true })))
  const layer = (options) => {
    const { privateKey } = Object.fromEntries(pairs)[options.node]
    return Pbft.layer({ ...options, nodes: four, authentication: { _tag: "Ed25519", privateKey, publicKeys } })
  }
  const nodes = yield* cluster(layer, () => Layer.succeedContext(ground), { snapshotEvery: 4 })
  const halted = Effect.delay(
    Effect.filter(
      four,
      (node) => Effect.map(nodes.at(node).status, ({ problem }) => problem?.includes(otherOutcome) === true)
    ),
    3_000
  )
  return { ...nodes, halted }
})

for (const caller of ["a", "d"]) {
  it.sim(
    `on PBFT, a member with another filter stops alone, also if ${caller} takes the command`,
    { seeds: 1, allowsDefect: () => true },
    quiet(Effect.scoped(Effect.gen(function*() {
      const { at, halted, restart, start } = yield* pbftCluster
      yield* Effect.forEach(four, (node) => start(node, node === "d" ? narrow : wide))
      yield* at("a").propose("a")
      yield* Effect.exit(at(caller).propose("long"))
      expect(yield* halted).toEqual(["d"])
      yield* Effect.andThen(at("b").propose("b"), restart("d", wide))
      expect(yield* at("d").read(Object.keys)).toEqual(["a", "long", "b"])
    })))
  )
}

it.sim(
  "on PBFT, a change of the filter on more than f members keeps each answer true",
  { seeds: 4, allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { at, halted, restart, start } = yield* pbftCluster
    const count = yield* Random.nextIntBetween(2, 4, { halfOpen: true })
    yield* Effect.forEach(four, (node, i) => start(node, i < count ? narrow : wide))
    yield* at("a").propose("a")
    const isAcknowledged = Exit.isSuccess(yield* Effect.exit(at("d").propose("long")))
    const stopped = yield* halted
    const decided = stopped.includes("d") ? narrow : wide
    yield* Effect.forEach(stopped, (node) => restart(node, decided))
    const states = yield* Effect.forEach(four, (node) => at(node).read((state) => "long" in state, { timeout: 60_000 }))
    expect(states).toEqual(four.map(() => decided === wide))
    if (decided === narrow) expect(isAcknowledged).toBe(false)
  })))
)

it.sim(
  "a learner with another filter does not outvote the only voter",
  { seeds: 1, allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const ground = yield* Layer.build(Layer.merge(Storage.layerMemory, Network.layerMemory({ serialise: true })))
    const layer = (options) => algorithms.Raft({ ...options, nodes: ["a"], joins: options.node !== "a" })
    const { at, start } = yield* cluster(layer, () => Layer.succeedContext(ground))
    yield* Effect.flatMap(start("a", wide), () => at("a").propose("a"))
    yield* start("d", narrow)
    yield* at("a").changeMembership([{ _tag: "AddLearner", id: NodeId.make("d"), promote: false }])
    yield* Effect.delay(at("d").propose("b"), 2_000)
    yield* Effect.exit(at("d").propose("long"))
    expect(yield* Effect.delay(at("a").read(Object.keys), 2_000)).toEqual(["a", "b", "long"])
  })))
)

onRaft("a replica that has loaded a snapshot agrees with those that share parts of the state", function*(nodes) {
  const copying = ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Array(hidden["beside another index signature"].schemaOf(keyOf(3))),
    initial: [],
    apply: (all, command) => [[...all, command === "add" ? { xlong: 1 } : all[0]], 1]
  })
  yield* Effect.forEach(names, (node) => nodes.start(node, copying))
  yield* Effect.forEach(["add", "copy"], (command) => nodes.at("a").propose(command))
  yield* Effect.delay(nodes.restart("c", copying), 500)
  yield* Effect.delay(nodes.at("a").propose("copy"), 1_500)
  expect(yield* Effect.delay(restartsOf(nodes), 4_000)).toEqual([0, 0, 0])
})

onRaft("filters that remove equally many keys, but other ones, have different outcomes", function*(nodes) {
  const { schemaOf, wrap } = hidden["in a transformation"]
  const refusing = (refused) =>
    ReplicatedStateMachine.machine("keys", {
      command: Schema.String,
      result: Schema.Int,
      state: schemaOf(
        Schema.String.check(Schema.makeFilter((key) => !refused.includes(key), { identifier: "Key" }))
      ),
      initial: wrap({}),
      apply: (_, keys) => [wrap(Object.fromEntries(Array.from(keys, (key) => [key, 1]))), 1]
    })
  yield* Effect.forEach(names, (node) => nodes.start(node, refusing(node === "c" ? "ps" : "qr")))
  yield* Effect.forEach(["a", "pqrs"], (keys) => nodes.at("a").propose(keys))
  expect(yield* Effect.delay(restartsOf(nodes), 4_000)).toEqual([0, 0, 1])
  expect(yield* nodes.at("c").read((box) => box.open())).toEqual({ p: 1, s: 1 })
})

for (const [kind, other] of [["two identifiers", "Other"], ["one identifier", "Key"]]) {
  onRaft(`a key that one record loses differs from one that two records with ${kind} lose`, function*(nodes) {
    const twice = (limit) =>
      ReplicatedStateMachine.machine("keys", {
        command: Schema.String,
        result: Schema.Int,
        state: Schema.Struct({ x: recordOf(keyOf(limit)), y: recordOf(keyOf(3, other)) }).pipe(
          Schema.decodeTo(
            Schema.instanceOf(Box),
            SchemaTransformation.transform({ decode: (both) => new Box(both), encode: (box) => box.open() })
          )
        ),
        initial: new Box({ x: {}, y: {} }),
        apply: (_, key) => [new Box({ x: { [key]: 1 }, y: { [key]: 1 } }), 1]
      })
    yield* Effect.forEach(names, (node) => nodes.start(node, twice(node === "c" ? 9 : 3)))
    yield* Effect.forEach(["a", "long"], (key) => nodes.at("a").propose(key))
    expect(yield* Effect.delay(restartsOf(nodes), 4_000)).toEqual([0, 0, 1])
    expect(yield* nodes.at("c").read((box) => box.open())).toEqual({ x: {}, y: {} })
  })
}
