/** The well-behaved actors of the load. They are specimens of the joints, with sends, reminders, jobs and events. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import { type Calls, hasFailed } from "./Calls.js"
import type { Finding } from "./Finding.js"
import { type Ground, type LoadRun, runOn } from "./Ground.js"
import { Jobs } from "./Jobs.js"
import { jobs as ofJobs, maxAttempts } from "./joints/features/jobs.js"
import type { Timing } from "./joints/features/reminders.js"
import { Handlers } from "./joints/Handlers.js"
import type { History } from "./joints/History.js"
import { judgeOrder } from "./joints/passing.js"
import { type Action, describe, type Plan, type Step } from "./joints/Plan.js"
import { Replay } from "./joints/Replay.js"
import { type Declaration, declare, type Edition, type Release } from "./joints/Specimen.js"
import { judgeCalls, missingCalls } from "./judges/calls.js"
import { drawActors, Plans } from "./Plans.js"
import { earlyPulse, Reminders } from "./Reminders.js"
import { day, type Stage } from "./Setting.js"

export const rareEvents = ["a handler runs again"]

export class Cells {
  readonly history: History
  readonly calls: Calls
  readonly plans: Plans
  readonly release: Release
  private readonly run: LoadRun
  private readonly handlers: Handlers
  /** The reminder that `onWake` sets, and its plan at each sentinel. */
  private readonly pulse: Timing
  private readonly pulses: ReadonlyArray<Plan>
  /** The wakes of sentinels whose Scope is open. */
  private readonly awake = new Set<Step>()
  /** For each activation of a sentinel whose `onWake` has run, whether that has succeeded. */
  private readonly readiness = new Map<object, boolean>()

  /** `onBegin` is called by each handler and each attempt of a job. */
  constructor(
    private readonly stage: Stage,
    private readonly ground: Ground,
    private readonly onBegin: (node: string, actor: string) => void
  ) {
    const { allows, draws, setting: { attempts, isLong, tempo } } = stage
    const design = { actors: drawActors(stage), attempts, hasWake: allows("onWake") }
    const run = this.run = runOn(ground, stage, design, () => this.release)
    this.history = run.history
    this.calls = run.clients
    this.plans = new Plans(run, new Jobs(run, onBegin), new Reminders(run, ground.wasMisled))
    this.release = declare(1, run.design, [ofJobs, { declare: (edition) => this.declarationOf(edition) }])
    this.pulse = draws.chance(isLong ? 0.7 : 0.3)
      ? { kind: "cron", millis: isLong ? day : 5_000 }
      : { kind: "every", millis: draws.size(2 * tempo, 8 * tempo) }
    this.pulses = this.plans.sentinels.map((id) => Object.assign(run.script.plain(id, "reminder"), { repeats: true }))
    this.handlers = new Handlers(run, [this.plans.jobs, { wake: (plan) => this.wake(plan) }])
    run.history.onStep = (step) => step.plan.way === "edit" || this.onStep(step)
  }

  private declarationOf({ messageOf }: Edition): Declaration {
    const { plans: { jobs, sentinels }, stage: { count, setting: { keptEvents, tempo }, violation } } = this
    const onGiveUp = (job: unknown) => {
      const { cause, plan } = job as { cause: number; plan: number } // all jobs of the specimen have them
      const { length } = jobs.byResult.get(plan)!.attempts
      count("a job is given up")
      if (length < maxAttempts) violation("a job follows its Schedule", `${plan} had ${length} attempts`)
      return messageOf(plan, cause)
    }
    const retry = Schedule.concat(Schedule.duration(tempo / 4), Schedule.duration(tempo / 2))
    return {
      events: Schema.Int,
      keptEvents,
      jobOptions: { GuardedWork: { concurrency: 1, timeout: 2 * tempo, retry, onGiveUp } },
      schemas: { padding: Schema.optional(Schema.String) },
      options: { singletons: sentinels.slice(0, 1) }
    }
  }

  behaviorOf(process: Process) {
    return this.handlers.behaviorAt(this.run.fleet.hostAt(process))
  }

  /** These laws also hold for steps that never commit. */
  private onStep({ activation, found, id, plan, process }: Step): void {
    const { history, plans, readiness, stage: { count, violation } } = this
    const before = history.steps[found - 1]
    this.onBegin(process.name, plan.actor)
    if (before && hasFailed(before)) violation("a failed step changes nothing", `${id} finds ${found}`)
    if (before?.plan.deletes === true) violation("a deletion resets", `${id} finds ${found}`)
    if (plan.way === "wake" || (!plan.stamps && plan.actions.length === 0)) return
    if (plans.sentinels.includes(plan.actor) && !readiness.get(activation)) {
      violation("onWake comes first", describe(plan))
    }
    if (!(plan.way === "reminder" && plan.repeats) && history.runsOf(plan).length > 1) count("a handler runs again")
    this.ground.onStep(process.name)
  }

  private wake(plan: Plan): ReadonlyArray<Action> {
    const { plans: { reminders }, readiness, stage: { draws, setting: { attempts } } } = this
    const pulse = this.pulses.find(({ actor }) => actor === plan.actor)
    plan.stamps = false
    const perform: Action["perform"] = ({ self, step }) => {
      // without a second attempt, the other messages would come first
      const stumbles = !readiness.has(self) && attempts > 1 && draws.chance(0.1)
      readiness.set(self, !stumbles)
      return Effect.andThen(this.hold(step), stumbles ? Effect.die(new Error("a planted crash")) : Effect.void)
    }
    return pulse ? [reminders.set("pulse", pulse, this.pulse), { text: "acquire a resource", perform }] : []
  }

  /** Acquires a resource whose release takes time. */
  private hold(step: Step) {
    const { awake, stage: { allows, draws, setting: { tempo }, violation } } = this
    const millis = allows("slow finalizers") ? draws.size(1, Math.min(tempo, 1_000)) : 0
    return Effect.acquireRelease(
      Effect.sync(() => {
        if (millis > 0 && [...awake].some(({ plan, process }) => process === step.process && plan === step.plan)) {
          violation("finalizers end before a wake", `${step.plan.actor} at ${step.process.name}`)
        }
        awake.add(step)
      }),
      () => Effect.map(millis > 0 ? Effect.sleep(millis) : Effect.void, () => awake.delete(step))
    )
  }

  replay(): Replay {
    const { events, jobs, reminders, sends } = this.plans
    return new Replay(this.history, [events.model, jobs.model, reminders.model, sends.model])
  }

  /** Yields the work that has yet to happen. */
  *missing(replay: Replay, healedAt: number): Iterable<Finding> {
    const { jobs, reminders, sends, sentinels: [singleton] } = this.plans
    yield* missingCalls(this, replay)
    for (const work of [...sends.missing(replay), ...jobs.missing(replay)]) yield ["exactly once", work]
    yield* reminders.silentSince(healedAt, replay)
    for (const pulse of this.pulses) {
      if ((replay.stepOf(pulse)?.beganAt ?? -1) < healedAt) yield ["a reminder of onWake fires", pulse.actor]
    }
    if (jobs.busyNode !== undefined) yield ["work ends", `a job still runs at ${jobs.busyNode}`]
    const awake = [...this.awake].filter(({ plan, process }) => plan.actor === singleton && process.state !== "ended")
    if (singleton !== undefined && awake.length !== 1) {
      yield ["a singleton runs once", `it is awake at [${awake.map(({ process }) => process.name)}]`]
    }
  }

  *judge(replay: Replay): Iterable<Finding> {
    const { history, plans: { jobs }, stage: { setting: { beginning, options } } } = this
    // a former owner may have made a call, and knows nothing of the sends of the next one
    const isOrdered = ({ parent, way }: Plan) =>
      way === "send" || (history.runsOf(parent!).length === 1 && replay.stepOf(parent!) !== undefined)
    yield* replay.findings
    for (const check of history.checks) yield* check(replay)
    yield* judgeCalls(this, replay, options.keyLifetime)
    yield* judgeOrder(this.run, replay, isOrdered)
    yield* jobs.judgeCancellations(replay)
    for (const pulse of this.ground.wasMisled() ? [] : this.pulses) {
      const time = earlyPulse(this.pulse, replay.successesOf(pulse).map(({ beganAt }) => beganAt), beginning)
      if (time !== undefined) yield ["no reminder is early", `the pulse of ${pulse.actor} at ${time} ms`]
    }
  }
}
