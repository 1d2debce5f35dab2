/** Three replicas whose Schemas differ while they are upgraded one by one, and rolled back. */
import { assert, describe, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import * as Storage from "synod/storage/Storage"
import { isSoak } from "../../../../scale.js"
import { changing } from "../../../layers.js"
import { going, quiet } from "../../../support.js"
import {
  changeOneByOne,
  cluster,
  deposit,
  earlier,
  later,
  memory,
  names,
  round,
  sorted,
  withdraw,
  withoutCents
} from "./upgrades.js"

describe.each(["Raft", "Multi-Paxos"] as const)("replicas over %s that are upgraded one by one", (algorithm) => {
  it.effect("understand each other at each step, and when they are rolled back", () =>
    going(quiet(Effect.gen(function*() {
      const { ground } = yield* memory
      yield* changeOneByOne(yield* cluster(algorithm, ground))
    }))))

  it.effect("restore each other's snapshots", () =>
    going(quiet(Effect.gen(function*() {
      const { ground } = yield* memory
      const nodes = yield* cluster(algorithm, ground, { snapshotEvery: 8 })
      for (const node of names) yield* nodes.start(node, earlier)
      let rounds = yield* round(nodes, 0)
      for (const [absent, machine] of [["a", later], ["b", later], ["a", earlier], ["b", earlier]] as const) {
        yield* nodes.stop(absent)
        const others = names.filter((node) => node !== absent)
        for (let i = 0; i < 8; i++) rounds = yield* round(nodes, rounds, others)
        yield* nodes.start(absent, machine)
        rounds = yield* round(nodes, rounds)
      }
    }))))

  // the remaining tests concern code that the algorithms share
  if (!isSoak && algorithm !== "Raft") return

  it.effect("refuse a command that one of them cannot read, until it is upgraded", () =>
    going(quiet(Effect.gen(function*() {
      const { ground } = yield* memory
      const nodes = yield* cluster(algorithm, ground)
      for (const node of names) yield* nodes.start(node, earlier)
      let rounds = yield* round(nodes, 0)
      for (const node of ["a", "b"]) yield* nodes.restart(node, later)
      rounds = yield* round(nodes, rounds)
      for (const node of ["a", "b"]) {
        const error = yield* Effect.flip(nodes.at(node).propose({ _tag: "Bonus", amount: 1 }))
        assert.deepInclude(error, { _tag: "Unavailable", reason: "Unsupported", nodes: [NodeId.make("c")] })
        assert.include(error.message, "Bonus was written")
        const noted = yield* Effect.flip(nodes.at(node).propose({ ...deposit, note: "rent" }))
        assert.include(
          noted.message,
          "c must be started with Schemas that can read the command: Deposit.note: string"
        )
      }
      rounds = yield* round(nodes, rounds)
      yield* nodes.restart("c", later)
      yield* round(nodes, rounds)
      for (const node of names) yield* nodes.at(node).propose({ _tag: "Bonus", amount: 1 })
      yield* nodes.at("a").propose({ ...deposit, note: "rent" })
      const expected = { total: 40 * (rounds + 3) + 6 + 70, cents: 5 * (rounds + 4), notes: 1 }
      for (const node of names) assert.deepStrictEqual(yield* nodes.at(node).read((state) => state), expected, node)
    }))))

  it.effect("refuse a command that a connected learner cannot read", () =>
    going(quiet(Effect.gen(function*() {
      const { ground } = yield* memory
      const nodes = yield* cluster(algorithm, ground)
      for (const node of names) yield* nodes.start(node, earlier)
      yield* nodes.at("a").changeMembership([{ _tag: "AddLearner", id: NodeId.make("c") }])
      for (const node of ["a", "b"]) yield* nodes.restart(node, later)
      yield* nodes.at("a").propose(withdraw)
      assert.include(
        yield* nodes.at("a").status.pipe(Effect.map(({ members }) => members.map(({ role }) => role))),
        "learner"
      )
      const error = yield* Effect.flip(nodes.at("a").propose({ _tag: "Bonus", amount: 1 }))
      assert.deepInclude(error, { reason: "Unsupported", nodes: [NodeId.make("c")] })
      yield* nodes.stop("c")
      yield* nodes.at("a").propose({ _tag: "Bonus", amount: 1 })
    }))))

  it.effect("continue without a replica that cannot read a command, which stops and names the command", () =>
    going(quiet(Effect.gen(function*() {
      const { ground, newNetwork } = yield* memory
      const nodes = yield* cluster(algorithm, ground)
      for (const node of names) yield* nodes.start(node, earlier)
      yield* nodes.at("a").propose(withdraw)
      for (const node of names) yield* nodes.stop(node)
      yield* newNetwork
      for (const node of ["a", "b"]) yield* nodes.start(node, later)
      // an upgraded node treats a voter that it has not met yet as an earlier version, and ignores a lost one
      const early = yield* Effect.flip(nodes.at("a").propose({ _tag: "Bonus", amount: 1 }))
      assert.deepInclude(early, { reason: "Unsupported", nodes: [NodeId.make("c")] })
      yield* Effect.sleep("10 seconds")
      yield* nodes.at("a").propose({ _tag: "Bonus", amount: 1 })
      for (const start of [nodes.start, nodes.restart]) {
        const replica = yield* start("c", earlier)
        const last = Option.getOrThrow(yield* Stream.runLast(replica.statusChanges))
        assert.strictEqual(last.role, "stopped")
        assert.match(
          last.problem ?? "",
          /machine account: the command at log index \d+ .*: command: Bonus was written, and Deposit \| Withdraw does not accept it/
        )
        assert.strictEqual((yield* replica.stats).restarts, 0)
        assert.strictEqual((yield* Effect.flip(replica.propose(deposit))).reason, "Stopped")
        yield* nodes.at("b").propose(withdraw)
      }
      yield* nodes.restart("c", later)
      for (const node of names) assert.strictEqual(yield* nodes.at(node).read(({ total }) => total), -88, node)
    }))))

  it.effect("can return to the earlier version as long as nothing is used that it does not have", () =>
    going(quiet(Effect.gen(function*() {
      const { ground } = yield* memory
      const nodes = yield* cluster(algorithm, ground, { snapshotEvery: 6, checkpointBytes: 512 })
      for (const node of names) yield* nodes.start(node, earlier)
      let rounds = yield* round(nodes, 0)
      for (const machine of [later, earlier, later]) {
        for (const node of names) yield* nodes.restart(node, machine)
        rounds = yield* round(nodes, rounds)
      }
      yield* nodes.at("a").propose({ ...deposit, note: "rent" })
      const state = yield* Effect.flip(nodes.restart("a", earlier))
      assert.match(
        state.message,
        /state: notes: number \(integer\) \| undefined was written, .* start this node with the Schemas that wrote it/
      )
      const replica = yield* nodes.start("a", later)
      assert.strictEqual(yield* replica.read(({ notes }) => notes), 1)
    }))))

  for (const leaders of [earlier, later]) {
    const release = leaders === earlier ? "earlier" : "later"
    it.effect(`know whether they can return to the Schemas of a snapshot of the ${release} release`, () =>
      going(quiet(Effect.gen(function*() {
        const { ground } = yield* memory
        const blank = yield* Layer.build(Storage.layerMemory)
        let isLost = false
        const groundOf = (node: string) =>
          changing(ground(), (context) => node === "c" && isLost ? Context.merge(context, blank) : context)
        const nodes = yield* cluster(algorithm, groundOf, { snapshotEvery: 8 })
        for (const node of names) yield* nodes.start(node, earlier)
        for (let i = 0; i < 40; i++) yield* nodes.at("a").propose(deposit)
        yield* nodes.stop("c")
        isLost = true
        for (const node of ["a", "b"]) yield* nodes.restart(node, leaders)
        yield* nodes.start("c", later)
        yield* nodes.at("c").read(({ total }) => total)
        for (const node of ["a", "b"]) yield* nodes.restart(node, later)
        yield* nodes.at("c").propose({ ...deposit, note: "rent" })
        const error = yield* Effect.flip(nodes.restart("c", earlier))
        assert.match(error.message, /the stored state has notes.*start this node with the Schemas that wrote it/)
        yield* nodes.start("c", later)
        assert.strictEqual(yield* nodes.at("c").read(({ notes }) => notes), 1)
      }))))
  }

  it.effect("start after a field was removed, for all Schemas with which commands were stored", () =>
    going(quiet(Effect.gen(function*() {
      const { ground } = yield* memory
      const nodes = yield* cluster(algorithm, ground)
      for (const node of names) yield* nodes.start(node, earlier)
      yield* nodes.restart("a", later)
      let rounds = yield* round(nodes, 0) // b stores commands of a under the earlier Schemas
      yield* nodes.restart("b", later)
      yield* nodes.stop("c") // it never has the Schemas with which the next round is written
      rounds = yield* round(nodes, rounds, ["a", "b"])
      for (const node of ["a", "b"]) yield* nodes.restart(node, sorted)
      yield* nodes.start("c", sorted)
      rounds = yield* round(nodes, rounds)
      for (const node of names) yield* nodes.stop(node)
      for (const node of names) yield* nodes.start(node, withoutCents)
      for (const node of names) assert.strictEqual(yield* nodes.at(node).read(({ total }) => total), 40 * rounds, node)
    }))))
})
