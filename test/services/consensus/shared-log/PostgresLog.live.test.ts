/** PostgreSQL satisfies the laws of shared logs. */
import { PgClient } from "@effect/sql-pg/PgClient"
import { afterAll, beforeAll, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { execFile, spawn } from "node:child_process"
import process from "node:process"
import { promisify } from "node:util"
import type { Log } from "synod/services/consensus/SharedLog"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as KeyValue from "synod/services/KeyValue"
import * as LogConsensus from "synod/services/LogConsensus"
import * as PostgresLog from "synod/services/PostgresLog"
import type { Server } from "../../../../benchmarks/suites/commit/postgres.js"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { runScript } from "../../../network/postgresClient.js"
import { programOf } from "../../../program.js"
import { quiet } from "../../support.js"
import { counter } from "./counter.js"
import { example } from "./example.js"
import type { Engine } from "./laws.js"
import { laws } from "./laws.js"
import { everyPhase } from "./phases.js"
import { client, postgres } from "./postgres.js"
import { startDuringSave } from "./rollout.js"

const isInstalled = binaries() !== undefined
let server: Server

beforeAll(async () => {
  if (isInstalled) server = await start()
})

afterAll(() => server?.stop())

const engine: Engine = {
  connect: Effect.suspend(() => Layer.build(postgres(server, { timeout: "20 seconds" }))).pipe(
    Effect.map((context) => Context.get(context, SharedLog))
  ),
  name: (test) => test
}

laws("PostgreSQL", (law, test) => it.live.skipIf(!isInstalled)(law, () => quiet(test(engine))))

it.live.skipIf(!isInstalled)(
  "a connection that breaks in any phase loses nothing, and writes nothing twice",
  () =>
    quiet(everyPhase(server.port, (port, use) =>
      PostgresLog.layerConnect(
        { host: server.host, port, username: server.username, database: "postgres" },
        // one of them creates the tables while its connection breaks
        { schema: use === "use 11" ? "created" : "phases", timeout: "20 seconds", lease: "200 millis" }
      )))
)

it.live.skipIf(!isInstalled)(
  "a proxy that pools transactions may lose the prepared statements",
  () =>
    quiet(Effect.gen(function*() {
      const context = yield* Layer.build(
        Layer.provideMerge(PostgresLog.layer({ schema: "pooled" }), client(server, { maxConnections: 1 }))
      )
      const log = yield* Context.get(context, SharedLog).open("pooled")
      const bytes = new Uint8Array([1])
      yield* log.append([bytes])
      // only the connection of the log can forget them
      yield* runScript(
        Context.get(context, PgClient),
        `
        CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN DEALLOCATE ALL; RETURN NULL; END';
        CREATE TRIGGER forget AFTER INSERT ON pooled.snapshot EXECUTE FUNCTION forget()`
      )
      yield* log.snapshot.save({ position: 1, pieces: Stream.make(bytes) })
      expect(yield* log.append([bytes])).toEqual({ positions: [2], previous: 1 })
    }))
)

it.live.skipIf(!isInstalled)(
  "a node appends through a wrapper of the log",
  () =>
    quiet(Effect.gen(function*() {
      const inner = yield* engine.connect
      let longest = 0
      const wrapped = (log: Log): Log => ({
        ...log,
        append: (entries) => {
          longest = Math.max(longest, ...entries.map(({ length }) => length))
          return log.append(entries)
        }
      })
      const store = KeyValue.layer.pipe(
        Layer.provide(LogConsensus.layer({ node: "a", cluster: "wrapped", timeout: "1 minute" })),
        Layer.provide(Layer.succeed(SharedLog, { ...inner, open: (name) => Effect.map(inner.open(name), wrapped) }))
      )
      yield* Effect.provide(KeyValue.put("k", "v".repeat(100_000)), store)
      expect(longest).toBeGreaterThan(100_000)
    }))
)

/** A process with its own node, which increments a counter. */
const counting = (node: string) =>
  Effect.gen(function*() {
    const program = yield* Effect.promise(() => programOf(new URL("counting.fixture.ts", import.meta.url)))
    const args = [program, `${server.port}`, server.username, node]
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] })
    let answers = 0
    child.stdout.on("data", (lines) => {
      answers += String(lines).match(/^\d+$/gm)?.length ?? 0 // the log of the node is there too
    })
    const ended = new Promise<void>((resolve) => child.on("exit", () => resolve()))
    const signal = (name: NodeJS.Signals) => Effect.sync(() => void child.kill(name))
    const kill = Effect.andThen(signal("SIGKILL"), Effect.promise(() => ended))
    yield* Effect.addFinalizer(() => kill)
    return {
      answers: () => answers,
      more: Effect.callback<void>((resume) => {
        const enough = answers + 5
        const look = () => {
          if (answers < enough) return
          child.stdout.off("data", look)
          resume(Effect.void)
        }
        child.stdout.on("data", look)
      }),
      pause: signal("SIGSTOP"),
      resume: signal("SIGCONT"),
      kill
    }
  })

it.live.skipIf(!isInstalled)(
  "a process that is paused and then killed blocks no other process, and each of its commands is executed once",
  () =>
    quiet(Effect.gen(function*() {
      const { answers, kill, more, pause, resume } = yield* counting("a")
      yield* more
      yield* pause
      const { propose } = yield* counter(server, "a") // its name is free when its lease has ended
      yield* propose(1_000_000)
      yield* resume
      yield* more
      yield* kill
      const total = yield* propose(1_000_000)
      expect(total - 2_000_000).toBeGreaterThanOrEqual(answers())
      expect(total - 2_000_000).toBeLessThanOrEqual(answers() + 1)
    }))
)

it.skipIf(!isInstalled)("examples/move.ts moves a machine from Raft to PostgreSQL", async () => {
  const url = `postgres://${server.username}@${server.host}:${server.port}/postgres`
  const { stdout } = await promisify(execFile)(process.execPath, [...await example("move"), url])
  expect(stdout).toBe("embedded: 7\non the shared log: 12\n")
})

it.live.skipIf(!isInstalled)(
  "a late snapshot of an earlier release erases no field",
  () =>
    quiet(Effect.gen(function*() {
      expect(yield* startDuringSave(yield* engine.connect)).toEqual([[7], [7]])
    }))
)
