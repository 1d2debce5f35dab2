/** Runs the code of a plain actor synchronously, and refuses whatever a check cannot control. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { constFalse, constVoid } from "effect/Function"
import * as Logger from "effect/Logger"
import * as Random from "effect/Random"
import * as References from "effect/References"
import * as Scheduler from "effect/Scheduler"
import * as Scope from "effect/Scope"
import { ActorSystem } from "../../../actor/internal/types.js"
import * as Clocks from "../../../time/Clocks.js"
import * as Globals from "./Globals.js"
import { isForLogSpan } from "./logSpans.js"
import { readers, temporal } from "./temporal.js"

export const remedies = {
  time: "Use self.timers",
  chance: "Derive the value from the state, or give the check a stub in `services`",
  waiting: "Move that into a service, and give the check a stub in `services` that does not wait",
  answer: "Tell a message that contains self.ref, and handle the answer as a message",
  actor: "Give that work to the actor of another node, or test this actor with it.sim and Nodes",
  stash: "Keep the message in the state, a request with Actor.later",
  other: "Test this actor with it.sim and Nodes"
}

/** The first refusal of the running code. It stands even if that code catches the error. */
let refusal: string | undefined

const note = (name: string, remedy: string): string =>
  refusal ??= `uses ${name}, which a check cannot control. ${remedy}`

export const refuse = (name: string, remedy: string): never => {
  throw new Error(note(name, remedy))
}

/** Returns the services of the handlers: those that are given, and refusals in the place of the process's own. */
export const contextOf = (services: Context.Context<never>): Context.Context<never> => {
  const readClock = () => refuse("Clock", remedies.time)
  const draw = () => refuse("Random", remedies.chance)
  const refusing = <A extends object>(use: (key: string) => never) =>
    new Proxy({} as A, { get: (_, key) => use(String(key)) }) // it has no member that returns
  const own = Context.empty().pipe(
    Context.add(Clock.Clock, {
      ...Clocks.make(readClock, readClock, () => refuse("Effect.sleep or a timeout", remedies.time)),
      currentTimeMillis: Effect.sync(() => isForLogSpan() ? 0 : readClock())
    }),
    Context.add(Random.Random, { nextIntUnsafe: draw, nextDoubleUnsafe: draw }),
    Context.add(ActorSystem, refusing((key) => refuse(`ActorSystem.${key}`, remedies.actor))),
    Context.add(Scope.Scope, refusing(() => refuse("its Scope", remedies.other))),
    Context.add(Logger.CurrentLoggers, new Set()),
    Context.add(References.MinimumLogLevel, "None"),
    Context.add(References.TracerEnabled, false),
    Context.add(References.TracerTimingEnabled, false),
    Context.add(Scheduler.Scheduler, {
      executionMode: "sync",
      shouldYield: constFalse,
      makeDispatcher: () => ({
        scheduleTask: () => void note("Effect.fork or Effect.yieldNow", remedies.actor),
        flush: constVoid
      })
    })
  )
  return Context.merge(own, services)
}

/** Runs an Effect to its end, inside of `sealed`. */
export const exitOf = (
  effect: Effect.Effect<unknown, unknown>,
  context: Context.Context<never>
): Exit.Exit<unknown, unknown> =>
  Effect.runForkWith(context)(effect).pollUnsafe() ??
    refuse("Effect.promise or another Effect that waits", remedies.waiting)

const members = (prefix: string, target: object, keys: string, remedy: string) =>
  keys.split(" ").map((key) => ({ name: prefix + key, target, key, remedy }))

const globals = [
  ...members("Date.", Date, "now", remedies.time),
  ...temporal ? members("Temporal.Now.", temporal.Now, Object.keys(readers).join(" "), remedies.time) : [],
  ...members("performance.", performance, "now", remedies.time),
  ...members("", globalThis, "Date setTimeout setInterval setImmediate", remedies.time),
  ...members("Math.", Math, "random", remedies.chance),
  ...members("crypto.", crypto, "randomUUID getRandomValues", remedies.chance),
  ...members("", globalThis, "fetch", remedies.waiting)
]

/** Returns the result of the code of an actor. Throws an error that begins with `place` if it is refused or crashes. */
export const sealed = <A>(place: string, run: () => A): A => {
  refusal = undefined
  const restore = globals.map(({ key, name, remedy, target }) =>
    Globals.replace<new() => object>(target, key, (real) =>
      new Proxy(real, {
        apply: () => refuse(name, remedy),
        construct: (_, args, made) =>
          args.length === 0 ? refuse(`new ${name}()`, remedy) : Reflect.construct(real, args, made)
      }))
  )
  try {
    const result = run()
    if (refusal === undefined) return result
  } catch (cause) {
    if (refusal === undefined) throw new Error(`${place} has failed: ${String(cause)}`, { cause })
  } finally {
    for (const undo of restore) undo()
  }
  throw new Error(`${place} ${refusal}`)
}
