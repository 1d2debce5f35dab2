/** The methods of Effect's `WorkflowEngine`. Inside of a body they are operations of its run, and elsewhere calls of an actor. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { AnyRequest, Success, Tagged } from "../../../actor/Actor.js"
import { withFiber } from "../../../actor/internal/fiber.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Requests from "../../../fibers/Requests.js"
import { mayOnlyRead, refuseWrite, sendOr } from "../../actors/internal/calls/openTransactions.js"
import { hasHadEffect3 } from "../../actors/internal/deploys/workflowEditions.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { RunningWork } from "../../actors/internal/runtime/Shutdown.js"
import { CurrentOrigin } from "../../actors/internal/step/Origin.js"
import { Client } from "./client.js"
import { details } from "./defects.js"
import { writeAliases } from "./effect3/aliases.js"
import {
  type AnyWorkflow,
  Complete,
  CompletedDeferred,
  type Encoded,
  type Engine as WorkflowEngine,
  engineOf,
  type Instance,
  type Result,
  suspended,
  WorkflowInstance
} from "./effectWorkflows.js"
import type { Engine } from "./Engine.js"
import { actorIdOf, hasEnded, keys, queuePrefix } from "./execution/data.js"
import { elsewhere, Execution, Interrupt, Look, Resume, type Start, type Summary } from "./execution/declaration.js"
import { keyIn } from "./execution/ids.js"
import { decodeResult, exitOf } from "./exits.js"
import { unlessHeld } from "./heldDefects.js"
import { resultOfItem } from "./items.js"
import { awaitEndHere } from "./neighbours.js"
import { isSamePayload, refusalOfStart } from "./payloads.js"
import { checked, idOf, refusedSignal, signalOf, startOf } from "./requests.js"
import { activity } from "./run/activities.js"
import { keyless } from "./run/calls.js"
import * as operations from "./run/operations.js"
import { type Scene, sceneOf } from "./run/Run.js"
import { maxValueBytesOf, maxWorkflowLength } from "./settings.js"
import { subjectOf } from "./transitions.js"

const inScene = <A>(f: (scene: Scene | undefined, instance: Instance) => Effect.Effect<A>): Effect.Effect<A> =>
  withFiber((fiber) => {
    const instance = Context.getOrUndefined(fiber.context, WorkflowInstance)
    return f(sceneOf(fiber), instance!) // a scene has one
  })

/** Passes where the running fiber is, if it belongs to a body. One that has outlived its activity or its run does not. */
const located = <A>(f: (scene: Scene | undefined, instance: Instance) => Effect.Effect<A>): Effect.Effect<A> =>
  inScene((scene, instance) => {
    if (scene === undefined || scene.run.setup.isDry === true) return f(scene, instance)
    const { run, within } = scene
    const isOutside = run.phase._tag === "Over" || (within?.origin.isEnded === true && !within.origin.isCutOff)
    return isOutside
      ? Effect.provideService(f(undefined, instance), CurrentOrigin, keyless(run.setup.origin))
      : f(scene, instance)
  })

export const inBody = <A>(what: string, f: (scene: Scene, instance: Instance) => Effect.Effect<A>): Effect.Effect<A> =>
  inScene((scene, instance) =>
    scene === undefined
      ? Effect.die(new Error(`${what} works only in a workflow that runs on durable actors`))
      : f(scene, instance)
  )

/** An id of Effect 3 leads to a newer execution only after it has got a start. */
const addressOf = (scene: Scene | undefined, actorId: string): string => {
  const newId = scene?.run.setup.oldIds?.newIds.get(actorId)
  const isKnown = actorId === scene?.run.setup.actorId || scene?.run.history.started.has(keys.child(actorId))
  return newId === undefined || isKnown ? actorId : newId
}

/** A workflow repeats the call until it is answered, and others until their time is over. */
export const ask = <Q extends Tagged & AnyRequest>(
  engine: Engine,
  actorId: string,
  request: Q
): Effect.Effect<Success<Q>> =>
  Effect.flatMap(engine.ground.node, (node) =>
    located((scene) => {
      const client = new Client(node, request._tag === "Start" ? actorId : addressOf(scene, actorId))
      if (scene?.run.isAbandoned === true) return Effect.interrupt
      if (scene?.run.setup.isDry) return scene.run.setup.link.line.ask(request)
      if (scene !== undefined) {
        const { origin, place } = scene.run.setup
        const call = client.ask(request, { report: place.report })
        return scene.run.busy(Effect.provideService(call, CurrentOrigin, keyless(origin)))
      }
      const now = () => engine.ground.mode.readTime(node.env.tasks.now) ?? 0
      const deadline = now() + engine.settings.timeout
      return client.ask(request, { isOver: () => now() >= deadline })
    }))

