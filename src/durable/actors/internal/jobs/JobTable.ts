/** The jobs that a node has in memory, by their partitions and by their names. It starts none: `JobRunner` does. */
import { interrupt } from "../../../../actor/internal/fiber.js"
import type { Partition } from "../Feature.js"
import type { Environment } from "../partition/Environment.js"
import type { Epoch, Row } from "../partition/Epoch.js"
import type { Suspects } from "../quarantine/Suspects.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import type { BacklogSource, Waiting } from "../runtime/backlog.js"
import { isTaskType } from "../schemas/taskNames.js"
import type { Outbox } from "../step/Outbox.js"
import { migrateFailures } from "./format4Failures.js"
import { chargeOf, type Job, nameIn } from "./Job.js"
import { JobLetters } from "./JobLetters.js"
import { inheritedNotes, inheritPositions, noteRow, removalOf } from "./notes.js"
import { classOf, Places } from "./Places.js"
import { Pool, Slot } from "./Pool.js"

/** Returns the name of a job together with its actor, if it has one. */
const fullNameOf = ({ actorKey, key }: Job): string | undefined => {
  const name = nameIn(key)
  return name === undefined ? undefined : `${actorKey}/${name}`
}

export class JobTable implements BacklogSource {
  size = 0
  readonly letters = new WeakMap<Epoch, JobLetters>()
  readonly places: Places<Job>
  /** By the keys of their rows. */
  protected readonly epochs = new Map<Epoch, Map<string, Job>>()
  private readonly names = new Map<string, Job>()
  /** By the names of their types. */
  private readonly pools = new Map<string, Pool>()

  constructor(protected readonly env: Environment, private readonly outbox: Outbox, readonly suspects: Suspects) {
    this.places = new Places(env)
  }

  /** The age of the oldest job, in seconds. A run that has given its slot back only waits, and does not count. */
  get age(): number {
    const now = this.env.tasks.now()
    const counts = ({ slot, status }: Job) => status !== "running" || slot?.isHeld !== false
    const oldest = Array.from(this.epochs.values(), (jobs) => jobs.values().find(counts)?.since ?? now)
    return (now - Math.min(now, ...oldest)) / 1_000
  }

  get hasBacklog(): boolean {
    return this.places.hasBacklog || [...this.pools.values()].some((pool) => pool.hasBacklog)
  }

  /** Only the runs of workflows have a pool. Their activities and compensations wait for its slots. */
  *backlog(): Iterable<Waiting> {
    for (const [{ env, partition, pauses }, jobs] of this.epochs) {
      for (const { actorKey, className, queuedAt, row, slot, status } of jobs.values()) {
        const since = slot !== undefined ? slot.waitingSince : status === "queued" ? queuedAt : undefined
        if (since === undefined) continue
        const isPaused = pauses.holdsJobsOf(actorKey)
        const isIntended = isPaused || (slot === undefined && this.places.isAtLimit(className))
        const wait = { count: 1, since, isIntended, partition }
        if (slot !== undefined) yield { kind: "workflow", name: slot.group, ...wait }
        else if (isTaskType(env, row.type)) yield { kind: "task", name: row.type, ...wait }
        else yield { kind: "job", name: className, ...wait }
      }
    }
  }

  /** `name` is escaped. */
  named(actorKey: string, name: string): Job | undefined {
    return this.names.get(`${actorKey}/${name}`)
  }

  all(epoch: Epoch): ReadonlyArray<Job> {
    return [...this.epochs.get(epoch)?.values() ?? []]
  }

  get(epoch: Epoch, key: string): Job | undefined {
    return this.epochs.get(epoch)?.get(key)
  }

  /** Takes over what earlier epochs have left, and returns the jobs. When the epoch closes, they are interrupted. */
  inherit({ epoch, locks }: Partition): ReadonlyArray<Job> {
    const notes = inheritedNotes(epoch)
    const letters = new JobLetters(epoch, locks)
    this.letters.set(epoch, letters)
    epoch.onClose.add(() => this.close(epoch))
    for (const [key, value] of epoch.inheritance.jobs.splice(0)) {
      let row: records.JobRow
      try {
        row = records.jobRow.decode(value)
      } catch (error) {
        epoch.setAside("jobs", [key, value], error)
        continue
      }
      this.insert(epoch, [key, row], notes.get(row.key), epoch.inheritance.isUnclean)
      notes.delete(row.key)
    }
    for (const [jobKey, { formats, letter, ownKeys }] of notes) {
      // a stored note may have outlasted its job
      if (letter === undefined) epoch.step({ writes: [noteRow(jobKey, undefined)] })
      else letters.inherit({ ...letter, formats, ownKeys, jobKey })
    }
    const jobs = this.all(epoch)
    migrateFailures(epoch, jobs)
    inheritPositions(epoch, jobs)
    return jobs
  }

