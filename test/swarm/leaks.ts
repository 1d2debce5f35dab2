/** What a node keeps when its work has ended: calls, pages, and readers and files of its states on disk. */
import * as Effect from "effect/Effect"
import { machineOf } from "../../src/lab/testing/internal/nodes/cluster.js"
import { ofReplicas } from "./convergence.js"
import type { Deployment } from "./Deployment.js"

/** Returns the first thing that a member should no longer have. */
export const leaks = (
  deployment: Deployment,
  node: string,
  mayHaveListings: boolean
): Effect.Effect<string | undefined> =>
  ofReplicas(
    deployment,
    node,
    ({ machine: { name }, replica }) =>
      Effect.zipWith(replica.stats, replica.status, ({ pending }, { role }) => {
        const { node: simulated, pageUses, replicas } = deployment.hostOf(node)
        const { files, readers } = machineOf(simulated).disk.states
        const states = files.filter((file) => !file.includes(".damaged-"))
        const onDisk = replicas.filter(({ machine }) => machine.disk !== undefined).length
        // the leader of the locks reads for each keep-alive, and these reads may overlap without a gap
        if (pending > 0 && !(name === "locks" && role === "leader")) return `${pending} calls are pending`
        // an unused state stays if it is damaged
        if (states.length > onDisk && machineOf(simulated).damage === undefined) {
          return `the disk has the states ${states.join(", ")}`
        }
        // each open state reads its present version
        if (!mayHaveListings && readers > onDisk) return `the states on disk have ${readers} readers`
        return [...pageUses.values()].map((use) => use.leak()).find((leak) => leak !== undefined)
      })
  )
