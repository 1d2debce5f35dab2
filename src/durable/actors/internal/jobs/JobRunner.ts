/** Decides when each job of a node makes an attempt, and what follows from its outcome. */
import * as Cause from "effect/Cause"
import { constVoid } from "effect/Function"
import { interrupt } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import { briefOf, textOf } from "../errors.js"
import type { Host } from "../Feature.js"
import type { SpentKeys } from "../keys/SpentKeys.js"
import { Continuations } from "../partition/Continuations.js"
import type { Environment } from "../partition/Environment.js"
import type { Epoch } from "../partition/Epoch.js"
import { quarantined, type Suspects } from "../quarantine/Suspects.js"
import { heldFor, holdsOf, Misuse } from "../runtime/Holds.js"
import type { Runnable } from "../runtime/Scheduler.js"
import { expiryDetail } from "../step/UsedKeys.js"
import { Attempt, noteFailure, type Outcome } from "./Attempt.js"
import { isHopeless, nextDelay, NoMessage, Parked, Unreadable, withFailure } from "./attempts.js"
import { formerCalls } from "./callKeys.js"
import { Endings } from "./Endings.js"
import { fetchFormats } from "./formats.js"
import { awaitsVerdict, type Job, lookAgainMillis, noteObstacle, restOf, subjectOf, whileWaiting } from "./Job.js"
import { JobTable } from "./JobTable.js"
import { storeNotes } from "./notes.js"
import { type Failure, failureOf, streakAfter } from "./retrySchedule.js"
import { Shelf } from "./Shelf.js"

interface Services {
  readonly host: Host
  readonly suspects: Suspects
  readonly spentKeys: SpentKeys
}

/** A job that this node cannot read is looked at again after this time. */
const unreadableMillis = 5_000
/** A job whose Schemas the store has failed to deliver asks for them again after this time. */
const refetchMillis = 1_000

export class JobRunner extends JobTable implements Runnable {
  readonly group = ""
  readonly endings: Endings
  readonly shelf: Shelf
  /** The attempts whose handlers have not returned, also those whose jobs have gone. Each has a concurrency slot. */
  readonly attempts = new Set<Attempt>()
  private readonly delayed = new WeakSet<Epoch>()
  private readonly continuations: Continuations

  constructor(env: Environment, private readonly services: Services) {
    super(env, services.host.outbox, services.suspects)
    this.endings = new Endings(env, this, services.host.outbox)
    this.shelf = new Shelf(services.host)
    this.continuations = new Continuations(env, this.group)
  }

  /** Whether a delay of a job depends on the age of this epoch's partition. */
  hasDelays(epoch: Epoch): boolean {
    return this.delayed.has(epoch) && (this.epochs.get(epoch)?.size ?? 0) > 0
  }

  /** Call it when the row of a job is durable. */
  start(job: Job): void {
    if (job.failures === undefined || job.failures.delay === 0) return this.offer(job)
    this.offerAfter(job, restOf(job))
  }

  /** Like `start`, for a job that has run before. That of a `Task` goes to its shard, which knows when its turn is. */
  restart(job: Job): void {
    if (!this.shelf.offer(job)) this.start(job)
  }

  private offerAfter(job: Job, millis: number): void {
    this.delayed.add(job.epoch)
    job.isDelayed = true
    whileWaiting(job, Durations.sleep(millis), () => {
      job.isDelayed = false
      this.offer(job)
    })
  }

  /** Ends the delay before the next attempt. Returns false if the job has none. */
  hurry({ fiber, isDelayed }: Job): boolean {
    if (isDelayed === true && fiber !== undefined) interrupt(fiber)
    return isDelayed === true
  }

  /** Continues the jobs whose pause has ended. */
  resume(epoch: Epoch): void {
    for (const job of this.all(epoch)) {
      if (job.status !== "paused" || epoch.pauses.holdsJobsOf(job.actorKey)) continue
      job.status = "waiting"
      this.offer(job)
    }
  }

  private offer(job: Job): void {
    if (job.status !== "waiting") return
    job.status = "queued"
    job.queuedAt = this.env.tasks.now()
    const { slot } = job
    if (slot !== undefined) return slot.acquire("new", () => this.begin(job, () => slot.release()))
    this.places.offer(job)
    this.env.scheduler.add(this)
  }

  get isReady(): boolean {
    return this.places.hasNext
  }

  turn(): void {
    const job = this.places.take()
    this.begin(job, () => {
      this.places.release(job)
      this.env.scheduler.add(this)
    })
  }

  /** Starts a job that has got its concurrency slot, as soon as nothing else holds it back. */
  private begin(job: Job, freeSlot: () => void): void {
    const { suspects } = this
    job.suspect = suspects.find(job.epoch, () => `job ${job.row.key}`, job.isEarly)
    job.status = "waiting"
    const release = (): void => {
      job.epoch.onClose.delete(release)
      freeSlot()
    }
    // a job keeps its concurrency slot while it waits for its Schemas or for the quarantine
    const begin = (): void => {
      const { epoch, suspect } = job
      if (job.status !== "waiting" || epoch.status !== "serving") return release()
      // an attempt that begins during a handover must be able to have all its time at this node
      if (epoch.handover !== undefined && this.env.driver.isStopping) return release()
      if (this.env.shutdown.holdsWork) {
        job.status = "paused"
        suspects.putBack(suspect)
        return release()
      }
      if (epoch.pauses.holdsJobsOf(job.actorKey)) {
        job.status = "paused"
        suspects.clear(suspect)
        return release()
      }
      if (awaitsVerdict(job)) {
        suspects.putBack(suspect)
        release()
        return this.offerAfter(job, lookAgainMillis)
      }
      const fetch = fetchFormats(job)
      if (fetch !== undefined) {
        return whileWaiting(job, fetch, (exit) => {
          if (exit._tag === "Success") return begin()
          release()
          this.env.reads.report(exit.cause)
          this.offerAfter(job, refetchMillis)
        }, release)
      }
      if (this.stopsForCalls(job)) return release()
      const verdict = suspect === undefined ? "run" : suspects.admit(suspect, "job", subjectOf(job), begin)
      if (verdict === "wait") return void epoch.onClose.add(release)
      epoch.onClose.delete(release)
      if (verdict === "run") {
        const isHeld = this.env.controls?.holdAttempt(epoch, job.row.key, () => this.attempt(job, constVoid))
        return isHeld === true ? release() : this.attempt(job, release)
      }
      release()
      this.endings.giveUp(job, quarantined)
    }
    this.env.tasks.guard(begin, job.epoch)
  }

