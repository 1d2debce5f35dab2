/**
 * Replaces the rows that deleted actors have left before Synod 0.7.0 with their `Remains`. It goes through a partition once. The row
 * `~swept` of `counters` has its position, so the next owner continues there.
 *
 * Synod 0.7.0 and 0.8.0 stored the name of a tripwire with the position. A host of 0.6.0 or earlier, which left such rows again,
 * deleted the row `#host/since-7/name` of `members`. So such a position counts only if that row is still there.
 */
import * as Effect from "effect/Effect"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import type { Epoch } from "../partition/Epoch.js"
import { pageRows, Pass, type Site, type Work } from "../passes/Pass.js"
import { actorRow, sweepRow } from "../rows/records.js"
import { actorKey, endOf, part, sweepTripwirePrefix } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Draft } from "../step/Draft.js"
import { readable } from "../stores/listings.js"
import { afterAllKeys } from "../stores/types.js"
import { hasOnlyNumbers } from "./Remains.js"

export const sweepKey = "~swept"

const retryMillis = 600_000
/** A node reads at most ten pages a second. */
const pauseMillis = 100

export class Sweep {
  private readonly epoch: Epoch
  /** The last key that is done. */
  private position = ""
  /** The monotonic time before which a sweep that has failed does not continue. */
  private restsUntil = -Infinity
  private fiber: AnyFiber | undefined = undefined

  /** `edit` makes a step write the row of its actor again. */
  constructor(private readonly site: Site, private readonly edit: (draft: Draft) => void) {
    this.epoch = site.epoch
    const value = this.epoch.inheritance.notes.get(sweepKey)
    if (value === undefined) return
    const { position, tripwire } = sweepRow.decode(value)
    if (tripwire === "" || this.epoch.env.membership.notes.has(sweepTripwirePrefix + tripwire)) this.position = position
  }

  heartbeat(): void {
    const { epoch, epoch: { env: { membership, reads, tasks } } } = this
    if (epoch.status !== "serving" || this.fiber !== undefined || membership.isFresh) return
    if (this.position === afterAllKeys || tasks.now() < this.restsUntil) return

    this.fiber = epoch.fork(this.run(), (exit) => {
      this.fiber = undefined
      if (this.position !== afterAllKeys) this.restsUntil = tasks.now() + retryMillis
      if (exit._tag === "Failure" && epoch.isOpen) reads.report(exit.cause)
    })
  }

  private run(): Work {
    const types = [...this.epoch.env.types.values()].map(({ type }) => type)
    types.sort((a, b) => actorKey(a.name, "") < actorKey(b.name, "") ? -1 : 1)
    return Effect.gen({ self: this }, function*() {
      for (const type of types) {
        while (this.position < endOf(part(type.name))) {
          const isDone = yield* this.site.turns.withPermits(1)(this.page(type))
          if (!isDone) return
        }
      }
      yield* this.save(afterAllKeys)
    })
  }

  /** Returns false if an actor has not taken its step. The next run then begins with the same page. */
  private page(type: ActorType): Work<boolean> {
    const { edit, epoch: { env: { reads, tasks }, partition }, site } = this
    const warn = (problem: string) => tasks.warn("sweep", `the cleanup of deleted actors waits: ${problem}`)
    const pass = new Pass(site, type, warn)
    const { after, before } = pass.range
    const range = { after: this.position > after ? this.position : after, before }
    return Effect.gen({ self: this }, function*() {
      const [page] = yield* reads.patient.scan([{ table: "actors", partition, limit: pageRows, ...range }])
      const { hasMore, rows } = page!
      const ids = rows.filter(([key]) => key.startsWith(actorKey(type.name, "")))
        .flatMap(([, value]) => readable(() => actorRow.decode(value)))
        .filter(hasOnlyNumbers)
        .map(({ id }) => id)

      const steps = yield* Effect.forEach(ids, (id) => pass.step(id, { edit }), { concurrency: pageRows })
      for (const id of ids) this.release(actorKey(type.name, id))
      if (steps.includes(false)) return false

      if (hasMore) yield* this.save(rows.at(-1)![0])
      else this.position = before
      if (rows.length > 0) yield* Durations.sleep(pauseMillis)
      return true
    })
  }

  /** An actor that only the sweep has loaded must not displace those that work. */
  private release(key: string): void {
    const { host } = this.site
    const actor = host.partitions.get(this.epoch.partition)?.actors.get(key)
    if (actor !== undefined && !actor.isAwake && actor.canSleep) host.stop(actor)
  }

  private save(position: string): Effect.Effect<void> {
    this.position = position
    const value = sweepRow.encode({ tripwire: "", position })
    return this.epoch.commit({ writes: [{ table: "counters", key: sweepKey, value }] })
  }
}
