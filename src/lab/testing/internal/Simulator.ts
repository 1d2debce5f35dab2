/**
 * One run of an Effect program on virtual time. A `Choice` decides the order of its fibers.
 *
 * The whole run happens in one turn of the real event loop. While promises are pending, the run lets the microtasks run
 * first and continues as a microtask itself. So no other code of the process runs in between, and no real I/O can
 * complete. If a fiber is woken after the run has come to a standstill, the event came from outside.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Inspectable from "effect/Inspectable"
import * as Logger from "effect/Logger"
import type * as Scope from "effect/Scope"
import { Dispatcher, eventLoop, type Turns } from "../../../actor/Dispatcher.js"
import type { Cell } from "../../../actor/internal/Cell.js"
import type { ReplaceableTurns } from "../../../actor/internal/DispatchLoop.js"
import { Ring } from "../../../actor/internal/Ring.js"
import type { Choice } from "../../../core/Choice.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as Prng from "../../../core/Prng.js"
import { Journal } from "../../../durable/actors/internal/journal/Journal.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Clocks from "../../../time/Clocks.js"
import { Deadlock, Escape, type SimulationError, TurnLimit } from "../SimulationError.js"
import {
  assertionIn,
  defectsOf,
  errorsOf,
  type Failure,
  Failures,
  hasTag,
  isAssertion,
  isCutOff,
  remedy
} from "./Failures.js"
import * as Globals from "./Globals.js"
import { Jobs } from "./Jobs.js"
import { ActorTasks } from "./mixed/ActorTasks.js"
import { Moments } from "./mixed/Moments.js"
import { Narration } from "./Narration.js"
import { isPendingEffect } from "./nodes/validation.js"
import { type Order, type Search, type Stage, type Steering, stock, type Task } from "./Order.js"
import { currentProcess, type MachineClock, Process } from "./Process.js"
import { collectRejections } from "./rejections.js"
import { Roster } from "./Roster.js"
import { type Driver, isDriven, start, watchFibers } from "./scheduling.js"
import { chainOf, explanation } from "./story.js"
import type { FaultKind, Tally } from "./Tally.js"
import { type Cancellable, Timers } from "./Timers.js"
import { type Entry, Transcript } from "./Transcript.js"
import type { Warnings } from "./Warnings.js"

export interface Setup {
  /** The seed for the random numbers of the program. */
  readonly seed: number
  readonly choice: Choice
  readonly order: Order
  /** The longest delay of a ready fiber, in milliseconds. */
  readonly stallMillis: number
  /** The default depends on whether the program has nodes. */
  readonly maxTurns: number | undefined
  /** Whether to record a trace. */
  readonly isTold: boolean
  /** Whether the story of the trace also tells Synod's own actors, frames and turns. */
  readonly internals?: boolean | undefined
  readonly allowsDefect?: ((defect: unknown, node: NodeId | undefined) => boolean) | undefined
  /** Whether the caller gets the result of the program. Otherwise nobody would see that it is a failed `Exit`. */
  readonly returnsResult?: boolean | undefined
  readonly warnings?: Warnings | undefined
  readonly tally?: Tally | undefined
}

/**
 * Time advances after this number of turns at one instant, also if fibers are ready. So a fiber that spins until a
 * timer fires can continue, as in the real event loop.
 */
const patience = 1_000

/**
 * A loop that waits for timers without a delay is idle in each round, and never uses up `patience`. In a run with ranks,
 * where `ActorTest.settle` and the actor system set such timers, time advances after this many times as many turns.
 */
const idlePatience = 5

/**
 * The number of operations that logging one line costs a fiber. They are added to its turn, so that logging does not
 * change the schedule.
 */
const logged = 2

/**
 * How long a program at a standstill may wait for an event from outside, in real milliseconds. It only decides which
 * error is reported.
 */
const grace = 20

const unhandled = "Fiber terminated with an unhandled error"

const runs = () => "runs"

const textOf = (message: unknown): string =>
  [message].flat().map((part) => Inspectable.toStringUnknown(part, 0)).join(" ")

/** The default for the maximum number of turns, and the default for a program with nodes. */
const maxTurns = 200_000
const maxTurnsOfNodes = 5_000_000

/** After this number of rounds of microtasks in a row, a loop is probably endless. */
const maxRounds = 100_000

const maxDoubts = 100

