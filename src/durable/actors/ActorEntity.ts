/**
 * Actors as entities of Effect Cluster: the cluster finds the runner of an entity, starts it with its first request
 * and stops it when it is idle; an actor handles its requests.
 *
 * Each active entity is one actor. Its requests enter the mailbox in the order in which they arrive; the cluster
 * delivers those that arrive while the entity starts in any order. The supervision of the actor decides about crashes.
 *
 * | what happens | the sender of the request |
 * |---|---|
 * | the handler fails with the declared failure | receives it |
 * | the handler crashes, or ends in an interruption | receives the defect `ActorTerminated`. The request is not handled again, also if it is persisted |
 * | the supervision ends the actor | so do the senders of the requests in the mailbox and the stash. Persisted and acknowledged ones are handled by a new actor |
 * | the mailbox is full | receives `MailboxFull`; a persisted request waits in the storage |
 * | the sender is interrupted | a waiting request leaves the mailbox. A running handler completes, unless it uses `Actor.interruptible` |
 * | the entity is idle, or its shard moves | nothing. The actor empties its mailbox, and stops with its `stopping`; persisted requests without a reply are handled by the next one |
 * | a handler outlasts `entityTerminationTimeout` | keeps waiting if its request is persisted. The handler is interrupted, and the next actor handles the request |
 *
 * The state of an actor lasts as long as the actor. Use `layerDurable` if it must outlive that. `initial` and the
 * handlers can ask for `Entity.CurrentAddress`. If `initial` fails, it is tried again, and requests wait.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Entity } from "effect/cluster"
 * import { Rpc } from "effect/rpc"
 * import { Actor } from "synod"
 * import * as ActorEntity from "synod/durable/ActorEntity"
 *
 * const Counter = Entity.make("Counter", [Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int })])
 *
 * class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Int }) {}
 * const counter = Actor.make("Counter", { messages: [Add], initial: () => 0 }).on({
 *   Add: (total, { by }) => Actor.reply(total + by, total + by)
 * })
 *
 * export const CounterLive = ActorEntity.layer(Counter, counter) // needs Sharding and ActorSystem
 * ```
 *
 * @since 0.2.0
 */
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import type * as Envelope from "effect/cluster/Envelope"
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as Scope from "effect/Scope"
import type { AnyRequest, Asked, Behavior, Failure, Success, Tagged } from "../../actor/Actor.js"
import { ActorTerminated, AskTimeout, MailboxFull } from "../../actor/ActorError.js"
import { ActorSystem } from "../../actor/ActorSystem.js"
import * as Mailbox from "../../actor/Mailbox.js"
import * as Supervision from "../../actor/Supervision.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as EntityActor from "../../services/effect-cluster/internal/entityActor.js"
import { Occupy } from "../../services/effect-cluster/internal/occupancy.js"
import * as DurableActor from "./DurableActor.js"
import { DurableActors } from "./DurableActors.js"
import { targetOf } from "./internal/calls/calls.js"
import { execute } from "./internal/durableEntity.js"
import { keyOfRequest } from "./internal/entityKeys.js"

/** The fields of a message. */
type Fields<M> = {
  readonly [K in keyof M as K extends string ? Exclude<K, keyof Asked<unknown, unknown>> : never]: M[K]
}

/** What the actor does with a payload. */
type Handles<M> = M extends Tagged ? (
    request: { readonly payload: [keyof Fields<M>] extends [never] ? unknown : Fields<M> }
  ) => M extends AnyRequest ? Effect.Effect<Success<M>, Failure<M>> : Effect.Effect<void>
  : never

type Served<M extends Tagged> = { readonly [Tag in M["_tag"]]: Handles<Extract<M, { readonly _tag: Tag }>> }

type Answers<M extends Tagged> = { readonly [Tag in M["_tag"]]: Success<Extract<M, { readonly _tag: Tag }>> }

/** An Effect counts as a Stream of one value, so the types of the handlers would let an actor answer with a stream. */
type Answered<Rpcs extends Rpc.Any> = { readonly [One in Rpcs as One["_tag"]]: Entity.Replier.Success<One> }

/** Refuses an actor that has no message for a request of the entity, or one with other types. */
type Serves<Rpcs extends Rpc.Any, M extends Tagged> = [Served<M>, Answers<M>] extends
  [Entity.HandlersFrom<Rpcs>, Answered<Rpcs>] ? unknown
  : { readonly "the actor needs a message with the name, payload, success and error of each request": never }

/**
 * The services that the Schemas of the requests need.
 *
 * @since 0.9.0
 * @category models
 */
