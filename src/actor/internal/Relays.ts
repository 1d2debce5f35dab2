/**
 * The implementation of topics. A node with subscribers has one relay for the topic: a broadcast router for them. Only
 * the relays are registered with the receptionist, and a publisher tells the relay of each other node.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { behaviorOf } from "./behavior.js"
import type { Cell } from "./Cell.js"
import { stop } from "./Lifecycle.js"
import { RemoteRef } from "./remote/RemoteRef.js"
import { topicPrefix } from "./remote/topicPrefix.js"
import { offerToAll, openRoute, subscriberOf } from "./Route.js"
import type { SystemImpl } from "./SystemImpl.js"
import type { ActorRef, Definition, Tagged } from "./types.js"

export interface Topic {
  readonly id: string
  readonly messages: Definition["messages"]
}

const keyOf = (topic: string): string => topicPrefix + topic

class Relay {
  private readonly subscribers = new Map<Cell, { count: number; readonly watcher: () => void }>()
  private list: ReadonlyArray<Cell> | undefined = undefined

  constructor(readonly cell: Cell, private readonly onEmpty: () => void) {}

  readonly routees = (): ReadonlyArray<Cell> => this.list ??= [...this.subscribers.keys()]

  /** Returns the function that ends the subscription. */
  add(cell: Cell): () => void {
    const entry = this.subscribers.get(cell) ?? { count: 0, watcher: () => this.remove(cell) }
    if (entry.count++ === 0) {
      this.subscribers.set(cell, entry)
      this.list = undefined
      if (cell.terminated === undefined) (cell.watchers ??= new Set()).add(entry.watcher)
      else this.remove(cell)
    }
    return () => {
      if (--entry.count === 0 && this.subscribers.get(cell) === entry) this.remove(cell)
    }
  }

  remove(cell: Cell): void {
    const entry = this.subscribers.get(cell)
    if (entry === undefined) return
    cell.watchers?.delete(entry.watcher)
    this.subscribers.delete(cell)
    this.list = undefined
    if (this.subscribers.size === 0) this.onEmpty()
  }
}

const relaysBySystem = new WeakMap<SystemImpl, Map<string, Relay>>()

export const subscribe = (
  system: SystemImpl,
  { id, messages }: Topic,
  ref: ActorRef<never>
): Effect.Effect<void, never, Scope.Scope> => {
  const subscriber = subscriberOf(ref as Cell) // the cell is the ref (see ActorRef.ts)
  if (subscriber.extras?.enlist !== undefined) return subscriber.extras.enlist({ kind: "topic", id })
  const relays = relaysBySystem.get(system) ?? new Map<string, Relay>()
  relaysBySystem.set(system, relays)
  const open = (cell: Cell): Relay => {
    const relay: Relay = new Relay(cell, () => {
      relays.delete(id)
      stop(cell, 0)
    })
    openRoute(cell, messages, "broadcast", relay.routees, 0)
    relays.set(id, relay)
    system.receptionist.add(keyOf(id), cell)
    return relay
  }
  const add = Effect.flatMap(system.pace.inLoop, () => {
    const known = relays.get(id)
    if (known !== undefined) return Effect.succeed(known.add(subscriber))
    return Effect.match(system.spawn(undefined, behaviorOf("topic", {})), {
      onFailure: () => () => {}, // the system closes
      onSuccess: (spawned) => {
        const other = relays.get(id) // another subscriber may have been quicker
        if (other !== undefined) stop(spawned as Cell, 0)
        return (other ?? open(spawned as Cell)).add(subscriber)
      }
    })
  })
  return Effect.asVoid(Effect.acquireRelease(add, (remove) => Effect.map(system.pace.inLoop, remove)))
}

/** Ends the deliveries to an actor, although the Scopes of its subscriptions are open. */
export const remove = (system: SystemImpl, topic: string, ref: ActorRef<never>): void =>
  relaysBySystem.get(system)?.get(topic)?.remove(subscriberOf(ref as Cell)) // the cell is the ref

/** Returns an Effect if the publisher has to wait. Subscribers of this node do not depend on the relay. */
export const publish = (system: SystemImpl, topic: string, message: Tagged): Effect.Effect<void> | undefined => {
  const subscribers = relaysBySystem.get(system)?.get(topic)?.routees() ?? []
  const relays = system.receptionist.members(keyOf(topic)) as ReadonlyArray<Cell> // they have the same methods
  return offerToAll([...subscribers, ...relays.filter((relay) => relay instanceof RemoteRef)], message)
}
