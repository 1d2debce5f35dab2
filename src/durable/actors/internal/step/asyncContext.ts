/**
 * The context of `node:async_hooks` in which handlers run. It keeps the `AsyncLocalStorage` of callers away from them, and
 * it tells to which step a promise or a timer belongs.
 */
import { AsyncLocalStorage, executionAsyncResource } from "node:async_hooks"
import * as AsyncContext from "../../../../fibers/AsyncContext.js"

/** Its first use makes Node.js track all promises of the process, so only the steps of handlers with `self` have an owner. */
const owners = new AsyncLocalStorage<object>()

/** Returns a new context. It has no value of any `AsyncLocalStorage`, except for its owner. */
const contextOf = (owner: object | undefined): AsyncContext.AsyncContext =>
  owner === undefined
    ? AsyncContext.empty()
    : AsyncContext.empty().runInAsyncScope(() => owners.run(owner, AsyncContext.current))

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
