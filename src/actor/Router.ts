/**
 * Routers: one ref that forwards messages to many actors, its routees. A router chooses the routee when the message is
 * sent and has no mailbox, so it never delays a message. Its ref can be stopped, watched, registered and sent like any
 * other ref.
 *
 * A router skips routees that have terminated or are being stopped, and prefers those whose node is reachable. If none
 * is left, a told message becomes a dead letter and an ask fails with `ActorTerminated`. A cycle of asks through a router ends by timeout, not with
 * `AskCycle`.
 *
 * @since 0.1.0
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { AnyRequest, Behavior, Streamed } from "./Actor.js"
import type { SpawnError } from "./ActorError.js"
import type { ActorRef } from "./ActorRef.js"
import * as ActorSystem from "./ActorSystem.js"
import { type Members, openRoute, type Strategy } from "./internal/Route.js"
import { spawnTree } from "./internal/spawnTree.js"
import { systemBehind, systemOf } from "./internal/SystemImpl.js"
import type { RouterSpec } from "./internal/types.js"
import type { Mailbox } from "./Mailbox.js"
import type { Key } from "./Receptionist.js"
import * as Supervision from "./Supervision.js"

/** @since 0.1.0 */
export type { Strategy } from "./internal/Route.js"

/** @since 0.10.0 */
export type { RouterSpec } from "./internal/types.js"

/**
 * The messages that a router accepts: all messages of its routees. A `broadcast` router accepts no requests, because an
 * ask has only one answer.
 *
 * @since 0.1.0
 * @category models
 */
export type Routed<M, S> = S extends "broadcast" ? Exclude<M, AnyRequest | Streamed<unknown, unknown>> : M

/**
 * @since 0.1.0
 * @category models
 */
export interface PoolOptions<S> {
  /** The number of routees, at least 1. */
  readonly size: number
  readonly strategy: S
  /** Defaults to `group` and a number. */
  readonly name?: string | undefined
  /** The mailbox of each routee. Defaults to 1,024 messages. Then the sender waits. */
  readonly mailbox?: Mailbox | undefined
  /** The maximum number of restarts of each routee within one period. Above it, the pool gives up. Defaults to 3. */
  readonly intensity?: number | undefined
  /** Defaults to 5 seconds. */
  readonly period?: Duration.Input | undefined
  /** The delays before restarts. By default there is no delay. */
  readonly backoff?: Supervision.Backoff | undefined
  /** Whether a stop lets each routee handle its mailbox first, as in `SpawnOptions`. By default it does. */
  readonly drain?: ActorSystem.SpawnOptions["drain"]
  /** How long a stop waits for the handlers of the routees. Defaults to 5 seconds. */
  readonly shutdown?: Duration.Input | undefined
}

/**
 * Starts `size` actors with the same behaviour in a one-for-one group, and returns a router for them. Stopping the
 * router stops them. Inside an actor, the pool is a child of that actor, and crashes it if it gives up. Throws a `RangeError` if `size` is not a positive integer.
 *
 * @example
 * ```ts
 * import { Actor, ActorRef, Router } from "synod"
 * import { Effect, Schema } from "effect"
 *
 * class Hash extends Actor.Request("Hash", { payload: { file: Schema.String }, success: Schema.String }) {}
 * const Hasher = Actor.make("Hasher", { messages: [Hash], initial: () => 0 }).on({
 *   Hash: (done, { file }) => Effect.succeed(Actor.reply(`hash of ${file}`, done + 1))
 * })
 *
 * export const program = Effect.gen(function*() {
 *   const hashers = yield* Router.pool(Hasher, { size: 4, strategy: "round-robin" })
 *   return yield* ActorRef.ask(hashers, new Hash({ file: "a" }))
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const pool = <M, E, R, const S extends Strategy<M>>(
  behavior: Behavior<M, E, R>,
  options: PoolOptions<S>
): Effect.Effect<ActorRef<Routed<M, S>>, E | SpawnError, R | ActorSystem.ActorSystem> =>
  spawn(poolOf(behavior, options), options.name)

/**
 * Declares a pool as the `behavior` of a child in a `Supervision.group`. It starts as `pool` does.
 *
 * @since 0.10.0
 * @category constructors
 */
