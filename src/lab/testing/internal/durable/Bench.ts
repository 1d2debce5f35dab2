/** A node under test. It moves the node's time, knows when nothing is left to do, and keeps the story and the first failure. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import { textOf } from "../../../../durable/actors/internal/errors.js"
import {
  Journal,
  type JournalRecord,
  type JournalService
} from "../../../../durable/actors/internal/journal/Journal.js"
import { make, type Node } from "../../../../durable/actors/internal/node.js"
import type { Environment } from "../../../../durable/actors/internal/partition/Environment.js"
import { nameOf } from "../../../../durable/actors/internal/runtime/Waits.js"
import type { Settings } from "../../../../durable/actors/internal/settings.js"
import type { ActorStore } from "../../../../durable/actors/internal/stores/types.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Clocks from "../../../../time/Clocks.js"
import { linesOf } from "../../../story/text.js"
import { withVerdicts } from "../../../story/verdicts.js"
import { assertionIn } from "../Failures.js"
import { DateClock, showInDate } from "./dates.js"
import { ManualClock } from "./ManualClock.js"
import { RealWork, serviceOf } from "./RealWork.js"

/** The node is idle after this number of turns of the event loop without work. */
export const quietTurns = 2
/** Work at one time gets this number of turns, however slow the machine is. */
export const grantedTurns = 500
/** The most times at which one `advance` stops. */
export const maxStops = 200_000
const shownRecords = 30
const pollMillis = 2

export const nextTurn = Microtask.callback<void>((resume) => void setImmediate(() => resume(Effect.void)))

/** Waits in real time. */
export const pause = (millis: number): Effect.Effect<void> =>
  Microtask.callback((resume) => {
    const timer = setTimeout(() => resume(Effect.void), millis)
    return Effect.sync(() => clearTimeout(timer))
  })

export class Bench implements JournalService {
  readonly records: Array<JournalRecord> = []
  node!: Node
  private failure: { readonly text: string; readonly cause?: Cause.Cause<unknown> | undefined } | undefined = undefined
  private readonly work: RealWork = new RealWork(
    (fiber) => serviceOf(fiber, Journal) === this,
    (cause) => this.failure ??= { text: "a background fiber has crashed", cause }
  )
  readonly clock: ManualClock
  private readonly testClock: ReturnType<typeof Clocks.asTestClock>
  /** One fiber at a time moves the clock. */
  private readonly alone = Semaphore.makeUnsafe(1).withPermits(1)

  /** `patience` is in real milliseconds. `stubs` names the types without handlers. */
  constructor(
    private readonly outer: Clock.Clock,
    private readonly patience: number,
    private readonly stubs: ReadonlySet<string>,
    private readonly outerJournal: JournalService | undefined
  ) {
    this.testClock = Clocks.asTestClock(outer)
    // oxlint-disable-next-line house/no-wall-clock -- the node begins at the time of the test
    this.clock = new ManualClock(outer.currentTimeMillisUnsafe(), () => this.work.forget())
  }

  start(
    types: Environment["types"],
    settings: Settings,
    attach: Parameters<typeof make>[3]
  ): Effect.Effect<void, never, ActorStore | Scope.Scope> {
    return Effect.gen({ self: this }, function*() {
      const { clock, work: { hook } } = this
      const scope = yield* Scope.make()
      this.node = yield* make(types, settings, true, attach).pipe(
        Effect.provideService(Scope.Scope, scope),
        Effect.provideService(Journal, this),
        Effect.provideService(DateClock, clock),
        Effect.provideService(Clock.Clock, clock.service),
        Effect.orDie
      )
      this.node.env.tasks.onCrash = (text, cause) => this.failure ??= { text, cause }
      yield* showInDate(clock, this.node.env.tasks)
      yield* Effect.addFinalizer(() => this.stop(scope))
      yield* Effect.acquireRelease(Effect.sync(() => hook.enable()), () => Effect.sync(() => hook.disable()))
      yield* Effect.orDie(this.node.ready)
      yield* this.settle
    })
  }

  readonly add = (record: JournalRecord): void => {
    this.records.push(record)
    this.outerJournal?.add(record)
    if (record._tag === "Note" && record.kind === "dead letter") {
      const { text, who } = record
      this.failure ??= { text: `${typeof who === "string" ? who : nameOf(who.type, who.id)} ${text}` }
    }
    const assertion = record._tag === "Job" && record.cause && assertionIn(Cause.squash(record.cause))
    if (assertion) {
      this.failure ??= { text: `an assertion in the job ${record.job._tag} has failed`, cause: Cause.die(assertion) }
    }
    if (record._tag !== "Step") return
    this.outerJournal?.confirm?.(record) // this store loses nothing
    const { actor: { id, type }, detail, outcome, source, tag } = record
    if (source === "wake" && outcome === "failed") {
      this.failure ??= { text: `onWake of ${nameOf(type, id)} has failed: ${detail}` }
    } else if (this.stubs.has(type) && source !== "send" && this.node.env.types.get(type)!.type.has("success", tag)) {
      const advice = `Put ${type}.on({ ... }) into \`others\``
      this.failure ??= { text: `${nameOf(type, id)} has no handlers, so it cannot answer ${tag}. ${advice}` }
    }
  }

  /** Lets time pass. It first follows a TestClock that the test has moved. */
  advance(millis: number): Effect.Effect<void> {
    return this.alone(Effect.gen({ self: this }, function*() {
      const { clock, testClock } = this
      yield* this.runUntil(Math.max(clock.now, this.testTime))
      const end = clock.now + millis
      while (clock.now < end) {
        // the fibers of the test wake at their times too
        const sleeps = testClock === undefined ? [] : [...yield* testClock.sleeps]
        yield* this.runUntil(sleeps.reduce((first, due) => due > clock.now && due < first ? due : first, end))
        if (testClock !== undefined && this.testTime < clock.now) yield* testClock.setTime(clock.now)
        yield* this.idle()
      }
    }))
  }

