/** Reminders. The model is a map from their names, and a reminder may fire only while that map has it. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import type { When } from "../../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import type { Finding } from "../../Finding.js"
import { day } from "../../Setting.js"
import type { Feature, Part, Run } from "../Feature.js"
import { Model } from "../Model.js"
import { type Action, describe, type Plan, type Step } from "../Plan.js"
import type { Replay, Window } from "../Replay.js"

export interface Entry {
  readonly plan: Plan
  /** The step that has set it. */
  readonly cause: number
  /** The bounds of its next time. A handler that waits may set it at any moment of its step. */
  readonly earliest: number
  readonly latest: number
  readonly timing: Timing
  readonly every: number | undefined
}

export interface Timing {
  readonly kind: "after" | "at" | "every" | "cron"
  readonly millis: number
}

/** The row of an actor names 16 reminders, and a collection names the others. */
const crowd = Array.from({ length: 18 }, (_, i) => `crowd ${i}`)
const names = ["one", "two", "two", "three", "crowd 0", "crowd 17"]

/** The time of day of a host may differ a little from the virtual time. */
const toleranceMillis = 5

export class Reminders implements Part {
  readonly model = new Model<string, Entry>("at the call")
  private readonly pulses = new Map<string, Action>()
  private isCrowded = false
  /** The reminders that the actors had when the run settled. */
  private expected = new Set<string>()
  private settlingSince: number | undefined = undefined

  constructor(protected readonly run: Run) {}

  protected whenOf({ kind, millis }: Timing, { process }: Step): When {
    const { history, stage: { setting: { beginning } } } = this.run
    if (kind === "at") return { at: new Date(beginning + history.now(process) + millis) }
    return kind === "every" ? { every: millis, missed: "skip" } : { after: millis }
  }

  protected firstTime({ millis }: Timing, { beganAt }: Step): number {
    return beganAt + millis
  }

  /** A repeated reminder that skips its missed times fires once for all of them. */
  protected nextTime({ earliest, latest, timing: { millis } }: Entry, firedAt: number): number {
    const missed = Math.max(0, Math.floor((firedAt - toleranceMillis - latest) / millis))
    return Math.max(earliest + (missed + 1) * millis, firedAt)
  }

  protected isEarly({ earliest }: Entry, firedAt: number): boolean {
    return firedAt < earliest - toleranceMillis
  }

  set(name: string, next: Plan, timing: Timing): Action {
    const { kind, millis } = timing
    const every = kind === "every" || kind === "cron" ? millis : undefined
    return {
      text: `remind "${name}" of plan ${next.id} ${kind} ${millis} ms`,
      changes: "other",
      withdraws: `reminder ${name}`,
      perform: ({ release, self, step }) =>
        // nothing proves a later wake, so its message must be the same as that of the first one
        self.remind(
          name,
          this.whenOf(timing, step),
          release.messageOf(next.id, step.plan.way === "wake" ? 0 : step.id)
        ),
      expect: (step) =>
        void this.model.draft.set(name, {
          plan: next,
          cause: step.id,
          earliest: this.firstTime(timing, step),
          latest: step.endedAt + millis,
          timing,
          every
        })
    }
  }

  cancel(name: string): Action {
    return {
      text: `cancel "${name}"`,
      changes: "other",
      withdraws: `reminder ${name}`,
      perform: ({ self }) => self.cancel(name),
      expect: () => void this.model.draft.delete(name)
    }
  }

  /** The first action of a reminder's message. */
  private fire(name: string): Action {
    return {
      text: `fire "${name}"`,
      perform: () => "due",
      expect: ({ beganAt, cause, plan }) => {
        const { draft } = this.model
        const entry = draft.get(name)
        // a dead letter returns as a send, which nothing cancels
        const isResent = this.run.history.isDead(plan)
        if (entry?.plan !== plan || entry.cause !== cause) return isResent ? "due" : "cancelled, replaced or over"
        if (entry.every === undefined) draft.delete(name)
        else draft.set(name, { ...entry, earliest: this.nextTime(entry, beganAt), latest: Infinity })
        return !isResent && this.isEarly(entry, beganAt) ? `not due before ${entry.earliest} ms` : "due"
      }
    }
  }

