/**
 * What a run tells operators of the application's code: lines of the log, metrics, and the trouble of its job. Only new work is
 * logged and counted, so a replay adds nothing.
 *
 * A line has the text of its error and no Cause, because the tools for tests take a logged defect for a crash. These defects are
 * results, which a workflow or its caller may handle.
 */
import * as Cause from "effect/Cause"
import type { Diagnosis } from "../../../actors/internal/jobs/Job.js"
import { failedTimes, stuckFailures } from "../../../actors/internal/jobs/troubles.js"
import type { Environment } from "../../../actors/internal/partition/Environment.js"
import type { Wait } from "../../../actors/internal/runtime/Waits.js"
import type { Origin } from "../../../actors/internal/step/Origin.js"
import { clockPrefix, describeKey, keyPrefixOf, quote, retryPrefix, workflowIn } from "../execution/data.js"
import { type AnyExit, describeExit, detailOfCause, detailOfExit, hasDefects, isSuccess } from "../exits.js"
import { type ActivityOutcome, metricsOf, type WorkflowMetrics } from "../metrics.js"
import { subjectOf } from "../transitions.js"
import type { Questions } from "./Questions.js"
import type { Setup } from "./Setup.js"

/** An activity that has begun. */
export interface Begun {
  readonly name: string
  readonly origin: Origin
  /** The monotonic time of its start. */
  readonly since: number
  /** True if an interruption has ended its retries. */
  isGivenUp: boolean
}

/** What the reports need of their run. */
interface Reported {
  readonly isEnding: boolean
  readonly isAbandoned: boolean
  readonly questions: Questions
  readonly retries: { readonly streaks: ReadonlyArray<Streak> }
  readonly setup: Setup
}

/** Failures of one activity, with no success between them. `since` is monotonic. */
export interface Streak {
  readonly name: string
  readonly count: number
  readonly error: string
  readonly since: number
}

/** Effect makes activities of its own for short sleeps, and for the Schedule of `Activity.retry`. */
const isOfEffect = (name: string): boolean => name.startsWith(clockPrefix) || name.startsWith(retryPrefix)

const activityOf = (name: string): string => `the activity ${quote(name)}`

const reasonOf = ({ count, error, name }: Streak): string => `${activityOf(name)} ${failedTimes(count)}: ${error}`

export class Reports {
  /** The idempotency key, if it is known. */
  key: string | undefined = undefined
  /** The last activity, if it has failed without a result. */
  failed: string | undefined = undefined
  /** The node that hears of the run. It is undefined if no operator does, as in the check of a deploy. */
  readonly env: Environment | undefined
  private readonly metrics: WorkflowMetrics | undefined
  private readonly workflow: string
  /** The activities that the body may be repeating, by their names. */
  private readonly streaks = new Map<string, Streak>()
  private readonly waits = new Map<Begun, Wait>()
  /** When the body has last got a result. */
  private steppedAt: number

  constructor(private readonly run: Reported) {
    const { actorId, engine, isDry, origin } = run.setup
    this.steppedAt = run.setup.now()
    this.workflow = workflowIn(actorId)
    this.env = isDry === true ? undefined : engine.ground.mode.forOperators(origin)?.epoch.env
    this.metrics = this.env && metricsOf(this.env, this.workflow)
  }

  private get subject(): string {
    return subjectOf(this.run.setup.actorId, this.key)
  }

  private log(text: string): void {
    if (!this.run.isAbandoned) this.env?.tasks.log(text)
  }

  /** An outage fails the same activity in all executions, so they share one limit. */
  private warnOf(name: string, attempt: number, verb: string, detail: string): void {
    const text = `attempt ${attempt} of ${activityOf(name)} of ${this.subject} has ${verb}: ${detail}`
    this.env?.tasks.warn(`activity ${this.workflow} ${this.metrics?.labelOf(name)} ${verb}`, text)
  }

  // ---- Activities that run

  onBegin(running: Begun & { readonly nested: number; readonly concurrent: number }): void {
    const { env } = this
    if (env === undefined || isOfEffect(running.name)) return
    // its own fiber waits for the engine, as for its turn at a rate limit. An inner activity is logged by itself
    const isWaiting = () => running.nested > running.concurrent
    this.waits.set(running, env.waits.begin("job", () => `${activityOf(running.name)} of ${this.subject}`, isWaiting))
    env.ticker.rouse()
  }

