/** What a node of three costs while nobody calls it. */
import { readdirSync, readFileSync, statSync, watch } from "node:fs"
import { join } from "node:path"
import { versionOf } from "../../harness/Checkout.js"
import { treeCpuSeconds } from "../../harness/ProcessTree.js"
import type { Group, Started } from "../../harness/Suite.js"
import { cluster } from "./synod.js"
import { pause } from "./workload.js"

const nodes = 3

/** The replicas compare their states once more, within 10 seconds after the last write. */
const restMillis = 15_000

const diskBytes = (pid: number): number =>
  Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, "latin1"))?.[1])

/** A node syncs only what it has written, so the changes of its files bound its syncs. */
const watchFiles = (folder: string, onChange: () => void) =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((name) => join(folder, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isDirectory())
    .map((path) => watch(path, onChange))

/** An operation is a second. Each figure is the mean of the nodes. */
const start = async (isQuick?: boolean): Promise<Started> => {
  const { folder, processes, settle, stop } = await cluster("server", nodes)
  const pids = await Promise.all(processes.map(({ pid }) => pid))
  const mean = (of: (pid: number) => number | undefined) => pids.reduce((sum, pid) => sum + (of(pid) ?? NaN), 0) / nodes
  await settle()
  await pause(isQuick === true ? 0 : restMillis)
  const run = async (seconds: number) => {
    let writes = 0
    const watchers = watchFiles(folder, () => writes++)
    const [cpu, bytes] = [mean(treeCpuSeconds), mean(diskBytes)]
    await pause(1_000 * seconds)
    for (const watcher of watchers) watcher.close()
    const round = {
      operations: seconds,
      checksum: String(seconds),
      value: 100 * (mean(treeCpuSeconds) - cpu) / seconds,
      figures: {
        "file writes a second": writes / nodes / seconds,
        "kB a second": (mean(diskBytes) - bytes) / 1_000 / seconds
      }
    }
    await settle() // each node must still serve
    return round
  }
  return { run, stop }
}

export const idle: Group = {
  name: "an idle node of three",
  unit: "% of a core",
  basis: "value",
  operations: 20,
  quickOperations: 1,
  atMost: { warmups: 0, rounds: 1 },
  isOnRequest: true,
  expected: String,
  settings: { nodes },
  implementations: [{ name: "DurableActor over Raft, three nodes", role: "ours", version: versionOf("effect"), start }]
}
