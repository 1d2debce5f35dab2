/**
 * The step or the job in which a fiber runs. It gives each call a key that is the same when the step runs again, and lets
 * the call leave only after the earlier steps of the actor.
 *
 * A call also names the steps that wait for it: its own, and those that wait for its actor. An actor that finds its running
 * step among them is in a cycle. Calls are repeated, so the names also travel around a cycle that closes later.
 *
 * Source: K. M. Chandy, J. Misra and L. Haas, "Distributed Deadlock Detection", 1983.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import { Buffer } from "node:buffer"
import { type AnyFiber, hasFinalizers, withFiber } from "../../../../actor/internal/fiber.js"
import * as Requests from "../../../../fibers/Requests.js"
import type { Refused } from "../errors.js"
import type { Epoch } from "../partition/Epoch.js"
import type { FirstCallee } from "../rows/callRecords.js"
import { originOfCall } from "../rows/origins.js"
import type { Key, Outcome, Value, Work } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import { ownFiber } from "./asyncContext.js"
import type { Callee } from "./Callee.js"
import { FirstCallees, type Stored } from "./FirstCallees.js"
import { earlierSteps } from "./gate.js"
import { Omission, Repetitions, retriedDetail } from "./Repetitions.js"
import { type Round, type Rounds, roundsAround } from "./Rounds.js"

export class CurrentOrigin extends Context.Service<CurrentOrigin, Origin>()("synod/DurableActors/Origin") {}
Requests.addService(CurrentOrigin)

/** The step or the job of the running fiber, unless that has ended. */
export const runningOrigin: Effect.Effect<Origin | undefined> = Effect.map(
  Effect.serviceOption(CurrentOrigin),
  (origin) => Option.isSome(origin) && !origin.value.isEnded ? origin.value : undefined
)

/** Call it before a read of the stored data of actors. A running step notes it, and first waits for its actor's earlier steps. */
export const noteOutsideRead = (what: string): Effect.Effect<void> =>
  Effect.flatMap(
    Effect.serviceOption(CurrentOrigin),
    (origin) => Option.isSome(origin) ? origin.value.beforeRead(what) : Effect.void
  )

/** The step that has started a fiber. An actor that the step spawns keeps it, so that `self` refuses that actor later. */
export class StartedIn extends Context.Service<StartedIn, Origin>()("synod/DurableActors/StartedIn") {}

/** Ends the name of a step whose call comes from a fiber that it has forked. The step may not wait for that fiber. */
export const perhaps = "?"

/** Maximum number of steps that a call names. */
const maxBlocked = 64

/** Maximum number of different messages of one class to one actor that an attempt of a job tells apart. */
const maxContents = 100_000

/** Maximum number of different messages of one class to one actor whose unused keys are kept for a repetition. */
const maxUnused = 1_000

/** The length of a digest with which the name of a content begins. The rest changes when an operator lets the calls take effect again. */
const digestLength = 11

const onWakeDetail =
  "the handler of onWake runs at each wake, so a call that changes an actor would take effect each time. " +
  "Give the call a `key` of your own, or note in the state that it is done and use self.send"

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
  readonly input: {
    readonly source: string
    readonly call?: {
      readonly body: { readonly isReadOnly?: boolean | undefined }
      readonly key:
        | { readonly isDerived: boolean; readonly obstacle?: (() => string | undefined) | undefined }
        | undefined
    } | undefined
    readonly transactionTimeout?: number
    readonly storedAs?: { readonly dueAt: number }
    work?(partition: number): Work | undefined
  }
}

/** What an origin knows of its job. */
export interface RunningJob {
  /** How many of its attempts have failed. One that was cut off does not count. */
  readonly failures?: number
  /** True if its calls are not compared with those of its earlier attempts. */
  readonly isUncounted?: boolean
  /** True if an operator has accepted that it leaves out calls of its earlier attempts. */
  readonly mayOmit?: boolean | undefined
  work(): Work
  /** Returns a name of the content of a message, or undefined if the job gets its keys by position. */
  contentOf(type: ActorType, message: Value): string | undefined
  /** Returns the first callees of its earlier attempts. It stores a further one in `gate` or in `around`. */
  firstCallees?(): Stored
  /** Waits until a call may leave. */
  gate(callee: Callee, deadline: number, isByContent: boolean, first?: FirstCallee): Effect.Effect<void, Refused>
  /** Runs before a call gets the answer that an earlier attempt has got. */
  onRepetition?(callee: Callee): Effect.Effect<void>
  /** Runs a call or a transaction to actors of these types. It may refuse the call, or repeat it. */
  around?<A, E>(
    call: Effect.Effect<A, E>,
    types: ReadonlyArray<ActorType>,
    hasTimeout: boolean,
    first?: FirstCallee
  ): Effect.Effect<A, E>
}

