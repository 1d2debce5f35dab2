/**
 * The snapshot of Chandy and Lamport, from the file that runs in production, for a bank. Each node pays once, and the
 * snapshot contains all the money.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { NodeContext, Protocol, Types, Vocabulary } from "../../../core/Protocol.js"
import type { Part, Words } from "../../../protocols/snapshot/Snapshot.js"
import { snapshot } from "../../../protocols/snapshot/Snapshot.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, word } from "../../model/Entry.js"
import type { NetworkModel } from "../../model/NetworkModel.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { makeSystem } from "../internal/models.js"
import type { Told } from "../packs/Observer.js"
import * as Observer from "../packs/Observer.js"

/** The nodes of the bank. */
export const nodes: ReadonlyArray<NodeId> = ["a", "b", "c"].map((name) => NodeIds.make(name))

/** The initial balance of each node. */
export const opening = 2

const total = nodes.length * opening

/** The state is the balance of a node, and a message is a payment. */
export type Bank = Types<
  { state: { readonly self: NodeContext; readonly money: number }; message: number; timer: "pay" }
>

/** Each node pays one unit once, to any other node. */
const bank: Protocol<Bank> = {
  name: "bank",
  start: (self, _, out) => {
    out.setTimer("pay", 1)
    return { self, money: opening }
  },
  onMessage: (state, _, sum) => ({ ...state, money: state.money + sum }),
  onTimer: (state, _, out) => {
    const others = state.self.nodes.filter((node) => node !== state.self.id)
    out.send(others[out.choose(others.length, "payee")]!, 1)
    return { ...state, money: state.money - 1 }
  }
}

/**
 * Builds the model of a protocol in which the nodes of the bank emit sums. `sumOf` returns the sum in an event.
 * `totalOf` returns the total when enough sums are known, and `undefined` before. The claims are that the total is the
 * money of the bank, and that it becomes known.
 */
export const conserving = <P extends Vocabulary>(
  protocol: Protocol<P>,
  network: NetworkModel,
  sumOf: (told: P["event"]) => number,
  totalOf: (told: ReadonlyArray<number>) => number | undefined
): SystemModel<P, Told<number>> => {
  const known = (history: Told<number>) => totalOf(nodes.flatMap((node) => Observer.by(history, node)))
  return makeSystem<P, Told<number>>({
    name: protocol.name,
    nodes,
    protocol,
    network,
    history: Observer.told((event: P["event"]) => sumOf(event)),
    properties: [
      {
        name: "money is conserved",
        kind: "always",
        reads: "history",
        holds: ({ history }) => [undefined, total].includes(known(history))
      },
      {
        name: "a total is known",
        kind: "eventually",
        reads: "history",
        holds: ({ history }) => known(history) !== undefined
      }
    ]
  })
}

type Cutting = Words<Bank>

/** Messages that arrive on a channel before its marker are not recorded. */
const unrecorded = (protocol: Protocol<Cutting>): Protocol<Cutting> => ({
  ...protocol,
  onMessage: (state, from, message, out) => {
    const after = protocol.onMessage(state, from, message, out)
    return message._tag === "Marker" ? after : { ...after, part: state.part }
  }
})

/**
 * Builds the model of a snapshot that starts at any moment, with a planted bug if `mutant` is given. The claim is about
 * the sum of all parts.
 */
export const cut = (network: NetworkModel, mutant?: string): SystemModel<Cutting, Told<number>> => {
  const protocol = snapshot(bank, nodes[0]!, 1)
  return conserving(
    mutant === undefined ? protocol : unrecorded(protocol),
    network,
    ({ channels, state }: Part<Bank["state"], number>) =>
      channels.flatMap(([, sums]) => sums).reduce((a, b) => a + b, state.money),
    (sums) => sums.length < nodes.length ? undefined : sums.reduce((a, b) => a + b, 0)
  )
}

/** The entry for the catalogue. */
export const snapshotEntry: Entry = systemEntry(
  {
    name: "snapshot",
    summary: "Chandy and Lamport's snapshot of a bank",
    elsewhere: "the code that runs in production",
    parameters: {
      network: word("order in which messages arrive; the algorithm requires ordered", ["ordered", "unordered"])
    },
    mutants: { "forget-channels": "money in flight is not recorded" }
  },
  ({ network }, mutant) => cut(network === "ordered" ? NetworkModels.ordered() : NetworkModels.unordered(), mutant)
)
