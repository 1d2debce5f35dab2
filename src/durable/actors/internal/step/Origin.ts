/**
 * The step or the job in which a fiber runs. It names that work, so that a call with `once` gets the same key when the work runs
 * again, and lets the call leave only after the earlier steps of the actor.
 *
 * A call also names the steps that wait for it: its own, and those that wait for its actor. An actor that finds its running
 * step among them is in a cycle. Calls are repeated, so the names also travel around a cycle that closes later.
 *
 * Source: K. M. Chandy, J. Misra and L. Haas, "Distributed Deadlock Detection", 1983.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { type AnyFiber, hasFinalizers, serviceOf, withFiber } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import * as Requests from "../../../../fibers/Requests.js"
import type { Refused } from "../errors.js"
import type { Epoch } from "../partition/Epoch.js"
import { originOfCall } from "../rows/origins.js"
import type { BodyOf, Key, Work } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import type { CallOptions } from "../runtime/callOptions.js"
import { Misuse } from "../runtime/Holds.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Type } from "../types.js"
import { enterWork, ownFiber } from "./asyncContext.js"
import type { Callee } from "./Callee.js"
import { earlierSteps } from "./gate.js"
import { Names } from "./Names.js"
import type { Rounds } from "./Rounds.js"

export class CurrentOrigin extends Context.Service<CurrentOrigin, Origin>()("synod/DurableActors/Origin") {}
Requests.addService(CurrentOrigin)

/** Returns the step or the job of a fiber, unless that has ended. */
export const workOf = (fiber: AnyFiber): Origin | undefined => {
  const origin = serviceOf(fiber, CurrentOrigin)
  return origin?.isEnded === false ? origin : undefined
}

export const runningOrigin: Effect.Effect<Origin | undefined> = withFiber((fiber) => Effect.succeed(workOf(fiber)))

/** Call it before a read of the stored data of actors. A running step notes it, and first waits for its actor's earlier steps. */
export const noteOutsideRead = (): Effect.Effect<void> =>
  withFiber((fiber) => serviceOf(fiber, CurrentOrigin)?.beforeRead() ?? Effect.void)

/** The step that has started a fiber. An actor that the step spawns keeps it, so that `self` refuses that actor later. */
export class StartedIn extends Context.Service<StartedIn, Origin>()("synod/DurableActors/StartedIn") {}

/** Ends the name of a step whose call comes from a fiber that it has forked. The step may not wait for that fiber. */
export const perhaps = "?"

/** Maximum number of steps that a call names. */
const maxBlocked = 64

/** An attempt deletes at most this many of its keys early. The others expire. */
const maxKeys = 10_000

export const jobKeyLifetimeMillis = 86_400_000

/** A key keeps at most a year of its lifetime when `keyLifetime` is lowered, which may have been infinite. */
export const maxKeptLifetime = 365 * 86_400_000

/** The name of a message or a job. `stable` replaces a `name` that depends on the bytes of a message with a key. */
export interface Identity {
  readonly name: string
  readonly stable?: string
}

/** An actor, as its calls see it. */
export interface Blocker {
  /** Set when it stops. The next activation waits for its finalizers, as a mailbox does for a step. */
  readonly stopId: string | undefined
  /** Returns the steps that wait for it. */
  blocked(): Iterable<string>
  /** Called when those have changed. */
  readonly probes: Set<() => void>
}

/** The steps that wait for one call. */
export interface Blocked {
  readonly list: () => ReadonlyArray<string> | undefined
  readonly probes: Blocker["probes"]
}

/** What an origin knows of its step. A job has none, because its actor does not wait for it. */
export interface RunningStep {
  readonly scope: Scope.Closeable
  readonly actor: Blocker
  /** The time for which the keys of its calls must last, whatever `keyLifetime` is. */
  readonly minKeyLifetime: number | undefined
  /** That of the actor's last step. */
  readonly ticket: number
  /** Adds a send to the step. */
  readonly send: (to: Type<never>, id: string, message: Tagged) => void
  readonly input: {
    readonly source: string
    readonly call?: { readonly body: Pick<BodyOf<"Message">, "isReadOnly" | "key"> } | undefined
    readonly transactionTimeout?: number
    readonly storedAs?: { readonly dueAt: number }
    work?(partition: number): Work | undefined
  }
}

