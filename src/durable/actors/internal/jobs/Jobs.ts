/** Jobs: work that a step starts, and that runs outside of the actor's mailbox until it has succeeded or is given up. */
import type { Tagged } from "../../../../actor/internal/types.js"
import { tagOf } from "../../../../network/codec/tree/Schemas.js"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import type { Caller } from "../calls/Caller.js"
import { briefOf } from "../errors.js"
import type { Feature, Host, Partition, RequestHandlers, Self, Trouble } from "../Feature.js"
import type { Keys } from "../keys/Keys.js"
import type { Epoch, Row } from "../partition/Epoch.js"
import type { Quarantine } from "../quarantine/Quarantine.js"
import { tripper } from "../rows/format4Tripwires.js"
import { jobMarkOf } from "../rows/origins.js"
import * as records from "../rows/records.js"
import { part } from "../rows/rowKeys.js"
import type { Intents } from "../rows/transactions.js"
import { type Draft, rowIdOf, type StepPart } from "../step/Draft.js"
import type { Input } from "../step/Input.js"
import { assertName, encodeMessage, storedTrace } from "../step/messages.js"
import type { Restored, RestoredPart } from "../step/prepared.js"
import type { Result } from "../step/Result.js"
import type { Subject } from "../step/Subject.js"
import { timeIn } from "../step/UsedKeys.js"
import { readable } from "../stores/listings.js"
import { assertKnown } from "../stores/options.js"
import { formerCalls, newJobKey } from "./callKeys.js"
import { ElementItem } from "./Intake.js"
import { chargeOf, type Job, nameIn, rowKeyOf } from "./Job.js"
import { type Addition, JobChanges } from "./JobChanges.js"
import { JobRunner } from "./JobRunner.js"
import { Leases } from "./Leases.js"
import { MovedAttempts } from "./MovedAttempts.js"
import { blankNote, noteRow, notesOf } from "./notes.js"
import { type Earlier, markOf, removalOfMark } from "./Shelf.js"
import { troublesOf } from "./troubles.js"

/** A job of an earlier release is compared in the present format, so that a deploy alone does not make it another job. */
const isSameJob = ({ epoch: { env: { formats } }, type }: Subject, earlier: records.Value, job: records.Value) => {
  const isSame = ({ bytes, tag }: records.Value) => tag === job.tag && Buffer.compare(bytes, job.bytes) === 0
  return isSame(earlier) ||
    (formats.has(type, earlier) && readable(() => type.convert(earlier, formats.of(type, earlier))).some(isSame))
}

/** Tells whether the result of the job with this escaped name has not been handled yet. */
type HasWaitingResult = (draft: Draft, name: string) => boolean

/** What one step does to the jobs of its actor. */
export class JobsPart implements StepPart {
  readonly hasEffects = true
  /** The escaped names of the earlier jobs that end with this step. */
  cancelledNames: Array<string> = []
  /** Those among them that the handler has cancelled, and not only replaced. */
  readonly withdrawnNames: Array<string> = []
  /** The new jobs by their escaped names, or else by a number. Those that count against the limits of the step have `bytes`. */
  private readonly additions = new Map<string | number, Addition & { readonly bytes: number | undefined }>()
  private unnamed = 0
  /** The writes to the marks of the jobs that are rows of a shard. */
  private readonly marks: Array<Row> = []
  /** Set in the stage `write`. */
  private changes: JobChanges | undefined = undefined

  constructor(
    private readonly draft: Draft,
    private readonly runner: JobRunner,
    private readonly hasWaitingResult: HasWaitingResult
  ) {}

  private get added(): ReadonlyArray<Addition> {
    return [...this.additions.values()]
  }

