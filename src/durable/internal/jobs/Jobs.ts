/**
 * The jobs of a node. A job is a row from the commit of its step until it has succeeded or become a dead letter. Its
 * result is sent to its actor in the commit that deletes the row.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { type AnyFiber, interrupt } from "../../../actor/internal/fiber.js"
import { Ring } from "../../../actor/internal/Ring.js"
import type { Tagged } from "../../../actor/internal/types.js"
import { tagOf } from "../../../edition/Schemas.js"
import { weightOf } from "../../../protocols/durable-actors/Types.js"
import * as Durations from "../../../time/Durations.js"
import { textOf } from "../errors.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import { done, type Epoch, type Row, type Send, sizeOf } from "../runtime/Epoch.js"
import { allRows } from "../runtime/Reads.js"
import { callKeys, CurrentOrigin, type Site } from "../runtime/Site.js"

interface Job {
  readonly epoch: Epoch
  readonly key: string
  readonly actor: string
  readonly row: records.JobRow
  attempts: number
  fiber: AnyFiber | undefined
}

const delayAfter = (attempts: number): number => Math.min(60_000, 100 * 2 ** attempts)

const weightOfJob = ({ row }: Job): number => weightOf(row.job.bytes.length + row.id.length)

export class Jobs {
  private readonly all = new Set<Job>()
  private readonly counts = new Map<string, number>()
  private readonly ready = new Ring<Job>()
  private bytes = 0
  private running = 0
  private isStarting = false

  constructor(private readonly site: Site) {}

  get size(): number {
    return this.all.size
  }

  countOf(actorKey: string): number {
    return this.counts.get(actorKey) ?? 0
  }

  /** Returns a refusal if the jobs and the sends of this node have reached a multiple of their limit. */
  shortage(multiple: number): string | undefined {
    const { driver, settings: { maxOutboxBytes }, store } = this.site
    const bytes = driver.state.owned.reduce((sum, owned) => sum + (owned?.backlogBytes ?? 0), this.bytes)
    return bytes < multiple * maxOutboxBytes
      ? undefined
      : `${store.node} has more than ${maxOutboxBytes} bytes of unfinished sends and jobs (maxOutboxBytes)`
  }

  /** Starts the jobs that earlier epochs have left. */
  load(epoch: Epoch): void {
    this.site.reads.insist(epoch, allRows(this.site.store, "jobs", epoch.partition), (rows) => {
      for (const [key, value] of rows) {
        if (key.startsWith(`${epoch.epoch}/`)) continue
        try {
          this.site.tasks.guard(this.add(epoch, key, records.jobRow.decode(value)))
        } catch (error) {
          epoch.setAside("jobs", key, value, error)
        }
      }
    })
  }

  /** Counts a job, and returns a function that starts it. Call that when its row is durable. */
  add(epoch: Epoch, key: string, row: records.JobRow): () => void {
    const job: Job = { epoch, key, actor: actorKey(row.type, row.id), row, attempts: 0, fiber: undefined }
    this.all.add(job)
    this.bytes += weightOfJob(job)
    this.counts.set(job.actor, this.countOf(job.actor) + 1)
    return () => this.offer(job)
  }

  private remove(job: Job): void {
    if (!this.all.delete(job)) return
    this.bytes -= weightOfJob(job)
    const count = this.countOf(job.actor) - 1
    if (count === 0) this.counts.delete(job.actor)
    else this.counts.set(job.actor, count)
  }

  /** Whether a handler of a job runs in this epoch. */
  isBusy(epoch: Epoch): boolean {
    return [...this.all].some((job) => job.epoch === epoch && job.fiber !== undefined && job.attempts === 0)
  }

  /** Interrupts the jobs of an epoch. The next owner runs them again. */
  close(epoch: Epoch): void {
    for (const job of this.all) {
      if (job.epoch !== epoch) continue
      this.remove(job)
      if (job.fiber !== undefined) interrupt(job.fiber)
    }
  }

  private offer(job: Job): void {
    this.ready.push(job)
    this.startAll()
  }

  private startAll(): void {
    if (this.isStarting) return
    this.isStarting = true
    while (this.running < this.site.settings.maxRunningJobs && this.ready.length > 0) {
      const job = this.ready.shift()!
      if (this.all.has(job) && !job.epoch.isDraining) this.start(job)
    }
    this.isStarting = false
  }

  private start(job: Job): void {
    const { epoch, key, row } = job
    const { settings, tasks } = this.site
    const removal: Row = { table: "jobs", key, value: undefined }
    let isDone = false
    this.running++
    const fiber = tasks.run(this.attempt(job), (exit) => {
      isDone = true
      job.fiber = undefined
      this.running--
      if (!this.all.has(job)) return this.startAll()
      if (exit._tag === "Success") {
        this.remove(job)
        epoch.step([removal], exit.value)
        return this.startAll()
      }
      const cause = textOf(Cause.squash(exit.cause))
      if (Cause.isDie(exit.cause)) tasks.crashed(job.actor, `the job ${row.job.tag} has crashed`, exit.cause)
      if (++job.attempts < settings.maxJobAttempts) {
        tasks.warn(`job ${row.type} ${row.job.tag}`, `the job ${row.job.tag} of ${row.type} is tried again: ${cause}`)
        job.fiber = tasks.run(Durations.sleep(delayAfter(job.attempts)), () => this.offer(job))
      } else {
        this.remove(job)
        epoch.step([
          removal,
          epoch.deadLetter({ type: row.type, id: row.id, message: row.job, isJob: true, origin: row.key, cause })
        ], [])
      }
      this.startAll()
    })
    if (!isDone) job.fiber = fiber
  }

  private attempt({ actor, epoch, row }: Job): Effect.Effect<ReadonlyArray<Send>, unknown> {
    const { formats, settings, types } = this.site
    return Effect.gen(function*() {
      const { code, type } = types.get(row.type) ?? (yield* Effect.fail(`this node has no actor ${row.type}`))
      const job = type.read("message", row.job, yield* formats.fetch(type, row.job)) as Tagged // it is a message class
      const handler = code?.jobs[job._tag] ?? (yield* Effect.fail(`${row.type} has no job ${job._tag}`))
      const result = yield* Effect.scoped(handler(job, { id: row.id, key: row.key })).pipe(
        Effect.provideService(CurrentOrigin, { keyFor: callKeys(row.key), gate: epoch.gateOf(actor, true) })
      )
      // a job whose type is `void` may return anything, but a message of another actor is refused below
      if (typeof result !== "object" || result === null) return []
      if (!type.has("message", result._tag) && tagOf(result.constructor ?? {}) === undefined) return []
      const sends = [epoch.sendOf(actor, row.type, row.id, type.write("message", result._tag, result))]
      const isLarge = sizeOf([], sends, done()) > settings.maxStepBytes / 2
      return isLarge ? yield* Effect.fail(`its result is larger than half of maxStepBytes`) : sends
    })
  }
}
