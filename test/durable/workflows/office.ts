/** Workflows whose bodies are the generators of a test, and hosts that run them. */
import { Cause, Effect, Fiber, Layer, Option, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import { targetOf } from "synod/durable/actors/internal/calls/calls"
import { stateJson } from "synod/durable/actors/internal/calls/inspection"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { actorIdOf } from "synod/durable/workflows/internal/execution/data"
import { Execution } from "synod/durable/workflows/internal/execution/declaration"
import { story as onStage } from "../actors/stage.js"

/** A workflow with the payload `{ id }`, which succeeds and fails with strings. */
export const declare = (name = "Job", options = {}) =>
  Workflow.make(name, {
    payload: { id: Schema.String },
    idempotencyKey: ({ id }) => id,
    success: Schema.String,
    error: Schema.String,
    ...options
  })

export const Job = declare()

/** A defect fails such a workflow, and runs its compensations. */
export const capturing = (workflow) => workflow.annotate(Workflow.CaptureDefects, true)

/** Returns the layer of a workflow whose body is a generator function of the id. */
export const body = (generator, workflow = Job) => workflow.toLayer(({ id }) => Effect.gen(() => generator(id)))

export const signalOf = (name) => DurableDeferred.make(name, { success: Schema.String, error: Schema.String })
export const wait = (name) => DurableDeferred.await(signalOf(name))
export const sleep = (name, duration) => DurableClock.sleep({ name, duration })
export const race = (name, effects) =>
  DurableDeferred.raceAll({ name, success: Schema.String, error: Schema.String, effects })

/** Runs `other` if the effect fails, or takes longer than this. */
export const timed = (effect, duration, other) => Effect.catch(Effect.timeout(effect, duration), () => other)

export const start = (id = "a", workflow = Job) => workflow.execute({ id }, { discard: true })
/** Gives the result, or the error after "failed: ", or "interrupted", or the message of a defect after "died: ". */
export const finish = (id = "a", workflow = Job) =>
  Effect.map(Effect.flatMap(Effect.forkChild(Effect.exit(workflow.execute({ id }))), Fiber.join), (exit) => {
    if (exit._tag === "Success") return exit.value
    const error = Cause.squash(exit.cause)
    if (Cause.hasInterruptsOnly(exit.cause)) return "interrupted"
    return Cause.hasDies(exit.cause) ? `died: ${error.message ?? error}` : `failed: ${error}`
  })
export const signal = (name, value = name, id = "a", workflow = Job) =>
  Effect.flatMap(
    DurableDeferred.tokenFromPayload(signalOf(name), { workflow, payload: { id } }),
    (token) => DurableDeferred.succeed(signalOf(name), { token, value })
  )
export const interrupt = (id = "a", workflow = Job) =>
  Effect.flatMap(workflow.executionId({ id }), (executionId) => workflow.interrupt(executionId))
export const resume = (id = "a", workflow = Job) =>
  Effect.flatMap(workflow.executionId({ id }), (executionId) => workflow.resume(executionId))
export const poll = (id = "a", workflow = Job) =>
  Effect.flatMap(workflow.executionId({ id }), (executionId) => workflow.poll(executionId))
    .pipe(Effect.map((found) => Option.isOption(found) ? Option.getOrUndefined(found) : found))

/** The stored state of an execution, or undefined. */
export const stateOf = (id = "a", workflow = Job) =>
  Effect.gen(function*() {
    const actorId = actorIdOf(workflow._tag, yield* workflow.executionId({ id }))
    const json = yield* stateJson(targetOf(yield* DurableActors.DurableActors, Execution, actorId))
    return Option.getOrUndefined(Option.map(json, JSON.parse))
  })

export const statusAfter = (node, millis, id = "a", workflow = Job) =>
  Effect.map(Effect.delay(node.run(stateOf(id, workflow)), millis), ({ status }) => status)

/**
 * A story with an office. Its `log` lists the activities that have begun, and `step` makes one that notes itself there. `host`
 * starts a host with these layers of workflows.
 */
export const story = (name, tell, options = {}) =>
  onStage(name, (stage) => {
    const log = []
    const step = (label, work = Effect.void) =>
      Activity.make({
        name: label,
        success: Schema.String,
        error: Schema.String,
        execute: Effect.suspend(() => {
          log.push(label)
          return Effect.map(work, (value) => typeof value === "string" ? value : label)
        })
      })
    const undoable = (label, work?) =>
      Workflow.withCompensation(step(label, work), () => Effect.ignore(step(`undo ${label}`)))
    const layerOf = (layers, { actors = [], engine = {}, ...settings } = {}) =>
      Layer.provideMerge(
        Layer.mergeAll(Layer.empty, ...[layers].flat()),
        DurableActors.layer([...actors, ActorWorkflows.engine(engine)], settings)
      )
    const host = (node, layers, options = {}) => stage.start(node, layerOf(layers, options))
    const caller = (node, actors = []) => stage.caller(node, [...actors, ActorWorkflows.engine()])
    return tell({ ...stage, caller, host, layerOf, log, step, undoable })
  }, options)
