/** A filter on the keys of a record decides whether a command fails. After a kill, the replay asks the filter of the new code. */
import { Context, Effect, Exit, Layer, Schema } from "effect"
import { LogConsensus, MemoryLog, Network, NodeId, Raft, ReplicatedStateMachine, SharedLog, Storage } from "synod"
import { StorageClosed } from "synod/storage/StorageError"
import { expect } from "vitest"
import { it } from "../../../simulated.js"
import { quiet } from "../../support.js"

const release = (limit: number, identifier = "Key") => {
  const key = Schema.String.pipe(Schema.filter((key) => key.length < limit, { identifier }))
  return ReplicatedStateMachine.machine("keys", {
    command: Schema.String,
    result: Schema.Int,
    state: Schema.Record({ key, value: Schema.Int }),
    initial: {},
    apply: (before, key) => [{ ...before, [key]: 1 }, 1]
  })
}
const [wide, narrow] = [release(9), release(3)]

/** Each returns a function that prepares one lifetime of a node. After `kill`, the node stores nothing more. */
const grounds = {
  Raft: Effect.map(Layer.build(Storage.layerMemory), (context) => () => {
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
      layer: Raft.layer({ node: "a", nodes: ["a"] }).pipe(
        Layer.provide(Network.layerMemory()),
        Layer.provide(Layer.succeed(Storage.Storage, { ...storage, open }))
      )
    }
  }),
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

for (const [name, ground] of Object.entries(grounds)) {
  const test = (rule: string, body) =>
    it.sim(`on ${name}, ${rule}`, { seeds: 1 }, quiet(Effect.scoped(Effect.flatMap(ground, body))))

  test("a command that the filter has failed stays failed after a kill", (next) =>
    Effect.gen(function*() {
      expect(yield* addAndDie(next(), narrow)).toBe(false)
      expect(yield* keysUnder(next(), narrow)).toEqual(["a"])
    }))

  test("a filter with a new identifier is refused after a kill, and the earlier release still has the key", (next) =>
    Effect.gen(function*() {
      expect(yield* addAndDie(next(), wide)).toBe(true)
      const error = yield* Effect.flip(keysUnder(next(), release(3, "ShortKey")))
      expect(error.message).toContain("was string (Key) and is string (ShortKey)")
      expect(yield* keysUnder(next(), wide)).toEqual(["a", "long"])
    }))
}
