/** Ends JavaScript that does not return. V8 then runs no `finally`, so this restores what those blocks would. */
import { AsyncResource, executionAsyncId } from "node:async_hooks"
import process from "node:process"
import { getHeapStatistics, setFlagsFromString } from "node:v8"
import { type Context, createContext, runInNewContext, Script } from "node:vm"
import * as Globals from "../../../testing/internal/Globals.js"
import { curfew, leaveReaction, realMillis } from "./Promises.js"
import { Sources } from "./Sources.js"

/** Where Effect keeps the running fiber. */
const fiberKey = "~effect/Fiber/currentFiber"

let runner: { readonly script: Script; readonly context: Context } | undefined

/**
 * The optimizer's loop unrolling can leave a loop without a check for interrupts, such as one around
 * `Array(100).fill(0)`. Nothing could then stop that loop. The optimization stays off for the rest of the process, because code that
 * is optimized between two checks could run in the second.
 */
const makeRunner = (): NonNullable<typeof runner> => {
  setFlagsFromString("--no-turboshaft-loop-unrolling")
  return { script: new Script("run()"), context: createContext() }
}

/** Returns the result of `run`, or after `millis` that of `onLate`, which gets the task or the claim that was running. */
export const within = <A>(millis: number, run: () => A, onLate: (place: string | undefined) => A): A => {
  const { context, script } = runner ??= makeRunner()
  const fiber: unknown = Reflect.get(globalThis, fiberKey)
  const [{ prepareStackTrace, stackTraceLimit }, asyncId] = [Error, executionAsyncId()]
  // Node.js aborts if a scope is never left. A task needs none, because it shares its promises and timers with no other
  const restore = Globals.replace<AsyncResource["runInAsyncScope"]>(
    AsyncResource.prototype,
    "runInAsyncScope",
    () => (f, self, ...args) => Reflect.apply(f, self, args)
  )
  const outer = curfew.at
  curfew.at = Math.min(outer, realMillis() + Math.max(0.3 * millis, millis - 1_500))
  try {
    context["run"] = run
    return script.runInContext(context, { timeout: Math.min(Math.ceil(millis), 2 ** 31 - 1), displayErrors: false })
  } catch (error) {
    if (Object(error).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error
    const world = Globals.current()
    Globals.enter(undefined)
    Reflect.set(globalThis, fiberKey, fiber)
    Object.assign(Error, { prepareStackTrace, stackTraceLimit })
    if (executionAsyncId() !== asyncId) leaveReaction()
    return onLate(world instanceof Sources ? world.sandbox.place : undefined)
  } finally {
    context["run"] = undefined
    curfew.at = outer
    restore()
  }
}

/** The first limit is short, because a loop that allocates would otherwise exhaust the heap and end the process. */
const firstMillis = 500
const endlessCpuMillis = 3_000
const endlessBytes = 2 ** 27

const collectGarbage = (): void => {
  setFlagsFromString("--expose-gc")
  runInNewContext("gc()")
}

/** Runs code that can be repeated, and returns undefined if it seems never to end. A busy machine only makes it try again. */
export const unlessEndless = <A>(run: () => A): A | undefined => {
  let result = within<A | undefined>(firstMillis, run, () => undefined)
  for (let millis = firstMillis; result === undefined; millis *= 2) {
    collectGarbage() // otherwise the growth of the heap would say nothing
    const [cpu, bytes] = [process.cpuUsage(), getHeapStatistics().used_heap_size]
    result = within<A | undefined>(millis, run, () => undefined)
    const hasGrown = getHeapStatistics().used_heap_size - bytes >= endlessBytes
    if (hasGrown) collectGarbage()
    if (hasGrown || process.cpuUsage(cpu).user >= 1_000 * endlessCpuMillis) break
  }
  return result
}
