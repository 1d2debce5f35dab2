/** A steady load on actors that nothing else uses. It shows whether well-behaved actors keep their rate. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { together } from "../workloads/callers.js"
import type { Cells } from "./Cells.js"
import type { Clients } from "./Clients.js"
import { describe, type Plan } from "./joints/Plan.js"
import { day, type Stage } from "./Setting.js"

const rounds = 9

export class Probes {
  /** The time for an answer, and then for the send, the job and the reminder of its step. */
  readonly bound: number

  constructor(private readonly stage: Stage, private readonly cells: Cells, private readonly clients: Clients) {
    this.bound = 6 * stage.setting.tempo + 500
  }

  /**
   * Makes one call in each tempo. An error or a delay beyond the bound and the `grace` violates the law. A call that has waited for
   * `expiresAfter` may end with `SessionExpired`. A new call to its actor must then be answered in the rest of its time.
   */
  run(law: string, grace = 0, expiresAfter = Infinity): Effect.Effect<void> {
    const { now, setting: { tempo }, violation } = this.stage
    const probe = (round: number) =>
      Effect.map(
        Effect.suspend(() => this.probe(round, now(), this.bound + grace, expiresAfter)),
        (problem) => problem && violation(law, problem)
      )
    return together(Array.from({ length: rounds }, (_, round) => Effect.delay(probe(round), round * tempo)))
  }

  private probe(round: number, since: number, bound: number, expiresAfter: number): Effect.Effect<string | undefined> {
    const { clients, cells: { calls, history, plans }, stage: { now } } = this
    return Effect.gen({ self: this }, function*() {
      const plan = this.planOf(round)
      const error = yield* clients.anywhere(calls.make(plan))
      if (Option.isNone(error)) return undefined
      if (error.value?.includes("SessionExpired") && now() - since >= expiresAfter) {
        // that round has the same actor, and other names
        return yield* this.probe(round + rounds, since, bound, Infinity)
      }
      if (error.value !== undefined) return `${describe(plan)}: ${error.value}`
      if (now() - since > bound) return `${describe(plan)} has taken ${now() - since} ms`
      yield* Effect.sleep(bound)
      const late = plans.all.find((next) =>
        next.parent === plan && plans.jobs.byResult.get(next.id)?.millis !== day && history.runsOf(next).length === 0
      )
      return late && `${describe(late)} has not begun ${bound} ms after its step`
    })
  }

  /** Its reminder cancels a job that would not end. */
  private planOf(round: number): Plan {
    const { plans } = this.cells
    const [actor, other] = [plans.bystanders[round % 3]!, plans.bystanders[(round + 1) % 3]!]
    const plan = plans.plain(actor, "ask")
    const [name, reminded] = [`endless ${round}`, plans.plain(actor, "reminder", plan)]
    reminded.actions.push(plans.jobs.cancellation(name))
    plan.actions.push(
      plans.sends.send(plans.plain(other, "send", plan)),
      plans.job(plans.plain(actor, "job", plan)),
      plans.job(plans.plain(actor, "job", plan), { name, millis: day }),
      plans.reminders.schedule(`probe ${round}`, reminded, { kind: "after", millis: 1 })
    )
    return plan
  }
}
