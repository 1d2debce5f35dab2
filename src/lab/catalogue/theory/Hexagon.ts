/**
 * The hexagon of Fischer, Lynch and Merritt: for any protocol of 3 nodes without signatures, one Byzantine node can
 * violate agreement or validity.
 *
 * Two copies of each node form a ring, a b c a' b' c'. The first three propose 0, and the others 1. Each node
 * communicates with one a, one b and one c, so it cannot distinguish the ring from a system of 3 nodes with a Byzantine
 * one. Any two neighbours are two correct nodes, and the rest of the ring acts as the Byzantine third node. So b and c
 * must decide 0, a' and b' must decide 1, and c and a' must decide the same.
 *
 * Source: Easy impossibility proofs for distributed consensus problems (1986).
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Outbox, Protocol, Vocabulary } from "../../../core/Protocol.js"
import { floodSet } from "../../../protocols/flood-set/FloodSet.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import { synchronous } from "../../model/TimeModel.js"
import * as Transitions from "../../model/Transitions.js"
import { makeSystem } from "../internal/models.js"
import type { Told } from "../packs/Observer.js"
import * as Observer from "../packs/Observer.js"
import type { Outcome } from "./Witness.js"
import { decided } from "./Witness.js"

const names = ["a", "b", "c"].map((name) => NodeIds.make(name))

/** The hexagon. The node at position i is a copy of names[i mod 3]. `names` is the system of 3 nodes. */
const hexagon = ["a", "b", "c", "a'", "b'", "c'"].map((name) => NodeIds.make(name))

type Ring = ReadonlyArray<NodeId>

const originalOf = (ring: Ring, copy: NodeId): NodeId => names[ring.indexOf(copy) % 3]!

/** Returns the copy of a node that is next to another one in the ring. */
const besideOf = (ring: Ring, copy: NodeId, original: NodeId): NodeId => {
  const place = ring.indexOf(copy)
  const neighbours = [1, ring.length - 1].map((step) => ring[(place + step) % ring.length]!)
  return neighbours.find((other) => originalOf(ring, other) === original) ?? copy
}

type Deciding = Vocabulary & { readonly event: number }

/** Returns the protocol of a copy, which treats its neighbours in the ring as the two other nodes. */
const copied = <P extends Deciding>(ring: Ring, copy: NodeId, protocol: Protocol<P>): Protocol<P> => {
  const { onTimer } = protocol
  const sent = (out: Outbox<P>): Outbox<P> => ({
    ...wrapped(out),
    send: (to, message) => out.send(besideOf(ring, copy, to), message)
  })
  return {
    name: protocol.name,
    start: (_, durable, out) => protocol.start({ id: originalOf(ring, copy), nodes: names }, durable, sent(out)),
    onMessage: (state, from, message, out) => protocol.onMessage(state, originalOf(ring, from), message, sent(out)),
    ...(onTimer &&
      { onTimer: (state: P["state"], timer: P["timer"], out: Outbox<P>) => onTimer(state, timer, sent(out)) })
  }
}

/** Returns the members of an outbox as functions, because they may be methods of the driver. */
const wrapped = <P extends Deciding>(out: Outbox<P>): Outbox<P> => ({
  send: (to, message) => out.send(to, message),
  now: out.now,
  persist: (record) => out.persist(record),
  setTimer: (timer, min, max) => out.setTimer(timer, min, max),
  cancelTimer: (timer) => out.cancelTimer(timer),
  reply: (id, reply) => out.reply(id, reply),
  emit: (event) => out.emit(event),
  choose: (n, label) => out.choose(n, label)
})

