/** A filter on the keys of a record decides whether a command fails. The replay after a kill must not decide it in another way. */
import { Cause, Clock, Context, Effect, Exit, Fiber, HashMap, Layer, Option, Random, Schema, Stream } from "effect"
import {
  FaultInjection,
  LogConsensus,
  MemoryLog,
  MultiPaxos,
  Network,
  NodeId,
  Pbft,
  Raft,
  ReplicatedStateMachine,
  SharedLog,
  Storage
} from "synod"
import { StorageClosed } from "synod/storage/StorageError"
import { expect, vi } from "vitest"
import { it } from "../../../simulated.js"
import { quiet } from "../../support.js"
import { algorithms, cluster, names } from "./upgrades.js"

class Box {
  readonly #record
  constructor(record) {
    this.#record = record
  }
  open() {
    return this.#record
  }
}

const keyOf = (limit, identifier = "Key") =>
  Schema.String.pipe(Schema.filter((key) => key.length < limit, { identifier }))
const recordOf = (key, value = Schema.Int) => Schema.Record({ key, value })
const plain = { schemaOf: recordOf, wrap: (record) => record, unwrap: (state) => state }

/** In these places the filter fails no command. It removes the key instead. */
const hidden = {
  "in a transformation": {
    schemaOf: (key) =>
      Schema.transform(recordOf(key), Schema.instanceOf(Box), {
        decode: (record) => new Box(record),
        encode: (box) => box.open()
      }),
    wrap: (record) => new Box(record),
    unwrap: (box) => box.open()
  },
  "in JSON within a HashMap": {
    schemaOf: (key) => Schema.HashMap({ key: Schema.String, value: Schema.parseJson(recordOf(key)) }),
    wrap: (record) => HashMap.make(["only", record]),
    unwrap: (map) => Option.getOrThrow(HashMap.get(map, "only"))
  },
  "beside another index signature": {
    ...plain,
    schemaOf: (key) => Schema.Struct({}, recordOf(key), recordOf(Schema.TemplateLiteral("x", Schema.String)))
  },
  "in a union": { ...plain, schemaOf: (key) => Schema.Union(Schema.Struct({ a: Schema.Int }), recordOf(key)) },
  "in a union of Options": {
    schemaOf: (key) =>
      Schema.Union(
        ...[Schema.Struct({ a: Schema.Int }), recordOf(key)].map((of) => Schema.Struct({ o: Schema.Option(of) }))
      ),
    wrap: (record) => ({ o: Option.some(record) }),
    unwrap: ({ o }) => o.value
  }
}

const release = (limit: number | undefined, identifier = "Key", { schemaOf, unwrap, wrap } = plain) => {
  const key = limit === undefined ? Schema.String : keyOf(limit, identifier)
  return ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: schemaOf(key),
    initial: wrap({}),
    apply: (before, key) => [wrap({ ...unwrap(before), [key]: (unwrap(before)[key] ?? 0) + 1 }), 1]
  })
}
const [wide, narrow, unfiltered] = [release(9), release(3), release(undefined)]

const journaled = (algorithm, options = {}) =>
  Effect.map(Layer.build(Storage.layerMemory), (context) => () => {
    const storage = Context.get(context, Storage.Storage)
    let isKilled = false
    const open = (options) =>
      isKilled ? Effect.never : Effect.map(storage.open(options), (journal) => ({
        ...journal,
        unsafeAppend: (frame, onDurable) => {
          if (!isKilled) return journal.unsafeAppend(frame, onDurable)
          onDurable(new StorageClosed({ node: NodeId.make("a") }))
          return 0
        }
      }))
    return {
      kill: Effect.sync(() => void (isKilled = true)),
      layer: algorithm.layer({ node: "a", nodes: ["a"], ...options }).pipe(
        Layer.provide(Network.layerMemory()),
        Layer.provide(Layer.succeed(Storage.Storage, { ...storage, open }))
      )
    }
  })

/** Each returns a function that prepares one lifetime of a node. After `kill`, the node stores nothing more. */
const grounds = {
  Raft: journaled(Raft),
  "Multi-Paxos": journaled(MultiPaxos),
  "a shared log": Effect.sync(() => {
    const log = MemoryLog.make()
    let lives = 0
    return () => {
      const node = `n${++lives}`
      const connection = Layer.succeed(SharedLog.SharedLog, log.connect(node))
      return { kill: log.cut(node), layer: Layer.provide(LogConsensus.layer({ node, cluster: "keys" }), connection) }
    }
  })
}

/** Starts a node, and uses its replica until the node stops. */
const during = ({ layer }, machine, use) =>
  Effect.flatMap(ReplicatedStateMachine.Consensus, (consensus) => consensus.replicate(machine)).pipe(
    Effect.flatMap(use),
    Effect.scoped,
    Effect.provide(layer)
  )

