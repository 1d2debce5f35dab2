/**
 * Gives all actors of one type in one partition their entries and their JSON. Steps keep those of their own actors, so one
 * pass is enough. A row says what is complete. Before its first step, an owner takes from that row what it does not keep.
 *
 * No fingerprint shows what a function calls. So each owner repeats the passes until no stored value needs a migration, and always
 * repeats the pass over the states for an opaque index.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Durations from "../../../../time/Durations.js"
import { documentOf, keepsJson } from "../partition/json.js"
import { Pass, type Site, type Work } from "../passes/Pass.js"
import { type ActorRow, type BuildRow, buildRow } from "../rows/records.js"
import { nameOf } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Index } from "../schemas/Index.js"
import { readable } from "../stores/listings.js"
import {
  anyCompleteSince,
  buildKey,
  type Derived,
  derivedOf,
  entriesOf,
  fingerprintsOf,
  isComputed,
  isOfJson,
  isSameDerived,
  outdatedText,
  statesFingerprint,
  versionFingerprints
} from "./derived.js"

const maxRetryMillis = 60_000
const maxRowsRetryMillis = 600_000
/** An owner compares the entries of this many actors with its own functions. */
const sampleSize = 16

const blank: BuildRow = {
  wanted: [],
  complete: [],
  after: undefined,
  rowsAfter: undefined,
  hasOldStates: false,
  hasOldRows: false,
  corrected: [],
  outdated: [],
  obstacle: undefined
}

/** The passes over rows are long. They take turns of their own, so that no index waits for them. */
const rowTurns = new WeakMap<Site["turns"], Site["turns"]>()

export class Build {
  private readonly pass: Pass
  private readonly jsonPass: Pass
  private row = blank
  /** The first obstacles of this pass. That of the JSON holds no index back. */
  private obstacle: string | undefined = undefined
  private jsonObstacle: string | undefined = undefined
  private rowsObstacle: string | undefined = undefined

  constructor(private readonly site: Site, private readonly type: ActorType) {
    this.pass = new Pass(site, type, (text) => this.obstacle ??= text.slice(0, 500))
    this.jsonPass = new Pass(site, type, (text) => this.jsonObstacle ??= text.slice(0, 500))
  }

  /** Call it before the first step of the epoch. */
  start(): void {
    const { site: { epoch }, type } = this
    const value = epoch.inheritance.notes.get(buildKey(type.name))
    const wanted = fingerprintsOf(epoch.env, type)
    if (value === undefined && wanted.length === 0) return
    const stored = this.row = readable(() => value && buildRow.decode(value))[0] ?? blank
    const isChanged = stored.wanted.join() !== wanted.join()
    const opaque = type.indexes.filter(({ isOpaque }) => isOpaque)
    const readsStates = isChanged || opaque.length > 0 || (stored.hasOldStates && stored.after === undefined)
    const readsRows = stored.wanted.find(isOfJson) !== wanted.find(isOfJson) ||
      (stored.hasOldRows && stored.rowsAfter === undefined)
    if (readsStates || readsRows) {
      const unchecked = opaque.flatMap((index) => this.versionsOf(index))
      const kept = [...wanted, ...type.indexes.flatMap((index) => this.versionsOf(index))]
        .filter((fingerprint) => !unchecked.includes(fingerprint))
      this.change({
        wanted,
        complete: this.withAliases(stored).filter(([fingerprint]) => kept.includes(fingerprint)),
        corrected: stored.wanted.includes(statesFingerprint(type)) ? stored.corrected : [],
        outdated: type.indexes.flatMap(({ fingerprints }) =>
          fingerprints.some((one) => stored.outdated.includes(one)) ? fingerprints : []
        ),
        ...readsStates && { after: "", hasOldStates: false, obstacle: undefined },
        ...readsRows && { rowsAfter: "", hasOldRows: false }
      })
    }
    epoch.fork(this.run(), () => {})
  }

  private versionsOf(index: Index): ReadonlyArray<string> {
    return this.type.chain.flatMap((stage) => versionFingerprints(index, stage))
  }

  /** What another build of the same function has completed is complete under all its fingerprints. */
  private withAliases(row: BuildRow): BuildRow["complete"] {
    const { chain, indexes } = this.type
    const complete = new Map(row.complete)
    for (const index of indexes) {
      for (const aliases of [index.fingerprints, ...chain.map((stage) => versionFingerprints(index, stage))]) {
        const since = anyCompleteSince(row, aliases)
        if (since !== undefined) { for (const alias of aliases) complete.set(alias, since) }
      }
    }
    return [...complete]
  }

