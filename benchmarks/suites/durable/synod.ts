/** Starts the processes of `server.ts`. */
import { rmSync } from "node:fs"
import http from "node:http"
import { join } from "node:path"

import { fileURLToPath } from "node:url"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import type { Started } from "../../harness/Suite.js"
import { spawnLeashed } from "../replicated/processes.js"
import { counting, measured, pause, post, type Shape, untilServing } from "./workload.js"

/** Node `i` has `ports[i]` for clients, and `ports[nodes + i]` for the other nodes. */
const cluster = async (kind: string, nodes: number) => {
  const folder = temporaryFolder("durable")
  const ports = await freePorts(2 * nodes)
  const server = fileURLToPath(new URL("server.js", import.meta.url))
  const spawn = (i: number) =>
    spawnLeashed(process.execPath, [server, kind, join(folder, String(i)), String(i), ...ports.map(String)])
  const processes = Array.from({ length: nodes }, (_, i) => spawn(i))
  const stop = async () => {
    await Promise.all(processes.map(({ stop }) => stop()))
    rmSync(folder, { recursive: true, force: true })
  }
  return { ports, processes, spawn, stop }
}

/** The client talks to the first node. */
export const start = async (kind: string, nodes: number, shape: Shape): Promise<Started> => {
  const { ports, stop } = await cluster(kind, nodes)
  return measured(ports[0]!, shape, stop)
}

/**
 * A round kills each of three nodes in turn, and asks `ids` actors at another one. Its value is the longest time until
 * all of them have answered.
 */
export const failover = async (ids: number): Promise<Started> => {
  const { ports, processes, spawn, stop } = await cluster("durable", 3)
  const adds = processes.map((_, i) => post(new http.Agent(), ports[i]!))
  let caller = 0
  const ask = counting((id) => adds[caller]!(id), { ids, inFlight: ids })
  const run = async (n: number) => {
    let value = 0
    let sum = 0
    for (let victim = 0; victim < 3; victim++) {
      await Promise.all(adds.map(untilServing))
      await pause(3_000) // a node that has started takes its partitions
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
