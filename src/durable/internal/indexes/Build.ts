/**
 * Gives all actors of one type in one partition their entries and their JSON. Steps keep those of their own actors, so one
 * pass is enough. A row says what is complete. Before its first step, an owner takes from that row what it does not keep.
 */
import * as Effect from "effect/Effect"
import { interrupt } from "../../../actor/internal/fiber.js"
import * as Durations from "../../../time/Durations.js"
import { Pass, type Site, type Work } from "../deploys/Pass.js"
import { documentOf, keepsJson } from "../rows/json.js"
import { readable } from "../rows/listings.js"
import { type ActorRow, type BuildRow, buildRow } from "../rows/records.js"
import type { Row } from "../runtime/Epoch.js"
import { nameOf } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import {
  buildKey,
  completeSince,
  type Derived,
  derivedOf,
  entriesOf,
  fingerprintsOf,
  isOfJson,
  isSameDerived,
  outdatedText,
  statesFingerprint
} from "./derived.js"
import type { Index } from "./Index.js"

const maxRetryMillis = 60_000
/** An owner compares the entries of this many actors with its own functions. */
const sampleSize = 16

const blank: BuildRow = {
  wanted: [],
  complete: [],
  after: undefined,
  includesRows: false,
  corrected: [],
  outdated: [],
  obstacle: undefined
}

export class Build {
  private readonly pass: Pass
  private readonly jsonPass: Pass
  private row = blank
  /** The first obstacles of this pass. That of the JSON holds no index back. */
  private obstacle: string | undefined = undefined
  private jsonObstacle: string | undefined = undefined

  constructor(private readonly site: Site, private readonly type: ActorType) {
    this.pass = new Pass(site, type, (text) => this.obstacle ??= text.slice(0, 500))
    this.jsonPass = new Pass(site, type, (text) => this.jsonObstacle ??= text.slice(0, 500))
  }

  /** Call it before the first step of the epoch, or when the store has been upgraded. */
  start(): void {
    const { site: { epoch }, type } = this
    const value = epoch.inheritance.notes.get(buildKey(type.name))
    const wanted = fingerprintsOf(epoch.env, type)
    if (value === undefined && wanted.length === 0) return
    const stored = this.row = readable(() => value && buildRow.decode(value))[0] ?? blank
    if (stored.wanted.join() !== wanted.join()) {
      const includesRows = stored.includesRows || stored.wanted.find(isOfJson) !== wanted.find(isOfJson)
      const complete = stored.complete.filter(([fingerprint]) => wanted.includes(fingerprint))
      const corrected = stored.wanted.includes(statesFingerprint(type)) ? stored.corrected : []
      const outdated = stored.outdated.filter((fingerprint) => wanted.includes(fingerprint))
      epoch.step({
        writes: this.save({ wanted, complete, after: "", includesRows, corrected, outdated, obstacle: undefined })
      })
    }
    const fiber = epoch.run(this.run(), () => {})
    if (fiber !== undefined) epoch.onClose.add(() => interrupt(fiber))
  }

  private save(changes: Partial<BuildRow>): ReadonlyArray<Row> {
    const { name } = this.type
    const { after, complete, wanted } = this.row = { ...this.row, ...changes }
    const isComplete = complete.some(([fingerprint]) => isOfJson(fingerprint))
    const json = wanted.some(isOfJson)
      ? documentOf({ type: name, isComplete, schemas: wanted.find(isOfJson) })
      : undefined
    const value = wanted.length === 0 && after === undefined ? undefined : buildRow.encode({ ...this.row, json })
    return [{ table: "counters", key: buildKey(name), value }]
  }

