/**
 * Joins neighbouring groups of actions, so that the kernel needs one lookup for all of them. The answers of a run depend
 * on all slots that its groups read. So groups are joined only while these slots have few combinations of values.
 */

/** The groups from `first` to before `end`, and the slots that they read. */
export interface Run {
  readonly first: number
  readonly end: number
  readonly reads: ReadonlyArray<number>
}

/** The slots that each group reads. */
type Groups = ReadonlyArray<ReadonlyArray<number>>

/** Returns the number of values that a slot has had. */
type SizeOf = (slot: number) => number

const mostCombinations = 256

/** Whether a run has few answers, or no more than one of its groups has. */
const isSmall = ({ end, first, reads }: Run, groups: Groups, sizeOf: SizeOf): boolean => {
  for (let group = first; group < end; group++) if (new Set(groups[group]).size === reads.length) return true
  return reads.reduce((product, slot) => product * sizeOf(slot), 1) <= mostCombinations
}

/**
 * Returns the runs for the present numbers of values. Returns `before` if all of its runs are still small. Otherwise, a
 * run that does not change remains the same object.
 */
export const runsOf = (groups: Groups, sizeOf: SizeOf, before?: ReadonlyArray<Run>): ReadonlyArray<Run> => {
  if (before?.every((run) => isSmall(run, groups, sizeOf)) === true) return before
  const runs: Array<Run> = []
  const extended = ({ first, reads }: Pick<Run, "first" | "reads">, group: number): Run => ({
    first,
    end: group + 1,
    reads: [...new Set([...reads, ...groups[group]!])]
  })
  for (const group of groups.keys()) {
    const last = runs.at(-1)
    const longer = last && extended(last, group)
    if (longer !== undefined && isSmall(longer, groups, sizeOf)) runs[runs.length - 1] = longer
    else runs.push(extended({ first: group, reads: [] }, group))
  }
  const known = new Map(before?.map((run) => [run.first, run]))
  return runs.map((run) => known.get(run.first)?.end === run.end ? known.get(run.first)! : run)
}
