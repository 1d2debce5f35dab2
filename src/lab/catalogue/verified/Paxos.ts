/**
 * Verifies single-decree Paxos, from the file that runs in production, against the consensus pack.
 *
 * Guarantee: safe with any number of crashes. It decides if a proposer and a majority stay up. Of two proposers with
 * one ballot each, the one with the higher ballot succeeds. The model is finite because no timer fires, so no node
 * starts a second ballot. With timers, a node that accepted a value completes the ballot of a crashed proposer.
 */
import type { Rules } from "../../../protocols/paxos/Rules.js"
import type { Event } from "../../../protocols/paxos/Types.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Row, Subject } from "../../model/Pack.js"
import type { Options, Words } from "../checked/Paxos.js"
import { paxos } from "../checked/Paxos.js"
import * as Consensus from "../packs/Consensus.js"
import * as Observer from "../packs/Observer.js"
import { system } from "../packs/Rows.js"

/** The planted bugs by name: rules that differ from those of Paxos. */
const mutants = {
  "propose-own": "a proposer ignores the values in the promises, and proposes its own",
  "accept-below-promise": "an acceptor accepts a ballot below its promise, and then promises only this lower ballot"
} as const

const rules: { readonly [mutant in keyof typeof mutants]: Partial<Rules> } = {
  "propose-own": { value: (_, own) => own },
  "accept-below-promise": { mayAccept: () => true }
}

const row = (options: Omit<Options, "plant">, mutant: string | undefined, limits: Row["limits"] = {}): Row => {
  // the verifier has checked the name
  const plant = mutant === undefined ? undefined : { rules: rules[mutant as keyof typeof mutants] }
  const base = paxos({ ...options, plant })
  const proposers = options.proposers === 1 ? "1 proposer" : `${options.proposers} proposers`
  return system<Words, Observer.Told<string>>(
    {
      ...base,
      network: NetworkModels.unordered(),
      history: Observer.told((event: Event<string>) => event.value),
      properties: [],
      boundary: undefined
    },
    Consensus.claims({
      nodes: base.nodes,
      isUp: Observer.isUp(base.nodes),
      // what the clients of the model propose
      proposed: () => Array.from({ length: options.proposers }, (_, i) => `${i + 1}.1`),
      decided: ({ history }, node) => Observer.by(history, node)
    }),
    { setting: `${options.nodes} nodes, ${proposers}`, limits }
  )
}

/** The protocol to verify. */
export const subject: Subject = {
  name: "paxos",
  summary: "single-decree Paxos, the code that runs in production; each proposer proposes once",
  pack: Consensus.pack,
  mutants,
  rows: (mutant) => {
    const crashed = { termination: "the proposer may crash, and the request of its client is lost with it" }
    return [
      row({ nodes: 3, proposers: 1 }, mutant),
      row({ nodes: 3, proposers: 1, faults: { crashes: 1 } }, mutant, crashed),
      row({ nodes: 3, proposers: 1, faults: { crashes: 2 } }, mutant, crashed),
      row({ nodes: 3, proposers: 1, faults: { crashes: 1, restarts: 1 } }, mutant, crashed),
      row({ nodes: 2, proposers: 2 }, mutant)
    ]
  }
}
