/** What a seed draws for its engine and its queues. */
import type * as ActorQueues from "../../../../../src/durable/workflows/ActorQueues.js"
import type * as ActorWorkflows from "../../../../../src/durable/workflows/ActorWorkflows.js"
import type { Run } from "../Feature.js"

export interface Tuning {
  readonly engine: ActorWorkflows.Options
  readonly queues: ActorQueues.Options
  /** The retention and the lifetime of early signals, if they are short. The judges of drawn programs need long ones. */
  readonly lifetime: number | undefined
  /** The `concurrency` of release 1, and that of the later ones. */
  readonly limits: readonly [number, number]
  /** Whether that also applies to the drawn programs. */
  readonly limitsPrograms: boolean
  /** Whether the drawn programs use a queue. An idle worker makes a run more expensive. */
  readonly hasItems: boolean
  /** The share of the answers that the hosts lose. */
  readonly loss: number
}

export const drawTuning = ({ design: { tempo }, stage }: Run): Tuning => {
  const draws = stage.draws.fork("tuning")
  const lifetime = draws.chance(0.2) ? draws.between(2 * tempo, 4 * tempo) : undefined
  return {
    engine: {
      maxRunning: draws.pick([1, 2, 2, 8]),
      // a waiting run counts a little over 32 KB
      maxWaitingBytes: draws.pick([1, 40_000, 80_000, undefined]),
      suspendAfter: draws.size(1, 2 * tempo),
      timeout: 400 * tempo,
      retention: lifetime,
      earlySignalLifetime: lifetime
    },
    queues: {
      lease: 6 * tempo,
      retention: draws.pick([2 * tempo, undefined]),
      maxItems: draws.pick([1, undefined, undefined])
    },
    lifetime,
    limits: [draws.pick([1, 1, 2]), draws.pick([1, 1, 2])],
    limitsPrograms: draws.chance(0.15),
    hasItems: draws.chance(0.3),
    loss: draws.pick([0, 0, 0.05, 0.15])
  }
}