  run(job: Tagged, options: { readonly name?: string | undefined } = {}): void {
    const { draft, draft: { actor: { epoch, id, type } } } = this
    if (type.declared.jobs?.some((Class) => tagOf(Class) === job._tag) !== true) {
      throw new TypeError(`${type.name} has no job ${job._tag}; add its class to \`jobs\``)
    }
    // `jobs.forEach(self.run)` passes an index
    const { name } = typeof options === "object" ? options : { name: undefined }
    if (typeof options === "object") assertKnown("self.run", options, ["name"])
    const key = newJobKey(epoch)
    const row = { type: type.name, id, key, job: encodeMessage(epoch, type, job), ...storedTrace(draft) }
    if (name !== undefined) this.replace(name)
    this.add({ key: rowKeyOf(epoch.epoch, row, name === undefined ? undefined : part(name)), row })
  }

  private add(addition: Addition): void {
    const { footprint } = this.draft
    const { key, row: { job } } = addition
    const name = nameIn(key)
    const isTakenBack = this.draft.input.source === "wake" && name !== undefined && this.hasEarlier(name, job)
    const bytes = isTakenBack ? undefined : overheadBytes + key.length + job.bytes.length
    this.additions.set(name ?? this.unnamed++, { ...addition, bytes })
    if (bytes === undefined) return

    footprint.bytes += bytes
    footprint.jobs++
    footprint.check()
  }

  private takeBack(name: string): void {
    const { footprint } = this.draft
    const bytes = this.additions.get(name)?.bytes
    this.additions.delete(name)
    if (bytes === undefined) return

    footprint.bytes -= bytes
    footprint.jobs--
  }

  /** Returns what a shard must store of a job that its step cancels, in order to `resume` it. */
  shelve(job: Job): Earlier {
    this.marks.push(markOf(job))
    return this.runner.shelf.pack(job)
  }

  /** Like `run`, for a job that has been shelved. */
  resume(job: records.Value, name: string, earlier: Earlier): void {
    const { epoch, id, type } = this.draft.actor
    const row = { type: type.name, id, key: earlier.job, job, ...earlier.trace && { trace: earlier.trace } }
    const note = this.runner.shelf.unpack(epoch, earlier)
    this.replace(name)
    this.add({ key: rowKeyOf(epoch.epoch, row, part(name)), row, earlier, note })
  }

  /** Ends a job that has been shelved. */
  abandon(earlier: Earlier): void {
    this.marks.push(removalOfMark(earlier))
  }

  cancel(name: string): void {
    this.replace(name)
    this.withdrawnNames.push(part(name))
  }

  private replace(name: string): void {
    assertName("the name of a job", name)
    this.cancelledNames.push(part(name))
    this.takeBack(part(name))
  }

  /**
   * Takes back each `run` whose name has an equal job, or a result that waits. Call it after `onWake`. Otherwise each wake would
   * begin the work again with new keys, and so would the wake that the result itself causes.
   */
  keepEarlier(): void {
    for (const [name, { row }] of this.additions) {
      if (typeof name !== "string" || !this.hasEarlier(name, row.job)) continue
      this.takeBack(name)
      this.cancelledNames = this.cancelledNames.filter((other) => other !== name)
    }
  }

  private hasEarlier(name: string, job: records.Value): boolean {
    const { draft, draft: { actor }, runner } = this
    if (this.withdrawnNames.includes(name)) return false
    const earlier = runner.named(actor.key, name)?.row.job
    if (earlier !== undefined) return isSameJob(actor, earlier, job)
    // a new job would delete the dead letter that an upgrade has left to an operator, and repeat its calls
    const formats = runner.letters.get(actor.epoch)?.named(actor.key, name)?.formats
    return formerCalls(formats) !== undefined || this.hasWaitingResult(draft, name)
  }

  withdraws(kind: string, mark: string): boolean {
    return kind === "job" && this.cancelledNames.some((name) => jobMarkOf(name) === mark)
  }

  removals(): ReadonlyArray<Row> {
    return new JobChanges(this.runner, this.draft.actor, this.added, this.cancelledNames).removals
  }

