/** The metrics of a node for Prometheus. */
import type { Family, Histogram } from "../../cluster/http/prometheus.js"
import { withProcess } from "../../cluster/http/prometheus.js"
import type { NetworkStats } from "../../network/Network.js"
import { networkFamilies, replicaFamilies } from "../../services/consensus/internal/replica/status/metrics.js"
import type { Stats, Status } from "../../services/consensus/ReplicatedStateMachine.js"

/** Returns every metric of a node, except those of its HTTP server. */
export const nodeFamilies = (
  status: Status,
  stats: Stats,
  network: NetworkStats
): ReadonlyArray<Family | Histogram> => withProcess([...replicaFamilies(status, stats), ...networkFamilies(network)])
