/**
 * Which hosts take partitions when some cannot reach each other. All hosts apply this rule to the same rows of the store.
 *
 * Guarantee: while the cuts stay as they are, the hosts that serve become a set that is connected in each pair, is not empty,
 * and no longer changes. Of separate groups the largest serves. Safety does not depend on any of this.
 * Non-goal: the largest such set in each graph, which is the clique problem.
 */

export interface Candidate {
  readonly id: string
  readonly isServing: boolean
  /** The order in which hosts have first served, from 1. It is 0 for a host that has not, or does not tell. */
  readonly rank: number
  /** The hosts that it cannot reach, although their heartbeats go on. */
  readonly cuts: ReadonlyArray<string>
}

/** Calls need both directions, so the report of one side is enough. */
export const areCut = (a: Candidate, b: Candidate): boolean => a.cuts.includes(b.id) || b.cuts.includes(a.id)

/** Returns the hosts that should serve. New hosts have no say, so no number of them displaces one that serves. */
export const chosenOf = <H extends Candidate>(hosts: ReadonlyArray<H>): ReadonlyArray<H> => {
  const known = hosts.filter(({ isServing, rank }) => isServing || rank > 0)
  const cuts = new Map(known.map((host) => [host, known.filter((other) => areCut(host, other)).length]))
  const order = known.toSorted((a, b) =>
    cuts.get(a)! - cuts.get(b)! || Number(b.isServing) - Number(a.isServing) || a.rank - b.rank ||
    (a.id < b.id ? -1 : 1)
  )
  const chosen: Array<H> = []
  for (const host of order) if (!chosen.some((other) => areCut(host, other))) chosen.push(host)
  return chosen
}

/** Whether a host that has served should do so now. It withdraws only when a chosen one serves. */
export const shouldServe = (host: Candidate, hosts: ReadonlyArray<Candidate>): boolean => {
  const chosen = chosenOf(hosts)
  return chosen.includes(host) || (host.isServing && !chosen.some(({ isServing }) => isServing))
}