export type Needs<Rpcs extends Rpc.Any> = Rpc.ServicesServer<Rpcs> | Rpc.Middleware<Rpcs>

/** A message class, which has its tag also as a static field. */
type MessageClass = (new(payload: unknown) => Tagged) & { readonly _tag: string }

/** These do not belong to the declared errors of a request. */
const isUndeclared = (error: unknown): boolean =>
  error instanceof ActorTerminated || error instanceof AskTimeout || error instanceof MailboxFull

/** Finds the message of each request. */
const messagesOf = (requests: Iterable<string>, classes: ReadonlyArray<unknown>): ReadonlyMap<string, MessageClass> =>
  new Map(Array.from(requests, (tag) => {
    const found = (classes as ReadonlyArray<MessageClass>).find(({ _tag }) => _tag === tag)
    if (found === undefined) throw new TypeError(`ActorEntity: the actor has no message ${JSON.stringify(tag)}`)
    return [tag, found]
  }))

/** Returns the tags of the persisted requests. */
const persistedOf = (requests: Iterable<Rpc.Any>): ReadonlySet<string> =>
  new Set([...requests].filter((rpc) => Context.get(rpc.annotations, Persisted)).map(({ _tag }) => _tag))

type Handler = (request: { readonly payload: unknown }) => Effect.Effect<unknown, unknown>

/** The handlers of one active entity. */
const handlersOf = (
  messages: ReadonlyMap<string, MessageClass>,
  persisted: ReadonlySet<string>,
  { deliver, send }: EntityActor.EntityActor
): Record<string, Handler> =>
  Object.fromEntries(Array.from(messages, ([tag, Message]): [string, Handler] => {
    const handle = persisted.has(tag) ? deliver : send
    return [tag, ({ payload }) => Effect.catchIf(handle(new Message(payload)), isUndeclared, Effect.die)]
  }))

/**
 * @since 0.2.0
 * @category models
 */
export interface Options {
  /** Defaults to `Supervision.restart()`: three restarts within 5 seconds. Each one begins with a new state. */
  readonly supervision?: Supervision.Supervision | undefined
  /** Maximum number of requests that one entity handles or that wait for it. Defaults to 1,024. */
  readonly mailboxCapacity?: number | undefined
  /** An entity without work stops after this time. Defaults to `entityMaxIdleTime` of the `ShardingConfig`. */
  readonly maxIdleTime?: Duration.Input | undefined
}

type Local = Scope.Scope | Entity.CurrentAddress | Entity.CurrentRunnerAddress

