/** A steady load on actors that nothing else uses. It shows whether well-behaved actors keep their rate. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { together } from "../workloads/callers.js"
import type { Clients } from "./Clients.js"
import type { Parts } from "./Parts.js"
import { describe, type Operation } from "./Script.js"
import { day, type Stage } from "./Setting.js"

const rounds = 9

export class Probes {
  /** The time for an answer, and then for the send, the job and the reminder of its step. */
  readonly bound: number

  constructor(private readonly stage: Stage, private readonly parts: Parts, private readonly clients: Clients) {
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
    const { clients, parts: { calls, history, script }, stage: { now } } = this
    return Effect.gen(this, function*() {
      const operation = this.operationOf(round)
      const error = yield* clients.anywhere(calls.ask(operation))
      if (Option.isNone(error)) return undefined
      if (error.value?.includes("SessionExpired") && now() - since >= expiresAfter) {
        // that round has the same actor, and other names
        return yield* this.probe(round + rounds, since, bound, Infinity)
      }
      if (error.value !== undefined) return `${describe(operation)}: ${error.value}`
      if (now() - since > bound) return `${describe(operation)} has taken ${now() - since} ms`
      yield* Effect.sleep(bound)
      const late = script.operations.find((next) =>
        next.parent === operation && next.work?.millis !== day && history.executionsOf(next).length === 0
      )
      return late && `${describe(late)} has not begun ${bound} ms after its step`
    })
  }

  /** Its reminder cancels a job that would not end. */
  private operationOf(round: number): Operation {
    const { script } = this.parts
    const [cell, other] = [script.bystanders[round % 3]!, script.bystanders[(round + 1) % 3]!]
    const operation = script.plain(cell, "call")
    const [result, reminded] = [script.plain(cell, "job", operation), script.plain(cell, "reminder", operation)]
    result.work = { isGuarded: false, millis: 0, failures: 0, ask: undefined }
    const [name, endless] = [`endless ${round}`, script.plain(cell, "job", operation)]
    endless.work = { ...result.work, millis: day }
    reminded.actions = [{ _tag: "CancelJob", name }]
    operation.actions = [
      { _tag: "Send", next: script.plain(other, "send", operation) },
      { _tag: "Job", name: undefined, next: result },
      { _tag: "Job", name, next: endless },
      { _tag: "Remind", name: `probe ${round}`, timing: { kind: "after", millis: 1 }, next: reminded }
    ]
    return operation
  }
}
