/**
 * The registered actors of each key. A node announces all its registrations, or all of one key, and each announcement
 * replaces the earlier one. So lost, late or repeated announcements leave no error behind after the last one has
 * arrived.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { NodeId } from "../../core/NodeId.js"
import type { Cell } from "./Cell.js"
import { textOf } from "./remote/addressCodec.js"
import { RemoteRef } from "./remote/RemoteRef.js"
import type { ActorRef, Key, ReceptionistService } from "./types.js"

type Ref = ActorRef<never>
type Refs = ReadonlyArray<Ref>

const nobody: Refs = []

/** The registrations of one key. */
class Listing {
  /** The actors of this node, each with its number of registrations. */
  readonly own = new Map<Ref, number>()
  readonly others = new Map<NodeId, Refs>()
  readonly listeners = new Set<() => void>()
  private merged: Refs | undefined = undefined

  get refs(): Refs {
    return this.merged ??= [
      ...this.own.keys(),
      ...[...this.others].toSorted(([a], [b]) => a < b ? -1 : 1).flatMap(([, refs]) => refs)
    ]
  }

  get isEmpty(): boolean {
    return this.own.size === 0 && this.others.size === 0 && this.listeners.size === 0
  }

  changed(): void {
    this.merged = undefined
    for (const listener of this.listeners) listener()
  }
}

export class Listings implements ReceptionistService {
  private readonly byKey = new Map<string, Listing>()
  /** The keys of each registered actor of this node. */
  private readonly keysOf = new Map<Ref, Set<string>>()

  /** Called with this node's actors of a key after each change. `Remote` sends them to other nodes. */
  announce: (key: string, refs: Refs) => void = () => {}

  register<M>(key: Key<M>, ref: ActorRef<M>): Effect.Effect<void, never, Scope.Scope> {
    if (ref instanceof RemoteRef && !ref.isOwn) {
      return Effect.die(new RangeError(`an actor can only be registered on its own node, got ${textOf(ref.address)}`))
    }
    return Effect.acquireRelease(
      Effect.sync(() => this.add(key.id, ref)),
      () => Effect.sync(() => this.remove(key.id, ref))
    )
  }

  find<M>(key: Key<M>): Effect.Effect<ReadonlyArray<ActorRef<M>>> {
    return Effect.sync(() => this.unsafeFind(key))
  }

  changes<M>(key: Key<M>): Stream.Stream<ReadonlyArray<ActorRef<M>>> {
    return Stream.asyncPush<ReadonlyArray<ActorRef<M>>>(
      (emit) =>
        Effect.acquireRelease(
          Effect.sync(() => {
            const listener = () => void emit.single(this.unsafeFind(key))
            this.open(key.id).listeners.add(listener)
            listener()
            return listener
          }),
          (listener) =>
            Effect.sync(() => {
              this.byKey.get(key.id)?.listeners.delete(listener)
              this.tidy(key.id)
            })
        ),
      { bufferSize: 1, strategy: "sliding" }
    )
  }

  unsafeFind<M>(key: Key<M>): ReadonlyArray<ActorRef<M>> {
    const refs = this.byKey.get(key.id)?.refs ?? nobody
    return refs as ReadonlyArray<ActorRef<M>> // `register` accepted only refs of this type for the key
  }

  /** Returns this node's registrations by key, as the first announcement to a new node. */
  owned(): ReadonlyMap<string, Refs> {
    const owned = new Map<string, Refs>()
    for (const [key, { own }] of this.byKey) if (own.size > 0) owned.set(key, [...own.keys()])
    return owned
  }

  /** Replaces the registrations of another node under a key. */
  replace(node: NodeId, key: string, refs: Refs): void {
    const { others } = this.open(key)
    if (refs.length === 0) others.delete(node)
    else others.set(node, refs)
    this.changed(key)
  }

  /** Removes the registrations of a lost node. */
  lose(node: NodeId): void {
    for (const [key, { others }] of this.byKey) if (others.delete(node)) this.changed(key)
  }

  /** Removes all registrations of a terminated actor. */
  forget(ref: Ref): void {
    const keys = this.keysOf.get(ref)
    if (keys === undefined) return
    this.keysOf.delete(ref)
    for (const key of keys) {
      this.byKey.get(key)?.own.delete(ref)
      this.changedHere(key)
    }
  }

  private add(key: string, ref: Ref): void {
    // a terminated actor is not registered; the ref is the cell (see ActorRef.ts)
    if (ref instanceof RemoteRef || (ref as unknown as Cell).terminated !== undefined) return
    const { own } = this.open(key)
    const times = own.get(ref) ?? 0
    own.set(ref, times + 1)
    if (times > 0) return
    const keys = this.keysOf.get(ref)
    if (keys === undefined) this.keysOf.set(ref, new Set([key]))
    else keys.add(key)
    this.changedHere(key)
  }

  private remove(key: string, ref: Ref): void {
    const own = this.byKey.get(key)?.own
    const times = own?.get(ref)
    if (own === undefined || times === undefined) return // the actor has terminated
    if (times > 1) return void own.set(ref, times - 1)
    own.delete(ref)
    const keys = this.keysOf.get(ref)
    keys?.delete(key)
    if (keys?.size === 0) this.keysOf.delete(ref)
    this.changedHere(key)
  }

  private changedHere(key: string): void {
    this.announce(key, [...this.byKey.get(key)?.own.keys() ?? []])
    this.changed(key)
  }

  private changed(key: string): void {
    this.byKey.get(key)?.changed()
    this.tidy(key)
  }

  private open(key: string): Listing {
    const known = this.byKey.get(key)
    if (known !== undefined) return known
    const listing = new Listing()
    this.byKey.set(key, listing)
    return listing
  }

  /** Removes a key without registrations and listeners. */
  private tidy(key: string): void {
    if (this.byKey.get(key)?.isEmpty === true) this.byKey.delete(key)
  }
}
