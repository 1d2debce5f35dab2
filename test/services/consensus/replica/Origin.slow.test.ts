/** A member that is restarted with other members than its data remember. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Network from "synod/network/Network"
import * as ProtocolNode from "synod/node/ProtocolNode"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Pbft from "synod/services/Pbft"
import * as Raft from "synod/services/Raft"
import { machine } from "synod/services/ReplicatedStateMachine"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as MemoryDisk from "synod/storage/MemoryDisk"
import * as Storage from "synod/storage/Storage"
import { definition } from "../../../../src/services/key-value/internal/machine.js"
import { isSoak } from "../../../scale.js"
import { going, id } from "../../support.js"
import { earlierRaft } from "./upgrade/earlierRelease.js"

interface Told {
  readonly node: string
  readonly nodes: ReadonlyArray<string>
  readonly joins?: boolean
}

const everybody = ["a", "b", "c", "d", "x", "y"]
const keys = Object.fromEntries(everybody.map((name) => [name, Pbft.generateKeys()]))
const publicKeys = Object.fromEntries(everybody.map((name) => [name, keys[name]!.publicKey]))

const raft = (told: Told) => Raft.layer({ ...told, seed: told.node.charCodeAt(0) })
const multiPaxos = (told: Told) => MultiPaxos.layer({ ...told, seed: told.node.charCodeAt(0) })
const pbft = ({ node, nodes }: Told) =>
  Pbft.layer({
    faults: nodes.length < 4 ? 0 : undefined,
    node,
    nodes,
    seed: node.charCodeAt(0),
    authentication: { _tag: "Ed25519", privateKey: keys[node]!.privateKey, publicKeys }
  })

type Algorithm = typeof raft | typeof pbft

/** Starts nodes on one network and on disks that outlive them. */
const groundOn = (disks: Layer.Layer<Storage.Storage>) =>
  Effect.map(
    Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), disks)),
    (context) => (algorithm: Algorithm, told: Told) =>
      Effect.gen(function*() {
        const scope = yield* Scope.make()
        yield* Effect.addFinalizer(() => Scope.close(scope, Exit.void))
        const built = yield* Layer.buildWithScope(
          KeyValue.KeyValue.layer.pipe(Layer.provide(algorithm(told)), Layer.provide(Layer.succeedContext(context))),
          scope
        )
        return { ...Context.get(built, KeyValue.KeyValue), stop: Scope.close(scope, Exit.void) }
      })
  )

const ground = groundOn(Storage.layerMemory)

const abc = ["a", "b", "c"]

/** Three members that have acknowledged x = 1, of which c has stopped. */
const cluster = (algorithm: Algorithm) =>
  Effect.gen(function*() {
    const start = yield* ground
    const stores = yield* Effect.forEach(abc, (node) => start(algorithm, { node, nodes: abc }))
    yield* stores[0]!.put("x", "1")
    yield* stores[2]!.put("y", "1")
    yield* stores[2]!.stop
    return { start, stores }
  })

const refusal = { _tag: "RecoveryFailed", members: { remembered: abc } }

describe.each<readonly [string, Algorithm, ReadonlyArray<string>]>([
  ["Raft", raft, ["c", "c,x,y", "b,c"]],
  ["Multi-Paxos", multiPaxos, ["c", "c,x,y", "b,c"]],
  ["PBFT", pbft, ["c", "c,x,y", "b,c", "a,b,c,d"]]
])("a member of %s", (_, algorithm, lists) => {
  it.effect("does not start with members that contradict its data, so it never leads alone, and starts with those in its data", () =>
    going(Effect.gen(function*() {
      const { start, stores } = yield* cluster(algorithm)
      for (const list of lists) {
        const nodes = list.split(",")
        const error = yield* Effect.flip(start(algorithm, { node: "c", nodes }))
        expect(error).toMatchObject({ ...refusal, members: { remembered: abc, given: nodes } })
        expect(error.message).toContain(`${nodes.join(", ")}, and its data have the members a, b, c`)
      }
      yield* stores[0]!.put("x", "2")
      const c = yield* start(algorithm, { node: "c", nodes: abc.toReversed() })
      expect(yield* c.get("x")).toEqual(Option.some("2"))
    })))
})

