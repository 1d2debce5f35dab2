/**
 * Which batches have an outcome (`Outcomes.ts`), and with which other releases a node must vote on it.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { hasDescribedKeyFilter } from "../../../../../network/codec/description/ownFilters.js"
import type { Batch } from "../batch.js"
import { controlOf } from "../controlEntries.js"
import { isCheckedAt } from "../sequences.js"
import { cached } from "../upgrade/cached.js"
import { parse } from "../upgrade/descriptions.js"
import { nodeOf } from "../upgrade/edits.js"
import { isSameDescription } from "../upgrade/otherSchema.js"

export const runsMigration = (batch: Batch<unknown>): boolean => {
  const entry = batch.size === 0 ? controlOf(batch.bytes) : undefined
  return entry?._tag === "Version" && (entry.migrations?.length ?? 0) > 0
}

/** True if a filter can take part in this batch: its commands are checked, or it runs a migration. */
export const hasOutcome = (batch: Batch<unknown>, sequence: number): boolean =>
  batch.size > 0 ? isCheckedAt(sequence) : runsMigration(batch)

/** The descriptions of the state in all versions. */
const statesIn = (text: string): ReadonlyArray<string> => {
  const { migrations, state } = parse(text)
  return [state, ...migrations.map(([, later]) => later)].filter((one) => one !== null)
}

/** True if the release of this text has certainly a filter on keys. */
export const declaresKeyFilter = (text: string): boolean =>
  statesIn(text).some((one) => hasDescribedKeyFilter(nodeOf(one)))

/** Returns a function that tells whether a member with a declaration has a filter on keys that this release lacks. */
export const needsVoteWith = (own: string): (declaration: string) => boolean => {
  const known = new Map<string, boolean>()
  const isOther = (state: string) => !statesIn(own).some((one) => isSameDescription(one, state))
  const needsVote = (declaration: string) =>
    statesIn(declaration).some((state) => isOther(state) && hasDescribedKeyFilter(nodeOf(state)))
  // commands are refused while a member has a declaration that cannot be read
  return (declaration) =>
    cached(known, declaration, () => Result.getOrElse(Result.try(() => needsVote(declaration)), () => false))
}
