/**
 * Termination detectors, from the files that run in production, with a computation that spreads: a node that receives a
 * number above 0 sends one less to all others.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { NodeContext, Outbox, Protocol, Vocabulary } from "../../../core/Protocol.js"
import * as DijkstraScholten from "../../../protocols/termination/DijkstraScholten.js"
import * as Safra from "../../../protocols/termination/Safra.js"
import type { Event, Words as Working } from "../../../protocols/termination/Working.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { System } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as Observer from "../packs/Observer.js"
import * as TerminationDetection from "../packs/TerminationDetection.js"
import { atoms } from "../published/Quorums.js"

type Spreading<R> = Working<NodeContext, number, R, never>

const spread = <R>({ id, nodes }: NodeContext, number: number, out: Outbox<Spreading<R>>): void => {
  if (number > 0) { for (const node of nodes) if (node !== id) out.send(node, number - 1) }
}

const asked: Protocol<Spreading<number>> = {
  name: "spreading",
  start: (self) => self,
  onRequest: (self, _, number, out) => {
    spread(self, number, out)
    return self
  },
  onMessage: (self, _, number, out) => {
    spread(self, number, out)
    return self
  }
}

/** The last node starts when it boots. The token reaches it last. */
const booting = (number: number): Protocol<Spreading<never>> => ({
  name: "spreading",
  start: (self, _, out) => {
    if (self.id === self.nodes.at(-1)) spread(self, number, out)
    return self
  },
  onMessage: (self, _, heard, out) => {
    spread(self, heard, out)
    return self
  }
})

type Told = Observer.Told<"Terminated">

const history = Observer.told((event: Event<never>) => event._tag === "Terminated" ? event._tag : undefined)

/** The claims of the pack. The computation has ended when it has started and none of its messages is in flight. */
const claims = <P extends Vocabulary & { readonly message: { readonly _tag: string } }>(
  nodes: ReadonlyArray<NodeId>,
  hasBegun: (state: System<P, Told>) => boolean
) =>
  TerminationDetection.claims<System<P, Told>>({
    isTerminated: (state) => hasBegun(state) && state.network.every(({ message }) => message._tag !== "Work"),
    isDetected: ({ history: told }) => nodes.some((node) => Observer.by(told, node).length > 0)
  })

const parameters = {
  nodes: whole("number of nodes", 3, 2, 4),
  steps: whole("maximum number of hops that the computation spreads", 2, 0, 4)
}

const elsewhere = "the code that runs in production"

type Diffusing = DijkstraScholten.Words<NodeContext, number, number, never>

const owingNobody = (protocol: Protocol<Diffusing>): Protocol<Diffusing> => ({
  ...protocol,
  onMessage: (state, from, message, out) =>
    // a node that already owes an answer confirms immediately
    protocol.onMessage(
      message._tag === "Work" ? { ...state, owes: state.owes ?? { node: state.self.id } } : state,
      from,
      message,
      out
    )
})

const diffusing = systemEntry(
  {
    name: "dijkstra-scholten",
    summary: "termination detection for the computation of one node, by a tree of the working nodes",
    elsewhere,
    parameters,
    mutants: { "done-at-once": "a node reports that it is done before its messages are handled" }
  },
  ({ nodes: count, steps }, mutant) => {
    const nodes = atoms("n", count).map(NodeIds.make)
    const protocol = DijkstraScholten.detecting(asked)
    return makeSystem<Diffusing, Told>({
      name: "dijkstra-scholten",
      nodes,
      protocol: mutant === undefined ? protocol : owingNobody(protocol),
      network: NetworkModels.unordered(),
      clients: [Workload.script<Diffusing>(nodes.slice(0, 1), [steps])],
      history,
      properties: claims<Diffusing>(nodes, ({ clients }) => clients.every(({ asked: times }) => times > 0))
    })
  }
)

type Circling = Safra.Words<NodeContext, number, never>

const safra = systemEntry(
  {
    name: "safra",
    summary: "termination detection for a computation of all nodes, by a token that counts messages",
    elsewhere,
    parameters,
    mutants: {
      "stay-white": "a node that receives a message does not mark the token",
      "count-nothing": "the token does not count sent and received messages"
    }
  },
  ({ nodes: count, steps }, mutant) => {
    const nodes = atoms("n", count).map(NodeIds.make)
    const protocol = Safra.detecting(booting(steps), { interval: 1 })
    const planted: Protocol<Circling> = {
      ...protocol,
      onMessage: (state, from, message, out) => {
        const after = protocol.onMessage(state, from, message, out)
        return mutant === "stay-white" ? { ...after, isBlack: false } : { ...after, balance: 0 }
      }
    }
    return makeSystem<Circling, Told>({
      name: "safra",
      nodes,
      protocol: mutant === undefined ? protocol : planted,
      network: NetworkModels.unordered(),
      history,
      properties: claims<Circling>(nodes, () => true)
    })
  }
)

/** The entries for the catalogue. */
export const terminationEntries: ReadonlyArray<Entry> = [diffusing, safra]
