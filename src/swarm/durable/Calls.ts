/** The calls of clients, handlers and jobs. It records each with its outcome, and judges what one call can show. */
import * as Effect from "effect/Effect"
import * as DurableActor from "../../durable/DurableActor.js"
import type { DurableActors } from "../../durable/DurableActors.js"
import * as Fibers from "../../edition/Fibers.js"
import { currentProcess } from "../../lab/testing/internal/Process.js"
import type { Call, Execution, History } from "./History.js"
import { Execute, Forward, Read, type Types } from "./messages.js"
import { type Cell, describe, nameOf, type Operation } from "./Script.js"
import type { Stage } from "./Setting.js"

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

type Failure = DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown

/** The key under which the history has the automatic key of an operation. */
const automaticKey = ({ id }: Operation): string => `automatic ${id}`

export class Calls {
  constructor(private readonly stage: Stage, private readonly history: History, private readonly types: Types) {}

  /** Returns the error, or `undefined` after an answer. */
  ask(operation: Operation, key?: string): Effect.Effect<string | undefined, never, DurableActors> {
    return this.await(operation, key, (ref, message, timeout) => DurableActor.ask(ref, message, { key, timeout }))
  }

  /** Like `ask`, but a success does not name its execution. */
  execute(operation: Operation, key?: string): Effect.Effect<string | undefined, never, DurableActors> {
    return this.await(
      operation,
      key,
      (ref, message, timeout) => Effect.as(DurableActor.execute(ref, message, { key, timeout }), undefined)
    )
  }

  private await(
    operation: Operation,
    key: string | undefined,
    send: (
      ref: DurableActor.Ref<Execute>,
      message: Execute,
      timeout: number
    ) => Effect.Effect<number | undefined, number | Failure>
  ): Effect.Effect<string | undefined, never, DurableActors> {
    const { history, stage: { violation } } = this
    return Effect.flatMap(this.types.refTo(operation.cell), (ref) => {
      const call = this.begin(operation, operation.way === "ask" ? automaticKey(operation) : key)
      const floor = call.key === undefined ? history.floorOf(operation.cell) : 0
      const answer = (id: number | undefined, outcome: "taken" | "failure"): undefined => {
        this.end(call, outcome, `${id ?? "executed"}`)
        if (id === undefined) return
        const execution = call.answer = history.execution(id)
        if (execution?.operation !== operation) violation("an answer belongs to its call", describe(operation))
        else if (outcome === "taken") history.expose(id, "its caller")
        else history.readings.push({ cell: operation.cell, floor, state: execution.previous })
      }
      return Effect.match(send(ref, new Execute({ operation: operation.id, cause: 0 }), call.timeout), {
        onSuccess: (id) => answer(id, "taken"),
        onFailure: (error) => typeof error === "number" ? answer(error, "failure") : this.fail(call, error)
      })
    })
  }

  /** Tells the actor of an operation, or another one that forwards it. */
  tell(operation: Operation, key?: string, via?: Cell): Effect.Effect<string | undefined, never, DurableActors> {
    return Effect.flatMap(this.types.refTo(via ?? operation.cell), (ref) => {
      const call = this.begin(operation, key)
      const fields = { operation: operation.id }
      const message = via === undefined ? new Execute({ ...fields, cause: 0 }) : new Forward(fields)
      return Effect.match(DurableActor.tell(ref, message, { key, timeout: call.timeout }), {
        onSuccess: () => void this.end(call, "taken", "told"),
        onFailure: (error) => this.fail(call, error)
      })
    })
  }

  /** Returns the state of an actor, or the error. */
  read(cell: Cell): Effect.Effect<number | string, never, DurableActors> {
    const { history, stage: { violation } } = this
    return Effect.flatMap(this.types.refTo(cell), (ref) => {
      const floor = history.floorOf(cell)
      return Effect.match(DurableActor.ask(ref, new Read()), {
        onSuccess: (state) => {
          history.readings.push({ cell, floor, state })
          history.expose(state, "a read")
          return state
        },
        onFailure: (error) => {
          if (error._tag === "Refused" && error.reason === "Full") violation("a full store serves reads", nameOf(cell))
          if (error._tag === "StepFailed") violation("a step fails for a reason", error.message)
          return error.message
        }
      })
    })
  }

  private begin(operation: Operation, key: string | undefined): Call {
    const { draws, isHealed, now, setting: { options: { timeout }, tempo } } = this.stage
    const isHasty = operation.way === "call" && !isHealed() && draws.chance(0.25)
    // each actor has its own keys
    const call: Call = {
      operation,
      key: key && `${key} at ${nameOf(operation.cell)}`,
      startedAt: now(),
      isAfterFaults: isHealed(),
      timeout: isHasty ? draws.size(tempo, 4 * tempo) : timeout,
      outcome: "unknown"
    }
    this.history.calls.push(call)
    this.stage.tell(`a call of ${describe(operation)} begins${key === undefined ? "" : ` with the key ${key}`}`)
    return call
  }

  private end(call: Call, outcome: Call["outcome"], text: string): void {
    const { now, setting: { options: { timeout }, tempo }, violation } = this.stage
    const millis = now() - call.startedAt
    if (call.isAfterFaults && millis > timeout + 2 * tempo + clockLead) {
      violation("a call ends at its deadline", `${describe(call.operation)} has taken ${millis} ms`)
    }
    call.outcome = outcome
    this.stage.tell(`a call of ${describe(call.operation)} ends: ${text}`)
  }

  private fail(call: Call, error: Failure): string {
    const { count, violation } = this.stage
    const reason = error._tag === "StepFailed" ? error._tag : error.reason
    count(reason)
    this.end(call, error._tag === "OutcomeUnknown" ? "unknown" : "declined", error.message)
    if (!this.isExplained(call, reason, error.message)) {
      violation("a call fails for a reason", `${describe(call.operation)}: ${error.message}`)
    }
    return error.message
  }

  private isExplained({ key, operation, startedAt, timeout }: Call, reason: string, message: string): boolean {
    const { history, stage, stage: { setting: { options: { stepTimeout = Infinity } } } } = this
    // a handler may just have blocked the caller's process, whose fiber runs this
    const now = () => stage.now() + (Fibers.refOf(Fibers.current()!, currentProcess)?.clock.lead ?? 0)
    const executions = history.executionsOf(operation)
    const failed = executions.filter(({ hasFailed }) => hasFailed)
    const hasTimedOut = (one: Execution) => !one.hasEnded && now() - one.startedAt >= stepTimeout - clockLead
    const isInterrupted = history.interrupted.has(operation.cell) && executions.some(({ hasEnded }) => !hasEnded)
    switch (reason) {
      case "StepFailed":
        return failed.some((execution) => execution.startedAt >= startedAt) ||
          (message.includes("by the operator") && history.interrupted.has(operation.cell)) ||
          (message.includes("stepTimeout") && now() - startedAt >= stepTimeout - clockLead)
      case "Deadline":
        return now() - startedAt >= timeout - clockLead
      case "KeyReused":
        return failed.length > 0 ||
          (message.includes("dead letter") && (isInterrupted || executions.some(hasTimedOut))) ||
          history.calls.some((other) => other.key === key && other.operation !== operation)
      default:
        return reason !== "TooLarge" && reason !== "Unsupported" && reason !== "Deadlock"
    }
  }
}
