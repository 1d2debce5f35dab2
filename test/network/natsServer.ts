/** A separate NATS server for a test, on a free port of the loopback interface. */
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import { type ChildProcess, spawn } from "node:child_process"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { NodeId } from "../../src/core/NodeId.js"
import * as NatsNetwork from "../../src/network/NatsNetwork.js"
import type * as Network from "../../src/network/Network.js"
import { freePort } from "./support.js"

export interface NatsServer {
  readonly port: number
  readonly url: string
  /** Kills the process and succeeds when it has ended. */
  readonly kill: Effect.Effect<void>
  /** Starts it again on the same port. */
  readonly start: Effect.Effect<void>
  /** Succeeds when the server has read its configuration file again. */
  readonly reload: Effect.Effect<void>
}

export const natsServer = (...options: ReadonlyArray<string>): Effect.Effect<NatsServer, never, Scope.Scope> =>
  Effect.gen(function*() {
    const port = yield* freePort
    let child: ChildProcess | undefined
    const start = Effect.callback<void>((resume) => {
      const started = spawn("nats-server", ["-a", "127.0.0.1", "-p", String(port), ...options], {
        stdio: ["ignore", "ignore", "pipe"]
      })
      child = started
      let log = ""
      started.stderr.on("data", (chunk) => {
        log += String(chunk)
        if (log.includes("Server is ready")) resume(Effect.void)
      })
      started.on("error", (error) => resume(Effect.die(error)))
      started.on("exit", () => resume(Effect.die(new Error(`nats-server ended: ${log}`))))
    })
    const kill = Effect.callback<void>((resume) => {
      if (child === undefined || child.exitCode !== null || child.signalCode !== null) return resume(Effect.void)
      child.once("exit", () => resume(Effect.void))
      child.kill("SIGKILL")
    })
    yield* Effect.acquireRelease(start, () => kill)
    const reload = Effect.callback<void>((resume) => {
      child!.stderr!.on(
        "data",
        (chunk) => String(chunk).includes("Reloaded server configuration") && resume(Effect.void)
      )
      child!.kill("SIGHUP")
    })
    return { port, url: `nats://127.0.0.1:${port}`, kill, start, reload }
  })

/** A server with the text of a configuration file, which refers to `files` as `FOLDER/name`. */
export const configured = (
  config: string,
  files: { readonly [name: string]: string } = {}
): Effect.Effect<NatsServer & { readonly reconfigure: (config: string) => Effect.Effect<void> }, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-nats-"))),
    (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
  ).pipe(Effect.flatMap((folder) => {
    const file = join(folder, "nats.conf")
    const write = (config: string) => writeFileSync(file, config.replaceAll("FOLDER", folder))
    write(config)
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
    return Effect.map(natsServer("-c", file), (server) => ({
      ...server,
      reconfigure: (config: string) => Effect.andThen(Effect.sync(() => write(config)), server.reload)
    }))
  }))

export const nats = (
  node: NodeId,
  servers: string,
  options: Partial<NatsNetwork.NatsOptions> = {}
): Layer.Layer<Network.Network, Network.BrokerError> =>
  NatsNetwork.layer({
    cluster: "test",
    secret: "secret-0123456789abcdef",
    node,
    servers,
    peers: ["a", "b"],
    ...options
  })
