/**
 * A run: one pass through a workflow's body, from its beginning. The fibers of the body ask their questions here, and wait in
 * place. The `Driver` decides when each gets its answer, and when the run ends.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Scope from "effect/Scope"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Requests from "../../../../fibers/Requests.js"
import { interrupt } from "../../../../fibers/resumption.js"
import type { TaskCounts } from "../../../../fibers/Surroundings.js"
import type { Mode } from "../../../actors/internal/runtime/Mode.js"
import type { Origin } from "../../../actors/internal/step/Origin.js"
import type { Round } from "../../../actors/internal/step/Rounds.js"
import { type Detail, details } from "../defects.js"
import type { Instance } from "../effectWorkflows.js"
import {
  type Entry,
  entryOf,
  executionIdOfUse,
  isChild,
  isItem,
  keys,
  type Turn,
  workflowIn
} from "../execution/data.js"
import { type AnyExit, isSuccess } from "../exits.js"
import { Bursts } from "./Bursts.js"
import type { History, Result } from "./History.js"
import { BlockingDefect, type Course, invariant, type Phase, type Stop, successors } from "./phases.js"
import { Postponement } from "./Postponement.js"
import { type Question, Questions } from "./Questions.js"
import { Races } from "./Races.js"
import { Receipts } from "./Receipts.js"
import { type Begun, Reports } from "./Reports.js"
import { Retries } from "./Retries.js"
import type { Setup } from "./Setup.js"
import { Starts } from "./Starts.js"
import { Turns } from "./Turns.js"
import { ambiguity, type Site, type Use, Uses } from "./Uses.js"

/** An activity that has begun and not ended. */
export interface Running extends Begun {
  readonly key: string
  readonly attempt: number
  readonly use: Use
  readonly instance: Instance
  /** True for a short sleep of the body or of a rate limiter. It takes no concurrency slot, and nothing waits for its end. */
  readonly isSleep: boolean
  /** True if an earlier run has begun it, or the activity around it. */
  readonly isRepeated: boolean
  /** The position in the history at which it, or the activity around it, has first begun. */
  readonly firstStart: number
  /** True if an activity inside it has ended, and may have changed an actor. */
  hasInnerChanges: boolean
  fiber: AnyFiber | undefined
  /** The number of its own activities and waits that are under way. While it has any, it counts as waiting. */
  nested: number
  /** The part of them that other fibers than its own have asked for. It may then be working as well. */
  concurrent: number
}

/** Where a fiber of a body is. */
export interface Scene {
  readonly run: Run
  readonly within: Running | undefined
}

/** Where a wait for a signal was. One of a compensation `isFinal`. */
export interface Receiver extends Pick<Scene, "within"> {
  readonly round: Round
  readonly isFinal: boolean
}

export class CurrentScene extends Context.Service<CurrentScene, Scene>()("synod/ActorWorkflows/Scene") {}
Requests.addService(CurrentScene)

export const sceneOf = (fiber: AnyFiber): Scene | undefined => Context.getOrUndefined(fiber.context, CurrentScene)

export const scopeOf = (fiber: AnyFiber): Scope.Scope | undefined => Context.getOrUndefined(fiber.context, Scope.Scope)