/** The key under which a promise knows the process that created it, or else its run. */
const creator = Symbol("process")
/** The promise that a promise waits for, until its reaction. */
const upstream = Symbol("upstream")
/** How many handlers have received the result of a promise in time. A pending promise has no number. */
const receivers = Symbol("receivers")

interface Owned {
  [creator]?: Process | Globals.World
  [upstream]?: Owned | undefined
  [receivers]?: number
}

/** The simulator of a program with any result. */
export type Simulation = Omit<Simulator<never, never>, "start">

/** Resources that belong to output and to timers of other code. They are not a sign of I/O by the program. */
const harmless = new Set(["Timeout", "Immediate", "TTYWrap", "WriteWrap", "PipeWrap", "MessagePort"])

export class Simulator<A, E> implements Driver, Globals.World, Stage {
  readonly search: Search | undefined
  readonly steering: Steering | undefined
  readonly transcript = new Transcript()
  readonly timers = new Timers()
  readonly ready = new Ring<Task>()
  /** The fibers whose failure goes to a caller. Effect logs it as unhandled even so. */
  readonly awaited = new WeakSet<object>()
  readonly failures = new Failures()
  readonly moments = new Moments(this)
  /** The kinds of faults that have happened. */
  readonly faults = new Set<FaultKind>()
  readonly warnings: Warnings | undefined
  turns = 0
  /** A program that never spins can raise it, so that a crowded instant takes no time. */
  patience = patience
  /** Only a run with a trace pays for it. */
  readonly narration: Narration | undefined
  private strideMillis = 0
  /** The counted turns when time last advanced. */
  private movedAt = 0
  private readonly fibers = new Roster()
  private readonly jobs = new Jobs()
  private readonly refused = new Set<string>()
  /** The unsettled promises for which fibers have begun to wait, with that time. */
  private readonly promises = new Map<Promise<unknown>, number>()
  private hasPromises = false
  /** The promise whose handler runs now. */
  private handled: Owned | undefined = undefined
  /** The promises that were rejected after a wait for them had ended, with that time. */
  private readonly late = new Map<Owned, number>()
  /** They are printed after the run, because output needs the real event loop. */
  private readonly doubts = new Set<string>()
  private readonly prng: Prng.Prng
  private readonly stalls: Choice
  private readonly held = process.getActiveResourcesInfo()
  /** The maximum number of operations in the current turn. */
  private quota = 0
  private instant = 0
  private stirs = false
  /** How often in a row the run has waited for microtasks, and the process of the last reaction to a promise. */
  private rounds = 0
  private reacting: Process | undefined = undefined
  private exit: Exit.Exit<A, E> | undefined = undefined
  /** The first unexpected defect. It precedes the result of the program, which may be its consequence. */
  private defect: Cause.Cause<never> | undefined = undefined
  /** The defects that the test has passed to `crash`. */
  private readonly injected = new Set<unknown>()
  private readonly lastChecks: Array<() => void> = []
  private isOver = false
  private wokenBy: string | undefined = undefined
  private maxTurns: number
  private clusters = 0
  private readonly processes = new Set<Process>()
  /** The process whose code runs now. Undefined for the test. */
  private process: Process | undefined = undefined
  /** The last fiber that was found to be allowed to run in `process`. */
  private admitted: Fiber.Fiber<unknown, unknown> | undefined = undefined
  /** The fiber of the present task, until it begins to run. */
  private owner: Fiber.Fiber<unknown, unknown> | undefined = undefined

  /** `onEnd` is called once, on its own stack. */
  constructor(
    private readonly setup: Setup,
    private readonly onEnd: (exit: Exit.Exit<A, E | SimulationError>) => void
  ) {
    this.prng = Prng.make(setup.seed, "program")
    this.stalls = setup.choice.fork("stalls")
    this.maxTurns = setup.maxTurns ?? maxTurns
    this.warnings = setup.warnings
    this.narration = setup.isTold
      ? new Narration(
        this.transcript.entries,
        () => ({ time: this.timers.now, node: this.process?.name }),
        { internals: setup.internals === true }
      )
      : undefined
    this.steering = setup.order.steering
    this.search = setup.order.search
    this.search?.attach(this)
  }

  /** Starts immediately. The caller must provide a separate turn of the event loop. */
  start(program: Effect.Effect<A, E, Scope.Scope>): void {
    watchFibers()
    Globals.enter(this)
    this.narration?.begin(this)
    // an operator that provides it would change the schedule
    const services = this.narration === undefined ? Context.empty() : Context.make(Journal, this.narration.chronicle)
    const fiber = start(this, this.inside(program), this.prng.next(), this.logger, services)
    fiber.addObserver((exit) => {
      this.exit ??= exit
    })
    this.drive()
  }