/** Adds a short key and a long one, and is killed before a snapshot has the long one. Returns whether it was acknowledged. */
const addAndDie = (life, machine) =>
  during(life, machine, (replica) =>
    Effect.gen(function*() {
      yield* replica.propose("a")
      yield* Effect.sleep(100) // new data get a snapshot at once
      const exit = yield* Effect.exit(replica.propose("long"))
      yield* life.kill
      return Exit.isSuccess(exit)
    }))

const keysUnder = (life, machine, { unwrap } = plain) =>
  during(life, machine, (replica) => replica.read((state) => Object.keys(unwrap(state))))

const otherOutcome = "in another way than the node that has recorded them"

/** Returns why a node has not started, or has stopped. */
const refusalUnder = (life, machine) =>
  during(life, machine, (replica) => Effect.map(Effect.delay(replica.status, 5_000), ({ problem }) => problem)).pipe(
    Effect.catchAll(({ message }) => Effect.succeed(message))
  )

for (const [name, ground] of Object.entries(grounds)) {
  const test = (rule: string, body, seeds = 1) =>
    it.sim(`on ${name}, ${rule}`, { seeds }, quiet(Effect.scoped(Effect.flatMap(ground, body))))

  test("a command that the filter has failed stays failed after a kill", (next) =>
    Effect.gen(function*() {
      expect(yield* addAndDie(next(), narrow)).toBe(false)
      expect(yield* keysUnder(next(), narrow)).toEqual(["a"])
    }))

  for (
    const [change, before, after, keys] of [
      ["a narrower filter", wide, narrow, ["a", "long"]],
      ["a wider filter", narrow, wide, ["a"]],
      ["a release without the filter", narrow, unfiltered, ["a"]]
    ]
  ) {
    test(`${change} is refused after a kill, and starts after a clean stop of the earlier release`, (next) =>
      Effect.gen(function*() {
        yield* addAndDie(next(), before)
        expect(yield* refusalUnder(next(), after)).toContain(otherOutcome)
        expect(yield* keysUnder(next(), before)).toEqual(keys)
        expect(yield* keysUnder(next(), after)).toEqual(keys)
      }))
  }

  for (const [place, shape] of Object.entries(hidden)) {
    test(`a narrower filter ${place} is refused after a kill`, (next) =>
      Effect.gen(function*() {
        expect(yield* addAndDie(next(), release(9, "Key", shape))).toBe(true)
        expect(yield* refusalUnder(next(), release(3, "Key", shape))).toContain(otherOutcome)
        expect(yield* keysUnder(next(), release(9, "Key", shape), shape)).toEqual(["a", "long"])
      }))
  }

  test("a changed filter starts after a kill if it decides the commands in the same way", (next) =>
    Effect.gen(function*() {
      yield* addAndDie(next(), wide)
      expect(yield* keysUnder(next(), release(5))).toEqual(["a", "long"])
    }))

  test("an operator can accept the other results, once", (next) =>
    Effect.gen(function*() {
      yield* addAndDie(next(), wide)
      vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=(\S+)/.exec(yield* refusalUnder(next(), narrow))[1])
      expect(yield* Effect.ensuring(keysUnder(next(), narrow), Effect.sync(() => vi.unstubAllEnvs()))).toEqual(["a"])
      expect(yield* keysUnder(next(), narrow)).toEqual(["a"])
    }))

  test(
    "whenever the kill comes, a key that a caller, a reader or a watcher has seen stays",
    (next) =>
      Effect.gen(function*() {
        const [life, seen] = [next(), new Set()]
        yield* during(life, wide, (replica) =>
          Effect.gen(function*() {
            yield* Effect.zipRight(replica.propose("a"), Effect.sleep(100))
            yield* Effect.fork(Stream.runForEach(replica.watch(), ({ command }) => Effect.succeed(seen.add(command))))
            const add = (key) => Effect.map(replica.propose(key), () => seen.add(key))
            const look = (level) =>
              replica.read((state) => Object.keys(state).forEach((key) => seen.add(key)), { level })
            const calls = yield* Effect.fork(Effect.forEach(["b", "long"], add))
            for (let turns = yield* Random.nextIntBetween(0, 12); turns > 0; turns--) {
              yield* Effect.all([Effect.yieldNow(), look("stale"), Effect.fork(look("linearizable"))])
            }
            yield* Effect.zipRight(life.kill, Fiber.await(calls))
          }))
        const isRefused = (yield* refusalUnder(next(), narrow)) !== undefined
        expect(yield* keysUnder(next(), wide)).toEqual(expect.arrayContaining([...seen]))
        if (seen.has("long")) expect(isRefused).toBe(true)
      }),
    40
  )

  test("a filter with a new identifier is refused after a kill, and the earlier release still has the key", (next) =>
    Effect.gen(function*() {
      expect(yield* addAndDie(next(), wide)).toBe(true)
      const error = yield* Effect.flip(keysUnder(next(), release(3, "ShortKey")))
      expect(error.message).toContain("was string (Key) and is string (ShortKey)")
      expect(yield* keysUnder(next(), wide)).toEqual(["a", "long"])
    }))
}

