import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import * as NodeId from "synod/core/NodeId"
import * as Grudge from "synod/network/Grudge"
import * as Network from "synod/network/Network"
import type { ReplicaOptions } from "synod/services/consensus/ReplicaOptions"
import * as KeyValue from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import type { Replica, Status } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { going, id, memoryCluster, names } from "../../support.js"

const [a, b, c, d] = ["a", "b", "c", "d"].map(NodeId.make) as [
  NodeId.NodeId,
  NodeId.NodeId,
  NodeId.NodeId,
  NodeId.NodeId
]
const voters = [a, b, c]

type AnyReplica = Pick<Replica<unknown, unknown, unknown>, "status">

type Algorithm = (options: ReplicaOptions & { readonly joins: boolean }) => ReturnType<typeof Raft.layer>

/** Algorithms whose members change. */
const algorithms: ReadonlyArray<readonly [string, Algorithm]> = [
  ["Raft", Raft.layer],
  ["Multi-Paxos", MultiPaxos.layer]
]

/** Nodes that are started by name on one network; those that are not among the first voters join. */
const cluster = (algorithm: Algorithm) =>
  Effect.gen(function*() {
    const ground = yield* Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory))
    return (node: NodeId.NodeId) =>
      Effect.map(
        Layer.build(
          KeyValue.KeyValue.layer.pipe(
            Layer.provide(
              algorithm({ node, nodes: voters, joins: !voters.includes(node), seed: node.charCodeAt(0) })
            ),
            Layer.provide(Layer.succeedContext(ground))
          )
        ),
        (built) => Context.get(built, KeyValue.KeyValue)
      )
  })

const until = (replica: AnyReplica, holds: (status: Status) => boolean) =>
  Effect.repeat(Effect.delay(replica.status, 10), { until: holds })

const rolesOf = ({ members }: Status) => members.map(({ node, role }) => `${node} ${role}`)

describe.each(algorithms)("members of a running cluster: %s", (_, algorithm) => {
  it.effect("a new member is promoted after it has caught up, and the cluster then works without two of the first three", () =>
    going(Effect.gen(function*() {
      const start = yield* cluster(algorithm)
      const first = yield* Effect.forEach(voters, (node) => start(node))
      yield* first[0]!.put("x", "1")
      const newcomer = yield* start(d)
      expect(rolesOf(yield* newcomer.replica.status)).toEqual([])
      yield* first[1]!.replica.changeMembership([{ _tag: "AddLearner", id: d, promote: true }])
      const status = yield* until(
        newcomer.replica,
        ({ members }) => members.some(({ node, role }) => node === d && role === "voter")
      )
      expect(rolesOf(status)).toEqual(["a voter", "b voter", "c voter", "d voter"])
      yield* newcomer.replica.changeMembership([{ _tag: "Remove", id: a }, { _tag: "Remove", id: b }])
      yield* newcomer.put("y", "2")
      expect(yield* newcomer.get("x")).toEqual(yield* first[2]!.get("x"))
      expect(rolesOf(yield* until(newcomer.replica, ({ members }) => members.length === 2))).toEqual([
        "c voter",
        "d voter"
      ])
    })))

  it.effect("an operator transfers the leadership to a given voter, and a refusal has a reason", () =>
    going(Effect.gen(function*() {
      const start = yield* cluster(algorithm)
      const [first] = yield* Effect.forEach(voters, (node) => start(node))
      yield* first!.put("x", "1")
      for (const to of [b, c, a]) {
        yield* first!.replica.transferLeadership({ to })
        expect((yield* until(first!.replica, ({ leader }) => leader !== undefined)).leader).toBe(to)
      }
      const refused = yield* Effect.flip(first!.replica.transferLeadership({ to: d }))
      expect(refused).toMatchObject({ _tag: "AdministrationRefused", reason: "NotAVoter" })
      const nobody = yield* Effect.flip(first!.replica.changeMembership(voters.map((id) => ({ _tag: "Remove", id }))))
      expect(nobody).toMatchObject({ _tag: "AdministrationRefused", reason: "NoVoters" })
    })))

  it.effect("a change that is requested twice with the same id is made once", () =>
    going(Effect.gen(function*() {
      const start = yield* cluster(algorithm)
      const [first] = yield* Effect.forEach(voters, (node) => start(node))
      const remove = first!.replica.changeMembership([{ _tag: "Remove", id: c }], { id: "once" })
      yield* remove
      yield* first!.replica.changeMembership([{ _tag: "AddVoter", id: c }])
      yield* remove
      expect(rolesOf(yield* first!.replica.status)).toEqual(["a voter", "b voter", "c voter"])
    })))

  it.effect("all members are replaced by one change: after it the new ones have all data, and the old ones can stop", () =>
    going(Effect.gen(function*() {
      const start = yield* cluster(algorithm)
      const scope = yield* Scope.make()
      const [first] = yield* Scope.provide(Effect.forEach(voters, (node) => start(node)), scope)
      yield* Effect.forEach(["x", "y", "z"], (key) => first!.put(key, key))
      const newcomers = yield* Effect.forEach([d, id("e"), id("f")], (node) => start(node))
      yield* first!.replica.changeMembership([
        ...voters.map((id) => ({ _tag: "Remove", id }) as const),
        ...[d, id("e"), id("f")].map((id) => ({ _tag: "AddVoter", id }) as const)
      ])
      yield* Scope.close(scope, Exit.void)
      for (const { get, put } of newcomers) {
        expect(yield* get("x")).toEqual(Option.some("x"))
        yield* put("x", "x")
      }
      expect(rolesOf(yield* newcomers[0]!.replica.status)).toEqual(["d voter", "e voter", "f voter"])
    })))

  it.effect("a leader that stops transfers its leadership, so the next command does not wait for an election timeout", () =>
    Effect.gen(function*() {
      const start = yield* cluster(algorithm)
      const scope = yield* Scope.make()
      const first = yield* Scope.provide(start(a), scope)
      const others = yield* Effect.forEach([b, c], (node) => start(node))
      yield* going(Effect.andThen(first.put("x", "1"), first.replica.transferLeadership({ to: a })))
      yield* Scope.close(scope, Exit.void)
      yield* Effect.repeat(Effect.yieldNow, { times: 200 })
      const leaders = yield* Effect.forEach(others, ({ replica }) => replica.status)
      expect(leaders.some(({ role }) => role === "leader")).toBe(true)
    }))
})

describe("leases", () => {
  it.effect("a lease serves reads while the leader is cut off, and ends before another node can lead", () =>
    going(Effect.gen(function*() {
      const { leader, partition, stores } = yield* memoryCluster({ clockDrift: 0.1 })
      const name = yield* leader
      const { replica } = stores[name]
      yield* stores[name].put("x", "1")
      yield* Effect.sleep(150)
      yield* partition(Grudge.components([id(name)], names.filter((other) => other !== name).map(id)))
      const read = (level: "lease" | "linearizable") =>
        Effect.result(replica.read((store) => store.get("x"), { level, timeout: 60 }))
      expect(yield* read("lease")).toEqual(Result.succeed("1"))
      expect(yield* read("linearizable")).toMatchObject({ failure: { _tag: "Unavailable" } })
      yield* Effect.sleep(300)
      expect(yield* read("lease")).toMatchObject({ failure: { _tag: "Unavailable" } })
    })))
})
