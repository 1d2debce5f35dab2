/** The clients that start, signal, interrupt and pause executions. Each of their calls is repeated until it is answered. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import type { WorkflowEngine } from "../../../../../src/durable/workflows/internal/effectWorkflows.js"
import { actorIdOf } from "../../../../../src/durable/workflows/internal/execution/data.js"
import { Execution } from "../../../../../src/durable/workflows/internal/execution/declaration.js"
import { maxValueBytesOf } from "../../../../../src/durable/workflows/internal/settings.js"
import { together } from "../../../workloads/callers.js"
import type { Run } from "../Feature.js"
import { caller } from "../setting.js"
import { deferredOf, outcomeOf, workflowOf } from "./Body.js"
import type { Journal } from "./Journal.js"
import { familyOf, partsOf, type Program, type Signal, textOf } from "./Program.js"

type Needs = DurableActors.DurableActors | WorkflowEngine

export class Customers {
  /** The signals that were first sent after the interruption of their execution had been answered. */
  readonly tooLate = new Set<string>()
  private readonly ids = new Map<Program, string>()
  private readonly interrupted = new Set<Program>()
  /** The calls that are left for a later round. */
  private later: Array<Effect.Effect<unknown>> = []

  constructor(private readonly run: Run, private readonly journal: Journal) {}

  /** The methods of the engine die if their node stops. */
  insist<A>(call: Effect.Effect<A, unknown, Needs>, node?: string): Effect.Effect<A> {
    const { fleet, stage: { draws, setting: { tempo }, tell } } = this.run
    const attempt = Effect.catchCause(Effect.asSome(call), (cause) => {
      tell(`a call of a workflow's client has ${outcomeOf(cause)}`)
      return Effect.succeedNone
    }) as Effect.Effect<Option.Option<A>, never, DurableActors.DurableActors> // each node of this run has the engine
    return Effect.gen(function*() {
      for (;; yield* Effect.sleep(tempo >> 1)) {
        const answer = Option.flatten(yield* fleet.at(node ?? draws.pick([caller, ...fleet.hosts]), () => attempt))
        if (Option.isSome(answer)) return answer.value
      }
    })
  }

  idOf(program: Program): string {
    return this.ids.get(program) ?? ""
  }

  actorIdOf(program: Program): string {
    return actorIdOf(workflowOf(program)._tag, this.idOf(program))
  }

  refOf(program: Program) {
    return DurableActor.ref(Execution, this.actorIdOf(program))
  }

  /** Starts an execution, and makes those of its calls that belong to the present round. */
  begin(root: Program): Effect.Effect<void> {
    const { design: { tempo }, stage: { draws, tell } } = this.run
    return Effect.gen({ self: this }, function*() {
      const family = familyOf(root)
      for (const program of family) {
        const { body, number, version } = program
        tell(`execution ${number} has version ${version} and the body ${textOf(body)}`)
        this.ids.set(program, yield* this.insist(workflowOf(program).executionId({ number, padding: "" }), caller))
      }
      const signals = (time: Signal["time"]) =>
        family.flatMap((program) =>
          partsOf(program.body).flatMap((part) =>
            part.kind === "signal" && part.time === time ? [{ name: part.name, send: this.send(program, part) }] : []
          )
        )
      yield* together(signals("early").map(({ send }) => send))
      const start = Effect.gen({ self: this }, function*() {
        yield* this.start(root)
        for (const { send } of signals("late")) this.later.push(send)
        if (draws.chance(0.1)) this.later.push(this.pause(draws.pick(family)))
        if (!root.isDoomed) return
        const time = draws.pick(["late", "soon", "on cue", "on cue"])
        if (time === "late") this.later.push(this.interrupt(root))
        else if (time === "soon") yield* Effect.delay(this.interrupt(root), draws.between(0, 2 * tempo))
        else yield* this.onCue(draws.pick(partsOf(root.body)).name, this.interrupt(root))
      })
      yield* together([start, ...signals("on cue").map(({ name, send }) => this.onCue(name, send))])
    })
  }

  /** Makes each of the calls that were left with this probability. */
  continue(probability: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { design: { tempo }, stage: { draws } } = this.run
      const due = this.later.filter(() => draws.chance(probability))
      this.later = this.later.filter((call) => !due.includes(call))
      return together(due.map((call) => Effect.delay(call, draws.between(0, 2 * tempo))))
    })
  }

  /** Each start of an execution must have the same payload. */
  private readonly paddings = new Map<number, string>()

  /** A large entry makes the pages short in which a run reads its history. */
  private start(program: Program): Effect.Effect<unknown> {
    const isLarge = this.run.stage.draws.chance(0.1)
    if (isLarge) this.run.stage.count("a history is read in short pages")
    return this.insist(Effect.flatMap(DurableActors.DurableActors, ({ env }) => {
      const padding = this.paddings.get(program.number) ?? "x".repeat(isLarge ? maxValueBytesOf(env) / 4 : 0)
      this.paddings.set(program.number, padding)
      return workflowOf(program).execute({ number: program.number, padding }, { discard: true })
    }))
  }

  /** Makes a call just after a body has asked for a part. It then often arrives while the run is about to rest, or to leave the memory. */
  private onCue(name: string, send: Effect.Effect<void>): Effect.Effect<void> {
    const { design: { tempo }, stage: { draws } } = this.run
    const { cues } = this.journal
    const cue = Effect.callback<void>((resume) => void cues.push({ name, give: () => resume(Effect.void) }))
    return Effect.flatMap(
      Effect.timeoutOption(cue, 2 * tempo),
      (asked) =>
        Option.isSome(asked) ? Effect.delay(send, draws.size(1, 120)) : Effect.sync(() => void this.later.push(send))
    )
  }

  /** Sometimes a second signal of the same name follows, which must change nothing. */
  private send(program: Program, { fails, name }: Signal): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { draws, tell } = this.run.stage
      const deferred = deferredOf(name)
      const token = DurableDeferred.tokenFromExecutionId(deferred, {
        workflow: workflowOf(program),
        executionId: this.idOf(program)
      })
      if (this.interrupted.has(program)) this.tooLate.add(name)
      yield* this.insist(
        fails
          ? DurableDeferred.fail(deferred, { token, error: name })
          : DurableDeferred.succeed(deferred, { token, value: name })
      )
      tell(`execution ${program.number} has been sent ${name}`)
      if (draws.chance(0.1)) yield* this.insist(DurableDeferred.succeed(deferred, { token, value: "the second" }))
    })
  }

  private interrupt(program: Program): Effect.Effect<void> {
    return Effect.map(this.insist(workflowOf(program).interrupt(this.idOf(program))), () => {
      this.run.stage.tell(`execution ${program.number} has been interrupted`)
      this.interrupted.add(program)
    })
  }

  private pause(program: Program): Effect.Effect<unknown> {
    const { design: { tempo }, stage: { count, draws, tell } } = this.run
    return Effect.gen({ self: this }, function*() {
      yield* this.insist(Effect.flatMap(this.refOf(program), DurableActors.pause), caller)
      tell(`execution ${program.number} is paused`)
      count("an execution is paused")
      yield* Effect.sleep(draws.between(0, 2 * tempo))
      yield* this.insist(Effect.flatMap(this.refOf(program), DurableActors.resume), caller)
    })
  }

  /** Joins an execution that has started, and waits for its outcome. */
  resultOf(program: Program): Effect.Effect<string> {
    const joined = Effect.suspend(() =>
      workflowOf(program).execute({ number: program.number, padding: this.paddings.get(program.number) ?? "" })
    )
    return this.insist(Effect.matchCause(joined, { onSuccess: (value) => value, onFailure: outcomeOf }), caller)
  }
}
