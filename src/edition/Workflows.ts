/** The workflows of Effect, as far as an engine needs them. Effect 3 has them in `@effect/workflow`, and Effect 4 in `effect`. */
import * as Activity from "@effect/workflow/Activity"
import type * as DurableClock from "@effect/workflow/DurableClock"
import * as DurableDeferred from "@effect/workflow/DurableDeferred"
import * as Workflow from "@effect/workflow/Workflow"
import { makeUnsafe, WorkflowEngine, WorkflowInstance } from "@effect/workflow/WorkflowEngine"
import * as Cause from "effect/Cause"
import type * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import { liveServices } from "effect/DefaultServices"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberId from "effect/FiberId"
import * as HashSet from "effect/HashSet"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import * as Clocks from "./Clocks.js"
import * as Fibers from "./Fibers.js"
import { type FiberObserver, observing, type Services } from "./Surroundings.js"

export { CaptureDefects, Complete, intoResult, SuspendOnFailure } from "@effect/workflow/Workflow"
export { WorkflowEngine, WorkflowInstance }

export type AnyWorkflow = Workflow.Any
export type AnyActivity = Activity.Any
export type AnyDeferred = DurableDeferred.Any
export type Instance = WorkflowInstance["Type"]
export type Engine = WorkflowEngine["Type"]
export type Result = Workflow.Result<unknown, unknown>
type AnyExit = Exit.Exit<unknown, unknown>
type AnySchema = Schema.Schema<unknown, unknown>

/** The editions derive different execution ids from the same key. */
export const edition: number = 3

export const nameOf = (workflow: AnyWorkflow): string => workflow.name

/** Effect 3 keeps the function to itself. */
export const idempotencyKeyOf: (workflow: AnyWorkflow, payload: unknown) => string | undefined = () => undefined

/**
 * Returns services under which `Activity.idempotencyKey` calls `onKey` with the text that it hashes, and dies if that throws.
 * Effect 3 has no service that sees this text.
 */
export const watchingKeys: (
  context: Context.Context<never>,
  executionId: string,
  onKey: (text: string) => void
) => Services = () => []

/** Returns the execution and the deferred that a token names. Throws if it is no token. */
export const parseToken = (token: string): Record<"deferredName" | "executionId" | "workflowName", string> =>
  DurableDeferred.TokenParsed.fromString(token)

export const interruption: Cause.Cause<never> = Cause.interrupt(FiberId.none)

/** Returns the ids of the fibers in whose name a fiber was interrupted. */
export const interruptorsOf = (cause: Cause.Cause<unknown>): ReadonlyArray<number> =>
  [...Cause.interruptors(cause)].flatMap((id) => [...FiberId.ids(id)])

/** False in a finalizer, and in any other region that cannot be interrupted. */
export const isInterruptible: Effect.Effect<boolean> = Effect.checkInterruptible(Effect.succeed)

export const suspended = (cause: Cause.Cause<never> | undefined): Result => new Workflow.Suspended({ cause })

/** Returns a Schema whose encoded side is JSON. The fiber that uses it has the services that it needs. */
export const jsonOf = (schema: unknown): AnySchema => schema as AnySchema

/** Each activity has a new `exitSchema`, whose first use builds the Schemas of a `Cause`. A success does not need those. */
const decodeExit = (of: AnyActivity | AnyDeferred, exit: AnyExit): Effect.Effect<AnyExit, unknown> =>
  exit._tag === "Success"
    ? Effect.map(Schema.decodeUnknown(jsonOf(of.successSchema))(exit.value), Exit.succeed)
    : Schema.decodeUnknown(jsonOf(Reflect.get(of, "exitSchema")))(exit) as Effect.Effect<AnyExit, unknown>

/** Fails if Effect could not decode this exit of an activity or a deferred. Effect would turn that into a defect. */
export const checkExit: (of: AnyActivity | AnyDeferred, exit: AnyExit) => Effect.Effect<unknown, unknown> = decodeExit

/** Call it before the fiber of an instance is interrupted without a failure of the workflow. No compensation then runs. */
export const abandon = (instance: Instance): void =>
  // closing the real scope with any exit would run the finalizers of `Workflow.addFinalizer`
  void Object.assign(instance, { scope: Effect.runSync(Scope.make()) })

/** Frees the resources in the scope of an abandoned instance. Effect 3 cannot tell them from compensations, and keeps them. */
export const release: (instance: Instance) => Effect.Effect<void> = () => Effect.void

type Finalizer = (exit: AnyExit) => Effect.Effect<void>

/**
 * A compensation keeps the FiberRefs of the fiber that has added it, and so inherits a pending interruption. That would end it
 * before it has begun, and the ones before it too. So it runs on a fiber of its own, which cannot be interrupted.
 */
export const protectFinalizers = ({ scope }: Instance): void => {
  const add: (finalizer: Finalizer) => Effect.Effect<void> = Reflect.get(scope, "addFinalizer").bind(scope)
  const apart = (finalizer: Finalizer): Finalizer => (exit) =>
    Effect.flatten(Effect.flatMap(Effect.forkDaemon(Effect.uninterruptible(finalizer(exit))), Fiber.await))
  const addFinalizer = (finalizer: Finalizer) =>
    Effect.descriptorWith(({ interruptors }) => add(HashSet.size(interruptors) > 0 ? apart(finalizer) : finalizer))
  Object.assign(scope, { addFinalizer })
}