  /** Sets a reminder that does not fire within the run. */
  private far(name: string, by: Plan): Action {
    return this.set(name, this.run.script.plain(by.actor, "reminder", by), { kind: "after", millis: day })
  }

  readonly draw = (plan: Plan): ReadonlyArray<Action> => {
    const { design: { tempo }, script, script: { draws } } = this.run
    const far = (name: string) => this.far(name, plan)
    if (draws.chance(0.05)) {
      this.isCrowded = true
      return crowd.map(far)
    }
    const drawn = draws.pick(names)
    if (draws.chance(0.25)) return [this.cancel(drawn)]
    if (draws.chance(0.15)) return [far(drawn)]
    const kind = draws.pick(["after", "after", "after", "after", "at", "every"])
    const next = kind === "every"
      ? Object.assign(script.plain(plan.actor, "reminder", plan), { repeats: true })
      : script.child(plan, plan.actor, "reminder")
    return [this.schedule(drawn, next, { kind, millis: draws.size(kind === "every" ? 2 * tempo : 5, 4 * tempo) })]
  }

  readonly stall = (plan: Plan): ReadonlyArray<Action> => {
    const { script } = this.run
    const next = Object.assign(script.plain(plan.actor, "reminder", plan), { mayDie: true })
    next.crashes = script.lastingCrashes("reminder")
    return [this.schedule(script.draws.pick(names), next, { kind: "after", millis: 5 })]
  }

  /** Sets a reminder that fires within the run. */
  schedule(drawn: string, next: Plan, timing: Timing): Action {
    const { design: { attempts }, script: { draws } } = this.run
    // no handler sees the step that makes a dead letter, so the model could not follow a shared name
    const name = next.mayDie && attempts < 5 ? `of plan ${next.id}` : drawn
    const withdrawal = (by: Plan) => draws.chance(0.5) ? this.cancel(name) : this.far(name, by)
    next.scheduledAs = { name: `reminder ${name}`, withdrawal }
    next.actions.unshift(this.fire(name))
    return this.set(name, next, timing)
  }

  readonly wake = ({ actor }: Plan): ReadonlyArray<Action> => {
    const pulse = this.pulses.get(actor) ??
      this.set("pulse", this.run.script.plain(actor, "reminder"), { kind: "every", millis: day })
    this.pulses.set(actor, pulse)
    return [pulse]
  }

  /** Returns the listing, unless the store or the node has failed. */
  private list(): Effect.Effect<ReadonlyArray<DurableActors.Reminder> | undefined> {
    const { design: { actors }, fleet, history, stage } = this.run
    return Effect.gen({ self: this }, function*() {
      const judge = history.look()
      const all = Effect.orElseSucceed(Stream.runCollect(DurableActors.reminders), () => undefined)
      const found = Option.getOrUndefined(yield* fleet.at(stage.draws.pick(fleet.hosts), () => all))
      const listed = found && [...found].filter(({ type }) => type === "Specimen")
      if (listed) {
        judge((replay, window) => actors.flatMap((actor) => [...this.judgeList(actor, listed, replay, window)]))
      }
      return listed
    })
  }

  /** With the default supervision and order, the result of a job that has crashed waits for its next attempt as a reminder. */
  private isFailedResult({ id: actor, name }: DurableActors.Reminder, { last }: Window): boolean {
    const { design, history } = this.run
    return design.attempts === 5 && !design.isStrict && name.startsWith("result/") &&
      history.steps.slice(0, last).some(({ outcome, plan }) =>
        plan.way === "job" && plan.actor === actor && outcome === "crash"
      )
  }

