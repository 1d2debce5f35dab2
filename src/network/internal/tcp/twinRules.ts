/**
 * Decides which of two running processes with one node name stops. Such twins take each other's connection at each
 * peer. A peer only reports what it sees (`Witness`). Both twins apply one rule to these reports (`Verdict`).
 *
 * Guarantee: a process stops only if another one with its name has run at the same time, although fewer than a third of
 * the nodes lie. If the peers tell both twins the same, exactly one stops.
 * Non-goal: twins that share no peer.
 */

/** One of two twins. In `reach`, it answers at the address that a peer has in its configuration. */
export type Reach = "you" | "twin" | "neither"

/** A process must lose for this time. Meanwhile all peers report, and a process that is closing ends. */
export const settleMillis = 3_000
/** A peer that no longer reports has no say after this time. It may have told only one of the twins. */
const freshMillis = 2_000
/** A running twin dials again much sooner. So a process that keeps its connection for this time has none. */
const tenureMillis = 5_000
const maxEntries = 1_024

const remember = <V>(map: Map<string, V>, key: string, value: V): V => {
  map.delete(key)
  map.set(key, value)
  if (map.size > maxEntries) map.delete(map.keys().next().value!)
  return value
}

/** An accepted connection, in the logical time of its `Witness`. */
export interface Visit {
  readonly process: string
  /** The process ran after this time, because it answered a later challenge. */
  readonly ranAfter: number
  /** The end of its first handshake. */
  readonly ranBefore: number
  /** The last process that had the name alone for `tenureMillis`. */
  readonly incumbent: string | undefined
}

interface Tenure extends Pick<Visit, "process" | "incumbent"> {
  readonly since: number
}

export class Witness {
  private time = 0
  private readonly firstSeen = new Map<string, number>()
  private readonly tenures = new Map<string, Tenure>()

  constructor(private readonly now: () => number) {}

  /** Call it before a handshake begins, and its result when the handshake has ended. */
  begin(): (node: string, process: string) => Visit {
    const ranAfter = ++this.time
    return (node, process) => {
      const key = `${process} ${node}`
      const ranBefore = remember(this.firstSeen, key, this.firstSeen.get(key) ?? ++this.time)
      const [last, now] = [this.tenures.get(node), this.now()]
      const incumbent = last !== undefined && now - last.since >= tenureMillis ? last.process : last?.incumbent
      if (last?.process !== process) remember(this.tenures, node, { process, incumbent, since: now })
      return { process, ranAfter, ranBefore, incumbent }
    }
  }
}

/** Whether each process ran after the other had started. The order of arrival proves nothing: bytes can be late. */
export const areTwins = (one: Visit, other: Visit): boolean =>
  one.process !== other.process && one.ranAfter > other.ranBefore && other.ranAfter > one.ranBefore

interface Contest {
  /** The last report of each peer. */
  readonly reports: Map<string, { readonly reach: Reach; readonly incumbent: Reach; readonly at: number }>
  losingSince: number
}

export class Verdict {
  private readonly contests = new Map<string, Contest>()

  /** The id of a later process is greater. */
  constructor(private readonly process: string) {}

  /**
   * Takes a report from one of `peers` nodes, and returns whether this process must stop. The twin that more peers
   * reach continues, or else the incumbent at more peers, or else the earlier one. A newcomer may lack the data of the
   * node, and a process that returns from a pause may have been replaced.
   */
  hear(from: string, twin: string, reach: Reach, peers: number, now: number, incumbent: Reach = "neither"): boolean {
    const { contests } = this
    const contest: Contest = contests.get(twin) ?? { reports: new Map(), losingSince: Infinity }
    remember(contests, twin, contest)
    remember(contest.reports, from, { reach, incumbent, at: now })
    const count = (of: Reach, since: number, by: "reach" | "incumbent" = "reach"): number =>
      [...contest.reports.values()].filter((report) => report[by] === of && report.at >= since).length
    const fresh = now - freshMillis
    const lead = count("you", fresh) - count("twin", fresh) ||
      count("you", fresh, "incumbent") - count("twin", fresh, "incumbent")
    const isLosing = lead === 0 ? this.process > twin : lead < 0
    contest.losingSince = isLosing ? Math.min(contest.losingSince, now) : Infinity
    const settled = contest.losingSince + settleMillis
    return count("twin", settled) + count("neither", settled) > peers / 3
  }
}
