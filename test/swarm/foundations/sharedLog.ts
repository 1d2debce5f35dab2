/** Consensus on a shared log, whose engine does everything that the laws of `SharedLog` allow. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as LogConsensus from "../../../src/services/consensus/LogConsensus.js"
import { SharedLog } from "../../../src/services/consensus/SharedLog.js"
import type { Foundation } from "../Workload.js"
import { LogEngine, rareEvents } from "./logEngine.js"

export const sharedLog: Foundation = {
  name: "shared-log",
  rareEvents,
  states: ["whole"],
  excludes: ["members", "leadership transfer", "restore", "migration", "older copy"],
  draw: (run) =>
    Effect.map(LogEngine.make(run), (engine) => {
      const application = run.draws.pick([undefined, "swarm"])
      const { cluster = "swarm", ...options } = run.configuration.options
      return {
        layer: ({ node }) =>
          Layer.provide(
            LogConsensus.layer({ ...options, application, cluster, node }),
            Layer.succeed(SharedLog, engine.connect(node))
          ),
        faults: engine.faults,
        obstacle: engine.obstacle,
        isStalled: () => engine.isStalled,
        losses: (members) => members // the nodes keep nothing
      }
    })
}
