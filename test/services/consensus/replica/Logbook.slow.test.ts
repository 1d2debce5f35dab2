/** The log lines of a replica about its cluster. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import * as NodeId from "synod/core/NodeId"
import * as FaultInjection from "synod/network/FaultInjection"
import * as Grudge from "synod/network/Grudge"
import * as Network from "synod/network/Network"
import * as KeyValue from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import type { Status } from "synod/services/ReplicatedStateMachine"
import * as Storage from "synod/storage/Storage"
import { StatusLog } from "../../../../src/services/consensus/internal/replica/status/logMessages.js"
import { going } from "../../support.js"

/** Members that are started by name, and the lines that they log. */
const cluster = Effect.gen(function*() {
  const ground = yield* Layer.build(
    Layer.merge(
      Layer.provide(FaultInjection.layer({ choice: Choice.random(1) }), Network.layerMemory()),
      Storage.layerMemory
    )
  )
  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => {
    lines.push(`${logLevel.toUpperCase()} ${String(message)}`)
  })
  const start = (node: string, nodes: ReadonlyArray<string>, joins = false) =>
    Effect.map(
      Layer.build(
        KeyValue.KeyValue.layer.pipe(
          Layer.provide(Raft.layer({ node, nodes, joins, seed: node.charCodeAt(0) })),
          Layer.provide(Layer.succeedContext(ground)),
          Layer.provide(Logger.layer([logger], { mergeWithExisting: true }))
        )
      ),
      (built) => Context.get(built, KeyValue.KeyValue)
    )
  const of = (node: string) => lines.filter((line) => line.includes(` ${node}: `))
  return { lines, of, start, faults: Context.get(ground, FaultInjection.FaultInjection) }
})

const abc = ["a", "b", "c"]
const d = NodeId.make("d")

/** What a logbook of node d writes when it sees these statuses, a second apart. */
const written = (statuses: ReadonlyArray<Pick<Status, "members" | "role">>): Effect.Effect<ReadonlyArray<string>> => {
  const lines: Array<string> = []
  const logger = Logger.make(({ message }) => void lines.push(String(message)))
  return Effect.gen(function*() {
    let second = 0
    const status = (): Status => ({
      node: d,
      term: 1,
      leader: undefined,
      commitIndex: 0,
      applied: 0,
      peers: [],
      incarnation: 1,
      ...statuses[second - 1]!
    })
    const statusLog = new StatusLog(yield* Effect.context<never>(), { node: d, machine: "m" }, status, () => second, 1)
    for (const _ of statuses) {
      second++
      statusLog.see(status())
    }
    return lines
  }).pipe(Effect.provide(Logger.layer([logger], { mergeWithExisting: true })))
}

