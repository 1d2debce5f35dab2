/**
 * The limits of commands and states. A command above a limit is refused where it is proposed, and all others reach
 * every replica.
 */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Network from "synod/network/Network"
import * as TxIds from "synod/protocols/two-phase-commit/TxId"
import type { TxId } from "synod/services/commit/AtomicCommit"
import { DistributedLock } from "synod/services/DistributedLock"
import type { KeyValueService } from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import * as TransactionalStore from "synod/services/TransactionalStore"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { isSoak } from "../../../scale.js"
import type { Algorithm, Grounds } from "../../support.js"
import { cluster, going, id, limited, memoryGrounds, names } from "../../support.js"

const keys = Object.fromEntries(names.map((name) => [name, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(names.map((name) => [name, keys[name]!.publicKey]))

const algorithms: ReadonlyArray<readonly [string, Algorithm]> = [
  ["Raft", Raft.layer],
  ["Multi-Paxos", MultiPaxos.layer],
  ["PBFT", (options) => {
    const { privateKey } = keys[options.node]!
    return Pbft.layer({ faults: 0, ...options, authentication: { _tag: "Ed25519", privateKey, publicKeys } })
  }]
]

const grounds = (maxMessageBytes: number, disk: MemoryDisk.Options): Grounds =>
  Effect.map(
    Layer.build(Layer.merge(
      Layer.provide(FaultInjection.layer({ choice: Choice.random(1) }), limited(maxMessageBytes)),
      Storage.layerMemoryDisk(MemoryDisk.make(disk))
    )),
    (ground) => ({ a: ground, b: ground, c: ground })
  )

describe.each(algorithms)("limits over %s", (name, algorithm) => {
  it.effect.each([
    { options: {}, message: 4_096, disk: {}, by: "maxFrameBytes of the network" },
    { options: { maxCommandBytes: 9_000 }, message: 65_536, disk: { maxFrameBytes: 4_096 }, by: "maxCommandBytes" },
    { options: {}, message: 16_384, disk: { maxQueuedBytes: 4_096 }, by: "maxFrameBytes of the network" }
  ].filter((_, i) => isSoak || algorithms[i]![0] === name))(
    "law: a command is refused immediately or reaches every replica: %o",
    ({ by, disk, message, options }) =>
      going(Effect.gen(function*() {
        const nodes = yield* cluster({ snapshotEvery: 4, ...options }, grounds(message, disk), algorithm)
        const { stores } = nodes
        const { limit } = (yield* stores.a.replica.status).sizes!.command
        const proposers = [yield* nodes.leader, yield* nodes.follower]
        const late = names.find((name) => !proposers.includes(name))!
        yield* nodes.stop(late)
        const largest = "x".repeat(limit - 8) // besides the kind, the key and two lengths
        for (const name of proposers) {
          const refused = yield* Effect.flip(stores[name].put("key", "x".repeat(limit)))
          expect(refused).toMatchObject({ _tag: "Unavailable", reason: "TooLarge" })
          expect(refused.message).toContain(`the limit is ${limit} (${by})`)
          for (let i = 0; i < 9; i++) yield* stores[name].put(i % 2 === 0 ? "one" : "two", largest)
        }
        yield* nodes.restart(late) // from a snapshot
        for (const name of names) expect(yield* stores[name].get("two")).toEqual(Option.some(largest))
      }))
  )

  it.effect("law: a result may be larger than a message, because the node reads it from its own replica", () =>
    going(Effect.gen(function*() {
      const { follower, leader, stores } = yield* cluster({}, grounds(8_192, {}), algorithm)
      const keys = ["one", "two", "three"]
      for (const key of keys) yield* stores.a.put(key, key.repeat(1_000))
      const get = { success: keys.map((key) => ({ _tag: "Get" as const, key })) }
      for (const store of [stores[yield* leader], stores[yield* follower]]) {
        const answers = yield* Effect.all([1, 2].map(() => store.transact(get)), { concurrency: "unbounded" })
        for (const { results } of answers) {
          expect(results.map((result) => result._tag === "Get" && result.entry?.value.length)).toEqual([
            3_000,
            3_000,
            5_000
          ])
        }
      }
    })))

  // the remaining limits are enforced by code that all algorithms share
  if (!isSoak && name !== "Raft") return

  it.effect("law: a full state refuses commands that make it grow, and accepts reads, deletes and shorter values", () =>
    going(Effect.gen(function*() {
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
      const { follower, leader, stores } = yield* Effect.provide(
        cluster({ maxStateBytes: 20_000, maxCommandBytes: 2_000 }, memoryGrounds(), algorithm),
        logger
      )
      for (const store of [stores[yield* leader], stores[yield* follower]]) {
        let count = 0
        const fill = Effect.suspend(() => store.put(`key${count}`, "x".repeat(1_000))).pipe(
          Effect.tap(() => Effect.sync(() => count++))
        )
        const full = yield* Effect.flip(Effect.forever(fill))
        expect(full).toMatchObject({ _tag: "Unavailable", reason: "Full" })
        expect(full.message).toMatch(/^the state has \d{5} bytes, and the limit is 20000 \(maxStateBytes\); nothing/)
        expect([19, 20]).toContain(count) // a follower may be one command behind
        expect(yield* store.get("key0")).toEqual(Option.some("x".repeat(1_000)))
        yield* store.put("key0", "short")
        yield* store.put("new", "x".repeat(700))
        expect(yield* Effect.flip(store.put("another", "x".repeat(1_500)))).toMatchObject({ reason: "Full" })
        expect((yield* store.replica.status).sizes!.state).toMatchObject({ limit: 20_000 })
        for (let i = 0; i < count; i++) yield* store.delete(`key${i}`)
        yield* store.delete("new")
      }
      const near = lines.filter((line) => line.includes("% of the limit"))
      expect(near).toHaveLength(3) // once at each node
      expect(near.join()).toContain("% of the limit of 20000 (maxStateBytes)")
    })))

  it.effect("law: a full lock service refuses new locks, and still releases held ones", () =>
    going(Effect.gen(function*() {
      const consensus = algorithm({ node: "a", nodes: ["a"], seed: 1, maxStateBytes: 10_000, maxCommandBytes: 2_000 })
      const locks = yield* Layer.build(
        DistributedLock.layer().pipe(
          Layer.provide(consensus),
          Layer.provide([Network.layerMemory(), Storage.layerMemory])
        )
      ).pipe(Effect.map((built) => Context.get(built, DistributedLock)))
      expect(yield* Effect.flip(locks.acquire("x".repeat(2_000)))).toMatchObject({
        _tag: "LockUnavailable",
        reason: "TooLarge",
        message: expect.stringMatching(/the command has 2\d{3} bytes, and the limit is 2000 \(maxCommandBytes\)$/)
      })
      const scopes: Array<Scope.Closeable> = []
      const acquire = Effect.gen(function*() {
        const scope = yield* Scope.make()
        yield* Scope.provide(locks.acquire(`${scopes.length}`.padStart(1_000, "x")), scope)
        scopes.push(scope)
      })
      expect(yield* Effect.flip(Effect.forever(acquire))).toMatchObject({
        _tag: "LockUnavailable",
        reason: "Overloaded",
        message: expect.stringMatching(/the state has \d+ bytes, and the limit is 10000 \(maxStateBytes\)$/)
      })
      expect(scopes.length).toBeGreaterThan(3)
      yield* Effect.sleep("10 seconds") // leases are kept
      for (const scope of scopes.splice(0)) yield* Scope.close(scope, Exit.void)
      yield* acquire
    })))

  it.effect("law: a full transactional store refuses new work, and completes prepared transactions", () =>
    going(Effect.gen(function*() {
      const consensus = algorithm({ node: "a", nodes: ["a"], seed: 1, maxStateBytes: 10_000, maxCommandBytes: 2_000 })
      const ground = yield* Layer.build(Layer.provide(consensus, [Network.layerMemory(), Storage.layerMemory]))
      const store = yield* Effect.provide(TransactionalStore.makeReplicated({ node: "a", name: "accounts" }), ground)
      const promised: Array<TxId> = []
      const prepare = (length: number) =>
        Effect.gen(function*() {
          const [tx, key] = [TxIds.make(id("a"), 1, promised.length + 1), `key ${promised.length}`]
          yield* store.prepare(tx, [{ _tag: "Put", key, value: "x".repeat(length) }])
          promised.push(tx)
        })
      for (const length of [1_000, 1]) {
        expect(yield* Effect.flip(Effect.forever(prepare(length)))).toMatchObject({
          _tag: "VoteNo",
          reason: expect.stringContaining("the limit is 10000 (maxStateBytes)")
        })
      }
      expect(promised.length).toBeGreaterThan(3)
      for (const tx of promised) yield* store.commit(tx)
      expect(yield* store.get("key 0")).toEqual(Option.some("x".repeat(1_000)))
      const free = promised.map((_, i) => ({ _tag: "Delete" as const, key: `key ${i}` }))
      yield* store.commitOnePhase!(TxIds.make(id("a"), 1, 100), free)
      yield* prepare(1_000)
    })))

  it.effect.each(
    [
      ["a snapshot contains a large result", (store: KeyValueService) =>
        Effect.gen(function*() {
          yield* store.transact({ success: Array.from({ length: 6 }, () => ({ _tag: "Get", key: "key0" })) })
        })],
      [
        "concurrent commands add the same key",
        (store: KeyValueService) =>
          Effect.forEach([1, 2, 3, 4, 5, 6], () => store.put("same", "x".repeat(1_000)), { concurrency: "unbounded" })
      ]
    ] as const
  )("a state with room is not full for good after %s", ([name, mislead]) =>
    going(Effect.gen(function*() {
      const snapshotEvery = name.includes("snapshot") ? 1 : 1_000
      const options = { maxStateBytes: 20_000, maxCommandBytes: 2_000, snapshotEvery }
      const { leader, stores } = yield* cluster(options, memoryGrounds(), algorithm)
      const store = stores[yield* leader]
      for (let i = 0; i < 14; i++) yield* store.put(`key${i}`, "x".repeat(1_000))
      yield* mislead(store)
      yield* Effect.sleep("1 second")
      yield* Effect.retry(store.put("more", "x".repeat(1_000)), { times: 1 })
      expect((yield* store.replica.status).sizes!.state.bytes).toBeLessThan(20_000)
    })))

  it.effect("a state that was estimated as full is measured, and accepts commands if it has room", () =>
    going(Effect.gen(function*() {
      const text = ReplicatedStateMachine.machine("text", {
        command: Schema.String,
        result: Schema.Int,
        state: Schema.String,
        initial: "",
        apply: (_, command) => [command, command.length]
      })
      const replica = yield* Layer.build(
        algorithm({ node: "a", nodes: ["a"], seed: 1, maxStateBytes: 10_000, maxCommandBytes: 9_000 }).pipe(
          Layer.provide([Network.layerMemory(), Storage.layerMemory])
        )
      ).pipe(Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(text)))
      const retried = (command: string) =>
        Effect.retry(replica.propose(command), { while: (error) => error.reason === "Full", times: 2 })
      for (let i = 0; i < 50; i++) expect(yield* retried("x".repeat(1_000 + i))).toBe(1_000 + i)
    })))
})

it.effect.each(algorithms.slice(0, 2))(
  "%s: a member catches up after more changes of the members than one message holds",
  ([, algorithm]) =>
    going(Effect.gen(function*() {
      const nodes = yield* cluster({}, grounds(4_096, {}), algorithm)
      const [leader, late] = [nodes.stores[yield* nodes.leader], yield* nodes.follower]
      yield* nodes.stores[late].put("k", "before")
      yield* nodes.stop(late)
      for (let i = 0; i < 30; i++) {
        const change = { _tag: i % 2 === 0 ? "AddLearner" : "Remove", id: id("d") } as const
        yield* leader.replica.changeMembership([change], { id: `change number ${i}` })
      }
      yield* leader.put("k", "after")
      yield* nodes.restart(late)
      expect(yield* nodes.stores[late].get("k")).toEqual(Option.some("after"))
    }))
)