const resultOf = (workflow: AnyWorkflow, { exit, status }: Summary): Effect.Effect<Result | undefined> => {
  if (hasEnded(status)) {
    return Effect.map(Effect.orDie(decodeResult(workflow, exit)), (decoded) => new Complete({ exit: decoded }))
  }
  if (status !== "waiting" && status !== "suspended" && status !== "blocked") return Effect.succeed(undefined)
  const failure = exit === "" ? undefined : exitOf(exit)
  return Effect.succeed(suspended(failure?._tag === "Failure" ? Cause.die(Cause.squash(failure.cause)) : undefined))
}

/** Waits until an execution has ended, or with `orRests` until it cannot go on by itself. It outlasts any outage. */
const follow = Effect.fnUntraced(function*(engine: Engine, actorId: string, first: Summary, orRests: boolean) {
  const client = new Client(yield* engine.ground.node, first.movedTo ?? actorId)
  const target = first.status === "running" ? engine.ground.mode.shortcut(client.target) : undefined
  const outcome = target && (yield* awaitEndHere(target, first.event))
  let summary = { ...first, ...outcome }
  let event = first.event
  const isOver = ({ status }: Summary) => hasEnded(status) || (orRests && status !== "running" && status !== "absent")
  while (!isOver(summary)) {
    if (summary.status === "absent") {
      return yield* Effect.die(
        new Error(`the execution ${actorId} no longer exists: its retention has ended, or it was purged`)
      )
    }
    event = yield* client.awaitEvent(event, orRests ? ["rest", "end"] : ["end"])
    summary = yield* client.ask(new Look())
    event = Math.max(event, summary.event)
  }
  return summary
})

/** Sends an execution a message that needs no answer. It joins an open SQL transaction or the step of a handler, and otherwise it runs `direct`. */
const inTransactionOr = <A>(
  env: Environment,
  explicit: "interrupt" | "signal" | "start",
  { actorId, message }: { readonly actorId: string; readonly message: Effect.Effect<Tagged> },
  direct: Effect.Effect<A>
): Effect.Effect<A | void> =>
  sendOr(env, {
    type: Execution,
    rows: Effect.map(message, (one) => [{ id: actorId, message: one }]),
    title: `the ${explicit} of ${actorId}`,
    explicit
  }, direct)

/** Dies if the key has another payload. The caller compares once more, because its Schema may be newer than that of the host. */
const startDirectly = (engine: Engine, workflow: AnyWorkflow, actorId: string, request: Start) =>
  Effect.tap(ask(engine, actorId, request), ({ firstPayload }) => {
    if (firstPayload === undefined) return Effect.void
    const cause = refusalOfStart(subjectOf(actorId, keyIn(actorId, request.payload)))
    return Effect.flatMap(
      isSamePayload(workflow.payloadSchema, JSON.parse(request.payload), firstPayload),
      (isSame) => isSame ? Effect.void : Effect.die(new Error(cause))
    )
  })

const execute = (
  engine: Engine,
  workflow: AnyWorkflow,
  { detached, discard, executionId, payload }: Parameters<Encoded["execute"]>[1]
): Effect.Effect<Result | void> =>
  Effect.flatMap(engine.ground.node, ({ env }) =>
    located((scene, instance) => {
      const start = startOf(workflow, executionId, payload, maxValueBytesOf(env))
      const { actorId, message, text, version } = start
      if (scene !== undefined) {
        const given = {
          workflow,
          actorId,
          version,
          payload: text,
          isAwaited: !discard,
          isDetached: detached === true
        }
        const child = Effect.suspend(() => operations.child(scene, instance, given))
        if (scene.within === undefined) return child
        if (discard) return inTransactionOr(env, "start", start, child)
        return withFiber((fiber) => mayOnlyRead(fiber) ? refuseWrite(`the start of ${actorId}`) : child)
      }
      const started = Effect.flatMap(message, (request) => startDirectly(engine, workflow, actorId, request))
      if (discard) return inTransactionOr(env, "start", start, Effect.asVoid(started))
      const limitsWaiting = workflow.suspendedRetrySchedule !== undefined
      return started.pipe(
        Effect.flatMap((first) => unlessHeld(engine, actorId, follow(engine, actorId, first, limitsWaiting))),
        Effect.flatMap((last) => resultOf(workflow, last))
      )
    }))

