/**
 * One run of an Effect program on virtual time. A `Choice` decides the order of its fibers.
 *
 * The whole run happens in one turn of the real event loop. While promises are pending, the run lets the microtasks run
 * first and continues as a microtask itself. So no other code of the process runs in between, and no real I/O can
 * complete. If a fiber is woken after the run has come to a standstill, the event came from outside.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as FiberRef from "effect/FiberRef"
import * as HashSet from "effect/HashSet"
import * as Inspectable from "effect/Inspectable"
import * as Logger from "effect/Logger"
import * as LogLevel from "effect/LogLevel"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Runtime from "effect/Runtime"
import type * as Scheduler from "effect/Scheduler"
import type * as Scope from "effect/Scope"
import { Dispatcher, eventLoop, type Turns } from "../../../actor/Dispatcher.js"
import { Ring } from "../../../actor/internal/Ring.js"
import type { Choice } from "../../../core/Choice.js"
import * as Prng from "../../../core/Prng.js"
import { Deadlock, Escape, type SimulationError, TurnLimit } from "../SimulationError.js"
import { Fibers } from "./Fibers.js"
import * as Globals from "./Globals.js"
import type { Order, Task } from "./Order.js"
import { Timers } from "./Timers.js"
import { type Entry, Transcript } from "./Transcript.js"

export interface Setup {
  /** The seed for the random numbers of the program. */
  readonly seed: number
  readonly choice: Choice
  readonly order: Order
  /** The longest delay of a ready fiber, in milliseconds. */
  readonly stallMillis: number
  readonly maxTurns: number
  /** Whether to record a trace. */
  readonly isTold: boolean
}

/**
 * Time advances after this number of turns at one instant, also if fibers are ready. So a fiber that spins until a
 * timer fires can continue, as in the real event loop.
 */
const patience = 1_000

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

/**
 * The result of `shouldYield` for a fiber that must yield, although its type requires a priority. Setting a priority
 * costs a fiber eight operations when it continues. Most shortened turns would end within these: no race was found in
 * 1,000 runs.
 */
const noPriority = undefined as unknown as number

const runs = () => "runs"

/** Resources that belong to output and to timers of other code. They are not a sign of I/O by the program. */
const harmless = new Set(["Timeout", "Immediate", "TTYWrap", "WriteWrap", "PipeWrap", "MessagePort"])

export class Simulator<A, E> implements Scheduler.Scheduler, Globals.World {
  readonly transcript = new Transcript()
  readonly timers = new Timers()
  turns = 0
  private readonly ready = new Ring<Task>()
  private readonly fibers = new Fibers()
  private readonly prng: Prng.Prng
  private readonly stalls: Choice
  private readonly held = process.getActiveResourcesInfo()
  /** The maximum number of operations in the current turn. */
  private quota = 0
  private instant = 0
  private stirs = false
  private exit: Exit.Exit<A, E> | undefined = undefined
  private isOver = false
  private wokenBy: string | undefined = undefined

  /** `onEnd` is called once, on its own stack. */
  constructor(
    private readonly setup: Setup,
    private readonly onEnd: (exit: Exit.Exit<A, E | SimulationError>) => void
  ) {
    this.prng = Prng.make(setup.seed, "program")
    this.stalls = setup.choice.fork("stalls")
  }

  /** Starts immediately. The caller must provide a separate turn of the event loop. */
  start(program: Effect.Effect<A, E, Scope.Scope>): void {
    Globals.enter(this)
    const fiber = Runtime.runFork(Runtime.defaultRuntime)(this.inside(program), { scheduler: this, immediate: false })
    fiber.addObserver((exit) => {
      this.exit = exit
    })
    this.drive()
  }

  /** Stops the run without a result. */
  abandon(): void {
    this.isOver = true
  }

  private inside(program: Effect.Effect<A, E, Scope.Scope>): Effect.Effect<A, E> {
    return Effect.scoped(program).pipe(
      Effect.provideService(Dispatcher, turns(this.setup.choice, this.soon)),
      Effect.withClock(clock(this.timers)),
      Effect.withRandom(Random.make(this.prng.next())),
      Effect.locally(FiberRef.currentLoggers, HashSet.make(this.logger)),
      Effect.locally(FiberRef.currentMinimumLogLevel, LogLevel.All)
    )
  }

  private readonly logger = Logger.make<unknown, void>(({ cause, message }) => {
    this.quota += logged
    this.tell(Option.getOrUndefined(Fiber.getCurrentFiber()), "log", () => {
      const parts = (Array.isArray(message) ? message : [message]).map((part) => Inspectable.toStringUnknown(part, 0))
      return [...parts, ...Cause.prettyErrors(cause).map((error) => error.message)].join(" ")
    })
  })

  // ---- Scheduler: called by Effect

  shouldYield(fiber: Fiber.RuntimeFiber<unknown, unknown>): number | false {
    if (fiber.currentOpCount <= this.quota) return false
    this.tell(fiber, "cut", () => `is put aside after ${fiber.currentOpCount - 1} operations`)
    return noPriority
  }

