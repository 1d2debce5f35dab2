/**
 * Combines small operations that wait at the same time into one request. Each has its own outcome.
 *
 * An operation leaves at the end of the turn of the event loop in which it was asked, unless `maxRequests` requests are
 * in flight. So a lone operation waits for nothing, and many go together. Many reads are divided among `maxRequests`
 * requests: the member answers one while the client reads the other. Three requests were slower than two.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { identity } from "effect/Function"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import type * as Scope from "effect/Scope"
import { answerFull, maxBatch } from "../../../cluster/contract/batch.js"
import * as AsyncContext from "../../../fibers/AsyncContext.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Requests from "../../../fibers/Requests.js"
import { interrupt } from "../../../fibers/resumption.js"
import { OutcomeUnknown, TooLarge, Unavailable } from "../ClientError.js"
import type { Asked, BatchError, Done, Refusal } from "./batch.js"
import { execute, outcomeOf } from "./batch.js"
import { type Caller, resumeHere, resumeLater } from "./callers.js"
import type { Settled } from "./failures.js"
import { isRetryable, onlyRead, unavailable, unknown } from "./failures.js"
import type { Member, Members } from "./members.js"
import { late, requestMillis } from "./members.js"

const maxRequests = 2

/** Fewer reads are not divided: a request costs as much as some dozens of operations. */
const minShare = 32

/** A request that takes longer does not hold back the next one. */
const slowMillis = 50

/** How often the client looks for requests that take too long. */
const checkMillis = 1_000

/** A batch has at most this number of characters, or a single operation. */
const maxCharacters = 262_144

type Failure = Refusal | Settled<BatchError>

/** Each failure is an `Error`, and no result is one. */
type Outcome = Done | Failure

/** What all operations of a kind have in common, so that an operation that succeeds needs little of its own. */
export interface Kind<A, E> {
  /** Returns what the caller gets. */
  readonly valueOf: (done: Done) => A
  readonly isRepeatable: boolean
  /** Whether the caller needs more than the value of a key. */
  readonly needsEntry: boolean
  /** Gives the errors of an attempt their meaning for the caller. */
  readonly settle: (attempt: Effect.Effect<Done, Failure>) => Effect.Effect<Done, E>
}

/** The reads of a kind. */
export const reading = <A>(valueOf: (done: Done) => A, needsEntry = false) => ({
  valueOf,
  needsEntry,
  isRepeatable: true,
  settle: (attempt: Effect.Effect<Done, Failure>) => onlyRead(attempt)
})

/** The writes of a kind. */
export const writing = <A>(valueOf: (done: Done) => A): Kind<A, Failure> => ({
  valueOf,
  needsEntry: false,
  isRepeatable: false,
  settle: identity
})

interface Waiting extends Caller {
  readonly operation: Asked
  readonly needsEntry: boolean
  /** Undefined for a repetition, which gets its outcome as it is. */
  readonly kind: Kind<unknown, unknown> | undefined
  /** The async context in which the caller continues. */
  readonly context: AsyncContext.AsyncContext
}

type Answers = ReadonlyArray<unknown>

/** A request in flight. */
interface Flight {
  readonly fiber: Fiber.Fiber<Answers, BatchError>
  /** How often the request was found in flight. */
  checks: number
}

export class Pipeline {
  private waiting: Array<Waiting> = []
  /** The number of requests that hold back others. */
  private requests = 0
  /** The number of operations in these requests. */
  private asked = 0
  private readonly flights: Array<Flight> = []
  /** Runs while requests are in flight. */
  private checker: Fiber.Fiber<void> | undefined
  private isScheduled = false
  private isClosed = false

  private constructor(
    private readonly members: Members,
    private readonly runtime: Context.Context<never>
  ) {}

  static readonly make = (members: Members): Effect.Effect<Pipeline, never, Scope.Scope> =>
    Effect.gen(function*() {
      const pipeline = new Pipeline(members, yield* Requests.outside(Effect.context<never>()))
      yield* Effect.addFinalizer(() => pipeline.close)
      return pipeline
    })

