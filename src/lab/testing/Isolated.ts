/**
 * Tests a behaviour without an actor system. The handlers run one after the other on the given messages, and their
 * actions are recorded in a list.
 *
 * The actions are not executed. If the actor sends itself a message, sets a timer, or uses `pipe` or `spawn`, pass the
 * resulting message yourself. Use `ActorTest` with an actor system for tests that need supervision, a mailbox or time.
 *
 * @since 0.1.0
 */
import type * as Cause from "effect/Cause"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import type { Behavior, Tagged } from "../../actor/Actor.js"
import { type ActorRef, TypeId, unsafeTell } from "../../actor/ActorRef.js"
import { Declared, declared, isRequest } from "../../actor/internal/DeclaredFailures.js"
import { Answered, isLater } from "../../actor/internal/Envelope.js"
import { Table } from "../../actor/internal/Handlers.js"
import type { Self } from "../../actor/Self.js"
import * as NodeId from "../../core/NodeId.js"

/**
 * An action of a behaviour.
 *
 * @since 0.1.0
 * @category models
 */
export type Deed =
  | { readonly _tag: "Told"; readonly to: string; readonly message: Tagged }
  | { readonly _tag: "Replied"; readonly request: Tagged; readonly exit: Exit.Exit<unknown, unknown> }
  | { readonly _tag: "Spawned"; readonly name: string }
  | { readonly _tag: "Watched" | "Unwatched"; readonly path: string }
  | { readonly _tag: "Armed"; readonly key: string; readonly message: Tagged; readonly delay: Delay }
  | { readonly _tag: "Cancelled"; readonly key: string }
  | { readonly _tag: "Stashed"; readonly message: Tagged }
  | { readonly _tag: "Unstashed" | "Piped" | "Stopped" }

type Delay = Duration.Input | Schedule.Schedule<unknown>

/**
 * @since 0.1.0
 * @category models
 */
export interface Outcome {
  /** The last state that a handler returned. */
  readonly state: unknown
  /** The actions in their order. They include the answers and declared failures of handlers. */
  readonly deeds: ReadonlyArray<Deed>
  /** The cause of a crash. The messages after it were not handled. */
  readonly crash: Cause.Cause<unknown> | undefined
}

/**
 * Returns a ref without an actor, and the list of the messages that it receives. It does not support asks, which need
 * an actor system.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef } from "synod"
 * import * as Isolated from "synod/lab/testing/Isolated"
 *
 * class Pong extends Actor.Message("Pong") {}
 * class Ping extends Actor.Message("Ping", { number: Schema.Int }) {}
 * const { mail, ref } = Isolated.inbox<Pong>("sender")
 * const Ponger = Actor.make("Ponger", { messages: [Ping], initial: () => 0 }).on({
 *   Ping: (count) => Effect.as(ActorRef.tell(ref, new Pong()), count + 1)
 * })
 * Effect.runSync(Isolated.run(Ponger, [new Ping({ number: 1 })]))
 * mail.length // 1
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const inbox = <M extends Tagged>(name: string): { readonly ref: ActorRef<M>; readonly mail: Array<M> } => {
  const mailbox: Array<M> = []
  return { ref: refOf<M>(`/${name}`, (message) => mailbox.push(message)), mail: mailbox }
}

/**
 * Runs `initial`, and then the handler of each message in order. Fails if `initial` fails. If a handler crashes, the
 * outcome contains the cause.
 *
 * @example
 * ```ts
 * import { Actor } from "synod"
 * import { Effect, Schema } from "effect"
 * import * as Isolated from "synod/lab/testing/Isolated"
 *
 * class Add extends Actor.Message("Add", { n: Schema.Int }) {}
 * const Sum = Actor.make("Sum", { messages: [Add], initial: () => 0 }).on({ Add: (sum, { n }) => sum + n })
 *
 * export const outcome = Effect.runSync(Isolated.run(Sum, [new Add({ n: 1 }), new Add({ n: 2 })])) // its state is 3
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const run = <M extends Tagged, E, R>(
  behavior: Behavior<M, E, R>,
  messages: ReadonlyArray<M>
): Effect.Effect<Outcome, E, Exclude<R, Scope.Scope>> => {
  const deeds: Array<Deed> = []
  const { definition } = behavior
  const self = selfOf(behavior.name, deeds)
  const program = Effect.gen(function*() {
    let state = yield* settled(() => definition.initial(self))
    const table = new Table(typeof definition.handlers === "function" ? definition.handlers(self) : definition.handlers)
    for (const message of messages) {
      const handler = table.find(message._tag)
      if (handler === undefined) continue // the types exclude this
      const step = settled(() => handler(state, message))
      const exit = yield* Effect.exit(isRequest(message) ? Effect.catchCause(step, declared) : step)
      if (Exit.isFailure(exit)) return { state, deeds, crash: exit.cause }
      const { value } = exit
      if (value instanceof Declared) deeds.push({ _tag: "Replied", request: message, exit: Exit.fail(value.error) })
      else if (value instanceof Answered) {
        state = value.next
        if (!isLater(value)) deeds.push({ _tag: "Replied", request: message, exit: Exit.succeed(value.value) })
      } else state = value
    }
    return { state, deeds, crash: undefined }
  })
  // the behaviour declares the failure of `initial` and the requirements of the handlers
  return Effect.scoped(program) as Effect.Effect<Outcome, E, Exclude<R, Scope.Scope>>
}

/**
 * Returns the result of a handler or of `initial`, and runs it if it is an Effect. An `Answered` has the type id of an
 * Effect, but is not one.
 */