export class Run {
  /** Only `enter` changes it. */
  phase: Phase = { _tag: "Running" }
  stop: Stop | undefined = undefined
  /** The tasks of the body's fibers. */
  readonly tasks: TaskCounts = { pending: 0, begun: 0 }
  mainFiber: unknown = undefined
  /** The Scope of the body itself. Its finalizers wait until all results are durable. */
  scope: Scope.Scope | undefined = undefined
  readonly running = new Map<string, Running>()
  /** The keys of activities whose results are being written. */
  readonly unrecorded = new Set<string>()
  /** The origins whose calls have left keys. */
  readonly origins: Array<Origin> = []
  /** Withdraws each queue item that this run or an earlier one may have offered. It gives true while a worker has the item. */
  readonly items = new Map<string, Effect.Effect<boolean>>()
  readonly races = new Races()
  readonly bursts = new Bursts()
  readonly postponement: Postponement = new Postponement(this)
  /** The Clock of the node. The body has one that records. */
  realClock: Clock.Clock | undefined = undefined
  /** The number of calls and unrecorded sleeps that the body itself has under way. A suspension would cut them off. */
  busyCount = 0
  /** The keys of the children and queue items whose failures the body has got. */
  readonly failed = new Set<string>()
  readonly receipts = new Receipts<Receiver>()
  /** False while the actor takes the execution for idle. No activity may begin then, or an interruption could miss it. */
  isActive = true
  readonly mode: Mode
  readonly history: History
  readonly turns: Turns
  readonly questions: Questions
  readonly starts: Starts
  readonly uses: Uses
  readonly reports: Reports
  readonly retries: Retries = new Retries(this, (fiber) => sceneOf(fiber)?.within)
  /** How much of a defect its history keeps. */
  readonly detail: Detail
  /** The length of the history when the run began. */
  readonly firstLength: number
  /** True if something has happened since the driver has last looked. */
  isDirty = true
  private hasWarned = false
  private onWake: (() => void) | undefined = undefined
  private readonly parked = new Map<(effect: Effect.Effect<never>) => void, AnyFiber | undefined>()
  private readonly beganAt: number

  constructor(readonly setup: Setup) {
    const { link, now, place } = setup
    this.mode = setup.engine.ground.mode
    this.history = link.history
    this.reports = new Reports(this)
    this.detail = this.mode.forOperators(details.full) ?? details.withoutStack
    this.starts = new Starts(link)
    this.uses = new Uses(link, this.bursts)
    this.turns = new Turns(link.history, this.starts.isReached)
    this.questions = new Questions(link.history, this.turns)
    this.firstLength = link.history.length
    this.beganAt = now()
    link.onEntry = (entry) => this.onEntry(entry)
    place.onLeaving(this.wake)
  }

  enter(next: Phase): void {
    invariant(successors[this.phase._tag].includes(next._tag), `${next._tag} follows ${this.phase._tag}`)
    this.phase = next
  }

  get isRunning(): boolean {
    return this.phase._tag === "Running"
  }

  /** True from the first compensation or finalizer until the run is abandoned. */
  get isEnding(): boolean {
    return this.phase._tag === "Ending" || this.phase._tag === "Ended"
  }

  get isAbandoned(): boolean {
    return this.phase._tag === "Abandoned" || this.phase._tag === "Over"
  }

  /**
   * Whether to refuse code that may be a mistake, in this activity or else in the body. It runs under earlier rules,
   * and at a place that the execution had reached before a resume with force.
   */
  refusesDoubtsIn(within: Running | undefined): boolean {
    const { hasPresentRules, latest, turns } = this.history
    const reachedAt = within?.firstStart ?? turns[this.turns.taken - 1]?.position ?? 0
    return hasPresentRules && latest.force < reachedAt
  }

  /** Call it before a use gets a key, a receipt or a compensation, which its retries will share. */
  assertOwnName(use: Use | undefined, within: Running | undefined): void {
    if (use?.ambiguous === undefined || !this.refusesDoubtsIn(within)) return
    throw new BlockingDefect(ambiguity(use.ambiguous, "a retry"))
  }

  get course(): Course {
    const { ending, interruption } = this.history
    if (!this.isRunning) return "open"
    if (ending !== undefined) return ending.isInterrupted ? "interrupted" : "failed"
    return interruption === undefined ? "open" : "interrupted"
  }

  /** True if an activity runs code of its own, and neither sleeps nor waits for the engine. */
  get isWorking(): boolean {
    for (const { isSleep, nested } of this.running.values()) if (nested === 0 && !isSleep) return true
    return false
  }

  /** True if a forked fiber of an activity waits for the engine. The activity itself may be working meanwhile. */
  get hasConcurrentWait(): boolean {
    return [...this.running.values()].some(({ concurrent }) => concurrent > 0)
  }

  /** True if a lost run has begun activities that this one has not taken up. */
  get hasLostWork(): boolean {
    return this.setup.earlier.wasLost && this.starts.hasUntouched
  }

  readonly wake = (): void => {
    const { onWake } = this
    this.isDirty = true
    this.onWake = undefined
    onWake?.()
  }

  /** Waits until something happens. Only the driver may do so. */
  readonly nextChange: Effect.Effect<void> = Microtask.callback((resume) => {
    if (this.isDirty) resume(Effect.void)
    else this.onWake = () => resume(Effect.void)
  })

