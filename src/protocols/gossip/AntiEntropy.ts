/**
 * Anti-entropy: pairs of nodes compare how much they know, and send each other what is missing.
 *
 * Guarantee: each correct node learns everything that any correct node knows: the items of each sender once, and in its
 * order.
 * Model: asynchronous, crash-stop. Links may lose, repeat and reorder messages as long as some arrive, and partitions
 * heal.
 * Message flow: Counts to one other node in each `interval` -> the items that it lacks, with the counts of the
 * answering node if it lacks something itself -> the remaining items. The size follows the difference. Without a
 * difference it is one number for each sender. After O(log N) intervals all nodes are likely to know an item.
 * Cost: a request or a message takes time for its items and for each sender, and none for the items that are known.
 * Non-goals: order between senders; deleting items. Every node keeps all items for nodes that may still lack them.
 * Source: Demers and others, "Epidemic algorithms for replicated database maintenance", PODC 1987; van Renesse and
 * others, "Efficient reconciliation and flow control for anti-entropy protocols", LADIS 2008.
 *
 * @since 0.1.0
 */
import { Log } from "../../core/Log.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Millis, NodeContext, Protocol, Types } from "../../core/Protocol.js"
import type { Event } from "../broadcast/Broadcast.js"

/**
 * The items of each sender, from the first. The versions of a `Log` share their entries. Its terms are not used.
 *
 * @since 0.1.0
 * @category models
 */
export type Items<A> = ReadonlyMap<NodeId, Log<{ readonly term: 0; readonly item: A }>>

/**
 * `counts` is present if the node wants more: the number of items that it has of each sender. `items` has the items of
 * some senders, from number `from` on.
 *
 * @since 0.1.0
 * @category models
 */
export interface Message<A> {
  readonly counts?: ReadonlyMap<NodeId, number> | undefined
  readonly items: ReadonlyArray<{ readonly of: NodeId; readonly from: number; readonly items: ReadonlyArray<A> }>
}

/**
 * @since 0.1.0
 * @category models
 */
export interface State<A> {
  readonly self: NodeContext
  readonly items: Items<A>
}

/**
 * A request is an item, and its reply is the number of the item. The events are those of a broadcast.
 *
 * @since 0.1.0
 * @category models
 */
export type Words<A = string> = Types<
  { state: State<A>; message: Message<A>; timer: "gossip"; request: A; reply: number; event: Event<A> }
>

/**
 * Creates the protocol. `interval` is in milliseconds, and defaults to 1,000.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = <A = string>(
  { interval = 1_000 }: { readonly interval?: Millis } = {}
): Protocol<Words<A>> => ({
  name: "anti-entropy",
  start: (self, _, out) => {
    out.setTimer("gossip", interval)
    return { self, items: new Map() }
  },
  onRequest: ({ items, self }, id, item, out) => {
    out.emit({ _tag: "Broadcast", payload: item })
    out.emit({ _tag: "Delivered", from: self.id, payload: item })
    out.reply(id, countOf(items, self.id))
    return { self, items: appended(items, self.id, [item]) }
  },
  onTimer: (state, _, out) => {
    const peers = state.self.nodes.filter((node) => node !== state.self.id)
    const peer = peers[out.choose(peers.length, "whom to ask")]
    if (peer !== undefined) out.send(peer, { counts: countsOf(state.items), items: [] })
    out.setTimer("gossip", interval)
    return state
  },
  onMessage: (state, peer, message, out) => {
    let { items } = state
    for (const { from, items: more, of } of message.items) {
      const known = countOf(items, of)
      const updates = from <= known ? more.slice(known - from) : []
      if (updates.length === 0) continue
      for (const payload of updates) out.emit({ _tag: "Delivered", from: of, payload })
      items = appended(items, of, updates)
    }
    if (message.counts !== undefined) {
      const missing = beyond(items, message.counts)
      const lacks = [...message.counts].some(([node, count]) => count > countOf(items, node))
      if (lacks) out.send(peer, { counts: countsOf(items), items: missing })
      else if (missing.length > 0) out.send(peer, { items: missing })
    }
    return items === state.items ? state : { ...state, items }
  }
})

const appended = <A>(items: Items<A>, sender: NodeId, more: ReadonlyArray<A>): Items<A> => {
  let log = items.get(sender) ?? Log.empty()
  for (const item of more) log = log.append({ term: 0, item })
  return new Map(items).set(sender, log)
}

const countOf = <A>(items: Items<A>, sender: NodeId): number => items.get(sender)?.length ?? 0

const countsOf = <A>(items: Items<A>): ReadonlyMap<NodeId, number> =>
  new Map([...items].map(([node, of]) => [node, of.length]))

/** Returns the items that a node with these counts lacks. */
const beyond = <A>(items: Items<A>, counts: ReadonlyMap<NodeId, number>): Message<A>["items"] =>
  [...items].flatMap(([of, all]) => {
    const from = counts.get(of) ?? 0
    return from < all.length ? [{ of, from, items: all.slice(from + 1, all.length).map(({ item }) => item) }] : []
  })
