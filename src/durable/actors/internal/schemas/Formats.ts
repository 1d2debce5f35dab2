/**
 * The Schemas of all releases, in the table `schemas`. A node records its own before it writes or sends a value, and
 * reads those of others when it first meets their format.
 */
import * as Effect from "effect/Effect"
import { isUndeclared } from "../../../../network/codec/translation/edits.js"
import type { Write } from "../../../../protocols/durable-actors/Rows.js"
import { type Manifest, manifest, rank, type Served, servedJobsRow, servedRow, type Value } from "../rows/records.js"
import { endOf, part } from "../rows/rowKeys.js"
import { allRows } from "../runtime/Reads.js"
import { ActorStoreError, type ActorStoreService } from "../stores/types.js"
import type { ActorType, Format } from "./ActorType.js"
import { History, removalsOf } from "./history.js"
import { editsOf, findingsBetween, nameOf, statePartsOf } from "./manifests.js"
import type { Variant } from "./roles.js"

export interface Start extends Served, Variant {}

export const rowOfFormat = (one: Manifest): Write<Uint8Array> => ({
  table: "schemas",
  key: `format/${nameOf(one)}`,
  value: manifest.encode(one)
})

export const rowOfRank = (name: string, format: string, number: number): Write<Uint8Array> => ({
  table: "schemas",
  key: `rank/${part(name)}/${format}`,
  value: rank.encode(number)
})

/**
 * Stands in the place of a format in a row of ranks, and has no Schemas. 0.9.0 reads the Schemas of each rank of the engine of
 * workflows before it records or serves anything, so it stops here, and logs "it lacks the Schemas" with this text. Never change it.
 */
export const closedToEffect3 = "for Effect 3, because Synod 0.10.0 or later has continued its workflows on Effect 4. " +
  "Start that release, or restore a backup from before the upgrade"

/** Records that hosts run a format again, after releases up to this rank. It has a field that one of them has removed. */
export const rowOfReturn = (name: string, format: string, number: number): Write<Uint8Array> => ({
  table: "schemas",
  key: `return/${part(name)}/${format}`,
  value: rank.encode(number)
})

/** Returns the formats to which hosts have gone back from one. `served` has all in the order of their last starts. */
const rollbacksOf = (format: string, served: ReadonlyArray<string>, ranks: ReadonlyMap<string, number>) =>
  served.includes(format)
    ? served.slice(served.lastIndexOf(format)).filter((other) => ranks.get(other)! < ranks.get(format)!)
    : []

const hasLines = ({ chain }: Pick<ActorType, "chain">): boolean =>
  chain.some((one) => one.parts.some(([name]) => Object.keys(editsOf(one, name)).length > 0))

export class Formats {
  constructor(
    private readonly store: ActorStoreService,
    private readonly known = new Map<string, Format>(),
    private readonly manifests = new Map<string, Manifest>()
  ) {}

  /** Returns the same formats with another access to the store. Both share what they have read. */
  on(store: ActorStoreService): Formats {
    return new Formats(store, this.known, this.manifests)
  }

  /** Returns the rows of `schemas` below a prefix, by the rest of their keys. */
  private rows<A>(
    prefix: string,
    decode: (value: Uint8Array) => A
  ): Effect.Effect<ReadonlyMap<string, A>, ActorStoreError> {
    return Effect.map(
      allRows(this.store, "schemas", 0, { after: `${prefix}/`, before: endOf(prefix) }),
      (rows) => new Map(rows.map(([key, value]) => [key.slice(prefix.length + 1), decode(value)]))
    )
  }

  /** Reads a row of `schemas` that another node has written before it referred to it. */
  row(key: string): Effect.Effect<Uint8Array | undefined, ActorStoreError> {
    const read = () => Effect.map(this.store.get([{ table: "schemas", partition: 0, key }]), ([value]) => value)
    return Effect.flatMap(
      read(),
      (value) => value ? Effect.succeed(value) : Effect.flatMap(this.store.coordinate([], []), read)
    )
  }

  /** Returns the escaped names of the types that hosts have run. */
  readonly types: Effect.Effect<ReadonlySet<string>, ActorStoreError> = Effect.suspend(() =>
    Effect.map(this.rows("rank", rank.decode), (rows) => new Set(Array.from(rows.keys(), (key) => key.split("/")[0]!)))
  )

  /** Returns the rank of each format that hosts have run. */
  ranks(type: string): Effect.Effect<ReadonlyMap<string, number>, ActorStoreError> {
    return Effect.map(
      this.rows(`rank/${part(type)}`, rank.decode),
      (rows) => new Map([...rows].filter(([format]) => format !== closedToEffect3))
    )
  }

  /** Returns the releases of a type that hosts have run, in the order of their last starts. */
  starts(type: string): Effect.Effect<ReadonlyArray<Start>, ActorStoreError> {
    return Effect.gen({ self: this }, function*() {
      const starts = yield* this.rows(`served/${part(type)}`, servedRow.decode)
      const jobs = yield* this.rows(`served-jobs/${part(type)}`, servedJobsRow.decode)
      return Array.from(
        starts,
        ([key, start]) => ({ ...start, jobs: jobs.get(key)?.number === start.number ? jobs.get(key)!.jobs : undefined })
      ).sort((a, b) => a.number - b.number)
    })
  }