/**
 * Registers an entity whose requests an actor handles. For each request the actor needs a message with the same name,
 * payload, success and error; it may have further messages. A message that is no `Actor.Request` is answered when it is
 * in the mailbox, or, if it is persisted, when its handler has run. Requests that are answered by a stream are refused.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Entity } from "effect/cluster"
 * import { Rpc } from "effect/rpc"
 * import { Actor, Supervision } from "synod"
 * import * as ActorEntity from "synod/durable/ActorEntity"
 *
 * const Cart = Entity.make("Cart", [Rpc.make("Add", { payload: { item: Schema.String }, success: Schema.Int })])
 * class Add extends Actor.Request("Add", { payload: { item: Schema.String }, success: Schema.Int }) {}
 * const cart = Actor.make("Cart", { messages: [Add], initial: (): ReadonlyArray<string> => [] }).on({
 *   Add: (items, { item }) => Actor.reply(items.length + 1, [...items, item])
 * })
 *
 * // the cart of a customer stops after ten minutes without a request
 * ActorEntity.layer(Cart, cart, { maxIdleTime: "10 minutes", supervision: Supervision.resume })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = <Type extends string, Rpcs extends Rpc.Any, M extends Tagged, E, R>(
  entity: Entity.Entity<Type, Rpcs>,
  behavior: Behavior<M, E, R> & Serves<Rpcs, M>,
  options: Options = {}
): Layer.Layer<never, never, Sharding | ActorSystem | Exclude<R, Local> | Needs<Rpcs>> => {
  const { mailboxCapacity = 1_024, maxIdleTime, supervision = Supervision.restart() } = options
  const mailbox = Mailbox.bounded(mailboxCapacity)
  const messages = messagesOf(entity.protocol.requests.keys(), behavior.messages)
  const persisted = persistedOf(entity.protocol.requests.values())
  const build = (stops: Map<string, Microtask.Latch>) =>
    Effect.gen(function*() {
      // the cluster starts an idle entity again while it still stops, and `stopping` may save what `initial` loads
      const { entityId } = yield* Entity.CurrentAddress
      yield* stops.get(entityId)?.await ?? Effect.void
      const stopped = new Microtask.Latch()
      yield* Effect.addFinalizer(() => {
        if (stops.get(entityId) === stopped) stops.delete(entityId)
        return stopped.open
      })
      const system = yield* ActorSystem
      const context = yield* Effect.context<R>()
      const spawn = Effect.provide(system.spawn(behavior, { mailbox, supervision, drain: "dead-letter" }), context)
      const actor = yield* EntityActor.make(spawn)
      stops.set(entityId, stopped)
      const handlers = { ...handlersOf(messages, persisted, actor), [Occupy._tag]: actor.stayActive }
      return handlers as unknown as Entity.HandlersFrom<Rpcs> // `Serves` has compared the types
    })
  // no sender knows the further request
  const served = Entity.fromRpcGroup(entity.type, entity.protocol.add(Occupy)) as unknown as typeof entity
  return Layer.effectDiscard(
    Effect.flatMap(Sharding, (sharding) =>
      sharding.registerEntity(served, build(new Map()), {
        mailboxCapacity,
        maxIdleTime,
        // the mailbox of the actor keeps the order
        concurrency: "unbounded",
        // the supervision of the actor decides about crashes
        disableFatalDefects: true
      }))
  )
}

/**
 * Registers an entity whose requests a durable actor with the same id handles. The state and the answer of a request are
 * one fenced commit. A request takes effect once, also if the cluster delivers it again or a former runner was paused.
 * That holds for the `keyLifetime` of `DurableActors.layer`, whose list must have the type. The primary key of a persisted
 * request is remembered like any idempotency key that you choose.
 *
 * The cluster places the entity, which passes its requests to the actor one at a time. The actor runs at the host that
 * owns its partition. While the store or that host cannot be reached, the request waits. If the handler crashes, the
 * sender of a request receives the defect `StepFailed`, and an `Actor.Message` becomes a dead letter.
 *
 * @example
 * ```ts
 * import { Layer, Schema } from "effect"
 * import { Entity } from "effect/cluster"
 * import { Rpc } from "effect/rpc"
 * import { Actor, DurableActor, DurableActors } from "synod"
 * import * as ActorEntity from "synod/durable/ActorEntity"
 *
 * const add = { payload: { by: Schema.Int }, success: Schema.Int }
 * const Counter = Entity.make("Counter", [Rpc.make("Add", add)])
 * class Add extends Actor.Request("Add", add) {}
 * const counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
 *   Add: (total, { by }) => Actor.reply(total + by, total + by)
 * })
 *
 * // needs Sharding and ActorStore
 * Layer.provide(ActorEntity.layerDurable(Counter, counter), DurableActors.layer([counter]))
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layerDurable = <Type extends string, Rpcs extends Rpc.Any, M extends Tagged>(
  entity: Entity.Entity<Type, Rpcs>,
  type: DurableActor.Type<M> & Serves<Rpcs, M>,
  { mailboxCapacity = 1_024, maxIdleTime }: Pick<Options, "mailboxCapacity" | "maxIdleTime"> = {}
): Layer.Layer<never, never, Sharding | DurableActors | Needs<Rpcs>> => {
  const messages = messagesOf(entity.protocol.requests.keys(), type.declared.messages)
  const refOf = (id: string) => DurableActor.ref(type as unknown as DurableActor.Type<Tagged>, id)
  const persisted = persistedOf(entity.protocol.requests.values())
  const build = (startedAt: number) =>
    Effect.gen(function*() {
      const ref = yield* refOf((yield* Entity.CurrentAddress).entityId)
      const target = targetOf(yield* DurableActors, type, ref.id)
      const handlers = Object.fromEntries(Array.from(messages, ([tag, Message]) => [
        tag,
        (request: Envelope.Request<Rpc.Any>) =>
          Effect.flatMap(
            keyOfRequest(target, request, persisted.has(tag), startedAt),
            (key) => execute(ref, new Message(request.payload), key)
          )
      ]))
      return handlers as unknown as Entity.HandlersFrom<Rpcs> // `Serves` has compared the types
    })
  return Layer.effectDiscard(Effect.gen(function*() {
    yield* refOf("") // a type that the node lacks is refused now, and not at the first request
    // calls that wait at the same time have no order
    const options = { mailboxCapacity, maxIdleTime, concurrency: 1, disableFatalDefects: true }
    yield* (yield* Sharding).registerEntity(entity, build((yield* DurableActors).env.time.now()), options)
  }))
}
