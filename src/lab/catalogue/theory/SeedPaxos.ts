/**
 * Witnesses of 5.2.1: the naive Paxos decides two values, and with the missing rules it does not.
 *
 * @since 0.1.0
 */
import type { Rules } from "./seed/Paxos.js"
import { asWritten, corrected, paxos } from "./seed/Paxos.js"
import type { Row, Witness } from "./Witness.js"
import { system } from "./Witness.js"

const bounds = "2 proposers of different values, 3 acceptors; asynchronous, unordered; any message may be late forever"

const agreement = (rules: Rules): Witness["run"] => () => system(paxos({ rules }), "agreement", { exhaustive: false })

const lacking = (rule: keyof Rules, words: string): Witness => ({
  claim: "agreement: no two values are returned",
  bounds,
  predicted: "Violated",
  without: words,
  run: agreement({ ...corrected, [rule]: false })
})

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def/Alg",
    number: "5.2.1",
    statement: "Paxos: two phases (prepare and promise, accept and accepted), not four",
    witnesses: [
      { claim: "agreement: no two values are returned", bounds, predicted: "Holds", run: agreement(corrected) },
      {
        claim: "each of the two values can be returned",
        bounds,
        predicted: "Holds",
        run: () => system(paxos({ rules: corrected }), ["x may be decided", "y may be decided"], { exhaustive: false })
      },
      {
        claim: "agreement of the naive Paxos",
        bounds,
        predicted: "Violated",
        without: "one number for both phases, a quorum of promises, and the value rule",
        run: agreement(asWritten)
      },
      lacking("oneNumber", "one number for both phases"),
      lacking("promiseQuorum", "a quorum of promises"),
      lacking("valueRule", "the rule to propose the value that was accepted with the highest number")
    ]
  }
]