/** What an origin knows of its job. */
export interface RunningJob {
  /** True if Synod 0.4.0 may have run it. */
  readonly mayHaveCalledByPosition?: boolean
  work(): Work
  /** Waits until a call may leave. */
  gate(callee: Callee, deadline: number): Effect.Effect<void, Refused>
  /** Runs a call or a transaction to actors of these types. It may refuse the call, or repeat it. */
  around?<A, E>(call: Effect.Effect<A, E>, types: ReadonlyArray<ActorType>, options: CallOptions): Effect.Effect<A, E>
  /** Returns a name that no other call of any attempt has. Only a job that repeats calls has it. */
  uniqueName?(): string
  /** Ends the attempt at a refused call. By default that call dies. */
  abort?(misuse: Error): Effect.Effect<never>
  /** Ends a call after the attempt was cut off. By default that call is refused. */
  whenCutOff?(): Effect.Effect<never> | undefined
}

/** The name of a step or a stop begins with that of its actor. */
export const runIdOf = ({ env }: Epoch, actorKey: string): string => `${hashed(actorKey)}${env.unique()}`

export class Origin {
  isEnded = false
  /** Whether its attempt was given up while its handler ran. The next attempt makes its calls, so it must make no more. */
  isCutOff = false
  /** The name of this run of the step, once it has made a call. */
  runId: string | undefined = undefined
  /** The keys that its calls have stored, and the longest timeout of those. */
  readonly keys: Array<{ readonly callee: Callee; readonly text: string }> = []
  longestTimeout = 0
  /** The number of its calls that have had an effect, or may have had one. */
  changes = 0
  readsOtherActors = false
  /** True if a call has had a key of the application. */
  hasOwnKeys = false
  /** Its first refused call. It counts also if the code has caught the defect. Only a `Misuse` holds the work. */
  misuse: Error | undefined = undefined
  /** Tells the pieces of work apart that run under it one after the other, such as the compensations of a workflow. */
  part = ""
  /** Follows the loops of its fibers. */
  rounds: Rounds | undefined = undefined
  private ownNames: Names | undefined = undefined
  private origin: string | undefined = undefined
  private fiber: AnyFiber | undefined = undefined
  /** The number of its calls of each class to each actor. */
  private positions: Map<string, number> | undefined = undefined

  /** `identity` is the same each time that the message or the job is handled. */
  constructor(
    readonly epoch: Epoch,
    readonly actorKey: string,
    private readonly identity: () => Identity,
    readonly step?: RunningStep,
    readonly job?: RunningJob
  ) {}

  get names(): Names {
    return this.ownNames ??= new Names(this.rounds)
  }

  /** The name of its message or job, which is the same in all attempts. */
  get workName(): string {
    const { name, stable = name } = this.identity()
    return stable
  }

  /** The time of day at which the reminder of its step was due. */
  get dueAt(): number | undefined {
    return this.step?.input.storedAs?.dueAt
  }

  /** The attempts of a job may outlast `keyLifetime`, and the host of the called actor may have a shorter one. */
  get minKeyLifetime(): number {
    const { epoch: { env: { settings } }, step } = this
    const needed = step === undefined ? jobKeyLifetimeMillis : step.minKeyLifetime ?? 0
    return Math.max(needed, Math.min(settings.keyLifetime, maxKeptLifetime))
  }

  get isOfStep(): boolean {
    return this.step !== undefined
  }

  /** True while its step handles a call from inside a SQL transaction. */
  get isReadOnly(): boolean {
    return !this.isEnded && this.step?.input.call?.body.isReadOnly === true
  }

  get isInTransaction(): boolean {
    return this.step?.input.transactionTimeout !== undefined
  }

  /** True if one of its calls has had an effect, or may have had one. */
  get hasUsedKeys(): boolean {
    return this.changes > 0
  }

  /** The field by which a call names its actor. */
  get ofCalls(): string {
    const { actorKey, epoch, job, step } = this
    return this.origin ??= originOfCall(actorKey, (job ?? step?.input)?.work?.(epoch.partition))
  }

  /** Notes the fiber of the handler itself. */
  enter<A, E, R>(handler: Effect.Effect<A, E, R>, owner?: object): Effect.Effect<A, E, R> {
    return withFiber((fiber) => {
      this.fiber = fiber
      // a model check runs all its fibers in one async context
      this.epoch.env.tasks.mode.outside(enterWork)?.(this)
      if (owner !== undefined) ownFiber(owner)
      return handler
    })
  }

