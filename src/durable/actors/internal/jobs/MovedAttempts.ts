/**
 * The attempts that continue at this node although their partitions have moved. So a handover waits for no job, and loses no
 * work. Each attempt reports to the present owner of its job, which has `Leases`: regularly that it still runs, each call that
 * it wants to make, the elements of its Stream, and at last its outcome. The answers tell it of a cancellation. It runs until it
 * ends or reaches its own timeout, unless this node stops.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import type { Caller } from "../calls/Caller.js"
import { Refused } from "../errors.js"
import { lostAfterRounds } from "../hosts/Driver.js"
import type { SpentKeys } from "../keys/SpentKeys.js"
import type { Environment } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import { Misuse } from "../runtime/Holds.js"
import { type Attempt, noteFailure, type Outcome, type Remote } from "./Attempt.js"
import { isHopeless, nextDelay, NoMessage, Parked, Unreadable, withFailure } from "./attempts.js"
import type { Job } from "./Job.js"
import { storeNotes } from "./notes.js"
import { failureOf } from "./retrySchedule.js"

type Report = records.BodyOf<"Attempt">["report"]

/** An attempt ends after this multiple of `lostAfter` without an answer. The owner may have to be replaced in that time. */
const patience = 4

class MovedAttempt implements Remote {
  private readonly env: Environment
  readonly job: Job
  private fibers: Array<AnyFiber | undefined> = []
  /** Sends the latest batch of elements. */
  private forwarding: AnyFiber | undefined = undefined
  private status: "running" | "reporting" | "ended" = "running"
  private hasDeadline = false

  constructor(private readonly attempt: Attempt, private readonly services: MovedAttempts) {
    this.job = attempt.job
    this.env = attempt.job.epoch.env
  }

  start(): void {
    const { tasks } = this.env
    const renewals: Effect.Effect<void> = Effect.flatMap(
      Effect.andThen(this.pause, this.insist({ _tag: "Running" })),
      (isWanted) => isWanted ? renewals : Effect.void
    )
    this.fibers = [tasks.run(renewals, (exit) => exit._tag === "Success" && this.abandon())]
  }

  /** Interrupts it at this monotonic time, unless it has a deadline already. */
  limit(deadline: number): void {
    if (this.hasDeadline || deadline === Infinity || this.status !== "running") return
    const { tasks } = this.env
    this.hasDeadline = true
    const timer = tasks.run(Durations.sleep(Math.max(1, deadline - tasks.now())), (exit) => {
      if (exit._tag === "Failure") return
      // the next attempt need not wait for the lease to expire
      this.finish(Effect.succeed({ _tag: "Interrupted" }))
      this.attempt.cutOff()
    })
    this.fibers.push(timer)
  }

  private get pause(): Effect.Effect<void> {
    return Durations.sleep(this.env.settings.lostAfter / lostAfterRounds)
  }

  private ask(report: Report, deadline: number) {
    const { epoch: { epoch: lease, partition }, key } = this.job
    const body = records.body.encode({ _tag: "Attempt", key, lease, report })
    return this.services.caller.call({ partition, body, timeout: deadline - this.env.tasks.now() })
  }

  /** Repeats a report until it is answered, or the owner has been silent for too long. A node whose release is refused gives up. */
  private answerTo(report: Report): Effect.Effect<records.Outcome | undefined> {
    const { settings, tasks } = this.env
    const until = (deadline: number): Effect.Effect<records.Outcome | undefined> =>
      Effect.catch(this.ask(report, deadline), (error) => {
        if (error.reason === "Unsupported") return Effect.succeed(undefined)
        // the handlers of a batch may take any time. The renewals notice a silent owner
        if (report._tag === "Elements") return Effect.flatMap(this.pause, () => this.answerTo(report))
        return tasks.now() >= deadline ? Effect.succeed(undefined) : Effect.flatMap(this.pause, () => until(deadline))
      })
    return Effect.suspend(() => until(tasks.now() + patience * settings.lostAfter))
  }

  /** Returns true if the owner has accepted the report. */
  private insist(report: Report): Effect.Effect<boolean> {
    return Effect.map(this.answerTo(report), (answer) => answer?._tag === "Done")
  }

  readonly forward: Remote["forward"] = (batch, onEnd) => {
    if (this.status !== "running") return
    this.forwarding = this.env.tasks.run(this.answerTo(batch), (exit) => {
      if (exit._tag === "Failure" || this.status !== "running") return
      if (exit.value?._tag === "Done") onEnd()
      else if (exit.value?._tag === "Crashed") onEnd(exit.value.detail)
      else this.attempt.preempt()
    })
  }

