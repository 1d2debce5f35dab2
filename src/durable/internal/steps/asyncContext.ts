/**
 * The context of `node:async_hooks` in which handlers run. It keeps the `AsyncLocalStorage` of callers away from them, and
 * it tells to which step a promise or a timer belongs.
 */
import type * as Effect from "effect/Effect"
import { AsyncLocalStorage, AsyncResource, executionAsyncResource } from "node:async_hooks"
import * as Tracers from "../../../edition/Tracers.js"

/** The context in which this module was loaded. It belongs to no request. */
const root = new AsyncResource("synod")

/** Its first use makes Node.js track all promises of the process, so only the steps of handlers with `self` have an owner. */
const owners = new AsyncLocalStorage<object>()

const create = (): AsyncResource => new AsyncResource("synod.step")

/** Returns a new context. It has no value of any `AsyncLocalStorage`, except for its owner. */
const contextOf = (owner: object | undefined): AsyncResource =>
  root.runInAsyncScope(owner === undefined ? create : () => owners.run(owner, create))

/** Calls a function in a new context. */
export const detached = <A>(f: () => A, owner?: object): A => contextOf(owner).runInAsyncScope(f)

/** Runs an effect in a new context. Otherwise its fiber would continue in the context of whoever resumes it. */
export const detachedEffect = <A, E, R>(effect: Effect.Effect<A, E, R>, owner?: object): Effect.Effect<A, E, R> => {
  const context = contextOf(owner)
  return Tracers.within(effect, (operation) => context.runInAsyncScope(operation))
}

/** Returns the owner of the running code. A socket serves many steps, so its callbacks have none. */
export const currentOwner = (): object | undefined => {
  const owner = owners.getStore()
  if (owner === undefined) return undefined
  const resource = executionAsyncResource()
  return "hasRef" in resource && "getAsyncId" in resource ? undefined : owner
}