/** The name of a step or a stop begins with that of its actor. */
export const runIdOf = ({ env }: Epoch, actorKey: string): string => `${hashed(actorKey)}${env.unique()}`

/** An automatic key, and the actor that stores it. */
export interface DerivedKey {
  readonly callee: Callee
  readonly text: string
  readonly stable: string | undefined
  readonly message: Value
  readonly isByContent: boolean
  readonly series: Series
  readonly content: string | undefined
  /** Calls of one work to one actor are counted together if they have the same scope. Undefined if they are not counted. */
  readonly scope: string | undefined
  /** Its number among the positions, or among the equal contents. */
  readonly number: number
  /** How many positions were skipped for calls that got this key again. */
  skipped: number
  /** While it is unused, it is given again unless a key has got a higher position than this. */
  validUpTo: number
  /** The rounds of the loops around its latest call. */
  rounds?: ReadonlyArray<Round> | undefined
}

/** The calls of one class to one actor. */
interface Series {
  count: number
  /** The highest position that a key has. */
  highest: number
  /** The keys that the called actor has reported as unused, by their content, and in the order of their numbers. */
  unused?: Map<string, Array<DerivedKey>>
  /** How often each content has occurred, if the keys come from the content. */
  contents?: Map<string, number>
  /** For each loop, the number of the first round in which a call with each content has succeeded with an effect. */
  effects?: WeakMap<Round["loop"], Map<string | undefined, number>>
  /** How often `contents` has been full. */
  round: number
}

/** Keys by position are only given again to a message with the same bytes. */
const nameOfBytes = ({ bytes }: Value): string => `=${hashed(Buffer.from(bytes).toString("latin1"))}`

/** True if an equal call has had an effect in an earlier round of an `Effect.retry` around this one. */
const isRetried = ({ content, rounds = [], series }: DerivedKey): boolean =>
  rounds.some(({ follows, loop, repetitions }) =>
    follows === "failure" && (series.effects?.get(loop)?.get(content) ?? Infinity) < repetitions
  )

const noteEffect = ({ content, rounds = [], series }: DerivedKey): void => {
  for (const { loop, outer, repetitions } of rounds) {
    if (outer === undefined) continue
    const effects = (series.effects ??= new WeakMap()).getOrInsertComputed(
      loop,
      () => new Map<string | undefined, number>()
    )
    if (effects.size < maxContents && !effects.has(content)) effects.set(content, repetitions)
  }
}

export class Origin {
  isEnded = false
  /** Whether its attempt was given up while its handler ran. The next attempt makes its calls, so it must make no more. */
  isCutOff = false
  /** The name of this run of the step, once it has made a call. */
  runId: string | undefined = undefined
  /** The automatic keys so far, and the longest timeout of their calls. */
  readonly keys: Array<DerivedKey> = []
  longestTimeout = 0
  /** True if its latest call was refused because the automatic key belongs to another message. */
  isLastKeyReused = false
  /** Its first read of other actors that is no call, as a clause such as `reads the index customer of Order`. */
  outsideRead: string | undefined = undefined
  /** True if a call has had a key of the application. */
  hasOwnKeys = false
  private usedKeys = 0
  /** Set once it has made a call that is compared with those of earlier attempts. */
  repetitions: Repetitions | undefined = undefined
  /** True if its job or execution is from before Synod 0.9.0, and finishes under the rules of that time. */
  hasEarlierRules: boolean
  /** Follows the loops of its fibers. The handlers of steps have none. */
  rounds: Rounds | undefined = undefined
  private firstCallees: FirstCallees | undefined = undefined
  private origin: string | undefined = undefined
  private fiber: AnyFiber | undefined = undefined
  private series: Map<string, Series> | undefined = undefined
  private readonly unanswered: Array<DerivedKey> = []

