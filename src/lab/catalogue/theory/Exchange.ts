/**
 * The simplest consensus: each node sends its value to all, and decides the smallest one when it has received enough.
 * It shows what each part of Definition 5.1.2 forbids, and how a crash violates one or the other.
 *
 * Model: asynchronous, nothing is lost. A node that waits for all nodes is blocked by one crash. Nodes that wait for
 * fewer may disagree.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, Types, Vocabulary } from "../../../core/Protocol.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import type { System, SystemModel, Used } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import * as Consensus from "../packs/Consensus.js"
import type { Told } from "../packs/Observer.js"
import * as Observer from "../packs/Observer.js"

interface State {
  readonly self: NodeContext
  readonly heard: ReadonlyMap<NodeId, number>
  readonly isDone: boolean
}

/**
 * An event is a decision, and so is a record.
 *
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{
  state: State
  message: number
  timer: "tell"
  event: number
  record: number
  durable: number | undefined
}>

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /** The proposal of each node. */
  readonly proposals: ReadonlyArray<number>
  /** The number of values for which a node waits, including its own. */
  readonly enough: number
  readonly decides?: "least" | "nothing" | "always 7"
  /** Whether a decision is on disk before it is reported. Defaults to true. */
  readonly remembers?: boolean
  readonly faults?: Partial<Used>
}

/**
 * Creates a node with this proposal.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol = (
  { decides = "least", enough, remembers = true }: Omit<Options, "proposals" | "faults">,
  proposal: number
): Protocol<Words> => {
  const settle = (state: State, out: Outbox<Words>): State => {
    if (state.isDone || state.heard.size < enough) return state
    if (decides !== "nothing") {
      const value = decides === "least" ? Math.min(...state.heard.values()) : 7
      if (remembers) out.persist(value)
      out.emit(value)
    }
    return { ...state, isDone: true }
  }
  return {
    name: "exchange",
    durable: { empty: undefined, fold: (_, value) => value },
    start: (self, decision, out) => {
      out.setTimer("tell", 1)
      return { self, heard: new Map(), isDone: decision !== undefined }
    },
    onTimer: (state, _, out) => {
      const { heard, self } = state
      for (const peer of self.nodes) if (peer !== self.id) out.send(peer, proposal)
      return settle({ ...state, heard: new Map(heard).set(self.id, proposal) }, out)
    },
    onMessage: (state, from, value, out) =>
      state.heard.has(from) ? state : settle({ ...state, heard: new Map(state.heard).set(from, value) }, out)
  }
}

/**
 * Returns a system whose nodes report their decisions, with the claims of the consensus pack.
 *
 * @since 0.1.0
 * @category constructors
 */
export const consensus = <P extends Vocabulary & { readonly event: number }>(of: {
  readonly name: string
  readonly proposals: ReadonlyArray<number>
  readonly protocol: (place: number) => Protocol<P>
  readonly time?: TimeModel
  readonly faults?: Partial<Used> | undefined
}): SystemModel<P, Told<number>> => {
  const nodes = of.proposals.map((_, i) => NodeIds.make(`n${i + 1}`))
  return makeSystem<P, Told<number>>({
    name: of.name,
    nodes,
    protocol: (id) => of.protocol(nodes.indexOf(id)),
    network: NetworkModel.unordered(),
    ...(of.time === undefined ? {} : { time: of.time }),
    faults: of.faults,
    history: Observer.told((value: number) => value),
    properties: [
      ...Consensus.claims<System<P, Told<number>>, number>({
        nodes,
        isUp: Observer.isUp(nodes),
        proposed: () => of.proposals,
        decided: ({ history }, node) => Observer.by(history, node)
      }),
      ...[...new Set(of.proposals)].map((value) => ({
        name: `${value} may be decided`,
        kind: "sometimes" as const,
        holds: ({ history }: { readonly history: Told<number> }) => Object.values(history).flat().includes(value)
      }))
    ]
  })
}

/**
 * Returns the exchange with these options.
 *
 * @since 0.1.0
 * @category constructors
 */
export const exchange = (options: Options): SystemModel<Words, Told<number>> =>
  consensus({
    name: "exchange",
    proposals: options.proposals,
    protocol: (place) => protocol(options, options.proposals[place]!),
    faults: options.faults
  })
