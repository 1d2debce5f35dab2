/** A node on a shared log says what it waits for, and continues when it can. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import { Runner } from "synod/postgres/runner"
import { obstacleOf } from "synod/services/consensus/internal/replica/status/obstacle"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import { id, quiet } from "../../support.js"
import { logCluster, story } from "./cluster.js"

it.effect("the nodes hear of each other again after the engine has lost only their notes", () =>
  quiet(story(
    Effect.gen(function*() {
      const engine = MemoryLog.make()
      const { stop, stores } = yield* logCluster((name) => SharedLog.layerMemory(engine, name))
      yield* stores.a.put("k", "1")
      yield* engine.goBack(JSON.stringify(["test", "key-value", "notes"]), 0)
      yield* stop("c")
      yield* Effect.sleep("40 seconds")
      const { members } = yield* stores.a.replica.status
      expect(members.map(({ node }) => node).toSorted()).toEqual(["a", "b"])
    }),
    500
  )))

it.effect("a single node without a leader names no others", () =>
  quiet(story(Effect.gen(function*() {
    const engine = MemoryLog.make()
    const { stores } = yield* logCluster((name) => SharedLog.layerMemory(engine, name))
    const status = yield* stores.a.replica.status
    const alone = { ...status, leader: undefined, members: status.members.filter(({ node }) => node === id("a")) }
    expect(obstacleOf(alone, undefined, { reachable: () => true })).toBe("no leader is elected yet")
  }))))

it.live("a statement that gets no connection from PostgreSQL says why", () =>
  Effect.gen(function*() {
    const runner = new Runner((_, __, onRefused) => onRefused?.(new Error("too many connections")), 1)
    const result = yield* Effect.result(runner.run("SELECT 1"))
    expect(Result.isFailure(result) && result.failure.message).toContain(
      "no connection is ready (too many connections)"
    )
  }))

it.effect("the repetitions of a command do not pile up while the engine is paused", () =>
  quiet(story(
    Effect.gen(function*() {
      const engine = MemoryLog.make({ limits: { appendEntries: 1 }, timeout: 4_000 })
      let appends = 0
      const counted = (log: SharedLog.Log): SharedLog.Log => ({
        ...log,
        append: (entries) =>
          Effect.tap(log.append(entries), () => Effect.sync(() => log.name.includes("commands") && appends++))
      })
      const { stores } = yield* logCluster((node) => {
        const logs = engine.connect(node)
        return Layer.succeed(SharedLog.SharedLog, { ...logs, open: (name) => Effect.map(logs.open(name), counted) })
      })
      yield* stores.a.put("k", "1")
      appends = 0
      yield* engine.pause
      yield* Effect.forkScoped(Effect.delay(engine.resume, "1 minute"))
      yield* stores.a.put("k", "2", { timeout: "2 minutes" })
      yield* Effect.sleep("5 seconds")
      expect(appends).toBeGreaterThan(0)
      expect(appends).toBeLessThan(10)
    }),
    100
  )))
