/** One running attempt of a job: its fiber, its timeout, and the context from which its calls get their keys. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { type Gate, surrounded } from "../../../../fibers/Surroundings.js"
import { briefOf, type Refused, textOf } from "../errors.js"
import type { Host } from "../Feature.js"
import type { SpentKeys } from "../keys/SpentKeys.js"
import type { Send } from "../partition/Epoch.js"
import type { Suspects } from "../quarantine/Suspects.js"
import { jobNotePrefix } from "../rows/jobNotes.js"
import type { Work } from "../rows/records.js"
import type { Callee } from "../step/Callee.js"
import type { Gated } from "../step/gate.js"
import { jobRecordOf } from "../step/journal.js"
import { Origin, type RunningJob } from "../step/Origin.js"
import { isAbandoned, runWithin, TimedOut } from "../step/timeouts.js"
import { attempt, Parked } from "./attempts.js"
import { gateAtOwner, mayHaveCalledByPosition } from "./callKeys.js"
import { Elements, type Forward } from "./Elements.js"
import { type Diagnosis, type Job, labelOf, subjectOf } from "./Job.js"

export type Outcome = Exit.Exit<ReadonlyArray<Send>, unknown>

/** Stands in for the owner of a job whose partition has moved. */
export interface Remote {
  readonly gate: (
    call: Pick<Gated, "callee" | "deadline">,
    hasOwnKeys: boolean
  ) => Effect.Effect<void, Refused>
  readonly forward: Forward
  onEnd(outcome: Outcome): void
}

export class Attempt implements RunningJob {
  readonly origin: Origin
  fiber: AnyFiber | undefined = undefined
  /** True if the runtime has interrupted it for a reason that is not its fault. It then does not count as failed. */
  isPreempted = false
  /** Set when its partition moves without it. */
  remote: Remote | undefined = undefined
  /** The monotonic time of its start. */
  readonly since: number
  /** Why and since when nobody waits for its outcome. Its handler keeps its concurrency slot until it returns. */
  disowned: { readonly reason: string; readonly at: number } | undefined = undefined
  /** Called when the handover of its partition begins. A handler that can stop at a safe point sets it. */
  onHandover: (() => void) | undefined = undefined
  /** A handler that knows what fails or takes long inside it sets this. */
  diagnose?: () => Diagnosis | undefined
  readonly mayHaveCalledByPosition: boolean
  /** Set if its handler has returned a Stream. */
  private elements: Elements | undefined = undefined

  constructor(
    readonly job: Job,
    readonly services: { readonly host: Host; readonly suspects: Suspects; readonly spentKeys: SpentKeys },
    private readonly onEnd: (outcome: Outcome) => void
  ) {
    this.since = job.epoch.env.tasks.now()
    this.mayHaveCalledByPosition = mayHaveCalledByPosition(job)
    this.origin = new Origin(job.epoch, job.actorKey, () => ({ name: job.row.key }), undefined, this)
  }

  work(): Work {
    return { partition: this.job.epoch.partition, job: jobNotePrefix + this.job.row.key }
  }

  gate(callee: Callee, deadline: number): Effect.Effect<void, Refused> {
    const call = { callee, deadline }
    const { hasOwnKeys } = this.origin
    // the partition may move while the call waits
    return Effect.suspend(() =>
      this.remote?.gate(call, hasOwnKeys) ??
        Effect.catch(
          gateAtOwner(this.job, call, this.origin),
          (error) => this.remote?.gate(call, hasOwnKeys) ?? Effect.fail(error)
        )
    )
  }

  /** `gate` makes the fibers of all jobs share the node's time with its actors. */
  start(gate: Gate | undefined): void {
    const { job, job: { epoch, options, row }, origin } = this
    const { env, env: { journal, settings, ticker, waits } } = epoch
    const describe = () => subjectOf(job)
    const isFlowing = () => env.tasks.now() - (this.elements?.emittedAt ?? -Infinity) < settings.warnAfter
    // a job in a pool may run for any time, and reports itself what it waits for
    const wait = job.slot === undefined ? waits.begin("job", describe, isFlowing) : undefined
    const timeout = {
      millis: clampedMillis(options?.timeout ?? settings.jobTimeout),
      option: options?.timeout === undefined ? "jobTimeout" : "timeout",
      describe
    }
    job.firstStartedAt ??= wait?.since ?? this.since
    ticker.rouse()
    journal?.add(jobRecordOf(env, row, "started"))
    const handler = Effect.ensuring(
      surrounded(origin.attempt(attempt(job, origin, () => this.openElements())), { gate }),
      Effect.sync(() => waits.end(wait))
    )
    this.fiber = runWithin(epoch, handler, timeout, (exit) => {
      waits.end(wait)
      this.end(exit)
    })
  }

  private openElements(): Elements {
    this.elements = new Elements(this.services.host, this.job, () => this.job.attempt === this)
    if (this.remote !== undefined) this.elements.move(this.remote.forward)
    return this.elements
  }

  /** Its partition moves without it. */
  move(remote: Remote): void {
    this.remote = remote
    this.elements?.move(remote.forward)
  }

  disown(reason: string): void {
    this.disowned ??= { reason, at: this.job.epoch.env.tasks.now() }
  }

  preempt(): void {
    this.disown("was interrupted")
    this.isPreempted = true
    if (this.fiber !== undefined) interrupt(this.fiber)
  }

  /** Interrupts it, because the time of a handover is over. */
  cutOff(): void {
    this.noteCutOff()
    if (!this.origin.isEnded) this.preempt()
  }

  noteCutOff(): void {
    const { epoch, slot } = this.job
    if (this.origin.isEnded || this.isPreempted) return
    epoch.env.shutdown.noteInterrupted(slot === undefined ? "job" : "workflow execution")
  }

  private end(exit: Outcome): void {
    const { job: { epoch: { env }, row, status }, origin } = this
    origin.isEnded = true
    origin.isCutOff = isAbandoned(exit)
    if (origin.isCutOff) this.disown("has timed out")
    const isLate = exit._tag === "Failure" && Cause.squash(exit.cause) instanceof TimedOut
    this.isPreempted ||= isLate && this.elements?.wasPaused === true
    const isCut = exit._tag === "Failure" && (this.isPreempted || Cause.squash(exit.cause) instanceof Parked)
    env.journal?.add(
      (status !== "running" && this.remote === undefined) || isCut
        ? jobRecordOf(env, row, "interrupted")
        : exit._tag === "Success"
        ? jobRecordOf(env, row, "succeeded", { sends: exit.value })
        : { ...jobRecordOf(env, row, "failed", { detail: briefOf(exit.cause) }), cause: exit.cause }
    )
    this.onEnd(exit)
  }

  /** Calls a function when the handler has returned. One that was abandoned at its timeout may still use the other system. */
  afterHandler(f: () => void): void {
    if (this.origin.isCutOff) this.fiber!.addObserver(f)
    else f()
  }
}

/** Logs and counts a failed attempt. */
export const noteFailure = (job: Job, cause: Cause.Cause<unknown>): void => {
  const { counters, tasks } = job.epoch.env
  const number = (job.failures?.count ?? 0) + 1
  const { title = labelOf(job) } = job
  counters.jobFailures++
  if (Cause.hasDies(cause)) tasks.crashed(job.actorKey, `${title} has crashed`, cause)
  tasks.warn(`job ${job.className}`, `attempt ${number} of ${subjectOf(job)} has failed: ${textOf(cause)}`)
}
