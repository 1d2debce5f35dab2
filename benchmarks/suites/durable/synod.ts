/** Starts the processes of `server.ts`. The client talks to the first one. */
import { rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { temporaryFolder } from "../../harness/Machine.js"
import { freePorts } from "../../harness/Ports.js"
import type { Started } from "../../harness/Suite.js"
import { spawnLeashed } from "../replicated/processes.js"
import { measured, type Shape } from "./workload.js"

export const start = async (kind: string, nodes: number, shape: Shape): Promise<Started> => {
  const folder = temporaryFolder("durable")
  const ports = await freePorts(nodes + 1)
  const server = fileURLToPath(new URL("server.js", import.meta.url))
  const processes = Array.from(
    { length: nodes },
    (_, i) => spawnLeashed(process.execPath, [server, kind, join(folder, String(i)), String(i), ...ports.map(String)])
  )
  return measured(ports[0]!, shape, async () => {
    await Promise.all(processes.map(({ stop }) => stop()))
    rmSync(folder, { recursive: true, force: true })
  })
}
