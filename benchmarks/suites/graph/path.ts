/** The peak memory of `synod graph bfs` on a path. It takes a round for each vertex, and nodes keep what they sent. */
import { execFileSync } from "node:child_process"
import process from "node:process"
import { synodCommand, versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Role, Round } from "../../harness/Suite.js"

/** Prints the peak of the process in KiB, as the last line. */
const probe = `data:text/javascript,process.on("exit", () => console.log(process.resourceUsage().maxRSS))`

const search = (vertices: number, nodes: number): Round => {
  const input = Array.from({ length: vertices - 1 }, (_, i) => `${i} ${i + 1}\n`).join("")
  const options = `graph bfs --edges - --source 0 --nodes ${nodes} --json`.split(" ")
  const command = ["--import", probe, synodCommand, ...options]
  const [report, peak] = execFileSync(process.execPath, command, { input, encoding: "utf8" }).split("\n")
  const { rounds } = JSON.parse(report!) as { readonly rounds: number }
  return { operations: vertices, checksum: String(rounds), value: Number(peak) * 1_024 / 1e6 }
}

const on = (name: string, role: Role, nodes: number): Implementation => ({
  name,
  role,
  version: versionOf("effect"),
  start: async () => ({ run: (vertices) => search(vertices, nodes) })
})

export const path: Group = {
  name: "memory on a path, three nodes",
  unit: "MB resident at most",
  basis: "value",
  operations: 200_000,
  quickOperations: 2_000,
  atMost: { warmups: 0, rounds: 3 },
  expected: (vertices) => String(vertices + 1),
  settings: {},
  implementations: [on("synod graph bfs", "ours", 3), on("one node", "floor", 1)]
}
