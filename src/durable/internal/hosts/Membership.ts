/**
 * What the nodes learn of each other from the table `members`, beside the placement: their releases, their clocks, and some
 * shared numbers. Version 0.3.0 ignores all of it.
 *
 * The id of a later host is `incarnation~release+:node`, and its heartbeat is its time of day. When all hosts have been later
 * for a while, one of them writes the row `#format`. Owners then use layout 2, and a host of 0.3.0 no longer counts as a member.
 * Safety does not depend on this row: each partition has its own mark, which such a host cannot load.
 */
import { isNote, type View, type Write } from "../../../protocols/durable-actors/Rows.js"
import { nodeOf, type Owned, type State, type Stored } from "../../../protocols/durable-actors/Types.js"
import { stored } from "../rows/records.js"
import { sweepTripwirePrefix } from "../rows/rowKeys.js"
import type { Tasks } from "../runtime/Tasks.js"
import type { Heartbeat, TimeOfDay } from "../runtime/TimeOfDay.js"
import { counter, type Host, hostsIn, notesIn, rowIn } from "./notes.js"
import { Tripwire } from "./Tripwire.js"

export { counter, type Host, hostsIn, notesIn }

type V = Uint8Array

export const idSuffixOf = (release: string): string => `~${release}+`

/** Whether the host with this id reads layout 2. */
export const isLater = (id: string): boolean => id[id.indexOf(":") - 1] === "+"

/** Returns the name of the release of a host, or "" for one of 0.3.0. */
export const releaseOf = (id: string): string => /^\d+~([^:]*)\+:/.exec(id)?.[1] ?? ""

/** The parts of a node that follow the members. */
export interface Observer {
  /** Gets the other hosts. */
  readonly onHosts: (hosts: ReadonlyArray<Host>) => void
  /** Whether a host deletes a shared number. */
  readonly isStale: (key: string) => boolean
}

/** A store that has been used stays in the earlier format for this time, so that a deploy can go back. */
const upgradeAfterMillis = 600_000

/** Returns the last stamp that an owner refuses, or may refuse after its next sweep. Callers must know it before that. */
const soonForgotten = ({ forgotten, sessions }: Owned<V>): number => {
  let latest = forgotten
  for (const [, { isIdle, latestSentAt }] of sessions) if (isIdle) latest = Math.max(latest, latestSentAt)
  return latest
}

export const tooEarly = "collections cannot be written while a host of Synod 0.3.0 runs; upgrade all hosts"

const maxVersioned = 1_024

export class Membership {
  /** Whether the store has the row `#format`, or a partition with the mark. */
  isUpgraded = false
  /** Whether this node is the only member. */
  isAlone = false
  notes: ReadonlyMap<string, number> = new Map()
  others: ReadonlyArray<Host> = []
  readonly tripwire = new Tripwire()
  readonly sweepTripwire = new Tripwire(sweepTripwirePrefix)
  /** Since this monotonic time, this node has seen no host of Synod 0.6.0 or earlier. */
  private unmixedSince = Infinity
  private hasFormatRow = false
  /** The monotonic time from which this node may write the row `#format`. */
  private upgradeAt = Infinity
  /** The rows of the hosts of 0.3.0 in an upgraded store. */
  private outdated: ReadonlyArray<string> = []
  /** The time of day at which it catches up with the stamps of calls. */
  caughtUpAt = 0
  private lastBeat = 0
  /** The ids of the hosts that have published their version, the oldest first. */
  private readonly versioned = new Set<string>()
  /** By id, the monotonic time since which a host has lacked its version, and for how long it has sent heartbeats since. */
  private unversioned: ReadonlyMap<string, { since: number; beat: number; millis: number }> = new Map()

  constructor(
    private readonly tasks: Tasks,
    private readonly time: TimeOfDay,
    private readonly node: string,
    private readonly observer: Observer
  ) {}

  /** False while a host of Synod 0.5.0 or earlier runs. */
  get areAllCurrent(): boolean {
    return this.others.every(({ version }) => version >= 6)
  }

  get canUpgrade(): boolean {
    return this.isUpgraded || this.upgradeAt < Infinity
  }

  /** Ends the time in which a deploy can go back to 0.3.0. Returns false while such a host runs. */
  upgrade(): boolean {
    return this.isUpgraded = this.canUpgrade
  }

  /** Whether a conversion of any type has been requested. */
  get hasRequests(): boolean {
    return [...this.notes.keys()].some((key) => key.startsWith("#migrate/"))
  }

  /**
   * Returns the `sentAt` of a new call. An owner refuses retries up to the last stamp of a session that it has forgotten,
   * which a wrong clock may have put into the future. All nodes then continue from there at half the speed of time.
   */
  stamp(): number {
    const now = this.time.now()
    return Math.max(1, now, Math.floor((now + this.caughtUpAt) / 2))
  }