  /** Returns true if the job must make no attempt, because its earlier calls might not be recognized. */
  private stopsForCalls(job: Job): boolean {
    const isLate = job.ownKeys?.isEnforced === true && this.env.time.now() > job.ownKeys.trustedUntil
    const reason = formerCalls(job.formats) ??
      (isLate ? `its retry was stopped, because ${expiryDetail(job.row.job.tag, true)}` : undefined)
    if (reason === undefined) return false
    this.suspects.clear(job.suspect)
    this.endings.leaveToOperator(job, reason)
    return true
  }

  private awaitRelease(job: Job, reason: string): void {
    this.env.tasks.warn(`job ${job.className}`, `${subjectOf(job)} waits: ${reason}`)
    noteObstacle(job, reason)
    if (!this.shelf.offer(job)) this.offerAfter(job, unreadableMillis)
  }

  /** The attempt has made a refused call. Its job waits for a change of the hosts. */
  private hold({ job, since }: Attempt, misuse: Misuse): void {
    const holds = holdsOf(this.env)
    const cause = heldFor(misuse)
    this.env.tasks.warn(
      `held ${job.className}`,
      `${subjectOf(job)} is held until a release corrects it`,
      Cause.die(misuse)
    )
    if (holds === undefined) return this.awaitRelease(job, misuse.message)
    noteObstacle(job, cause, holds.isOutdated(since) ? "former hosts" : holds.hosts)
    if (this.shelf.offer(job)) return
    const kind = `the job ${job.row.job.tag} of ${job.row.type}`
    whileWaiting(job, holds.holdJob(kind, job.row.key, cause, since), () => this.offer(job))
  }

  /** Runs one attempt. `release` frees its concurrency slot. */
  attempt(job: Job, release: () => void): void {
    const attempt: Attempt = new Attempt(job, this.services, (outcome) => this.settle(attempt, outcome, release))
    job.status = "running"
    job.attempt = attempt
    if (job.suspect !== undefined) job.suspect.preempt = () => void (job.status === "running" && attempt.preempt())
    this.attempts.add(attempt)
    attempt.start(this.continuations.gate)
    if (attempt.fiber !== undefined) job.fiber = attempt.fiber
  }

  private settle(attempt: Attempt, outcome: Outcome, release: () => void): void {
    const { job, origin, remote } = attempt
    job.attempt = undefined
    attempt.afterHandler(() => this.attempts.delete(attempt))
    if (remote !== undefined) {
      attempt.afterHandler(release)
      return remote.onEnd(outcome)
    }
    if (job.status !== "running" || outcome._tag === "Failure") attempt.afterHandler(release)
    if (job.status !== "running") return
    job.status = "waiting"
    job.fiber = undefined
    const error = outcome._tag === "Failure" ? Cause.squash(outcome.cause) : undefined
    const isBlocked = error instanceof Unreadable || (error instanceof Parked && error.obstacle !== undefined)
    if (!isBlocked) job.obstacle = undefined
    if (outcome._tag === "Success") {
      return this.endings.end(job, {
        sends: outcome.value,
        release,
        onCommitted: () => this.services.spentKeys.add(origin, 0)
      })
    }
    if (attempt.isPreempted) return this.offer(job)
    const { cause } = outcome
    if (error instanceof Parked) return this.park(job, error)
    job.lastError = briefOf(cause)
    if (error instanceof Unreadable && error.isLost) return this.endings.giveUp(job, error.message)
    this.suspects.clear(job.suspect)
    if (error instanceof Unreadable) return this.awaitRelease(job, error.message)
    if (error instanceof Misuse && job.slot === undefined) return this.hold(attempt, error)
    noteFailure(job, cause)
    if (isHopeless(cause)) return this.endings.giveUp(job, textOf(cause), error instanceof NoMessage)
    whileWaiting(
      job,
      nextDelay(job, withFailure(job), cause),
      (exit) => this.retry(job, failureOf(cause), exit._tag === "Success" ? exit.value : undefined)
    )
  }

  private park(job: Job, { obstacle, until }: Parked): void {
    // each host may park it while it starts or stops. If that cleared the suspicion, the losses would never add up
    this.suspects.putBack(job.suspect)
    if (obstacle !== undefined) noteObstacle(job, obstacle)
    if (obstacle === undefined || !this.shelf.offer(job)) whileWaiting(job, until, () => this.offer(job))
  }

  /** Counts a failed attempt. The next one follows after `delay`. Without a delay the job is given up. */
  retry(job: Job, failure: Failure, delay: number | undefined): void {
    const { text } = failure
    if (delay === undefined) return this.endings.giveUp(job, text)
    job.failures = { ...withFailure(job), delay }
    job.lastError = briefOf(text)
    job.streak = streakAfter(job.streak, failure)
    job.epoch.storeClock(1_000)
    storeNotes(job)
    if (!this.shelf.offer(job)) this.offerAfter(job, delay)
  }
}
