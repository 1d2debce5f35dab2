/**
 * What a node tells the other members about itself: its machines, its folder, and the lists of members that it uses.
 *
 * It travels in the declaration of the histories, as JSON in the name of one entry.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../../core/NodeId.js"
import type { NetworkService } from "../../../../../network/Network.js"
import type { History } from "../../../../../node/internal/identity/rules.js"
import { type Entries, share } from "../history/declarations.js"

/** Pairs of a name and a sorted list of members. */
const Lists = Schema.Array(Schema.Tuple([Schema.String, Schema.Array(Schema.String)]))

/** Pairs of a machine and its generation, which `cluster/internal/pastData` explains. */
export const Generations = Schema.Array(Schema.Tuple([Schema.String, Schema.Int]))

/** That a node has met a peer with another history of a machine. `cluster/internal/rivalry` has the rules. */
export const Meeting = Schema.Struct({
  machine: Schema.String,
  node: Schema.String,
  /** The history of the side that keeps this record. */
  own: Schema.Array(Schema.Number),
  /** The history of that peer. */
  history: Schema.Array(Schema.Number),
  /** Odd while the peer has that history, and even after it was seen without it. */
  generation: Schema.Int,
  /** The last round in which an operator has kept this side, or 0. */
  kept: Schema.Int,
  /** The same for the other side, as far as this one has heard. */
  keptThere: Schema.Int,
  /** True if the peer did not look for rivals when it was last seen. Such a node does not stop because of one. */
  neverStops: Schema.optional(Schema.Boolean)
})

export type Meeting = typeof Meeting.Type

/** A replica that runs, as it sees its cluster. */
const Standing = Schema.Struct({
  machine: Schema.String,
  members: Schema.Array(Schema.String),
  hasLeader: Schema.Boolean
})

export type Standing = typeof Standing.Type

const Rivals = Schema.Struct({
  /** The other nodes in its settings. */
  peers: Schema.Array(Schema.String),
  standings: Schema.Array(Standing),
  meetings: Schema.Array(Meeting)
})

export type Rivals = typeof Rivals.Type

const NodeDeclaration = Schema.Struct({
  /** The replicated machines that the node runs. One has begun when the node has taken part in its cluster. */
  machines: Schema.Array(Schema.Struct({ name: Schema.String, hasBegun: Schema.Boolean })),
  /** Those of them that are still reading their journals. Absent until the node has listed its machines. */
  starting: Schema.optional(Schema.Array(Schema.String)),
  /** Some of the journals in its folder that no service has open. */
  idleJournals: Schema.Array(Schema.String),
  /** Why the node cannot list its folder. It then does not know its idle journals. */
  folderError: Schema.NullOr(Schema.String),
  /** For each machine, the members with which it begins or has begun. */
  firstMembers: Lists,
  /** For each running service whose nodes must agree on the members, the list of this node. */
  serviceMembers: Lists,
  /** The machines of the node that know a leader now. */
  serving: Schema.Array(Schema.String),
  /** The machines that have had data in this cluster, as far as the node has heard. */
  generations: Generations,
  /** Absent at a node that does not look for rivals, such as one on a bare `Consensus`. */
  rivals: Schema.optional(Rivals)
})

export type NodeDeclaration = typeof NodeDeclaration.Type

export type Heard =
  | { readonly _tag: "Declared"; readonly declaration: NodeDeclaration }
  /** Nothing has arrived from the node. */
  | { readonly _tag: "Unheard" }
  /** The node declares only histories, as one on a bare `Consensus` does. */
  | { readonly _tag: "Undeclared" }
  | { readonly _tag: "Unreadable" }

export interface NodeDeclarations {
  /** Changes some fields of this node's declaration. */
  readonly update: (change: (own: NodeDeclaration) => Partial<NodeDeclaration>) => void
  /** The last that was heard of a node. It can be outdated unless the node is connected. */
  readonly of: (node: NodeId) => Heard
  /** Whether that node has declared a history for the machine, which a blank replica does not. */
  readonly hasHistory: (node: NodeId, machine: string) => boolean
  /** The history that a node, or this one, has declared for the machine. */
  readonly historyOf: (node: NodeId, machine: string) => History | undefined
  /** Whether the declarations of that node arrive here now. */
  readonly isHeard: (node: NodeId) => boolean
  /** True only if both directions work, because a declaration arrives over the connection that its sender dials. */
  readonly isConnected: (node: NodeId) => boolean
}

const prefix = "synod/node/"

const decode = Schema.decodeUnknownOption(Schema.fromJsonString(NodeDeclaration))

const empty: NodeDeclaration = {
  machines: [],
  idleJournals: [],
  folderError: null,
  firstMembers: [],
  serviceMembers: [],
  serving: [],
  generations: []
}

const keyIn = (entries: Entries): string | undefined => [...entries.keys()].find((key) => key.startsWith(prefix))

const read = (key: string | undefined): Heard =>
  key === undefined ? { _tag: "Undeclared" } : Option.match(decode(key.slice(prefix.length)), {
    onNone: (): Heard => ({ _tag: "Unreadable" }),
    onSome: (declaration): Heard => ({ _tag: "Declared", declaration })
  })

const decoded = new WeakMap<Entries, Heard>()

export const declaredIn = (heard: Heard): NodeDeclaration | undefined =>
  heard._tag === "Declared" ? heard.declaration : undefined

/** Returns the lists with another one under this name, or without the name. */
export const withList = (
  lists: typeof Lists.Type,
  name: string,
  members: ReadonlyArray<string> | undefined
): typeof Lists.Type => {
  const others = lists.filter(([other]) => other !== name)
  return members === undefined ? others : [...others, [name, members.toSorted()]]
}

export const listIn = (lists: typeof Lists.Type = [], name: string): ReadonlyArray<string> | undefined =>
  lists.find(([other]) => other === name)?.[1]

export const areSame = (one: ReadonlyArray<string> | undefined, other: ReadonlyArray<string>): boolean =>
  one?.length === other.length && one.every((member) => other.includes(member))

/** All callers at one node share one declaration. */
export const make = (network: NetworkService, node: NodeId): Effect.Effect<NodeDeclarations, never, Scope.Scope> =>
  Effect.map(share(network, node), ({ channel, publish }) => ({
    update: (change) => {
      const before = keyIn(channel.own)
      const own = declaredIn(read(before)) ?? empty
      const after = prefix + JSON.stringify({ ...own, ...change(own) })
      if (after === before) return
      if (before !== undefined) channel.own.delete(before)
      channel.own.set(after, [])
      publish()
    },
    of: (other) => {
      const entries = channel.entriesOf(other)
      if (entries === undefined) return { _tag: "Unheard" }
      if (entries === "unreadable") return { _tag: "Unreadable" }
      const heard = decoded.get(entries) ?? read(keyIn(entries))
      decoded.set(entries, heard)
      return heard
    },
    hasHistory: (other, machine) => channel.of(other, machine) !== undefined,
    historyOf: (other, machine) => other === node ? channel.own.get(machine) : channel.of(other, machine),
    isHeard: (other) => channel.endpoint?.isReachedBy?.(other) ?? channel.endpoint?.reachable(other) === true,
    isConnected: (other) =>
      channel.endpoint?.reachable(other) === true && channel.endpoint.isReachedBy?.(other) !== false
  }))