  private onEntry({ kind, name, number }: Entry): void {
    if (kind === "signal") this.items.delete(keys.deferred(name))
    if (kind === "activity") {
      this.unrecorded.delete(keys.activity(name, number))
      this.questions.onKey(keys.activity(name, number))
      this.setup.place.onProgress()
    } else if (kind === "start" || kind === "detach") this.questions.onKey(keys.start(name))
    else if (kind === "patch") this.questions.onKey(keys.patch(name))
    else if (kind === "child") this.questions.onKey(keys.child(name))
    else if (kind === "signal" || kind === "timer") this.questions.onKey(keys.deferred(name))
  }

  /** A wait of a fiber of the body. The end of the run interrupts it, also in an uninterruptible region. */
  private park<A>(register: (answer: (value: A) => void) => (() => void) | void): Effect.Effect<A> {
    // a question that outlived its fiber would suspend a run that still works, and nothing would wake it
    return Microtask.callback<A>((resume) => {
      if (this.isAbandoned) {
        resume(Effect.interrupt)
        return Effect.void
      }
      this.parked.set(resume, Fiber.getCurrent())
      const withdraw = register((value) => this.parked.delete(resume) && resume(Effect.succeed(value)))
      this.wake()
      return Effect.sync(() => {
        this.parked.delete(resume)
        withdraw?.()
        this.wake()
      })
    })
  }

  /**
   * Runs an activity for a fiber that cannot be interrupted. `isolated` would open that fiber to interruption again, and so
   * skip the activity in a finalizer. Only the end of the run cuts it off.
   */
  shielded<A, R>(work: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> {
    return Effect.flatMap(Microtask.forkDetach(Effect.interruptible(work)), (fiber) =>
      Effect.ensuring(
        Effect.flatMap(this.park<Effect.Effect<A>>((answer) => void fiber.addObserver(answer)), (exit) => exit),
        Effect.suspend(() => (interrupt(fiber), Microtask.awaitFiber(fiber)))
      ))
  }

  /** Waits for the end of a fiber. Only the end of the run interrupts this wait. */
  awaitFiber(fiber: AnyFiber): Effect.Effect<AnyExit> {
    return this.park<AnyExit>((answer) => void fiber.addObserver(answer))
  }

  /** Waits for the end of the run. */
  readonly awaitEnd: Effect.Effect<never> = Effect.suspend(() => this.park<never>(() => {}))

  /** Call it after the fibers of the body have been interrupted. */
  interruptWaits(): void {
    for (const resume of this.parked.keys()) resume(Effect.interrupt)
    this.parked.clear()
  }

  /** Interrupts only the fibers that wait for the engine, as Effect's own engines do at a suspension. */
  interruptWaiters(): void {
    for (const fiber of this.parked.values()) if (fiber !== undefined) interrupt(fiber)
  }

  /** Runs code of the engine on a fiber of the body. It keeps the run in memory, and a replay need not repeat its delays. */
  busy<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const add = (count: number) =>
      Effect.sync(() => {
        this.busyCount += count
        this.wake()
      })
    const work = () => Effect.andThen(this.awaitDurable(), Effect.provideService(effect, Clock.Clock, this.realClock!))
    return Effect.acquireUseRelease(add(1), work, () => add(-1))
  }

  /** Waits until each result that the body has got is durable. */
  awaitDurable(): Effect.Effect<void> {
    const { link } = this.setup
    return link.isAhead ? this.park<void>((answer) => link.whenDurable(answer)) : Effect.void
  }

  /**
   * True if the running fiber may get the success of this activity before it is durable, so that it shares a write with the next
   * start. No other result can then compete for its turn, and no inner Scope can release what a repetition would need.
   */
  mayGoAhead(key: string, turn: Turn | null): boolean {
    const { history, questions, running, setup: { actorId, engine, link, place }, tasks, turns } = this
    if (engine.addsFinalizers.has(workflowIn(actorId))) return false
    const isAlone = turn?.isMain === true && questions.isEmpty && running.size === 1 &&
      this.busyCount + tasks.pending === 0
    return isAlone && this.isCalm && this.isRunning && place.hasSlot && history.interruption === undefined &&
      history.starts.has(key) && turns.taken === history.turns.length && link.isCurrent &&
      scopeOf(Fiber.getCurrent()!) === this.scope // a fiber runs this
  }