  private *judgeList(
    actor: string,
    listed: ReadonlyArray<DurableActors.Reminder>,
    replay: Replay,
    window: Window
  ): Iterable<Finding> {
    const { beginning } = this.run.stage.setting
    const versions = replay.during(actor, window).map((step) => this.model.after(step))
    const own = listed.filter(({ id }) => id === actor)
    // beyond the first 16, the reminders of a deleted actor leave the listing in the background
    const mayLinger = this.isCrowded && replay.wasDeleted(actor, window)
    const matches = ({ due, repeats }: DurableActors.Reminder, entry: Entry | undefined) =>
      entry !== undefined && repeats === (entry.every !== undefined) &&
      due.getTime() - beginning >= entry.earliest - toleranceMillis &&
      // a reminder that has crashed waits for its next attempt
      (entry.plan.mayDie || due.getTime() - beginning <= entry.latest + toleranceMillis)
    for (const reminder of mayLinger ? [] : own) {
      if (versions.some((version) => matches(reminder, version.get(reminder.name)))) continue
      if (this.isFailedResult(reminder, window)) continue
      yield [
        "the listing has only reminders that are set",
        `${actor} has "${reminder.name}" for ${reminder.due.getTime() - beginning} ms`
      ]
    }
    for (const [name, entry] of versions[0]!) {
      const isSteady = !entry.plan.mayDie && versions.every((version) => version.get(name) === entry)
      if (isSteady && !own.some((reminder) => reminder.name === name && matches(reminder, entry))) {
        yield ["the listing has each reminder", `${actor} lacks "${name}" for ${entry.earliest} ms`]
      }
    }
  }

  readonly probe = () => this.list()

  readonly observe = this.probe

  /** Waits until the reminders of deleted actors have left the listing. */
  readonly audit = Effect.map(Effect.suspend(() => this.list()), (listed) => {
    if (listed === undefined) return "the reminders cannot be listed"
    const left = listed.find(({ due, id, name }) =>
      due.getTime() > this.run.stage.setting.beginning + day && !this.expected.has(`${id} ${name}`)
    )
    return left && `${left.id} still has the reminder "${left.name}"`
  })

  readonly missing = (replay: Replay): Iterable<string> => {
    const { design: { actors }, stage } = this.run
    const entries = actors.flatMap((actor) => [...this.model.after(replay.lastOf(actor))])
    // a later wake may set the pulse of a deleted actor
    this.expected = new Set([
      ...entries.map(([name, { plan }]) => `${plan.actor} ${name}`),
      ...actors.map((actor) => `${actor} pulse`)
    ])
    this.settlingSince ??= stage.now()
    return entries
      .filter(([, { earliest, every }]) => earliest < (every === undefined ? day : this.settlingSince! - 2 * every))
      .map(([, { plan }]) => `${describe(plan)} has not fired`)
  }

  readonly isInUse: Part["isInUse"] = ({ before }) =>
    [...this.model.after(before).keys()].some((name) => name !== "pulse")
}

export const reminders: Feature = {
  name: "reminders",
  share: 0.7,
  laws: {
    "crash": "A reminder fires once and not early, and one that a committed step has cancelled never fires.",
    "handover": "The next owner fires each reminder once, and a repeated one once for all its missed times.",
    "sleep": "A reminder wakes its actor, and one that `onWake` sets again keeps its time.",
    "deletion": "The reminders so far never fire and leave the listing, and one that the step sets afterwards stays.",
    "pause": "A reminder that is due during a pause fires after the resume, unless it is cancelled first.",
    "retry": "A reminder that crashes for a short time is retried, and its dead letter takes effect once.",
    "deploy": "A reminder of the earlier release keeps its name and its time.",
    "rollback": "A reminder of the later release keeps its name and its time.",
    "restore": "The reminders of the backup fire, and none does while the store is paused.",
    "full store": "A reminder waits for room, and is not lost.",
    "slow commit": "A reminder that a step has cancelled or replaced does not fire while that step commits."
  },
  begin: (run) => new Reminders(run)
}