  /** The names are looked up only now, because a job may have ended while the handler ran. */
  write(): void {
    const { added, cancelledNames, draft, runner } = this
    const rows = [...this.marks]
    for (const { key, note, row } of added) {
      rows.push({ table: "jobs", key, value: records.jobRow.encode(row) })
      if (note !== undefined) rows.push(noteRow(row.key, note))
      draft.charge(chargeOf(draft.actor.key, row))
    }
    const changes = this.changes = new JobChanges(runner, draft.actor, added, cancelledNames)
    const { removals } = changes
    // one step can shelve a job and resume it, so the last write of a row counts
    const all = removals.length === 0
      ? rows
      : new Map([...removals, ...rows].map((row) => [rowIdOf(row), row])).values()
    for (const row of all) draft.rows.push(row)
    for (const job of changes.cancelled) draft.recording?.cancelJob(job.key)
  }

  intents(): Pick<Intents, "cancelledJobs"> {
    return { cancelledJobs: this.cancelledNames }
  }

  apply(): void {
    this.changes!.apply()
  }

  committed(): void {
    this.changes!.committed()
  }
}

export class Jobs implements Feature {
  readonly runner: JobRunner
  readonly moved: MovedAttempts
  private readonly leases: Leases
  private readonly env: Host["env"]

  readonly requests: RequestHandlers = {
    Attempt: ({ epoch }, delivery, body) => this.leases.onReport(epoch, delivery, body)
  }

  constructor(
    host: Host,
    { suspects }: Quarantine,
    { spentKeys }: Keys,
    caller: Caller,
    private readonly hasWaitingResult: HasWaitingResult
  ) {
    const { env } = host
    this.env = env
    this.runner = new JobRunner(env, { host, suspects, spentKeys })
    this.moved = new MovedAttempts(env, caller, spentKeys)
    this.leases = new Leases(host, this.runner)
  }

  open(partition: Partition): void {
    for (const job of this.runner.inherit(partition)) {
      if (job.lease !== undefined) this.leases.watch(job)
      else if (job.lastError !== undefined) this.runner.restart(job)
      else this.runner.start(job)
    }
  }

  tick(): number {
    return this.moved.tick()
  }

  onAttempt(_: Subject, item: Input, result: Result): void {
    if (item instanceof ElementItem && result._tag === "Succeeded") item.intake.onHandled()
  }

  /** True if the dead letter with this key no longer counts, although its row has just been read. */
  isVoid(epoch: Epoch, key: string): boolean {
    const letters = this.runner.letters.get(epoch)!
    const { actorKey, name } = letters.get(key) ?? {}
    // a stored dead letter may stand beside a later job of the same name
    return letters.isVoided(key) || (name !== undefined && this.runner.named(actorKey!, name) !== undefined)
  }

  /** Returns why the retry of a dead letter needs `force`, if it does. */
  obstaclesToRetry(epoch: Epoch, key: string, { message }: records.DeadLetterRow): ReadonlyArray<string> {
    const letters = this.runner.letters.get(epoch)!
    const cancellation = letters.mayBeCancelled(key)
      ? `the actor may have cancelled or replaced the job ${message.tag} at ${tripper}, which kept no ` +
        "record of that. Discard it, or retry it with force if the actor still needs it"
      : undefined
    return [cancellation, formerCalls(letters.get(key)?.formats)].filter((one) => one !== undefined)
  }

  /**
   * Call it when any dead letter is removed, with the job that it becomes again, if so. Returns the further writes of that step,
   * and what must follow its commit. The job has its name and its keys again, and all its attempts.
   */
  revive(
    epoch: Epoch,
    key: string,
    row: records.JobRow | undefined,
    { cause, isForced }: { readonly cause: string; readonly isForced: boolean }
  ) {
    const { runner } = this
    const letters = runner.letters.get(epoch)!
    const letter = letters.get(key)
    if (letter !== undefined) letters.delete(letter)
    if (row === undefined) return { writes: letter === undefined ? [] : [noteRow(letter.jobKey, undefined)] }
    const trustedUntil = timeIn(key)
    const note = {
      ...blankNote,
      lastError: briefOf(cause),
      ownKeys: trustedUntil === undefined ? letter?.ownKeys : { trustedUntil, isEnforced: !isForced }
    }
    const job = runner.insert(epoch, [rowKeyOf(epoch.epoch, row, letter?.name), row], note)
    const stored: Row = { table: "jobs", key: job.key, value: records.jobRow.encode(row) }
    return { writes: [stored, ...notesOf(job)], start: () => runner.restart(job) }
  }