  /** Only the owner knows whether the earlier sends of the actor have been handled. */
  readonly gate: Remote["gate"] = ({ callee: { key, partition }, deadline }, hasOwnKeys) => {
    const refuse = (detail: string) => Effect.fail(new Refused({ reason: "Unreachable", detail }))
    return Effect.flatMap(
      Effect.catch(
        this.ask({ _tag: "Calls", callee: { key, partition }, hasOwnKeys }, deadline),
        (error) => error instanceof Refused ? Effect.fail(error) : refuse("the new owner of the job has not answered")
      ),
      ({ _tag }) => _tag === "Done" ? Effect.void : refuse("the calling job has been cancelled, or runs elsewhere")
    )
  }

  onEnd(outcome: Outcome): void {
    if (this.status !== "running") return
    this.finish(
      outcome._tag === "Success"
        ? Effect.succeed({ _tag: "Succeeded", sends: outcome.value })
        : this.failure(outcome.cause)
    )
  }

  /** The Schedule needs the error itself, which cannot travel. So the delay is computed here. */
  private failure(cause: Cause.Cause<unknown>): Effect.Effect<Report> {
    const { attempt, job } = this
    const error = Cause.squash(cause)
    if (attempt.isPreempted || error instanceof Unreadable || error instanceof Parked || error instanceof Misuse) {
      return Effect.succeed({ _tag: "Interrupted" })
    }
    noteFailure(job, cause)
    return Effect.map(
      isHopeless(cause) ? Effect.succeed(undefined) : nextDelay(job, withFailure(job), cause),
      (delay): Report => ({ _tag: "Failed", ...failureOf(cause), delay, isDone: error instanceof NoMessage })
    )
  }

  private finish(last: Effect.Effect<Report>): void {
    const { attempt, services } = this
    this.stopFibers("reporting")
    const reporting = Effect.flatMap(last, (report) =>
      Effect.map(this.insist(report), (isAccepted) => {
        if (isAccepted && report._tag === "Succeeded") services.spentKeys.add(attempt.origin, 0)
      }))
    this.fibers = [this.env.tasks.run(reporting, () => this.end())]
  }

  /** Ends it without a report. */
  abandon(): void {
    this.end()
    if (!this.attempt.origin.isEnded) this.attempt.preempt()
  }

  /** The same, because no host is left to which it could report. */
  cutOff(): void {
    this.attempt.noteCutOff()
    this.abandon()
  }

  private stopFibers(status: MovedAttempt["status"]): void {
    this.status = status
    for (const fiber of [...this.fibers.splice(0), this.forwarding]) if (fiber !== undefined) interrupt(fiber)
  }

  private end(): void {
    if (this.status === "ended") return
    this.stopFibers("ended")
    this.services.delete(this)
  }
}

export class MovedAttempts {
  private readonly all = new Set<MovedAttempt>()
  private onIdle: (() => void) | undefined = undefined

  constructor(private readonly env: Environment, readonly caller: Caller, readonly spentKeys: SpentKeys) {}

  /** Stores the lease of an attempt, which then no longer ends with its epoch. Call it before the last commit of that. */
  add(attempt: Attempt, deadline: number): void {
    const { job } = attempt
    const moved = new MovedAttempt(attempt, this)
    job.lease = job.epoch.epoch
    job.fiber = job.attempt = undefined
    storeNotes(job)
    this.all.add(moved)
    moved.start()
    moved.limit(deadline)
    attempt.move(moved)
  }

  /** Gives the attempts that have moved before this node began to stop the deadline of that stop. */
  limit(deadline: number): void {
    for (const moved of this.all) moved.limit(deadline)
  }

  delete(moved: MovedAttempt): void {
    this.all.delete(moved)
    if (this.all.size === 0) this.onIdle?.()
  }

  /** If the other hosts have stopped too, nobody can commit an outcome, and the stop of this node need not wait for one. */
  tick(): number {
    const { driver } = this.env
    for (const moved of this.all) {
      if (!driver.hasSuccessor && driver.state.routes[moved.job.epoch.partition]!.owner === "") moved.cutOff()
    }
    return this.all.size > 0 ? 0 : Infinity
  }

  /** Waits until all have reported their ends. Only one fiber may do so. */
  readonly idle: Effect.Effect<void> = Microtask.callback((resume) => {
    if (this.all.size === 0) resume(Effect.void)
    else this.onIdle = () => resume(Effect.void)
  })
}
