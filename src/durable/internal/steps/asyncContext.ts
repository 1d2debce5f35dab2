/**
 * The context of `node:async_hooks` in which handlers run. It keeps the `AsyncLocalStorage` of callers away from them, and
 * it tells to which step a promise or a timer belongs.
 */
import { AsyncLocalStorage, AsyncResource, executionAsyncResource } from "node:async_hooks"

/** The context in which this module was loaded. It belongs to no request. */
const root = new AsyncResource("synod")

/** Its first use makes Node.js track all promises of the process, so only the steps of handlers with `self` have an owner. */
const owners = new AsyncLocalStorage<object>()

const create = (): AsyncResource => new AsyncResource("synod.step")

/** Returns a new context. It has no value of any `AsyncLocalStorage`, except for its owner. */
const contextOf = (owner: object | undefined): AsyncResource =>
  root.runInAsyncScope(owner === undefined ? create : () => owners.run(owner, create))

export type Detached = <A>(f: () => A) => A

/** Returns how to call functions in one new context. A fiber needs it for each operation, or it continues in that of whoever resumes it. */
export const detached = (owner?: object): Detached => {
  const context = contextOf(owner)
  return (f) => context.runInAsyncScope(f)
}

/** Returns the owner of the running code. A socket serves many steps, so its callbacks have none. */
export const currentOwner = (): object | undefined => {
  const owner = owners.getStore()
  if (owner === undefined) return undefined
  const resource = executionAsyncResource()
  return "hasRef" in resource && "getAsyncId" in resource ? undefined : owner
}