  /** Stops the run without a result. */
  abandon(): void {
    this.isOver = true
    this.narration?.end()
    for (const process of this.processes) process.end()
  }

  private inside(program: Effect.Effect<A, E, Scope.Scope>): Effect.Effect<A, E> {
    return Effect.scoped(program).pipe(
      Effect.provideService(Dispatcher, this.turnsOf(undefined)),
      Effect.provideService(Clock.Clock, clock(this))
    )
  }

  private readonly logger = Logger.make<unknown, void>(({ cause, message }) => {
    this.quota += logged
    const fiber = Fiber.getCurrent()
    if (fiber !== undefined && this.awaited.has(fiber) && message === unhandled && !Cause.hasDies(cause)) return
    for (const part of [message].flat()) if (part instanceof Error) this.onCaught(part, "an error was logged")
    this.tell(fiber, "log", () => {
      return textOf([message, Cause.prettyErrors(cause).map((error) => error.message)].flat())
    })
  })

  // ---- Scheduler: called by Effect

  shouldYield(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    if (fiber !== this.admitted && !this.admit(fiber)) return true
    if (fiber.currentOpCount < this.quota) return this.search?.mustYield(fiber) === true
    if (fiber.currentOpCount === this.quota) return false
    // where ranks decide, each fiber that Effect would run at once waits for its turn. That is nothing to tell
    if (this.quota === 0 && this.steering?.isActive === true) return true
    this.tell(fiber, "cut", () => `is put aside after ${fiber.currentOpCount - 1} operations`)
    return true
  }

  /** Called by `actor/internal/shortPath`. A systematic search can end a turn at any operation. */
  hasWholeTurn(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    return this.quota >= stock && this.search === undefined && Globals.current() === this && this.admit(fiber)
  }

  /** A fiber can start on the stack of other code. It must yield if that code belongs to another process. */
  private admit(fiber: Fiber.Fiber<unknown, unknown>): boolean {
    const process = this.clusters === 0 ? undefined : fiber.getRef(currentProcess)
    process?.adopt(fiber)
    if (process !== this.process || (process !== undefined && process.state !== "running")) return false
    this.admitted = fiber
    return true
  }

  scheduleTask(run: () => void, fiber: Fiber.Fiber<unknown, unknown>): void {
    if (this.clusters === 0) return this.schedule({ run, fiber, process: this.process })
    const process = fiber.getRef(currentProcess)
    process?.adopt(fiber)
    this.schedule({ run, fiber, process })
  }

  /** Effect wakes those who wait for a queue, a latch or a permit in a task. They may belong to any process. */
  scheduleWakeUp(run: () => void): void {
    this.schedule({ run, fiber: undefined, process: undefined })
  }

  /** Effect also runs a fiber on the stack of the code that starts or resumes it. That is a turn of its own. */
  runFiber<B>(fiber: Fiber.Fiber<unknown, unknown>, run: () => B): B {
    if (fiber === this.owner) {
      this.owner = undefined
      return run()
    }
    if (this.isOver) return run()
    const { search, setup: { order, stallMillis } } = this
    if (stallMillis > 0 || Globals.current() !== this) return this.nestedTurn(fiber, 0, run)
    if (search !== undefined) return search.nest(fiber, (quota) => this.nestedTurn(fiber, quota, run))
    return this.nestedTurn(fiber, order.nestedQuota?.(fiber) ?? order.quota(), run)
  }

  private nestedTurn<B>(fiber: Fiber.Fiber<unknown, unknown>, quota: number, run: () => B): B {
    const outer = this.quota
    this.turns++
    this.quota = quota
    this.transcript.mix(quota)
    this.tell(fiber, "turn", runs)
    try {
      return run()
    } finally {
      this.quota = outer
    }
  }

  private schedule(task: Task): void {
    if (this.isOver) return
    if (Globals.current() !== this) return this.escape()
    if (this.search?.hold(task) !== true) this.ready.push(task)
  }

  // ---- processes: called by nodes

  /** Returns the choices of a new cluster. */
  addCluster(): Choice {
    this.maxTurns = this.setup.maxTurns ?? maxTurnsOfNodes
    return this.setup.choice.fork("nodes").fork(`${this.clusters++}`)
  }

