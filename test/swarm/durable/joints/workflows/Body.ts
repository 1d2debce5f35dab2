/** Runs a drawn program with Effect's own workflows, as an application would, and notes each thing that it does. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as DurableQueue from "effect/workflow/DurableQueue"
import * as Workflow from "effect/workflow/Workflow"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import type { DurableActors } from "../../../../../src/durable/actors/DurableActors.js"
import * as ActorWorkflows from "../../../../../src/durable/workflows/ActorWorkflows.js"
import type { WorkflowEngine, WorkflowInstance } from "../../../../../src/durable/workflows/internal/effectWorkflows.js"
import type { Services as Queues } from "../../../../../src/durable/workflows/internal/queues/services.js"
import type { Services as RateLimits } from "../../../../../src/durable/workflows/internal/rate-limits/services.js"
import { stampOf } from "../../Setting.js"
import type { Failure } from "../Clients.js"
import type { Run } from "../Feature.js"
import type { Plan } from "../Plan.js"
import type { Answer, Declined } from "../Specimen.js"
import type { Journal, Note, Pass } from "./Journal.js"
import { both, type Call, caught, failed, type Part, type Program, type Work } from "./Program.js"

const texts = { success: Schema.String, error: Schema.String }

const declare = (name: string, version: number) =>
  Workflow.make(name, {
    ...texts,
    payload: { number: Schema.Int, padding: Schema.String },
    idempotencyKey: ({ number }) => String(number)
  }).annotate(ActorWorkflows.Version, version)

/** Children have another name, because the pool shares its slots among the names. */
export const declared = ([1, 2] as const).flatMap((version) =>
  [false, true].map((isChild) => ({ version, isChild, workflow: declare(isChild ? "Child" : "Flow", version) }))
)

export const workflowOf = ({ isChild, version }: Program) =>
  declared.find((one) => one.version === version && one.isChild === isChild)!.workflow

export const deferredOf = (name: string) => DurableDeferred.make(name, texts)

const Items = DurableQueue.make({
  ...texts,
  name: "Items",
  payload: { name: Schema.String, millis: Schema.Number, fails: Schema.Boolean },
  idempotencyKey: ({ name }) => name
})

/** Adds the name of each item that it takes to a list. Each attempt has another result. */
export const workerOf = (taken: Array<string>) =>
  DurableQueue.worker(Items, ({ fails, millis, name }) =>
    Effect.suspend(() => {
      const result = `${name}#${taken.push(name)}`
      return Effect.delay(fails ? Effect.fail(result) : Effect.succeed(result), millis)
    }), { concurrency: 2 })

export const interrupted = "interrupted"

export const outcomeOf = (cause: Cause.Cause<unknown>): string =>
  Cause.hasInterruptsOnly(cause) ? interrupted : `${Cause.hasDies(cause) ? "died of " : failed}${Cause.squash(cause)}`

const attemptOf = (activity: string, attempt: number): string => `${activity}/${attempt}`

export const callOf = (activity: string, index: number): string => `call ${index + 1} of ${activity}`

export type Needs = DurableActors | Queues | RateLimits | Scope | WorkflowEngine | WorkflowInstance

type Result = Effect.Effect<string, string, Needs>

export class Body {
  constructor(private readonly run: Run, private readonly journal: Journal, private readonly pass: Pass) {}

  get whole(): Result {
    return Effect.andThen(this.note("begins", ""), this.perform(this.pass.program.body))
  }

  private note(kind: Note["kind"], subject: string, value?: string): Effect.Effect<number> {
    return Effect.sync(() => this.journal.add(this.pass, kind, subject, value))
  }

  private noting(kind: Note["kind"], subject: string, effect: Result): Result {
    return effect.pipe(
      Effect.tapError((error) => this.note(kind, subject, failed + error)),
      Effect.tap((value) => this.note(kind, subject, value))
    )
  }

  private perform(part: Part): Result {
    const own = Effect.flatMap(this.note("asks", part.name), () => this.noting("gets", part.name, this.resultOf(part)))
    const undo = part.kind === "activity" ? part.undo : undefined
    return undo === undefined ?
      own :
      Workflow.withCompensation(
        own,
        (_, cause) =>
          Effect.andThen(this.note("undoes", part.name, outcomeOf(cause)), Effect.ignore(this.activity(undo)))
      )
  }