  private run(): Effect.Effect<void> {
    const { site: { epoch, epoch: { env: { reads, tasks } } }, type: { name } } = this
    const work = Effect.gen(this, function*() {
      yield* this.checkSample()
      for (let delay = 1_000; this.row.after !== undefined; delay = Math.min(2 * delay, maxRetryMillis)) {
        yield* this.once()
        if (this.row.obstacle === undefined) break
        if (delay > 1_000) {
          tasks.warn(`build ${name}`, `the indexes or the JSON of ${name} wait for ${this.row.obstacle}`)
        }
        yield* Durations.sleep(delay)
      }
    })
    return Effect.catchAllCause(work, (cause) => {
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
    return completeSince(this.row, fingerprint) !== undefined
  }

  /** Returns the complete indexes in which an actor has another entry than it should. */
  private differing(row: ActorRow, entries: ActorRow["entries"]): ReadonlyArray<Index> {
    return this.type.indexes.filter(({ fingerprint, prefix }) => {
      const own = (all: ActorRow["entries"]) => all?.find((entry) => entry.startsWith(prefix))
      return own(row.entries) !== own(entries) && this.isComplete(fingerprint)
    })
  }

  /** Ends the queries of an index until the pass has. */
  private correct({ fingerprint }: Index): void {
    const complete = this.row.complete.filter(([other]) => other !== fingerprint)
    this.site.epoch.step({
      writes: this.save({ complete, corrected: [...new Set([...this.row.corrected, fingerprint])] })
    })
  }

  /**
   * The source of a function does not show what it calls, or takes from outside. The samples of other partitions may miss such
   * a change, so only a new fingerprint repairs it.
   */
  private checkSample(): Work {
    const { pass, site: { epoch, turns }, type } = this
    if (!this.isComplete(statesFingerprint(type))) return Effect.void
    return Effect.map(turns.withPermits(1)(pass.actors("", sampleSize)), ({ rows }) => {
      const differing = rows.flatMap((row) =>
        readable(() => row.state && this.differing(row, entriesOf(type, this.stateOf(row))))
      )
      for (const { fingerprint, name } of new Set(differing.flat())) {
        epoch.env.tasks.warn(`index ${type.name} ${name}`, `the index ${name} of ${type.name} ${outdatedText}`)
        epoch.step({ writes: this.save({ outdated: [...new Set([...this.row.outdated, fingerprint])] }) })
      }
    })
  }

  /** Returns the progress of a pass that continues `after` a key, or has ended. */
  private progress(after: string | undefined): Partial<BuildRow> {
    const { jsonObstacle, row: { complete, wanted }, site: { epoch } } = this
    const obstacle = this.obstacle ?? jsonObstacle
    if (after !== undefined || this.obstacle !== undefined) {
      return obstacle === undefined
        ? { after, obstacle }
        : { obstacle }
    }
    const since = new Map(complete)
    const done = wanted.filter((one) => since.has(one) || obstacle === undefined || !isOfJson(one))
    return {
      ...obstacle === undefined && { after, includesRows: false },
      obstacle,
      complete: done.map((fingerprint) => [fingerprint, since.get(fingerprint) ?? epoch.epoch])
    }
  }

  /** Goes to the last actor. The stored position stays before the first obstacle. */
  private once(): Work {
    const { pass, site: { epoch, turns } } = this
    return Effect.gen(this, function*() {
      this.obstacle = this.jsonObstacle = undefined
      yield* epoch.commit({})
      for (let { after } = this.row; after !== undefined;) {
        const { end, rows } = yield* pass.actors(after)
        if (rows.length > 0) yield* turns.withPermits(1)(this.page(rows))
        after = end
        yield* epoch.commit({ writes: this.save(this.progress(after)) })
      }
    })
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
    return Effect.gen(this, function*() {
      const stale: Array<readonly [id: string, Pass]> = []
      for (const row of rows) {
        if (!env.scheduler.hasTime()) yield* env.tasks.nextTurn
        const derived = row.state && this.derivedFor(row)
        if (derived === undefined) continue
        if (keepsJson(env, type)) this.checkMoves(row)
        if (isSameDerived(row, derived)) continue
        for (const index of this.differing(row, derived.entries)) this.correct(index)
        stale.push([row.id, isSameDerived(row, { ...derived, json: row.json }) ? this.jsonPass : pass])
      }
      const rewrite = ([id, one]: (typeof stale)[number]) => one.step(id, { edit: () => {}, rewrites: "derived" })
      yield* Effect.forEach(stale, rewrite, { concurrency: "unbounded", discard: true })
      if (this.row.includesRows) {
        yield* Effect.forEach(rows, (row) => this.jsonPass.rows(row, false), { concurrency: 16, discard: true })
      }
    })
  }
}