/** Returns the number of compensations and other finalizers in the scope of an instance. */
export const countFinalizers = ({ scope }: Instance): number =>
  (Reflect.get(scope, "state") as { readonly finalizers?: Map<unknown, unknown> }).finalizers?.size ?? 0 // it is Effect's own

const nanosOf = (millis: number | undefined) =>
  millis === undefined ? undefined : BigInt(Math.round(millis)) * 1_000_000n

/**
 * Returns a Clock whose time is that of `read`, or the real one if that gives none. Schedules and `DateTime` read the time with an
 * Effect, and only loggers and tracers read it directly.
 */
export const clockOfBody = (
  real: Clock.Clock,
  read: (isCertain: boolean) => number | undefined,
  sleep: (duration: Duration.Duration) => Effect.Effect<void>
): Clock.Clock => ({
  ...Clocks.make(() => Clocks.timeOfDay(real), () => Clocks.monotonic(real), sleep),
  currentTimeMillis: Effect.sync(() => read(true) ?? Clocks.timeOfDay(real)),
  currentTimeNanos: Effect.sync(() => nanosOf(read(true)) ?? Clocks.monotonic(real))
})

export interface Observer extends FiberObserver {
  /** Effect begins the span of an activity before it asks the engine. `name` is that of any span. */
  readonly hasSpan: (name: string, attempt: number) => boolean
}

/** Its spans go nowhere. */
const nativeTracer = Context.get(liveServices, Tracer.Tracer)

/** Runs an effect with a Tracer that tells the observer what its fibers do. */
export const observed = <A, E, R>(effect: Effect.Effect<A, E, R>, observer: Observer): Effect.Effect<A, E, R> =>
  Effect.tracerWith((tracer) =>
    Effect.withTracer(
      effect,
      Tracer.make({
        span: (...args) => {
          const fiber = Fibers.current()
          const isReplayed = fiber !== undefined && args[6]?.captureStackTrace === false &&
            !observer.hasSpan(args[0], Context.get(fiber.currentContext, Activity.CurrentAttempt))
          return (isReplayed ? nativeTracer : tracer).span(...args)
        },
        context: observing(tracer, observer)
      })
    )
  )

/** Decides the order of the tasks of some fibers, whatever the Scheduler prefers. */
export interface Order {
  readonly appliesTo: (fiber: Fiber.RuntimeFiber<unknown, unknown> | undefined) => boolean
  /** Takes a task, and returns what the Scheduler must run in its place. */
  readonly enqueue: (task: () => void) => () => void
}

/** Such a fiber yields only after this number of operations, which is Effect's default. */
const maxOperations = 2_048

export const inOrder = <A, E, R>(effect: Effect.Effect<A, E, R>, order: Order): Effect.Effect<A, E, R> =>
  Effect.withFiberRuntime(({ currentScheduler: inner }) =>
    Effect.withScheduler(effect, {
      shouldYield: (fiber) => {
        const priority = inner.shouldYield(fiber)
        return priority !== false && fiber.currentOpCount <= maxOperations && order.appliesTo(fiber) ? false : priority
      },
      scheduleTask: (task, priority, fiber) =>
        inner.scheduleTask(order.appliesTo(fiber ?? Fibers.current()) ? order.enqueue(task) : task, priority, fiber)
    })
  )

/** The deferred of a running `deferredDone`. Effect passes only its name to the engine. */
export class CompletedDeferred extends Context.Reference<CompletedDeferred>()("synod/ActorWorkflows/Deferred", {
  defaultValue: (): AnyDeferred | undefined => undefined
}) {}

/** `Encoded` of Effect, with the methods of both editions. `isPatient` is false if the caller limits its waiting. */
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
export class CompletedExit extends Context.Reference<CompletedExit>()("synod/ActorWorkflows/Exit", {
  defaultValue: (): AnyExit | undefined => undefined
}) {}

export const engineOf = (methods: Methods): Engine => {
  const engineFor = (isPatient: boolean) =>
    makeUnsafe({
      ...methods,
      // it returns a result unless `discard` is set
      execute: (workflow, options) => methods.execute(workflow, { ...options, isPatient }) as Effect.Effect<never>,
      interrupt: (workflow, executionId) => methods.interrupt(workflow, executionId, false),
      scheduleClock: (_, { clock }) => methods.scheduleClock(clock)
    })
  const [patient, limited] = [engineFor(true), engineFor(false)]
  return {
    ...patient,
    // it does what Effect's own method does, but with the cheaper `decodeExit`
    activityExecute: (activity, attempt) =>
      Effect.flatMap(
        methods.activityExecute(activity, attempt),
        (result): Effect.Effect<Result> =>
          result._tag === "Suspended"
            ? Effect.succeed(result)
            : Effect.map(Effect.orDie(decodeExit(activity, result.exit)), (exit) => new Workflow.Complete({ exit }))
      ) as Effect.Effect<never, never, WorkflowInstance>, // the Schemas of the activity have decoded it
    deferredDone: (deferred, options) =>
      Effect.provideService(patient.deferredDone(deferred, options), CompletedDeferred, deferred).pipe(
        Effect.provideService(CompletedExit, options.exit)
      ),
    execute: (workflow, options) =>
      (options.suspendedRetrySchedule === undefined ? patient : limited).execute(workflow, options)
  }
}
