/**
 * A case is a few executions with fixed bodies, and the moves of their clients and operators. No move waits for an execution,
 * because a disturbance lasts until the load of its round has ended. So a case spreads over the rounds.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import * as Activity from "effect/workflow/Activity"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import type { WorkflowEngine } from "../../../../../src/durable/workflows/internal/effectWorkflows.js"
import { actorIdOf, initialOf, type State } from "../../../../../src/durable/workflows/internal/execution/data.js"
import { Execution } from "../../../../../src/durable/workflows/internal/execution/declaration.js"
import { executionIdOf } from "../../../../../src/durable/workflows/internal/execution/ids.js"
import type { Services as Queues } from "../../../../../src/durable/workflows/internal/queues/services.js"
import type { Run } from "../Feature.js"
import { caller } from "../setting.js"
import { deferredOf, type Needs } from "./Body.js"
import type { Customers } from "./Customers.js"
import { append } from "./Ledger.js"
import type { Tuning } from "./tuning.js"

/** It is repeated later if it returns an obstacle. */
export type Move = Effect.Effect<string | void>

export interface Play {
  readonly body: (role: string) => Effect.Effect<unknown, string, Needs>
  readonly worker?: Layer.Layer<never, never, Queues | WorkflowEngine>
  readonly moves: ReadonlyArray<Move>
}

export interface Kind {
  /** Also the name of its workflow, and the id of its ledger. */
  readonly name: string
  readonly law: string
  /** The lifetimes of the engine with which it can run. */
  readonly lifetimes: "short" | "long" | "any"
  readonly play: (self: Case) => Play
}

export class Case {
  readonly workflow
  private readonly play: Play
  private done = 0

  constructor(readonly kind: Kind, readonly run: Run, readonly tuning: Tuning, readonly customers: Customers) {
    this.workflow = Workflow.make(kind.name, {
      payload: { role: Schema.String },
      error: Schema.String,
      idempotencyKey: ({ role }) => role
    }).annotate(Workflow.CaptureDefects, true)
    this.play = kind.play(this)
  }

  get layer() {
    const { body, worker = Layer.empty } = this.play
    return Layer.merge(this.workflow.toLayer(({ role }) => Effect.asVoid(body(role))), worker)
  }

  private get isOver(): boolean {
    return this.done === this.play.moves.length
  }

  /** Makes the next move, and returns its obstacle. */
  private readonly advance: Effect.Effect<string | undefined> = Effect.suspend(() =>
    Effect.map(this.play.moves[this.done]!, (obstacle) => {
      const { kind: { name }, run: { stage: { count, tell } } } = this
      if (typeof obstacle === "string") return `move ${this.done + 1} of the case ${name}: ${obstacle}`
      tell(`the case ${name} has made move ${++this.done}`)
      if (this.isOver) count(`workflow case: ${name}`)
      return undefined
    })
  )

  /** Makes moves for some time beside the load of a round. */
  readonly accompany: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    for (let waits = 0; waits < 5 && !this.isOver;) {
      if ((yield* this.advance) !== undefined) yield* Effect.sleep(++waits * this.run.design.tempo / 6)
    }
  })

  /** Makes all other moves. */
  readonly settle: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    for (let left = this.play.moves.length - this.done; left > 0; left--) {
      yield* this.run.stage.eventually(this.kind.law, this.advance)
    }
  })

  check(holds: boolean, detail: string): void {
    if (!holds) this.run.stage.violation(this.kind.law, detail)
  }

  // ---- For bodies

  /** The call of a run that is being abandoned may fail just before the run ends. Any other failure is a defect. */
  orDieLater<A, E, R>(call: Effect.Effect<A, E, R>): Effect.Effect<A, never, R> {
    return Effect.catch(call, (error) => Effect.delay(Effect.die(error), this.run.design.tempo >> 2))
  }

  write(line: string) {
    return Effect.asVoid(this.orDieLater(append(this.kind.name, line)))
  }

  /** An activity that writes its name into the ledger. */
  step(name: string, before: Effect.Effect<void, string, DurableActors.DurableActors> = Effect.void) {
    const execute = Effect.andThen(before, this.write(name))
    return Effect.gen(function*() {
      yield* Activity.make({ name, error: Schema.String, execute })
    })
  }

  // ---- Moves

  call(call: Parameters<Customers["insist"]>[0]): Move {
    return Effect.asVoid(this.customers.insist(call))
  }

  /** A refusal is the right answer if an earlier attempt has lost its own. The later moves show whether that is so. */
  repair<E extends { readonly _tag: string }>(call: Effect.Effect<unknown, E, DurableActors.DurableActors>): Move {
    let attempts = 0
    return this.call(Effect.suspend(() => {
      const isRepeated = attempts++ > 0
      return Effect.catch(
        call,
        (error) =>
          error._tag === "OperationRefused" ? Effect.sync(() => this.check(isRepeated, `${error}`)) : Effect.fail(error)
      )
    }))
  }

  start(role: string): Move {
    return this.call(this.workflow.execute({ role }, { discard: true }))
  }

  signal(role: string, name: string, value = name): Move {
    const deferred = deferredOf(name)
    const token = DurableDeferred.tokenFromExecutionId(deferred, {
      workflow: this.workflow,
      executionId: this.idOf(role)
    })
    return this.call(DurableDeferred.succeed(deferred, { token, value }))
  }

  /** Waits until the stored execution is like this, and its sends have arrived. It wakes nothing. */
  until(role: string, wanted: State["status"] | ((state: State) => boolean)): Move {
    return Effect.map(this.describe(actorIdOf(this.kind.name, this.idOf(role))), (found) => {
      if (found.isStored === null) return found.problems.join("; ")
      const state: State = found.state === null ? initialOf("") : JSON.parse(found.state)
      const isWanted = typeof wanted === "string" ? state.status === wanted : wanted(state)
      return isWanted && found.sends.items.length === 0
        ? undefined
        : `${role} is ${state.status}: ${state.detail || state.waits}`
    })
  }

  /** With short lifetimes, it waits for the deletion instead. */
  ended(role: string, status: State["status"]): Move {
    const last = this.tuning.lifetime === undefined ? status : "absent"
    return this.until(role, (state) => state.status === last && state.needsAttention !== true)
  }

  /** Lets more than a short lifetime pass. */
  get outlive(): Move {
    const { run: { design: { tempo }, stage: { now } }, tuning: { lifetime } } = this
    let since: number | undefined
    return Effect.sync(() =>
      lifetime !== undefined && now() < (since ??= now()) + lifetime + tempo ? "it is too early" : undefined
    )
  }

  /** Waits until the ledger has exactly these lines. */
  expect(...expected: ReadonlyArray<string>): Move {
    return Effect.map(this.lines, (lines) => {
      const detail = `its ledger has [${lines}] instead of [${expected}]`
      this.check(lines.every((line, i) => line === expected[i]), detail)
      return lines.length < expected.length ? detail : undefined
    })
  }

  get lines(): Effect.Effect<ReadonlyArray<string>> {
    return this.customers.insist(append(this.kind.name), caller)
  }

  describe(actorId: string) {
    return this.customers.insist(Effect.flatMap(DurableActor.ref(Execution, actorId), DurableActors.describe), caller)
  }

  idOf(role: string): string {
    return executionIdOf(this.kind.name, role)
  }
}
