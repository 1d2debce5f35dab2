/** Machines whose Schemas change between two starts on the same data. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as NodeId from "synod/core/NodeId"
import * as Network from "synod/network/Network"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { StorageClosed } from "synod/storage/StorageError"
import { logged } from "../../../../network/logged.js"
import { going, quiet } from "../../../support.js"

const { Int, String, TaggedStruct, optional } = Schema

const Deposit = TaggedStruct("Deposit", { amount: Int })
const Withdraw = TaggedStruct("Withdraw", { amount: Int })
const Bonus = TaggedStruct("Bonus", { amount: Int })

interface Command {
  readonly _tag?: string
  readonly amount: number
  readonly cents?: number
}
interface Account {
  readonly total: number
  readonly count?: number
}
type Replica = ReplicatedStateMachine.Replica<Account, Command, Account>

const Total = Schema.Struct({ total: Int })

/** The account under these Schemas. Its state is its result, too. */
const account = (command: Schema.Codec<unknown, unknown>, state: Schema.Codec<unknown, unknown>) =>
  ReplicatedStateMachine.machine<Account, Command, Account, unknown, unknown, unknown>("account", {
    command,
    result: state,
    state,
    initial: { total: 0 },
    apply: (before, { _tag, amount }) => {
      const next = {
        ...before,
        total: before.total + (_tag === "Withdraw" ? -amount : _tag === "Bonus" ? 2 * amount : amount)
      }
      return [next, next]
    }
  })

type Machine = ReturnType<typeof account>

const options = { node: "a", nodes: ["a"], seed: 1 }
const keys = Pbft.generateKeys()
const algorithms = {
  Raft: (snapshotEvery: number) => Raft.layer({ ...options, snapshotEvery, checkpointBytes: snapshotEvery * 64 }),
  "Multi-Paxos": (snapshotEvery: number) =>
    MultiPaxos.layer({ ...options, snapshotEvery, checkpointBytes: snapshotEvery * 64 }),
  PBFT: () =>
    Pbft.layer({
      ...options,
      authentication: { _tag: "Ed25519", privateKey: keys.privateKey, publicKeys: { a: keys.publicKey } }
    })
}

type Ground = Context.Context<Network.Network | Storage.Storage>

/** Starts one machine after the other on the same disk. */
const disk = (algorithm: (snapshotEvery: number) => ReturnType<typeof algorithms["Raft"]>, snapshotEvery = 1_000) =>
  Effect.map(
    Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemory)),
    (ground) =>
    <A, E>(
      machine: Machine,
      act: (replica: Replica) => Effect.Effect<A, E>,
      change: (ground: Ground) => Ground = (same) => same
    ) =>
      Layer.build(algorithm(snapshotEvery).pipe(Layer.provide(Layer.succeedContext(change(ground))))).pipe(
        Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine)),
        Effect.flatMap(act),
        Effect.scoped,
        quiet
      )
  )

/** A disk that loses the notes of a frame, as in data that an earlier release wrote. */
const undescribed = (ground: Ground): Ground => {
  const storage = Context.get(ground, Storage.Storage)
  const strip = (frame: Storage.Frame): Storage.Frame => frame.slice(0, 2)
  return Context.add(ground, Storage.Storage, {
    ...storage,
    open: (options) =>
      Effect.map(storage.open(options), (journal) => ({
        recovered: journal.recovered,
        unsafeAppend: (frame, onDurable) => journal.unsafeAppend(strip(frame), onDurable),
        append: (frame) => journal.append(strip(frame)),
        checkpoint: (...told) => journal.checkpoint(...told),
        size: () => journal.size(),
        stats: () => journal.stats()
      }))
  })
}

/** A disk that accepts no writes after the node was killed. */
const mortal = () => {
  let isKilled = false
  const change = (ground: Ground): Ground => {
    const storage = Context.get(ground, Storage.Storage)
    return Context.add(ground, Storage.Storage, {
      ...storage,
      open: (options) =>
        isKilled ? Effect.never : Effect.map(storage.open(options), (journal) => ({
          ...journal,
          unsafeAppend: (frame, onDurable) => {
            if (!isKilled) return journal.unsafeAppend(frame, onDurable)
            onDurable(new StorageClosed({ node: NodeId.make("a") }))
            return 0
          }
        }))
    })
  }
  const kill = Effect.sync(() => {
    isKilled = true
  })
  return { change, kill }
}

const total = (replica: Replica) => replica.read((state) => state.total)
const proposing = (...commands: ReadonlyArray<Command>) => (replica: Replica) =>
  Effect.andThen(Effect.forEach(commands, (command) => replica.propose(command)), total(replica))