  /** Ends the run with a defect. */
  fail(defect: unknown): void {
    this.defect ??= Cause.die(defect)
  }

  /** Whether the test has caused a defect, or allows it. `ofCluster` is the option of the node's cluster. */
  expects(defect: unknown, node: NodeId | undefined, ofCluster?: (defect: unknown, node: NodeId) => boolean): boolean {
    if (isAssertion(defect)) return false
    try {
      return (node !== undefined && ofCluster?.(defect, node) === true) ||
        this.setup.allowsDefect?.(defect, node) === true || chainOf(defect).some((link) => this.injected.has(link))
    } catch (thrown) {
      this.fail(thrown)
      return false
    }
  }

  readonly warn = (text: string): void => {
    if (this.doubts.size < maxDoubts) this.doubts.add(text)
  }

  /** Warns if a fiber of the test runs the code of a process. */
  noticeCaller(process: Process | undefined): void {
    if (process === undefined || this.process !== undefined || this.warnings === undefined) return
    const fiber = Fiber.getCurrent()
    if (fiber === undefined || fiber !== this.admitted) return
    this.warn(
      `the test calls a node outside of \`run\`: a kill or a pause of ${process.name} does not affect that call`
    )
  }

  /** Makes a defect the result of a run that would pass. Nobody may have joined the fiber that had it. */
  forbidSuccess(cause: Cause.Cause<unknown>): void {
    this.atEnd(() => {
      if (this.exit?._tag === "Success" && Cause.hasDies(cause)) this.fail(Cause.squash(cause))
    })
  }

  /** Adds a check that may call `fail` after the run, however it has ended. */
  atEnd(check: () => void): void {
    this.lastChecks.push(check)
  }

  spawn(name: string, clock: MachineClock): Process {
    const process = new Process(this, name, clock)
    this.processes.add(process)
    return process
  }

  /** Pauses a process. If one of its own fibers calls this, that fiber yields at once. */
  suspend(process: Process): void {
    process.pause()
    this.admitted = undefined
  }

  terminate(process: Process): void {
    for (const fiber of process.liveFibers()) this.fibers.forget(fiber)
    process.end()
    this.processes.delete(process)
    this.admitted = undefined
  }

  turnsOf(process: Process | undefined): ReplaceableTurns {
    const { search, setup, steering } = this
    const add = (task: Task) => {
      this.noticeCaller(process)
      this.schedule(task)
    }
    const settings = turns(setup.choice, (run) => add({ run, fiber: undefined, process }))
    // a search or a steering takes the ready actors from the dispatcher, so only a timer can tell that all have run
    if (search !== undefined) return { ...settings, later: (turn) => void this.after(0, turn, turn) }
    // with a task for each message, actors would stall more often than the test allows
    if (steering === undefined || setup.stallMillis > 0) return settings
    return {
      ...settings,
      later: (turn) => void this.timers.after(0, turn),
      makeLoop: () => new ActorTasks(settings, steering, (run, actor) => add({ run, fiber: undefined, process, actor }))
    }
  }

  leaksOf(process: Process): { readonly fibers: ReadonlyArray<string>; readonly timers: ReadonlyArray<string> } {
    return {
      fibers: process.liveFibers().map((fiber) => this.fibers.describe(fiber)),
      timers: process.describeTimers()
    }
  }

  within(process: Process | undefined, run: () => void): void {
    const before = this.process
    this.switchTo(process)
    try {
      run()
    } finally {
      this.switchTo(before)
    }
  }

  /** Runs a function as code of the test, before the next turn. */
  interject(run: () => void): void {
    this.stirs = true
    Globals.microtask(() => this.within(undefined, run))
  }

  private switchTo(process: Process | undefined): void {
    this.process = process
    this.admitted = undefined
  }

  /** Records an event of a node in the hash and in the trace. Returns the index of its entry. */
  note(node: string, what: Entry["what"], text: () => string, sent?: number): number {
    if (what !== "log") this.transcript.mix(this.timers.now * 31 + what.length * 7 + node.charCodeAt(node.length - 1))
    return this.setup.isTold ? this.add(node, node, what, text(), sent) : 0
  }

  private add(node: string | undefined, who: string, what: Entry["what"], text: string, sent?: number): number {
    const optional = { ...(node !== undefined && { node }), ...(sent !== undefined && { sent }) }
    const entry = { millis: this.timers.now, who, what, text, ...optional }
    this.narration?.add(entry)
    return this.transcript.entries.push(entry) - 1
  }

