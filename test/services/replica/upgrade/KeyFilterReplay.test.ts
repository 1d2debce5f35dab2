/** A filter on the keys of a record decides whether a command fails. The replay after a kill must not decide it in another way. */
import { Cause, Context, Effect, Exit, Fiber, Layer, Random, Schema } from "effect"
import {
  FaultInjection,
  LogConsensus,
  MemoryLog,
  MultiPaxos,
  Network,
  NodeId,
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

const release = (limit: number | undefined, identifier = "Key") => {
  const key = limit === undefined
    ? Schema.String
    : Schema.String.pipe(Schema.filter((key) => key.length < limit, { identifier }))
  return ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Record({ key, value: Schema.Int }),
    initial: {},
    apply: (before, key) => [{ ...before, [key]: (before[key] ?? 0) + 1 }, 1]
  })
}
const [wide, narrow, unfiltered] = [release(9), release(3), release(undefined)]

const journaled = (algorithm) =>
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
      layer: algorithm.layer({ node: "a", nodes: ["a"] }).pipe(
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

const keysUnder = (life, machine) => during(life, machine, (replica) => replica.read((state) => Object.keys(state)))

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
        expect(yield* refusalUnder(next(), after)).toContain("this release fails other commands at log index")
        expect(yield* keysUnder(next(), before)).toEqual(keys)
        expect(yield* keysUnder(next(), after)).toEqual(keys)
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

  test("whenever the kill comes, a caller that has an answer keeps it", (next) =>
    Effect.gen(function*() {
      const [life, answered] = [next(), []]
      yield* during(life, wide, (replica) =>
        Effect.gen(function*() {
          yield* Effect.zipRight(replica.propose("a"), Effect.sleep(100))
          const add = (key) => Effect.map(replica.propose(key), () => answered.push(key))
          const calls = yield* Effect.fork(Effect.forEach(["b", "long"], add))
          for (let turns = yield* Random.nextIntBetween(0, 12); turns > 0; turns--) yield* Effect.yieldNow()
          yield* Effect.zipRight(life.kill, Fiber.await(calls))
        }))
      const isRefused = (yield* refusalUnder(next(), narrow)) !== undefined
      expect(yield* keysUnder(next(), wide)).toEqual(expect.arrayContaining(answered))
      if (answered.includes("long")) expect(isRefused).toBe(true)
    }), 40)

  test("a filter with a new identifier is refused after a kill, and the earlier release still has the key", (next) =>
    Effect.gen(function*() {
      expect(yield* addAndDie(next(), wide)).toBe(true)
      const error = yield* Effect.flip(keysUnder(next(), release(3, "ShortKey")))
      expect(error.message).toContain("was string (Key) and is string (ShortKey)")
      expect(yield* keysUnder(next(), wide)).toEqual(["a", "long"])
    }))
}

for (const algorithm of Object.keys(algorithms)) {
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