const deferredDone = (engine: Engine, options: Parameters<Encoded["deferredDone"]>[0]): Effect.Effect<void> =>
  Effect.flatMap(Effect.zip(engine.ground.node, CompletedDeferred), ([{ env }, deferred]) =>
    located((scene) => {
      const { deferredName: name, exit } = options
      const isOfItem = name.startsWith(queuePrefix)
      const detail = isOfItem ? engine.ground.mode.forOperators(details.full) : undefined
      const { actorId, message } = signalOf(options, deferred, maxValueBytesOf(env), detail)
      const own = scene?.run.setup.actorId === actorId ? scene : undefined
      if (own !== undefined && !operations.isResult(own.run, exit)) return Effect.void
      const direct = Effect.flatMap(message, (signal) => {
        if (own !== undefined) return operations.complete(own, name, signal.exit)
        return Effect.flatMap(
          ask(engine, actorId, signal),
          (refusal) => refusal === null ? Effect.void : refusedSignal(actorId, name, refusal || elsewhere)
        )
      })
      const isOwnBody = own !== undefined && own.within === undefined
      return isOwnBody
        ? direct
        : inTransactionOr(env, "signal", { actorId: addressOf(scene, actorId), message }, direct)
    }))

const interrupt = (engine: Engine, workflow: AnyWorkflow, executionId: string, isUnsafe: boolean) =>
  located((scene) => {
    const actorId = idOf(workflow._tag, executionId)
    const history = scene?.run.history
    // Effect interrupts the children of an interrupted body, also those that a compensation starts. The actor has done it
    const isLinked = history?.ending?.isInterrupted === true && history.started.get(keys.child(actorId)) === true
    if (isLinked && !isUnsafe) return Effect.void
    const request = new Interrupt({ isUnsafe })
    const row = { actorId: addressOf(scene, actorId), message: Effect.succeed(request) }
    const direct = Effect.asVoid(ask(engine, actorId, request))
    return Effect.flatMap(engine.ground.node, ({ env }) => inTransactionOr(env, "interrupt", row, direct))
  })

/** Spares the first request for an old execution the wait for all aliases. The check of a deploy writes nothing. */
const beginAliases = (engine: Engine, workflow: string): Effect.Effect<void> =>
  Effect.map(engine.ground.node, (node) => {
    if (hasHadEffect3(node.env) && node.env.driver.peers.isHost) writeAliases(engine, node, workflow)
  })

export const workflowEngineOf = (engine: Engine): WorkflowEngine => {
  const askOf = <Q extends Look | Resume>(workflow: AnyWorkflow, executionId: string, request: Q) =>
    Effect.suspend(() => ask(engine, idOf(workflow._tag, executionId), request))
  const self: WorkflowEngine = engineOf({
    register: (workflow, body) =>
      Effect.flatMap(Requests.outside(Effect.context<never>()), (all) => {
        checked("the name of the workflow", workflow._tag, maxWorkflowLength)
        const context = engine.ground.ownOf?.(all) ?? all
        const registered = engine.register({ workflow, body, context, engine: self, runs: new RunningWork() })
        return Effect.andThen(
          registered,
          engine.ground.mode.outside(beginAliases(engine, workflow._tag)) ?? Effect.void
        )
      }),
    execute: (workflow, options) => execute(engine, workflow, options) as Effect.Effect<never>, // a result, unless `discard` is set
    poll: (workflow, id) =>
      Effect.flatMap(askOf(workflow, id, new Look()), (summary) => resultOf(workflow, summary)).pipe(
        Effect.map(Option.fromUndefinedOr)
      ),
    awaitComplete: (workflow, executionId) => {
      const actorId = actorIdOf(workflow._tag, executionId)
      const first = ask(engine, actorId, new Look())
      return Effect.asVoid(Effect.flatMap(first, (summary) => follow(engine, actorId, summary, false)))
    },
    interrupt: (workflow, id) => interrupt(engine, workflow, id, false),
    interruptUnsafe: (workflow, id) => interrupt(engine, workflow, id, true),
    resume: (workflow, id) => Effect.asVoid(askOf(workflow, id, new Resume({ force: false }))),
    activityExecute: (given, attempt) =>
      inBody("an activity", (scene, instance) => {
        checked("the name of the activity", given.name)
        return activity(scene, instance, given, attempt)
      }),
    deferredResult: (deferred) =>
      inBody("a wait for a deferred", (scene, instance) => {
        checked("the name of the deferred", deferred.name)
        return Effect.map(operations.deferred(scene, instance, deferred), Option.fromUndefinedOr)
      }),
    deferredDone: (given) =>
      Effect.flatMap(resultOfItem(given.deferredName, given.exit), (exit) => deferredDone(engine, { ...given, exit })),
    scheduleClock: (_, { clock: { deferred, duration } }) =>
      inBody("a durable clock", (scene, instance) => {
        checked("the name of the clock", deferred.name)
        return operations.clock(scene, instance, deferred.name, clampedMillis(duration))
      })
  })
  return self
}

export const patched = (name: string): Effect.Effect<boolean> =>
  inBody("a patch", (scene, instance) => operations.patch(scene, instance, checked("the name of the patch", name)))
