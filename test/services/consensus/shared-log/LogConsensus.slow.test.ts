/** Replicated state machines on a shared log, with the engine in memory and its faults. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Choice from "synod/core/Choice"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import * as LogConsensus from "synod/services/LogConsensus"
import * as ReplicatedStateMachine from "synod/services/ReplicatedStateMachine"
import { logged } from "../../../network/logged.js"
import { names, quiet } from "../../support.js"
import { workload } from "../../workload.js"
import { logCluster, story } from "./cluster.js"

const on = (engine: MemoryLog.MemoryLog) => (name: string) => SharedLog.layerMemory(engine, name)

/** The name of the log in which the commands are. */
const commands = JSON.stringify(["test", "key-value", "commands"])

describe("LogConsensus", () => {
  it.effect("every node serves commands and linearizable reads", () =>
    story(Effect.gen(function*() {
      const { stores } = yield* logCluster(on(MemoryLog.make()))
      yield* stores.a.put("k", "1")
      yield* stores.b.put("k", "2")
      for (const name of names) expect(yield* stores[name].get("k")).toMatchObject({ value: "2" })
      expect((yield* stores.a.replica.status).applied).toBeGreaterThan(0)
    })))

  it.effect.each([
    { what: "long commands in pages of few", length: 100_000, most: 4 },
    { what: "short commands in pages of many", length: 10, most: 32 }
  ])("a node that has fallen behind reads $what", ({ length, most }) =>
    quiet(story(Effect.gen(function*() {
      const engine = MemoryLog.make()
      const pages: Array<number> = []
      const watched = (log: SharedLog.Log): SharedLog.Log =>
        log.name !== commands ? log : {
          ...log,
          read: (after, limit) =>
            Effect.tap(log.read(after, limit), ({ entries }) => Effect.sync(() => pages.push(entries.length)))
        }
      const own = engine.connect("c")
      const watching = Layer.succeed(SharedLog.SharedLog, {
        ...own,
        open: (name) => Effect.map(own.open(name), watched)
      })
      const { stores } = yield* logCluster((name) => name === "c" ? watching : on(engine)(name))
      yield* engine.cut("c")
      for (let i = 0; i < 64; i++) yield* stores.a.put("k", String(i).padEnd(length))
      yield* engine.heal
      expect(yield* Effect.retry(stores.c.get("k"), { times: 20 })).toEqual(Option.some("63".padEnd(length)))
      expect(Math.max(...pages)).toBe(most)
    }))))

  it.effect("a linearizable history through lost connections, a crash, a cut and a restart", () =>
    quiet(story(
      Effect.gen(function*() {
        const engine = MemoryLog.make({ step: 3, choice: Choice.random(3), faults: { loss: 0.05, delay: 5 } })
        const nodes = yield* logCluster(on(engine), { snapshotEvery: 32 })
        const load = workload(nodes, Choice.random(7), 300)
        let isOver = false
        const answered = (more: number) => {
          const enough = load.tally.ok + more
          return Effect.repeat(Effect.sleep(20), { until: () => load.tally.ok >= enough })
        }
        const nemesis = Effect.gen(function*() {
          yield* answered(15)
          yield* nodes.stores[yield* nodes.leader].replica.crash(new Error("a bug in the leader"))
          yield* answered(15)
          yield* engine.cut(yield* nodes.leader)
          yield* answered(15)
          yield* engine.heal
          yield* answered(15)
          yield* engine.pause
          yield* Effect.sleep(1_500)
          yield* engine.resume
          const stopped = yield* nodes.leader
          yield* nodes.stop(stopped)
          yield* answered(15)
          yield* nodes.restart(stopped)
          yield* answered(15)
          isOver = true
        })
        yield* Effect.all([nemesis, ...Array.from({ length: 6 }, (_, i) => load.client(i, () => isOver))], {
          concurrency: "unbounded"
        })
        expect(load.verdict()).toMatchObject({ verdict: "consistent" })
        yield* engine.setFaults({})
        yield* nodes.stores.a.put("k9", "last")
        const contents = yield* Effect.forEach(
          names,
          (name) => nodes.stores[name].replica.read((store) => JSON.stringify(store))
        )
        expect(new Set(contents).size).toBe(1)
      }),
      50
    )))

  it.effect("a node that joins late begins with a snapshot, and the log stays short", () =>
    story(Effect.gen(function*() {
      const engine = MemoryLog.make({ step: 2 })
      const nodes = yield* logCluster(on(engine), { snapshotEvery: 8 })
      yield* nodes.leader
      yield* nodes.stop("c")
      for (let i = 0; i < 40; i++) yield* nodes.stores.a.put(`k${i % 5}`, `${i}`)
      const log = yield* engine.connect("reader").open(
        commands
      )
      yield* Effect.repeat(Effect.sleep(20), {
        until: () => Effect.map(Effect.result(log.read(0, 1)), Result.isFailure)
      })
      yield* nodes.restart("c")
      for (let i = 0; i < 5; i++) expect(yield* nodes.stores.c.get(`k${i}`)).toMatchObject({ value: `${35 + i}` })
      yield* nodes.stores.c.put("k0", "new")
      expect(yield* nodes.stores.b.get("k0")).toMatchObject({ value: "new" })
    })))

  it.effect("law: a command is refused immediately or reaches every node, and the size of a state is limited", () =>
    story(Effect.gen(function*() {
      const engine = MemoryLog.make({ limits: { appendBytes: 4_096, pieceBytes: 1_000 } })
      const { restart, stop, stores } = yield* logCluster(on(engine), { maxStateBytes: 20_000, snapshotEvery: 4 })
      const { limit } = (yield* stores.a.replica.status).sizes!.command
      expect(yield* Effect.flip(stores.a.put("key", "x".repeat(limit)))).toMatchObject({
        _tag: "Unavailable",
        reason: "TooLarge",
        message: expect.stringContaining(`the limit is ${limit} (the largest append of the shared log)`)
      })
      yield* stop("c")
      const largest = "x".repeat(limit - 8) // besides the kind, the key and two lengths
      for (let i = 0; i < 6; i++) yield* stores.a.put(i % 2 === 0 ? "one" : "two", largest)
      yield* Effect.all(names.map((name) => stores.b.put(name, "x".repeat(1_500))), { concurrency: "unbounded" })
      yield* restart("c") // from a snapshot
      for (const name of names) expect(yield* stores[name].get("two")).toEqual(Option.some(largest))
      const fill = (i: number): Effect.Effect<never, unknown> =>
        Effect.andThen(stores.c.put(`more ${i}`, "x".repeat(1_500)), Effect.suspend(() => fill(i + 1)))
      expect(yield* Effect.flip(fill(0))).toMatchObject({
        reason: "Full",
        message: expect.stringContaining("the limit is 20000 (maxStateBytes)")
      })
      yield* stores.c.delete("one")
    })))

  it.effect("a command that was removed while all nodes were stopped is not read again", () =>
    story(Effect.gen(function*() {
      const engine = MemoryLog.make()
      const till = (...commands: ReadonlyArray<"refund" | "sale">) =>
        ReplicatedStateMachine.machine("till", {
          command: Schema.Literals(commands),
          result: Schema.Int,
          state: Schema.Int,
          initial: 0,
          apply: (count) => [count + 1, count + 1]
        })
      const start = (node: string, machine: ReturnType<typeof till>) =>
        Layer.build(LogConsensus.layer({ node, cluster: "test" }).pipe(Layer.provide(on(engine)(node)))).pipe(
          Effect.flatMap((built) => Context.get(built, ReplicatedStateMachine.Consensus).replicate(machine))
        )
      const before = till("refund", "sale")
      yield* Effect.scoped(Effect.gen(function*() {
        const nodes = yield* Effect.all([start("a", before), start("b", before)])
        for (const node of nodes) yield* node.propose("refund")
      }))
      const after = yield* start("a", till("sale"))
      expect(yield* after.propose("sale")).toBe(3)
    })))

  it.effect("a node that cannot reach the engine reports the reason, and loses no acknowledged command", () =>
    story(Effect.gen(function*() {
      const engine = MemoryLog.make()
      const { stores } = yield* logCluster(on(engine), { timeout: "2 seconds" })
      yield* stores.a.put("k", "1")
      yield* engine.cut("a")
      const refused = yield* Effect.flip(stores.a.put("k", "2"))
      expect(refused).toMatchObject({ _tag: "Unavailable", reason: "NoLeader" })
      expect((yield* stores.a.replica.status).problem).toContain("connection refused")
      yield* stores.b.put("l", "3")
      yield* engine.heal
      expect(yield* stores.a.get("l")).toMatchObject({ value: "3" })
      expect(yield* stores.a.get("k")).toMatchObject({ value: "1" })
      expect((yield* stores.a.replica.status).problem).toBeUndefined()
    })))

  it.effect("a node that crashes while the engine is unavailable continues when it is back", () =>
    quiet(story(
      Effect.gen(function*() {
        const engine = MemoryLog.make({ timeout: "5 seconds" })
        const { stores } = yield* logCluster(on(engine))
        yield* stores.a.put("k", "1")
        yield* engine.pause
        yield* stores.a.replica.crash(new Error("a bug"))
        yield* Effect.sleep(60_000)
        yield* engine.resume
        yield* Effect.sleep(5_000)
        expect((yield* stores.a.replica.status).problem).toBeUndefined()
        expect(yield* stores.a.get("k")).toMatchObject({ value: "1" })
      }),
      50
    )))

  it.effect("a second running node with the same name is refused, and the name is free after the node has ended", () =>
    story(
      Effect.gen(function*() {
        const engine = MemoryLog.make()
        const nodes = yield* logCluster(on(engine))
        const second = Layer.build(
          LogConsensus.layer({ node: "a", cluster: "test" }).pipe(Layer.provide(on(engine)("x")))
        )
        const refused = yield* Effect.flip(Effect.scoped(second))
        expect(refused).toMatchObject({ _tag: "LogRefused", reason: "NameTaken" })
        expect(refused.message).toContain("\"a\" of the cluster \"test\"")
        yield* nodes.stop("a")
        yield* second
      }),
      100
    ))

  it.effect("an application whose machine differs from the one in the log is refused before it writes, and an upgrade is not", () =>
    story(Effect.gen(function*() {
      const engine = MemoryLog.make()
      const start = (node: string, ...commands: ReadonlyArray<string>) =>
        Effect.gen(function*() {
          const machine = ReplicatedStateMachine.machine("orders", {
            command: Schema.Literals(commands),
            result: Schema.Int,
            state: Schema.Int,
            initial: 0,
            apply: (count) => [count + 1, count + 1]
          })
          const layer = LogConsensus.layer({ node, cluster: "shop" }).pipe(Layer.provide(on(engine)(node)))
          return yield* Context.get(yield* Layer.build(layer), ReplicatedStateMachine.Consensus).replicate(machine)
        })
      const sales = yield* start("a", "sell")
      yield* sales.propose("sell")
      const schemas = yield* engine.connect("reader").open(JSON.stringify(["shop", "orders", "schemas"]))
      const before = yield* schemas.head
      const refused = yield* Effect.flip(start("b", "reserve", "cancel"))
      expect(refused).toMatchObject({ _tag: "RecoveryFailed", cause: { _tag: "LogRefused", reason: "NameTaken" } })
      expect(refused.message).toContain(
        "the machine \"orders\" of the cluster \"shop\" has commands that this program cannot read"
      )
      expect(yield* schemas.head).toBe(before)
      const upgraded = yield* start("c", "sell", "refund")
      expect(yield* upgraded.propose("sell")).toBe(2)
      expect(yield* sales.propose("sell")).toBe(3)
    })))

  it.effect("two applications with the same cluster name do not share their data after one of them has declared its identity", () =>
    story(Effect.gen(function*() {
      const engine = MemoryLog.make()
      const start = (node: string, application?: string) =>
        Layer.build(
          LogConsensus.layer({ node, cluster: "test", application }).pipe(Layer.provide(on(engine)(node)))
        )
      const lines: Array<string> = []
      yield* Effect.provide(start("a"), logged(lines))
      expect(lines.join()).toContain("the cluster \"test\" in the memory log belongs to no application")
      yield* Effect.all([start("b", "billing"), start("c", "billing")], { concurrency: 2 })
      const refused = yield* Effect.flip(start("d", "shipping"))
      expect(refused).toMatchObject({ _tag: "LogRefused", reason: "NameTaken" })
      expect(refused.message).toContain("belongs to the application \"billing\", and this is \"shipping\"")
      expect((yield* Effect.flip(start("d"))).message).toContain("the option `application` is missing")
    })))

  it.effect("a node stops when the engine has lost what it had confirmed", () =>
    quiet(story(Effect.gen(function*() {
      const engine = MemoryLog.make()
      const { stores } = yield* logCluster(on(engine))
      yield* stores.a.put("k", "1")
      yield* stores.a.put("k", "2")
      const { applied } = yield* stores.a.replica.status
      yield* engine.goBack(commands, applied - 1)
      const status = yield* Effect.repeat(Effect.andThen(Effect.sleep(20), stores.a.replica.status), {
        until: ({ role }) => role === "stopped"
      })
      expect(status.problem).toContain("has lost entries that it had confirmed")
      expect(yield* Effect.flip(stores.a.put("k", "3"))).toMatchObject({ reason: "Stopped" })
    }))))
})
