/** Jobs, with their names, cancellation, retries and limits. The model lists the jobs that each actor has started. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../../src/actor/Actor.js"
import type { JobContext } from "../../../../../src/durable/actors/DurableActor.js"
import type { Process } from "../../../../../src/lab/testing/internal/Process.js"
import type { Finding } from "../../Finding.js"
import type { Disturbance } from "../Disturbance.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, describe, type Host, type Plan, type Step } from "../Plan.js"
import type { Replay } from "../Replay.js"
import { Ballast, carry, overflow } from "./outbox.js"

const fields = { plan: Schema.Int, cause: Schema.Int }

class Work extends Actor.Message("Work", fields) {}
/** A job with options of its own. When it is given up, its actor gets the message that a success would return. */
class GuardedWork extends Actor.Message("GuardedWork", fields) {}

/** Both `maxJobAttempts` and the Schedule of a guarded job allow this many attempts. */
export const maxAttempts = 3
const guardedTimeoutMillis = 300

const moves: ReadonlyArray<Disturbance> = ["crash", "handover", "deploy", "rollback"]

export interface Job {
  /** The plan of the message that it returns. */
  readonly result: Plan
  readonly name: string | undefined
  readonly isGuarded: boolean
  readonly millis: number
  /** How many of its attempts fail. */
  readonly failures: number
  /** Those of them that hang until the timeout of a guarded job. By default the second does. */
  readonly hangs?: ReadonlyArray<number>
  /** Each attempt makes one more of these calls. It begins with the new one, and repeats the others concurrently. */
  readonly calls: ReadonlyArray<Plan>
  /** A `large` result can never be stored. A `busy` job makes its call at its end, and must need only one attempt. */
  readonly kind?: "large" | "busy"
  readonly attempts: Array<Attempt>
}

interface Attempt {
  readonly cause: number
  readonly key: string
  readonly process: Process
  /** The number of the last step that had begun before it. */
  readonly after: number
  /** When its work has ended or was interrupted. */
  stoppedAt: number
  end: { readonly at: number; readonly outcome: "success" | "failure" } | undefined
}

interface Entry {
  readonly job: Job
  readonly startedBy: Step
  readonly cancelledBy?: Step
}

export class Jobs implements Part {
  /** A plan that commits twice starts its jobs twice, so a key names the result and the step. */
  readonly model = new Model<string, Entry>("never")
  readonly byResult = new Map<number, Job>()

  constructor(protected readonly run: Run) {}

  private cancel(name: string | undefined, step: Step): void {
    for (const [key, entry] of name === undefined ? [] : this.model.draft) {
      if (entry.job.name === name && entry.cancelledBy === undefined) {
        this.model.draft.set(key, { ...entry, cancelledBy: step })
      }
    }
  }

  readonly draw = (plan: Plan): ReadonlyArray<Action> => {
    const { draws } = this.run.script
    const name = draws.pick(["one", "one", "two"])
    if (draws.chance(0.25)) return [this.cancellation(name)]
    return [this.start(this.drawJob(plan, draws.chance(0.6) ? name : undefined))]
  }

  /** A script that runs twice has neither calls that overlap nor stored messages that crash. */
  readonly probe = (actor: string) => {
    const { design, script: { draws }, stage: { setting: { options } } } = this.run
    if (design.isRepeated) return undefined
    if (draws.chance(0.25)) return this.withdrawFailedResult(actor)
    return options.outboxCapacity !== undefined && draws.chance(0.5) ? overflow(this.run, actor) : undefined
  }

  /** Cancels or replaces a job whose result has crashed, and by then waits for its next attempt or is a dead letter. */
  private withdrawFailedResult(actor: string): Effect.Effect<void> {
    const { clients, script, script: { draws } } = this.run
    const [first, second, name] = [script.plain(actor, "ask"), script.plain(actor, "ask"), draws.pick(["one", "two"])]
    first.actions.push(this.startWithFailingResult(first, name))
    second.actions.push(this.withdrawal(name, second))
    return Effect.andThen(clients.call(first), Effect.delay(clients.call(second), draws.between(20, 400)))
  }

  private startWithFailingResult(plan: Plan, name: string | undefined): Action {
    const { script } = this.run
    const result = Object.assign(script.plain(plan.actor, "job", plan), { mayDie: true })
    result.crashes = script.lastingCrashes("job")
    return this.start({ result, name, isGuarded: false, millis: 0, failures: 0, calls: [], attempts: [] })
  }