describe.each([["Raft", raft], ["Multi-Paxos", multiPaxos]] as const)("members that change: %s", (_, algorithm) => {
  it.effect("a restart accepts the first members, the current ones, or more; the votes that count depend on the data", () =>
    going(Effect.gen(function*() {
      const start = yield* ground
      const stores = yield* Effect.forEach(abc, (node) => start(algorithm, { node, nodes: abc }))
      const d = yield* start(algorithm, { node: "d", nodes: abc, joins: true })
      yield* stores[0]!.replica.changeMembership([{ _tag: "AddVoter", id: id("d") }])
      yield* stores[0]!.replica.changeMembership([{ _tag: "Remove", id: id("b") }])
      yield* d.put("x", "1")
      let a = stores[0]!
      for (const list of ["a,b,c", "a,c,d", "a,b,c,d", "a,b,c,x,y"]) {
        yield* a.stop
        a = yield* start(algorithm, { node: "a", nodes: list.split(",") })
        expect(yield* a.get("x")).toEqual(Option.some("1"))
        expect((yield* a.replica.status).members.map(({ node }) => node)).toEqual(["a", "c", "d"])
      }
      yield* a.stop
      expect(yield* Effect.flip(start(algorithm, { node: "a", nodes: ["a", "d"] }))).toMatchObject({
        members: { remembered: ["a", "c", "d"], given: ["a", "d"] }
      })
      // a member that joined earlier needs no `joins`, and `joins` has no effect at a first member
      yield* d.stop
      const again = yield* start(algorithm, { node: "d", nodes: ["a", "c", "d"] })
      const first = yield* start(algorithm, { node: "a", nodes: ["b", "c"], joins: true })
      yield* first.put("x", "2")
      expect(yield* again.get("x")).toEqual(Option.some("2"))
    })))
})

describe("a restart with further names", () => {
  it.effect("reports that they are not members", () => {
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    return going(Effect.gen(function*() {
      const start = yield* ground
      const alone = yield* start(raft, { node: "a", nodes: ["a"] })
      yield* alone.put("x", "1")
      yield* alone.stop
      expect(lines.filter((line) => line.includes("among the members"))).toEqual([])
      yield* start(raft, { node: "a", nodes: abc })
      expect(lines.join("\n")).toContain("a: its data do not have b, c as members")
    })).pipe(Effect.provide(logger))
  })
})

describe("a crash at any write of a member", () => {
  const cases = Array.from({ length: 16 }, (_, i) => ({ nth: i + 1, keep: i % 2 })).filter(({ nth }) =>
    isSoak || nth <= 4 || nth % 5 === 0
  )

  it.effect.each(cases)(
    "law: write $nth, keeping $keep: the members of its cluster are on disk before any other data",
    ({ keep, nth }) =>
      going(Effect.gen(function*() {
        const disk = MemoryDisk.make()
        const c = { node: id("c"), cluster: "synod/key-value", journal: "key-value" }
        let count = 0
        const crash = () => {
          if (++count === nth) disk.crash(c.node, keep)
        }
        const open: Storage.StorageService["open"] = (options) =>
          Effect.map(disk.storage.open(options), (journal) =>
            options.node !== c.node ? journal : {
              ...journal,
              unsafeAppend: (frame, onDurable) => {
                const sequence = journal.unsafeAppend(frame, onDurable)
                crash()
                return sequence
              },
              checkpoint: (bytes, upTo) => Effect.andThen(Effect.sync(crash), journal.checkpoint(bytes, upTo))
            })
        const start = yield* groundOn(Layer.succeed(Storage.Storage, { open }))
        const often = (told: Told) => Raft.layer({ ...told, seed: told.node.charCodeAt(0), checkpointBytes: 200 })
        const member = (node: string) => start(often, { node, nodes: abc })
        const stores = [yield* member("a"), yield* member("b")]
        const last = yield* Effect.retry(member("c"), { times: 1 }) // the first write is part of the start
        for (let i = 0; i < 11; i++) yield* stores[0]!.put(`key ${i}`, "a value")
        yield* last.get("key 10")
        expect(count).toBeGreaterThanOrEqual(nth)
        yield* last.stop
        expect(yield* Effect.flip(start(often, { node: "c", nodes: ["c"] }))).toMatchObject(refusal)
        const again = yield* member("c")
        for (let i = 0; i < 11; i++) expect(yield* again.get(`key ${i}`)).toEqual(Option.some("a value"))
      }))
  )
})