  // ---- Stage: called by a systematic search

  readonly soon: Stage["soon"] = (run, references) =>
    this.schedule({ run, fiber: undefined, process: references && Context.get(references, currentProcess) })

  readonly endTurn = (): void => {
    this.quota = 0
  }

  readonly isFiberForeign = (): boolean => {
    const fiber = Fiber.getCurrent()
    return fiber !== undefined && !isDriven(fiber, this)
  }

  readonly record: Stage["record"] = (who, what, text, sent) => {
    const fiber = Fiber.getCurrent()
    if (fiber !== undefined) this.fibers.numberOf(fiber) // also without a trace, which must not change the numbers
    if (!this.setup.isTold) return 0
    return this.add(
      this.process?.name,
      who ?? (fiber === undefined ? "a callback" : this.fibers.nameOf(fiber)),
      what,
      text(),
      sent
    )
  }

  // ---- World: called by plain JavaScript

  readonly now = (): number => this.process?.clock.timeOfDay ?? this.timers.now
  readonly monotonic = (): number => this.process?.monotonic ?? this.timers.now
  readonly random = (): number => this.prng.next()
  readonly after = (millis: number, run: () => void, origin: unknown): Cancellable =>
    this.process?.after(millis, run, origin) ?? this.timers.after(millis, run)
  readonly onSettled = (promise: Promise<unknown> & Owned): void => {
    this.stirs = true
    promise[receivers] = 0
    this.promises.delete(promise)
  }
  readonly onResource = (type: string, resource: object): void => this.jobs.add(type, resource)
  readonly refuse = (resource: string): never => {
    this.refused.add(resource)
    throw new Escape({ resources: [resource], wokenBy: undefined })
  }
  readonly own = (run: () => void): () => void => {
    const { process } = this
    this.stirs = true
    return () => {
      try {
        if (process === undefined) run()
        else process.enter(run)
      } catch (defect) {
        if (this.exit?._tag !== "Failure") this.exit = Exit.die(defect)
      }
    }
  }
  readonly onPromise = (promise: Promise<unknown> & Owned, parent: object | undefined): void => {
    this.stirs = this.hasPromises = true
    promise[creator] = this.process ?? this
    promise[upstream] = parent
    if (this.warnings === undefined || parent === undefined || Fiber.getCurrent() === undefined) return
    this.promises.set(promise, this.timers.now)
  }
  readonly onReaction = (promise: Owned | undefined): void => {
    this.stirs = true
    const owner = promise?.[creator]
    this.switchTo(owner instanceof Process ? owner : undefined)
    this.reacting = this.process ?? this.reacting
    this.handled = promise?.[upstream]
    if (promise?.[upstream] !== undefined) promise[upstream] = undefined
    if (this.handled?.[receivers] !== undefined) this.handled[receivers]++
  }
  readonly onLate = (): void => {
    const { handled } = this
    if (handled?.[receivers] === undefined || Fiber.getCurrent() !== undefined) return
    handled[receivers]--
    this.handled = undefined
    this.late.set(handled, this.timers.now)
  }
  readonly onRaise = (cause: Cause.Cause<unknown>): void => this.failures.receive(cause)
  readonly onCaught = (thrown: unknown, source: string): void => {
    for (const one of Cause.isCause(thrown) ? errorsOf(thrown) : [thrown]) {
      const error = assertionIn(one)
      if (error !== undefined) this.failures.add({ error, source, millis: this.timers.now, isFinal: true })
    }
  }
  readonly onCause: Globals.World["onCause"] = (fiber, cause, message) => {
    const process = fiber.getRef(currentProcess) ?? this.process
    const isDie = Cause.hasDies(cause)
    if (message === undefined) {
      this.addFailures(cause, process, { source: "a fiber has failed, and nobody has joined it", isFinal: false })
    } else if (isDie && message !== unhandled) {
      this.addFailures(cause, process, { source: `a defect was logged as "${textOf(message)}"`, isFinal: true })
    } else if (message !== unhandled) this.onCaught(cause, "a failure was logged")
    if (process === undefined || !isDie) return
    if (message === undefined) process.onDefect(cause, "a fiber has died", fiber)
    else process.onDefect(cause, `it has logged "${textOf(message)}"`)
  }
  readonly onCrash = ({ inherited, path }: Cell, cause: Cause.Cause<unknown>): void => {
    const process = Context.get(inherited, currentProcess) ?? this.process
    this.addFailures(cause, process, { source: `the actor ${path} has crashed`, isFinal: true })
  }
  /** Applications and Synod's services call `crash` too. In a node, only the fiber of `run` belongs to the test. */
  readonly onCrashRequest = (defect: unknown): void => {
    const fiber = Fiber.getCurrent()
    if (fiber === undefined || !isDriven(fiber, this)) return
    if (fiber.getRef(currentProcess) === undefined || this.awaited.has(fiber)) this.injected.add(defect)
  }

