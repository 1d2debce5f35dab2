/** The echo algorithm, from the file that runs in production, on small graphs. The first node starts. */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type { Words } from "../../../protocols/echo/Echo.js"
import * as Echo from "../../../protocols/echo/Echo.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { System } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as Observer from "../packs/Observer.js"
import { atoms } from "../published/Quorums.js"

const graphs = {
  ring: (one: number, other: number, count: number) => [1, count - 1].includes(Math.abs(one - other)),
  line: (one: number, other: number) => Math.abs(one - other) === 1,
  mesh: (one: number, other: number) => one !== other
}

/** A node answers its parent immediately, and loses what its other neighbours send later. */
const hasty = (protocol: Protocol<Words>): Protocol<Words> => ({
  ...protocol,
  onMessage: (state, from, sum, out) => {
    const after = protocol.onMessage(state, from, sum, out)
    if (state.waiting !== undefined || after.waiting?.size === 0) return after
    out.send(from, after.sum)
    return { ...after, parent: undefined }
  }
})

/** The entry for the catalogue. */
export const echoEntry: Entry = systemEntry(
  {
    name: "echo-wave",
    summary: "the echo algorithm counts the nodes of a graph along a spanning tree",
    elsewhere: "the code that runs in production",
    parameters: {
      nodes: whole("number of nodes", 4, 1, 5),
      graph: word("topology of the network", ["ring", "line", "mesh"])
    },
    mutants: { "answer-early": "a node answers its parent before it has heard from all neighbours" }
  },
  ({ graph, nodes: count }, mutant) => {
    const nodes = atoms("n", count).map(NodeIds.make)
    const neighbours = (node: NodeId) =>
      nodes.filter((other, at) => other !== node && graphs[graph](nodes.indexOf(node), at, count))
    const protocol = Echo.protocol({ neighbours })
    type State = System<Words, Observer.Told<NodeId>>
    const answer = ({ clients }: State) => clients[0]!.state
    /** Whether following the parents of a node leads to the first node. */
    const isInTree = ({ history }: State, node: NodeId): boolean => {
      let at: NodeId | undefined = node
      for (const _ of nodes) if (at !== nodes[0] && at !== undefined) at = Observer.by(history, at)[0]
      return at === nodes[0]
    }
    return makeSystem<Words, Observer.Told<NodeId>>({
      name: "echo-wave",
      nodes,
      protocol: mutant === undefined ? protocol : hasty(protocol),
      network: NetworkModels.unordered(),
      clients: [
        Workload.client<Words, number>({
          initial: 0,
          asks: (sum) => sum === 0 ? [{ node: nodes[0]!, request: "begin" }] : [],
          onReply: (_, sum) => sum
        })
      ],
      history: Observer.told((parent: NodeId) => parent),
      properties: [
        { name: "each node counts once", kind: "always", holds: (state) => [0, count].includes(Number(answer(state))) },
        {
          name: "the tree spans when it is answered",
          kind: "always",
          holds: (state) => answer(state) === 0 || nodes.every((node) => isInTree(state, node))
        },
        { name: "it is answered", kind: "eventually", holds: (state) => answer(state) !== 0 }
      ]
    })
  }
)