  /** The JSON is complete when both passes have ended. */
  private change(changes: Partial<BuildRow>): void {
    const { site: { epoch }, type: { name } } = this
    const { after, obstacle = this.rowsObstacle, rowsAfter, wanted } = this.row = { ...this.row, ...changes }
    const hasEnded = after === undefined && rowsAfter === undefined
    if (hasEnded) this.row = { ...this.row, complete: this.completing(wanted) }
    const schemas = wanted.find(isOfJson)
    const isComplete = schemas !== undefined && this.isComplete(schemas)
    const json = schemas && documentOf({ type: name, isComplete, schemas, obstacle: isComplete ? undefined : obstacle })
    const value = wanted.length === 0 && hasEnded ? undefined : buildRow.encode({ ...this.row, json })
    epoch.step({ writes: [{ table: "counters", key: buildKey(name), value }] })
  }

  private completing(fingerprints: ReadonlyArray<string>): BuildRow["complete"] {
    const added = fingerprints.filter((one) => !this.isComplete(one))
    return [...this.row.complete, ...added.map((one) => [one, this.site.epoch.epoch] as const)]
  }

  /** Takes back that something is complete, until the passes have ended. */
  private reopen(fingerprints: ReadonlyArray<string>, changes?: Partial<BuildRow>): void {
    const complete = this.row.complete.filter(([one]) => !fingerprints.includes(one))
    if (complete.length < this.row.complete.length) this.change({ ...changes, complete })
  }

  /** Repeats a pass until it has met no obstacle. */
  private retry(pass: Work, obstacle: () => string | undefined, maxMillis: number): Work {
    const { site: { epoch: { env: { tasks } } }, type: { name } } = this
    return Effect.gen(function*() {
      for (let delay = 1_000; obstacle() !== undefined; delay = Math.min(2 * delay, maxMillis)) {
        if (delay > 1_000) tasks.warn(`build ${name}`, `the indexes or the JSON of ${name} wait for ${obstacle()}`)
        yield* Durations.sleep(delay)
        yield* pass
      }
    })
  }

  private run(): Effect.Effect<void> {
    const { epoch, epoch: { env: { reads } } } = this.site
    const work = Effect.gen({ self: this }, function*() {
      yield* this.checkSample()
      // the step of a row also renews the entries of its actor, which would hide a difference
      yield* this.states()
      yield* Effect.all([
        this.retry(this.states(), () => this.row.obstacle, maxRetryMillis),
        Effect.andThen(this.rows(), this.retry(this.rows(), () => this.rowsObstacle, maxRowsRetryMillis))
      ], { concurrency: 2 })
    })
    return Effect.catchCause(work, (cause) => {
      if (!epoch.isOpen) return Effect.void
      reads.report(cause)
      return Effect.flatMap(Durations.sleep(1_000), () => this.run())
    })
  }

  private stateOf({ id, state }: ActorRow): unknown {
    const { site: { epoch }, type } = this
    return type.read("state", state!, epoch.env.formats.of(type, state!), id)
  }

  private isComplete(fingerprint: string): boolean {
    return anyCompleteSince(this.row, [fingerprint]) !== undefined
  }

  /** Returns the complete indexes in which an actor has another entry than it should. */
  private differing(row: ActorRow, entries: ActorRow["entries"]): ReadonlyArray<Index> {
    return this.type.indexes.filter(({ fingerprint, prefix }) => {
      const own = (all: ActorRow["entries"]) => all?.find((entry) => entry.startsWith(prefix))
      return own(row.entries) !== own(entries) && this.isComplete(fingerprint)
    })
  }

  /** Ends the queries of an index until the pass has. */
  private correct(index: Index, row: ActorRow): void {
    const { row: { corrected }, type } = this
    if (index.isOpaque && this.isComplete(statesFingerprint(type)) && !this.mayBeComputed(row)) this.outdate(index)
    const isDueToSchemas = this.isComplete(versionFingerprints(index, type.manifest)[0]!) &&
      !this.isComplete(statesFingerprint(type))
    this.reopen(
      this.versionsOf(index),
      isDueToSchemas ? { corrected: [...new Set([...corrected, ...index.fingerprints])] } : {}
    )
  }

  /** A computed state may differ by itself, and a pass corrects that. */
  private mayBeComputed({ state }: ActorRow): boolean {
    const { site: { epoch }, type } = this
    return isComputed(type, epoch.env.formats.of(type, state!))
  }

  /** Ends the queries of an index whose function has changed. Other partitions may keep the old one, so only a new fingerprint repairs it. */
  private outdate(index: Index): void {
    const { outdated } = this.row
    if (outdated.includes(index.fingerprint)) return
    this.warnOfDifference(index, false)
    this.change({ outdated: [...new Set([...outdated, ...index.fingerprints])] })
  }

  private warnOfDifference({ name }: Index, mayBeComputed: boolean): void {
    const { site: { epoch: { env: { tasks } } }, type } = this
    tasks.warn(`index ${type.name} ${name}`, `the index ${name} of ${type.name} ${outdatedText(mayBeComputed)}`)
  }