  needsAge(epoch: Epoch): boolean {
    return this.runner.hasDelays(epoch)
  }

  /**
   * A partition stays for the attempts that could not continue without it. A host that stops first waits for a heartbeat of the
   * others, because they may be stopping at the same moment, and nobody would then commit the outcomes.
   */
  delaysHandover(epoch: Epoch): boolean {
    const { settings, shutdown, tasks } = epoch.env
    const jobs = this.runner.all(epoch)
    if (!epoch.env.driver.hasSuccessor) return jobs.some(({ status }) => status === "running")
    const isInDoubt = shutdown.hasBegun && tasks.now() - epoch.handover!.since < settings.lostAfter / 4
    return isInDoubt && jobs.some(({ attempt }) => attempt !== undefined)
  }

  onHandover(epoch: Epoch): void {
    for (const attempt of this.runner.attempts) if (attempt.job.epoch === epoch) attempt.onHandover?.()
  }

  /** While a shutdown holds new work back, the attempts that can stop at a safe point do so. */
  onShutdown(partitions: Iterable<Partition>): void {
    const { env: { shutdown }, moved, runner } = this
    moved.limit(shutdown.finalDeadline)
    for (const { epoch } of partitions) {
      if (!shutdown.holdsWork) runner.resume(epoch)
      else if (runner.suspects.hasAny(epoch)) runner.all(epoch).forEach((job) => runner.suspects.excuse(job.suspect))
    }
    if (shutdown.holdsWork) { for (const attempt of runner.attempts) attempt.onHandover?.() }
  }

  /** The running attempts that still have time continue. The end of the epoch interrupts the others. */
  drain({ epoch }: Partition): void {
    const { shutdown, tasks } = epoch.env
    const deadline = Math.max(epoch.handover!.deadline, shutdown.finalDeadline)
    const canMove = epoch.env.driver.hasSuccessor
    for (const attempt of this.runner.attempts) {
      const { job } = attempt
      if (job.epoch !== epoch || job.attempt !== attempt || job.status === "removed") continue
      if (canMove && deadline > tasks.now()) this.moved.add(attempt, deadline)
      else attempt.noteCutOff()
    }
  }

  troubles({ epoch }: Partition): Iterable<Trouble> {
    return troublesOf(this.runner, epoch)
  }

  self(_: Subject, current: () => Draft): Partial<Self> {
    return {
      run: (job: Tagged, options?: { readonly name?: string | undefined }) => current().part(this).run(job, options),
      cancelJob: (name) => current().part(this).cancel(name)
    }
  }

  /** While the actor was locked, a job that the step cancels may have ended, or an operator may have retried its dead letter. */
  restore({ actor, rows, step: { intents: { cancelledJobs } } }: Restored): RestoredPart | undefined {
    const added = rows.flatMap(({ key, table, value }) =>
      table === "jobs" && value !== undefined ? [{ key, row: records.jobRow.decode(value) }] : []
    )
    if (added.length + cancelledJobs.length === 0) return undefined
    const changes = new JobChanges(this.runner, actor, added, cancelledJobs)
    const written = new Set(rows.map(rowIdOf))
    for (const row of changes.removals) if (!written.has(rowIdOf(row))) rows.push(row)
    return changes
  }

  newPart(draft: Draft): JobsPart {
    return new JobsPart(draft, this.runner, this.hasWaitingResult)
  }
}