const settled = (step: () => unknown): Effect.Effect<unknown, unknown, unknown> =>
  Effect.suspend(() => {
    const result = step()
    return Effect.isEffect(result) && !(result instanceof Answered) ? result : Effect.succeed(result)
  })

const refOf = <M>(path: string, hear: (message: M) => void): ActorRef<M> => {
  const ref = {
    [TypeId]: () => {},
    address: { node: NodeId.make("isolated"), path, incarnation: 1 },
    tell: (message: M) => {
      hear(message)
      return "enqueued"
    },
    toJSON: () => `isolated${path}#1`,
    offer: (message: M) => void hear(message),
    get system(): never {
      throw new Error(`${path} cannot be asked without an actor system`)
    }
  }
  return ref
}

const selfOf = (name: string, deeds: Array<Deed>): Self<never> => {
  const add = (deed: Deed): void => void deeds.push(deed)
  const path = `/${name}`
  const self: Self<Tagged> = {
    ref: refOf(path, (message) => add({ _tag: "Told", to: path, message })),
    stop: () => add({ _tag: "Stopped" }),
    stash: (message) => Effect.sync(() => add({ _tag: "Stashed", message })),
    unsafeStash: (message) => {
      add({ _tag: "Stashed", message })
      return true
    },
    unstashAll: () => add({ _tag: "Unstashed" }),
    reply: (request, exit) => add({ _tag: "Replied", request, exit }),
    forward: (to, message) => void unsafeTell(to, message),
    spawn: (behavior, options) =>
      Effect.sync(() => {
        const child = options?.name ?? behavior.name
        add({ _tag: "Spawned", name: child })
        const to = `${path}/${child}`
        // only messages are told
        return refOf<unknown>(to, (message) => add({ _tag: "Told", to, message: message as Tagged }))
      }),
    pipe: () => Effect.sync(() => add({ _tag: "Piped" })),
    watch: (ref) => add({ _tag: "Watched", path: ref.address.path }),
    unwatch: (ref) => add({ _tag: "Unwatched", path: ref.address.path }),
    timers: {
      once: (key, delay, message) => add({ _tag: "Armed", key, delay, message }),
      every: (key, delay, message) => add({ _tag: "Armed", key, delay, message }),
      cancel: (key) => add({ _tag: "Cancelled", key })
    }
  }
  return self as unknown as Self<never> // the message type of the behaviour is not known here
}
