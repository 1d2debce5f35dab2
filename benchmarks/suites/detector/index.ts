/**
 * The quality of failure detectors, in virtual time. An operation is an hour of five nodes with random faults, which
 * differ in each round. The results do not depend on the machine.
 */
import { FailureDetectorProtocol } from "synod"
import type { Group, Implementation, Role, Started } from "../../harness/Suite.js"
import type { Suite } from "../../harness/Suite.js"
import type { Quality } from "./quality.js"
import { crashesIn, measure } from "./quality.js"
import type { Regime } from "./regimes.js"
import { regimes } from "./regimes.js"
import { simpleTimeout } from "./simpleTimeout.js"

const { Heartbeat, Patience, Swim } = FailureDetectorProtocol

const usual = Heartbeat.usual(1_000)

/** By name, what an hour of it is worth. Those of ours are what the layers of `FailureDetector` run. */
const detectors: ReadonlyArray<
  readonly [name: string, role: Role, hour: (regime: Regime, hours: number, seed: number) => Quality]
> = [
  ["adaptive", "ours", (...of) => measure(() => Heartbeat.adaptive({ ...usual, most: 60_000 }).protocol, ...of)],
  [
    "phi-accrual",
    "ours",
    (...of) => measure(() => Heartbeat.phiAccrual({ ...usual, ...Patience.usual(1_000) }).protocol, ...of)
  ],
  ["SWIM", "ours", (...of) => measure(() => Swim.swim({ interval: 1_000 }).protocol, ...of)],
  ["simple timeout, 1.5 s, threshold 1", "peer", (...of) => measure(simpleTimeout(1_500, 1), ...of)],
  ["simple timeout, 1.5 s, threshold 3", "peer", (...of) => measure(simpleTimeout(1_500, 3), ...of)],
  ["simple timeout, 3 s, threshold 3", "peer", (...of) => measure(simpleTimeout(3_000, 3), ...of)]
]

const started = (regime: Regime, hour: (typeof detectors)[number][2]) => async (): Promise<Started> => {
  let round = 0
  return {
    run: (hours) => {
      const quality = hour(regime, hours, ++round)
      return {
        operations: hours,
        checksum: `${quality.detected} crashes seen`,
        value: quality.mistakesPerHour,
        figures: {
          "detection, s": quality.detectionSeconds,
          "a mistake lasts, s": quality.mistakeSeconds,
          "messages per node and second": quality.messagesPerSecond
        }
      }
    }
  }
}

const group = (regime: Regime): Group => ({
  name: regime.name,
  unit: "false suspicions per pair and hour",
  basis: "value",
  operations: 2,
  quickOperations: 1,
  expected: (hours) => `${4 * crashesIn(hours)} crashes seen`,
  settings: { nodes: 5, "beat ms": 1_000 },
  implementations: detectors.map(([name, role, hour]): Implementation => ({
    name,
    role,
    ...(role === "peer" ? { peer: "simple timeout" } : {}),
    version: "",
    start: started(regime, hour)
  }))
})

export const detector: Suite = {
  name: "detector",
  about: "the quality of failure detectors, in virtual time",
  usesDisk: false,
  groups: regimes.map(group)
}
