/** The peers from the folder in BENCH_PEERS. Restate and workerd listen on loopback only, and keep their data on disk. */
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join, resolve } from "node:path"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import { spawnLeashed } from "../replicated/processes.js"
import { opening } from "./bank.js"
import { pause } from "./workload.js"

export const hint =
  "npm install workerd @restatedev/restate-server @restatedev/restate-sdk in a folder, and name it in BENCH_PEERS"

const modules = join(process.env["BENCH_PEERS"] ?? ".", "node_modules")

/** Empty if the package is not installed. */
export const peerVersion = (name: string): string => {
  const file = join(modules, name, "package.json")
  return existsSync(file) ? JSON.parse(readFileSync(file, "utf8")).version : ""
}

/** On an earlier Node.js the SDK of Restate does not serve, and the benchmark would wait for it forever. */
export const isInstalled = (name: string): boolean => peerVersion(name) !== ""

export const loadPeer = (name: string): unknown => createRequire(resolve(modules, "..", "package.json"))(name)

const stopping = (folder: string, processes: ReadonlyArray<{ readonly stop: () => Promise<unknown> }>) => async () => {
  await Promise.all(processes.map(({ stop }) => stop()))
  rmSync(folder, { recursive: true, force: true })
}

const counter = `
export class Actor {
  constructor(state) { this.storage = state.storage }
  async fetch() {
    const count = (await this.storage.get("count") ?? 0) + 1
    this.storage.put("count", count) // the output gate holds the response until it is on disk
    return new Response(String(count))
  }
}
export default { fetch: (request, env) => env.ACTOR.get(env.ACTOR.idFromName(request.url.split("/")[4])).fetch(request) }
`

/** The module `worker` exports the class `Actor`, and gets its namespace as `ACTOR`. */
export const startWorkerd = async (worker = counter) => {
  const folder = temporaryFolder("workerd")
  const [port] = await freePorts(1)
  mkdirSync(join(folder, "data"))
  writeFileSync(join(folder, "worker.js"), worker)
  writeFileSync(
    join(folder, "config.capnp"),
    `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "data", disk = (path = ${JSON.stringify(join(folder, "data"))}, writable = true)),
    (name = "main", worker = (
      modules = [(name = "worker", esModule = embed "worker.js")],
      compatibilityDate = "2025-01-01",
      durableObjectNamespaces = [(className = "Actor", uniqueKey = "counter", enableSql = true)],
      durableObjectStorage = (localDisk = "data"),
      bindings = [(name = "ACTOR", durableObjectNamespace = "Actor")]
    ))
  ],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")]
);`
  )
  const arch = process.arch === "x64" ? "64" : process.arch
  const program = join(modules, "@cloudflare", `workerd-${process.platform}-${arch}`, "bin", "workerd")
  return { port: port!, stop: stopping(folder, [spawnLeashed(program, ["serve", join(folder, "config.capnp")])]) }
}

const objects = `
const add = async (context) => {
  const count = (await context.get("count") ?? 0) + 1
  context.set("count", count)
  return count
}
const balanceOf = async (context) => await context.get("balance") ?? ${opening}
const transfer = async (context, { to, amount }) => {
  const balance = await balanceOf(context)
  if (amount <= 0 || amount > balance) throw new restate.TerminalError("bad amount")
  context.set("balance", balance - amount)
  context.objectSendClient({ name: "account" }, to).deposit(amount)
  return balance - amount
}
const deposit = async (context, amount) => context.set("balance", await balanceOf(context) + amount)
const balance = restate.handlers.object.shared(balanceOf)
const options = { journalRetention: 0 } // Synod keeps no history of finished calls either
const services = [
  restate.object({ name: "counter", handlers: { add }, options }),
  restate.object({ name: "account", handlers: { transfer, deposit, balance }, options })
]
`

const service = (definitions: string, port: number) => `
import * as restate from "@restatedev/restate-sdk"
import http2 from "node:http2"
${definitions}
http2.createServer(restate.createEndpointHandler({ services, logger: () => {} })).listen(${port}, "127.0.0.1")
`

/** `definitions` is JavaScript that can use `restate`, and defines the array `services`. */
export const startRestate = async (definitions = objects) => {
  const folder = temporaryFolder("restate")
  const [ingress, admin, fabric, endpoint] = await freePorts(4)
  symlinkSync(modules, join(folder, "node_modules"))
  writeFileSync(join(folder, "service.mjs"), service(definitions, endpoint!))
  writeFileSync(
    join(folder, "restate.toml"),
    `base-dir = ${JSON.stringify(join(folder, "data"))}
disable-telemetry = true
log-filter = "error"
listen-mode = "tcp"
bind-address = "127.0.0.1:${fabric}"
advertised-address = "http://127.0.0.1:${fabric}/"
[ingress]
bind-address = "127.0.0.1:${ingress}"
[admin]
bind-address = "127.0.0.1:${admin}"
`
  )
  const program = join(
    modules,
    "@restatedev",
    `restate-server-${process.platform}-${process.arch}`,
    "bin",
    "restate-server"
  )
  const stop = stopping(folder, [
    spawnLeashed("env", ["DO_NOT_TRACK=1", program, "--config-file", join(folder, "restate.toml")]),
    spawnLeashed(process.execPath, [join(folder, "service.mjs")])
  ])
  const register = () =>
    fetch(`http://127.0.0.1:${admin}/deployments`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ uri: `http://127.0.0.1:${endpoint}` })
    }).then(({ ok }) => ok, () => false)
  while (!await register()) await pause()
  return { port: ingress!, stop }
}
