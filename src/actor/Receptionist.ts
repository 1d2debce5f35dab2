/**
 * A registry of actors. An actor registers under a key, and other actors find all actors of a key, on all nodes.
 *
 * Guarantees: an actor leaves the registry before its watchers are notified of its termination. Each node owns the
 * registrations of its own actors, so the registry needs neither consensus nor locks. This node lists the actors of
 * another node as soon as it can reach it, and removes them when that node is lost. Between these times the list can be
 * outdated. After a partition, all connected nodes converge to the same list.
 *
 * Non-goal: at most one actor per key. Use `DistributedLock` or `LeaderElection` for that.
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { ActorSystem } from "./ActorSystem.js"
import type { ActorRef, Behavior, Key } from "./internal/types.js"

/** @since 0.1.0 */
export type { Key } from "./internal/types.js"

/**
 * Returns a key for actors with this behaviour, or with another one that handles the same messages. A key with the same
 * `id` is the same key on all nodes.
 *
 * @example
 * ```ts
 * import { Actor, ActorSystem, Receptionist } from "synod"
 * import { Effect, Schema } from "effect"
 *
 * class Resize extends Actor.Message("Resize", { file: Schema.String }) {}
 * const Resizer = Actor.make("Resizer", { messages: [Resize], initial: () => 0 }).on({ Resize: (done) => done + 1 })
 * const resizers = Receptionist.key("resizers", Resizer)
 *
 * export const program = Effect.gen(function*() {
 *   yield* Receptionist.register(resizers, yield* ActorSystem.spawn(Resizer))
 *   return yield* Receptionist.find(resizers)
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const key = <M, E, R>(id: string, { messages }: Behavior<M, E, R>): Key<M> => ({ id, messages })

/** @since 0.1.0 */
export type { ReceptionistService } from "./internal/types.js"

/**
 * Registers an actor of this node until the Scope closes or the actor terminates. In `initial` the Scope closes when
 * the actor stops or restarts, so the actor is not listed during a restart. An actor that is registered several times
 * is listed once, until its last registration ends. A ref to an actor of another node is a defect.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorSystem, Receptionist } from "synod"
 *
 * class Resize extends Actor.Message("Resize", { file: Schema.String }) {}
 * const Resizer = Actor.make("Resizer", { messages: [Resize], initial: () => 0 }).on({ Resize: (done) => done + 1 })
 *
 * const program = Effect.scoped(Effect.gen(function*() {
 *   const resizer = yield* ActorSystem.spawn(Resizer)
 *   yield* Receptionist.register(Receptionist.key("resizers", Resizer), resizer)
 *   yield* Effect.sleep("1 hour") // other nodes find the actor until this Scope closes
 * }))
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const register = <M>(
  key: Key<M>,
  ref: ActorRef<M>
): Effect.Effect<void, never, ActorSystem | Scope.Scope> =>
  Effect.flatMap(ActorSystem, ({ receptionist }) => receptionist.register(key, ref))

/**
 * Returns the actors that are registered under a key. The actors of this node come first, in the order of registration,
 * and then those of other nodes.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, Receptionist } from "synod"
 *
 * class Ping extends Actor.Message("Ping") {}
 * const Host = Actor.make("Host", { messages: [Ping], initial: () => 0 }).on({ Ping: (pings) => pings + 1 })
 *
 * const pingAll = Effect.flatMap(
 *   Receptionist.find(Receptionist.key("hosts", Host)),
 *   Effect.forEach(ActorRef.tell(new Ping()), { discard: true })
 * )
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const find = <M>(key: Key<M>): Effect.Effect<ReadonlyArray<ActorRef<M>>, never, ActorSystem> =>
  Effect.flatMap(ActorSystem, ({ receptionist }) => receptionist.find(key))

/**
 * Returns a stream of the registered actors: the current list, and a new list after each change. A slow subscriber can
 * miss intermediate lists, but always receives the last one.
 *
 * @example
 * ```ts
 * import { Effect, Schema, Stream } from "effect"
 * import { Actor, Receptionist } from "synod"
 *
 * class Resize extends Actor.Message("Resize", { file: Schema.String }) {}
 * const Resizer = Actor.make("Resizer", { messages: [Resize], initial: () => 0 }).on({ Resize: (done) => done + 1 })
 *
 * const log = Receptionist.changes(Receptionist.key("resizers", Resizer)).pipe(
 *   Stream.runForEach((refs) => Effect.log(`${refs.length} resizers in the cluster`))
 * )
 * ```
 *
 * @since 0.1.0
 * @category running
 */
export const changes = <M>(key: Key<M>): Stream.Stream<ReadonlyArray<ActorRef<M>>, never, ActorSystem> =>
  Stream.unwrap(Effect.map(ActorSystem, ({ receptionist }) => receptionist.changes(key)))
