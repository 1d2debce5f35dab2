/** Installs examples/agent as its README says, and starts its processes. */
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, renameSync } from "node:fs"
import { type AddressInfo, connect, createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { promisify } from "node:util"
import { expect, onTestFinished } from "vitest"
import { freePorts } from "../../../benchmarks/harness/Ports.js"
import { packed } from "../../../scripts/support/applications.mjs"

export const soon = <A>(read: () => A | Promise<A>) => expect.poll(read, { timeout: 120_000, interval: 100 })

/** The variables of this shell may name a real store or a real model. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(SYNOD_|MODEL|HOST$)/.test(name)))

export const run = (folder: string, command: string, ...args: Array<string>) =>
  promisify(execFile)(command, args, { cwd: folder, env }).catch(({ message, stdout }) => {
    throw new Error(`${message}\n${stdout}`)
  })

/** Returns the folder of the project. */
export const install = async () => {
  const folder = mkdtempSync(join(tmpdir(), "synod-agent-"))
  renameSync(await packed(folder), join(folder, "synod.tgz"))
  await run(folder, "tar", "-xzf", "synod.tgz", "--strip-components=3", "package/examples/agent")
  await run(folder, "npm", "install", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund")
  return folder
}

/** Runs a command in a process group of its own, until the test ends. */
export const start = (folder: string, [command, ...args]: Array<string>, settings: Record<string, string>) => {
  const child = spawn(command!, args, { cwd: folder, env: { ...env, ...settings }, detached: true })
  const ended = once(child, "close")
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => output += text)
  const kill = async () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, "SIGKILL")
    await ended
  }
  onTestFinished(async ({ task }) => {
    await kill()
    if (task.result?.state === "fail") process.stderr.write(output)
  })
  return { kill, output: () => output }
}

export const served = (url: string) => soon(() => fetch(url).then(({ ok }) => ok, () => false)).toBe(true)

/** Starts three members of a cluster. */
export const startCluster = async (folder: string, settings: Record<string, string>) => {
  const ports = await freePorts(9)
  const names = ["a", "b", "c"]
  const token = "a-token-of-this-test-and-no-other"
  const data = mkdtempSync(join(folder, "data-"))
  const nodes = names.map((name, at) => {
    const port = ports[3 + at]!
    const admin = `127.0.0.1:${ports[6 + at]}`
    const started = start(folder, [process.execPath, "server.ts"], {
      ...settings,
      PORT: String(port),
      SYNOD_ID: name,
      SYNOD_DATA: join(data, name),
      SYNOD_PEERS: names.map((peer, i) => `${peer}=127.0.0.1:${ports[i]}`).join(),
      SYNOD_PARTITIONS: "12",
      SYNOD_HTTP: admin,
      SYNOD_TOKENS: JSON.stringify([{ name: "test", token, grants: [{ role: "admin" }] }])
    })
    return { ...started, name, port, url: `http://127.0.0.1:${port}`, admin: `http://${admin}` }
  })
  for (const { admin, url } of nodes) await Promise.all([served(`${admin}/readyz`), served(url)])

  const owner = async () => {
    const headers = { authorization: `Bearer ${token}` }
    const described = await (await fetch(`${nodes[0]!.admin}/api/describe?type=Room&id=lobby`, { headers })).json()
    return nodes.find(({ name }) => name === described.owner)
  }
  return { nodes, owner }
}

/** A load balancer. It passes each new connection to the port that `choose` returns. */
export const balance = async (choose: () => number) => {
  const server = createServer((near) => {
    const far = connect(choose(), "127.0.0.1")
    near.pipe(far).pipe(near)
    near.on("error", () => {}).on("close", () => far.destroy())
    far.on("error", () => {}).on("close", () => near.destroy())
  }).listen(0, "127.0.0.1")
  await once(server, "listening")
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}
