/**
 * The requirements of broadcasts, as a property pack: what a node sends to all, all receive.
 *
 * The claims about what must happen are for workloads that end: from some point on, nothing more is broadcast.
 *
 * Source: Hadzilacos and Toueg, "A modular approach to fault-tolerant broadcasts", 1994; Bracha, Information and
 * Computation 75(2), 1987, for Byzantine nodes.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * An action of a node. Messages of one sender are distinguished by their content.
 *
 * @since 0.1.0
 * @category models
 */
export type Deed<M> =
  | { readonly _tag: "Broadcast"; readonly message: M }
  | { readonly _tag: "Deliver"; readonly from: string; readonly message: M }

/**
 * What the pack observes of the messages, and which orders the protocol guarantees.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S, M> {
  /** The nodes that follow the protocol: all except Byzantine ones. */
  readonly nodes: ReadonlyArray<string>
  /** Whether the node is up. A node that is down forever need not deliver. */
  readonly isUp: (state: S, node: string) => boolean
  /** The actions of the node, in order. */
  readonly deeds: (state: S, node: string) => ReadonlyArray<Deed<M>>
  readonly orders?: ReadonlyArray<"fifo" | "causal" | "total"> | undefined
  /** Whether the protocol also guarantees agreement on what a node delivered before it crashed. */
  readonly isUniform?: boolean | undefined
  /**
   * Whether the protocol tolerates Byzantine senders outside `nodes`, which may send different messages to different
   * nodes. Each sender broadcasts once.
   */
  readonly bearsLiars?: boolean | undefined
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "broadcast",
  statements: {
    integrity: {
      kind: "safety",
      says: "a message that is delivered as one of a correct node was broadcast by that node"
    },
    "no duplication": { kind: "safety", says: "a node delivers a message at most once" },
    "fifo order": {
      kind: "safety",
      says: "messages of one sender are delivered in the order in which it sent them, without gaps"
    },
    "causal order": {
      kind: "safety",
      says: "a message is delivered only after everything that its sender had delivered before sending it"
    },
    "total order": {
      kind: "safety",
      says:
        "all nodes deliver in the same order: of any two nodes, the deliveries of one are a prefix of those of the other"
    },
    consistency: {
      kind: "safety",
      says: "no two nodes deliver different messages of the same sender, even if it is Byzantine"
    },
    validity: { kind: "liveness", says: "a node that stays up delivers its own messages" },
    agreement: {
      kind: "liveness",
      says: "if a node that stays up delivers a message, all nodes that stay up deliver it"
    },
    "uniform agreement": {
      kind: "liveness",
      says: "if any node delivers a message, even one that crashes afterwards, all nodes that stay up deliver it"
    },
    "delivery possible": { kind: "witness", says: "there is a run in which a node delivers a message of another one" }
  },
  theorems: []
} satisfies Pack

interface Delivery<M> {
  readonly from: string
  readonly message: M
}

/**
 * Returns the claims of the pack for an observation, including the orders and the consistency that the protocol
 * guarantees. With Byzantine nodes, agreement means totality.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S, M>(of: Observation<S, M>): Claims<S> => {
  const { deeds, isUp, nodes, orders = [] } = of
  const delivered = (state: S, node: string): ReadonlyArray<Delivery<M>> =>
    deeds(state, node).flatMap((deed) => deed._tag === "Deliver" ? [{ from: deed.from, message: deed.message }] : [])
  const broadcast = (state: S, node: string): ReadonlyArray<Delivery<M>> =>
    deeds(state, node).flatMap((deed) => deed._tag === "Broadcast" ? [{ from: node, message: deed.message }] : [])
  const keys = (deliveries: ReadonlyArray<Delivery<M>>): ReadonlyArray<string> =>
    deliveries.map(({ from, message }) => encode([from, message]))
  const up = (state: S): ReadonlyArray<string> => nodes.filter((node) => isUp(state, node))
  const always = (name: keyof typeof pack.statements, holds: (state: S) => boolean): Claims<S> => [
    { name, kind: "always", holds }
  ]
  return [
    ...always("integrity", (state) => {
      const sent = new Set(nodes.flatMap((node) => keys(broadcast(state, node))))
      return nodes.every((node) =>
        delivered(state, node).every((one) => !nodes.includes(one.from) || sent.has(keys([one])[0]!))
      )
    }),
    ...always("no duplication", (state) =>
      nodes.every((node) => {
        const got = keys(delivered(state, node))
        return new Set(got).size === got.length
      })),
    ...(orders.includes("fifo")
      ? always("fifo order", (state) =>
        nodes.every((node) =>
          nodes.every((from) =>
            isPrefix(
              keys(delivered(state, node).filter((one) => one.from === from)),
              keys(broadcast(state, from))
            )
          )
        ))
      : []),
    ...(orders.includes("causal")
      ? always("causal order", (state) => {
        const pasts = new Map(nodes.flatMap((node) => pastsOf(node, deeds(state, node))))
        return nodes.every((node) => {
          const got = new Set(keys(broadcast(state, node)))
          return keys(delivered(state, node)).every((key) => {
            got.add(key)
            return (pasts.get(key) ?? []).every((earlier) => got.has(earlier))
          })
        })
      })
      : []),
    ...(orders.includes("total")
      ? always("total order", (state) => {
        const logs = nodes.map((node) => keys(delivered(state, node)))
        return logs.every((one) => logs.every((other) => isPrefix(one, other) || isPrefix(other, one)))
      })
      : []),
    ...(of.bearsLiars === true
      ? always("consistency", (state) => {
        const bySender = new Map<string, string>()
        return nodes.flatMap((node) => delivered(state, node)).every(({ from, message }) => {
          const key = encode(message)
          const other = bySender.get(from) ?? key
          bySender.set(from, other)
          return other === key
        })
      })
      : []),
    {
      name: "validity",
      kind: "eventuallyAlways",
      holds: (state) => up(state).every((node) => isWithin(keys(broadcast(state, node)), keys(delivered(state, node))))
    },
    {
      name: "agreement",
      kind: "eventuallyAlways",
      holds: (state) => {
        const logs = up(state).map((node) => keys(delivered(state, node)))
        return logs.every((one) => logs.every((other) => isWithin(one, other)))
      }
    },
    ...(of.isUniform === true
      ? [{
        name: "uniform agreement",
        kind: "eventuallyAlways" as const,
        holds: (state: S) => {
          const all = nodes.flatMap((node) => keys(delivered(state, node)))
          return up(state).every((node) => isWithin(all, keys(delivered(state, node))))
        }
      }]
      : []),
    {
      name: "delivery possible",
      kind: "sometimes",
      holds: (state) => nodes.some((node) => delivered(state, node).some(({ from }) => from !== node))
    }
  ]
}

const isPrefix = (one: ReadonlyArray<string>, other: ReadonlyArray<string>): boolean =>
  one.every((key, i) => other[i] === key)

const isWithin = (one: ReadonlyArray<string>, other: ReadonlyArray<string>): boolean => {
  const all = new Set(other)
  return one.every((key) => all.has(key))
}

/** Returns each broadcast of a node, with everything that the node had broadcast and delivered before it. */
const pastsOf = <M>(
  node: string,
  deeds: ReadonlyArray<Deed<M>>
): ReadonlyArray<readonly [key: string, past: ReadonlyArray<string>]> => {
  const past: Array<string> = []
  return deeds.flatMap((deed) => {
    const key = encode([deed._tag === "Deliver" ? deed.from : node, deed.message])
    const before = [...past]
    past.push(key)
    return deed._tag === "Broadcast" ? [[key, before] as const] : []
  })
}
