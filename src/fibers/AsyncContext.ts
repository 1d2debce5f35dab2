/**
 * The async context of Node.js, which holds the values of every `AsyncLocalStorage`. A callback, a timer or a fiber keeps
 * the context in which it was started. Work that serves many requests must therefore start outside of all of them.
 *
 * Browsers load this file too, so it has no import. They have no async context, and these functions then only call.
 *
 * @internal
 */

/** Calls a function in one async context. */
export interface AsyncContext {
  runInAsyncScope<Args extends Array<unknown>, A>(f: (...args: Args) => A, self?: undefined, ...args: Args): A
}

interface Hooks {
  readonly AsyncResource: new(type: string) => AsyncContext
}

const { process } = globalThis as { readonly process?: { readonly getBuiltinModule?: (name: string) => unknown } }
const Resource = (process?.getBuiltinModule?.("node:async_hooks") as Hooks | undefined)?.AsyncResource

const direct: AsyncContext = { runInAsyncScope: (f, _self, ...args) => f(...args) }

/** Returns the context of the running code. */
export const current = (): AsyncContext => Resource === undefined ? direct : new Resource("synod")

/**
 * A context without values. A request may be the first to import this module, and Node.js has no public way to leave
 * all storages. It keeps their values under these symbols.
 */
const root = current()
for (const key of Object.getOwnPropertySymbols(root)) {
  if (key.description === "kResourceStore" || key.description === "context_frame") Reflect.set(root, key, undefined)
}

/** Returns a new context without values. It is new because `enterWith` changes the context in which it is called. */
export const empty = (): AsyncContext => root.runInAsyncScope(current)

/** Passes a task to a function such as `queueMicrotask`, so that the task runs in a context without values. */
export const scheduleOutside = (schedule: (task: () => void) => unknown, task: () => void): void =>
  void root.runInAsyncScope(schedule, undefined, task)

/** Returns a function that calls `f` in the context of the running code, whoever calls it. */
export const bind = <A = void>(f: (value: A) => void): (value: A) => void => {
  const context = current()
  return (value) => context.runInAsyncScope(f, undefined, value)
}
