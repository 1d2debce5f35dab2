/** One run of `initial` or of a handler: the actor's `self`, and what the actor has done with it. */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import { Declared, declared, isRequest } from "../../../../actor/internal/DeclaredFailures.js"
import { Answered, isLater } from "../../../../actor/internal/Envelope.js"
import type { Table } from "../../../../actor/internal/Handlers.js"
import type { Definition, Self, Tagged } from "../../../../actor/internal/types.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { Millis, RequestId } from "../../../../core/Protocol.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { exitOf, refuse, remedies } from "../../../testing/internal/sealed.js"
import { copyOf, type NodeRef, requestIdOf } from "./values.js"

/**
 * The answer of an actor to a client: the success of the request, or its declared failure.
 *
 * @since 0.10.0
 * @category models
 */
export type Answer =
  | { readonly _tag: "Success"; readonly value: unknown }
  | { readonly _tag: "Failure"; readonly error: unknown }

export type Output =
  | { readonly _tag: "Tell"; readonly to: NodeId; readonly message: Tagged }
  | { readonly _tag: "Reply"; readonly id: RequestId; readonly answer: Answer }

export interface Timer {
  readonly message: Tagged
  readonly millis: Millis
  readonly repeats: boolean
}

export interface Turn<S = unknown> {
  readonly state: S
  readonly outputs: Array<Output>
  /** The timers that it has set, and null for those that it has cancelled. */
  readonly timers: Map<string, Timer | null>
}

let current: Omit<Turn, "state"> | undefined

const turn = (): Omit<Turn, "state"> => {
  if (current === undefined) throw new Error("the refs of a workload work only in `initial` and in handlers")
  return current
}

/** Returns what `run` does. That returns the next state. */
export const record = <S>(run: () => S): Turn<S> => {
  current = { outputs: [], timers: new Map() }
  try {
    return { ...current, state: run() }
  } finally {
    current = undefined
  }
}

export const tell = (to: NodeId, message: Tagged): void => {
  turn().outputs.push({ _tag: "Tell", to, message })
}

export const selfOf = (ref: NodeRef): Self<Tagged> => {
  const refused = (name: string, remedy: string) => () => refuse(`self.${name}`, remedy)
  const set = (key: string, delay: Duration.Input, message: Tagged, kind: "once" | "every") => {
    const millis = clampedMillis(delay)
    turn().timers.set(key, millis === Infinity ? null : { message, millis, repeats: kind === "every" })
  }
  return {
    ref,
    reply: (request, exit) => {
      const result = Exit.isSuccess(exit) ? exit : Effect.runSyncExit(declared(exit.cause))
      if (Exit.isFailure(result)) throw Cause.squash(result.cause)
      reply(requestIdOf(request), result.value)
    },
    timers: {
      once: (key, delay, message) => set(key, delay, message, "once"),
      every: (key, delay, message) =>
        Schedule.isSchedule(delay)
          ? refuse("self.timers.every with a Schedule", "Pass a duration, or set each delay with self.timers.once")
          : set(key, delay, message, "every"),
      cancel: (key) => void turn().timers.set(key, null)
    },
    stop: refused("stop", "Enter a state that ignores all messages"),
    stash: refused("stash", remedies.stash),
    unsafeStash: refused("unsafeStash", remedies.stash),
    unstashAll: refused("unstashAll", remedies.stash),
    forward: refused("forward", remedies.answer),
    spawn: refused("spawn", remedies.actor),
    pipe: refused("pipe", remedies.actor),
    watch: refused("watch", "Detect a failure with self.timers"),
    unwatch: refused("unwatch", "Detect a failure with self.timers")
  }
}

/** Returns the state after a message. `id` is given if a client waits for the answer. */
export const handle = (
  table: Table,
  context: Context.Context<never>,
  before: unknown,
  message: Tagged,
  id: RequestId | undefined
): unknown => {
  const { assertUnchanged, copy: [state, own] } = copyOf([before, message] as const)
  const handler = table.find(message._tag)
  if (handler === undefined) throw new TypeError("the actor has no such handler")
  const returned = handler(state, own)
  const result = resultOf(
    isEffect(returned) && isRequest(message) ? Effect.catchCause(returned, declared) : returned,
    context
  )
  assertUnchanged()

  if (result instanceof Declared) {
    reply(id, result)
    return state
  }
  if (!(result instanceof Answered)) return result
  if (!isLater(result)) reply(id, result.value)
  return result.next
}

/** Returns what a handler or `initial` has returned, or the success of that Effect. */
export const resultOf = (returned: unknown, context: Context.Context<never>): unknown => {
  const exit = isEffect(returned) ? exitOf(returned, context) : Exit.succeed(returned)
  if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
  if (!(exit.value instanceof Promise)) return exit.value
  exit.value.catch(() => {}) // nobody awaits it
  return refuse("a promise", remedies.waiting)
}

/** Each batch has one message. */
export const afterBatch = (definition: Definition, state: unknown): unknown =>
  definition.afterBatch === undefined ? state : definition.afterBatch(state as never) // it is a state of this actor

const isEffect = (value: unknown): value is Effect.Effect<unknown, unknown> =>
  !(value instanceof Answered) && Effect.isEffect(value)

const reply = (id: RequestId | undefined, value: unknown): void => {
  if (id === undefined) return
  const answer: Answer = value instanceof Declared
    ? { _tag: "Failure", error: value.error }
    : { _tag: "Success", value }
  turn().outputs.push({ _tag: "Reply", id, answer })
}