  scheduleTask(run: () => void, _priority: number, fiber?: Fiber.RuntimeFiber<unknown, unknown>): void {
    if (this.isOver) return
    if (Globals.current() !== this) return this.escape()
    this.ready.push({ run, fiber })
  }

  private readonly soon = (run: () => void): void => this.scheduleTask(run, 0)

  // ---- World: called by plain JavaScript

  readonly now = (): number => this.timers.now
  readonly random = (): number => this.prng.next()
  readonly after = (millis: number, run: () => void) => this.timers.after(millis, run)
  readonly stir = (): void => {
    this.stirs = true
  }

  // ---- the loop

  private readonly drive = (): void => {
    try {
      for (;;) {
        if (this.isOver) return Globals.enter(undefined)
        if (++this.turns > this.setup.maxTurns) return this.end(Exit.fail(this.limit()))
        if (this.stirs) {
          this.stirs = false
          return Globals.microtask(this.drive)
        }
        if (this.exit !== undefined) return this.end(this.exit)
        if (this.ready.length > 0 && this.instant < patience) this.turn()
        else {
          this.instant = 0
          if (!this.timers.advance() && this.ready.length === 0) return this.standStill()
        }
      }
    } catch (defect) { // a callback that the program passed to a timer has thrown
      this.end(Exit.die(defect))
    }
  }

  private limit(): TurnLimit {
    return new TurnLimit({ turns: this.setup.maxTurns, millis: this.timers.now })
  }

  private turn(): void {
    this.instant++
    const task = this.setup.order.next(this.ready)
    if (task === undefined || this.stall(task)) return
    this.quota = this.setup.order.quota()
    this.transcript.mix(this.timers.now)
    this.transcript.mix(this.quota)
    const { fiber } = task
    this.tell(fiber, "turn", runs)
    task.run()
    if (fiber !== undefined && fiber.unsafePoll() !== null) this.fibers.forget(fiber)
  }

  private stall(task: Task): boolean {
    const millis = this.setup.stallMillis === 0 ? 0 : this.stalls.below(1 + this.setup.stallMillis, "stall")
    if (millis === 0) return false
    this.timers.after(millis, () => this.ready.push(task))
    this.tell(task.fiber, "stall", () => `is held back for ${millis} ms`)
    return true
  }

  /** Adds the fiber to the hash, and an entry to the trace if there is one. */
  private tell(fiber: Fiber.RuntimeFiber<unknown, unknown> | undefined, what: Entry["what"], text: () => string): void {
    this.transcript.mix(fiber === undefined ? 0 : this.fibers.numberOf(fiber))
    if (!this.setup.isTold) return
    const who = fiber === undefined ? "actors" : this.fibers.nameOf(fiber)
    this.transcript.entries.push({ millis: this.timers.now, who, what, text: text() })
  }

  // ---- ends

  /**
   * Handles a standstill: no fiber is ready and no timer is set. Either an event from outside will arrive, or the
   * program is in a deadlock.
   */
  private standStill(): void {
    const waiting = this.fibers.waiting()
    const resources = opened(this.held)
    Globals.enter(undefined)
    setTimeout(() => {
      const { timers, wokenBy } = this
      const isOutside = resources.length > 0 || wokenBy !== undefined
      this.finish(
        Exit.fail(isOutside ? new Escape({ resources, wokenBy }) : new Deadlock({ millis: timers.now, waiting }))
      )
    }, grace)
  }

  private escape(): void {
    this.wokenBy ??= new Error("woken by").stack
  }

  private end(exit: Exit.Exit<A, E | SimulationError>): void {
    const resources = opened(this.held)
    Globals.enter(undefined)
    // after a timeout in virtual time, the program may have continued without the result of its I/O
    this.finish(resources.length === 0 ? exit : Exit.fail(new Escape({ resources, wokenBy: undefined })))
  }

  private finish(exit: Exit.Exit<A, E | SimulationError>): void {
    if (this.isOver) return
    this.isOver = true
    this.onEnd(exit)
  }
}

/** Returns the resources that Node has opened since `before`. */
const opened = (before: ReadonlyArray<string>): ReadonlyArray<string> => {
  const rest = [...before]
  return process.getActiveResourcesInfo().filter((name) => {
    const i = rest.indexOf(name)
    if (i >= 0) rest.splice(i, 1)
    return i < 0 && !harmless.has(name)
  })
}

// Effect's default services and the dispatcher settings of actors inside a simulation.

const clock = (timers: Timers): Clock.Clock => {
  const nanos = () => BigInt(timers.now) * 1_000_000n
  return {
    [Clock.ClockTypeId]: Clock.ClockTypeId,
    unsafeCurrentTimeMillis: () => timers.now,
    unsafeCurrentTimeNanos: nanos,
    currentTimeMillis: Effect.sync(() => timers.now),
    currentTimeNanos: Effect.sync(nanos),
    sleep: (duration) =>
      Effect.async<void>((resume) => {
        const timer = timers.after(Duration.toMillis(duration), () => resume(Effect.void))
        return Effect.sync(() => void timer.cancel())
      })
  }
}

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
