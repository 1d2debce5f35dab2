/**
 * The model checker: distinct states per CPU second. In one process, it is compared with a search on packed integers
 * that was written for a single model, and in a process for each search with SPIN and Stateright.
 */
import { versionOf } from "../../harness/Checkout.js"
import type { Group, Implementation, Suite } from "../../harness/Suite.js"
import { packed } from "./packed.js"
import { processes } from "./processes.js"
import * as Searches from "./searches.js"

const ours = (start: Implementation["start"]): Implementation => ({
  name: "Checker",
  role: "ours",
  version: versionOf("effect"),
  start
})

/** Rounds of whole searches: a state counts once in each round. */
const searching = (
  { edges, states }: Searches.Size,
  searches: number,
  of: Pick<Group, "implementations" | "name" | "settings">
): Group => ({
  unit: "distinct states per CPU second",
  basis: "cpu",
  operations: searches * states,
  quickOperations: states,
  expected: (n) => Searches.checksum(n / states, { edges, states }),
  ...of
})

export const checker: Suite = {
  name: "checker",
  about: "the model checker",
  usesDisk: false,
  groups: [
    searching(Searches.twoPhaseCommit, 4, {
      name: "two-phase commit, 7 managers",
      settings: { states: Searches.twoPhaseCommit.states, edges: Searches.twoPhaseCommit.edges },
      implementations: [
        ours(Searches.checkTwoPhaseCommit),
        { name: "packed integers, by hand", role: "floor", version: process.version, start: packed }
      ]
    }),
    searching(Searches.paxos, 1, {
      name: "Paxos, 3 servers and 5 clients",
      settings: { states: Searches.paxos.states, edges: Searches.paxos.edges },
      implementations: [ours(Searches.checkPaxos)]
    }),
    ...processes
  ]
}
