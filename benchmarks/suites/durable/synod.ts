/** Starts the processes of `server.ts` or `byHand.ts`. */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import type { Started } from "../../harness/Suite.js"
import { spawnLeashed } from "../replicated/processes.js"
import { connect, type Server } from "./clients.js"
import { counting, pause, untilServing } from "./workload.js"

export type Program = "server" | "byHand"

/** Node `i` has `ports[i]` for clients, and `ports[nodes + i]` for the other nodes. */
export const cluster = async (program: Program, nodes: number) => {
  const folder = temporaryFolder("durable")
  const ports = await freePorts(2 * nodes)
  const server = fileURLToPath(new URL(`${program}.js`, import.meta.url))
  const spawn = (i: number) =>
    spawnLeashed(process.execPath, [server, join(folder, String(i)), String(i), ...ports.map(String)])
  const processes = Array.from({ length: nodes }, (_, i) => spawn(i))
  const stop = async () => {
    await Promise.all(processes.map(({ stop }) => stop()))
    rmSync(folder, { recursive: true, force: true })
  }
  const settle = async () => {
    for (const port of ports.slice(0, nodes)) {
      const { add, close } = connect(port, 1)
      await untilServing(add).finally(close)
    }
    if (nodes > 1) await pause(3_000) // a node that has started takes its partitions
  }
  return { folder, ports, processes, settle, spawn, stop }
}

/** The client talks to the first node. */
export const start = async (program: Program, nodes: number): Promise<Server> => {
  const { ports, settle, stop } = await cluster(program, nodes)
  await settle()
  return { port: ports[0]!, stop }
}

/**
 * A round kills each of three nodes in turn, and asks `ids` actors at another one. Its value is the longest time until
 * all of them have answered.
 */
export const failover = async (ids: number): Promise<Started> => {
  const { ports, processes, settle, spawn, stop } = await cluster("server", 3)
  const adds = processes.map((_, i) => connect(ports[i]!, ids).add)
  let caller = 0
  const ask = counting((id) => adds[caller]!(id), { ids, inFlight: ids })
  const run = async (n: number) => {
    let value = 0
    let sum = 0
    for (let victim = 0; victim < 3; victim++) {
      await settle()
      caller = (victim + 1) % 3
      const began = performance.now()
      await processes[victim]!.stop()
      sum += Number((await ask(ids)).checksum)
      value = Math.max(value, performance.now() - began)
      processes[victim] = spawn(victim)
    }
    return { operations: n, checksum: String(sum), value }
  }
  return { run, stop }
}
