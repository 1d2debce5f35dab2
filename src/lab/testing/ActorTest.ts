/**
 * Tools for tests of actors: probes that replace collaborators, crashes, and a way to wait until all actors are idle.
 *
 * Times are measured on the Effect Clock. On a `TestClock`, waiting advances the clock to the end of the next sleep,
 * but not beyond the time for which the test waits.
 *
 * @since 0.1.0
 */
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import { type Behavior, type Failure, later, make, type Success, type Tagged } from "../../actor/Actor.js"
import type { SpawnError } from "../../actor/ActorError.js"
import type { ActorRef } from "../../actor/ActorRef.js"
import * as ActorSystem from "../../actor/ActorSystem.js"
import { Dispatcher } from "../../actor/Dispatcher.js"
import type { Cell } from "../../actor/internal/Cell.js"
import { isRequest } from "../../actor/internal/DeclaredFailures.js"
import { Note } from "../../actor/internal/Envelope.js"
import * as Mailbox from "../../actor/Mailbox.js"
import type { Self } from "../../actor/Self.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as Clocks from "../../time/Clocks.js"
import * as Durations from "../../time/Durations.js"

/**
 * Actors count as idle after this number of turns of the event loop without a ready actor. A fiber that passes on work
 * takes one or two turns.
 */
const quietRounds = 5
const mostRounds = 2_000

/**
 * Waits until all actors are idle, without letting time pass. Actors that wait for the Clock or for I/O count as idle.
 * Dies after 2,000 turns of the event loop with the names of the actors that are still ready.
 *
 * @since 0.1.0
 * @category running
 */
export const settle: Effect.Effect<void, never, ActorSystem.ActorSystem> = Effect.gen(function*() {
  const { stats, tree } = yield* ActorSystem.ActorSystem
  const { later: turn } = yield* Dispatcher
  const round = Microtask.callback<void>((resume) => turn(() => resume(Effect.void)))
  let quiet = 0
  for (let rounds = 0; quiet < quietRounds; rounds++) {
    if (rounds === mostRounds) {
      return yield* Effect.die(new Error(`still ready after ${mostRounds} rounds: ${readyIn(yield* tree).join(", ")}`))
    }
    yield* round
    quiet = (yield* stats).ready === 0 ? quiet + 1 : 0
  }
})

const readyIn = (nodes: ReadonlyArray<ActorSystem.TreeNode>): ReadonlyArray<string> =>
  nodes.flatMap(({ address, children, does }) => [...does === "ready" ? [address.path] : [], ...readyIn(children)])

/**
 * Crashes an actor with `defect`, as if a handler had thrown it. The crash comes after the messages that are already in
 * the mailbox, and the actor's supervision handles it. It has no effect on a terminated actor.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, ActorSystem, Supervision } from "synod"
 * import { ActorTest } from "synod/testing"
 *
 * class Add extends Actor.Request("Add", { success: Schema.Int }) {}
 * const Counter = Actor.make("Counter", { messages: [Add], initial: () => 0 }).on({
 *   Add: (total) => Actor.reply(total + 1, total + 1)
 * })
 * const test = Effect.gen(function*() {
 *   const counter = yield* ActorSystem.spawn(Counter, { supervision: Supervision.restart() })
 *   yield* ActorRef.ask(counter, new Add())
 *   yield* ActorTest.crash(counter)
 *   yield* ActorTest.settle // returns when the actor has restarted
 *   return yield* ActorRef.ask(counter, new Add()) // 1, because the state is new
 * })
 * Effect.runPromise(Effect.provide(test, ActorSystem.layerLocal()))
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const crash = (
  ref: ActorRef<never>,
  defect: unknown = new Error("crashed by a test")
): Effect.Effect<void> =>
  Effect.sync(() => {
    const cell = ref as unknown as Cell // the cell is the ref (see ActorRef.ts)
    cell.note(
      new Note(() => {
        throw defect
      })
    )
  })

/**
 * A probe received an unexpected message, or no message in time.
 *
 * @since 0.1.0
 * @category errors
 */
export class Unexpected extends Data.TaggedError("Unexpected")<{
  /** The expected tag. Undefined if no message was expected. */
  readonly expected?: string | undefined
  /** The received message. Undefined if none arrived in time. */
  readonly received?: Tagged | undefined
  readonly withinMillis: number
}> {
  override get message(): string {
    const received = this.received === undefined ? "nothing came" : `${JSON.stringify(this.received)} came`
    return `expected ${this.expected ?? "nothing"} within ${this.withinMillis} ms, ${received}`
  }
}

/**
 * An actor that stores its messages until the test reads them.
 *
 * @since 0.1.0
 * @category models
 */
