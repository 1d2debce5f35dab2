/**
 * Topics: publish and subscribe, on one node or across nodes. A message crosses the network once for each node with
 * subscribers, however many they are.
 *
 * Guarantees: a subscriber receives the messages of one publisher in order, and at most once. A subscription takes
 * effect immediately on its own node, and on another node when that node has heard of it. A topic stores no messages.
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Tagged } from "./Actor.js"
import type { ActorRef } from "./ActorRef.js"
import { ActorSystem } from "./ActorSystem.js"
import * as Relays from "./internal/Relays.js"
import * as Subscriptions from "./internal/Subscriptions.js"
import { systemBehind } from "./internal/SystemImpl.js"

/**
 * A topic for messages `M`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Topic<in out M> {
  readonly id: string
  /** The message classes. A subscriber decodes messages from other nodes with its own classes. */
  readonly messages: ReadonlyArray<abstract new(...args: never) => Tagged>
  /** A phantom: it exists in the type only. */
  readonly _M?: (message: M) => M
}

/**
 * Returns a topic for messages of these classes. A topic with the same `id` is the same topic on all nodes.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, Topic } from "synod"
 *
 * class Said extends Actor.Message("Said", { text: Schema.String }) {}
 *
 * export const room = (name: string) => Topic.make(`rooms/${name}`, [Said])
 * ```
 *
 * @since 0.3.0
 * @category constructors
 */
export const make = <const Classes extends ReadonlyArray<abstract new(...args: never) => Tagged>>(
  id: string,
  messages: Classes
): Topic<InstanceType<Classes[number]>> => ({ id, messages })

/**
 * Subscribes an actor until the Scope closes, the actor terminates, or `unsubscribe` is called. An actor that is subscribed
 * several times receives each message once.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, Topic } from "synod"
 *
 * class Said extends Actor.Message("Said", { text: Schema.String }) {}
 * const lobby = Topic.make("lobby", [Said])
 *
 * export const Listener = Actor.make("Listener", {
 *   messages: [Said],
 *   initial: (self) => Effect.as(Topic.subscribe(lobby, self.ref), 0)
 * }).on({ Said: (heard) => heard + 1 })
 * ```
 *
 * @since 0.3.0
 * @category running
 */
export const subscribe = <M>(
  topic: Topic<M>,
  ref: ActorRef<NoInfer<M>>
): Effect.Effect<void, never, ActorSystem | Scope.Scope> =>
  Effect.flatMap(ActorSystem, (service) => Subscriptions.subscribe(systemBehind(service), topic, ref))

/**
 * Ends all subscriptions that this node has made for an actor to a topic, in whichever Scope. The actor still handles the
 * messages that were published before. Without a subscription it does nothing.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, Topic } from "synod"
 *
 * class Said extends Actor.Message("Said", { text: Schema.String }) {}
 * class Enter extends Actor.Message("Enter", { room: Schema.String }) {}
 *
 * export const Guest = Actor.make("Guest", { messages: [Said, Enter], initial: () => "lobby" }).on((self) => ({
 *   Said: (room) => room,
 *   *Enter(before, { room }) {
 *     yield* Topic.unsubscribe(Topic.make(before, [Said]), self.ref)
 *     yield* Topic.subscribe(Topic.make(room, [Said]), self.ref)
 *     return room
 *   }
 * }))
 * ```
 *
 * @since 0.10.0
 * @category running
 */
export const unsubscribe = <M>(topic: Topic<M>, ref: ActorRef<NoInfer<M>>): Effect.Effect<void, never, ActorSystem> =>
  Effect.flatMap(ActorSystem, (service) => Subscriptions.unsubscribe(systemBehind(service), topic.id, ref))

/**
 * Tells a message to all subscribers. Like `tell`, it waits while the mailbox of a subscriber is full and has the policy
 * `suspend`. It does not wait for a node that has stopped answering. Without subscribers it does nothing.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, Topic } from "synod"
 *
 * class Said extends Actor.Message("Said", { text: Schema.String }) {}
 *
 * export const greet = Topic.publish(Topic.make("lobby", [Said]), new Said({ text: "hello" }))
 * ```
 *
 * @since 0.3.0
 * @category running
 */
export const publish = <M extends Tagged>(
  topic: Topic<M>,
  message: NoInfer<M>
): Effect.Effect<void, never, ActorSystem> =>
  Effect.flatMap(ActorSystem, (service) => Relays.publish(systemBehind(service), topic.id, message) ?? Effect.void)
