/** Who is at one actor, as its owner knows it: a group of entries for each gateway, and the poll in which that gateway waits. */
import type { Delivery, Epoch } from "../partition/Epoch.js"
import type { BodyOf, PresenceEntry } from "../rows/records.js"
import { Crowd, keyOf } from "./Crowd.js"

/** The longest wait of a poll. */
export const pollMillis = 2_000

/** A group ends this long after its last poll. An empty one stays as long, so that no late poll brings its entries back. */
const groupMillis = 8_000

/** By this age of an epoch, each living gateway has repeated its group. */
const settleMillis = pollMillis + 2_000

const maxGroups = 1_024

/** What a group and an entry take beside their texts. */
const groupBytes = 1_024
const entryBytes = 128

/** The memory that all rosters of a node may still take. */
export interface Budget {
  bytes: number
}

interface Poll {
  readonly delivery: Delivery
  readonly known: ReadonlyMap<string, number>
  readonly until: number
}

interface Group {
  serial: number
  /** The entries that have a place, and the keys of the others. */
  entries: ReadonlyMap<string, PresenceEntry>
  refused: ReadonlyArray<string>
  bytes: number
  polledAt: number
  waiting: Poll | undefined
}

/** The texts are also in the body of the waiting poll, and in answers that the session remembers. */
const sizeOf = ({ connection, json, user }: PresenceEntry): number =>
  entryBytes + 3 * (user.length + connection.length + json.length)

export class Roster {
  private readonly groups = new Map<string, Group>()

  constructor(private readonly epoch: Epoch, private readonly key: string, private readonly budget: Budget) {}

  get isEmpty(): boolean {
    return this.groups.size === 0
  }

  poll(delivery: Delivery, { entries, group: name, known, serial }: BodyOf<"Presence">): void {
    const { epoch } = this
    const now = epoch.env.tasks.now()
    const group = this.groups.get(name) ?? this.add(name)
    if (group === undefined) return epoch.decline(delivery, "Overloaded", "the owner has no room for more presence")

    const settlesAt = epoch.openedAt + settleMillis
    const until = now < settlesAt ? Math.min(now + pollMillis, settlesAt) : now + pollMillis
    const poll = { delivery, known: new Map(known), until }
    if (serial < group.serial) return this.answer(group, poll)

    const isChanged = serial > group.serial
    if (isChanged) this.replace(group, serial, entries)
    this.release(group)
    group.polledAt = now
    if (known === undefined) epoch.reply(delivery, { _tag: "Done" })
    else if (group.refused.length > 0 || this.hasNews(group, poll)) this.answer(group, poll)
    else group.waiting = poll
    if (isChanged) this.announce()
  }

  /** Ends the groups and the polls whose time is over. */
  expire(now: number): void {
    const { size } = this.groups
    for (const [name, group] of this.groups) {
      if (now >= (group.waiting?.until ?? Infinity)) this.release(group)
      if (now - group.polledAt < groupMillis) continue
      this.groups.delete(name)
      this.budget.bytes += group.bytes
    }
    if (this.groups.size < size) this.announce()
  }

  /** The polls need no answer, because their gateways turn to the next owner by themselves. */
  close(): void {
    for (const { bytes } of this.groups.values()) this.budget.bytes += bytes
  }

  private get emptyBytes(): number {
    return groupBytes + 3 * this.key.length
  }

  private add(name: string): Group | undefined {
    const bytes = this.emptyBytes
    if (this.groups.size >= maxGroups || this.budget.bytes < bytes) return undefined
    const group = { serial: -1, entries: new Map(), refused: [], bytes, polledAt: 0, waiting: undefined }
    this.budget.bytes -= bytes
    this.groups.set(name, group)
    return group
  }

  /** An entry that has a place keeps it, and comes first when memory is short. */
  private replace(group: Group, serial: number, given: ReadonlyArray<PresenceEntry>): void {
    const crowd = new Crowd()
    for (const other of this.groups.values()) {
      if (other !== group) other.entries.forEach(({ user }, key) => crowd.add(key, user))
    }
    const all = given.map((entry) => [keyOf(entry), entry] as const)
    const former = all.filter(([key]) => group.entries.has(key))
    const fresh = all.filter(([key]) => !group.entries.has(key))
    for (const [key, { user }] of former) crowd.add(key, user)

    const room = this.budget.bytes + group.bytes
    const entries = new Map<string, PresenceEntry>()
    const refused: Array<string> = []
    let bytes = this.emptyBytes
    for (const [key, entry] of [...former, ...fresh]) {
      if (bytes + sizeOf(entry) <= room && crowd.admit(key, entry.user)) {
        entries.set(key, entry)
        bytes += sizeOf(entry)
      } else refused.push(key)
    }
    this.budget.bytes = room - bytes
    Object.assign(group, { serial, entries, refused, bytes })
  }

  private get isSettled(): boolean {
    return this.epoch.env.tasks.now() >= this.epoch.openedAt + settleMillis
  }

  private hasNews(own: Group, { known }: Poll): boolean {
    for (const [name, group] of this.groups) if (group !== own && group.serial > (known.get(name) ?? -1)) return true
    return this.isSettled && [...known.keys()].some((name) => !this.groups.has(name))
  }

  private announce(): void {
    for (const group of this.groups.values()) {
      if (group.waiting !== undefined && this.hasNews(group, group.waiting)) this.release(group)
    }
  }

  private release(group: Group): void {
    const { waiting } = group
    group.waiting = undefined
    if (waiting !== undefined) this.answer(group, waiting)
  }

  private answer(own: Group, { delivery, known }: Poll): void {
    const groups = [...this.groups].filter(([, group]) => group !== own).map(([name, { entries, serial }]) => ({
      name,
      serial,
      entries: serial > (known.get(name) ?? -1) ? [...entries.values()] : undefined
    }))
    this.epoch.reply(delivery, { _tag: "Groups", groups, refused: own.refused, isSettled: this.isSettled })
  }
}
