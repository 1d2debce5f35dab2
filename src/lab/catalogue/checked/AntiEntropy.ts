/**
 * Anti-entropy, from the file that runs in production, with the claims of the broadcast pack. The first node has news,
 * and a partition may isolate the last one for a while.
 *
 * The network is a set, which repeats and reorders messages, so that endless gossip has a finite number of states.
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type { Words } from "../../../protocols/gossip/AntiEntropy.js"
import * as AntiEntropy from "../../../protocols/gossip/AntiEntropy.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole } from "../../model/Entry.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import * as Partition from "../../model/Partition.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as Broadcast from "../packs/Broadcast.js"
import * as Observer from "../packs/Observer.js"
import { atoms } from "../published/Quorums.js"
import { deed } from "./Broadcasts.js"

/** Accepts all items as new, wherever they start. */
const credulous = (protocol: Protocol<Words>): Protocol<Words> => ({
  ...protocol,
  onMessage: (state, from, message, out) => {
    const items = message.items.map((one) => ({ ...one, from: state.items.get(one.of)?.length ?? 0 }))
    return protocol.onMessage(state, from, { ...message, items }, out)
  }
})

/** The entry for the catalogue. */
export const antiEntropyEntry: Entry = systemEntry(
  {
    name: "anti-entropy",
    summary: "gossip that repairs what a partition lost",
    elsewhere: "the code that runs in production",
    parameters: {
      nodes: whole("number of nodes", 3, 2, 4),
      items: whole("number of items that the first node knows at the start", 1, 1, 3),
      partitions: whole("maximum number of network partitions, which lose messages and heal", 1, 0, 2)
    },
    mutants: {
      "append-blindly": "a node treats every received element as new",
      "tell-nobody": "a node that learns that another one is behind does not answer"
    },
    bounds: { "append-blindly": { nodes: 2, items: 2 } }
  },
  ({ items, nodes: count, partitions }, mutant) => {
    const nodes = atoms("n", count).map(NodeIds.make)
    const protocol = AntiEntropy.protocol()
    const silent: Protocol<Words> = {
      ...protocol,
      onMessage: (state, from, { items }, out) => protocol.onMessage(state, from, { items }, out)
    }
    return makeSystem<Words, Observer.Told<Broadcast.Deed<string>>>({
      name: "anti-entropy",
      nodes,
      protocol: mutant === undefined ? protocol : mutant === "append-blindly" ? credulous(protocol) : silent,
      network: NetworkModels.set(),
      partitions: { cuts: [Partition.between(nodes.slice(0, -1), nodes.slice(-1))], blocked: "drop" },
      faults: { partitions, heals: partitions },
      fairness: { ...ofSystems, heals: "weak" },
      clients: [Workload.script<Words>(nodes.slice(0, 1), atoms("news ", items))],
      history: Observer.told(deed),
      properties: Broadcast.claims({
        nodes,
        isUp: Observer.isUp(nodes),
        deeds: ({ history }, node) => Observer.by(history, node),
        orders: ["fifo"]
      })
    })
  }
)