  private resultOf(part: Part): Result {
    const { name } = part
    switch (part.kind) {
      case "activity":
        return this.activity(part)
      case "signal":
        return DurableDeferred.await(deferredOf(name))
      case "sleep":
        return Effect.as(
          part.way === "plain"
            ? Effect.sleep(part.millis)
            : DurableClock.sleep({
              name,
              duration: part.millis,
              inMemoryThreshold: part.way === "durable" ? 1 : part.millis
            }),
          name
        )
      case "item":
        return DurableQueue.process(Items, { name, millis: part.millis, fails: part.fails })
      case "child":
        return workflowOf(part.program).execute({ number: part.program.number, padding: "" })
      case "catch":
        return Effect.catch(this.perform(part.first), (error) => Effect.succeed(caught(error)))
    }
    const [first, second] = [this.perform(part.first), this.perform(part.second)]
    switch (part.kind) {
      case "sequence":
        return Effect.flatMap(first, (a) => Effect.map(second, (b) => both(a, b)))
      case "parallel":
        return Effect.map(Effect.all([first, second], { concurrency: "unbounded" }), ([a, b]) => both(a, b))
      case "race":
        return Effect.raceFirst(first, second)
      case "durable race":
        return DurableDeferred.raceAll({ ...texts, name, effects: [first, second] })
      case "patch":
        return !this.pass.hasPatches ? first : Effect.flatMap(
          ActorWorkflows.patched(name),
          (applies) => applies ? Effect.andThen(this.note("patches", name), second) : first
        )
    }
  }

  /** Each start has another result, so a replay that gets the result of a second start takes another decision. */
  private activity({ calls, failures, millis, name, retries }: Work): Result {
    const once = Effect.gen({ self: this }, function*() {
      const attempt = yield* Activity.CurrentAttempt
      const execute = Effect.gen({ self: this }, function*() {
        const result = `${name}#${yield* this.note("starts", attemptOf(name, attempt))}`
        for (const [i, call] of calls.entries()) yield* this.call(callOf(name, i), i, call)
        if (millis > 0) yield* Effect.sleep(millis)
        if (attempt <= failures) return yield* Effect.fail(result)
        this.journal.results.add(result)
        return result
      })
      return yield* this.noting("recalls", attemptOf(name, attempt), Activity.make({ ...texts, name, execute }))
    })
    return retries === 0 ? once : Activity.retry(once, { times: retries })
  }

  /** The engine repeats a call through each outage. Only a transaction with a part that was too slow is left to the activity. */
  private call(subject: string, index: number, { plans }: Call): Effect.Effect<unknown, never, DurableActors> {
    const { pass: { release: { messageOf, type } }, run: { clients, design, history, stage: { violation } } } = this
    const [plan, second] = plans
    // all activities use the same names, and each call has another message
    const options = { once: `call ${index}` }
    const stamped = ({ id }: Plan) => messageOf(id, 0, stampOf(this.run.stage))
    const attempt = Effect.suspend((): Effect.Effect<ReadonlyArray<Answer>, Declined | Failure, DurableActors> =>
      second === undefined
        ? Effect.flatMap(
          DurableActor.ref(type, plan!.actor),
          (ref) => Effect.all([DurableActor.ask(ref, stamped(plan!), options)])
        )
        : DurableActor.transaction(plans.map((one) => DurableActor.part(type, one.actor, stamped(one))), options)
    )
    return Effect.gen({ self: this }, function*() {
      yield* this.note("calls", subject)
      for (const one of plans) history.noteCall(one)
      for (;;) {
        const result = yield* Effect.match(attempt, {
          onSuccess: (answers) => answers,
          onFailure: (error) => error._tag === "Declined" ? "it was declined" : error.message
        })
        if (typeof result !== "string") {
          result.forEach((answer, i) => clients.accept(plans[i]!, answer, "success"))
          return yield* this.note("hears", subject, result.map(({ step }) => step).join())
        }
        // the call of a run that is being abandoned may fail just before the run ends
        yield* Effect.sleep(design.tempo >> 2)
        if (!result.includes("transactionTimeout")) violation("a call of an activity outlasts outages", result)
      }
    })
  }
}