  /** True if the driver has nothing to do before new work begins. */
  private get isCalm(): boolean {
    const { isDry, link, place } = this.setup
    return this.stop === undefined && this.isActive && !place.isLeaving && !place.isSuspect && !isDry &&
      !link.isBehind && !link.isAhead && link.urgent === 0 && !this.postponement.hasGivenUp
  }

  /** Ends the run for this reason, unless it has one. The calling fiber waits for that end. */
  halt(stop: Stop): Effect.Effect<never> {
    return this.park<never>(() => void (this.stop ??= stop))
  }

  /** Writes an entry, and waits until it is stored. */
  record(entry: Entry): Effect.Effect<void> {
    return this.park<void>((answer) => this.setup.link.add(entry, answer))
  }

  /** Like `record`, for an entry that has a turn under this key. In a replay it only waits for that turn. */
  mark(key: string, turn: Turn | null, entry: Entry | undefined): Effect.Effect<void> {
    const { history, questions, setup: { link } } = this
    if (turn === null) return entry === undefined ? Effect.void : this.record(entry)
    if (this.postponement.hasGivenUp) return this.awaitEnd
    if (entry === undefined ? !history.results.has(key) : history.results.has(key)) {
      return entry === undefined ? Effect.void : this.record({ ...entry, turn: null })
    }
    if (entry !== undefined && questions.claim(key)) link.add(entry)
    return Effect.asVoid(this.ask(key, "mark", turn, undefined))
  }

  /** Returns the turn for a question that the running fiber asks now, or null within an activity. */
  turnOf({ within }: Pick<Scene, "within">, instance: Instance): Turn | null {
    if (within !== undefined) return null
    const races = this.races.pathOf(instance)
    const isFinal = this.isEnding
    return {
      asked: this.turns.taken,
      isMain: !isFinal && Fiber.getCurrent() === this.mainFiber,
      age: Math.round(this.setup.now() - this.beganAt),
      ...races.length > 0 && { races },
      ...isFinal && { isFinal }
    }
  }

  /** Returns the execution id from which Effect derives the `Activity.idempotencyKey` of a use. */
  idOf({ name, number }: Use): string {
    const { history: { hasPresentRules, renewals }, setup: { instance } } = this
    return executionIdOfUse(instance.executionId, number, hasPresentRules ? renewals.get(name) ?? 0 : 0)
  }

  siteOf({ within }: Pick<Scene, "within">, instance: Instance): Site {
    return {
      within,
      races: this.races.pathOf(instance),
      isMain: Fiber.getCurrent() === (within?.fiber ?? this.mainFiber)
    }
  }

  /**
   * After an interruption the body gets nothing that has arrived later. Its compensations do. An activity that was waiting then
   * gets nothing at all, because the next host would not know that it has to finish.
   */
  readonly isAllowed = ({ isInActivity, key }: Question, result: Result): boolean => {
    const { history: { hasPresentRules, interruption }, postponement } = this
    const { exit, hasArrived, position } = result
    if (!isInActivity && (postponement.hasGivenUp || !postponement.lets(key, result))) return false
    if (!hasArrived || this.isEnding || interruption === undefined) return true
    // the interruption has waited for that worker or child, as for an activity
    if (!isInActivity && (isItem(key) || (isChild(key) && hasPresentRules && isSuccess(exit)))) return true
    return position < interruption.position && (!isInActivity || interruption.awaitsActivities)
  }

  /** Whether new work is wanted at all. After an interruption or a failure that is only so for an activity that had begun. */
  isWanted(question: Omit<Question, "answer">): boolean {
    const { history } = this
    if (!this.isRunning) return this.isEnding
    if (history.ending !== undefined) return false
    if (isItem(question.key) && history.results.has(question.key)) return true
    if (!question.isInActivity && !this.starts.has(question) && this.postponement.isFinishing) return false
    return history.interruption === undefined || question.isInActivity || this.starts.mustFinish(question)
  }

  /** Compensations get as much room in the history again. */
  private limitOf(name: "maxHistoryBytes" | "maxHistoryEntries"): number {
    return (this.isEnding ? 2 : 1) * this.setup.engine.settings[name]
  }

