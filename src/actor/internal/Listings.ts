/** The registered actors of each key, of this node and of others. `remote/Directory.ts` exchanges them. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { NodeId } from "../../core/NodeId.js"
import * as Streams from "../../fibers/Streams.js"
import type { Cell } from "./Cell.js"
import type { Pace } from "./Pace.js"
import { textOf } from "./remote/addressCodec.js"
import { RemoteRef } from "./remote/RemoteRef.js"
import { isVirtual } from "./remote/virtual.js"
import type { ActorRef, Key, ReceptionistService } from "./types.js"

type Ref = ActorRef<never>
type Refs = ReadonlyArray<Ref>

/** Hears that an actor enters or leaves the listing of a key. `source` is the other node that has announced it. */
export type Observer = (key: string, ref: Ref, isListed: boolean, source?: NodeId) => void

const nobody: Refs = []

/** A reader gets a longer list at most once in each turn. A copy for each change would take quadratic time. */
const shortList = 1_000

/** The registrations of one key. */
class Listing {
  /** The actors of this node, each with its number of registrations. */
  readonly own = new Map<Ref, number>()
  readonly others = new Map<NodeId, Set<Ref>>()
  readonly listeners = new Set<() => void>()
  /** All actors in no particular order. A change takes constant time, unlike one of `refs`. */
  readonly members: Array<Ref> = []
  private readonly positions = new Map<Ref, number>()
  private merged: Refs | undefined = undefined

  get refs(): Refs {
    return this.merged ??= [
      ...this.own.keys(),
      ...[...this.others].toSorted(([a], [b]) => a < b ? -1 : 1).flatMap(([, refs]) => [...refs])
    ]
  }

  get isEmpty(): boolean {
    return this.members.length === 0 && this.listeners.size === 0
  }

  /** Called after a change of `own` or `others`. */
  changed(ref: Ref, isListed: boolean): void {
    const { members, positions } = this
    if (isListed) positions.set(ref, members.push(ref) - 1)
    else {
      const [position, last] = [positions.get(ref)!, members.at(-1)!]
      members[position] = last
      positions.set(last, position).delete(ref)
      members.pop()
    }
    this.merged = undefined
    for (const listener of this.listeners) listener()
  }
}

export class Listings implements ReceptionistService {
  readonly observers = new Set<Observer>()
  private readonly byKey = new Map<string, Listing>()
  /** The keys of each registered actor of this node. */
  private readonly keysOf = new Map<Ref, Set<string>>()
  /** The keys with actors of each other node. */
  private readonly keysAt = new Map<NodeId, Set<string>>()

  constructor(private readonly pace: Pace) {}

  register<M>(key: Key<M>, ref: ActorRef<M>): Effect.Effect<void, never, Scope.Scope> {
    if (ref instanceof RemoteRef && !ref.isOwn) {
      return Effect.die(new RangeError(`an actor can only be registered on its own node, got ${textOf(ref.address)}`))
    }
    if (isVirtual(ref.address.path)) {
      return Effect.die(
        new RangeError(`${ref.address.path} cannot be registered: VirtualActor.ref finds it at any node`)
      )
    }
    const enlist = (ref as unknown as Cell).extras?.enlist // the cell is the ref (see ActorRef.ts)
    if (enlist !== undefined) return enlist({ kind: "key", id: key.id })
    return Effect.acquireRelease(
      Effect.map(this.pace.inLoop, () => this.add(key.id, ref)),
      () => Effect.map(this.pace.inLoop, () => this.remove(key.id, ref))
    )
  }

  find<M>(key: Key<M>): Effect.Effect<ReadonlyArray<ActorRef<M>>> {
    return Effect.sync(() => this.unsafeFind(key))
  }

  changes<M>(key: Key<M>): Stream.Stream<ReadonlyArray<ActorRef<M>>> {
    const signals = Streams.sliding<true>(1, (push) => {
      const listener = () => push(true)
      this.open(key.id).listeners.add(listener)
      listener()
      return () => {
        this.byKey.get(key.id)?.listeners.delete(listener)
        this.tidy(key.id)
      }
    })
    // the list is built when the subscriber takes it, not for each change
    const lists = Stream.mapEffect(
      Stream.map(signals, () => this.members(key.id).length),
      (length) => Effect.andThen(length > shortList ? this.pace.nextTurn : Effect.void, this.find(key))
    )
    return Stream.changesWith(lists, (a, b) => a === b)
  }

  unsafeFind<M>(key: Key<M>): ReadonlyArray<ActorRef<M>> {
    const refs = this.byKey.get(key.id)?.refs ?? nobody
    return refs as ReadonlyArray<ActorRef<M>> // `register` accepted only refs of this type for the key
  }

  /** Returns the actors of a key in no particular order. The array follows later changes. */
  members(key: string): Refs {
    return this.byKey.get(key)?.members ?? nobody
  }

  /** Tells an observer of all present registrations. */
  replay(observer: Observer): void {
    for (const [key, { others, own }] of this.byKey) {
      for (const ref of own.keys()) observer(key, ref, true)
      for (const [node, refs] of others) for (const ref of refs) observer(key, ref, true, node)
    }
  }

  /** Adds or removes one registration of another node. */
  set(node: NodeId, key: string, ref: Ref, isListed: boolean): void {
    const refs = this.byKey.get(key)?.others.get(node) ?? new Set<Ref>()
    if (refs.has(ref) === isListed) return
    const listing = this.open(key)
    const keys = this.keysAt.get(node) ?? new Set<string>()
    if (isListed) {
      listing.others.set(node, refs.add(ref))
      this.keysAt.set(node, keys.add(key))
    } else if (refs.delete(ref) && refs.size === 0) {
      listing.others.delete(node)
      if (keys.delete(key) && keys.size === 0) this.keysAt.delete(node)
    }
    listing.changed(ref, isListed)
    for (const observer of this.observers) observer(key, ref, isListed, node)
    this.tidy(key)
  }

  /** Removes the registrations of a lost node. */
  lose(node: NodeId): void {
    for (const key of this.keysAt.get(node) ?? []) {
      for (const ref of this.byKey.get(key)?.others.get(node) ?? []) this.set(node, key, ref, false)
    }
  }

  /** Removes all registrations of a terminated actor. */
  forget(ref: Ref): void {
    const keys = this.keysOf.get(ref)
    if (keys === undefined) return
    this.keysOf.delete(ref)
    for (const key of keys) {
      this.byKey.get(key)?.own.delete(ref)
      this.changedHere(key, ref, false)
    }
  }

  /** Registers an actor of this node until it terminates. */
  add(key: string, ref: Ref): void {
    // a terminated actor is not registered; the ref is the cell (see ActorRef.ts)
    if (ref instanceof RemoteRef || (ref as unknown as Cell).terminated !== undefined) return
    const { own } = this.open(key)
    const times = own.get(ref) ?? 0
    own.set(ref, times + 1)
    if (times > 0) return
    const keys = this.keysOf.get(ref)
    if (keys === undefined) this.keysOf.set(ref, new Set([key]))
    else keys.add(key)
    this.changedHere(key, ref, true)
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
    this.changedHere(key, ref, false)
  }

  private changedHere(key: string, ref: Ref, isListed: boolean): void {
    this.byKey.get(key)?.changed(ref, isListed)
    for (const observer of this.observers) observer(key, ref, isListed)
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
