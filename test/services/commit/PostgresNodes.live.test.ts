/** Replicated commit on nodes that keep everything in a real PostgreSQL server, and have a new name at each start. */
import { Effect } from "effect"
import { execFile, execFileSync } from "node:child_process"
import { join } from "node:path"
import process from "node:process"
import { ClusterNode, TwoPhaseCommit } from "synod/cluster"
import { make as txId } from "synod/protocols/two-phase-commit/TxId"
import { describe, expect, it, onTestFinished } from "vitest"
import { binaries, start as startPostgres } from "../../../benchmarks/suites/commit/postgres.js"
import { start } from "../../cluster/live.js"
import { programOf } from "../../program.js"
import { open } from "./bank.js"
import { soon } from "./books.js"
import { salesOf, sell, Till, till } from "./till.js"

const prepared = Effect.flatMap(
  Till,
  ({ sql }) => Effect.map(sql`SELECT 1 FROM pg_prepared_xacts`, (all) => all.length)
)

const reported = Effect.map(
  ClusterNode.health,
  ({ problems }) => problems.filter((one) => one.includes("before a restore")).length
)

describe.skipIf(binaries() === undefined)("commit on PostgreSQL nodes", () => {
  it("ends the branches of killed nodes as their log decides, and no other cluster touches them", async () => {
    const { port, stop } = await startPostgres()
    onTestFinished(() => void stop())
    const other = start(till(port, "other"))
    await other.runPromise(Effect.flatMap(Till, ({ sql }) => sql`CREATE TABLE sales (item text)`))
    const program = await programOf(new URL("till.fixture.ts", import.meta.url))

    for (const [moment, count] of [["committing", 1], ["prepared", 0]] as const) {
      const end = await new Promise((resolve) =>
        execFile(
          process.execPath,
          [program, String(port), "shop", moment],
          { timeout: 120_000 },
          (error) => resolve(error?.signal ?? error?.message)
        )
      )
      expect(end).toBe("SIGKILL")
      if (moment === "committing") await other.runPromise(soon(Effect.map(reported, (count) => count === 1)))
      expect(await other.runPromise(prepared)).toBe(1)

      const successor = start(till(port, "shop"))
      await successor.runPromise(soon(Effect.map(prepared, (count) => count === 0)))
      expect(await successor.runPromise(salesOf(moment))).toEqual([count, count])
      expect((await successor.runPromise(sell(moment)))._tag).toBe("Committed")
      expect(await successor.runPromise(salesOf(moment))).toEqual([count + 1, count + 1])
      await successor.dispose()
    }
    await other.runPromise(soon(Effect.map(reported, (count) => count === 0)))

    const owned = Effect.flatMap(
      open(port, "postgres"),
      ({ account }) => Effect.provide(Effect.void, TwoPhaseCommit.layerReplicated({ participants: [account] }))
    )
    await expect(other.runPromise(Effect.scoped(owned))).rejects.toThrow(/without an owner/)
    const { table } = await other.runPromise(Till)
    expect(() => TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants: [table] })).toThrow(/has no owner/)
  }, 300_000)

  it("leaves the branches of its source alone in a dump", async () => {
    const { port, stop } = await startPostgres()
    onTestFinished(() => void stop())
    const run = (program, database, args, input = "") =>
      execFileSync(join(binaries()!, program), [...args, `postgres://synod@127.0.0.1:${port}/${database}`], { input })
    run("psql", "postgres", [], "CREATE TABLE sales (item text); CREATE DATABASE staging")
    const source = start(till(port, "shop"))
    await source.runPromise(sell("first"))
    run("psql", "staging", ["-v", "ON_ERROR_STOP=1"], run("pg_dump", "postgres", ["-n", "shop"]).toString())
    const { table } = await source.runPromise(Till)
    await source.runPromise(table.prepare(txId("slow", 1, 1), "book"))
    await source.dispose()

    const copy = start(till(port, "shop", undefined, "staging"))
    await copy.runPromise(
      soon(Effect.map(Effect.zip(reported, prepared), ([count, left]) => count === 1 || left === 0))
    )
    expect(await copy.runPromise(prepared)).toBe(1)
    await copy.dispose()
    await start(till(port, "shop")).runPromise(soon(Effect.map(prepared, (count) => count === 0)))
  }, 300_000)
})
