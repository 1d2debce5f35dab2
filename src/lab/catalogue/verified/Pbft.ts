/**
 * Verifies PBFT, from the file that runs in production, against the consensus pack. A decision is what correct replicas
 * execute at the first sequence.
 *
 * Guarantee: with 4 replicas one may be Byzantine. With 3, two quorums may share only the Byzantine one.
 */
import type { Row, Subject } from "../../model/Pack.js"
import type { System } from "../../model/SystemModel.js"
import type { Options } from "../checked/Pbft.js"
import { pbft } from "../checked/Pbft.js"
import type { Words } from "../checked/PbftBugs.js"
import * as Consensus from "../packs/Consensus.js"
import { system } from "../packs/Rows.js"

const row = (options: Options, setting: string, limits: Row["limits"]): Row => {
  const model = pbft(options)
  const liar = options.liar === "primary" ? model.nodes[0]! : model.nodes.at(-1)!
  const at = (node: string) => model.nodes.findIndex((one) => one === node)
  return system(
    model,
    Consensus.claims<System<Words, undefined>, string>({
      nodes: model.nodes.filter((node) => node !== liar),
      isUp: ({ nodes }, node) => nodes[at(node)]!.up,
      // the Byzantine replica proposes, too, and any valid proposal may be executed
      proposed: ({ nodes }) => [...new Set(nodes.flatMap(({ up, state }) => up ? digests(state) : []))],
      decided: ({ nodes }, node) => {
        const local = nodes[at(node)]!
        const executed = local.up ? local.state.durable.slots[0]?.executed : undefined
        return executed === undefined ? [] : [executed]
      }
    }),
    { byzantine: 1, setting, limits }
  )
}

/** Returns what a replica has accepted for the first sequence. The state of the Byzantine one is empty. */
const digests = (state: Partial<Words["state"]>): ReadonlyArray<string> =>
  state.durable?.slots[0]?.batches.map(({ digest }) => digest) ?? []

/** The protocol to verify. */
export const subject: Subject = {
  name: "pbft",
  summary: "PBFT, the code that runs in production: the first execution in view 0",
  pack: Consensus.pack,
  mutants: {},
  rows: () => {
    const blocked = "in view 0, a Byzantine primary may reach too few replicas; after a timeout the next view begins"
    return [
      row({ nodes: 3, liar: "primary", timeouts: 0 }, "3 nodes, the primary", {
        agreement: "n = 3f: two quorums may share only the Byzantine replica",
        termination: blocked
      }),
      row({ nodes: 4, liar: "backup", says: "nothing", timeouts: 0 }, "4 nodes, another, silent", {})
    ]
  }
}
