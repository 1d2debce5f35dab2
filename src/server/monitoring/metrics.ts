/** The metrics of a node for Prometheus. */
import process from "node:process"
import type { NetworkStats } from "../../network/Network.js"
import { networkFamilies, replicaFamilies } from "../../services/internal/replica/status/metrics.js"
import type { Stats, Status } from "../../services/ReplicatedStateMachine.js"
import type { Family, Histogram } from "./prometheus.js"
import { ofEffect, single } from "./prometheus.js"

/** Returns every metric of a node, except those of its HTTP server. */
export const nodeFamilies = (
  status: Status,
  stats: Stats,
  network: NetworkStats
): ReadonlyArray<Family | Histogram> => {
  const { external, heapUsed, rss } = process.memoryUsage()
  const cpu = process.cpuUsage()
  const read = [...replicaFamilies(status, stats), ...networkFamilies(network)]
  const names = new Set(read.map(({ name }) => name))
  return [
    ...read,
    ...ofEffect("synod_").filter(({ name }) => !names.has(name)),
    single("gauge", "process_resident_memory_bytes", "Resident memory.", rss),
    single("gauge", "nodejs_heap_used_bytes", "Heap in use.", heapUsed),
    single("gauge", "nodejs_external_memory_bytes", "Memory outside of the heap.", external),
    single("counter", "process_cpu_seconds_total", "CPU time.", (cpu.user + cpu.system) / 1e6)
  ]
}
