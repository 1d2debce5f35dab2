/** The calls of the load. None is repeated, so it records each with its outcome, and judges what one call can show. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as DurableActor from "../../../src/durable/actors/DurableActor.js"
import type { DurableActors } from "../../../src/durable/actors/DurableActors.js"
import { currentProcess } from "../../../src/lab/testing/internal/Process.js"
import { Clients, type Failure, onceFor, send } from "./joints/Clients.js"
import { describe, type Plan, type Step, type Way } from "./joints/Plan.js"
import type { Perform, Release } from "./joints/Specimen.js"
import { stampOf } from "./Setting.js"

export const rareEvents = [
  "Unreachable",
  "Overloaded",
  "OutboxFull",
  "Full",
  "Paused",
  "KeyReused",
  "Deadline",
  "SessionExpired",
  "StepFailed"
]

/** How far the clock of a busy node may be ahead of the virtual time, in milliseconds. */
const clockLead = 200

export interface Call {
  readonly plan: Plan
  readonly key: string | undefined
  readonly startedAt: number
  readonly isAfterFaults: boolean
  readonly timeout: number
  /** `taken` is an answer, or the end of a `tell`. `declined` is a refusal or a crash. */
  outcome: "unknown" | "taken" | "failure" | "declined"
  /** The step that has given its declared failure. */
  failure?: Step | undefined
}

const ownProcess = () => Fiber.getCurrent()!.getRef(currentProcess)! // each call runs at a node

/** A step that writes too many rows may crash before its handler ends. */
export const hasFailed = ({ mishap, outcome }: Step): boolean =>
  mishap === "hang" || mishap === "oversize" || (mishap !== undefined && outcome !== "running")

export class Calls extends Clients {
  readonly all: Array<Call> = []
  /** The actors of which the operator may have interrupted a step. */
  readonly interrupted = new Set<string>()

  /** Returns the error, or `undefined` after an answer. */
  make(plan: Plan, way: Way = "ask", key?: string): Effect.Effect<string | undefined, never, DurableActors> {
    return this.withRef(plan, (ref, message) => {
      const call = this.begin(plan, plan.way === "nested" ? `once ${plan.id}` : key)
      return Effect.match(send(ref, message, way, { key, ...onceFor(plan), timeout: call.timeout }), {
        onSuccess: (answer) => {
          if (answer) this.accept(plan, answer, "success")
          return void this.end(call, "taken", way)
        },
        onFailure: (error) => {
          if (error._tag !== "Declined") return this.fail(call, error)
          this.accept(plan, error, "failure")
          call.failure = this.history.steps[error.step - 1]
          return void this.end(call, "failure", "its declared failure")
        }
      })
    })
  }

  override nested(_: Release, plan: Plan): Effect.Effect<void, never, DurableActors> {
    return Effect.asVoid(this.make(plan))
  }

  /** Asks with a plan that changes nothing. Returns the error, if there is one. */
  read(plan: Plan): Effect.Effect<string | undefined, never, DurableActors> {
    const { violation } = this.stage
    return this.withRef(plan, (ref, message) =>
      Effect.match(DurableActor.ask(ref, message), {
        onSuccess: (answer) => void this.accept(plan, answer, "success"),
        onFailure: (error) => {
          if (error._tag === "Declined") return void this.accept(plan, error, "failure")
          if (error._tag === "Refused" && error.reason === "Full") violation("a full store serves reads", plan.actor)
          if (error._tag === "StepFailed") violation("a step fails for a reason", error.message)
          return error.message
        }
      }))
  }

  private withRef<A>(
    { actor, id, way }: Plan,
    use: (ref: DurableActor.Ref<Perform>, message: Perform) => Effect.Effect<A>
  ) {
    return Effect.suspend(() => {
      const { messageOf, type } = this.fleet.running.get(ownProcess().name)!
      const stamp = way === "nested" ? stampOf(this.stage) : undefined
      return Effect.flatMap(DurableActor.ref(type, actor), (ref) => use(ref, messageOf(id, 0, stamp)))
    })
  }

  /** Call it before a backup. Its result forgets the later outcomes, but not the dead letters, which the backup may have. */
  mark(): () => void {
    const { all, history } = this
    const [rewind, ended] = [history.mark(), new Set(all.filter(({ outcome }) => outcome !== "unknown"))]
    return () => {
      const letters = [...history.deadLetters]
      rewind()
      for (const letter of letters.slice(history.deadLetters.length)) history.deadLetters.push(letter)
      history.open("restore")()
      for (const call of all) if (!ended.has(call)) call.outcome = "unknown"
    }
  }

  begin(plan: Plan, key?: string): Call {
    const { draws, isHealed, now, setting: { options: { timeout }, tempo } } = this.stage
    const isHasty = plan.way === "ask" && !isHealed() && draws.chance(0.25)
    // each actor has its own keys
    const call: Call = {
      plan,
      key: key && `${key} at ${plan.actor}`,
      startedAt: now(),
      isAfterFaults: isHealed(),
      timeout: isHasty ? draws.size(tempo, 4 * tempo) : timeout,
      outcome: "unknown"
    }
    // a key may expire, so `judgeCalls` counts the steps of such a plan
    plan.repeats ||= key !== undefined
    this.all.push(call)
    this.stage.tell(`a call of ${describe(plan)} begins${key === undefined ? "" : ` with the key ${key}`}`)
    return call
  }

  private end(call: Call, outcome: Call["outcome"], text: string): void {
    const { now, setting: { options: { timeout }, tempo }, violation } = this.stage
    const millis = now() - call.startedAt
    if (call.isAfterFaults && millis > timeout + 2 * tempo + clockLead) {
      violation("a call ends at its deadline", `${describe(call.plan)} has taken ${millis} ms`)
    }
    call.outcome = outcome
    this.stage.tell(`a call of ${describe(call.plan)} ends: ${text}`)
  }

  private fail(call: Call, error: Failure): string {
    const { count, violation } = this.stage
    const reason = error._tag === "StepFailed" ? error._tag : error.reason
    count(reason)
    this.end(call, error._tag === "OutcomeUnknown" ? "unknown" : "declined", error.message)
    if (!this.hasReason(call, reason, error.message)) {
      violation("a call fails for a reason", `${describe(call.plan)}: ${error.message}`)
    }
    return error.message
  }

  private hasReason({ key, plan, startedAt, timeout }: Call, reason: string, message: string): boolean {
    const { history, stage: { setting: { options: { stepTimeout = 30_000 } } } } = this
    // a handler may just have blocked the caller's process, whose fiber runs this
    const now = () => history.now(ownProcess())
    const steps = history.runsOf(plan)
    const failed = steps.filter(hasFailed)
    const hasTimedOut = (one: Step) => one.outcome === "running" && now() - one.beganAt >= stepTimeout - clockLead
    const isInterrupted = this.interrupted.has(plan.actor) && steps.some(({ outcome }) => outcome === "running")
    switch (reason) {
      case "StepFailed":
        return failed.some(({ beganAt }) => beganAt >= startedAt) ||
          (message.includes("by the operator") && this.interrupted.has(plan.actor)) ||
          (message.includes("stepTimeout") && now() - startedAt >= stepTimeout - clockLead)
      case "Deadline":
        return now() - startedAt >= timeout - clockLead
      case "KeyReused":
        return failed.length > 0 ||
          (message.includes("dead letter") && (isInterrupted || steps.some(hasTimedOut))) ||
          this.all.some((other) => other.key === key && other.plan !== plan)
      default:
        return reason !== "TooLarge" && reason !== "Unsupported" && reason !== "Deadlock"
    }
  }
}