  readonly stall = (plan: Plan) => [this.startWithFailingResult(plan, this.run.script.draws.pick(["one", undefined]))]

  private withdrawal(name: string, by: Plan): Action {
    return this.run.script.draws.chance(0.6) ? this.cancellation(name) : this.start(this.drawJob(by, name))
  }

  readonly keepBusy = (plan: Plan, millis: number) => {
    const { design: { actors }, script } = this.run
    const result = script.plain(plan.actor, "job", plan)
    const calls = [script.plain(script.draws.pick(actors), "nested", plan)]
    const job: Job = { result, name: "busy", isGuarded: false, millis, failures: 0, calls, kind: "busy", attempts: [] }
    return { start: this.start(job), cancel: this.cancellation("busy") }
  }

  cancellation(name: string): Action {
    return {
      text: `cancel the job "${name}"`,
      changes: "other",
      withdraws: `job ${name}`,
      perform: ({ self }) => self.cancelJob(name),
      expect: (step) => this.cancel(name, step)
    }
  }

  start(job: Job): Action {
    const Class = job.isGuarded ? GuardedWork : Work
    const { name, result } = job
    this.byResult.set(result.id, job)
    if (name !== undefined) result.scheduledAs = { name: `job ${name}`, withdrawal: (by) => this.withdrawal(name, by) }
    return {
      text: `run a job${job.name === undefined ? "" : ` "${job.name}"`} for plan ${job.result.id}`,
      changes: "other",
      withdraws: result.scheduledAs?.name,
      perform: ({ self, step }) => self.run(new Class({ plan: job.result.id, cause: step.id }), { name: job.name }),
      expect: (step) => {
        this.cancel(job.name, step)
        this.model.draft.set(`${result.id} ${step.id}`, { job, startedBy: step })
      }
    }
  }

  private drawJob(plan: Plan, name: string | undefined): Job {
    const { design: { actors, isRepeated, tempo }, script, script: { draws, themes } } = this.run
    const isGuarded = draws.chance(0.25)
    const result = script.child(plan, plan.actor, "job")
    if (!isGuarded && !isRepeated && draws.chance(themes.includes("retry") ? 0.4 : 0.15)) {
      result.isBroken = result.mayDie = true
    }
    const [callee, isLarge] = [draws.pick(actors), isGuarded && draws.chance(0.15)]
    return {
      result,
      name,
      ...isLarge && { kind: "large" },
      isGuarded,
      millis: draws.pick([0, draws.size(1, isGuarded || result.isBroken ? guardedTimeoutMillis / 3 : 3 * tempo)]),
      failures: isLarge ? 0 : draws.pick(isGuarded ? [0, 1, Infinity] : [0, 0, 0, 1, 2]),
      // a call may wait for longer than a guarded job may take
      calls: Array.from(
        { length: isGuarded ? 0 : draws.pick([0, 0, 0, 1, 2]) },
        () => script.child(plan, callee, "nested")
      ),
      attempts: []
    }
  }

  readonly jobsAt = (host: Host) => {
    let running = 0
    const handler = (message: Work | GuardedWork, context: JobContext) => this.attempt(host, message, context)
    const enter = Effect.sync(() => {
      if (++running > 1) this.run.stage.violation("limits hold", `${host.process.name} runs ${running} guarded jobs`)
    })
    return {
      Ballast: (message: Ballast) => carry(this.run, message),
      Work: handler,
      GuardedWork: (message: GuardedWork, context: JobContext) =>
        Effect.acquireUseRelease(enter, () => handler(message, context), () => Effect.sync(() => running--))
    }
  }