  private addFailures(
    cause: Cause.Cause<unknown>,
    process: Process | undefined,
    origin: Pick<Failure, "isFinal" | "source">
  ): void {
    const defects = defectsOf(cause)
    // a node judges its own defects
    const ofDefects = process === undefined ? "defects" : undefined
    const ofErrors = this.warnings === undefined ? undefined : "others"
    for (const error of errorsOf(cause)) {
      this.failures.add({ ...origin, error, millis: this.timers.now }, defects.includes(error) ? ofDefects : ofErrors)
    }
  }

  // ---- the loop

  private readonly drive = (): void => {
    try {
      for (;;) {
        if (this.isOver) return Globals.enter(undefined)
        this.turns++
        if (this.countedTurns > this.maxTurns) return this.end(Exit.fail(this.limit()))
        if (this.stirs) {
          this.stirs = false
          if (++this.rounds === Math.min(maxRounds, this.maxTurns >> 1)) this.warnOfLoop()
          return Globals.microtask(this.drive)
        }
        this.rounds = 0
        this.reacting = undefined
        if (this.exit !== undefined) return this.end(this.exit)
        if (this.defect !== undefined) return this.end(Exit.failCause(Cause.empty))
        if (this.search?.isBlocked(this.ready) === true) return this.end(Exit.failCause(Cause.empty))
        if (this.ready.length > 0 && this.instant < this.patience) this.turn()
        else if (!this.fireTimers() && this.ready.length === 0) return this.standStill()
      }
    } catch (defect) { // a callback that the program passed to a timer has thrown
      this.end(Exit.die(defect))
    }
  }

  private get countedTurns(): number {
    return this.turns - (this.steering?.extraTurns ?? 0)
  }

  /** Returns false if there is no timer. */
  private fireTimers(): boolean {
    const { steering, timers } = this
    const { now } = timers
    const isIdle = this.ready.length === 0
    const isStuck = steering !== undefined && this.countedTurns - this.movedAt > idlePatience * this.patience
    this.instant = 0
    if (isIdle) steering?.onIdle()

    let hasTimer: boolean
    if (isIdle && !isStuck) {
      hasTimer = timers.advance()
      if (steering === undefined || timers.now > now) this.strideMillis = 0
    } else {
      // a crowded instant must not skip to a distant timeout, and a fiber that spins must still reach it
      this.strideMillis = 1 + 2 * this.strideMillis
      hasTimer = steering === undefined ? timers.advance(this.strideMillis) : timers.overtake(this.strideMillis)
    }
    if (timers.now > now || !hasTimer) this.movedAt = this.countedTurns
    return hasTimer
  }

  /** Nothing can end a loop of promises, and no report is delivered while it runs. So this prints at once. */
  private warnOfLoop(): void {
    if (this.rounds < patience) return
    const who = this.reacting === undefined ? "the program" : `node ${this.reacting.name}`
    process.stderr.write(
      `seed ${this.setup.seed} at ${this.timers.now} ms: ${who} has awaited ${this.rounds} promises in a row. ` +
        "If this loop never waits for a timer or a message, the process hangs\n"
    )
  }

  private limit(): TurnLimit {
    return new TurnLimit({ turns: this.maxTurns, millis: this.timers.now })
  }

  private turn(): void {
    if (this.steering?.isActive !== true) this.instant++
    const task = this.setup.order.next(this.ready)
    if (task === undefined || this.stall(task)) return
    const { fiber, process } = task
    if (process?.isRunning === false) return process.enter(() => this.ready.push(task))
    this.quota = this.setup.order.quota()
    this.transcript.mix(this.timers.now)
    this.transcript.mix(this.quota)
    this.process = process
    this.admitted = this.owner = fiber
    this.tell(fiber, "turn", runs)
    task.run()
    if (task.actor !== undefined && process !== undefined) this.moments.add("handle", process.name)
    this.owner = undefined
    this.switchTo(undefined)
    if (fiber?.pollUnsafe() !== undefined) this.fibers.forget(fiber)
  }

