/** A filter on the keys of a record decides whether a command fails. The replay after a kill must not decide it in another way. */
import { Context, Effect, Exit, Fiber, Layer, Random, Schema, Stream } from "effect"
import {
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
import { it } from "../../../../simulated.js"
import { quiet } from "../../../support.js"
import { hidden, narrow, otherOutcome, plain, recordOf, release, unfiltered, wide } from "./keyFilters.js"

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

/** Returns why a node has not started, or has stopped. */
const refusalUnder = (life, machine) =>
  during(life, machine, (replica) => Effect.map(Effect.delay(replica.status, 5_000), ({ problem }) => problem)).pipe(
    Effect.catch(({ message }) => Effect.succeed(message))
  )

for (const [name, ground] of Object.entries(grounds)) {
  const test = (rule: string, body, seeds = 1) =>
    it.sim(
      `on ${name}, ${rule}`,
      { seeds, allowsDefect: () => true },
      quiet(Effect.scoped(Effect.flatMap(ground, body)))
    )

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
    test(`${change} follows the recorded decisions after a kill`, (next) =>
      Effect.gen(function*() {
        yield* addAndDie(next(), before)
        expect(yield* keysUnder(next(), after)).toEqual(keys)
        expect(yield* keysUnder(next(), before)).toEqual(keys)
      }))
  }

  for (const [place, shape] of Object.entries(hidden)) {
    const isRefused = place.includes("index signature")
    test(`a narrower filter ${place} ${isRefused ? "is refused" : "keeps the key"} after a kill`, (next) =>
      Effect.gen(function*() {
        expect(yield* addAndDie(next(), release(9, "Key", shape))).toBe(true)
        expect((yield* refusalUnder(next(), release(3, "Key", shape)))?.includes(otherOutcome)).toBe(
          isRefused || undefined
        )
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
      const [before, after] = [9, 3].map((limit) => release(limit, "Key", hidden["beside another index signature"]))
      yield* addAndDie(next(), before)
      vi.stubEnv("SYNOD_ACCEPT_DISK", /SYNOD_ACCEPT_DISK=(\S+)/.exec(yield* refusalUnder(next(), after))[1])
      expect(yield* Effect.ensuring(keysUnder(next(), after), Effect.sync(() => vi.unstubAllEnvs()))).toEqual(["a"])
      expect(yield* keysUnder(next(), after)).toEqual(["a"])
    }))

  test(
    "whenever the kill comes, a key that a caller, a reader or a watcher has seen stays",
    (next) =>
      Effect.gen(function*() {
        const [life, seen] = [next(), new Set()]
        yield* during(life, wide, (replica) =>
          Effect.gen(function*() {
            yield* Effect.andThen(replica.propose("a"), Effect.sleep(100))
            yield* Effect.forkChild(
              Stream.runForEach(replica.watch(), ({ command }) => Effect.succeed(seen.add(command)))
            )
            const add = (key) => Effect.map(replica.propose(key), () => seen.add(key))
            const look = (level) =>
              replica.read((state) => Object.keys(state).forEach((key) => seen.add(key)), { level })
            const calls = yield* Effect.forkChild(Effect.forEach(["b", "long"], add))
            for (let turns = yield* Random.nextIntBetween(0, 12, { halfOpen: true }); turns > 0; turns--) {
              yield* Effect.all([Effect.yieldNow, look("stale"), Effect.forkChild(look("linearizable"))])
            }
            yield* Effect.andThen(life.kill, Fiber.await(calls))
          }))
        expect(yield* refusalUnder(next(), narrow)).toBeUndefined()
        expect(yield* keysUnder(next(), wide)).toEqual(expect.arrayContaining([...seen]))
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
  { seeds: 1, allowsDefect: () => true },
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

const item = Schema.Struct({ n: Schema.Int })
const withTwoTypes = {
  schemaOf: (key) =>
    Schema.StructWithRest(Schema.Struct({}), [
      recordOf(Schema.TemplateLiteral(["l", Schema.String]), Schema.Struct({ m: Schema.Int })),
      recordOf(key, Schema.Struct({ m: Schema.Int, ...item.fields }))
    ]),
  wrap: (record) => Object.fromEntries(Object.entries(record).map(([key, n]) => [key, { m: 0, n }])),
  unwrap: (state) => Object.fromEntries(Object.entries(state).map(([key, { n }]) => [key, n]))
}

for (
  const [place, shape] of [
    ...Object.entries(hidden).filter(([place]) => place.includes("signature")),
    ["beside an index signature with fewer fields", withTwoTypes]
  ]
) {
  it.sim(
    `a stored key that a narrower filter ${place} would lose is refused at the start`,
    { seeds: 1, allowsDefect: () => true },
    quiet(Effect.scoped(Effect.gen(function*() {
      const next = yield* grounds.Raft
      yield* during(next(), release(9, "Key", shape), (replica) => replica.propose("long"))
      expect((yield* Effect.flip(keysUnder(next(), release(3, "Key", shape))))._tag).toBe("RecoveryFailed")
      expect(yield* during(next(), release(9, "Key", shape), (replica) => replica.read(shape.unwrap))).toEqual({
        long: 1
      })
    })))
  )
}

for (const [place, shape] of Object.entries(hidden).filter(([place]) => !place.includes("signature"))) {
  it.sim(
    `a narrower filter ${place} keeps a stored key through later commands and snapshots`,
    { seeds: 1, allowsDefect: () => true },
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
  { seeds: 1, allowsDefect: () => true },
  quiet(Effect.scoped(Effect.gen(function*() {
    const { Int, String: Text, Struct, TaggedStruct } = Schema
    const key = Text.check(Schema.makeFilter((key) => key.length < 3, { identifier: "Key" }))
    const items = Schema.Record(key, Struct({ name: Text }))
    const storing = (fields) =>
      ReplicatedStateMachine.machine("keys", {
        command: Struct({ name: Text, ...fields }),
        result: Int,
        state: Schema.Union([TaggedStruct("Closed", {}), TaggedStruct("Open", { items })]),
        initial: { _tag: "Open", items: {} },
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
    const later = storing({
      note: Text.pipe(
        Schema.withDecodingDefaultType(Effect.succeed("")),
        Schema.withConstructorDefault(Effect.succeed(""))
      )
    })
    expect(yield* keysUnder(next(), later, { unwrap: ({ items }) => items })).toEqual(["x", "y"])
  })))
)