  protected attempt(
    { process, release }: Host,
    { cause, plan }: Pick<Work, "cause" | "plan">,
    { id, key }: JobContext
  ) {
    const { clients, design: { tempo }, history, stage: { now, tell, violation } } = this.run
    const job = this.byResult.get(plan)!
    return Effect.gen(function*() {
      const attempt: Attempt = { cause, key, process, after: history.clock, stoppedAt: Infinity, end: undefined }
      const number = job.attempts.push(attempt)
      tell(`${process.name} begins attempt ${number} of the job for plan ${plan}`)
      history.prove(cause)
      if (id !== job.result.actor) violation("a job knows its actor", `${describe(job.result)} has the id ${id}`)
      if (history.paused.has(id)) violation("a pause holds jobs", describe(job.result))
      const calls = job.calls.slice(0, number).toReversed().map((call) => clients.nested(release, call))
      // a job that was a dead letter runs for long enough that a step can cancel it
      const millis = history.isDead(job.result) && !job.isGuarded ? tempo : job.millis
      const work = [Effect.all(calls, { concurrency: "unbounded", discard: true }), Effect.sleep(millis)]
      const stop = Effect.sync(() => attempt.stoppedAt = now())
      yield* Effect.ensuring(Effect.all(job.kind === "busy" ? work.toReversed() : work), stop)
      const fails = job.result.isBroken || number <= job.failures
      attempt.end = { at: history.now(process), outcome: fails ? "failure" : "success" }
      tell(`attempt ${number} of the job for plan ${plan} ends with a ${attempt.end.outcome}`)
      if (!fails) return release.messageOf(plan, cause, job.kind === "large" ? "-".repeat(600_000) : undefined)
      // the text of an error must survive although JSON cannot express the error
      const error = { text: "a planted failure", self: {} }
      error.self = error
      return yield* job.isGuarded && (job.hangs ?? [2]).includes(number) ? Effect.never : Effect.fail(error)
    })
  }

  protected entriesOf(replay: Replay) {
    return this.run.design.actors.flatMap((actor) => [...this.model.after(replay.lastOf(actor)).values()])
      .map((entry) => [entry.job, entry] as const)
  }

  readonly missing = (replay: Replay): Iterable<string> =>
    this.entriesOf(replay)
      .filter(([job, { startedBy }]) => replay.successesOf(job.result, startedBy.id).length === 0)
      .filter(([job, entry]) => !this.run.history.isDiscarded(job.result) && this.mustArrive(job, entry))
      .map(([job]) => `${describe(job.result)} has not arrived`)

  /** A cancellation does not stop the result of a job that has ended, unless the end was lost. One that has crashed arrives through its dead letter. */
  private mustArrive({ attempts }: Job, { cancelledBy, startedBy }: Entry): boolean {
    return cancelledBy === undefined ||
      (cancelledBy.activation === startedBy.activation && !this.run.history.has("full store") &&
        attempts.some(({ cause, end }) =>
          cause === startedBy.id && end?.outcome === "success" && end.at < cancelledBy.beganAt
        ))
  }

  readonly judge = (replay: Replay): Iterable<Finding> => {
    const entries = this.entriesOf(replay)
    const owners = new Map<string, Job>()
    const findings = entries.flatMap(([job, entry]) => {
      // a restore may have lost an earlier step that started the same job
      const attempts = job.attempts.filter(({ cause }) => cause === entry.startedBy.id)
      const hasOtherKey = attempts.some(({ key }) => key !== attempts[0]!.key || (owners.get(key) ?? job) !== job)
      if (attempts[0] !== undefined) owners.set(attempts[0].key, job)
      const laws = [
        hasOtherKey ? "a job has one key of its own" : undefined,
        this.brokenCancellation(job, entry, attempts, replay),
        this.brokenRetry(job, attempts, replay)
      ]
      return laws.flatMap((law): Array<Finding> => law === undefined ? [] : [[law, describe(job.result)]])
    })
    const stray = [...this.byResult.values()].find((job) => job.attempts.length > 0 && job.result.parent!.fails)
    return stray ? [["a failed step leaves nothing", `the job for ${describe(stray.result)} has run`]] : findings
  }

