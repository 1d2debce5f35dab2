/** An Effect cluster of three processes, one of which is killed. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { buildSync } from "esbuild"
import { spawn } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { aliasesTo } from "../../../scripts/package/manifest.mjs"
import { freePort } from "../../network/support.js"
import { quiet } from "../support.js"
import type { Ports } from "./clusterProcess.js"
import { Place, runnerNode } from "./clusterProcess.js"

const folder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-cluster-"))),
  (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
)

/**
 * Runner c. `working` ends when it has begun to handle a message that it never answers, and `kill` when the process has
 * ended.
 */
const runner = (folder: string, ports: Ports) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const root = fileURLToPath(new URL("../../../", import.meta.url))
      const program = mkdtempSync(join(root, "build/cluster-"))
      // starts in a third of the time that vite-node takes
      buildSync({
        absWorkingDir: root,
        entryPoints: [fileURLToPath(new URL("running.fixture.ts", import.meta.url))],
        outfile: join(program, "main.js"),
        bundle: true,
        platform: "node",
        format: "esm",
        target: "node26",
        alias: aliasesTo("./src"),
        external: ["fs-native-extensions"],
        banner: {
          js:
            `import { createRequire as bundleRequire } from "node:module"; const require = bundleRequire(import.meta.url);`
        },
        logLevel: "error"
      })
      const child = spawn(process.execPath, [join(program, "main.js"), folder, JSON.stringify(ports)], {
        stdio: ["ignore", "pipe", "inherit"]
      })
      const ended = new Promise<string | null>((resolve) => child.on("exit", (_, signal) => resolve(signal)))
      const working = new Promise<void>((resolve) => {
        child.stdout.on("data", (text) => {
          if (String(text).includes("working")) resolve()
        })
      })
      const kill = Effect.promise(() => {
        child.kill("SIGKILL")
        rmSync(program, { recursive: true, force: true })
        return ended
      })
      return { kill, working: Effect.promise(() => working) }
    }),
    ({ kill }) => kill
  )

describe("ClusterStorage between processes", () => {
  it.live("another runner answers the request that a killed runner was handling", () =>
    quiet(Effect.gen(function*() {
      const data = yield* folder
      const pair = Effect.all([freePort, freePort])
      const ports = { a: yield* pair, b: yield* pair, c: yield* pair }
      const { kill, working } = yield* runner(data, ports)
      const [context] = yield* Effect.all(
        (["a", "b"] as const).map((node) => Layer.build(runnerNode(node, ports, data, () => Effect.succeed(node)))),
        { concurrency: 2 }
      )
      const client = yield* Effect.provide(Place.client, context!)
      let place = 0
      const next = Effect.suspend(() => client(String(++place)).Where())
      // a shard can move to another runner between the two messages, which then answers the second one
      const asked = Effect.gen(function*() {
        yield* Effect.repeat(next, { until: (node) => node === "c" })
        const answer = yield* Effect.forkChild(client(String(place)).Where())
        const isWorking = yield* Effect.raceFirst(Effect.as(working, true), Effect.as(Fiber.join(answer), false))
        return { answer, isWorking }
      })
      const { answer } = yield* Effect.repeat(asked, { until: ({ isWorking }) => isWorking })
      expect(yield* kill).toBe("SIGKILL")
      expect(yield* Fiber.join(answer)).toMatch(/^[ab]$/)
    })))
})