it.sim(
  "on PBFT, a narrower filter is refused after a kill, and the earlier release still has the key",
  { seeds: 1 },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { privateKey, publicKey } = Pbft.generateKeys()
    const next = yield* journaled(Pbft, {
      authentication: { _tag: "Ed25519", privateKey, publicKeys: { a: publicKey } }
    })
    expect(yield* addAndDie(next(), wide)).toBe(true)
    expect(yield* refusalUnder(next(), narrow)).toContain(otherOutcome)
    expect(yield* keysUnder(next(), wide)).toEqual(["a", "long"])
  })))
)

it.sim(
  "a stored key that none of several index signatures accepts any more is refused, and not dropped",
  { seeds: 1 },
  quiet(Effect.scoped(Effect.gen(function*() {
    const [next, shape] = [yield* grounds.Raft, hidden["beside another index signature"]]
    yield* during(next(), release(9, "Key", shape), (replica) => replica.propose("long"))
    expect((yield* Effect.flip(keysUnder(next(), release(3, "Key", shape))))._tag).toBe("RecoveryFailed")
    expect(yield* keysUnder(next(), release(9, "Key", shape))).toEqual(["long"])
  })))
)

for (const [place, shape] of Object.entries(hidden).filter(([place]) => !place.includes("signature"))) {
  it.sim(
    `a narrower filter ${place} keeps a stored key through later commands and snapshots`,
    { seeds: 1 },
    quiet(Effect.scoped(Effect.gen(function*() {
      const next = yield* grounds.Raft
      yield* during(
        next(),
        release(9, "Key", shape),
        (replica) => Effect.forEach(["a", "long"], (key) => replica.propose(key))
      )
      yield* during(next(), release(3, "Key", shape), (replica) => replica.propose("a"))
      expect(yield* keysUnder(next(), release(9, "Key", shape), shape)).toEqual(["a", "long"])
    })))
  )
}

