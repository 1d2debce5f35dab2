/** What verdicts assume of the fairness, the time and the disks of a model. Each text continues "assuming that". */
import type { Vocabulary } from "../../../../core/Protocol.js"
import { type FairActions, ofSystems } from "../../../model/Fairness.js"
import type { SystemModel } from "../../../model/SystemModel.js"

/** What a claim is about: states and steps, the states in which runs stop, or whole runs. */
export type Concern = "states" | "ends" | "runs"

export const declared = "runs have the declared fairness"

export const premisesOfActions = (
  fairness: ReadonlyArray<FairActions> | undefined,
  concern: Concern
): ReadonlyArray<string> => {
  if (concern !== "runs" || fairness?.length === 0) return []
  return [
    fairness === undefined ? "no run stops or idles while an action can change the state (default fairness)" : declared
  ]
}

export const premisesOfSystem = <P extends Vocabulary, H>(
  { durability, fairness, faults, inFlightAtCrash, time }: SystemModel<P, H>,
  concern: Concern,
  hasDisks: boolean
): ReadonlyArray<string> => {
  const found: Array<string> = []
  if (time.kind === "synchronous") found.push("nodes run in synchronous rounds, and each timer lasts one round")
  if (hasDisks && durability === "atomic" && faults.crashes > 0) {
    found.push("no crash interrupts a write (atomic durability)")
  }
  if (inFlightAtCrash === "kept" && faults.crashes > 0) found.push("a crash loses no message in flight")
  if (concern === "states") return found
  if (time.kind === "partiallySynchronous") {
    found.push(`from some time on, each message arrives within ${time.delta * time.tick} ms`)
  }
  if (concern === "ends") {
    const { heals, restarts } = fairness ?? ofSystems
    if (restarts !== "none" && faults.crashes > 0 && faults.restarts > 0) found.push("a node that can restart does")
    if (heals !== "none" && faults.partitions > 0 && faults.heals > 0) found.push("a partition that can heal does")
  } else if (fairness === undefined || fairness === ofSystems) {
    found.push("no message, timer or client waits forever (default fairness)")
  } else if (Object.values(fairness).some((strength) => strength !== "none")) found.push(declared)
  return found
}