  /** Returns the law that a cancelled job has broken. */
  private brokenCancellation(job: Job, entry: Entry, attempts: ReadonlyArray<Attempt>, replay: Replay) {
    const { cancelledBy, startedBy } = entry
    if (cancelledBy === undefined) return undefined
    if (cancelledBy === startedBy) return attempts.length > 0 ? "a job that its own step cancels never runs" : undefined
    const provenAt = replay.provenAt(cancelledBy)
    const { design: { tempo }, history } = this.run
    const next = replay.stepsAt(job.result.actor).find(({ id }) => id > cancelledBy.id)
    // another owner may have applied a prepared step
    const isAppliedThere = cancelledBy.plan.way !== "part" || next?.activation === cancelledBy.activation
    // an attempt whose partition has moved learns of it by a report, even if the partition has come back to its host
    const isAtOwner = ({ after, process }: Attempt) =>
      isAppliedThere && process === cancelledBy.process &&
      !history.between(after, cancelledBy.id).some(({ kind }) => moves.includes(kind))
    if (attempts.some((one) => isAtOwner(one) && one.end && one.end.at > provenAt)) {
      return "a cancelled job is interrupted"
    }
    // it reports five times in `lostAfter`, and no fault delays the reports of a busy job
    if (job.kind === "busy" && attempts.some(({ stoppedAt }) => stoppedAt > provenAt + 2 * tempo)) {
      return "a cancellation reaches an attempt at a former owner"
    }
    const bound = replay.appliedBy(cancelledBy)
    const ends = attempts.filter(({ end }) => end !== undefined && end.at <= bound)
    const hadEnded = (job.isGuarded && ends.length >= maxAttempts) || ends.some(({ end }) => end?.outcome === "success")
    return replay.stepOf(job.result) !== undefined && !hadEnded ? "a cancelled job has no result" : undefined
  }

  /** Returns the law that the attempts of a job have broken. */
  private brokenRetry(job: Job, attempts: ReadonlyArray<Attempt>, replay: Replay) {
    const { history } = this.run
    const letter = history.deadLetters.find(({ isJob, plan }) => isJob && plan === job.result)
    if (job.kind === "busy") return attempts.length > 1 ? "a handover lets a running attempt finish" : undefined
    if (job.kind === "large") {
      const successes = attempts.filter(({ end }) => end?.outcome === "success")
      const isRepeated = successes.length > 1 &&
        !history.has("crash", "restore", "full store", "handover", "deploy", "rollback")
      return isRepeated ? "a result that can never be stored does not repeat the work" : undefined
    }
    const cause = letter?.cause ?? replay.stepOf(job.result)?.detail
    if (cause === undefined) return undefined
    if (!/a planted failure|timeout/.test(cause)) return "a job that is given up names its error"
    const failures = attempts.filter(({ end }) => end?.outcome === "failure").length
    if (attempts.length < maxAttempts) return "a job gets all of its attempts"
    // an owner that is lost or refused may not have stored its last failure
    const isCounted = !history.has("crash", "restore", "full store") && letter === undefined
    return isCounted && failures > maxAttempts + 1 ? "the attempts of a job continue at the next owner" : undefined
  }

  readonly isInUse: Part["isInUse"] = ({ after, before }, replay) =>
    [...this.model.after(before).values()].some(({ cancelledBy, job: { result } }) =>
      cancelledBy === undefined && (replay.stepOf(result)?.id ?? Infinity) >= after.id
    )
}

export const jobs: Feature = {
  name: "jobs",
  share: 0.7,
  laws: {
    "crash": "A job runs again with the same key, and its result and its calls take effect once.",
    "handover":
      "A running attempt gets its time and can call any actor, and a job that moves keeps its name and its attempts.",
    "sleep": "A job continues while its actor sleeps, and can still be cancelled by its name.",
    "deletion": "The jobs of a deleted actor continue, and their results arrive.",
    "pause": "The result of a job waits for the resume, and arrives once.",
    "retry": "A dead letter of a job runs again with its key and its name, unless a step has cancelled that name.",
    "deploy": "The new release finishes or cancels a job of the earlier one.",
    "rollback": "The earlier release finishes or cancels a job of the later one.",
    "restore": "A job of the backup runs again, and its result arrives once.",
    "full store": "The result of a job waits for room, and a refused step neither starts nor cancels a job.",
    "slow commit": "No job starts before its step is durable, and a cancelled one has no result."
  },
  declare: ({ messageOf }) => ({
    jobs: [Work, GuardedWork, Ballast],
    jobOptions: {
      GuardedWork: {
        concurrency: 1,
        timeout: guardedTimeoutMillis,
        retry: Schedule.concat(Schedule.duration(100), Schedule.duration(400)),
        onGiveUp: (job, error) => messageOf((job as GuardedWork).plan, (job as GuardedWork).cause, error)
      }
    }
  }),
  begin: (run) => new Jobs(run)
}