  private close(epoch: Epoch): void {
    const all = this.all(epoch)
    for (const { attempt } of all) attempt?.disown("was interrupted when its partition moved")
    const stops = all.map((job) => this.remove(job))
    for (const job of new Map(all.map((job) => [job.line + job.className, job])).values()) this.dequeue(job)
    for (const stop of stops) stop()
    this.epochs.delete(epoch)
  }

  /** Adds a job whose row has been submitted. `note` is what is stored beside that. */
  insert(epoch: Epoch, [key, row]: readonly [string, records.JobRow], note?: records.JobNote, isEarly = false): Job {
    const owner = actorKey(row.type, row.id)
    const isContinued = note !== undefined && isTaskType(this.env, row.type)
    const job: Job = {
      epoch,
      key,
      row,
      actorKey: owner,
      isContinued,
      // retries that hang must not keep the first attempts of their shard from a place
      line: isContinued && note.failures !== undefined ? `${owner}/retries` : owner,
      className: classOf(row.type, row.job.tag),
      options: this.env.types.get(row.type)?.type.declared.jobOptions?.[row.job.tag],
      failures: note?.failures,
      lastError: note?.lastError,
      streak: note?.streak,
      formats: note?.formats ?? [],
      ownKeys: note?.ownKeys,
      lease: note?.lease,
      notedAt: note && 0,
      status: "waiting",
      fiber: undefined,
      since: this.env.tasks.now(),
      isEarly,
      slot: this.slotOf(row),
      suspect: this.suspects.find(epoch, () => `job ${row.key}`, false)
    }
    const name = fullNameOf(job)
    if (name !== undefined) this.names.set(name, job)
    this.epochs.getOrInsertComputed(epoch, () => new Map()).set(key, job)
    this.count(job, 1)
    return job
  }

  private slotOf({ id, type }: records.JobRow): Slot | undefined {
    const { scheduler, tasks, types } = this.env
    const options = types.get(type)?.pool
    return options &&
      new Slot(
        this.pools.getOrInsertComputed(type, () => new Pool(options.size, scheduler, tasks.now)),
        options.groupOf(id)
      )
  }

  /** Stores a job in another format. An attempt that runs continues. */
  replace(job: Job, message: records.Value): void {
    if (job.status === "removed") return
    const { epoch, key } = job
    this.count(job, -1)
    job.row = { ...job.row, job: message }
    this.count(job, 1)
    epoch.step({ writes: [{ table: "jobs", key, value: records.jobRow.encode(job.row) }], mayGrow: true })
  }

  private count({ actorKey, epoch, row }: Job, change: 1 | -1): void {
    this.size += change
    this.outbox.hold(epoch, actorKey, chargeOf(actorKey, row), change)
  }

  readonly removalOf: (job: Job) => ReadonlyArray<Row> = removalOf

  /** Forgets a job, so that its result is ignored. Returns a function that interrupts it. */
  remove(job: Job): () => void {
    if (job.status === "removed") return () => {}
    const name = fullNameOf(job)
    if (job.status === "queued") job.slot?.release()
    job.status = "removed"
    if (name !== undefined && this.names.get(name) === job) this.names.delete(name)
    this.epochs.get(job.epoch)!.delete(job.key)
    this.count(job, -1)
    return () => {
      this.suspects.clear(job.suspect)
      job.attempt?.disown("was cancelled")
      if (job.fiber !== undefined) interrupt(job.fiber)
    }
  }

  /** Like `remove`, for a job that a step cancels. Call the result when the step is durable. */
  cancel(job: Job): () => void {
    const wasQueued = job.status === "queued"
    const stop = this.remove(job)
    if (wasQueued) this.dequeue(job)
    job.epoch.onClose.add(stop)
    return () => {
      job.epoch.onClose.delete(stop)
      stop()
    }
  }

  private dequeue(job: Job): void {
    this.places.retain(job, ({ status }) => status === "queued")
  }
}