/** Returns the decision of each node in the ring, or undefined if it makes none within 20 rounds. */
const decisions = <P extends Deciding>(
  ring: Ring,
  proposals: ReadonlyArray<number>,
  protocolOf: (proposal: number) => Protocol<P>
): ReadonlyArray<number | undefined> => {
  const model = makeSystem<P, Told<number>>({
    name: "ring",
    nodes: ring,
    protocol: (copy) => copied(ring, copy, protocolOf(proposals[ring.indexOf(copy)]!)),
    network: NetworkModel.unordered(),
    time: synchronous,
    history: Observer.told((value: number) => value),
    properties: []
  })
  let system = Transitions.initial(model)[0]!
  for (let round = 0; round < 20; round++) {
    const [event] = Transitions.enabled(model, system)
    if (event === undefined) break
    system = Transitions.apply(model, system, event)
  }
  return ring.map((copy) => Observer.by(system.history, copy)[0])
}

type Made = (proposal: number) => Protocol<Deciding>

/** Returns the violations in the hexagon, with the nodes that are involved. */
const brokenByLiar = (protocolOf: Made): ReadonlyArray<string> => {
  const [, b, c, a2, b2] = decisions(hexagon, [0, 0, 0, 1, 1, 1], protocolOf)
  return [
    ...(b === 0 && c === 0 ? [] : [`validity where a lies: b and c propose 0, and decide ${b} and ${c}`]),
    ...(a2 === 1 && b2 === 1 ? [] : [`validity where c lies: a and b propose 1, and decide ${a2} and ${b2}`]),
    ...(c === a2 ? [] : [`agreement where b lies: c decides ${c} and a decides ${a2}`])
  ]
}

/** Returns the violations among three correct nodes, for all proposals. */
const brokenAlone = (protocolOf: Made): ReadonlyArray<string> =>
  Array.from({ length: 8 }, (_, bits) => [bits & 1, bits >> 1 & 1, bits >> 2]).flatMap((proposals) => {
    const decided = decisions(names, proposals, protocolOf)
    const isValid = decided.every((value) => value !== undefined && proposals.includes(value))
    return isValid && new Set(decided).size === 1 ? [] : [`${proposals.join(" ")} becomes ${decided.join(" ")}`]
  })

/** All nodes communicate with each other, and decide the smallest value, or the most frequent one. */
const protocols: ReadonlyArray<readonly [name: string, of: Made]> = [
  // the ring needs to know only the decisions of a protocol
  ["FloodSet", (proposal) => floodSet(proposal, 2) as unknown as Protocol<Deciding>],
  ["majority", (proposal) => majority(proposal) as unknown as Protocol<Deciding>]
]

interface Poll extends Vocabulary {
  readonly state: { readonly round: number; readonly heard: ReadonlyArray<number> }
  readonly message: number
  readonly timer: "round"
  readonly event: number
}

const majority = (proposal: number): Protocol<Poll> => ({
  name: "majority",
  start: (_, __, out) => {
    out.setTimer("round", 1)
    return { round: 0, heard: [] }
  },
  onMessage: (state, _, value) => ({ ...state, heard: [...state.heard, value].toSorted() }),
  onTimer: (state, timer, out) => {
    if (state.round === 1) {
      out.emit(2 * state.heard.filter((value) => value === 1).length > state.heard.length ? 1 : 0)
      return { ...state, round: 2 }
    }
    // including itself
    for (const name of names) out.send(name, proposal)
    out.setTimer(timer, 1)
    return { ...state, round: 1 }
  }
})

/**
 * Runs each protocol in the hexagon, or with three correct nodes. The claim holds if nothing is violated.
 *
 * @since 0.1.0
 * @category running
 */
export const inRing = (isBetrayed: boolean): Outcome => {
  const broken = protocols.map(([name, of]) => ({ name, losses: isBetrayed ? brokenByLiar(of) : brokenAlone(of) }))
  const isUnbroken = ({ losses }: { readonly losses: ReadonlyArray<string> }): boolean => losses.length === 0
  return decided(
    isBetrayed ? broken.some(isUnbroken) : broken.every(isUnbroken),
    broken.map(({ losses, name }) => `${name} loses ${losses.join(", and ") || "nothing"}`).join("; ")
  )
}
