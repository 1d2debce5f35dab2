/** The load of a run: callers, subscribers, and an operator who sends dead letters again. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../src/durable/actors/DurableActors.js"
import { together } from "../workloads/callers.js"
import { hasFailed } from "./Calls.js"
import type { Cells } from "./Cells.js"
import type { Cluster } from "./Cluster.js"
import type { Finding } from "./Finding.js"
import { describe, type Plan } from "./joints/Plan.js"
import type { Replay } from "./joints/Replay.js"
import type { Stage } from "./Setting.js"

export const rareEvents = ["burst", "shared key", "repeated key", "EventsLost", "dead letter", "discarded message"]

interface Subscriber {
  readonly actor: string
  last: number
}

export class Clients {
  private readonly subscribers: Array<Subscriber> = []
  /** The keys of the dead letters that a call has removed. */
  private readonly removed = new Set<string>()
  /** The number of keys of each actor. */
  private readonly keys = new Map<string, number>()

  constructor(private readonly stage: Stage, private readonly cluster: Cluster, private readonly cells: Cells) {}

  anywhere<A>(effect: Effect.Effect<A, never, DurableActors.DurableActors>) {
    return Effect.suspend(() => this.cluster.at(this.stage.draws.pick(this.cluster.names), effect))
  }

  /** Begins about this many requests within a time, whether or not the earlier ones have ended, and waits for them. */
  load(requests: number, duration: number): Effect.Effect<void> {
    const { draws } = this.stage
    const times = Array.from({ length: requests }, () => draws.between(0, duration))
    // requests at the same instant meet in one commit
    const grain = draws.pick([1, 1, Math.ceil(duration / 30)])
    return together(times.map((time) => Effect.delay(Effect.suspend(() => this.request()), time - time % grain)))
  }

  private request(): Effect.Effect<unknown> {
    const { cells: { calls, plans }, stage: { allows, draws } } = this
    const actor = draws.pick(plans.actors)
    const kind = draws.between(0, 99)
    if (kind < 15) return this.anywhere(plans.read(actor))
    if (kind < 19 && allows("bursts")) return this.burst(actor)
    if (kind < 22) return this.convoy(actor)
    if (kind < 36) return this.anywhere(calls.make(plans.forwarding((by) => plans.draw(actor, "send", 2, by)), "tell"))
    const plan = plans.draw(actor, "ask", 2)
    if (kind < 62 && allows("keys")) return this.keyed(plan)
    return this.anywhere(
      Effect.andThen(this.call(plan), kind % 4 === 0 ? Effect.asVoid(plans.read(actor)) : Effect.void)
    )
  }

  /** Some callers give up early. */
  private call(plan: Plan, key?: string): Effect.Effect<unknown, never, DurableActors.DurableActors> {
    const { cells: { calls }, stage: { allows, draws, setting: { tempo } } } = this
    const call = calls.make(plan, draws.pick(["ask", "ask", "ask", "ask", "tell", "execute"]), key)
    return allows("interruptions") && draws.chance(0.1) ? Effect.timeoutOption(call, draws.size(1, tempo)) : call
  }

  /** Many calls or sends for one receiver at once. */
  private burst(actor: string): Effect.Effect<unknown> {
    const { cells: { calls, plans }, stage: { count, draws, used } } = this
    const hasSends = draws.chance(0.5)
    const sender = draws.pick(plans.actors)
    count("burst")
    used("bursts")
    const burst = Array.from({ length: draws.size(3, 16) }, () => {
      if (!hasSends) return plans.draw(draws.pick([actor, actor, sender]), "ask", draws.between(0, 1))
      return plans.sendingTwice(sender, (by) => plans.draw(actor, "send", 0, by))
    })
    return this.anywhere(together(burst.map((plan) => calls.make(plan))))
  }

  /** One actor sends to a slow one in several steps, so some sends are answered while later ones are made. */
  private convoy(actor: string): Effect.Effect<unknown> {
    const { cells: { calls, plans }, stage: { draws, setting: { tempo } } } = this
    const sender = draws.pick(plans.actors)
    const pause = draws.size(tempo / 20, tempo / 2)
    const asks = Array.from({ length: draws.between(3, 6) }, (_, i) => {
      const plan = plans.sendingTwice(sender, (by) => plans.plain(actor, "send", by, draws.between(0, pause)))
      return Effect.delay(calls.make(plan), i * pause)
    })
    return this.anywhere(together(asks))
  }

  /** Calls with one key: at the same moment, later, and with another message. */
  private keyed(plan: Plan): Effect.Effect<unknown> {
    const { cells: { plans }, stage: { count, draws, setting: { options, tempo }, used } } = this
    const number = 1 + (this.keys.get(plan.actor) ?? 0)
    const key = `${number % 7 === 0 ? "long ".repeat(60) : ""}key ${number}`
    this.keys.set(plan.actor, number)
    const [copies, repetitions] = [draws.pick([1, 1, 2, 3]), draws.pick([0, 1, 1, 2])]
    used("keys")
    return Effect.gen({ self: this }, function*() {
      if (copies > 1) count("shared key")
      yield* together(Array.from({ length: copies }, () => this.anywhere(this.call(plan, key))))
      for (let i = 0; i < repetitions; i++) {
        const isLate = options.keyLifetime < 20 * tempo && draws.chance(0.3)
        yield* Effect.sleep(
          isLate ? draws.between(options.keyLifetime >> 1, options.keyLifetime) : draws.size(1, 8 * tempo)
        )
        count("repeated key")
        yield* this.anywhere(this.call(draws.chance(0.1) ? plans.plain(plan.actor, "ask") : plan, key))
      }
    })
  }

  /** Follows the events of some actors, and moves to another node when its own ends. */
  readonly subscribe: Effect.Effect<void, never, Scope.Scope> = Effect.gen({ self: this }, function*() {
    const { cells: { plans }, stage: { draws, setting: { tempo } } } = this
    for (let left = draws.between(2, 5); left > 0; left--) {
      const subscriber: Subscriber = { actor: draws.pick(plans.actors.slice(0, 2)), last: 0 }
      const visit = Effect.suspend(() =>
        Effect.delay(this.anywhere(this.follow(subscriber)), draws.size(1, Math.min(4 * tempo, 5_000)))
      )
      this.subscribers.push(subscriber)
      yield* Effect.forkScoped(Effect.forever(visit))
    }
  })

  private follow(subscriber: Subscriber) {
    const {
      cells: { history, plans: { events }, release },
      stage: { draws, isHealed, setting: { tempo }, violation }
    } = this
    const { actor } = subscriber
    // slow subscribers fall behind by different amounts
    const pause = draws.pick([0, tempo / 2, 2 * tempo])
    const onEvent = ({ event, number }: DurableActor.Numbered<number>): void => {
      if (number !== ++subscriber.last) violation("events have no gap", `${actor} continues with ${number}`)
      history.prove(event)
      history.checks.push(function*(replay) {
        if (events.model.after(replay.lastOf(actor)).get(number)?.event === event) return
        yield ["events are those of the steps", `event ${number} of ${actor} is ${event}`]
      })
    }
    return DurableActor.ref(release.type, actor).pipe(
      Effect.flatMap((ref) =>
        Stream.runForEach(
          DurableActor.events(ref, { after: subscriber.last }),
          (one) => Effect.suspend(() => (onEvent(one), pause === 0 || isHealed() ? Effect.void : Effect.sleep(pause)))
        )
      ),
      Effect.catch((error) => Effect.sync(() => error._tag === "EventsLost" && this.skip(subscriber, error)))
    )
  }

  *missingEvents(replay: Replay): Iterable<Finding> {
    for (const { actor, last } of this.subscribers) {
      const { size } = this.cells.plans.events.model.after(replay.lastOf(actor))
      if (last < size) yield ["events arrive", `a subscriber of ${actor} has ${last} of ${size} events`]
    }
  }

  onRestore(): void {
    this.subscribers.length = 0
    this.removed.clear()
  }

  private skip(subscriber: Subscriber, { after, first, last, message }: DurableActor.EventsLost): void {
    const { cells: { history }, stage: { count, setting: { keptEvents }, violation } } = this
    const wasDeleted = history.steps.some(({ plan }) => plan.actor === subscriber.actor && plan.deletes)
    count("EventsLost")
    if (after + 1 >= first || (last - first + 1 < keptEvents && !wasDeleted)) violation("events are kept", message)
    subscriber.last = first - 1
  }

  /** Removes the dead letters of the well-behaved actors. Most are sent again, by two calls at once. */
  readonly tidy: Effect.Effect<unknown> = this.anywhere(Effect.gen({ self: this }, function*() {
    const deadLetters = yield* Effect.orElseSucceed(Stream.runCollect(DurableActors.deadLetters), () => [])
    const own = [...deadLetters].filter(({ type }) => type !== "Rogue" && type !== "Guest")
    yield* together(own.map((letter) => this.remove(letter)))
  }))

  private remove(letter: DurableActors.DeadLetter) {
    const { cells: { history, plans }, removed, stage: { count, draws, tell, violation } } = this
    const { cause, key, message, tag, type } = letter
    const id: unknown = message && Reflect.get(message, "plan")
    const plan = typeof id === "number" && type === "Specimen" ? plans.all[id] : undefined
    const isDiscarded = plan?.way === "send" && !plans.isProof(plan) && draws.chance(0.15)
    count(isDiscarded ? "discarded message" : "dead letter")
    tell(`the dead letter ${key} of ${plan ? describe(plan) : tag} is removed: ${cause}`)
    if (plan) history.deadLetters.push({ plan, cause, isJob: tag !== "Perform", isDiscarded, isForced: true })
    if (!this.isDeserved(letter, plan)) {
      violation("innocent messages live", `${plan ? describe(plan) : tag}: ${cause}`)
    }
    const removal = Effect.map(
      isDiscarded ? DurableActors.discard(key) : DurableActors.resend(key, { force: true }),
      (isRemoved) => {
        // the dead letters of a repeated reminder share one key
        if (isRemoved && removed.has(key) && !(plan?.way === "reminder" && plan.repeats)) {
          violation("a dead letter is removed once", key)
        }
        if (isRemoved) removed.add(key)
      }
    )
    return together(Effect.replicate(Effect.ignore(removal), draws.between(1, 2)))
  }

  private isDeserved({ cause, tag }: DurableActors.DeadLetter, plan: Plan | undefined): boolean {
    const {
      cells: { calls, history, plans },
      stage: { setting: { options: { maxJobAttempts = 20, stepTimeout = 30_000 } } }
    } = this
    if (/outboxCapacity|maxOutboxBytes/.test(cause)) return true
    // nothing goes wrong in the reminder of `onWake`
    if (plan === undefined || (plan.way === "reminder" && plan.parent === undefined)) return false
    const job = plans.jobs.byResult.get(plan.id)
    // an interruption also ends the delay after a crash
    const isInterrupted = calls.interrupted.has(plan.actor)
    if (cause.includes("by the operator")) return isInterrupted
    const attempts = isInterrupted ? 1 : this.stage.setting.attempts
    // a handler that waits may be too slow, for other actors or in a pause, and a host may be lost three times while a message runs
    const runs = history.runsOf(plan).length + (job?.attempts.length ?? 0)
    const waits = plans.waiting.has(plan)
    if (cause.includes("stepTimeout") && waits) {
      return runs >= attempts && this.stage.now() - history.runsOf(plan)[0]!.beganAt >= stepTimeout
    }
    if (cause.includes("quarantined")) return runs >= 3
    if (tag === "Work") return Math.min(job!.failures, job!.attempts.length) >= maxJobAttempts
    // an earlier attempt may have timed out before it came to its crash
    const crashes =
      history.runsOf(plan).filter((step, i, all) =>
        hasFailed(step) || (waits && (all[i + 1] ?? step).beganAt - step.beganAt >= stepTimeout)
      ).length
    return tag === "Perform" && crashes >= (plan.mishap?.kind === "failure" ? 1 : attempts)
  }
}
