/**
 * The context of `node:async_hooks` in which handlers run. It keeps the `AsyncLocalStorage` of callers away from them, and
 * it tells to which step a promise or a timer belongs.
 */
import { AsyncLocalStorage, executionAsyncResource } from "node:async_hooks"
import * as AsyncContext from "../../../../fibers/AsyncContext.js"

/** Only the steps of handlers with `self` have an owner. */
const owners = new AsyncLocalStorage<object>()

/** Calls a function in a new context. It has no value of any `AsyncLocalStorage`, except for its owner. */
export const runOwned = <A>(owner: object, f: () => A): A =>
  AsyncContext.empty().runInAsyncScope(() => owners.run(owner, f))

/** Gives the running fiber an owner. A node starts each fiber in a new context, and Effect continues it in that one. */
export const ownFiber = (owner: object): void => owners.enterWith(owner)

/** A socket serves many steps, so its callbacks belong to none. */
const ownStore = <A>(storage: AsyncLocalStorage<A>): A | undefined => {
  const store = storage.getStore()
  if (store === undefined) return undefined
  const resource = executionAsyncResource()
  return "hasRef" in resource && "getAsyncId" in resource ? undefined : store
}

/** Returns the owner of the running code. */
export const currentOwner = (): object | undefined => ownStore(owners)

/** An attempt of a step or a job. */
interface Work {
  readonly isEnded: boolean
  misuse: Error | undefined
}

const works = new AsyncLocalStorage<Work>()

/** Notes the work of the running fiber, for its promises. */
export const enterWork = (work: Work): void => works.enterWith(work)

/** Returns the running work that has started the running code. */
export const workAround = (): Work | undefined => {
  const work = ownStore(works)
  return work?.isEnded === false ? work : undefined
}