  readonly settle: Effect.Effect<void> = Effect.suspend(() => this.advance(0))

  /** An actor that is stuck shows its old state, so an assertion on that proves nothing. */
  readonly finish: Effect.Effect<void> = Effect.flatMap(this.settle, () => {
    const step = this.node.env.waits.first("step")
    return step === undefined
      ? Effect.void
      : this.fail(`${step} has not ended with the test. If it sleeps, use \`advance\``)
  })

  /** Dies if there has been a failure. */
  readonly check: Effect.Effect<void> = Effect.suspend(() => this.failure ? this.fail(this.failure.text) : Effect.void)

  /** Dies at the first failure, whatever the test waits for. */
  readonly watch: Effect.Effect<never> = Microtask.forever(Effect.flatMap(pause(pollMillis), () => this.follow()))

  /** Makes a call, and waits for all that follows from it. */
  call<A, E>(subject: string, call: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const late = Effect.flatMap(Effect.andThen(pause(this.patience), this.settle), () =>
      this.fail(
        `${subject} has no answer after ${this.patience} ms of real time (patience), and waits for ${this.running}. ` +
          "If a handler sleeps, fork the call and use `advance`"
      ))
    return Effect.gen({ self: this }, function*() {
      yield* this.follow()
      const exit = yield* Effect.raceFirst(Effect.interruptible(Effect.exit(call)), Effect.interruptible(late))
      yield* this.settle
      return yield* exit
    })
  }

  private get testTime(): number {
    // oxlint-disable-next-line house/no-wall-clock -- only the test sets a TestClock
    return this.testClock === undefined ? -Infinity : this.outer.currentTimeMillisUnsafe()
  }

  private get running(): string {
    const { waits } = this.node.env
    return [...waits.subjects("step"), ...waits.subjects("job")].slice(0, 10).join(", ") || "the runtime"
  }

  private follow(): Effect.Effect<void> {
    return this.testTime > this.clock.now ? this.settle : this.check
  }

  private runUntil(end: number): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { clock } = this
      for (let stops = 0; stops < maxStops; stops++) {
        const next = yield* this.idle()
        if (clock.now >= end) return
        clock.now = Math.min(next, end)
      }
      yield* this.fail(`one \`advance\` has met ${maxStops} timers. Advance by less`)
    })
  }

  /** Waits until nothing is left to do at this time. Returns the next time at which something is. */
  private idle(): Effect.Effect<number> {
    return Effect.gen({ self: this }, function*() {
      const { clock, node: { env: { tasks }, hosting }, patience, work } = this
      const began = performance.now()
      let [quiet, turns, waited, rest] = [0, 0, 0, 0]
      while (quiet < quietTurns) {
        const before = tasks.turns + work.count
        const hasWoken = clock.wake()
        rest = hosting.named.reminders.tick() // by itself the node would look only at its next tick
        yield* nextTurn
        yield* this.check
        const hasWorked = hasWoken || rest <= 0 || tasks.turns + work.count !== before
        const isPending = work.isPending
        quiet = hasWorked || isPending ? 0 : quiet + 1
        if (hasWorked && ++turns > grantedTurns && performance.now() - began > patience) {
          return yield* this.fail(`the actors are still busy after ${patience} ms of real time (patience)`)
        }
        if (hasWorked || !isPending) continue
        const since = performance.now()
        yield* pause(1)
        if ((waited += performance.now() - since) > patience && work.isPending) {
          return yield* this.fail(
            `a promise or a callback has not ended after ${patience} ms of real time (patience), in ${this.running}. ` +
              "To hold a job, let it wait for a Deferred or for Effect.never"
          )
        }
      }
      return Math.min(clock.next, clock.now + rest)
    })
  }

  /** Dies with the first failure. */
  private fail(reason: string): Effect.Effect<never> {
    const { cause, text } = this.failure ??= { text: reason }
    const detail = cause === undefined || text.includes(textOf(cause)) ? text : `${text}: ${textOf(cause)}`
    const message = detail.replace(
      "is not in the list of DurableActors.layer",
      "is not in this test. Add it to `others`"
    )
    return Effect.die(new Error(this.withStory(message), cause && { cause: Cause.squash(cause) }))
  }

  /** Adds the latest steps to a failed assertion. A simulation tells them itself. */
  explain(error: unknown): void {
    if (error instanceof Error && error.name === "AssertionError" && this.outerJournal === undefined) {
      error.message = this.withStory(error.message)
    }
  }

  private withStory(text: string): string {
    const omitted = this.records.length - shownRecords
    return [
      text,
      ...omitted > 0 ? [`(${omitted} earlier records)`] : [],
      ...linesOf(withVerdicts(this.records.slice(-shownRecords)))
    ]
      .join("\n  ")
  }

  /** Interrupts all handlers and jobs. Time passes for their finalizers. */
  private stop(scope: Scope.Closeable): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { clock, node, patience } = this
      const ending = yield* Microtask.forkDetach(
        Effect.andThen(node.end("the test has ended"), Scope.close(scope, Exit.void))
      )
      const since = performance.now()
      yield* nextTurn
      while (ending.pollUnsafe() === undefined) {
        if (performance.now() - since > patience) {
          const subject = node.env.waits.first("stop") ?? this.running
          return yield* this.fail(`${subject} ignores its interruption after ${patience} ms of real time (patience)`)
        }
        yield* pause(pollMillis)
        if (clock.next < Infinity) clock.now = clock.next
        clock.wake()
      }
    })
  }
}