  /** Runs an attempt of a job. Whatever its outcome, it dies if one of its calls was refused. */
  attempt<A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.flatMap(Effect.exit(this.enter(work)), (exit) => this.misuse ? Effect.die(this.misuse) : exit)
  }

  /** Refuses a call that each further attempt would make too. */
  refuse(message: string): Effect.Effect<never> {
    return this.abort(new Misuse({ message }))
  }

  /** Refuses a call, and fails the attempt. */
  abort(error: Error): Effect.Effect<never> {
    const misuse = this.misuse ??= error
    return this.job?.abort?.(misuse) ?? Effect.die(misuse)
  }

  /** An actor does not wait for its commits, so the store may still lack the very state that its handler has been given. */
  beforeRead(): Effect.Effect<void> {
    const { epoch, isEnded, step } = this
    this.readsOtherActors = true
    const isBehind = step !== undefined && !isEnded && epoch.committed < step.ticket
    return isBehind ? epoch.env.controls?.beforeRead() ?? epoch.commit({}) : Effect.void
  }

  /** Whether a call would wait for the step that makes it. */
  isOwnActor(callee: Callee): boolean {
    return this.step !== undefined && callee.key === this.actorKey
  }

  isHandler(fiber: AnyFiber): boolean {
    return fiber === this.fiber
  }

  addKey(callee: Callee, text: string, timeout: number): void {
    this.longestTimeout = Math.max(this.longestTimeout, timeout)
    if (this.keys.length < maxKeys) this.keys.push({ callee, text })
  }

  /**
   * Counts a call, and returns the key that Synod 0.9.0 gave to the call of a handler at this position. A stored message does not say
   * whether it has had such an attempt, so the called actor looks for that key too.
   */
  formerKey(callee: Callee, tag: string): Key["former"] {
    if (this.step === undefined && this.job?.mayHaveCalledByPosition !== true) return undefined
    const positions = this.positions ??= new Map<string, number>()
    const position = (positions.get(`${callee.key}/${tag}`) ?? 0) + 1
    positions.set(`${callee.key}/${tag}`, position)
    const { name, stable = name } = this.identity()
    return { text: `${name}/${tag}/${position}`, stable: `${stable}/${tag}/${position}` }
  }

  /** Frees the names of its calls, because its code begins again. */
  restart(): void {
    this.ownNames = undefined
  }

  /** Returns the steps which wait for a call of this fiber, if any do. A long list keeps its greatest names. */
  blockedBy(fiber: AnyFiber, isAsk: boolean): Blocked | undefined {
    if (this.step === undefined) return undefined
    const { actor, scope } = this.step
    const isFinalizer = this.isEnded
    const suffix = isFinalizer || this.isHandler(fiber) ? "" : perhaps
    const own = isFinalizer ? actor.stopId : this.runId ??= runIdOf(this.epoch, this.actorKey)
    if (own === undefined || (suffix === perhaps && !isAsk)) return undefined
    const list = () => {
      // a fiber that was forked into the Scope is meant to outlive the step
      if (!isFinalizer && (this.isEnded || (suffix === perhaps && hasFinalizers(scope)))) return undefined
      const others = new Set(Array.from(actor.blocked(), (name) => name.endsWith(perhaps) ? name : name + suffix))
      return [own + suffix, ...[...others].sort().slice(-maxBlocked)]
    }
    return { list, probes: actor.probes }
  }

  /** Waits until the earlier steps of the actor are durable, and their sends to the called actor have been handled. */
  gate(callee: Callee, deadline: number, blocked?: Blocked): Effect.Effect<void, Refused> {
    const { actorKey: from, epoch, job } = this
    const wait = (deadline: number, blocked?: Blocked) => {
      const isCalleeBlocked = (): boolean => {
        const prefix = hashed(callee.key)
        return blocked?.list()?.some((name) => name.startsWith(prefix) && !name.endsWith(perhaps)) === true
      }
      return job?.gate(callee, deadline) ??
        earlierSteps(epoch, { from, callee, deadline, needsNoCommit: false, isCalleeBlocked })
    }
    return epoch.env.controls?.gate(epoch.partition, () => wait(Infinity)) ?? wait(deadline, blocked)
  }
}