  /** `exit` is what its code has given, and `stored` the text of its result if it has one. */
  onEnd(running: Begun, attempt: number, exit: AnyExit | undefined, stored: string | undefined): void {
    const [{ isGivenUp, name, since }, wait] = [running, this.waits.get(running)]
    if (!this.waits.delete(running)) return
    this.env?.waits.end(wait)
    const cause = exit?._tag === "Failure" && !Cause.hasInterruptsOnly(exit.cause) ? exit.cause : undefined
    const outcome: ActivityOutcome = isGivenUp || (stored ?? cause) === undefined
      ? "interrupted"
      : stored !== undefined && isSuccess(stored)
      ? "success"
      : (stored === undefined ? Cause.hasDies(cause!) : hasDefects(stored))
      ? "defect"
      : "failure"
    this.metrics?.onActivity(name, outcome, this.run.setup.now() - since)
    if (outcome !== "interrupted") this.failed = stored === undefined ? name.slice(0, 200) : undefined
    // the failure of one without a result ends the run, which reports it
    if (stored === undefined || outcome === "success" || outcome === "interrupted") return
    this.warnOf(name, attempt, outcome === "defect" ? "died" : "failed", detailOfExit(stored))
  }

  onRetry(name: string, count: number, error: unknown): void {
    this.metrics?.onRetry(name)
    this.warnOf(name, count, "failed, and is retried", detailOfCause(Cause.fail(error)))
  }

  onGivenUp(name: string, count: number): void {
    const why = this.run.setup.link.history.interruption === undefined ? "has a failed branch" : "was interrupted"
    this.log(
      `${this.subject} ${why}, so ${activityOf(name)} is not retried after it ${failedTimes(count)}. ` +
        "That step is not compensated. Check whether a failed attempt has had its effect"
    )
  }

  // ---- What the body does, also in a replay

  onProgress(): void {
    this.steppedAt = this.run.setup.now()
  }

  onResult(name: string, attempt: number, exit: string): void {
    if (this.env === undefined || isOfEffect(name)) return
    if (isSuccess(exit)) return void this.streaks.delete(name)
    const { count = 0, since = this.run.setup.now() } = this.streaks.get(name) ?? {}
    this.streaks.set(name, { name, count: Math.max(attempt, count + 1), error: describeExit(exit), since })
  }

  /** A body that asks for something new has handled its failures. `name` is that of an activity, a deferred or a child. */
  onStep(name: string): void {
    if (this.streaks.size > 0 && !isOfEffect(name) && !this.streaks.has(name)) this.streaks.clear()
  }

  // ---- The end

  /** Each defect is logged, because somebody may have to repair each of these executions. */
  onFailure(cause: Cause.Cause<unknown>): void {
    if (this.env === undefined || Cause.hasInterruptsOnly(cause)) return
    if (Cause.hasDies(cause)) {
      this.log(`${this.subject} has died of a defect, so its compensations run: ${detailOfCause(cause)}`)
    } else this.env.tasks.warn(`failure ${this.workflow}`, `${this.subject} has failed: ${detailOfCause(cause)}`)
  }

  onItemLeft(key: string): void {
    this.log(
      `${this.subject} ends while a worker still has the item for ${describeKey(key)}. ` +
        "That step may have its effect, and is not compensated"
    )
  }

  onEnding(): void {
    this.streaks.clear()
  }

  onSuspended(failure: string): void {
    const { actorId, link } = this.run.setup
    const text = `${this.subject} is suspended until it is resumed: ${detailOfExit(failure)}`
    this.env?.tasks.warn(`suspended ${actorId} ${link.run}`, text)
  }

  onFailedFinalizer(what: "compensation" | "finalizer", cause: Cause.Cause<unknown>): void {
    this.log(`a ${what} of ${this.subject} has failed: ${detailOfCause(cause)}`)
  }

  // ---- Troubles

  get failing(): Streak | undefined {
    return [...this.streaks.values(), ...this.run.retries.streaks].find(({ count }) => count >= stuckFailures)
  }

  /** Says which activity keeps failing. */
  get trouble(): string | undefined {
    const { failing } = this
    return failing && reasonOf(failing)
  }

  readonly diagnose = (): Diagnosis | undefined => {
    const { failing, key, run: { isEnding }, waits } = this
    const [oldest] = [...waits].filter(([, wait]) => wait.isIntended?.() !== true)
    const place = keyPrefixOf(key) + (isEnding ? "in a compensation, " : "")
    if (failing !== undefined) return { reason: place + reasonOf(failing), since: failing.since, isSlow: false }
    if (oldest !== undefined) {
      return { reason: `${place}${activityOf(oldest[0].name)} has not ended`, since: oldest[0].since, isSlow: true }
    }
    const { run: { questions }, steppedAt: since } = this
    return questions.isEmpty && waits.size === 0
      ? { reason: `${place}code outside of an activity has not ended`, since, isSlow: true }
      : undefined
  }
}
