/**
 * What the nodes learn of each other from the table `members`, beside the placement: their releases, their clocks, and some
 * shared numbers. The id of a host is `incarnation~release+:node`, and its heartbeat is its time of day.
 */
import { isUnused } from "../../../../protocols/durable-actors/Imports.js"
import type { View, Write } from "../../../../protocols/durable-actors/Rows.js"
import { nodeOf, type Owned, type State, type Stored } from "../../../../protocols/durable-actors/Types.js"
import { stored } from "../rows/records.js"
import type { Tasks } from "../runtime/Tasks.js"
import type { TimeOfDay } from "../runtime/TimeOfDay.js"
import { identityKey, note } from "../stores/lineage.js"
import { type Host, hostsIn, notesIn } from "./notes.js"

export { type Host, hostsIn, notesIn }

type V = Uint8Array

export const idSuffixOf = (release: string): string => `~${release}+`

/** Returns the name of the release of a host, or "" if its id has none. */
export const releaseOf = (id: string): string => /^\d+~([^:]*)\+:/.exec(id)?.[1] ?? ""

/** The parts of a node that follow the members. */
export interface Observer {
  /** Gets the other hosts. */
  readonly onHosts: (hosts: ReadonlyArray<Host>) => void
  /** Whether a host deletes a shared number. */
  readonly isStale: (key: string) => boolean
}

const formatKey = "#format"
/**
 * The values of that row: for a store that may have older rows, for one that had none when Synod 0.9.0 or earlier gave it the row, and
 * for one that began later.
 */
const inheritedFormat = 2
const formerFreshFormat = 3
const freshFormat = 4

/** Returns the last stamp that an owner refuses, or may refuse after its next sweep. Callers must know it before that. */
const soonForgotten = ({ forgotten, sessions }: Owned<V>): number => {
  let latest = forgotten
  for (const [, { isIdle, latestSentAt }] of sessions) if (isIdle) latest = Math.max(latest, latestSentAt)
  return latest
}

export class Membership {
  /** Whether this node is the only member. */
  isAlone = false
  notes: ReadonlyMap<string, number> = new Map()
  others: ReadonlyArray<Host> = []
  /** The value for the row `#format`, while the store lacks it. */
  private dueFormat: number | undefined = undefined
  /** The time of day at which it catches up with the stamps of calls. */
  caughtUpAt = 0
  private lastBeat = 0

  constructor(
    private readonly tasks: Tasks,
    private readonly time: TimeOfDay,
    private readonly node: string,
    private readonly observer: Observer
  ) {}

  /** A restore may have brought rows of any age. */
  private get format(): number {
    return this.notes.has(identityKey)
      ? inheritedFormat
      : this.dueFormat ?? this.notes.get(formatKey) ?? inheritedFormat
  }

  /** True if the store was empty when it got its format, and has never been restored. It then has no deleted actors to sweep. */
  get isFresh(): boolean {
    return this.format >= formerFreshFormat
  }

  /** True if the store may have idempotency keys that Synod 0.9.0 or earlier has written. */
  get hasFormerKeys(): boolean {
    return this.format < freshFormat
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
  writes({ owned }: State<V>): ReadonlyArray<Write<V>> {
    const stale = [...this.notes.keys()].filter(this.observer.isStale)
    const writes = stale.map((key) => note(key, undefined))
    if (this.dueFormat !== undefined) writes.push(note(formatKey, this.dueFormat))
    const latest = owned.reduce((most, one) => Math.max(most, one === undefined ? 0 : soonForgotten(one)), 0)
    if (latest > this.stamp()) writes.push(note("#caughtUp", 2 * (latest + 1) - this.time.now()))
    return writes
  }

  /** Follows a view. The round before this one began at the monotonic time `since`. */
  observe(view: View<V>, since: number): void {
    this.notes = notesIn(view)
    this.caughtUpAt = this.notes.get("#caughtUp") ?? this.caughtUpAt
    const format = isUnused(view.partitions) ? freshFormat : inheritedFormat
    this.dueFormat = this.notes.has(formatKey) ? undefined : format

    this.others = hostsIn(view, this.notes).filter(({ id }) => nodeOf(id) !== this.node)
    this.observer.onHosts(this.others)
    this.time.observe(this.others.map(({ beat, id }) => ({ node: nodeOf(id), time: beat })), since)
    this.isAlone = this.others.length === 0
  }
}
