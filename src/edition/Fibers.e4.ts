import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type * as Tracer from "effect/Tracer"
import { later, waitFor } from "./resumption.js"

export { getCurrent as current } from "effect/Fiber"
export { interrupt } from "./resumption.js"

type AnyFiber = Fiber.Fiber<unknown, unknown>

export const keepsAsyncContext: boolean = true

export const isFiber: (value: unknown) => boolean = Fiber.isFiber

export const idOf = (fiber: AnyFiber): number => fiber.id

export const spanOf = (fiber: AnyFiber): Tracer.AnySpan | undefined => fiber.cache.span

export const refOf = <A>(fiber: AnyFiber, ref: Context.Reference<A>): A => fiber.getRef(ref)

export const poll = <A, E>(fiber: Fiber.Fiber<A, E>): Exit.Exit<A, E> | null => fiber.pollUnsafe() ?? null

export const exitOf = <A, E>(fiber: Fiber.Fiber<A, E>): Effect.Effect<Exit.Exit<A, E>> =>
  waitFor(() => fiber.pollUnsafe() !== undefined, Fiber.await(fiber))

export const inheritAll = (_fiber: AnyFiber): Effect.Effect<void> => Effect.void

export const contextOf = (fiber: AnyFiber): Context.Context<never> => fiber.context

export const servicesOf = <R>(runtime: Context.Context<R>): Context.Context<R> => runtime

export const forkWith = <A, E, R, T>(
  runtime: Context.Context<R>,
  effect: Effect.Effect<A, E, R>,
  ref: Context.Reference<T>,
  value: T
): Fiber.Fiber<A, E> => Effect.runForkWith(Context.add(runtime, ref, value))(later(effect))
