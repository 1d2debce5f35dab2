/** A separate etcd for a test, on free ports of the loopback interface. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { loopback } from "../../../network/certificates.js"
import { freePort } from "../../../network/support.js"

export const isInstalled = spawnSync("etcd", ["--version"]).error === undefined

export interface EtcdServer {
  readonly port: number
  readonly url: string
  /** Kills the process, and succeeds when it has ended. */
  readonly kill: Effect.Effect<void>
  /** Starts it with the data that it has, and succeeds when it serves. */
  readonly start: Effect.Effect<void>
  /** Stops the process, which keeps its connections, until `resume`. */
  readonly pause: Effect.Effect<void>
  readonly resume: Effect.Effect<void>
  /** Deletes all data of a server that was killed. */
  readonly wipe: Effect.Effect<void>
  /** Sends a request to the JSON gateway, which must succeed. */
  readonly ask: (path: string, body: unknown, token?: string) => Effect.Effect<unknown>
}

export const etcdServer = (
  options: ReadonlyArray<string> = [],
  isSecure = false
): Effect.Effect<EtcdServer, never, Scope.Scope> =>
  Effect.gen(function*() {
    const folder = yield* Effect.acquireRelease(
      Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-etcd-"))),
      (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
    )
    const [port, peerPort] = [yield* freePort, yield* freePort]
    const [url, peer] = [`http${isSecure ? "s" : ""}://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`]
    const [cert, key] = [join(folder, "cert"), join(folder, "key")]
    writeFileSync(cert, loopback.cert)
    writeFileSync(key, loopback.key)
    const settings = Object.entries({
      "data-dir": join(folder, "data"),
      "listen-client-urls": url,
      "advertise-client-urls": url,
      "listen-peer-urls": peer,
      "initial-advertise-peer-urls": peer,
      "initial-cluster": `default=${peer}`,
      "logger": "zap",
      "log-level": "info",
      ...(isSecure && { "cert-file": cert, "key-file": key })
    })
    let child: ChildProcess | undefined
    const start = Effect.callback<void>((resume) => {
      const started = spawn("etcd", [...settings.map(([name, value]) => `--${name}=${value}`), ...options], {
        stdio: ["ignore", "ignore", "pipe"]
      })
      child = started
      let log = ""
      started.stderr.on("data", (chunk) => {
        log = (log + String(chunk)).slice(-10_000)
        if (log.includes("serving client")) resume(Effect.void)
      })
      started.on("error", (error) => resume(Effect.die(error)))
      started.on("exit", () => resume(Effect.die(new Error(`etcd ended: ${log}`))))
    })
    const kill = Effect.callback<void>((resume) => {
      if (child === undefined || child.exitCode !== null || child.signalCode !== null) return resume(Effect.void)
      child.once("exit", () => resume(Effect.void))
      child.kill("SIGKILL")
    })
    yield* Effect.acquireRelease(start, () => kill)
    const ask = (path: string, body: unknown, token?: string) =>
      Effect.promise(async () => {
        const headers: Record<string, string> = token === undefined ? {} : { authorization: token }
        const answer = await fetch(url + path, { method: "POST", body: JSON.stringify(body), headers })
        if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`)
        return answer.json()
      })
    const wipe = Effect.sync(() => rmSync(join(folder, "data"), { recursive: true }))
    const signal = (name: NodeJS.Signals) => Effect.sync(() => void child?.kill(name))
    return { port, url, kill, start, pause: signal("SIGSTOP"), resume: signal("SIGCONT"), wipe, ask }
  })