  /** Looks for a change that the fingerprint of an index should have shown, as when its `version` was not raised. */
  private checkSample(): Work {
    const { pass, site: { turns }, type } = this
    if (!this.isComplete(statesFingerprint(type))) return Effect.void
    return Effect.map(turns.withPermits(1)(pass.actors("", sampleSize)), ({ rows }) => {
      for (const row of rows) {
        for (
          const index of readable(() => row.state && this.differing(row, entriesOf(type, this.stateOf(row)))).flat()
        ) {
          if (this.mayBeComputed(row)) {
            this.warnOfDifference(index, true)
            this.reopen(this.versionsOf(index), { after: "" })
          } else this.outdate(index)
        }
      }
    })
  }

  /** Goes to the last actor. The stored position stays before the first obstacle. */
  private states(): Work {
    const { pass, site: { turns } } = this
    return Effect.gen({ self: this }, function*() {
      this.obstacle = this.jsonObstacle = undefined
      for (let { after } = this.row; after !== undefined;) {
        yield* pass.earlierSteps
        const { end, rows } = yield* pass.actors(after)
        if (rows.length > 0) yield* turns.withPermits(1)(this.page(rows))
        after = end
        const { obstacle = this.jsonObstacle, row: { hasOldStates, wanted } } = this
        const hasEntries = after === undefined && this.obstacle === undefined
        this.change({
          ...obstacle === undefined && { after },
          obstacle,
          hasOldStates: hasOldStates || pass.hasMetOldValues,
          complete: this.completing(hasEntries ? wanted.filter((one) => !isOfJson(one)) : [])
        })
      }
    })
  }

  /** Like `states`, for the JSON of collections. */
  private rows(): Work {
    const { site, site: { epoch }, type } = this
    const turns = rowTurns.getOrInsertComputed(site.turns, () => Semaphore.makeUnsafe(2))
    const pass = new Pass(site, type, (text) => this.rowsObstacle ??= text.slice(0, 500))
    return Effect.gen({ self: this }, function*() {
      this.rowsObstacle = undefined
      for (let after = this.row.rowsAfter; after !== undefined;) {
        yield* pass.earlierSteps
        const { end, rows } = yield* pass.actors(after)
        const counts = yield* turns.withPermits(1)(
          Effect.forEach(rows, (row) => pass.rows(row, false), { concurrency: 16 })
        )
        if (this.rowsObstacle !== undefined || counts.some((count) => count > 0)) this.reopenJson()
        after = end
        this.change({
          ...this.rowsObstacle === undefined && { rowsAfter: after },
          hasOldRows: keepsJson(epoch.env, type) && (this.row.hasOldRows || pass.hasMetOldValues)
        })
      }
    })
  }

  private reopenJson(): void {
    this.reopen(this.row.wanted.filter(isOfJson))
  }

  /** After a rollback a state may be unreadable. It has its entries in the complete indexes. */
  private derivedFor(row: ActorRow): Derived | undefined {
    const { pass, jsonPass, site: { epoch: { env } }, type } = this
    const [name, read] = [nameOf(type.name, row.id), () => ({ state: this.stateOf(row) })]
    const waiting = type.indexes.some(({ fingerprint }) => !this.isComplete(fingerprint))
      ? pass
      : keepsJson(env, type)
      ? jsonPass
      : undefined
    const found = waiting === undefined ? readable(read)[0] : waiting.attempt(name, read)
    return found && pass.attempt(name, () => derivedOf(env, type, row, found.state))
  }

  /** A build stores no migration, because that would end the way back. */
  private checkMoves({ id, state }: ActorRow): void {
    const { jsonPass, site: { epoch }, type } = this
    jsonPass.attempt(nameOf(type.name, id), () => {
      if (type.movedRows(state!, epoch.env.formats.of(type, state!), id).size === 0) return
      throw new Error("its migration moves rows that are not stored yet; run DurableActors.migrate")
    })
  }

  private page(rows: ReadonlyArray<ActorRow>): Work {
    const { pass, site: { epoch: { env } }, type } = this
    return Effect.gen({ self: this }, function*() {
      const stale: Array<readonly [id: string, Pass]> = []
      for (const row of rows) {
        if (!env.scheduler.hasTime()) yield* env.tasks.nextTurn
        const derived = row.state && this.derivedFor(row)
        if (derived === undefined) continue
        if (keepsJson(env, type)) this.checkMoves(row)
        if (isSameDerived(row, derived)) continue
        for (const index of this.differing(row, derived.entries)) this.correct(index, row)
        if (row.json !== derived.json) this.reopenJson()
        stale.push([row.id, isSameDerived(row, { ...derived, json: row.json }) ? this.jsonPass : pass])
      }
      const rewrite = ([id, one]: (typeof stale)[number]) => one.step(id, { edit: () => {}, rewrites: "derived" })
      yield* Effect.forEach(stale, rewrite, { concurrency: "unbounded" })
    })
  }
}
