/**
 * The parts of a fiber's context that belong to one request: its span, its SQL transaction and its locks. Work that
 * outlives the request, such as an actor, must not inherit them.
 *
 * @internal
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import * as Scheduler from "effect/Scheduler"
import * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import { makeSetting } from "./settings.js"

const keys = new Set<string>([Tracer.ParentSpan.key, References.CurrentLogSpans.key, References.TracerSpanLinks.key])

/** Each SQL client has keys of its own for its transaction. */
const ofTransaction = /^effect\/sql\/.*Transaction(Connection|Semaphore|Service)/

/** Declares that a service belongs to one request. */
export const addService = ({ key }: { readonly key: string }): void => void keys.add(key)

/** Makes a reference that belongs to one request. */
export const makeRef = <A>(name: string, initial: A): Context.Reference<A> => {
  const ref = makeSetting(name, initial)
  addService(ref)
  return ref
}

/** Returns the context of a fiber without the parts of its request. */
export const strip = <R>(references: Context.Context<R>): Context.Context<R> =>
  Context.makeUnsafe(new Map([...references.mapUnsafe].filter(([key]) => !keys.has(key) && !ofTransaction.test(key))))

/** Runs an effect without the parts of the present request. The fibers that it starts lack them too. */
export const outside = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.updateContext(effect, strip<R>)

/** Like `strip`, for work that runs later and in real time, outside of any fiber. */
export const lasting = (context: Context.Context<never>): Context.Context<never> =>
  Context.omit(Clock.Clock, Scheduler.Scheduler, Scope.Scope)(strip(context))

/** Returns the services that are not the same as in `around`. */
export const without = (context: Context.Context<never>, around: Context.Context<never>): Context.Context<never> =>
  Context.makeUnsafe(new Map([...context.mapUnsafe].filter(([key, service]) => around.mapUnsafe.get(key) !== service)))