  /** The number of further entries that the history takes, beside those of the work under way. */
  get room(): number {
    const { history: { own }, running, setup: { link } } = this
    return this.limitOf("maxHistoryEntries") - own.entries - Math.max(0, link.queued - link.urgent) - running.size
  }

  /** The same for its bytes. */
  get roomInBytes(): number {
    return this.limitOf("maxHistoryBytes") - this.history.own.bytes - this.history.reservedBytes
  }

  /** Returns why the history has no room for new work. */
  get shortage(): string | undefined {
    if (this.room > 0 && this.roomInBytes > 0) return undefined
    const { ending, interruption, own, reservedBytes } = this.history
    const command = (interruption ?? ending) === undefined ? "interrupt" : "terminate"
    const limit = this.room <= 0
      ? `${this.limitOf("maxHistoryEntries")} entries (maxHistoryEntries)`
      : `${own.bytes + reservedBytes} bytes (maxHistoryBytes)`
    return `its history has ${limit}. Raise that option, or ${command} it. An endless loop belongs in an actor`
  }

  /** Warns once in each run if the history is 80 % full. */
  warnIfNearlyFull(): void {
    const { history: { own }, setup: { actorId, engine: { settings }, origin } } = this
    const fill = Math.max(own.entries / settings.maxHistoryEntries, own.bytes / settings.maxHistoryBytes)
    if (fill < 0.8 || this.hasWarned) return
    this.hasWarned = true
    const text = `the history of the execution ${actorId} is ${Math.floor(100 * fill)} % full`
    origin.epoch.env.tasks.warn("long history", `${text} (maxHistoryEntries, maxHistoryBytes)`)
  }

  /** Closes the start of an activity that this run will not finish. The end of the run does not count, because the next one does. */
  cut(key: string, occurrence: string | undefined): void {
    if (this.isAbandoned || this.unrecorded.has(key)) return
    this.starts.cut({ key, occurrence })
    this.wake()
  }

  /** Afterwards `items` has only those that are with a worker. */
  readonly withdrawItems: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach(
      [...this.items],
      ([key, withdraw]) => Effect.map(withdraw, (isTaken) => isTaken || this.items.delete(key)),
      { discard: true }
    )
  )

  isUnderWay(key: string): boolean {
    return this.running.has(key) || this.unrecorded.has(key)
  }

  /** The body's own fiber races with no other, so it need not wait for the driver. Returns null if it must after all. */
  private answerAtOnce(question: Omit<Question, "answer">): Result | undefined | null {
    const { history, questions, setup: { place }, turns } = this
    const { key, kind } = question
    if (question.turn?.isMain !== true || !questions.isEmpty || !place.hasSlot || !this.isRunning) return null
    const result = kind === "write" ? undefined : history.results.get(key)
    if (result !== undefined) {
      if (turns.hasPassed(key)) return result
      // a branch that is ready has come first in the earlier run, which decides the numbers of their names
      if (turns.next !== key || (this.tasks.pending > 0 && turns.isReplaying)) return null
      turns.take()
      return result
    }
    const isNew = (kind === "activity" || kind === "write") && !turns.isReplaying &&
      turns.taken === history.turns.length && !this.isUnderWay(key) && !this.starts.lacks(question)
    return this.isCalm && isNew && this.isWanted(question) && this.shortage === undefined ? undefined : null
  }

  /** Waits for the result under a key. An activity or a write gets undefined when it may begin. */
  ask(
    key: string,
    kind: Question["kind"],
    turn: Turn | null,
    within: Running | undefined,
    occurrence?: string
  ): Effect.Effect<Result | undefined> {
    return Effect.suspend(() => {
      const asked = { key, kind, turn, occurrence, isInActivity: within !== undefined }
      if (kind !== "write" && this.turns.onAsked(key) && turn !== null) {
        this.setup.link.add(entryOf("asked", { name: key, turn }))
      }
      const result = this.answerAtOnce(asked)
      if (result !== null) return Effect.succeed(result)
      return this.park<Result | undefined>((answer) => {
        const question = { answer, ...asked }
        this.questions.add(question)
        return () => this.questions.remove(question)
      })
    })
  }
}
