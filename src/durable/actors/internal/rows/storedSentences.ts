/** Reads the rows of 0.9.0 and earlier that say only in a sentence what they mean. These copies of the sentences never change. */
import type { Ground, Outcome } from "./callRecords.js"

const ofRefusals: ReadonlyArray<readonly [ending: string, Ground]> = [
  [". It includes the actor's migration, so run DurableActors.migrate first", "NeedsMigration"],
  [" times while it ran alone. Its handler may end the process, or block it for longer than lostAfter", "Quarantined"],
  ["the host of a part keeps changing its opinion on `hot`, which must depend on the id only", "Misplaced"]
]

/** Returns the ground of the outcome with which a part has aborted its transaction. */
export const groundOfAbort = (outcome: Outcome): Ground => {
  if (outcome.ground !== undefined) return outcome.ground
  if (outcome._tag === "Crashed") return /\((step|transaction)Timeout\)/.test(outcome.detail) ? "TimedOut" : "Other"
  return (outcome._tag === "Refused" && ofRefusals.find(([end]) => outcome.detail.endsWith(end))?.[1]) || "Other"
}
