/** Draws what the well-behaved actors of the load do, from the actions of the joints. */
import * as Effect from "effect/Effect"
import type { LoadRun } from "./Ground.js"
import type { Jobs } from "./Jobs.js"
import { Events } from "./joints/features/events.js"
import type { Job } from "./joints/features/jobs.js"
import { sendsOf } from "./joints/features/sends.js"
import { type Action, type Plan, wait, type Way } from "./joints/Plan.js"
import { deletion } from "./joints/Script.js"
import type { Reminders } from "./Reminders.js"
import { hour, type Stage } from "./Setting.js"

/** The keys of their rows begin alike, or need escapes, or end with a digest. */
const ids = ["p", "p0", "", "p/q", "\u00e4 %", "l".repeat(260), "l".repeat(261)]
const sentinels = ["singleton", "sentinel"]
const bystanders = ["u", "v", "w"]
/** It gets a message from each step that deletes an actor, because the state that would show this step is gone. */
const archive = "archive"

const reminderNames = ["first", "second", "third"]
const mishaps = ["throw", "die", "failure", "oversize", "hang"] as const
const kinds = ["sends", "sends", "asks", "reminders", "reminders", "jobs", "events", "events", "deletions"] as const

export const drawActors = ({ allows, draws }: Stage): ReadonlyArray<string> =>
  draws.shuffled(ids).slice(0, draws.between(2, 6)).concat(allows("onWake") ? sentinels : [], bystanders, archive)

export class Plans {
  readonly all: ReadonlyArray<Plan>
  readonly everyActor: ReadonlyArray<string>
  /** Those that get the load. Each asks only later ones, so that no two wait for each other. */
  readonly actors: ReadonlyArray<string>
  /** Those whose `onWake` sets a repeated reminder. */
  readonly sentinels: ReadonlyArray<string>
  /** No other plan disturbs the probes of an abuse. */
  readonly bystanders = bystanders
  /** The plans whose handlers may wait. */
  readonly waiting = new Set<Plan>()
  readonly sends: ReturnType<typeof sendsOf>
  readonly events: Events
  private readonly kinds: ReadonlyArray<(typeof kinds)[number]>

  constructor(private readonly run: LoadRun, readonly jobs: Jobs, readonly reminders: Reminders) {
    const { design: { actors, hasWake }, script, stage: { allows, draws } } = run
    this.all = script.plans
    this.everyActor = actors
    this.actors = actors.filter((actor) => actor !== archive && !bystanders.includes(actor))
    this.sentinels = hasWake ? sentinels : []
    this.sends = sendsOf(run)
    this.events = new Events(run)
    this.kinds = kinds.filter((kind) => allows(kind) || draws.fork(kind).chance(0.5))
  }

  /** Returns a plan that only changes the state, after a wait. */
  plain(actor: string, way: Way, parent?: Plan, waitMillis = 0): Plan {
    const plan = this.run.script.plain(actor, way, parent)
    if (waitMillis > 0) this.waiting.add(plan)
    const actions = waitMillis > 0 ? [wait(waitMillis), this.pad] : [this.pad]
    return Object.assign(plan, { actions, isInPlace: plan.id % 3 === 0 })
  }

  private readonly pad: Action = {
    text: "pad",
    changes: "state",
    perform: ({ state, step: { id, mishap } }) => {
      const { maxCommitBytes, options: { maxStepBytes = maxCommitBytes } } = this.run.stage.setting
      // two large states exceed a small commit
      const large = maxStepBytes === maxCommitBytes && maxCommitBytes < 100_000 ? maxCommitBytes - 10_000 : 0
      const length = mishap === "oversize" ? maxStepBytes : id % 5 === 0 ? id % 400 : large
      Object.assign(state, { padding: "-".repeat(length) })
    }
  }

  read(actor: string) {
    return this.run.clients.read(Object.assign(this.run.script.plain(actor, "ask"), { stamps: false }))
  }

  /** Returns a plan for any actor that sends a message, and leaves the state as it is. */
  forwarding(next: (by: Plan) => Plan): Plan {
    const plan = this.run.script.plain(this.run.stage.draws.pick(this.actors), "ask")
    return Object.assign(plan, { stamps: false, actions: [this.sends.send(next(plan))] })
  }

  sendingTwice(actor: string, next: (by: Plan) => Plan): Plan {
    const plan = this.plain(actor, "ask")
    plan.actions.push(this.sends.send(next(plan)), this.sends.send(next(plan)))
    return plan
  }

  /** Returns a plan that asks with `once`, and cancels all drawn reminders. */
  cancelling(actor: string): Plan {
    const plan = this.plain(actor, "ask")
    plan.actions.unshift(this.ask(this.plain(bystanders[0]!, "nested", plan)))
    for (const name of reminderNames) plan.actions.push(this.reminders.cancel(name))
    return plan
  }

  /** Whether only the arrival of this send shows that its step has committed. Nobody may discard it. */
  isProof({ actor, parent }: Plan): boolean {
    return actor === archive || parent?.stamps === false
  }

  job(result: Plan, fields: Partial<Job> = {}): Action {
    const usual = { name: undefined, isGuarded: false, millis: 0, failures: 0, hangs: [1, 3], calls: [], attempts: [] }
    return this.jobs.start({ result, ...usual, ...fields })
  }

