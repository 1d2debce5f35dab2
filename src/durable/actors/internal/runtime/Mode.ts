/**
 * What differs between production, a test on a TestClock and a model check. Features call this interface, and never ask where
 * they run. `docs/testing/actor-tests.md` lists the differences for users, so change that page with this file.
 *
 * Waits that also end when a TestClock stands still are in `time/Standstill.ts`, because plain actors have them too.
 */
import * as Context from "effect/Context"
import { WebCrypto } from "effect/crypto/WebCrypto"
import * as Effect from "effect/Effect"
import { constUndefined, identity } from "effect/Function"
import { createHash } from "node:crypto"
import { withDigest } from "../../../../fibers/digests.js"
import { throwUncaught } from "../../../../fibers/programEnd.js"
import * as Durations from "../../../../time/Durations.js"
import * as EventLoop from "../../../../time/EventLoop.js"

/** Returns its argument, or undefined in a mode that goes without it. */
type Optional = <A>(value: A) => A | undefined

export interface Mode {
  // ---- Waiting

  /** Returns how long to wait for something that may still happen by itself. */
  readonly patience: (millis: number) => number
  /** Passes a reason to wait for work whose end only time shows: a branch beside a wait, or an item at a worker. */
  readonly unseenWork: Optional
  /** Returns the time after which something expires, or is reviewed. */
  readonly lifetime: (millis: number) => number
  /** Reads a clock, for a value that is stored or that decides something. */
  readonly readTime: (clock: () => number) => number | undefined

  // ---- Pacing and polling

  /** Returns the length of a delay that only merges work, or leaves time for other work. */
  readonly pace: (millis: number) => number
  /** Returns the time until a routine poll. `needed` is the time until one that must happen in any case. */
  readonly interval: (millis: number, needed?: number) => number
  /** Waits between two polls for work of the node that needs no time. `change` ends when that work has got further. */
  readonly pause: (millis: number, change?: () => Effect.Effect<void>) => Effect.Effect<void>

  // ---- Settling

  /** If it is set, it replaces a yield. It continues when no other fiber of the task is ready, and no promise has a reaction left. */
  readonly settled: Effect.Effect<void> | undefined
  /** Declares that the running task waits for nothing but events. `reason` says what is wrong otherwise. */
  readonly requireRest: (reason: string) => Effect.Effect<void>

  // ---- What surrounds a handler or a job

  /** Adapts the services that the node gives to handlers and jobs. */
  readonly services: (context: Context.Context<never>) => Context.Context<never>
  /** Passes what only serves operators, such as a report, a metric or a span. */
  readonly forOperators: Optional
  /** Passes what watches each operation of a workflow. It notices retries, so that an interruption can end them. */
  readonly watcher: Optional
  /** Passes what a faster path needs. The caller must have a plain path with the same result. */
  readonly shortcut: Optional
  /** Passes a part of the host that runs the actor, such as its table of jobs. */
  readonly ofHost: Optional
  /** Passes the way to something beyond the actors: the application's database, or its gateways. */
  readonly outside: Optional
  /** Returns the key of a job, if later jobs of its actor go on using it. */
  readonly lastingKey: (job: { readonly key: string }) => string
  /** Ends the process with an error that no fiber can pass on. */
  readonly crash: (error: Error) => void
}

export const production: Mode = {
  patience: identity,
  unseenWork: identity,
  lifetime: identity,
  readTime: (clock) => clock(),
  pace: identity,
  interval: (millis) => millis,
  pause: (millis) => Durations.sleep(millis),
  settled: undefined,
  requireRest: () => Effect.void,
  services: identity,
  forOperators: identity,
  watcher: identity,
  shortcut: identity,
  ofHost: identity,
  outside: identity,
  lastingKey: ({ key }) => key,
  crash: throwUncaught
}

/** WebCrypto computes the id of an execution in a thread, and a test cannot see that a job is waiting for it. */
const hashingAtOnce = (context: Context.Context<never>): Context.Context<never> => {
  const real = Context.get(context, WebCrypto)
  return Context.add(
    context,
    WebCrypto,
    withDigest(real, (algorithm, data) =>
      algorithm === "SHA-256" && data instanceof Uint8Array
        ? Promise.resolve(Uint8Array.from(createHash("sha256").update(data).digest()).buffer)
        : real.subtle.digest(algorithm, data))
  )
}

/** A test need not move its clock for the node to go on, and may pass days without stopping for each poll. */
export const onTestClock: Mode = {
  ...production,
  pace: () => 0,
  interval: (_, needed = Infinity) => needed,
  pause: (millis, change) =>
    change === undefined
      ? EventLoop.turn
      : Effect.raceFirst(Effect.interruptible(Durations.sleep(millis)), Effect.interruptible(change())),
  services: hashingAtOnce,
  crash: constUndefined
}

/** A derived key with this text is the same in each job of its actor. A model check names any other key after its task. */
export const lastingMark = "(lasting key of a check)"

/** The model of a check, which runs each handler and job by itself. It adds its own ways of settling. */
export const inModel: Mode = {
  ...production,
  // it has seen all that can happen
  patience: () => 0,
  unseenWork: constUndefined,
  // any time can pass between two steps, so anything could expire before it is used
  lifetime: () => Infinity,
  // each value of these would be another state
  readTime: constUndefined,
  forOperators: constUndefined,
  watcher: constUndefined,
  lastingKey: () => lastingMark,
  // it orders each message itself
  shortcut: constUndefined,
  ofHost: constUndefined,
  outside: constUndefined
}

/** A real node that replays a counterexample. It must send the same messages as the model. */
export const inReplay: Mode = { ...inModel, ofHost: identity }