  readonly encode = (value: Stored<V>): V => {
    if (value._tag !== "Member") return stored.encode(value)
    const time = this.tasks.wallClock()
    this.lastBeat = Math.floor(this.lastBeat) === time ? this.lastBeat + 1 / 1_024 : time // each heartbeat differs
    return stored.encode({ ...value, beat: this.lastBeat })
  }

  /** Returns what a host adds to a round. */
  writes({ id, owned }: State<V>): ReadonlyArray<Write<V>> {
    const stale = [...this.notes.keys()].filter(this.observer.isStale)
    const writes = [...this.outdated, ...stale].map((key): Write<V> => ({ table: "members", key, value: undefined }))
    if (!this.hasFormatRow && (this.isUpgraded || this.tasks.now() >= this.upgradeAt)) {
      writes.push(counter("#format", 2))
    }
    const latest = owned.reduce((most, one) => Math.max(most, one === undefined ? 0 : soonForgotten(one)), 0)
    if (latest > this.stamp()) writes.push(counter("#caughtUp", 2 * (latest + 1) - this.time.now()))
    return [...writes, ...this.tripwire.writes(id), ...this.sweepTripwire.writes(id)]
  }

  /** The others remove the notes of a silent host. If it returns, it lacks them for a round, and would look like one of 0.4.0. */
  private withVersion(host: Host): Host {
    const { versioned } = this
    if (host.isEarlier) return versioned.has(host.id) ? { ...host, isEarlier: false } : host
    if (versioned.add(host.id).size > maxVersioned) versioned.delete(versioned.keys().next().value!)
    return host
  }

  /**
   * The time for which a running host has looked like one of 0.4.0. This node may have met a later one in a round without its
   * notes, and the row of one that has stopped can outlast them.
   */
  get earlierForMillis(): number {
    return Math.max(0, ...[...this.unversioned.values()].map(({ millis }) => millis))
  }

  /** Returns the view for the protocol. The round before this one began at the monotonic time `since`. */
  observe(view: View<V>, since: number): View<V> {
    const heartbeats: Array<Heartbeat> = []
    const earlier = new Map<string, string>()
    this.notes = notesIn(view)
    this.hasFormatRow = this.notes.has("#format")
    this.isUpgraded ||= this.hasFormatRow
    this.caughtUpAt = this.notes.get("#caughtUp") ?? this.caughtUpAt
    for (const [key, value] of view.members) {
      const row = isNote(key) ? undefined : rowIn(value)
      if (row?._tag !== "Member" || nodeOf(row.id) === this.node) continue
      if (isLater(row.id)) heartbeats.push({ node: nodeOf(row.id), time: row.beat })
      else earlier.set(key, nodeOf(row.id))
    }
    const others = hostsIn(view, this.notes).filter(({ id }) => nodeOf(id) !== this.node)
    this.others = others.filter(({ id }) => isLater(id) || !this.isUpgraded).map((host) => this.withVersion(host))
    this.unversioned = new Map(
      this.others.filter(({ isEarlier }) => isEarlier).map(({ beat, id }) => {
        const now = this.tasks.now()
        const known = this.unversioned.get(id) ?? { since: now, beat, millis: 0 }
        return [id, known.beat === beat ? known : { since: known.since, beat, millis: now - known.since }]
      })
    )
    this.observer.onHosts(this.others)
    this.tripwire.observe(this.notes, this.others.every(({ isEarlier }) => !isEarlier))
    const isMixed = !this.isUpgraded || this.others.some(({ version }) => version < 7)
    this.unmixedSince = isMixed ? Infinity : Math.min(this.unmixedSince, this.tasks.now())
    this.sweepTripwire.observe(this.notes, this.tasks.now() - this.unmixedSince >= upgradeAfterMillis)
    this.time.observe(heartbeats, since)
    const delay = view.partitions.every(({ epoch }) => epoch === 0) ? 0 : upgradeAfterMillis
    this.upgradeAt = earlier.size > 0 ? Infinity : Math.min(this.upgradeAt, this.tasks.now() + delay)
    this.isAlone = earlier.size + heartbeats.length === 0
    this.outdated = this.isUpgraded ? [...earlier.keys()] : []
    if (this.outdated.length === 0) return view
    const names = [...earlier.values()].join(", ")
    this.tasks.warn("outdated", `${names} runs Synod 0.3.0, and gets no actors of this upgraded store; upgrade it`)
    return { ...view, members: view.members.filter(([key]) => !earlier.has(key)) }
  }
}