  /** Returns a plan with drawn actions, to this depth. Those that may wait come first. */
  draw(actor: string, way: Way, depth: number, parent?: Plan, waitMillis?: number): Plan {
    const { allows, draws, setting: { options, tempo } } = this.run.stage
    const isSlow = allows("slow handlers") && draws.chance(0.1)
    const plan = this.plain(actor, way, parent, waitMillis ?? (isSlow ? draws.size(1, tempo) : 0))
    const count = depth === 0 || this.kinds.length === 0 ? 0 : draws.pick([0, 1, 1, 2, 3])
    for (const action of Array.from({ length: count }).flatMap(() => this.action(plan, depth - 1))) {
      if (action.changes === undefined) this.waiting.add(plan)
      plan.actions[action.changes === undefined ? "unshift" : "push"](action)
    }
    if (allows("processor time") && draws.chance(0.2)) {
      const millis = draws.size(1, 10)
      plan.actions.unshift({ text: `compute ${millis} ms`, perform: ({ process }) => void process.spend(millis) })
    }
    if (allows("crashes") && draws.chance(0.06)) {
      const kind = draws.pick(mishaps.filter((one) => one !== "hang" || options.stepTimeout !== undefined))
      // the state of a deletion is never too large
      plan.mishap = { kind: plan.deletes ? "throw" : kind, runs: draws.pick([1, 1, 2, 5]) }
      plan.isInPlace = true
    }
    return plan
  }

  private action(plan: Plan, depth: number): Action | ReadonlyArray<Action> {
    const { actors, run: { stage: { allows, draws, setting: { tempo }, used } }, sends: { send } } = this
    const [{ actor }, kind] = [plan, draws.pick(this.kinds)]
    const later = actors.slice(actors.indexOf(actor) + 1)
    const asks = (below: number) => later.length === 0 ? [] : [this.draw(draws.pick(later), "nested", below, plan)]
    used(kind)
    switch (kind) {
      case "sends":
        return send(this.draw(draws.chance(0.4) ? actors[0]! : draws.pick(actors), "send", depth, plan))
      case "asks":
        return later.length > 0 && draws.chance(0.25)
          ? { text: "read another actor", perform: () => Effect.asVoid(this.read(later.at(-1)!)) }
          : asks(depth).map((next) => this.ask(next))
      case "reminders":
        return this.reminder(plan, depth)
      case "jobs": {
        const name = allows("named jobs") && draws.chance(0.5) ? draws.pick(["one", "two"]) : undefined
        if (name !== undefined && draws.chance(0.3)) return this.jobs.cancellation(name)
        const isGuarded = allows("guarded jobs") && draws.chance(0.3)
        const calls = this.kinds.includes("asks") && draws.chance(0.4) ? asks(0) : []
        const [millis, failures] = [draws.size(1, (isGuarded ? 1 : 3) * tempo) - 1, draws.pick([0, 0, 0, 1, 3])]
        return this.job(this.draw(actor, "job", depth, plan), { name, isGuarded, calls, millis, failures })
      }
      case "events":
        return draws.chance(0.1) ? this.stray(draws.size(1, tempo)) : this.events.publish(plan, true)
      case "deletions":
        if (plan.deletes || sentinels.includes(actor) || actors.indexOf(actor) % 2 === 0 || draws.chance(0.5)) return []
        plan.deletes = true
        return [send(this.plain(archive, "send", plan)), deletion]
    }
  }

  /** An ask leaves its actor only when the step before is durable. */
  private ask(next: Plan): Action {
    const { clients, history } = this.run
    return {
      text: `ask plan ${next.id}`,
      perform: ({ step }) => Effect.map(clients.make(next), (error) => void (error ?? history.prove(step.found)))
    }
  }

  /** Forks a fiber that uses `self` after this time. That must fail if the step has ended. */
  private stray(millis: number): Action {
    const { now, violation } = this.run.stage
    return {
      text: `publish from a fiber after ${millis} ms`,
      perform: ({ self, step }) => {
        const publish = Effect.match(Effect.try(() => self.publish(step.id)), {
          onSuccess: () => violation("a step owns its effects", `a fiber of step ${step.id} has published an event`),
          onFailure: () => {}
        })
        return Effect.asVoid(
          Effect.forkScoped(Effect.delay(Effect.when(publish, Effect.sync(() => now() > step.endedAt)), millis))
        )
      }
    }
  }

  private reminder(plan: Plan, depth: number): Action {
    const { draws, setting: { isLong, tempo } } = this.run.stage
    const name = draws.pick(reminderNames)
    const kind = draws.pick(["cancel", "after", "after", "after", "at", "every", "cron"])
    if (kind === "cancel") return this.reminders.cancel(name)
    const repeats = kind === "every" || kind === "cron"
    const next = Object.assign(this.draw(plan.actor, "reminder", repeats ? 0 : depth, plan), { repeats })
    const period = isLong ? hour : tempo < 500 ? 1_000 : 5_000
    const millis = kind === "cron" ? period : draws.size(repeats ? tempo : 1, 6 * tempo)
    return this.reminders.schedule(name, next, { kind, millis })
  }
}
