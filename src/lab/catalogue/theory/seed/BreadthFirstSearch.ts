/**
 * A naive breadth-first search as a protocol, with a rule for each of its omissions. `asWritten` has none of the
 * rules, and `corrected` has all.
 *
 * Each vertex is a node. A vertex that has received something is active until its next round, in which it takes a
 * distance from what it has received, and sends one more to its neighbours.
 * Model: asynchronous. Messages may overtake each other. The naive search assumes that a message is delivered in the
 * call that sends it, which no network does.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../../../core/NodeId.js"
import * as NodeIds from "../../../../core/NodeId.js"
import type { Outbox, Protocol, Types } from "../../../../core/Protocol.js"
import * as NetworkModel from "../../../model/NetworkModel.js"
import type { System, SystemModel } from "../../../model/SystemModel.js"
import { noHistory } from "../../../model/SystemModel.js"
import { makeSystem } from "../../internal/models.js"

/**
 * The rules that the naive algorithm lacks.
 *
 * @since 0.2.0
 * @category models
 */
export interface Rules {
  /** The source sends the distance 1 to its neighbours. Without this rule, it sends 0. */
  readonly firstHop: boolean
  /** An unreachable vertex has no distance. Without this rule, it has 0. */
  readonly noDistance: boolean
  /** A vertex accepts a shorter distance that arrives later. Without this rule, it keeps the first one. */
  readonly improvement: boolean
  /** The search has ended when no vertex is active and no message is in flight. Otherwise only the vertices count. */
  readonly inFlight: boolean
}

/**
 * The rules of the naive algorithm.
 *
 * @since 0.2.0
 * @category constants
 */
export const asWritten: Rules = { firstHop: false, noDistance: false, improvement: false, inFlight: false }

/**
 * The rules of the corrected algorithm.
 *
 * @since 0.2.0
 * @category constants
 */
export const corrected: Rules = { firstHop: true, noDistance: true, improvement: true, inFlight: true }

/** `heard` has the distances that arrived since the last round, in order. */
interface State {
  readonly distance: number | undefined
  readonly heard: ReadonlyArray<number>
}

/**
 * The vocabulary of the protocol. A message is a distance.
 *
 * @since 0.2.0
 * @category models
 */
export type Words = Types<{ state: State; message: number; timer: "round" }>

const nodes = ["v0", "v1", "v2", "v3"].map(NodeIds.make)

/** v2 is one hop away, and two hops by way of v1. No edge leads to v3. */
const neighbours: ReadonlyArray<ReadonlyArray<NodeId>> = [[nodes[1]!, nodes[2]!], [nodes[2]!], [], [nodes[0]!]]

const expected = [0, 1, 1, undefined]

const vertex = ({ firstHop, improvement }: Rules, place: number): Protocol<Words> => {
  const tell = (distance: number, out: Outbox<Words>): void => {
    for (const neighbour of neighbours[place]!) out.send(neighbour, distance)
  }
  return {
    name: "vertex",
    start: (_, __, out) => {
      if (place === 0) out.setTimer("round", 1)
      return { distance: place === 0 ? 0 : undefined, heard: [] }
    },
    onMessage: (state, _, distance, out) => {
      out.setTimer("round", 1)
      return { ...state, heard: [...state.heard, distance] }
    },
    onTimer: ({ distance, heard }, _, out) => {
      if (heard.length === 0) {
        tell(firstHop ? 1 : 0, out)
        return { distance, heard }
      }
      const found = improvement ? Math.min(...heard) : heard[0]!
      if (distance !== undefined && (!improvement || distance <= found)) return { distance, heard: [] }
      tell(found + 1, out)
      return { distance: found, heard: [] }
    }
  }
}

/**
 * Builds the model with four vertices, and the claim that the distances are correct when the search has ended.
 *
 * @since 0.2.0
 * @category constructors
 */
export const search = (rules: Rules): SystemModel<Words, undefined> => {
  const isOver = ({ network, nodes: locals }: System<Words, undefined>): boolean =>
    locals.every(({ timers }) => timers.length === 0) && (!rules.inFlight || network.length === 0)
  return makeSystem<Words, undefined>({
    name: "the naive breadth-first search",
    nodes,
    protocol: (id) => vertex(rules, nodes.indexOf(id)),
    network: NetworkModel.unordered(),
    history: noHistory,
    properties: [
      {
        name: "the distances are right when the search is over",
        kind: "always",
        holds: (system) =>
          !isOver(system) ||
          system.nodes.every(({ state }, i) =>
            (rules.noDistance ? state.distance : state.distance ?? 0) === expected[i]
          )
      },
      { name: "the search ends", kind: "eventually", holds: isOver }
    ]
  })
}
