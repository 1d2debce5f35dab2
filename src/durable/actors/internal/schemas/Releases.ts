/**
 * The releases that the hosts run. The id of a host has the name of its release, and the row `release/name` of `schemas` has
 * the formats of its types. The row `release-jobs/name` says which of their classes are jobs, and `release-virtual/name` has
 * the names of its virtual actors. So each view of the members shows a deploy as it is.
 */
import * as Effect from "effect/Effect"
import type { Write } from "../../../../protocols/durable-actors/Rows.js"
import { type Host, releaseOf } from "../hosts/Membership.js"
import * as records from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import type { Reads } from "../runtime/Reads.js"
import type { Tasks } from "../runtime/Tasks.js"
import type { ActorStoreError } from "../stores/types.js"
import type { ActorType } from "./ActorType.js"
import type { Formats } from "./Formats.js"
import { canRead, type Chain, type Kind, nameOf, partOf } from "./manifests.js"
import type { Variant } from "./roles.js"

/** The types of a release by name. */
export type Release = ReadonlyMap<string, Variant & { readonly chain: Chain }>

interface Dependencies {
  readonly formats: Formats
  readonly reads: Reads
  readonly tasks: Tasks
  readonly types: ReadonlyMap<string, { readonly type: ActorType }>
  /** The sorted names of the virtual actors. */
  readonly virtual?: ReadonlyArray<string> | undefined
}

/** A host that was lost probably returns. It counts for this time, so that a short outage ends no canary. */
const lostMillis = 60_000

export class Releases {
  readonly name: string
  /** The names of the types of this node, durable and virtual. */
  readonly types: ReadonlyArray<string>
  /** The row of the release comes last, so that a node which finds it also finds the others. */
  readonly rows: ReadonlyArray<Write<Uint8Array>>
  /** Counts the changes of the releases that run. */
  changes = 0
  /** Called when the last host of another release has gone. */
  onAlone = (): void => {}
  /** The other releases that run, and whether all their hosts are leaving. */
  private running = new Map<string, boolean>()
  private readonly lost = new Map<string, number>()
  /** The releases whose row was missing when this node looked for it. */
  private readonly missing = new Set<string>()

  constructor(
    private readonly env: Dependencies,
    /** A release is undefined while it is read. */
    private readonly known = new Map<string, Release | undefined>(),
    private readonly knownVirtual = new Map<string, ReadonlyArray<string>>()
  ) {
    const { virtual = [] } = env
    const types = [...env.types.values()].map(({ type }) => [type.name, type.chain.map(nameOf)] as const)
    types.sort(([a], [b]) => a < b ? -1 : 1)
    this.types = [...types.map(([name]) => name), ...virtual]
    const jobs = types.map(([name]) => [name, env.types.get(name)!.type.jobs] as const)
    // two releases that differ only in which classes are jobs have the same formats, and need different names
    const durable = jobs.some(([, tags]) => tags.length > 0) ? [types, jobs] : types
    this.name = hashed(JSON.stringify(virtual.length > 0 ? { durable, virtual } : durable)).slice(0, 10)
    const value = records.releaseVirtualRow.encode(virtual)
    this.rows = [
      ...virtual.length > 0 ? [{ table: "schemas", key: `release-virtual/${this.name}`, value } as const] : [],
      { table: "schemas", key: `release-jobs/${this.name}`, value: records.releaseJobsRow.encode(jobs) },
      { table: "schemas", key: `release/${this.name}`, value: records.releaseRow.encode(types) }
    ]
  }

  /** Returns a copy that reads through other formats. Both share what they have read. */
  on(formats: Formats): Releases {
    return new Releases({ ...this.env, formats }, this.known, this.knownVirtual)
  }

  /** Reads the releases of hosts. It leaves out one whose row the store lacks. */
  read(hosts: ReadonlyArray<Pick<Host, "id">>): Effect.Effect<ReadonlyArray<Release>, ActorStoreError> {
    const names = new Set(hosts.map(({ id }) => releaseOf(id)))
    return Effect.map(
      Effect.forEach(names, (name) => this.fetch(name)),
      (all) => all.filter((one) => one !== undefined)
    )
  }