  /**
   * Executes an operation. Interruption ends the waiting and not the operation. An operation that succeeds takes a
   * single step of its fiber, and everything else is made only for one that fails.
   */
  execute<A, E>(operation: Asked, kind: Kind<A, E>): Effect.Effect<A, E> {
    return this.park(operation, kind.needsEntry, kind)
  }

  private park<A, E>(operation: Asked, needsEntry: boolean, kind: Waiting["kind"]): Effect.Effect<A, E> {
    // oxlint-disable-next-line house/use-fibers -- `answer` chooses where the caller continues
    return Effect.callback<unknown, unknown>((resume) => {
      const fiber = Fiber.getCurrent()!
      const waiting = { operation, needsEntry, kind, fiber, resume, context: AsyncContext.current() }
      if (this.isClosed) return this.end(waiting, closed)
      this.waiting.push(waiting)
      this.schedule()
    }) as Effect.Effect<A, E> // `answer` resumes it as its kind says
  }

  private end(waiting: Waiting, outcome: Outcome): void {
    waiting.context.runInAsyncScope(this.answer, undefined, waiting, outcome)
  }

  private readonly answer = (waiting: Waiting, outcome: Outcome): void => {
    const { kind, operation } = waiting
    if (!(outcome instanceof Error)) {
      resumeHere(waiting, Exit.succeed(kind === undefined ? outcome : kind.valueOf(outcome)))
    } else if (kind === undefined) resumeLater(waiting, Effect.fail(outcome))
    else resumeLater(waiting, Effect.map(kind.settle(this.recover(operation, outcome, kind)), kind.valueOf))
  }

  private recover<A, E>(operation: Asked, failure: Failure, kind: Kind<A, E>): Effect.Effect<Done, Failure> {
    const { isRepeatable, needsEntry } = kind
    if (!isRetryable(failure, isRepeatable)) return Effect.fail(failure)
    const once = this.park<Done, Failure>(operation, needsEntry, undefined)
    return this.members.again(once, isRepeatable)
  }

  private schedule(): void {
    if (this.isScheduled || this.requests >= maxRequests) return
    this.isScheduled = true
    AsyncContext.scheduleOutside(queueMicrotask, () => {
      this.isScheduled = false
      while (this.waiting.length > 0 && this.requests < maxRequests) this.send(this.next())
    })
  }

  /** Takes the oldest operations, as many as one request may carry, with one share of the reads. */
  private next(): ReadonlyArray<Waiting> {
    const share = Math.ceil((this.asked + this.waiting.length) / maxRequests)
    const maxReads = Math.max(minShare, share)
    let characters = 0
    let reads = 0
    const end = this.waiting.findIndex(({ operation }, i) => {
      characters += operation.key.length + ("value" in operation ? operation.value.length : 0)
      if (operation._tag === "Get") reads++
      else if (operation._tag === "CompareAndSet") characters += operation.expected?.length ?? 0
      return i > 0 && (i >= maxBatch || reads > maxReads || characters > maxCharacters)
    })
    const batch = end < 0 ? this.waiting : this.waiting.slice(0, end)
    this.waiting = end < 0 ? [] : this.waiting.slice(end)
    return batch
  }

  private send(batch: ReadonlyArray<Waiting>): void {
    this.requests++
    this.asked += batch.length
    let isCounted = true
    const free = (): void => {
      if (!isCounted) return
      isCounted = false
      this.requests--
      this.asked -= batch.length
      if (this.waiting.length > 0) this.schedule()
    }
    const timer = setTimeout(free, slowMillis)
    const member = this.members.current
    // a request has no span, because it serves operations of many callers
    const request = Effect.withTracerEnabled(Effect.suspend(() => execute(member, batch)), false)
    const flight: Flight = { fiber: Effect.runForkWith(this.runtime)(request), checks: 0 }
    this.flights.push(flight)
    this.check()
    flight.fiber.addObserver((exit) => {
      this.flights.splice(this.flights.indexOf(flight), 1)
      clearTimeout(timer)
      this.land(batch, member, flight.checks, exit)
      free() // last, so that the next request has what these callers ask now
    })
  }

