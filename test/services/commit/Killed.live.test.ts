/** Atomic commit while its processes are killed. */
import { beforeAll, describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import { spawn } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { freePorts } from "../../../benchmarks/harness/Ports.js"
import { programOf } from "../../program.js"
import type { Cluster, Name } from "./members.js"
import { member, names, work } from "./members.js"

/** A process with that node. Ends when it was killed. */
const killed = (cluster: Cluster, node: Name, moment: string): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const child = spawn(
      process.execPath,
      [program, JSON.stringify(cluster), node, moment],
      { stdio: ["ignore", "ignore", "inherit"] }
    )
    child.on(
      "exit",
      (_, signal) =>
        resume(signal === "SIGKILL" ? Effect.void : Effect.die(new Error(`node ${node} ended, and not by SIGKILL`)))
    )
    return Effect.sync(() => child.kill("SIGKILL"))
  })

let program = ""
beforeAll(async () => {
  program = await programOf(new URL("member.fixture.ts", import.meta.url))
})

const cluster = (layer: Cluster["layer"]): Effect.Effect<Cluster, never, Scope.Scope> =>
  Effect.gen(function*() {
    const directory = yield* Effect.acquireRelease(
      Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-killed-"))),
      (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
    )
    return { directory, layer, ports: yield* Effect.promise(() => freePorts(3)) }
  })

type Member = Effect.Success<ReturnType<typeof member>>

const doubts = (members: ReadonlyArray<Member>) =>
  Effect.map(Effect.forEach(members, ({ commit }) => commit.inDoubt), (all) => all.map((one) => one.length))

const settled = (members: ReadonlyArray<Member>) =>
  Effect.repeat(doubts(members), { until: (all) => all.every((one) => one === 0), schedule: Schedule.spaced(20) })

/** Returns the contents of the stores of b and c, when no transaction locks them. */
const values = (members: ReadonlyArray<Member>) =>
  Effect.forEach(members, ({ store }) => Effect.map(store.get("x"), Option.getOrNull))

/** Asks each member about the first transaction in which the last one took part. */
const outcomes = (members: ReadonlyArray<Member>) =>
  Effect.forEach(members, ({ commit }) => commit.outcome(members.at(-1)!.asked[0]!))

describe("a process that is killed by SIGKILL, over TCP", () => {
  const coordinator = (layer: Cluster["layer"], moment: string, isBlocking: boolean) =>
    Effect.gen(function*() {
      const place = yield* cluster(layer)
      const both = yield* Effect.forEach(["b", "c"] as const, (node) => member(place, node))
      yield* killed(place, "a", moment)
      // a second is longer than a participant waits before it asks the others
      yield* isBlocking ? Effect.sleep(1_000) : settled(both)
      const waiting = yield* doubts(both)
      const all = [yield* member(place, "a"), ...both]
      yield* settled(all)
      return { waiting, values: yield* values(both), outcomes: yield* outcomes(all) }
    })

  it.live.each(
    [
      ["before its decision is on disk: participants that voted wait until it is back, and then abort", "writing", {
        waiting: [1, 1],
        values: [null, null],
        outcomes: names.map(() => "Aborted")
      }],
      [
        "after its decision is on disk, before it informs a participant: they wait until it is back, and then commit",
        "written",
        {
          waiting: [1, 1],
          values: ["1", "1"],
          outcomes: names.map(() => "Committed")
        }
      ],
      ["after it has informed one of two participants: the other one learns the decision from that one", "Ack", {
        waiting: [0, 0],
        values: ["1", "1"],
        outcomes: names.map(() => "Committed")
      }]
    ] as const
  )("the coordinator is killed %s", ([, moment, expected]) =>
    Effect.gen(function*() {
      expect(yield* coordinator("layer", moment, expected.waiting[0] > 0)).toEqual(expected)
    }))

  it.live("the coordinator of Paxos Commit, before it has accepted a vote: no participant waits for it", () =>
    Effect.gen(function*() {
      expect(yield* coordinator("layerPaxosCommit", "writing", false)).toEqual({
        waiting: [0, 0],
        values: ["1", "1"],
        outcomes: names.map(() => "Committed")
      })
    }))

  it.live.each(
    [
      [
        "after its promise is on disk, before it votes: it learns that the transaction was aborted",
        "written",
        "Aborted",
        null
      ],
      ["when it receives the decision to commit: it commits after the restart", "commit", "Committed", "1"]
    ] as const
  )("a participant is killed %s", ([, moment, outcome, value]) =>
    Effect.gen(function*() {
      const place = yield* cluster("layer")
      const [a, c] = yield* Effect.all([member(place, "a"), member(place, "c")])
      const dying = yield* Effect.forkChild(killed(place, "b", moment))
      // a node that is not there yet is a late vote
      const ran = yield* Effect.repeat(a.commit.run(work, { await: "decision" }), {
        until: ({ _tag }) => _tag === "Committed" || dying.pollUnsafe() !== undefined
      })
      yield* Fiber.join(dying)
      expect(ran._tag).toBe(outcome)
      const b = yield* member(place, "b")
      yield* settled([a, b, c])
      expect(yield* values([b, c])).toEqual([value, value])
      expect(yield* Effect.forEach([a, b, c], ({ commit }) => commit.outcome(ran.tx))).toEqual(names.map(() => outcome))
    }))
})
