/**
 * The status of an activation. A status owns what belongs to it, such as its fiber, and gives that up when it ends.
 *
 * ```
 * Loading <-> Loaded -> Idle <-> Running    a handler has returned an Effect, or its step reads rows
 *                       Idle <-> Waiting    the next item waits: for the store, a finalizer or its next attempt
 *                       Idle  -> Loaded     a prepared step has replaced the state
 * ```
 * Each status can become `Stopped`.
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as AsyncContext from "../../../../fibers/AsyncContext.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { invariant } from "../errors.js"
import type { Epoch } from "../partition/Epoch.js"
import type { Runnable } from "../runtime/Scheduler.js"
import type { Wait } from "../runtime/Waits.js"
import { runWithin, type Timeout } from "../step/timeouts.js"

export interface Busy {
  readonly _tag: "Running" | "Waiting"
  readonly wait: Wait
  /** True if the item that it holds will only be put back into the mailbox when the wait ends. */
  isBeforeAttempt: boolean
  fiber: AnyFiber | undefined
  /** Ends the status for an operator. It is set only if the application's code decides how long the status lasts. */
  interrupt: ((cause: string) => void) | undefined
}

export type Status =
  | { readonly _tag: "Loading"; readonly wait: Wait }
  | { readonly _tag: "Loaded"; readonly stored: Uint8Array | undefined }
  | { readonly _tag: "Idle" | "Stopped" }
  | Busy

const successors: Readonly<Record<Status["_tag"], ReadonlyArray<Status["_tag"]>>> = {
  Loading: ["Loaded", "Stopped"],
  Loaded: ["Loading", "Idle", "Stopped"],
  Idle: ["Running", "Waiting", "Loaded", "Stopped"],
  Running: ["Idle", "Stopped"],
  Waiting: ["Idle", "Stopped"],
  Stopped: []
}

export const idle: Status = { _tag: "Idle" }
const stopped: Status = { _tag: "Stopped" }

/** Operators see an actor as stuck when one item, or its load, has held its mailbox for this time. */
export const stuckMillis = 3_000

export const waitOf = (status: Status): Wait | undefined => "wait" in status ? status.wait : undefined

/** True if the application's code runs: a handler, or the finalizers of one. */
export const isInAttempt = (status: Status): boolean => "isBeforeAttempt" in status && !status.isBeforeAttempt

export const interruptOf = (status: Status): Busy["interrupt"] => "interrupt" in status ? status.interrupt : undefined

export class Lifecycle {
  status: Status
  /** Ends the wait of a stop for a handler that ignores its interruption. */
  private onAbandoned: (() => void) | undefined = undefined

  /** `describe` returns the subject of a sentence about the first status, `Loading`. */
  constructor(private readonly actor: Runnable & { readonly epoch: Epoch }, describe: () => string) {
    this.status = this.loading(describe)
  }

  loading(describe: () => string): Status {
    return { _tag: "Loading", wait: this.actor.epoch.env.waits.begin("step", describe) }
  }

  become(status: Status): void {
    const { scheduler, waits } = this.actor.epoch.env
    const from = this.status._tag
    invariant(successors[from].includes(status._tag), `an activation cannot become ${status._tag} from ${from}`)
    waits.end(waitOf(this.status))
    this.status = status
    scheduler.add(this.actor)
  }

  private becomeBusy(_tag: Busy["_tag"], describe: () => string): Busy {
    const wait = this.actor.epoch.env.waits.begin("step", describe)
    const busy: Busy = { _tag, wait, isBeforeAttempt: false, fiber: undefined, interrupt: undefined }
    this.become(busy)
    return busy
  }

  /** Leaves a busy status. `then` runs before the next item of the mailbox can begin. */
  private resume(then: () => void): void {
    this.become(idle)
    then()
    this.actor.epoch.env.scheduler.add(this.actor)
  }

  /** Waits until `until` calls its first argument, which it may do at once. */
  wait(
    describe: () => string,
    until: (resume: () => void, busy: Busy) => AnyFiber | undefined | void,
    then: () => void
  ): void {
    const busy = this.becomeBusy("Waiting", describe)
    busy.fiber = until(() => void (this.status._tag !== "Stopped" && this.resume(then)), busy) ?? undefined
  }

  /** Runs an Effect of a step. `timeoutOf` gets the status, so that it can let an operator interrupt it. */
  run<A>(
    describe: () => string,
    effect: Effect.Effect<A, unknown>,
    timeoutOf: (busy: Busy) => Timeout,
    onExit: (exit: Exit.Exit<A, unknown>) => void
  ): void {
    const busy = this.becomeBusy("Running", describe)
    busy.fiber = runWithin(this.actor.epoch, effect, timeoutOf(busy), (exit) => {
      if (this.status._tag === "Stopped") this.onAbandoned?.()
      // the fiber ends in the async context of its handler, which the next steps must not inherit
      else AsyncContext.empty().runInAsyncScope(() => this.resume(() => onExit(exit)))
    })
  }

  /** Becomes `Stopped`. Returns the fiber that the last status had, which the caller must pass to `interrupt`. */
  stop(): AnyFiber | undefined {
    const { status } = this
    this.become(stopped)
    return "fiber" in status ? status.fiber : undefined
  }

  /** Interrupts that fiber. The result waits until it has ended, or has been abandoned after its timeout. */
  interrupt(fiber: AnyFiber): Effect.Effect<void> {
    interrupt(fiber)
    return Microtask.callback((resume) => {
      this.onAbandoned = () => resume(Effect.void)
      fiber.addObserver(this.onAbandoned)
    })
  }
}
