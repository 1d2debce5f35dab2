/** The commands for operators in docs/services/key-value-server.md, run by bash in their order, with real processes. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { spawn } from "node:child_process"
import { createWriteStream, readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { childFlags } from "../flags.js"
import { temporaryFolder } from "./cluster.js"
import { buildFirst, built } from "./support.js"

const page = readFileSync(fileURLToPath(new URL("../../docs/services/key-value-server.md", import.meta.url)), "utf8")
  .split("\n## Operating the cluster\n")[1]!

buildFirst()

/** Runs a script with its output in a file. Its processes end with the Scope. */
const bash = (script: string, log: string) =>
  Effect.flatMap(
    Effect.acquireRelease(
      Effect.callback<ReturnType<typeof spawn>>((resume) => {
        const output = createWriteStream(log).once("open", () => {
          resume(Effect.succeed(spawn("bash", ["-c", script], { detached: true, stdio: ["ignore", output, output] })))
        })
      }),
      ({ pid }) =>
        Effect.sync(() => {
          try {
            process.kill(-pid!, "SIGKILL")
          } catch {
            // all of them have ended
          }
        })
    ),
    (child) =>
      Effect.callback<number | null>((resume) => void child.once("exit", (status) => resume(Effect.succeed(status))))
  )

it.live("the commands of the page create, operate and restore a cluster", () =>
  Effect.gen(function*() {
    const folder = yield* temporaryFolder
    const ports = new Map<string, number>()
    for (const [port] of page.matchAll(/\b[78][12]0\d\b/g)) {
      if (!ports.has(port)) ports.set(port, yield* Effect.promise(freePort))
    }
    const blocks = [...page.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, text]) => text!)
    assert.isAtLeast(blocks.length, 7)
    // b and c are lost before the backup of the survivor
    const commands = blocks.map((text) => text.includes("--stale") ? `kill -9 %2 %3\n${text}` : text).join("")
      .replace(/\b[78][12]0\d\b/g, (port) => String(ports.get(port)))
      // the machine may be busy
      .replace(`"tokensFile"`, `"electionTimeoutMillis": 3000, "heartbeatMillis": 500, "tokensFile"`)
    const prelude = `set -e\ncd ${folder}\nsynod() { ${process.execPath} ${childFlags.join(" ")} ${built} "$@"; }\n`
    const metrics = `curl -sS --cacert ca.pem -H "authorization: Bearer $SYNOD_TOKEN" ` +
      `https://127.0.0.1:${ports.get("8104")}/metrics > metrics\n`
    const log = join(folder, "log")
    const status = yield* bash(prelude + commands + metrics, log)
    const shown = readFileSync(log, "utf8")
    assert.strictEqual(status, 0, shown)
    for (
      const said of [
        "leads term",
        "a was removed",
        "monday.backup: ",
        "whole: ",
        "new cluster synod-2",
        "last.backup: "
      ]
    ) assert.include(shown, said)
    // these have no samples until something happens
    const rare = ["synod_peer_lag_entries", "synod_network_dropped_total"]
    const found = readFileSync(join(folder, "metrics"), "utf8")
    const named = new Set([...page.matchAll(/`(synod_\w+)`/g)].map(([, name]) => name!))
    const absent = [...named].filter((name) => !found.includes(`# TYPE ${name} `) && !rare.includes(name))
    assert.deepEqual(absent, [])
  }), 600_000)
