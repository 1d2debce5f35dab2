/** The workflows of Effect, as far as an engine needs them, and the hooks by which it follows the fibers of a body. */
import * as Cause from "effect/Cause"
import type * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import { WebCrypto } from "effect/crypto/WebCrypto"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import * as Schema from "effect/Schema"
import * as Tracer from "effect/Tracer"
import * as Activity from "effect/workflow/Activity"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import { type Encoded, makeUnsafe, WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { withDigest } from "../../../fibers/digests.js"
import { type FiberObserver, observing, type Services } from "../../../fibers/Surroundings.js"
import { decodeJson } from "../../../network/codec/effect3/decoding.js"
import { fromEffect3 } from "../../../network/codec/effect3/json.js"
import * as Clocks from "../../../time/Clocks.js"
import { mayBeInterrupted } from "./finalizers.js"

export { CaptureDefects, Complete, intoResult, SuspendOnFailure } from "effect/workflow/Workflow"
export { type Encoded, WorkflowEngine, WorkflowInstance }

export type AnyWorkflow = Workflow.Any
export type AnyActivity = Activity.Any
export type AnyDeferred = DurableDeferred.Any
export type Instance = WorkflowInstance["Service"]
export type Engine = WorkflowEngine["Service"]
export type Result = Workflow.Result<unknown, unknown>
type AnyExit = Exit.Exit<unknown, unknown>

const decoder = new TextDecoder()

/** Returns services under which Effect hashes what `onText` returns for the text of a key or an id, and dies if that throws. */
export const watchingHashes = (
  context: Context.Context<never>,
  onText: (text: string) => string | undefined
): Services => {
  const real = Context.get(context, WebCrypto)
  const digest: typeof real.subtle.digest = (algorithm, data) => {
    const other = data instanceof Uint8Array ? onText(decoder.decode(data)) : undefined
    return real.subtle.digest(algorithm, other === undefined ? data : new TextEncoder().encode(other))
  }
  return [[WebCrypto, withDigest(real, digest)]]
}

/** Returns the execution and the deferred that a token names. Throws if it is no token. */
export const parseToken = (token: string): Record<"deferredName" | "executionId" | "workflowName", string> =>
  DurableDeferred.TokenParsed.fromString(token)

export const interruption: Cause.Cause<never> = Cause.interrupt()

/** False in a finalizer, and in any other region that cannot be interrupted. */
export const isInterruptible: Effect.Effect<boolean> = Effect.withFiber((fiber) =>
  Effect.succeed(mayBeInterrupted(fiber))
)

export const suspended = (cause: Cause.Cause<never> | undefined): Result =>
  new Workflow.Suspended(cause === undefined ? {} : { cause, failed: true })

export const exitFromEffect3 = (of: AnyActivity | AnyDeferred, exit: AnyExit): AnyExit =>
  exit._tag === "Success"
    ? Exit.succeed(fromEffect3(Reflect.get(of, "successSchema"), exit.value, "Effect 3"))
    : Exit.failCause(Cause.map(exit.cause, (error) => fromEffect3(Reflect.get(of, "errorSchema"), error, "Effect 3")))

/** Each `Activity.make` brings a new Schema for its exit, whose parser would be compiled anew. That of its success is shared. */
const decodeExit = (of: AnyActivity | AnyDeferred, exit: AnyExit): Effect.Effect<AnyExit, unknown> => {
  if (exit._tag === "Success") {
    return Effect.map(decodeJson(Reflect.get(of, "successSchema"), exit.value ?? null), Exit.succeed)
  }
  const schema: Schema.Codec<AnyExit, unknown> = Reflect.get(of, "exitSchemaPartial") ?? Reflect.get(of, "exitSchema")
  return Schema.decodeUnknownEffect(schema)(exit)
}

/** Fails if Effect could not decode this exit of an activity or a deferred. Effect would turn that into a defect. */
export const checkExit: (of: AnyActivity | AnyDeferred, exit: AnyExit) => Effect.Effect<unknown, unknown> = decodeExit

/** Checks an exit of the history. Returns it still encoded, and converted if only Effect 3 can have written it. */
export const checkStoredExit = (of: AnyActivity | AnyDeferred, exit: AnyExit): Effect.Effect<AnyExit, unknown> => {
  const checked = (one: AnyExit) => Effect.as(decodeExit(of, one), one)
  return Effect.catchEager(checked(exit), () => checked(exitFromEffect3(of, exit)))
}

/** Call it before the fiber of an instance is interrupted without a failure of the workflow. No compensation then runs. */
export const abandon = (instance: Instance): void => {
  instance.abandoned = true
  instance.interrupted = false
}

/** Only `intoResult` marks the scope itself as abandoned, and the branches of a race have copies of the instance. */
export const release = (instance: Instance): Effect.Effect<void> =>
  // oxlint-disable-next-line house/use-fibers -- it starts at once
  Effect.forkDetach(Effect.provideService(Workflow.intoResult(Effect.interrupt), WorkflowInstance, instance), {
    startImmediately: true
  }).pipe(
    Effect.flatMap(Fiber.await),
    Effect.asVoid
  )

/** Returns the number of compensations and other finalizers in the scope of an instance. */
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
  ...Clocks.make(
    () => real.currentTimeMillisUnsafe(),
    () => nanosOf(read(true)) ?? real.monotonicTimeNanosUnsafe(),
    sleep
  ),
  currentTimeMillis: Effect.sync(() => read(true) ?? real.currentTimeMillisUnsafe()),
  currentTimeMillisUnsafe: () => read(false) ?? real.currentTimeMillisUnsafe(),
  currentTimeNanos: Effect.sync(() => nanosOf(read(true)) ?? real.currentTimeNanosUnsafe())
})

export interface Observer extends FiberObserver {
  /** Effect begins the span of an activity before it asks the engine. `name` is that of any span. */
  readonly hasSpan: (name: string, attempt: number) => boolean
}

/** Runs an effect with a Tracer that tells the observer what its fibers do. */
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

/** Decides the order of the tasks of some fibers, whatever the Scheduler prefers. */
export interface Order {
  readonly appliesTo: (fiber: Fiber.Fiber<unknown, unknown> | undefined) => boolean
  /** Takes a task, and returns what the Scheduler must run in its place. */
  readonly enqueue: (task: () => void) => () => void
}

/** Such a fiber yields only after this number of operations, which is Effect's default. */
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

/** The deferred of a running `deferredDone`. Effect passes only its name to the engine. */
export const CompletedDeferred = Context.Reference<AnyDeferred | undefined>("synod/ActorWorkflows/Deferred", {
  defaultValue: () => undefined
})

/** The exit of a running `deferredDone` before Effect has encoded it, which drops the stacks of its defects. */
export const CompletedExit = Context.Reference<Exit.Exit<unknown, unknown> | undefined>("synod/ActorWorkflows/Exit", {
  defaultValue: () => undefined
})

export const engineOf = (methods: Encoded): Engine => {
  const engine = makeUnsafe(methods)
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
