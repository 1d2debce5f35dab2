/** What verdicts assume of the fairness, the time and the disks of a model. Each text continues "assuming that". */
import type { Vocabulary } from "../../../../core/Protocol.js"
import { type FairActions, ofSystems } from "../../../model/Fairness.js"
import { isDelayed, type SystemModel } from "../../../model/SystemModel.js"
import { fewWrites } from "./writes.js"

/** What a claim is about: states and steps, the states in which runs stop, or whole runs. */
export type Concern = "states" | "ends" | "runs"

const declared = "runs have the declared fairness"
const forced = "no run stops or idles while an action can change the state (default fairness)"
const atomic = "no crash interrupts a write (atomic durability)"
const undeclaredAtomic = "no crash interrupts a write, which only asynchronous time can check"

/** The premises that a model has not declared and that can hide a bug, each with its remedy. */
export const undeclared: ReadonlyMap<string, string> = new Map([
  [forced, "declare the `fairness` of the actions that must happen"],
  [fewWrites, "search without that bound by `durability: \"delayed\"`"],
  [undeclaredAtomic, "check that too, and declare `durability: \"atomic\"` here"]
])

export const premisesOfActions = (
  fairness: ReadonlyArray<FairActions> | undefined,
  concern: Concern
): ReadonlyArray<string> =>
  concern !== "runs" || fairness?.length === 0 ? [] : [fairness === undefined ? forced : declared]

export const premisesOfSystem = <P extends Vocabulary, H>(
  { durability, fairness, faults, inFlightAtCrash, time }: SystemModel<P, H>,
  concern: Concern,
  hasDisks: boolean
): ReadonlyArray<string> => {
  const found: Array<string> = []
  if (time.kind === "synchronous") found.push("nodes run in synchronous rounds, and each timer lasts one round")
  if (hasDisks && !isDelayed({ durability, time }) && faults.crashes > 0) {
    found.push(durability === undefined ? undeclaredAtomic : atomic)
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
