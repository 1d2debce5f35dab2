/** In Effect 4 a FiberRef is a service, and each SQL client has keys of its own for its transaction. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as References from "effect/References"
import * as Tracer from "effect/Tracer"
import * as FiberRef from "./effect/FiberRef.js"

const keys = new Set<string>([Tracer.ParentSpan.key, References.CurrentLogSpans.key, References.TracerSpanLinks.key])

const ofTransaction = /^effect\/sql\/.*Transaction(Connection|Semaphore|Service)/

export const addService = ({ key }: { readonly key: string }): void => void keys.add(key)

export const makeRef = <A>(initial: A): Context.Reference<A> => {
  const ref = FiberRef.unsafeMake(initial)
  addService(ref)
  return ref
}

export const strip = <R>(references: Context.Context<R>): Context.Context<R> =>
  Context.makeUnsafe(new Map([...references.mapUnsafe].filter(([key]) => !keys.has(key) && !ofTransaction.test(key))))

export const outside = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.updateContext(effect, strip<R>)

export const without = (context: Context.Context<never>, around: Context.Context<never>): Context.Context<never> =>
  Context.makeUnsafe(new Map([...context.mapUnsafe].filter(([key, service]) => around.mapUnsafe.get(key) !== service)))