  private fetch(name: string): Effect.Effect<Release | undefined, ActorStoreError> {
    const { formats } = this.env
    return Effect.gen({ self: this }, function*() {
      if (this.known.get(name) !== undefined) return this.known.get(name)!
      const row = yield* formats.row(`release/${name}`)
      if (row === undefined) return undefined
      const types = records.releaseRow.decode(row)
      const chains = yield* Effect.forEach(
        types,
        ([, names]) => Effect.forEach(names, (one) => formats.manifestOf(one))
      )
      const rowOfJobs = yield* formats.row(`release-jobs/${name}`)
      const jobs = new Map(rowOfJobs && records.releaseJobsRow.decode(rowOfJobs))
      const release: Release = new Map(
        types.map(([type, names], i) => [type, { formats: names, chain: chains[i]!, jobs: jobs.get(type) }])
      )
      const virtual = yield* formats.row(`release-virtual/${name}`)
      if (virtual !== undefined) this.knownVirtual.set(name, records.releaseVirtualRow.decode(virtual))
      this.known.set(name, release)
      return release
    })
  }

  observe(hosts: ReadonlyArray<Host>): void {
    const { formats, reads, tasks, types } = this.env
    const running = new Map<string, boolean>()
    for (const { id, isLeaving } of hosts) {
      const name = releaseOf(id)
      if (name !== this.name) running.set(name, isLeaving && running.get(name) !== false)
    }
    for (const [name, wasLeaving] of this.running) {
      if (running.has(name)) continue
      if (!wasLeaving) this.lost.set(name, tasks.now() + lostMillis)
      this.changes++
    }
    for (const [name, until] of this.lost) if (running.has(name) || until <= tasks.now()) this.lost.delete(name)
    for (const name of running.keys()) {
      if (this.known.has(name)) continue
      this.known.set(name, undefined)
      // the next view looks again for a row that is missing
      reads.insist({ isOpen: true }, this.fetch(name), (found) => {
        if (found !== undefined) return
        this.known.delete(name)
        this.missing.add(name)
      })
    }
    if ([...running.keys()].some((name) => !this.running.has(name))) {
      for (const { type } of types.values()) reads.insist({ isOpen: true }, formats.review(type), () => {})
    }
    const isLast = this.running.size > 0 && running.size === 0
    this.running = running
    if (isLast) this.onAlone()
  }

  /** Returns the names of the types of a release, and undefined while it is read. One without a row has none. */
  typesOf(name: string): ReadonlyArray<string> | undefined {
    if (name === this.name) return this.types
    const release = this.known.get(name)
    if (release !== undefined) return [...release.keys(), ...this.knownVirtual.get(name) ?? []]
    return this.missing.has(name) ? [] : undefined
  }

  /** Returns the names of the types of a release that have these messages, and undefined while the release is not known. */
  typesWith(name: string, tagsOf: (type: string) => ReadonlyArray<string>): ReadonlyArray<string> | undefined {
    const types: Iterable<{ readonly chain: Chain }> | undefined = name === this.name
      ? Array.from(this.env.types.values(), ({ type }) => type)
      : this.known.get(name)?.values()
    return types && Array.from(types, ({ chain }) => chain[0]!)
      .filter(({ parts, type }) => tagsOf(type).every((tag) => parts.some(([part]) => part === partOf("message", tag))))
      .map(({ type }) => type)
  }

  /** A release that is not known may be anything. */
  private some(names: Iterable<string>, is: (release: Release) => boolean): boolean {
    return Iterator.from(names).map((name) => this.known.get(name)).some((one) => one === undefined || is(one))
  }

  private get recent(): ReadonlyArray<string> {
    const now = this.env.tasks.now()
    return [...this.running.keys(), ...[...this.lost].filter(([, until]) => until > now).map(([name]) => name)]
  }

  /** Whether a host has an earlier version of a type, or had one when it was lost a moment ago. */
  hasEarlier({ manifest: { version }, name }: ActorType, names: Iterable<string> = this.recent): boolean {
    return this.some(names, (release) => (release.get(name)?.chain[0]!.version ?? version) < version)
  }

  /** Returns a message of this node in the format that the most hosts read. */
  forAll(type: ActorType, message: records.Value): records.Value {
    return type.chain.length > 1 && this.hasEarlier(type, this.running.keys()) ? type.downgrade(message) : message
  }

  /** Whether a host has other Schemas of a type, or lacks it. */
  hasOther({ format, name }: ActorType): boolean {
    return this.some(this.running.keys(), (release) => release.get(name)?.formats[0] !== format)
  }

  /** Whether a host of another release can read a value that this node cannot. */
  canRead(type: ActorType, kind: Kind, value: records.Value): boolean {
    const written = (this.env.formats.of(type, value) ?? type).manifest
    return this.some(this.recent, (release) => {
      const other = release.get(type.name)
      return other !== undefined && !type.hasChain(other.formats) && canRead(other.chain, kind, written, value)
    })
  }
}
