/** Ends JavaScript that does not return. V8 then runs no `finally`, so this restores what those blocks would. */
import { AsyncResource } from "node:async_hooks"
import { runInNewContext } from "node:vm"
import * as Globals from "../../testing/internal/Globals.js"
import { Sources } from "./tasks/Sources.js"

/** Where Effect 3 and 4 keep the running fiber. */
const fiberKeys = ["effect/FiberCurrent", "~effect/Fiber/currentFiber"]

/** Returns the result of `run`, or after `millis` that of `onLate`, which gets the task or the claim that was running. */
export const within = <A>(millis: number, run: () => A, onLate: (place: string | undefined) => A): A => {
  const fibers = fiberKeys.map((key): unknown => Reflect.get(globalThis, key))
  const { prepareStackTrace, stackTraceLimit } = Error
  // Node.js aborts if a scope is never left. A task needs none, because it has no promise and no real timer
  const restore = Globals.replace<AsyncResource["runInAsyncScope"]>(
    AsyncResource.prototype,
    "runInAsyncScope",
    () => (f, self, ...args) => Reflect.apply(f, self, args)
  )
  try {
    return runInNewContext("run()", { run }, {
      timeout: Math.min(Math.ceil(millis), 2 ** 31 - 1),
      displayErrors: false
    })
  } catch (error) {
    if (Object(error).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error
    const world = Globals.current()
    Globals.enter(undefined)
    fiberKeys.forEach((key, i) => key in globalThis && Reflect.set(globalThis, key, fibers[i]))
    Object.assign(Error, { prepareStackTrace, stackTraceLimit })
    return onLate(world instanceof Sources ? world.sandbox.place : undefined)
  } finally {
    restore()
  }
}
