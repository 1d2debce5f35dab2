import * as Cause from "effect/Cause"
import type * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import { WebCrypto } from "effect/crypto/WebCrypto"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as Scheduler from "effect/Scheduler"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import * as Activity from "effect/workflow/Activity"
import type * as DurableClock from "effect/workflow/DurableClock"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import { makeUnsafe, WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import * as Clocks from "./Clocks.js"
import { type FiberObserver, observing, type Services } from "./Surroundings.js"

export { CaptureDefects, Complete, intoResult, SuspendOnFailure } from "effect/workflow/Workflow"
export { WorkflowEngine, WorkflowInstance }

export type AnyWorkflow = Workflow.Any
export type AnyActivity = Activity.Any
export type AnyDeferred = DurableDeferred.Any
export type Instance = WorkflowInstance["Service"]
export type Engine = WorkflowEngine["Service"]
export type Result = Workflow.Result<unknown, unknown>
type AnyExit = Exit.Exit<unknown, unknown>
type AnySchema = Schema.Codec<unknown, unknown>

export const edition: number = 4

export const nameOf = (workflow: AnyWorkflow): string => workflow._tag

export const idempotencyKeyOf = (workflow: AnyWorkflow, payload: unknown): string | undefined =>
  workflow.idempotencyKey(payload)

const decoder = new TextDecoder()

/** Returns an object that differs from `real` in one member. The methods of WebCrypto need their own object as `this`. */
const withMember = <A extends object, K extends keyof A>(real: A, name: K, member: A[K]): A =>
  new Proxy(real, {
    get: (_, key) => {
      const found: unknown = key === name ? member : Reflect.get(real, key)
      return typeof found === "function" ? found.bind(real) : found
    }
  })

export const watchingKeys = (
  context: Context.Context<never>,
  executionId: string,
  onKey: (text: string) => void
): Services => {
  const real = Context.get(context, WebCrypto)
  const digest: typeof real.subtle.digest = (algorithm, data) => {
    const isKey = data instanceof Uint8Array && decoder.decode(data.subarray(0, executionId.length)) === executionId
    if (isKey) onKey(decoder.decode(data))
    return real.subtle.digest(algorithm, data)
  }
  return [[WebCrypto, withMember(real, "subtle", withMember(real.subtle, "digest", digest))]]
}

export const parseToken = (token: string): Record<"deferredName" | "executionId" | "workflowName", string> =>
  DurableDeferred.TokenParsed.fromString(token)

export const interruption: Cause.Cause<never> = Cause.interrupt()

export const interruptorsOf = (cause: Cause.Cause<unknown>): ReadonlyArray<number> => [...Cause.interruptors(cause)]

export const isInterruptible: Effect.Effect<boolean> = Effect.withFiber((fiber) =>
  Effect.succeed(Reflect.get(fiber, "interruptible") === true)
)

export const suspended = (cause: Cause.Cause<never> | undefined): Result =>
  new Workflow.Suspended(cause === undefined ? {} : { cause, failed: true })

const jsonForms = new WeakMap<object, AnySchema>()

export const jsonOf = (given: unknown): AnySchema => {
  const schema = given as AnySchema // the fiber that uses it has the services that it needs
  const json = jsonForms.get(schema) ?? Schema.toCodecJson(schema)
  jsonForms.set(schema, json)
  return json
}

/** Each `Activity.make` brings a new Schema for its exit, whose parser would be compiled anew. That of its success is shared. */
const decodeExit = (of: AnyActivity | AnyDeferred, exit: AnyExit): Effect.Effect<AnyExit, unknown> => {
  if (exit._tag === "Success") {
    const decode = Schema.decodeUnknownEffect(jsonOf(Reflect.get(of, "successSchema")))
    return Effect.map(decode(exit.value ?? null), Exit.succeed)
  }
  const schema: Schema.Codec<AnyExit, unknown> = Reflect.get(of, "exitSchemaPartial") ?? Reflect.get(of, "exitSchema")
  return Schema.decodeUnknownEffect(schema)(exit)
}

export const checkExit: (of: AnyActivity | AnyDeferred, exit: AnyExit) => Effect.Effect<unknown, unknown> = decodeExit

export const abandon = (instance: Instance): void => {
  instance.abandoned = true
  instance.interrupted = false
}

/** Only `intoResult` marks the scope itself as abandoned, and the branches of a race have copies of the instance. */
export const release = (instance: Instance): Effect.Effect<void> =>
  Effect.forkDetach(Effect.provideService(Workflow.intoResult(Effect.interrupt), WorkflowInstance, instance), {
    startImmediately: true
  }).pipe(
    Effect.flatMap(Fiber.await),
    Effect.asVoid
  )

export const protectFinalizers: (instance: Instance) => void = () => {}

export const countFinalizers = ({ scope: { state } }: Instance): number =>
  state._tag === "Open" ? Number(state.finalizer !== undefined) + (state.finalizers?.size ?? 0) : 0

const nanosOf = (millis: number | undefined) =>
  millis === undefined ? undefined : BigInt(Math.round(millis)) * 1_000_000n

/** Schedules read the time directly, as loggers do. Only tracers read the nanoseconds of the day directly. */
export const clockOfBody = (
  real: Clock.Clock,
  read: (isCertain: boolean) => number | undefined,
  sleep: (duration: Duration.Duration) => Effect.Effect<void>
): Clock.Clock => ({
  ...Clocks.make(() => Clocks.timeOfDay(real), () => nanosOf(read(true)) ?? Clocks.monotonic(real), sleep),
  currentTimeMillis: Effect.sync(() => read(true) ?? Clocks.timeOfDay(real)),
  currentTimeMillisUnsafe: () => read(false) ?? Clocks.timeOfDay(real),
  currentTimeNanos: Effect.sync(() => nanosOf(read(true)) ?? real.currentTimeNanosUnsafe())
})

export interface Observer extends FiberObserver {
  /** Effect begins the span of an activity before it asks the engine. `name` is that of any span. */
  readonly hasSpan: (name: string, attempt: number) => boolean
}

export const observed = <A, E, R>(effect: Effect.Effect<A, E, R>, observer: Observer): Effect.Effect<A, E, R> =>
  Effect.flatMap(Effect.tracer, (tracer) =>
    Effect.withTracer(
      effect,
      Tracer.make({
        span: (options) =>
          observer.hasSpan(options.name, Fiber.getCurrent()?.getRef(Activity.CurrentAttempt) ?? 1)
            ? tracer.span(options)
            : new Tracer.NativeSpan(options),
        context: observing(tracer, observer)
      })
    ))

export interface Order {
  readonly appliesTo: (fiber: Fiber.Fiber<unknown, unknown> | undefined) => boolean
  readonly enqueue: (task: () => void) => () => void
}

const maxOperations = 2_048

export const inOrder = <A, E, R>(effect: Effect.Effect<A, E, R>, order: Order): Effect.Effect<A, E, R> =>
  Effect.withFiber((parent) => {
    const inner = parent.getRef(Scheduler.Scheduler)
    return Effect.provideService(effect, Scheduler.Scheduler, {
      executionMode: inner.executionMode,
      shouldYield: (fiber) =>
        inner.shouldYield(fiber) && (fiber.currentOpCount >= maxOperations || !order.appliesTo(fiber)),
      makeDispatcher: () => {
        const dispatcher = inner.makeDispatcher()
        return {
          scheduleTask: (task, ...rest) =>
            dispatcher.scheduleTask(order.appliesTo(Fiber.getCurrent()) ? order.enqueue(task) : task, ...rest),
          flush: () => dispatcher.flush()
        }
      }
    })
  })

export const CompletedDeferred = Context.Reference<AnyDeferred | undefined>("synod/ActorWorkflows/Deferred", {
  defaultValue: () => undefined
})

export interface Methods {
  register(
    workflow: AnyWorkflow,
    body: (payload: object, executionId: string) => Effect.Effect<unknown, unknown, WorkflowInstance | WorkflowEngine>
  ): Effect.Effect<void, never, Scope.Scope>
  execute(workflow: AnyWorkflow, options: {
    readonly executionId: string
    readonly payload: object
    readonly discard: boolean
    readonly detached?: boolean | undefined
    readonly isPatient: boolean
  }): Effect.Effect<Result | void>
  poll(workflow: AnyWorkflow, executionId: string): Effect.Effect<Result | undefined>
  awaitComplete(workflow: AnyWorkflow, executionId: string): Effect.Effect<void>
  interrupt(workflow: AnyWorkflow, executionId: string, isUnsafe: boolean): Effect.Effect<void>
  resume(workflow: AnyWorkflow, executionId: string): Effect.Effect<void>
  activityExecute(activity: AnyActivity, attempt: number): Effect.Effect<Result, never, WorkflowInstance>
  deferredResult(deferred: AnyDeferred): Effect.Effect<AnyExit | undefined, never, WorkflowInstance>
  deferredDone(options: {
    readonly workflowName: string
    readonly executionId: string
    readonly deferredName: string
    readonly exit: AnyExit
  }): Effect.Effect<void>
  scheduleClock(clock: DurableClock.DurableClock): Effect.Effect<void>
}

/** The exit of a running `deferredDone` before Effect has encoded it, which drops the stacks of its defects. */
export const CompletedExit = Context.Reference<Exit.Exit<unknown, unknown> | undefined>("synod/ActorWorkflows/Exit", {
  defaultValue: () => undefined
})

export const engineOf = (methods: Methods): Engine => {
  const engine = makeUnsafe({
    ...methods,
    execute: (workflow, options) => {
      const isPatient = workflow.suspendedRetrySchedule === undefined
      return methods.execute(workflow, { ...options, isPatient }) as Effect.Effect<never> // a result, unless `discard` is set
    },
    poll: (workflow, executionId) => Effect.map(methods.poll(workflow, executionId), Option.fromUndefinedOr),
    interrupt: (workflow, executionId) => methods.interrupt(workflow, executionId, false),
    interruptUnsafe: (workflow, executionId) => methods.interrupt(workflow, executionId, true),
    deferredResult: (deferred) => Effect.map(methods.deferredResult(deferred), Option.fromUndefinedOr),
    scheduleClock: (_, { clock }) => methods.scheduleClock(clock)
  })
  return {
    ...engine,
    activityExecute: (activity, attempt) =>
      Effect.flatMap(methods.activityExecute(activity, attempt), (result): Effect.Effect<Result> => {
        if (result._tag === "Suspended") return Effect.succeed(result)
        return Effect.map(Effect.orDie(decodeExit(activity, result.exit)), (exit) => new Workflow.Complete({ exit }))
      }) as Effect.Effect<never>, // the Schemas of the activity have decoded it
    deferredDone: (deferred, options) =>
      Effect.provideService(engine.deferredDone(deferred, options), CompletedDeferred, deferred).pipe(
        Effect.provideService(CompletedExit, options.exit)
      )
  }
}
