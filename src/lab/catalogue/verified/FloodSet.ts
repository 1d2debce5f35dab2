/**
 * Verifies FloodSet against the consensus pack: four nodes that flood for two rounds.
 *
 * Guarantee: with one crash, for which two rounds suffice, everything holds. With two crashes agreement is lost.
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Words } from "../../../protocols/flood-set/FloodSet.js"
import { floodSet } from "../../../protocols/flood-set/FloodSet.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Row, Subject } from "../../model/Pack.js"
import { synchronous } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import * as Consensus from "../packs/Consensus.js"
import * as Observer from "../packs/Observer.js"
import { system } from "../packs/Rows.js"

const nodes = ["a", "b", "c", "d"].map(NodeIds.make)

/** The planted bugs by name. */
const mutants = {
  "one-round-short": "nodes exchange values for one round less",
  "decide-own": "a node decides what it proposed"
} as const

/** Each node proposes the number of its position. */
const flooding = (rounds: number, crashes: number, mutant: string | undefined, limits: Row["limits"]): Row =>
  system(
    makeSystem<Words, Observer.Told<number>>({
      name: "FloodSet",
      nodes,
      protocol: (node) => {
        const own = nodes.indexOf(node)
        const protocol = floodSet(own, mutant === "one-round-short" ? rounds - 1 : rounds)
        return mutant === "decide-own" ? { ...protocol, onMessage: (state) => state } : protocol
      },
      network: NetworkModels.unordered(),
      time: synchronous,
      faults: { crashes },
      history: Observer.told((decision: number) => decision),
      properties: []
    }),
    Consensus.claims({
      nodes,
      isUp: Observer.isUp(nodes),
      proposed: () => nodes.map((_, own) => own),
      decided: ({ history }, node) => Observer.by(history, node)
    }),
    { setting: `f = ${rounds - 1}`, limits }
  )

/** The protocol to verify. */
export const subject: Subject = {
  name: "flood-set",
  summary: "consensus in rounds: 4 nodes exchange all known values for f + 1 rounds",
  pack: Consensus.pack,
  mutants,
  rows: (mutant) => {
    const tooMany = { agreement: "with f + 1 crashes in f + 1 rounds, there may be no round without a crash" }
    return [
      flooding(1, 0, mutant, {}),
      flooding(1, 1, mutant, tooMany),
      flooding(2, 1, mutant, {}),
      flooding(2, 2, mutant, tooMany),
      flooding(3, 2, mutant, {})
    ]
  }
}