it.sim(
  "a field that the state lacks is no part of an outcome, so a command can get one",
  { seeds: 1 },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { Int, String: Text, Struct, TaggedStruct } = Schema
    const key = Text.pipe(Schema.filter((key) => key.length < 3, { identifier: "Key" }))
    const items = Schema.Record({ key, value: Struct({ name: Text }) })
    const storing = (fields) =>
      ReplicatedStateMachine.machine("keys", {
        command: Struct({ name: Text, ...fields }),
        result: Int,
        state: Schema.Union(TaggedStruct("Closed", {}), TaggedStruct("Open", { items })),
        initial: { _tag: "Open", items: {}, extra: 1 },
        apply: (before, command) => [{ ...before, items: { ...before.items, [command.name]: command } }, 1]
      })
    const next = yield* grounds.Raft
    const life = next()
    yield* during(
      life,
      storing({}),
      (replica) =>
        Effect.all([Effect.delay(replica.propose({ name: "x" }), 1_000), replica.propose({ name: "y" }), life.kill])
    )
    const later = storing({ note: Schema.optionalWith(Text, { default: () => "" }) })
    expect(yield* keysUnder(next(), later, { unwrap: ({ items }) => items })).toEqual(["x", "y"])
  })))
)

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

  it.sim(
    `on ${algorithm}, a follower with another filter answers as it has recorded`,
    { seeds: 1 },
    quiet(Effect.scoped(Effect.gen(function*() {
      const { at } = yield* mixed(narrow, 1)
      const answer = yield* Effect.exit(at("b").propose("long"))
      const look = (node) => Effect.option(at(node).read((state) => "long" in state, { level: "stale" }))
      // if the leader has recorded the batch first, the follower has stopped, and its caller knows nothing
      const isUnknown = Exit.isFailure(answer) && Cause.squash(answer.cause)._tag === "OutcomeUnknown"
      const seen = (yield* Effect.delay(Effect.forEach(names, look), 3_000)).flatMap(Option.toArray)
      expect(new Set(seen)).toEqual(new Set([isUnknown || Exit.isSuccess(answer)]))
    })))
  )

  it.sim(
    `on ${algorithm}, a call at a follower waits for no heartbeat`,
    { seeds: 1 },
    quiet(Effect.scoped(Effect.gen(function*() {
      const { at } = yield* mixed(wide, 1)
      const began = yield* Clock.currentTimeMillis
      yield* Effect.repeatN(at("b").propose("a"), 9)
      expect((yield* Clock.currentTimeMillis) - began).toBeLessThan(200)
    })))
  )

  it.sim(
    `on ${algorithm}, a majority with another filter stops, and takes no snapshot of what it has decided`,
    { seeds: 1 },
    quiet(Effect.forEach([1, 2, 3, 4], (commands) =>
      Effect.scoped(Effect.gen(function*() {
        const { at, restart } = yield* mixed(narrow, commands)
        const isAnswered = Exit.isSuccess(yield* Effect.exit(at("a").propose("long")))
        const problems = yield* Effect.delay(Effect.forEach(names, (node) => at(node).status), 2_000)
        expect(problems.map(({ problem }) => problem).join()).toContain(otherOutcome)
        if (!isAnswered) return
        yield* Effect.forEach(["b", "c"], (node) => restart(node, wide))
        expect(yield* at("b").read((state) => Object.keys(state))).toEqual(["a", "long"])
      }))))
  )

  it.sim(
    `on ${algorithm}, the other nodes record a batch whose proposer has stopped, and go on`,
    { seeds: 10 },
    quiet(Effect.scoped(Effect.gen(function*() {
      const { at, start, stop } = yield* trio
      yield* Effect.forEach(names, (node) => start(node, wide))
      yield* Effect.forEach(names, (node) => at(node).propose(node))
      yield* Effect.fork(at("c").propose("long"))
      for (let turns = yield* Random.nextIntBetween(0, 20); turns > 0; turns--) yield* Effect.yieldNow()
      yield* stop("c")
      const keysAt = (node) => Effect.delay(at(node).read((state) => Object.keys(state)), 2_000)
      expect(yield* keysAt("a")).toEqual(yield* keysAt("b"))
      expect(yield* at("a").propose("last")).toBe(1)
    })))
  )

  it.sim(
    `on ${algorithm}, recording outcomes through losses and restarts keeps each answer true, and all calls end`,
    { seeds: 5 },
    quiet(Effect.scoped(Effect.gen(function*() {
      const faults = FaultInjection.layer({ seed: yield* Random.nextIntBetween(1, 1e6), faults: { loss: 0.15 } })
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
            Effect.flatMap(Random.choice([20, 100, 2_000]), (timeout) =>
              Effect.delay(propose(node, key, { timeout }), 100))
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
  it.sim(name, { seeds: 1 }, quiet(Effect.scoped(Effect.flatMap(raftTrio, (nodes) => Effect.gen(() => body(nodes))))))

onRaft(
  "replicas with compatible Schemas agree on what a filter has removed",
  function*({ at, problems, restart, start }) {
    const { unwrap, wrap } = hidden["in a transformation"]
    const withFields = (fields) =>
      ReplicatedStateMachine.machine("keys", {
        command: Schema.String,
        result: Schema.Int,
        state: Schema.transform(
          recordOf(keyOf(3), Schema.Struct({ n: Schema.Int, ...fields })),
          Schema.instanceOf(Box),
          {
            decode: wrap,
            encode: unwrap
          }
        ),
        initial: wrap({}),
        apply: (before, key) => [wrap({ ...unwrap(before), [key]: { n: 1 } }), 1]
      })
    yield* Effect.forEach(names, (node) => start(node, withFields({})))
    yield* Effect.zipRight(at("a").propose("a"), restart("c", withFields({ note: Schema.optional(Schema.String) })))
    yield* Effect.delay(at("c").propose("long"), 1_000)
    expect(yield* Effect.delay(problems, 1_000)).toEqual([undefined, undefined, undefined])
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
  expect((yield* Effect.delay(problems, 5_000)).join()).toContain(otherOutcome)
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
  yield* Effect.zipRight(Effect.ignore(at("c").transferLeadership({ to: NodeId.make("c") })), Effect.sleep(500))
  const watched = []
  yield* Effect.fork(Stream.runForEach(at("c").watch(), ({ command }) => Effect.succeed(watched.push(command))))
  expect((yield* Effect.flip(Effect.delay(at("c").propose("long"), 10)))._tag).toBe("OutcomeUnknown")
  return watched
}

onRaft("a watcher gets no unrecorded command that a snapshot has replaced", function*(nodes) {
  const watched = yield* cutOff(nodes)
  for (let i = 0; i < 12; i++) yield* Effect.delay(nodes.at("a").propose("b"), 20)
  yield* Effect.zipRight(nodes.faults.heal, Effect.sleep(3_000))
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
