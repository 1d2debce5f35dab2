/** The handlers of the specimen. They perform the actions of a plan, and record each result in the history. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import * as Actor from "../../../../src/actor/Actor.js"
import type { DurableActors } from "../../../../src/durable/actors/DurableActors.js"
import type { Part, Run } from "./Feature.js"
import { type Context, describe, type Host, type Plan, textOf } from "./Plan.js"
import type { Answer, Declined, Perform, State } from "./Specimen.js"

type Needs = DurableActors | Scope

/** Performs the actions of a step from one on. It stays synchronous as long as they are, as most real handlers do. */
const performFrom = (context: Context, first: number): Effect.Effect<void, never, Needs> | undefined => {
  const { plan: { actions }, seen } = context.step
  for (let i = first; i < actions.length; i++) {
    const result = actions[i]!.perform(context)
    if (Effect.isEffect(result)) {
      return Effect.flatMap(result as Effect.Effect<unknown, never, Needs>, (value) => {
        seen.push(textOf(value))
        return performFrom(context, i + 1) ?? Effect.void
      })
    }
    seen.push(textOf(result))
  }
  return undefined
}

export class Handlers {
  /** The plans of `onWake`, by actor: for its first wake, and for the later ones. */
  private readonly wakes = new Map<string, ReadonlyArray<Plan>>()

  constructor(private readonly run: Run, private readonly parts: ReadonlyArray<Pick<Part, "jobsAt" | "wake">>) {
    for (const actor of run.design.actors) {
      this.wakes.set(actor, [this.wakeOf(actor, true), this.wakeOf(actor, false)])
    }
  }

  private wakeOf(actor: string, isFirst: boolean): Plan {
    const plan = Object.assign(this.run.script.plain(actor, "wake"), { stamps: isFirst, repeats: true })
    plan.actions = this.parts.flatMap((part) => part.wake?.(plan, isFirst) ?? [])
    return plan
  }

  behaviorAt(host: Host) {
    const { plans } = this.run.script
    // the runtime calls this function at each wake, so `self` stands for the activation
    return host.release.type.on(
      (self) => ({
        Perform: (state, message) =>
          this.handle(
            { ...host, self, state },
            plans[message.plan]!,
            message,
            (answer, next) => Actor.reply(answer, next)
          ),
        Wake: (state) => {
          const plan = this.wakes.get(self.id)![state["prepared"] === undefined ? 0 : 1]!
          return this.handle({ ...host, self, state }, plan, { cause: 0 }, (_, next) => next) as State // it has no declared failure
        }
      }),
      Object.assign(
        {},
        ...this.parts.map((part) => part.jobsAt?.(host))
      ) as Record<string, () => Effect.Effect<void>>
    )
  }

  private handle<A>(
    given: Omit<Context, "step">,
    plan: Plan,
    { cause, detail }: Pick<Perform, "cause" | "detail">,
    reply: (answer: Answer, next: State) => A
  ): A | Effect.Effect<A, Declined, Needs> {
    const { history, stage: { tell, violation } } = this.run
    const { process, release, self, state: before } = given
    const found = before["last"] ?? 0
    const step = history.begin({ plan, found, cause, detail, process, activation: self, release: release.number })
    const state = plan.isInPlace ? before : { ...before }
    tell(`${process.name} begins step ${step.id} after ${found}: ${describe(plan)}`)
    if (self.id !== plan.actor) violation("a message reaches its actor", `${self.id} has got ${describe(plan)}`)
    // nobody receives the declared failure of a send, so it becomes a dead letter at once
    const fails = plan.fails || (plan.isBroken && plan.way === "send") || step.mishap === "failure"
    const end = (): Answer => {
      if (plan.stamps) state["last"] = step.id
      step.endedAt = history.now(process)
      step.outcome = plan.crashes > 0 ? "crash" : fails ? "failure" : step.mishap ? "crash" : "success"
      tell(`step ${step.id} ends with a ${step.outcome}: ${step.seen.join(" ")}`)
      if (step.outcome !== "crash" || step.mishap === "oversize") return { step: step.id, seen: step.seen.join() }
      if (plan.crashes > 0) plan.crashes--
      throw new Error("a planted crash")
    }
    const succeed = () => reply(end(), plan.stamps ? state : before)
    const rest = performFrom({ ...given, state, step }, 0)
    if (rest === undefined && !fails && step.mishap !== "die" && step.mishap !== "hang") return succeed()
    const hang = () => (plan.stamps && (state["last"] = step.id), Effect.never)
    const fail = () => Effect.fail<Declined>({ _tag: "Declined", ...end() })
    const handler: Effect.Effect<A, Declined, Needs> = fails || step.mishap === "hang"
      ? Effect.flatMap(rest ?? Effect.void, fails ? fail : hang)
      : Effect.map(rest ?? Effect.void, succeed)
    return plan.isStubborn === true ? Effect.uninterruptible(handler) : handler
  }
}
