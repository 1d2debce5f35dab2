/**
 * The constructor of a class, and `make` of any Schema, throw for an invalid value. If `apply` calls one, a wider Schema executes
 * commands that the earlier one has failed, and no check of the state can tell. Votes (`Outcomes.ts`) keep the replicas equal:
 *
 * | the batch | a replica |
 * |---|---|
 * | is proposed while the members have different Schemas | votes, as the proposer asks |
 * | has a command for which a constructor throws | votes by itself, so that the log records the failure |
 * | has no vote, and stricter Schemas | waits until it has read the log to its end, where such a record would be |
 * | has no record, looser Schemas, and a constructor throws | stops, because the others have executed the command |
 *
 * @internal
 */
import { type OtherTypes, type Results, Unconstructible } from "../batch.js"
import { undecided } from "../values/check.js"

/** A replica that votes alone decides with its own entry, unless the log has a decision before that. */
export type Voters = "quorum" | "alone"

/** Returns who must vote on a batch for which its proposer has asked no vote. Throws `Undecided` in the last case of the table. */
export const votersFor = (
  machine: string,
  { results }: Results<unknown>,
  constructors: OtherTypes["constructors"],
  isRecorded: boolean
): Voters | undefined => {
  const failure = results.find((one) => one instanceof Unconstructible)
  if (failure === undefined) return constructors?.areStricter === true ? "alone" : undefined
  if (constructors?.areLooser === true && !isRecorded) throw undecided(machine, { message: failure.detail })
  return "quorum"
}
