/**
 * Gives all actors of one type in one partition their entries and their JSON. Steps keep those of their own actors, so one
 * pass is enough. A row says what is complete. Before its first step, an owner takes from that row what it does not keep.
 */
import * as Effect from "effect/Effect"
import { interrupt } from "../../../actor/internal/fiber.js"
import * as Durations from "../../../time/Durations.js"
import { Pass, type Site, type Work } from "../deploys/Pass.js"
import { documentOf } from "../rows/json.js"
import { readable } from "../rows/listings.js"
import { type ActorRow, type BuildRow, buildRow } from "../rows/records.js"
import type { Row } from "../runtime/Epoch.js"
import { nameOf } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import { buildKey, derivedOf, entriesOf, fingerprintsOf, isOfJson, isSameDerived } from "./derived.js"

const maxRetryMillis = 60_000
/** An owner compares the entries of this many actors with its own functions. */
const sampleSize = 16

const blank: BuildRow = { wanted: [], complete: [], after: undefined, includesRows: false, obstacle: undefined }

export class Build {
  private readonly pass: Pass
  private row = blank
  private obstacle: string | undefined = undefined

  constructor(private readonly site: Site, private readonly type: ActorType) {
    this.pass = new Pass(site, type, (text) => this.obstacle ??= text.slice(0, 500))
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
      epoch.step({ writes: this.save({ wanted, complete, after: "", includesRows, obstacle: undefined }) })
    }
    const fiber = epoch.run(this.run(), () => {})
    if (fiber !== undefined) epoch.onClose.add(() => interrupt(fiber))
  }

  private save(changes: Partial<BuildRow>): ReadonlyArray<Row> {
    const { name } = this.type
    const { after, complete, wanted } = this.row = { ...this.row, ...changes }
    const isComplete = complete.some(([fingerprint]) => isOfJson(fingerprint))
    const json = wanted.some(isOfJson) ? documentOf({ type: name, isComplete }) : undefined
    const value = wanted.length === 0 && after === undefined ? undefined : buildRow.encode({ ...this.row, json })
    return [{ table: "counters", key: buildKey(name), value }]
  }

  private run(): Effect.Effect<void> {
    const { site: { epoch, epoch: { env: { reads, tasks } } }, type: { name } } = this
    const work = Effect.gen(this, function*() {
      yield* this.checkSample()
      for (let delay = 1_000; this.row.after !== undefined; delay = Math.min(2 * delay, maxRetryMillis)) {
        yield* this.once()
        if (this.obstacle === undefined) break
        if (delay > 1_000) tasks.warn(`build ${name}`, `the indexes or the JSON of ${name} wait for ${this.obstacle}`)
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

  /** The source of a function does not show what it calls, or takes from outside. */
  private checkSample(): Work {
    const { pass, row: { complete }, site: { epoch }, type } = this
    const trusted = type.indexes.filter((index) => complete.some(([fingerprint]) => fingerprint === index.fingerprint))
    if (trusted.length === 0) return Effect.void
    return Effect.map(this.site.turns.withPermits(1)(pass.actors("", sampleSize)), ({ rows }) => {
      const pairs = rows.flatMap((row) =>
        readable(() => row.state && [row.entries, entriesOf(type, this.stateOf(row))])
      )
      for (const { fingerprint, name, prefix } of trusted) {
        const own = (entries: ActorRow["entries"]) => entries?.find((entry) => entry.startsWith(prefix))
        if (pairs.every(([stored, computed]) => own(stored) === own(computed))) continue
        epoch.env.tasks.warn(
          `index ${type.name} ${name}`,
          `the index ${name} of ${type.name} gives other values than those in the store. It is built again where ` +
            "that was noticed. Give it a new `version` to build all of it"
        )
        const left = this.row.complete.filter(([other]) => other !== fingerprint)
        epoch.step({ writes: this.save({ complete: left, after: "" }) })
      }
    })
  }

  /** Goes to the last actor. The stored position stays before the first obstacle. */
  private once(): Work {
    const { pass, site: { epoch, turns } } = this
    return Effect.gen(this, function*() {
      this.obstacle = undefined
      yield* epoch.commit({})
      for (let { after } = this.row; after !== undefined;) {
        const { end, rows } = yield* pass.actors(after)
        if (rows.length > 0) yield* turns.withPermits(1)(this.page(rows))
        after = end
        const { obstacle, row: { complete, wanted } } = this
        const since = new Map(complete)
        const changes = obstacle !== undefined ? { obstacle } : after !== undefined ? { after, obstacle } : {
          ...blank,
          wanted,
          complete: wanted.map((fingerprint) => [fingerprint, since.get(fingerprint) ?? epoch.epoch] as const)
        }
        yield* epoch.commit(
          obstacle !== undefined && obstacle === this.row.obstacle ? {} : { writes: this.save(changes) }
        )
      }
    })
  }

  private page(rows: ReadonlyArray<ActorRow>): Work {
    const { pass, site: { epoch: { env } }, type } = this
    return Effect.gen(this, function*() {
      const stale: Array<ActorRow> = []
      for (const row of rows) {
        if (!env.scheduler.hasTime()) yield* env.tasks.nextTurn
        const derived = row.state &&
          pass.attempt(nameOf(type.name, row.id), () => derivedOf(env, type, row, this.stateOf(row)))
        if (derived !== undefined && !isSameDerived(row, derived)) stale.push(row)
      }
      const rewrite = ({ id }: ActorRow) => pass.step(id, { edit: () => {}, rewrites: "derived" })
      yield* Effect.forEach(stale, rewrite, { concurrency: "unbounded", discard: true })
      if (this.row.includesRows) {
        yield* Effect.forEach(rows, (row) => pass.rows(row, false), { concurrency: 16, discard: true })
      }
    })
  }
}