  manifestOf(format: string): Effect.Effect<Manifest, ActorStoreError> {
    return Effect.gen({ self: this }, function*() {
      if (!this.manifests.has(format)) {
        const value = yield* this.row(`format/${part(format)}`)
        if (value === undefined) {
          return yield* new ActorStoreError({ detail: `it lacks the Schemas ${format}; do all nodes use one store?` })
        }
        if (!this.manifests.has(format)) this.manifests.set(format, manifest.decode(value))
      }
      return this.manifests.get(format)!
    })
  }

  /** Whether `of` can be called for this value. Otherwise `fetch` must run first. */
  has(type: ActorType, { format }: Pick<Value, "format">): boolean {
    return format === type.format || this.known.has(format)
  }

  /** Returns the format of a value, or undefined if it is that of this node. */
  of(type: ActorType, { format }: Pick<Value, "format">): Format | undefined {
    return format === type.format ? undefined : this.known.get(format)
  }

  /** Returns the version of the type that wrote a value. It requires `has`. */
  versionOf(type: ActorType, value: Value): number {
    return (this.of(type, value) ?? type).manifest.version
  }

  /** Returns the releases of a type that hosts have run. */
  history(type: Pick<ActorType, "chain" | "name">): Effect.Effect<History, ActorStoreError> {
    return Effect.gen({ self: this }, function*() {
      const [ranks, starts] = [yield* this.ranks(type.name), yield* this.starts(type.name)]
      const returns = yield* this.rows(`return/${part(type.name)}`, rank.decode)
      // the formats of states with carried fields have ranks between those of releases
      const runs = yield* Effect.forEach([...ranks].filter(([, rank]) => Number.isInteger(rank)), ([format, rank]) => {
        const names = new Set([format, ...starts.flatMap(({ formats }) => formats[0] === format ? formats : [])])
        return Effect.map(
          Effect.forEach(names, (name) => this.manifestOf(name)),
          (stages) => ({ format, stages, rank, latestRank: returns.get(format) ?? rank })
        )
      })
      return new History(type.chain, runs)
    })
  }

  /** As `history`, but it reads nothing for a type without `removed` and `renamed`, on which the history has no effect. */
  historyOf(type: Pick<ActorType, "chain" | "name">): Effect.Effect<History, ActorStoreError> {
    return hasLines(type) ? this.history(type) : Effect.succeed(new History(type.chain, []))
  }

  /** Looks again which lines of `removed` are spent. Call it when another release has started, which may have reused a name. */
  review(type: ActorType): Effect.Effect<void, ActorStoreError> {
    if (type.chain.flatMap(removalsOf).length === 0) return Effect.void
    return Effect.map(this.history(type), (history) => {
      for (const [name, format] of this.known) {
        const spent = format.manifest.type === type.name ? history.spentFor(name) : undefined
        if (spent === undefined || spent.size <= (format.spent?.size ?? 0)) continue
        // translations are cached by their manifest, so a copy gets new ones
        this.known.set(name, { ...format, manifest: { ...format.manifest }, spent })
      }
    })
  }

  /** Whether a release on another branch, or ahead of this one, has fields in its states that this one does not know. */
  private hasBranches(type: ActorType, served: ReadonlyArray<string>, ranks: ReadonlyMap<string, number>) {
    return Effect.gen({ self: this }, function*() {
      for (const format of served) {
        const isLater = ranks.get(format)! > (ranks.get(type.format) ?? Infinity)
        if (format === type.format || (!isLater && rollbacksOf(format, served, ranks).length === 0)) continue
        const other = yield* this.manifestOf(format)
        const isUnknown = (part: string) => findingsBetween(other, type.manifest, part).some(isUndeclared)
        if (other.version === type.manifest.version && statePartsOf(other).some(isUnknown)) return true
      }
      return false
    })
  }

  fetch(type: ActorType, value: Pick<Value, "format">): Effect.Effect<Format | undefined, ActorStoreError> {
    return Effect.gen({ self: this }, function*() {
      if (this.has(type, value)) return this.of(type, value)
      yield* this.store.coordinate([], [])
      const found = yield* this.manifestOf(value.format)
      const ranks = yield* this.ranks(type.name)
      const isEarlier = found.version === type.manifest.version
        ? (ranks.get(value.format) ?? Infinity) < (ranks.get(type.format) ?? Infinity)
        : found.version < type.manifest.version
      const served = (yield* this.starts(type.name)).map(({ formats }) => formats[0]!)
      const spent = (yield* this.historyOf(type)).spentFor(value.format)
      const format = {
        manifest: found,
        isEarlier,
        isTakenBack: rollbacksOf(value.format, served, ranks).length > 0,
        spent,
        hasBranches: spent.size > 0 || (yield* this.hasBranches(type, served, ranks))
      }
      if (!this.has(type, value)) this.known.set(value.format, format)
      return this.of(type, value)
    })
  }
}
