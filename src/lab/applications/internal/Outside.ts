/** What the stubs of outside systems can do. The model explores it, and a run on the real runtime performs it. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Type } from "../../../actor/declare/internal/types.js"
import type { Tagged } from "../../../actor/internal/types.js"
import { Refused, StepFailed } from "../../../durable/actors/internal/errors.js"
import { OutcomeUnknown } from "../../../services/consensus/ReplicatedStateMachine.js"
import * as Globals from "../../testing/internal/Globals.js"
import { chainOf } from "../../testing/internal/story.js"

export interface OutsideService {
  /** Continues when no other fiber of the task is ready, and no promise has a reaction left. */
  readonly settled: Effect.Effect<void>
  /** Ends the run as unexplored, for this reason, if the task sleeps or waits for anything but events. */
  readonly requireRest: (reason: string) => Effect.Effect<void>
  /** Returns an index. Each text says what its choice means in a story, and an empty one is left out. */
  readonly choose: (texts: ReadonlyArray<string>, isAtOnce?: boolean) => Effect.Effect<number>
  /** Replaces the JSON text under a key, and returns the earlier one. */
  readonly update: (
    table: string,
    key: string,
    f: (json: string | undefined) => string | undefined
  ) => Effect.Effect<string | undefined>
  readonly notify: (type: Type<never>, id: string, message: Tagged, caller: string | undefined) => Effect.Effect<void>
}

export class Outside extends Context.Service<Outside, OutsideService>()("synod/ActorCheck/Outside") {}

/** A stub has the type of the real service, so it cannot require `Outside`. */
export const withOutside = <A>(use: (outside: OutsideService) => Effect.Effect<A>): Effect.Effect<A> =>
  Effect.flatMap(Effect.serviceOption(Outside), (given) => {
    // a fiber that an `async` function has started with `Effect.runPromise` has no services, but its task is the one that runs
    const outside: OutsideService | undefined = given._tag === "Some" ? given.value : Object(Globals.current()).outside
    return outside === undefined
      ? Effect.die(new Error("the stubs of ActorCheck run only in the handlers, jobs and clients of a check"))
      : use(outside)
  })

/** Throws for a value that JSON would change. */
export const jsonOf = (table: string, value: unknown): string | undefined =>
  JSON.stringify(value, function(this: Record<string, unknown>, key, part: unknown) {
    const own = this[key]
    const isPlain = typeof own === "object"
      ? own === null || Array.isArray(own) || (own === part && !(Symbol.iterator in own))
      : own === undefined || typeof own === "string" || typeof own === "boolean" || Number.isFinite(own)
    if (isPlain) return part
    throw new TypeError(`the table ${table} holds only JSON, and ${key === "" ? "this value" : key} is ${String(own)}`)
  })

const injections = new WeakSet<object>()

/** Marks the error of a stub as one that the check has caused. */
export const injected = <E>(error: E): E => {
  if (typeof error === "object" && error !== null) injections.add(error)
  return error
}

/** Whether an error is a fault, or has its own claim. Code that passes it on has no bug, unlike code that reuses a key. */
export const isPassedOn = (error: unknown): boolean =>
  chainOf(error).some((one) =>
    injections.has(Object(one)) || one instanceof OutcomeUnknown || one instanceof StepFailed ||
    (one instanceof Refused && ["Unreachable", "Deadlock", "Overloaded"].includes(one.reason))
  )