  private stall(task: Task): boolean {
    const millis = this.setup.stallMillis === 0 ? 0 : this.stalls.below(1 + this.setup.stallMillis, "stall")
    if (millis === 0) return false
    this.timers.after(millis, () => this.ready.push(task))
    this.tell(task.fiber, "stall", () => `is held back for ${millis} ms`)
    return true
  }

  /** Adds the fiber to the hash, and an entry to the trace if there is one. */
  private tell(fiber: Fiber.Fiber<unknown, unknown> | undefined, what: Entry["what"], text: () => string): void {
    this.transcript.mix(fiber === undefined ? 0 : this.fibers.numberOf(fiber))
    if (!this.setup.isTold || (what === "turn" && this.clusters > 0)) return
    const node = (fiber === undefined ? this.process : fiber.getRef(currentProcess))?.name
    const who = fiber !== undefined ? this.fibers.nameOf(fiber) : node === undefined ? "actors" : `${node} actors`
    this.add(node, who, what, text())
  }

  // ---- ends

  /**
   * Handles a standstill: no fiber is ready and no timer is set. Either an event from outside will arrive, or the
   * program is in a deadlock.
   */
  private standStill(): void {
    const paused = [...this.processes].filter(({ state }) => state === "paused")
    const waiting = [
      ...paused.map(({ name }) => `node ${name} is paused, and nothing resumes it`),
      ...this.fibers.waiting()
    ]
    const resources = this.resources().filter((name) => !harmless.has(name))
    Globals.enter(undefined)
    const decide = () => {
      const { timers, wokenBy } = this
      const isOutside = resources.length > 0 || wokenBy !== undefined
      this.finish(
        Exit.fail(isOutside ? new Escape({ resources, wokenBy }) : new Deadlock({ millis: timers.now, waiting }))
      )
    }
    this.afterRejections(() => setTimeout(decide, grace))
  }

  private resources(): ReadonlyArray<string> {
    return [...new Set([...opened(this.held), ...this.jobs.pending(), ...this.refused])]
  }

  private escape(): void {
    // a fiber runs on the stack of the code that wakes it, so the default limit would cut off that code
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 24
    this.wokenBy ??= new Error("woken by").stack
    Error.stackTraceLimit = stackTraceLimit
  }

  private end(exit: Exit.Exit<A, E | SimulationError>): void {
    const all = this.resources()
    const resources = all.filter((name) => !harmless.has(name))
    Globals.enter(undefined)
    if (this.clusters > 0 && all.includes("Timeout") && Exit.isFailure(exit) && exit.cause.reasons.length > 0) {
      // it may be a timer of the test runner, so it only adds to a failure
      const escape = new Escape({ resources: ["Timeout"], wokenBy: undefined })
      exit = Exit.failCause(Cause.combine(exit.cause, Cause.fail(escape)))
    }
    // after a timeout in virtual time, the program may have continued without the result of its I/O
    const result = resources.length === 0 ? exit : Exit.fail(new Escape({ resources, wokenBy: undefined }))
    this.afterRejections(() => this.finish(result))
  }

  private afterRejections(next: () => void): void {
    if (this.clusters === 0 && !this.hasPromises) return next()
    const source = "a promise was rejected after a timeout or a race had ended the wait for it"
    for (const [promise, millis] of this.late) {
      if (promise[receivers] !== 0 || !(promise instanceof Promise)) continue
      // only a handler can read the error, and during the run it would change the order of events
      promise.catch((reason: unknown) => {
        for (const error of defectsOf(Cause.die(reason))) {
          this.failures.add({ error, source, millis, isFinal: true })
        }
      })
    }
    collectRejections((reason, promise: Owned) => {
      const process = promise[creator]
      if (process === this && defectsOf(Cause.die(reason)).some(isAssertion)) {
        this.fail(reason)
        return true
      }
      if (!(process instanceof Process) || process.host !== this) return false
      process.onDefect(Cause.die(reason), "a promise was rejected before this time, and has no handler")
      return true
    }, next)
  }