describe("what a replica logs", () => {
  it.effect("new members, but neither those that it knew before a restart, nor those of the cluster that it joins", () =>
    Effect.gen(function*() {
      const voter = (node: string) => ({ node: NodeId.make(node), role: "voter" as const })
      const today = [voter("b"), voter("c"), voter("d")]
      expect(
        yield* written([
          { role: "restarting", members: [voter("a")] },
          { role: "follower", members: today },
          { role: "follower", members: today }
        ])
      ).toEqual([])
      expect(yield* written([{ role: "follower", members: [] }, { role: "follower", members: today }])).toEqual([
        "d: d joined as a voter"
      ])
    }))

  it.effect("why it cannot serve, once for each reason, and then the leader", () =>
    going(Effect.gen(function*() {
      const { of, start } = yield* cluster
      const store = yield* start("a", abc)
      yield* Effect.sleep("4 seconds")
      const needs = "this node has no data yet, and begins when 2 other members have answered"
      const first = `waiting for b (not connected), c (not connected): ${needs}`
      expect((yield* store.replica.status).problem).toBe(first)
      yield* start("b", abc)
      yield* Effect.sleep("4 seconds")
      expect((yield* store.replica.status).problem).toBe(`waiting for c (not connected): ${needs}`)
      yield* start("c", abc)
      yield* Effect.sleep("4 seconds")
      const { leader, problem, term } = yield* store.replica.status
      expect(problem).toBeUndefined()
      expect(of("a")).toEqual([
        `WARN a: cannot serve: ${first}`,
        `WARN a: cannot serve: waiting for c (not connected): ${needs}`,
        `INFO a: ${leader} leads term ${term}`
      ])
    })))

  it.effect("that there is no majority, and that there is one again", () =>
    going(Effect.gen(function*() {
      const { of, start } = yield* cluster
      const store = yield* start("a", abc)
      const others = yield* Scope.make()
      yield* Scope.provide(Effect.forEach(["b", "c"], (node) => start(node, abc)), others)
      yield* store.put("x", "1")
      yield* Scope.close(others, Exit.void)
      yield* Effect.sleep("4 seconds")
      expect(of("a").at(-1)).toBe("WARN a: cannot serve: no majority: b (not connected), c (not connected)")
      yield* start("b", abc)
      yield* store.put("x", "2")
      expect(of("a").at(-1)).toMatch(/^INFO a: [ab] leads term \d+$/)
    })))

  it.effect("that a member which was cut off serves again, also under the leader that it knew", () =>
    going(Effect.gen(function*() {
      const { faults, of, start } = yield* cluster
      const [a] = yield* Effect.forEach(abc, (node) => start(node, abc))
      yield* a!.put("x", "1")
      const { leader, term } = yield* a!.replica.status
      const cut = abc.find((node) => node !== leader)!
      const others = abc.filter((node) => node !== cut)
      yield* faults.partition(Grudge.components([NodeId.make(cut)], others.map(NodeId.make)))
      yield* Effect.sleep("4 seconds")
      yield* faults.heal
      yield* Effect.sleep("4 seconds")
      const leads = `INFO ${cut}: ${leader} leads term ${term}`
      expect(of(cut).slice(-3)).toEqual([
        leads,
        `WARN ${cut}: cannot serve: no majority: ${others.map((node) => `${node} (not connected)`).join(", ")}`,
        leads
      ])
    })))

  it.effect("that members were started with different lists", () =>
    going(Effect.gen(function*() {
      const { of, start } = yield* cluster
      yield* start("c", ["c"])
      yield* start("a", abc)
      yield* start("b", abc)
      yield* Effect.sleep("4 seconds")
      expect(of("a").at(-1)).toBe(
        "WARN a: cannot serve: waiting until the leader of c admits this node: this node has a new disk, and the cluster already runs. " +
          "A new member needs the setting to join a cluster (SYNOD_JOIN=true for a ClusterNode or an ActorNode, " +
          "--join for `synod node`, or the option `joins` for a layer of consensus); " +
          "if this lasts, look for overloaded members, and compare the lists of nodes that they were started with. " +
          "Only if most members have lost their disks, see \"Recover from a lost majority\" in the guide on backups"
      )
    })))

  it.effect("members that join, become voters and are removed", () =>
    going(Effect.gen(function*() {
      const { of, start } = yield* cluster
      const [store] = yield* Effect.forEach(abc, (node) => start(node, abc))
      yield* store!.put("x", "1")
      yield* Effect.sleep("2 seconds")
      yield* start("d", abc, true)
      yield* store!.replica.changeMembership([{ _tag: "AddLearner", id: d }])
      yield* Effect.sleep("2 seconds")
      yield* store!.replica.changeMembership([{ _tag: "AddVoter", id: d }])
      yield* Effect.sleep("2 seconds")
      yield* store!.replica.changeMembership([{ _tag: "Remove", id: d }])
      yield* Effect.sleep("2 seconds")
      expect(of("b").filter((line) => !line.includes("leads"))).toEqual([
        "INFO b: d joined as a learner",
        "INFO b: d votes",
        "INFO b: d was removed"
      ])
    })))
})