describe("data without an origin", () => {
  it.effect("are read, and contain the members after the next start", () =>
    going(Effect.gen(function*() {
      const disks = yield* Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory))
      const { codecs, protocol } = earlierRaft(machine("key-value", definition))
      const whose = { node: id("a"), nodes: abc.map(id), cluster: "synod/key-value", channel: "key-value" }
      yield* Effect.scoped(
        Effect.andThen(ProtocolNode.make({ ...whose, codecs, protocol }), Effect.sleep(1_000)).pipe(
          Effect.provide(ActorSystem.layerLocal({ node: id("a") })),
          Effect.provide(disks)
        )
      )
      const start = (nodes: ReadonlyArray<string>) =>
        Effect.scoped(Layer.build(
          KeyValue.KeyValue.layer.pipe(
            Layer.provide(raft({ node: "a", nodes })),
            Layer.provide(Layer.succeedContext(disks))
          )
        ))
      yield* start(abc)
      expect(yield* Effect.flip(start(["a"]))).toMatchObject(refusal)
    })))
})

describe("Paxos Commit", () => {
  it.effect("does not start with nodes or an f that differ from its data, which name the acceptors", () =>
    Effect.gen(function*() {
      const disks = yield* Layer.build(Layer.merge(Network.layerMemory(), Storage.layerMemory))
      const start = (nodes: ReadonlyArray<string>, f: number) =>
        Effect.scoped(Effect.asVoid(
          Layer.build(
            TwoPhaseCommit.layerPaxosCommit({ node: "a", nodes, participants: [], f }).pipe(
              Layer.provide(Layer.succeedContext(disks))
            )
          )
        ))
      yield* start(abc, 1)
      expect(yield* Effect.flip(start(["a", "x", "y"], 1))).toMatchObject(refusal)
      expect(yield* Effect.flip(start([...abc, "d"], 1))).toMatchObject(refusal)
      expect((yield* Effect.flip(start(abc, 0))).message).toContain("they were written by paxos commit with f = 1")
      yield* start(["c", "a", "b"], 1)
    }))
})

describe("the data of another algorithm", () => {
  it.effect("are refused, and the message names both algorithms, also after a checkpoint", () =>
    going(Effect.gen(function*() {
      const start = yield* ground
      const alone = { node: "a", nodes: ["a"], checkpointBytes: 1_000 }
      const store = yield* start(Raft.layer, alone)
      const refused = Effect.map(
        Effect.flip(start(MultiPaxos.layer, alone)),
        (error) => {
          expect(error.message).toContain("they were written by raft, and the node was started with multi-paxos")
          expect(error).toMatchObject({ _tag: "RecoveryFailed", writtenBy: "raft" })
        }
      )
      yield* store.stop
      yield* refused
      const again = yield* start(Raft.layer, alone)
      for (let i = 0; i < 50; i++) yield* again.put(`key ${i}`, "a value")
      expect((yield* again.replica.stats).checkpoints).toBeGreaterThan(0)
      yield* again.stop
      yield* refused
      const { get } = yield* start(Raft.layer, alone)
      expect(yield* get("key 7")).toEqual(Option.some("a value"))
    })))
})