export const poolOf = <M, E, R, const S extends Strategy<M>>(
  behavior: Behavior<M, E, R>,
  options: Omit<PoolOptions<S>, "name">
): RouterSpec<Routed<M, S>, E, R> => {
  const { backoff, drain, intensity, mailbox, period, shutdown, size, strategy } = options
  if (!Number.isSafeInteger(size) || size < 1) {
    throw new RangeError(`the size of a pool must be a positive integer, got ${size}`)
  }
  const children = Array.from(
    { length: size },
    (_, index) => ({ id: `${index + 1}`, behavior, mailbox, drain, shutdown })
  )
  return {
    routees: Supervision.group({ strategy: "one-for-one", children, intensity, period, backoff, shutdown }),
    open: (ref, routees) => open(ref, behavior.messages, strategy, routees)
  }
}

/**
 * Starts a router for all actors that are registered under a key, and returns its ref. It follows later changes of the
 * registry. Stopping the router does not stop the actors. Inside an actor, the router is a child of that actor.
 *
 * @example
 * ```ts
 * import { Effect, Schema } from "effect"
 * import { Actor, ActorRef, Receptionist, Router } from "synod"
 *
 * class Refresh extends Actor.Message("Refresh", { key: Schema.String }) {}
 * const Cache = Actor.make("Cache", { messages: [Refresh], initial: () => 0 }).on({ Refresh: (count) => count + 1 })
 *
 * const program = Effect.gen(function*() {
 *   const caches = yield* Router.group(Receptionist.key("caches", Cache), { strategy: "broadcast" })
 *   yield* ActorRef.tell(caches, new Refresh({ key: "prices" })) // to the registered caches of all nodes
 * })
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const group = <M, const S extends Strategy<M>>(
  key: Key<M>,
  options: { readonly strategy: S; readonly name?: string | undefined }
): Effect.Effect<ActorRef<Routed<M, S>>, SpawnError, ActorSystem.ActorSystem> =>
  spawn(groupOf(key, options), options.name)

/**
 * Declares a router for the actors under a key as the `behavior` of a child in a `Supervision.group`. It starts as `group`
 * does.
 *
 * @since 0.10.0
 * @category constructors
 */
export const groupOf = <M, const S extends Strategy<M>>(
  key: Key<M>,
  { strategy }: { readonly strategy: S }
): RouterSpec<Routed<M, S>, never, never> => ({
  routees: Supervision.group({ strategy: "one-for-one", children: [] }), // it gives the router its place in the tree
  open: (ref) => {
    const { receptionist } = systemOf(ref)
    const isOrdered = strategy !== "round-robin" && strategy !== "random"
    const routees = isOrdered ? () => receptionist.unsafeFind(key) : () => receptionist.members(key.id)
    return open(ref, key.messages, strategy, routees)
  }
})

const spawn = <M, E, R>(
  router: RouterSpec<M, E, R>,
  name: string | undefined
): Effect.Effect<ActorRef<M>, E | SpawnError, R | ActorSystem.ActorSystem> =>
  Effect.flatMap(
    ActorSystem.ActorSystem,
    (system) => spawnTree<ActorRef<M>, E | SpawnError, R>(systemBehind(system), router, name)
  )

const open = (
  own: ActorRef<never>,
  messages: Key<never>["messages"],
  strategy: Strategy<never>,
  routees: Members
): Effect.Effect<void> =>
  Effect.map(
    strategy === "random" ? Random.nextInt : Effect.succeed(0),
    (seed) => openRoute(own, messages, strategy, routees, seed)
  )