const moved = [{ _tag: "Deposit", amount: 100 }, { _tag: "Withdraw", amount: 30 }]

describe.each(["Raft", "Multi-Paxos"] as const)("a machine over %s whose Schemas changed", (name) => {
  const algorithm = algorithms[name]
  const first = account(Schema.Union([Deposit, Withdraw]), Total)
  const sorted = account(Schema.Union([Bonus, Deposit, Withdraw]), Total)

  const below = (limit: number) => Int.check(Schema.makeFilter((n) => n < limit))
  for (
    const [what, release, isKilled] of [
      ["a snapshot", (limit: number) => account(Deposit, Schema.Struct({ total: below(limit) })), false],
      ["a replayed state", (limit: number) => account(Deposit, Schema.Struct({ total: below(limit) })), true],
      ["a command", (limit: number) => account(TaggedStruct("Deposit", { amount: below(limit) }), Total), true]
    ] as const
  ) {
    it.effect(`keeps ${what} that the changed code of a filter rejects`, () =>
      going(Effect.gen(function*() {
        const [start, { change, kill }] = [yield* disk(algorithm), mortal()]
        const deposit = proposing({ _tag: "Deposit", amount: 50 })
        yield* start(release(100), (replica) => Effect.tap(deposit(replica), isKilled ? kill : Effect.void), change)
        const outcome = yield* Effect.catch(start(release(10), total), ({ _tag }) => Effect.succeed(_tag))
        assert.deepStrictEqual(
          [outcome, yield* start(release(100), total)],
          [
            // a replay that would fail a confirmed command stops the node
            { "a command": "RecoveryFailed", "a replayed state": "Unavailable", "a snapshot": 50 }[what],
            50
          ]
        )
      })))
  }

  it.effect("keeps its commands when one is added and the list is sorted", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(algorithm)
      assert.strictEqual(yield* start(first, proposing(...moved)), 70)
      assert.strictEqual(yield* start(sorted, proposing({ _tag: "Bonus", amount: 5 })), 80)
      assert.strictEqual(yield* start(sorted, total), 80)
      const again = account(Schema.Union([Withdraw, Bonus, Deposit]), Total)
      assert.strictEqual(yield* start(again, proposing({ _tag: "Withdraw", amount: 1 })), 79)
      assert.strictEqual(yield* start(sorted, total), 79)
    })))

  it.effect("keeps its commands when a field is added, and when the order of fields changes", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(algorithm)
      const before = account(Schema.Struct({ amount: Int, cents: Int }), Total)
      assert.strictEqual(yield* start(before, proposing({ amount: 70, cents: 5 })), 70)
      const after = account(Schema.Struct({ note: optional(String), cents: Int, amount: Int }), Total)
      assert.strictEqual(yield* start(after, total), 70)
    })))

  it.effect("keeps data that were written without a description, after one start with the same Schemas", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(algorithm)
      assert.strictEqual(yield* start(first, proposing(...moved), undescribed), 70)
      assert.strictEqual(yield* start(first, total), 70)
      assert.strictEqual(yield* start(sorted, total), 70)
    })))

  it.effect("reads everything again after a crash", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(algorithm)
      yield* start(first, proposing(...moved))
      const found = yield* start(sorted, (replica) =>
        Effect.gen(function*() {
          yield* replica.propose({ _tag: "Bonus", amount: 5 })
          yield* replica.crash("on purpose")
          return yield* total(replica)
        }))
      assert.strictEqual(found, 80)
    })))

  it.effect("keeps the state of its snapshots and checkpoints", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(algorithm, 4)
      const deposits = Array.from({ length: 30 }, () => ({ _tag: "Deposit", amount: 2 }))
      const stats = yield* start(first, (replica) => Effect.andThen(proposing(...deposits)(replica), replica.stats))
      assert.isAbove(stats.checkpoints, 0)
      const counted = Schema.Struct({
        count: Int.pipe(
          Schema.withDecodingDefaultType(Effect.succeed(7)),
          Schema.withConstructorDefault(Effect.succeed(7))
        ),
        total: Int
      })
      const next = account(Schema.Union([Bonus, Deposit, Withdraw]), counted)
      assert.deepStrictEqual(yield* start(next, (replica) => replica.read((state) => state)), { total: 60, count: 7 })
      assert.strictEqual(yield* start(next, proposing(...deposits)), 120)
      assert.deepStrictEqual(yield* start(next, (replica) => replica.read((state) => state)), { total: 120, count: 7 })
    })))

  it.effect("starts after a command was removed from the Schema; after a kill, it must first be stopped cleanly", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(algorithm)
      const { change, kill } = mortal()
      yield* start(first, (replica) => Effect.tap(proposing(...moved)(replica), kill), change)
      const without = account(Schema.Union([Bonus, Deposit]), Total)
      const error = yield* Effect.flip(start(without, total))
      assert.match(
        error.message,
        /the command at log index \d+, .*: Withdraw was written, and Bonus \| Deposit does not accept it; start this node once with the Schemas that wrote it, and stop it cleanly; or declare a `migration`/
      )
      assert.strictEqual(yield* start(first, total), 70)
      assert.strictEqual(yield* start(without, proposing({ _tag: "Deposit", amount: 1 })), 71)
    })))
})

