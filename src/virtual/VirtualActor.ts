/**
 * Virtual actors: actors in memory that are found by id, from any node. One starts at its first message, and stops when it
 * is idle. A singleton is one that always runs. List their types in `ActorNode.layer`.
 *
 * - No message touches a store.
 * - An id has one activation at a time. A host that is cut off ends its activations before others begin. A frozen process
 *   can overlap with its successor, so its writes to Synod's services are fenced.
 * - Messages are handled at most once, and in order for each sender, also across a move.
 * - Sleep, a join and a clean stop lose no message. `stopping` ends before the next `initial` begins.
 *
 * @since 0.10.0
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Reason } from "../actor/DeathWatch.js"
import type { AnyHandlers, Needs } from "../actor/declare/internal/generators.js"
import type { HookNeeds, Initial, InitialState, Stopping } from "../actor/declare/internal/hooks.js"
import { runnableInitial } from "../actor/internal/generators.js"
import type { ActorRef, AnyClass, Self as PlainSelf, Tagged } from "../actor/internal/types.js"
import { declare, type Options, type SingletonOptions } from "./internal/declare.js"
import { start } from "./internal/start.js"
import { type Behavior, type Declared, type Type, VirtualActors } from "./internal/types.js"

/** @since 0.10.0 */
export type { Options, SingletonOptions } from "./internal/declare.js"
/** @since 0.10.0 */
export { type Behavior, type Type, VirtualActors } from "./internal/types.js"

/**
 * The `self` of a virtual actor. Its `ref` stays valid when the actor sleeps or moves, and `stop` lets it sleep at once.
 *
 * @since 0.10.0
 * @category models
 */
export interface Self<M> extends PlainSelf<M> {
  /** It is empty for a singleton. */
  readonly id: string
}

/**
 * The messages of a type, and the functions that begin and end each activation.
 *
 * @since 0.10.0
 * @category models
 */
export interface Parts<Classes extends ReadonlyArray<AnyClass>, Private extends ReadonlyArray<AnyClass>, I, Stop> {
  readonly messages: Classes
  /** Further messages that only `self` accepts, such as those of timers. */
  readonly private?: Private
  /** Returns the first state, or an Effect of it. If it fails, the waiting messages become dead letters. */
  readonly initial: (self: Self<InstanceType<Classes[number] | Private[number]>>) => Initial<I>
  /** Gets the last state when the actor sleeps, moves or has crashed, and when its node stops. */
  readonly stopping?: (state: InitialState<I>, reason: Reason, self: { readonly id: string }) => Stop
}

/**
 * A type without handlers. Two types that send to each other need this step, so that TypeScript can infer both.
 *
 * @since 0.10.0
 * @category models
 */
export interface Declaration<M, All extends Tagged, S, R, Mark> extends Type<M> {
  readonly on: <const H extends AnyHandlers<S, All>>(
    handlers: H | ((self: Self<All>) => H)
  ) => Behavior<M, Exclude<R | Needs<H>, Scope.Scope>> & Mark
}

/**
 * Marks the type of a singleton.
 *
 * @since 0.10.0
 * @category models
 */
export interface Singleton {
  readonly isSingleton: true
}

/**
 * Marks a type whose actors have ids.
 *
 * @since 0.10.0
 * @category models
 */
export interface ById {
  readonly isSingleton: false
}

/**
 * The signature of `make` and `singleton`.
 *
 * @since 0.10.0
 * @category models
 */
export interface Make<Own, Mark> {
  <
    const Classes extends ReadonlyArray<AnyClass>,
    I,
    Stop extends Stopping = never,
    const Private extends ReadonlyArray<AnyClass> = []
  >(
    name: string,
    options: Parts<Classes, Private, I, Stop> & Own
  ):
    Mark &
    Declaration<
      InstanceType<Classes[number]>,
      InstanceType<Classes[number] | Private[number]>,
      InitialState<I>,
      HookNeeds<I> | HookNeeds<Stop>,
      Mark
    >
}

const maker = (isSingleton: boolean) => (name: string, options: Parameters<typeof declare>[2]) => {
  const virtual = { ...declare(name, isSingleton, options), initial: runnableInitial(name, options.initial) }
  // the type carries `start`, so that a node without virtual actors does not load their code
  const type = { name, isSingleton, virtual, start }
  return {
    ...type,
    on: (handlers: Declared["handlers"]) => ({ ...type, virtual: { ...virtual, handlers }, hasHandlers: true })
  }
}

/**
 * Declares a type of virtual actors. Call `.on(handlers)` on the result, with the handlers of a plain actor. Throws a
 * `RangeError` for an unknown or invalid option.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorNode, ActorRef, VirtualActor } from "synod"
 *
 * class Visit extends Actor.Request("Visit", { success: Schema.Int }) {}
 *
 * const Page = VirtualActor.make("Page", { messages: [Visit], initial: () => 0 }).on({
 *   Visit: (visits) => Actor.reply(visits + 1, visits + 1)
 * })
 *
 * export const program = VirtualActor.ref(Page, "/pricing").pipe(
 *   Effect.flatMap(ActorRef.ask(new Visit())),
 *   Effect.provide(ActorNode.layer([Page]))
 * )
 * ```
 *
 * @since 0.10.0
 * @category constructors
 */
export const make = maker(false) as unknown as Make<Options, ById> // the parameters of the type exist in the type only

/**
 * Declares an actor of which the cluster always runs one. It starts without a message, never sleeps, and moves to another host
 * when its own is lost. If it ends or its `initial` fails, it starts again at its next message or after a second.
 *
 * @since 0.10.0
 * @category constructors
 */
export const singleton = maker(true) as unknown as Make<SingletonOptions, Singleton> // as for `make`

/**
 * Returns the ref of an id, or of a singleton. It starts nothing. The ref is valid forever and at each node, so it can be sent
 * in messages. Dies if the node does not list the type.
 *
 * @since 0.10.0
 * @category refs
 */
export const ref: {
  <M>(type: Type<M> & Singleton): Effect.Effect<ActorRef<M>, never, VirtualActors>
  <M>(type: Type<M> & ById, id: string): Effect.Effect<ActorRef<M>, never, VirtualActors>
} = <M>({ name, virtual }: Type<M>, id?: string) =>
  // the type names the messages of its actors
  Effect.flatMap(
    VirtualActors,
    ({ refOf }) => refOf(name, virtual.isSingleton ? "" : id!) as Effect.Effect<ActorRef<M>>
  )
