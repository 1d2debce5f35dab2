/** Effect shows neither when a Scope gets a finalizer, nor which one has failed. It keeps them in a private map. */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"

export type Finalizer = (exit: Exit.Exit<unknown, unknown>) => Effect.Effect<unknown>

export const mayBeInterrupted = (fiber: object): boolean => Reflect.get(fiber, "interruptible") === true

/** Lets a new Scope store what `wrap` makes of each finalizer. `wrap` also learns whether the adding fiber can be interrupted. */
export const intercept = (
  scope: Scope.Scope,
  wrap: (finalizer: Finalizer, isInterruptible: boolean) => Finalizer
): void => {
  // Effect would drop a map that has become empty
  const finalizers = new Map<unknown, Finalizer>([[scope, () => Effect.void]])
  const set = finalizers.set.bind(finalizers)
  finalizers.set = (key, finalizer) => set(key, wrap(finalizer, mayBeInterrupted(Fiber.getCurrent() ?? {})))
  Object.assign(scope, { state: { _tag: "Open", finalizers } })
}

/** The finalizer that `intercept` adds does not count. Effect keeps a single one outside of the map. */
export const hasFinalizers = (scope: Scope.Scope): boolean => {
  const { state } = scope
  if (state._tag !== "Open") return false
  return state.finalizer !== undefined || [...state.finalizers?.keys() ?? []].some((key) => key !== scope)
}

/** Closes a Scope at once. Returns false if it has finalizers, and then leaves it open. */
export const closeIfEmpty = (scope: Scope.Scope, exit: Exit.Exit<unknown, unknown>): boolean => {
  if (hasFinalizers(scope)) return false
  Object.assign(scope, { state: { _tag: "Closed", exit } })
  return true
}

/** The end of a fiber interrupts its children, which runs their finalizers. Effect keeps them in a private set. */
export const hasChildren = (fiber: object): boolean => Reflect.get(fiber, "_children")?.size > 0