  private land(
    batch: ReadonlyArray<Waiting>,
    member: Member,
    checks: number,
    exit: Exit.Exit<Answers, BatchError>
  ): void {
    if (Exit.isSuccess(exit)) {
      const rest: Array<Waiting> = []
      for (let i = 0; i < batch.length; i++) {
        const waiting = batch[i]!
        if (hadNoRoom(exit.value[i])) rest.push(waiting)
        else this.end(waiting, this.settle(exit.value[i], waiting.operation, member))
      }
      this.repeat(rest, batch.length)
    } else {
      const failure = this.failureOf(exit.cause, member, checks)
      // a proxy may have a smaller limit than the member, and one large value must not fail its neighbours
      if (failure instanceof TooLarge && batch.length > 1 && !this.isClosed) {
        this.send(batch.slice(0, batch.length >> 1))
        this.send(batch.slice(batch.length >> 1))
      } else for (const waiting of batch) this.end(waiting, failure)
    }
  }

  /** Asks first for the values that the answer to `asked` operations had no room for. */
  private repeat(rest: ReadonlyArray<Waiting>, asked: number): void {
    if (rest.length === 0) return
    if (this.isClosed || rest.length === asked) {
      for (const waiting of rest) this.end(waiting, this.isClosed ? closed : noRoom)
    } else {
      this.waiting = [...rest, ...this.waiting]
      this.schedule()
    }
  }

  private failureOf(cause: Cause.Cause<BatchError>, member: Member, checks: number): Failure {
    return Option.match(Cause.findErrorOption(cause), {
      onNone: () => checks >= maxChecks ? this.members.failed(member, late(member)) : lost,
      onSome: (error) => this.members.failed<BatchError>(member, error)
    })
  }

  /**
   * Interrupts requests that take too long. One fiber does so for all of them, because a timeout for each would cost as
   * much as the rest of the request.
   */
  private check(): void {
    if (this.checker !== undefined) return
    const checkAll = Effect.sync(() => {
      const busy = [...this.flights]
      for (const flight of busy) if (++flight.checks === maxChecks) interrupt(flight.fiber)
      if (busy.length === 0) this.checker = undefined
      return busy.length > 0
    })
    this.checker = Effect.runForkWith(this.runtime)(
      Effect.asVoid(Effect.repeat(Effect.delay(checkAll, checkMillis), { while: (isBusy) => isBusy }))
    )
  }

  private settle(outcome: unknown, operation: Asked, member: Member): Done | Refusal {
    const read = outcomeOf(outcome, operation)
    if (read instanceof Unavailable || read instanceof OutcomeUnknown) this.members.leave(member)
    return read
  }

  private readonly close = Effect.suspend(() => {
    this.isClosed = true
    for (const waiting of this.waiting.splice(0)) this.end(waiting, closed)
    return Effect.forEach(
      [this.checker, ...this.flights.map(({ fiber }) => fiber)].filter((fiber) => fiber !== undefined),
      (fiber: Fiber.Fiber<unknown, unknown>) =>
        Effect.andThen(Effect.sync(() => interrupt(fiber)), Microtask.awaitFiber(fiber)),
      { discard: true }
    )
  })
}

/** The first check may come right after the request. */
const maxChecks = requestMillis / checkMillis + 1

const hadNoRoom = (outcome: unknown): boolean => Predicate.isObject(outcome) && outcome["reason"] === answerFull

const noRoom = unavailable(answerFull, "the answer had no room for any value")
const closed = unavailable("Closed", "the client is closed")
const lost = unknown("Closed", "the client was closed")