describe("a machine over PBFT whose Schemas changed", () => {
  it.effect("starts only if the signed bytes are unchanged", () =>
    going(Effect.gen(function*() {
      const start = yield* disk(algorithms.PBFT)
      yield* start(account(Schema.Union([Deposit, Withdraw]), Total), proposing(...moved))
      const error = yield* Effect.flip(start(account(Schema.Union([Bonus, Deposit, Withdraw]), Total), total))
      assert.include(
        error.message,
        "Start this node with the earlier Schemas, or begin a new cluster with the new ones"
      )
      assert.strictEqual(yield* start(account(Schema.Union([Deposit, Withdraw, Bonus]), Total), total), 70)
    })))
})

describe("replicas over PBFT, which sign the bytes", () => {
  it.effect("ignore a replica with another layout, and log it", () => {
    const lines: Array<string> = []
    return going(
      Effect.gen(function*() {
        const nodes = ["a", "b", "c", "d"]
        const all = nodes.map((node) => [node, Pbft.generateKeys()] as const)
        const publicKeys = Object.fromEntries(all.map(([node, { publicKey }]) => [node, publicKey]))
        const ground = yield* Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemory))
        const start = (machine: Machine, [node, { privateKey }]: typeof all[number]) =>
          Layer.build(
            Pbft.layer({ node, nodes, seed: 1, authentication: { _tag: "Ed25519", privateKey, publicKeys } }).pipe(
              Layer.provide(Layer.succeedContext(ground))
            )
          ).pipe(Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine)))
        const same = account(Schema.Union([Deposit, Withdraw]), Total)
        const other = account(Schema.Union([Withdraw, Deposit]), Total)
        const replicas = yield* Effect.forEach(all, (one, i) => start(i === 3 ? other : same, one))
        assert.strictEqual(yield* proposing(...moved)(replicas[0]!), 70)
        assert.strictEqual((yield* Effect.flip(replicas[3]!.propose(moved[0]!))).reason, "NoLeader")
        assert.include(lines.join("\n"), "its command has another layout; signatures cover the bytes")
      }).pipe(Effect.provide(logged(lines)))
    )
  })
})

describe("three nodes whose Schemas changed while one was behind", () => {
  it.effect("agree on the balance, also if a node receives it in a snapshot", () =>
    going(Effect.gen(function*() {
      const nodes = ["a", "b", "c"]
      const ground = yield* Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory))
      const start = (machine: Machine, node: string) =>
        Layer.build(
          Raft.layer({ node, nodes, seed: node.charCodeAt(0), snapshotEvery: 8 }).pipe(
            Layer.provide(Layer.succeedContext(ground))
          )
        ).pipe(Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine)))
      const deposits = Array.from({ length: 40 }, () => ({ _tag: "Deposit", amount: 2 }))
      yield* quiet(Effect.scoped(Effect.gen(function*() {
        const [a] = yield* Effect.forEach(
          nodes,
          (node) => start(account(Schema.Union([Deposit, Withdraw]), Total), node)
        )
        yield* proposing(...moved)(a!)
      })))
      yield* quiet(Effect.scoped(Effect.gen(function*() {
        const [a] = yield* Effect.forEach(
          ["a", "b"],
          (node) => start(account(Schema.Union([Deposit, Withdraw]), Total), node)
        )
        yield* proposing(...deposits)(a!)
      })))
      const counted = Schema.Struct({
        count: Int.pipe(
          Schema.withDecodingDefaultType(Effect.succeed(7)),
          Schema.withConstructorDefault(Effect.succeed(7))
        ),
        total: Int
      })
      const next = account(Schema.Union([Bonus, Deposit, Withdraw]), counted)
      const replicas = yield* quiet(Effect.forEach(nodes, (node) => start(next, node)))
      for (const replica of replicas) {
        assert.deepStrictEqual(yield* replica.read((state) => state), { total: 150, count: 7 })
      }
    })))
})
