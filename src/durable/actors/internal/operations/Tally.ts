/**
 * The failures of one partition, as its owner counts them. One scan fills a tally, and the writes of the epoch keep it current.
 * It is in memory only, and does not exist until an operator asks for it.
 */
import * as Effect from "effect/Effect"
import type * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import type { CauseGroup } from "../../../../cluster/contract/actors/data.js"
import { maxReleases } from "../../../../cluster/contract/actors/groups.js"
import type { Table } from "../../../../protocols/durable-actors/Rows.js"
import { textOf } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type { Epoch, Row } from "../partition/Epoch.js"

type Cause = Pick<CauseGroup, "cause" | "name" | "status" | "tag" | "task" | "trouble"> & { readonly id: string }

/** A row that has a failure. `example` names it for a person. */
export interface Member {
  readonly of: Cause
  readonly time: number
  readonly example: string
  readonly release: string | undefined
}

/** The rows of a table whose keys have a prefix. */
export interface Source {
  readonly table: Table
  readonly prefix: string
  /** True if most rows are healthy. Those are not decoded, so the source must call `suspect` before it writes a failure. */
  readonly isMostlyHealthy: boolean
  /** It may leave out the healthy rows, and the declared failures after the first `maxDeclared`. */
  readonly scan: (
    env: Environment,
    partition: number,
    maxDeclared: number
  ) => Stream.Stream<readonly [key: string, member: Member | undefined], unknown>
  readonly read: (env: Environment, key: string, value: Uint8Array) => Effect.Effect<Member | undefined, unknown>
}

/** The limits of all partitions together. A member takes about 250 bytes. Declared failures cannot crowd out the others. */
const limits = { troubled: 500_000, declared: 200_000 }

/** Members with one cause share its texts. */
const maxSharedCauses = 256

const kindOf = ({ of }: Member) => of.trouble === "failed" ? "declared" : "troubled"

const groupsOf = (members: Iterable<Member>): ReadonlyArray<CauseGroup> => {
  const groups = new Map<string, { count: number; first: number; latest: Member; releases: Set<string> }>()
  for (const member of members) {
    const { of, release, time } = member
    const group = groups.getOrInsertComputed(of.id, () => ({
      count: 0,
      first: time,
      latest: member,
      releases: new Set<string>()
    }))
    group.count++
    group.first = Math.min(group.first, time)
    if (time > group.latest.time) group.latest = member
    if (release !== undefined && group.releases.size < maxReleases) group.releases.add(release)
  }
  return Array.from(groups.values(), ({ count, first, latest: { example, of, time }, releases }) => (
    { ...of, count, first, last: time, example, releases: [...releases].sort() }
  ))
}

export class Tally {
  /** Why the counts have stopped. */
  failure: { readonly text: string; readonly at: number } | undefined = undefined
  /** True if a failure of this kind has found no room. */
  readonly isCut = { troubled: false, declared: false }
  private readonly sizes = { troubled: 0, declared: 0 }
  private readonly members = new Map<string, Member>()
  private readonly causes = new Map<string, Cause>()
  private readonly suspects = new Set<string>()
  /** The latest values of the rows that wait to be decoded. */
  private readonly pending = new Map<string, Uint8Array | undefined>()
  /** The rows that were written during the scan, which may have read an earlier value. It is undefined after the scan. */
  private written: Set<string> | undefined = new Set()
  private isDecoding = false
  private summary: ReadonlyArray<CauseGroup> | undefined = undefined

  constructor(private readonly epoch: Epoch, private readonly source: Source, turns: Semaphore.Semaphore) {
    epoch.writeWatchers.push(this.onWrites)
    // the scan must see the steps that were submitted before the watch
    epoch.whenDurable(epoch.ticket, () => this.run(turns.withPermits(1)(this.scan())))
  }

  get isCounting(): boolean {
    return this.written !== undefined && this.failure === undefined
  }

  /** True if it has room again for what it has left out. */
  get needsScan(): boolean {
    return (["troubled", "declared"] as const).some((kind) =>
      this.isCut[kind] && this.sizes[kind] < this.limitOf(kind) / 2
    )
  }

  get groups(): ReadonlyArray<CauseGroup> {
    return this.summary ??= groupsOf(this.members.values())
  }

  /** The next write of this row may have a failure. */
  suspect(key: string): void {
    if (this.failure === undefined && key.startsWith(this.source.prefix)) this.suspects.add(key)
  }

  stop(): void {
    const { writeWatchers } = this.epoch
    if (writeWatchers.includes(this.onWrites)) writeWatchers.splice(writeWatchers.indexOf(this.onWrites), 1)
  }

  private limitOf(kind: keyof typeof limits): number {
    return Math.ceil(limits[kind] / this.epoch.env.store.partitions)
  }

  private run(work: Effect.Effect<void, unknown>): void {
    const { tasks } = this.epoch.env
    tasks.run(Effect.catchCause(work, (cause) =>
      Effect.sync(() => {
        this.failure = { text: textOf(cause), at: tasks.now() }
        this.stop()
      })))
  }

  private scan(): Effect.Effect<void, unknown> {
    const { epoch, source } = this
    return Effect.gen({ self: this }, function*() {
      if (!epoch.isOpen) return
      const all = source.scan(epoch.env, epoch.partition, this.limitOf("declared") + 1)
      const wanted = Stream.takeWhile(all, () => epoch.isOpen && !this.isCut.troubled)
      yield* Stream.runForEachArray(wanted, (rows) =>
        Effect.sync(() => {
          for (const [key, member] of rows) if (this.written?.has(key) === false) this.set(key, member)
        }))
      this.written = undefined
    })
  }

  private readonly onWrites = (writes: ReadonlyArray<Row>): void => {
    const { members, pending, source, suspects, written } = this
    for (const { key, table, value } of writes) {
      if (table !== source.table || !key.startsWith(source.prefix)) continue
      written?.add(key)
      const mayMatter = suspects.delete(key) || members.has(key) || pending.has(key)
      if (mayMatter || written !== undefined || !source.isMostlyHealthy) pending.set(key, value)
    }
    if (pending.size === 0 || this.isDecoding) return
    this.isDecoding = true
    this.run(this.decode())
  }

  /** A row stays pending until its latest value is counted. */
  private decode(): Effect.Effect<void, unknown> {
    const { epoch: { env }, pending, source } = this
    return Effect.gen({ self: this }, function*() {
      yield* env.tasks.nextTurn
      while (pending.size > 0) {
        for (const [key, value] of pending) {
          this.set(key, value && (yield* source.read(env, key, value)))
          if (pending.get(key) === value) pending.delete(key)
        }
      }
      this.isDecoding = false
    })
  }

  private set(key: string, member: Member | undefined): void {
    const { causes, members, sizes } = this
    const before = members.get(key)
    if (before === undefined && member === undefined) return
    this.summary = undefined
    if (before !== undefined) sizes[kindOf(before)]--
    members.delete(key)
    if (member === undefined) return

    const kind = kindOf(member)
    if (sizes[kind] >= this.limitOf(kind)) {
      this.isCut[kind] = true
      return
    }
    if (causes.size >= maxSharedCauses) causes.clear()
    members.set(key, { ...member, of: causes.getOrInsert(member.of.id, member.of) })
    sizes[kind]++
  }
}