  /** `identity` is the same each time that the message or the job is handled. */
  constructor(
    readonly epoch: Epoch,
    readonly actorKey: string,
    private readonly identity: () => Identity,
    private readonly step?: RunningStep,
    readonly job?: RunningJob
  ) {
    this.hasEarlierRules = job?.isUncounted === true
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

  /** True if its step handles a send, whose answer nobody gets. */
  get isOfSend(): boolean {
    return this.step?.input.source === "send"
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
    return this.usedKeys > 0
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
      if (owner !== undefined) ownFiber(owner)
      return handler
    })
  }

  /** Runs an attempt of a job or an activity. It dies instead of succeeding if it has relied on a call that may have been undone. */
  attempt<A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.flatMap(this.enter(work), (result) => {
      const omission = this.job?.mayOmit === true ? undefined : this.repetitions?.omission
      return omission === undefined ? Effect.succeed(result) : Effect.die(new Omission(omission))
    })
  }

  /** An actor does not wait for its commits, so the store may still lack the very state that its handler has been given. */
  beforeRead(what: string): Effect.Effect<void> {
    const { epoch, isEnded, step } = this
    this.outsideRead ??= what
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

  /**
   * Returns the automatic key of a call. A message that had no answer gets its earlier key, because this call repeats it. A call
   * with a key of its own counts among the positions, as it did in earlier versions, but not among equal contents.
   */
  keyFor(callee: Callee, message: Value, timeout: number, hasOwnKey: boolean): DerivedKey {
    const content = hasOwnKey ? undefined : this.job?.contentOf(callee.type, message)
    return this.keyOf(callee, message, content, this.isOfStep ? "" : content?.slice(digestLength), timeout, hasOwnKey)
  }

  /** Notes a call with an automatic key. Returns the callee that its job must store before the call leaves. */
  noteCall(callee: Callee): FirstCallee | undefined {
    const { epoch, hasEarlierRules, job } = this
    if (job === undefined || hasEarlierRules) return undefined
    return (this.firstCallees ??= new FirstCallees(epoch.env, job.firstCallees?.())).note(callee)
  }

  /** Like `keyFor`, for one request with the messages for several actors. `holder` stands for the actor that stores the key. */
  keyForAll(
    holder: Callee,
    parts: ReadonlyArray<Pick<Callee, "key" | "type"> & { readonly message: Value }>,
    timeout: number,
    hasOwnKey: boolean
  ): DerivedKey {
    const nameOf = (contents: ReadonlyArray<string | undefined>) =>
      hashed(JSON.stringify(parts.map(({ key, message }, i) => [key, message.tag, contents[i]])))
    const contents = hasOwnKey ? [undefined] : parts.map(({ message, type }) => this.job?.contentOf(type, message))
    const bytes = Buffer.from(nameOf(parts.map(({ message }) => nameOfBytes(message))))
    const content = contents.includes(undefined) ? undefined : nameOf(contents)
    const scope = content && contents[0]!.slice(digestLength)
    return this.keyOf(holder, { format: "", tag: "transaction", bytes }, content, scope, timeout, hasOwnKey)
  }

  private keyOf(
    callee: Callee,
    message: Value,
    content: string | undefined,
    scope: string | undefined,
    timeout: number,
    hasOwnKey: boolean
  ): DerivedKey {
    this.longestTimeout = Math.max(this.longestTimeout, timeout)
    this.isLastKeyReused = false
    this.hasOwnKeys ||= hasOwnKey
    const isByContent = content !== undefined
    const index = this.unanswered.findIndex((earlier) =>
      earlier.callee.key === callee.key && earlier.message.tag === message.tag && earlier.isByContent === isByContent &&
      Buffer.compare(earlier.message.bytes, message.bytes) === 0
    )
    if (index >= 0) return this.unanswered.splice(index, 1)[0]!
    this.usedKeys++
    const blank = (): Series => ({ count: 0, highest: 0, round: 0 })
    const series = (this.series ??= new Map()).getOrInsertComputed(`${callee.key}/${message.tag}`, blank)
    const unused = hasOwnKey ? undefined : this.takeUnused(series, content, message)
    if (unused !== undefined) return unused
    const { name, stable } = this.identity()
    const number = this.numberIn(series, content)
    const place = `/${message.tag}/${isByContent ? `${series.round}.${number}=${content}` : number}`
    const texts = { text: name + place, stable: stable === undefined ? undefined : stable + place }
    const key = { callee, ...texts, message, isByContent, series, content, scope, number, skipped: 0, validUpTo: 0 }
    if (this.keys.length < 10_000) this.keys.push(key)
    return key
  }

  /**
   * Numbers the calls of one class to one actor, so the calls to different actors may change their order. With a `content` it
   * numbers only equal ones, so all calls may change their order, and an attempt may leave some out or add others.
   */
  private numberIn(series: Series, content: string | undefined): number {
    if (content === undefined) return series.highest = ++series.count
    const contents = series.contents ??= new Map<string, number>()
    // a content that was forgotten would get its first number again, and its call would be taken for a repetition
    if (contents.size >= maxContents) {
      contents.clear()
      series.round++
    }
    const count = (contents.get(content) ?? 0) + 1
    contents.set(content, count)
    return count
  }

  /**
   * A call that had no effect must not use up its key. If its repetition took effect under the next one, the next run would
   * begin with the first key, find nothing stored, and repeat the effect.
   *
   * The repetition of a failure is a retry, and another run may need fewer of those, so it takes no position. The repetition of
   * a success skips one, because another run makes that call too, and it may then have an effect.
   */
  private takeUnused(series: Series, content: string | undefined, message: Value): DerivedKey | undefined {
    if (series.unused === undefined) return undefined
    const name = content ?? nameOfBytes(message)
    const keys = series.unused.get(name)
    let key = keys?.shift()
    while (key !== undefined && key.validUpTo < series.highest) key = keys?.shift()
    if (keys?.length === 0) series.unused.delete(name)
    if (key !== undefined && key.validUpTo < Infinity) {
      key.skipped++
      series.count++
    }
    return key
  }

  /**
   * Makes a call with its automatic key. `exchange` gets the fields of the key that keep it from taking effect where it may be a changed
   * repetition.
   */
  send<A extends Outcome, E>(
    key: DerivedKey,
    { fiber, needsAnswer, timeout }: {
      readonly fiber: AnyFiber
      readonly needsAnswer: boolean
      readonly timeout: number
    },
    exchange: (fields: Pick<Key, "obstacle" | "progress">) => Effect.Effect<A, E>
  ): Effect.Effect<A, E> {
    const { callee, message: { tag }, scope, series } = key
    const { epoch, job, rounds, step } = this
    const obstacle = step?.input.source === "wake" ? onWakeDetail : step?.input.call?.key?.obstacle?.()
    if (obstacle !== undefined || scope === undefined || this.hasEarlierRules) return exchange({ obstacle })
    const call = {
      callee,
      tag,
      work: `${this.workName}/${scope}`,
      failures: job?.failures ?? 0,
      // a position recognizes the call of a handler, unless the next run can have its effect at an earlier one
      isCounted: step === undefined || (series.unused?.size ?? 0) > 0,
      needsAnswer,
      timeout,
      isAlone: step !== undefined || this.isHandler(fiber)
    }
    key.rounds = rounds && roundsAround(rounds.of(fiber))
    const retried = isRetried(key) ? retriedDetail(tag) : undefined
    const sent = (this.repetitions ??= new Repetitions(epoch.env)).send(call, (progress) => {
      const once = (obstacle?: string) => exchange({ obstacle: retried ?? obstacle, progress })
      return this.firstCallees?.guard(call, once) ?? once()
    })
    if (job?.onRepetition === undefined) return sent
    return Effect.tap(
      sent,
      ({ callsFromHere }) => callsFromHere === undefined ? Effect.void : job.onRepetition!(callee)
    )
  }

  /** Call it when a call has its answer. */
  settle(key: DerivedKey, { _tag, isKeyUnused }: Outcome): void {
    const { content, message, series } = key
    if (isKeyUnused !== true) {
      if (_tag !== "Failure") noteEffect(key)
      // the next run gets this answer at its first try, and so skips no position
      series.count = Math.max(series.highest, series.count - key.skipped)
      return
    }
    this.usedKeys--
    // in "on, off, on" the third call is no repetition, and needs the same position whether or not the first has changed anything
    key.validUpTo = key.isByContent || _tag === "Failure" ? Infinity : series.highest
    const unused = series.unused ??= new Map<string, Array<DerivedKey>>()
    const keys = unused.getOrInsertComputed(content ?? nameOfBytes(message), (): Array<DerivedKey> => [])
    keys.splice(keys.findLastIndex(({ number }) => number < key.number) + 1, 0, key)
    if (unused.size > maxUnused) unused.delete(unused.keys().next().value!)
  }

  /** Gives the next calls the keys of the first ones, because the handler begins again. */
  restart(): void {
    this.series = undefined
    this.repetitions = undefined
    this.unanswered.length = 0
  }

  /** Keeps the key of a call that has ended without an answer. */
  reuse(key: DerivedKey): void {
    if (this.unanswered.push(key) > 1_000) this.unanswered.shift()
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
  gate(
    key: DerivedKey,
    deadline: number,
    blocked: Blocked | undefined,
    callee = key.callee
  ): Effect.Effect<void, Refused> {
    const { actorKey: from, epoch, job } = this
    const first = key.isByContent ? this.noteCall(key.callee) : undefined
    const wait = (deadline: number, blocked?: Blocked) => {
      const isCalleeBlocked = (): boolean => {
        const prefix = hashed(callee.key)
        return blocked?.list()?.some((name) => name.startsWith(prefix) && !name.endsWith(perhaps)) === true
      }
      return job?.gate(callee, deadline, key.isByContent, first) ??
        earlierSteps(epoch, { from, callee, deadline, needsNoCommit: false, isCalleeBlocked })
    }
    return epoch.env.controls?.gate(epoch.partition, () => wait(Infinity)) ?? wait(deadline, blocked)
  }
}
