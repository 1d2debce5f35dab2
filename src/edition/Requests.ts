/**
 * The services and FiberRefs that belong to one request, such as a held lock or an open transaction. A fiber passes all
 * that it has to the fibers that it starts. So whatever outlives a request, or serves others too, starts without these.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as FiberRef from "effect/FiberRef"
import * as FiberRefs from "effect/FiberRefs"
import * as Tracer from "effect/Tracer"

/** `@effect/sql` is an optional dependency, so its tag is named by its key. */
const keys = new Set([Tracer.ParentSpan.key, "@effect/sql/SqlClient/TransactionConnection"])

const refs = new Set<object>([FiberRef.currentLogSpan, FiberRef.currentTracerSpanLinks])

/** Declares that a service belongs to one request. */
export const addService = ({ key }: { readonly key: string }): void => void keys.add(key)

/** Makes a FiberRef that belongs to one request. Its value does not return from a child fiber either. */
export const makeRef = <A>(initial: A): FiberRef.FiberRef<A> => {
  const ref = FiberRef.unsafeMake(initial, { join: (own) => own })
  refs.add(ref)
  return ref
}

/** Returns the FiberRefs and services of a fiber without those of its request. */
export const strip = (references: FiberRefs.FiberRefs): FiberRefs.FiberRefs => {
  const locals = new Map([...references.locals].filter(([ref]) => !refs.has(ref)))
  const latest = locals.get(FiberRef.currentContext)?.[0]
  if (latest !== undefined) {
    const services = [...(latest[1] as Context.Context<never>).unsafeMap].filter(([key]) => !keys.has(key))
    locals.set(FiberRef.currentContext, [[latest[0], Context.unsafeMake(new Map(services))]])
  }
  return FiberRefs.unsafeMake(locals)
}

/** Runs an effect without the services and FiberRefs of the present request. Fibers that it starts have none either. */
export const outside = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => {
  const without = Effect.locallyWith(
    effect,
    FiberRef.currentContext,
    ({ unsafeMap }) => Context.unsafeMake(new Map([...unsafeMap].filter(([key]) => !keys.has(key))))
  )
  return [...refs as Set<FiberRef.FiberRef<unknown>>].reduce(
    (inner, ref) => Effect.locally(inner, ref, FiberRefs.getOrDefault(FiberRefs.empty(), ref)),
    without
  )
}

/** Returns the services that are not the same as in `around`. */
export const without = (context: Context.Context<never>, around: Context.Context<never>): Context.Context<never> =>
  Context.unsafeMake(new Map([...context.unsafeMap].filter(([key, service]) => around.unsafeMap.get(key) !== service)))