export interface Probe<M extends Tagged> {
  readonly ref: ActorRef<M>
  /**
   * Returns the next message. Fails if it has a different tag, or if no message arrives within the given time. By
   * default no time passes.
   */
  readonly expect: <const Tag extends M["_tag"]>(
    tag: Tag,
    within?: Duration.Input
  ) => Effect.Effect<Extract<M, { readonly _tag: Tag }>, Unexpected>
  /** Fails if a message arrives within the given time. By default no time passes. */
  readonly expectNone: (within?: Duration.Input) => Effect.Effect<void, Unexpected>
  /** Answers a request. A request without an answer fails by timeout. */
  readonly reply: <Q extends M>(request: Q, exit: Exit.Exit<Success<Q>, Failure<Q>>) => Effect.Effect<void>
}

/** A message class with its tag, made by `Actor` or by `Schema`. */
type MessageClass = (abstract new(...args: never) => Tagged) & { readonly _tag: string }

/**
 * Starts a probe that accepts messages of the given classes. Fails with `SpawnError` if its name is taken or invalid.
 *
 * @example
 * ```ts
 * import { Actor, ActorRef, ActorSystem } from "synod"
 * import { Effect, Schema } from "effect"
 * import { ActorTest } from "synod/testing"
 *
 * class Greeting extends Actor.Message("Greeting", { text: Schema.String }) {}
 *
 * export const test = Effect.gen(function*() {
 *   const probe = yield* ActorTest.probe([Greeting])
 *   yield* ActorRef.tell(probe.ref, new Greeting({ text: "hello" }))
 *   const { text } = yield* probe.expect("Greeting")
 *   yield* probe.expectNone("1 minute")
 *   return text
 * }).pipe(Effect.provide(ActorSystem.layerLocal()))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const probe = <const Classes extends ReadonlyArray<MessageClass>>(
  messages: Classes,
  options?: { readonly name?: string | undefined }
): Effect.Effect<Probe<InstanceType<Classes[number]>>, SpawnError, ActorSystem.ActorSystem> =>
  Effect.gen(function*() {
    type M = InstanceType<Classes[number]>
    const context = yield* Effect.context<ActorSystem.ActorSystem>()
    const arrived: Array<M> = []
    const hasArrived = new Microtask.Latch()
    let self: Self<never> | undefined
    const keep = (state: number, message: M) => {
      arrived.push(message)
      hasArrived.openUnsafe()
      return isRequest(message) ? later(state) : state
    }
    const behavior = make("probe", {
      messages,
      initial: (its) => {
        self = its as unknown as Self<never> // only `reply` is used
        return 0
      }
      // the handlers are created at runtime
    }).on(Object.fromEntries(messages.map(({ _tag }) => [_tag, keep])) as never) as Behavior<M, never, never>
    const ref = yield* ActorSystem.spawn(behavior, { name: options?.name, mailbox: Mailbox.unbounded })

    /** Returns the next message, or undefined if none arrives in time. */
    const next = (withinMillis: number): Effect.Effect<M | undefined> =>
      Effect.gen(function*() {
        yield* settle
        const elapsed = yield* Durations.makeStopwatch
        while (arrived.length === 0 && elapsed() < withinMillis) {
          hasArrived.closeUnsafe()
          yield* pass(withinMillis - elapsed(), hasArrived.await)
          yield* settle
        }
        return arrived.shift()
      }).pipe(Effect.provide(context))

    const made: Probe<M> = {
      ref,
      expect: <const Tag extends M["_tag"]>(tag: Tag, within: Duration.Input = 0) =>
        Effect.flatMap(next(clampedMillis(within)), (received) =>
          received?._tag === tag
            ? Effect.succeed(received as Extract<M, { readonly _tag: Tag }>) // the tag was compared
            : Effect.fail(new Unexpected({ expected: tag, received, withinMillis: clampedMillis(within) }))),
      expectNone: (within = 0) =>
        Effect.flatMap(next(clampedMillis(within)), (received) =>
          received === undefined
            ? Effect.void
            : Effect.fail(new Unexpected({ received, withinMillis: clampedMillis(within) }))),
      reply: (request, exit) => Effect.sync(() => self?.reply(request as never, exit as never)) // `Probe` declares the types
    }
    return made
  })

/** Lets at most `millis` pass: on a `TestClock` until the next sleep ends, and on any other clock until `arrival`. */
const pass = (millis: number, arrival: Effect.Effect<void>): Effect.Effect<void> =>
  Effect.clockWith((clock) => {
    const [testClock, now] = [Clocks.asTestClock(clock), clock.currentTimeMillisUnsafe()]
    if (testClock === undefined) {
      return Effect.raceFirst(Effect.interruptible(arrival), Effect.interruptible(Durations.sleep(millis)))
    }
    return Effect.flatMap(
      testClock.sleeps,
      (ends) =>
        testClock.setTime([...ends].reduce((first, due) => due > now && due < first ? due : first, now + millis))
    )
  })