  /** Looks at what the result of the program does not show. */
  private judge(result: Cause.Cause<unknown>): void {
    const { failures, setup: { seed }, warnings } = this
    for (const check of this.lastChecks) check()
    failures.receive(result, true)
    const [first] = failures.assertions.values()
    if (first !== undefined) {
      const message = `at ${first.millis} ms: ${first.source}: ${explanation(Cause.die(first.error))}`
      this.fail(Object.assign(new Error(message, { cause: first.error }), { name: "FailedAssertion" }))
    }
    for (const { error, millis, source } of failures.defects.values()) {
      // outside of nodes, a disk fails only if the test makes it
      const isExplained = isCutOff(error) || chainOf(error).some((link) => hasTag(link, ["StorageFailed", "Escape"]))
      if (this.defect !== undefined || isExplained || this.expects(error, undefined)) continue
      const message = `at ${millis} ms: ${source}: ${explanation(Cause.die(error))}\n${remedy}`
      this.fail(Object.assign(new Error(message, { cause: error }), { name: "UnexpectedDefect" }))
    }
    for (const { error, source } of [...failures.others.values()].slice(0, maxDoubts)) {
      this.warn(`${source}: ${explanation(Cause.die(error))}`)
    }
    const flaw = this.exit?._tag === "Success" ? this.flawOf(this.exit.value) : undefined
    if (flaw !== undefined) this.fail(new Error(`the program has returned ${flaw}`))
    for (const text of this.doubts) warnings?.add(seed, text)
    for (const [promise, since] of this.promises) if (since < this.timers.now) warnings?.follow(seed, promise)
  }

  /** Describes a result that shows that a part of the test has not run, or has failed. */
  private flawOf(result: unknown): string | undefined {
    if (isPendingEffect(result)) return "an Effect that has not run: use `yield*` or flatMap"
    if (result instanceof Promise && creator in result && !(receivers in result)) {
      return "a pending promise: wait for it with Effect.promise"
    }
    // `Effect.fail` is an Exit too
    if (this.setup.returnsResult === true || !Exit.isExit(result) || Exit.isSuccess(result)) return undefined
    return `a failure, and has not failed with it: ${explanation(result.cause)}\n` +
      "Use `yield*` or flatMap. If the test expects this failure, assert that, and return nothing"
  }

  private finish(exit: Exit.Exit<A, E | SimulationError>): void {
    if (this.isOver) return
    const cause = Exit.isFailure(exit) ? exit.cause : Cause.empty
    // a search gives up a run with an empty cause, and its test had no chance to see what it expects
    if (Exit.isSuccess(exit) || cause.reasons.length > 0) this.judge(cause)
    const { clusters, faults, steering, turns } = this
    this.setup.tally?.add({ member: steering?.name, turns, hasNodes: clusters > 0, faults })
    this.abandon()
    this.onEnd(this.defect === undefined ? exit : Exit.failCause(Cause.combine(this.defect, cause)))
  }
}

/** Returns the resources that Node has opened since `before`. */
const opened = (before: ReadonlyArray<string>): ReadonlyArray<string> => {
  const rest = [...before]
  return process.getActiveResourcesInfo().filter((name) => {
    const i = rest.indexOf(name)
    if (i >= 0) rest.splice(i, 1)
    return i < 0
  })
}

// Effect's default services and the dispatcher settings of actors inside a simulation.

const clock = ({ after, monotonic, now }: Globals.World): Clock.Clock =>
  Clocks.make(
    now,
    () => BigInt(monotonic()) * 1_000_000n,
    // `repeat` and `retry` sleep for no time between two runs. As timers, they would keep all later timers from firing
    (duration) =>
      clampedMillis(duration) === 0 ? Microtask.yieldNow : Microtask.callback<void>((resume) => {
        const timer = after(clampedMillis(duration), () => resume(Effect.void), Fiber.getCurrent())
        return Effect.sync(() => void timer.cancel())
      })
  )

/** The possible numbers of messages in one turn of the dispatcher. The first one is the number in production. */
const slices = [eventLoop.slice, 1, 1, 1, 2, 8]

/**
 * Returns the dispatcher settings. The dispatcher takes turns like a fiber: any ready actor can be first, and other
 * tasks can run after any message.
 */
const turns = (choice: Choice, soon: (run: () => void) => void): Turns => {
  const [actors, lengths] = [choice.fork("actors"), choice.fork("slices")]
  return {
    soon,
    later: (turn) => turn(), // it only starts the next slice, because timers can fire between any two turns
    now: () => 0,
    batch: eventLoop.batch,
    get slice() {
      return slices[lengths.below(slices.length, "slice")]!
    },
    maxMillis: Number.POSITIVE_INFINITY,
    first: (ready) => actors.below(ready, "actor")
  }
}
