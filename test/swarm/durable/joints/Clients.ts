/**
 * The calls of clients, handlers and jobs. Each is repeated until it succeeds, with one exception, so its plan must commit once, and
 * an attempt that was refused and yet had an effect shows as a second commit.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import type { DurableActors } from "../../../../src/durable/actors/DurableActors.js"
import { together } from "../../workloads/callers.js"
import { type Stage, stampOf } from "../Setting.js"
import type { Fleet } from "./Fleet.js"
import type { History } from "./History.js"
import { describe, type Plan, type Step, type Way } from "./Plan.js"
import { caller } from "./setting.js"
import { type Answer, type Declined, type Perform, type Release, releaseWithMigration } from "./Specimen.js"

export type Failure = DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown

/** `again` means that the call must be repeated. `answer` is the step that has answered an ask. */
type Result = "again" | "KeyReused" | { readonly answer: Step | undefined }

/** A handler gives up a call after this many refusals by a full outbox, because the sends in that outbox may wait for the handler. */
const maxOutboxRefusals = 20

export const send = (
  ref: DurableActor.Ref<Perform>,
  message: Perform,
  way: Way,
  options: DurableActor.CallOptions
): Effect.Effect<Answer | void, Declined | Failure> =>
  way === "ask"
    ? DurableActor.ask(ref, message, options)
    : way === "tell"
    ? DurableActor.tell(ref, message, options)
    : DurableActor.execute(ref, message, options)

/** The options of a call from a handler or a job. */
export const onceFor = ({ id, way }: Plan) => way === "nested" ? { once: `plan ${id}` } : {}

export class Clients {
  private readonly outboxRefusals = new Map<Plan, number>()

  constructor(protected readonly stage: Stage, protected readonly history: History, protected readonly fleet: Fleet) {}

  /** Makes the call of a plan. One with a key is sometimes made twice at once. */
  call(plan: Plan): Effect.Effect<void> {
    const { history, stage: { draws, violation } } = this
    return Effect.gen({ self: this }, function*() {
      const results: Array<Result> = []
      const one = Effect.map(this.insist(plan, plan.way), (result) => results.push(result))
      yield* plan.key !== undefined && draws.chance(0.15) ? together([one, one]) : one
      const [result] = results
      if (typeof result === "object") history.calls.push({ plan, answer: result.answer })
      if (results.includes("KeyReused")) violation("a new key is accepted", describe(plan))
    })
  }

  /** Only a call with a key can be repeated after an unknown outcome. So only that one uses hosts, and short timeouts. */
  insist(plan: Plan, way: Way): Effect.Effect<Exclude<Result, "again">> {
    const { fleet, stage: { draws, setting: { tempo } } } = this
    return this.repeat(Effect.suspend(() => {
      const node = plan.key === undefined ? caller : draws.pick([caller, ...fleet.hosts])
      const timeout = plan.key !== undefined && draws.chance(0.2) ? draws.size(5, 2 * tempo) : undefined
      const attempt = fleet.at(node, (release) => this.attempt(release, plan, way, timeout))
      return Effect.map(attempt, Option.getOrElse((): Result => "again"))
    }))
  }

  /** Asks from a handler or a job, with `once`. */
  nested(release: Release, plan: Plan, isOfHandler = false): Effect.Effect<void, never, DurableActors> {
    const { history, stage: { violation } } = this
    const isGivenUp = () => isOfHandler && (this.outboxRefusals.get(plan) ?? 0) >= maxOutboxRefusals
    return Effect.suspend(() => {
      const before = history.clock
      return Effect.map(this.repeat(this.attempt(release, plan, "ask", undefined), isGivenUp), (result) => {
        if (result === "KeyReused") violation("a later message under a name is accepted", describe(plan))
        else if (plan.repeats && result.answer !== undefined && result.answer.id <= before) {
          violation("a nested call that changed nothing runs again", `step ${result.answer.id} has answered twice`)
        }
      })
    })
  }

  repeat<R>(
    attempt: Effect.Effect<Result, never, R>,
    isGivenUp = () => false
  ): Effect.Effect<Exclude<Result, "again">, never, R> {
    const { tempo } = this.stage.setting
    return Effect.gen(function*() {
      for (let millis = tempo >> 3;; millis = Math.min(2 * millis, 2 * tempo)) {
        const result = yield* attempt
        if (result !== "again") return result
        if (isGivenUp()) return { answer: undefined }
        yield* Effect.sleep(millis)
      }
    })
  }

  private attempt(release: Release, plan: Plan, way: Way, timeout: number | undefined) {
    return Effect.flatMap(DurableActor.ref(release.type, plan.actor), (ref) => {
      const message = release.messageOf(plan.id, 0, plan.way === "nested" ? stampOf(this.stage) : undefined)
      const [options, since] = [{ ...plan.key, ...onceFor(plan), timeout }, this.history.clock]
      this.history.noteCall(plan)
      return Effect.match(send(ref, message, way, options), {
        onSuccess: (answer) => answer ? this.accept(plan, answer, "success") : { answer: undefined },
        onFailure: (error) => "step" in error ? this.accept(plan, error, "failure") : this.explain(plan, error, since)
      })
    })
  }

  /** Takes an answer as the proof of its step. */
  accept(plan: Plan, { seen, step: id }: Answer, outcome: Step["outcome"]): Result {
    const { history, stage: { tell, violation } } = this
    const step = history.steps[id - 1]
    tell(`step ${id} has answered plan ${plan.id}`)
    // where only the classes of two messages are compared, a reused key gets the answer of the first. `keys.ts` judges that
    const isOwn = step?.plan === plan || (plan.key !== undefined && step?.plan.key === plan.key)
    if (!isOwn || step?.outcome !== outcome || step.seen.join() !== seen) {
      violation("an answer is that of its step", `${describe(plan)} got the ${outcome} of step ${id}: ${seen}`)
    }
    history.prove(id)
    return { answer: step }
  }

  /** Reports a failure that nothing in the run explains. */
  explain(plan: Plan, error: Failure, since: number): Result {
    const { history, stage: { tell, violation } } = this
    const reason = error._tag === "StepFailed" ? error._tag : error.reason
    tell(`the call of plan ${plan.id} fails: ${error.message}`)
    if (reason === "KeyReused") return reason
    if (!this.isExplained(plan, error, since)) {
      violation("a call fails for a reason", `${describe(plan)}: ${error.message}`)
    }
    if (reason === "OutboxFull") this.outboxRefusals.set(plan, (this.outboxRefusals.get(plan) ?? 0) + 1)
    if (reason === "Full") history.open("full store", { actor: plan.actor })()
    return "again"
  }

  isExplained(plan: Plan, error: Failure, since: number): boolean {
    const { fleet, history } = this
    const hasKey = plan.key !== undefined || plan.way === "nested"
    if (error._tag === "OutcomeUnknown") return hasKey
    if (error._tag === "StepFailed") return error.message.includes("a planted crash")
    switch (error.reason) {
      case "Unreachable":
      case "Overloaded":
        return true
      case "OutboxFull":
        return this.stage.setting.options.outboxCapacity !== undefined &&
          plan.actions.some(({ changes }) => changes === "send" || changes === "other")
      case "Paused":
        return history.between(since, Infinity).some(({ actor, kind }) => kind === "pause" && actor === plan.actor)
      case "Full":
        // a full store still serves reads
        return history.has("full store") &&
          (hasKey || plan.stamps || plan.actions.some(({ changes }) => changes !== undefined))
      case "Unsupported":
        return fleet.release === releaseWithMigration
      default:
        return false
    }
  }
}
