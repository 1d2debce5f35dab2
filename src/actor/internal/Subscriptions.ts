/**
 * The subscriptions that a node has made. Each has a Scope of its own inside of the subscriber's, so that one that ends
 * early leaves no finalizer behind.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import type { Cell } from "./Cell.js"
import * as Relays from "./Relays.js"
import { textOf } from "./remote/addressCodec.js"
import type { SystemImpl } from "./SystemImpl.js"
import type { ActorRef } from "./types.js"

/** The Scopes of the subscriptions, by topic and actor. */
const scopesBySystem = new WeakMap<SystemImpl, Map<string, Set<Scope.Closeable>>>()

const keyOf = (topic: string, ref: ActorRef<never>): string => `${topic.length} ${topic}${textOf(ref.address)}`

export const subscribe = (
  system: SystemImpl,
  topic: Relays.Topic,
  ref: ActorRef<never>
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.uninterruptible(Effect.flatMap(Scope.Scope, (outer) => {
    const key = keyOf(topic.id, ref)
    const all = scopesBySystem.getOrInsertComputed(system, () => new Map())
    const scope = Scope.forkUnsafe(outer)
    const scopes = all.getOrInsertComputed(key, () => new Set()).add(scope)
    const forget = Effect.sync(() => {
      scopes.delete(scope)
      if (scopes.size === 0) all.delete(key)
    })
    return Effect.andThen(Scope.addFinalizer(scope, forget), Scope.provide(Relays.subscribe(system, topic, ref), scope))
  }))

export const unsubscribe = (system: SystemImpl, topic: string, ref: ActorRef<never>): Effect.Effect<void> =>
  Effect.uninterruptible(Effect.suspend(() => {
    Relays.remove(system, topic, ref) // the finalizers may wait for a later turn
    const scopes = [...scopesBySystem.get(system)?.get(keyOf(topic, ref)) ?? []]
    const closed = Effect.forEach(scopes, (scope) => Scope.close(scope, Exit.void), { discard: true })
    const ofProxy = (ref as Cell).extras?.unsubscribe // the cell is the ref (see ActorRef.ts)
    return ofProxy === undefined ? closed : Effect.andThen(closed, ofProxy(topic))
  }))
