/**
 * Leases on partitions, for work that no epoch can fence, such as an actor in memory. `Placement` says where that work
 * should be, and the leases say where it may still be.
 *
 * In each round a host writes a new row that names its partitions, and deletes its earlier ones. The row lasts for
 * `duration` from the start of that round by the clock of its holder. It states `duration + grace`, and lasts that long
 * by the clock of each other host from when that has first read it. So a holder that is cut off has `grace` to end its work.
 * A round can `stretch` both times, so that the holder outlasts an outage of the store that it has been warned of.
 *
 * Guarantee: if a host `covers` a partition in a round, `holders` names each other host whose lease on it is from an
 * earlier epoch and is still valid.
 * Model: clocks run at about the same rate. A round may take effect late, and need not read what a concurrent one writes.
 * A stretch does not count for the next process of the same node, which deletes that row after the usual time.
 *
 * No key is written twice. So a late round cannot delete a row that is in use, and a row never changes.
 */
import { nodeOf } from "./Placement.js"

const prefix = "#lease/"

/** A longer name is left out of the key. Others can then only wait for the end of the lease. */
const maxNameLength = 600

export interface Times {
  readonly duration: number
  readonly grace: number
}

export interface Round {
  readonly beganAt: number
  readonly stretch: number
  /** The key of the new row, unless the host has no partition. */
  readonly written: string | undefined
  readonly deleted: ReadonlyArray<string>
  readonly partitions: ReadonlySet<number>
  /** The partitions of a row that was in the store before this round began. */
  readonly covered: ReadonlySet<number>
}

interface Row {
  readonly holder: string
  /** A hexadecimal digit for each four partitions. */
  readonly digits: string
  readonly expiresAt: number
  readonly isLeaver: boolean
}

/** Returns the name by which other hosts know the leases of this one. `nodeOf` reads it. */
export const holderOf = (id: string): string => {
  const node = nodeOf(id)
  const fits = node.isWellFormed() && encodeURIComponent(node).length <= maxNameLength
  return `${Number.parseInt(id)}:${fits ? node : ""}`
}

export class Leases {
  /** The end of this host's lease. */
  validUntil = -Infinity
  /** The factor by which its times are longer than usual. */
  stretch = 1
  /** Whether its rows say that it wants to leave. */
  isLeaver = false
  private serial = 0
  /** The partitions of the last row that has reached the store, and of each that was sent since. */
  private covered: ReadonlySet<number> = new Set()
  /** The rows of this host that may be in the store. */
  private own = new Set<string>()
  /** The rows of other hosts in the last view, and the time at which its round began. */
  private rows = new Map<string, Row>()
  private readAt = -Infinity

  constructor(private readonly holder: string, private readonly times: Times) {}

  /** True if the store has no row of this host. */
  get isReleased(): boolean {
    return this.own.size === 0
  }

  begin(now: number, partitions: ReadonlySet<number>, stretch = 1): Round {
    // the new row may replace a longer one, also if this round fails
    this.validUntil = Math.min(this.validUntil, now + stretch * this.times.duration)
    this.stretch = Math.min(this.stretch, stretch)

    const expired = [...this.rows].filter(([, row]) => this.isExpired(row)).map(([key]) => key)
    const deleted = [...this.own, ...expired]
    const terms = [stretch, Math.ceil(this.times.duration + this.times.grace), Number(this.isLeaver)].join("-")
    const written = partitions.size === 0
      ? undefined
      : `${prefix}${this.serial++}/${terms}/${digitsOf(partitions)}/${encodeURIComponent(this.holder)}`

    // the next view shows the rows that failed rounds have left
    if (written !== undefined && this.own.size < 8) this.own.add(written)
    this.covered = this.covered.intersection(partitions)
    return { beganAt: now, stretch, written, deleted, partitions, covered: this.covered }
  }

  /** Takes the view of the latest round. Returns the partitions that it `covers`: none, if the lease has had a gap. */
  end(now: number, round: Round, keys: Iterable<string>): ReadonlySet<number> {
    const known = this.rows
    this.rows = new Map()
    this.own = new Set()
    for (const key of keys) {
      const row = known.get(key) ?? this.parse(key, now)
      if (row?.holder === this.holder) this.own.add(key)
      else if (row !== undefined) this.rows.set(key, row)
    }

    const isSeamless = now < this.validUntil
    this.readAt = round.beganAt
    this.validUntil = round.beganAt + round.stretch * this.times.duration
    this.stretch = round.stretch
    this.covered = round.partitions
    return isSeamless ? round.covered : new Set()
  }

  /** Returns the other hosts that had a lease on a partition in the last view. */
  holders(partition: number): ReadonlySet<string> {
    const valid = this.rows.values().filter((row) => !this.isExpired(row) && has(row.digits, partition))
    return new Set(valid.map(({ holder }) => holder))
  }

  /** Returns whether the last view had other leavers, and whether one of them has precedence over this host. */
  otherLeavers(): "none" | "later" | "earlier" {
    const leavers = [...this.rows.values()].filter((row) => row.isLeaver && !this.isExpired(row))
    return leavers.length === 0 ? "none" : leavers.some(({ holder }) => holder < this.holder) ? "earlier" : "later"
  }

  /** Whether a round that begins now would show that a lease has ended, unless it was renewed. */
  isExpiryDue(now: number): boolean {
    return this.rows.values().some((row) => !this.isExpired(row) && now >= row.expiresAt)
  }

  /** Only a round that began after the end of a row shows that it has no successor. */
  private isExpired({ expiresAt }: Row): boolean {
    return this.readAt >= expiresAt
  }

  private parse(key: string, now: number): Row | undefined {
    if (!key.startsWith(prefix)) return undefined
    const [, , terms = "", digits = "", name = ""] = key.split("/")
    const [stretch = 0, millis = 0, leaver] = terms.split("-").map(Number)
    const holder = decodeURIComponent(name)
    const isOwnNode = nodeOf(holder) !== "" && nodeOf(holder) === nodeOf(this.holder)
    return { holder, digits, expiresAt: now + (isOwnNode ? 1 : stretch) * millis, isLeaver: leaver === 1 }
  }
}

const digitsOf = (partitions: ReadonlySet<number>): string => {
  const digits = Array.from({ length: (Math.max(...partitions) >> 2) + 1 }, () => 0)
  for (const partition of partitions) digits[partition >> 2]! |= 1 << (partition & 3)
  return digits.map((digit) => digit.toString(16)).join("")
}

const has = (digits: string, partition: number): boolean =>
  (Number.parseInt(digits[partition >> 2] ?? "0", 16) & 1 << (partition & 3)) !== 0
