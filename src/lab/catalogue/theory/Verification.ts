/**
 * Witnesses of protocols as values, and of verification.
 *
 * @since 0.1.0
 */
import type { Protocol } from "../../../core/Protocol.js"
import { localRegister } from "../../../protocols/register/LocalRegister.js"
import { quorumRegister } from "../../../protocols/register/QuorumRegister.js"
import { Refusal } from "../../checker/Checker.js"
import * as ActionModel from "../../model/ActionModel.js"
import { each as fairEach } from "../../model/Fairness.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import { cut } from "../checked/Snapshot.js"
import { cluster } from "./Cap.js"
import type { Words } from "./Exchange.js"
import { exchange } from "./Exchange.js"
import { asWritten, corrected, paxos } from "./seed/Paxos.js"
import { generals } from "./TwoGenerals.js"
import { cells, table } from "./Verified.js"
import type { Outcome, Row } from "./Witness.js"
import { actions, decided, each, system } from "./Witness.js"

// ---- 7.1.1

/** Refuses a protocol whose handlers are not functions. */
const lawful = (run: () => Outcome): Outcome => {
  try {
    return run()
  } catch (error) {
    if (error instanceof Refusal) return decided(false, error.message)
    throw error
  }
}

const twice = { purity: 1 }
const often = { purity: 50 }

/** A node whose answers depend on earlier questions, whatever its state is. */
const moody = (): Outcome => {
  const model = exchange({ proposals: [0, 1], enough: 2 })
  let calls = 0
  return lawful(() =>
    system(
      {
        ...model,
        protocol: (id): Protocol<Words> => {
          const own = typeof model.protocol === "function" ? model.protocol(id) : model.protocol
          return {
            ...own,
            onMessage: (state, from, message, out) => own.onMessage(state, from, calls++ % 2 === 0 ? message : 9, out)
          }
        }
      },
      "agreement",
      twice
    )
  )
}

// ---- 8.2.1

/** Two processes and a lock. The claim is that `p` enters. */
const lock = (strength: "weak" | "strong") =>
  ActionModel.make<{ p: "out" | "asks" | "in"; q: "out" | "asks" | "in" }>({
    name: "lock",
    initial: [{ p: "out", q: "out" }],
    actions: (["p", "q"] as const).flatMap((me) => {
      const other = me === "p" ? "q" : "p"
      return [
        { name: `ask ${me}`, reads: [me], step: (v) => v[me] === "out" ? [{ [me]: "asks" as const }] : [] },
        {
          name: `enter ${me}`,
          reads: [me, other],
          step: (v) => v[me] === "asks" && v[other] !== "in" ? [{ [me]: "in" as const }] : []
        },
        { name: `leave ${me}`, reads: [me], step: (v) => v[me] === "in" ? [{ [me]: "out" as const }] : [] }
      ]
    }),
    properties: [
      { name: "exclusion", kind: "always", holds: ({ p, q }) => p !== "in" || q !== "in" },
      { name: "who asks gets in", kind: "leadsTo", from: ({ p }) => p === "asks", to: ({ p }) => p === "in" }
    ],
    fairness: fairEach(strength, ["enter p", "leave p", "enter q", "leave q"])
  })

const shortest = (): Outcome => {
  const breadth = system(paxos({ rules: asWritten }), "agreement", { exhaustive: false })
  const depth = system(paxos({ rules: asWritten }), "agreement", { exhaustive: false, order: "depth" })
  return decided(
    (breadth.steps ?? Number.POSITIVE_INFINITY) <= (depth.steps ?? 0),
    `${breadth.steps} steps breadth first, ${depth.steps} depth first`
  )
}

const blocking = exchange({ proposals: [0, 1, 1], enough: 3, faults: { crashes: 1 } })

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "7.1.1",
    statement: "DP = (S, M, T, R, F)",
    witnesses: [
      {
        claim: "handlers are functions, and do not change their arguments",
        bounds:
          "exchange, each answer asked for twice; quorum register, snapshot and Paxos, one answer of 50; states frozen",
        predicted: "Holds",
        run: () =>
          each([
            () => lawful(() => system(exchange({ proposals: [0, 1, 2], enough: 3 }), "agreement", twice)),
            () => lawful(() => system(cluster(quorumRegister(), false), "linearizable", often)),
            () => lawful(() => system(cut(NetworkModel.ordered()), "money is conserved", often)),
            () => lawful(() => system(paxos({ rules: corrected }), "agreement", often))
          ])
      },
      {
        claim: "handlers are functions",
        bounds: "exchange, 2 nodes",
        predicted: "Violated",
        without: "the whole state in S: a handler counts its calls elsewhere",
        run: moody
      }
    ]
  },
  {
    kind: "Def/Alg",
    number: "7.2.1",
    statement: "two-phase commit",
    witnesses: [
      {
        claim:
          "AC1 to AC4: there is one decision, which never changes; commit requires that all vote yes, and abort requires a reason",
        bounds: "a coordinator and 2 participants, 1 crash of any",
        predicted: "Holds",
        run: () =>
          cells("two-phase-commit", "1 crash", [
            "AC1 agreement",
            "AC2 commit validity",
            "AC3 abort validity",
            "AC4 stability"
          ])
      },
      {
        claim: "AC5: all participants decide; if the coordinator crashes for good after the votes, they block",
        bounds: "a coordinator and 2 participants, 1 crash of any",
        predicted: "Violated",
        run: () => cells("two-phase-commit", "1 crash", ["AC5 termination"])
      },
      {
        claim: "AC5: all participants decide",
        bounds: "a coordinator and 2 participants, 1 crash and restart of any",
        predicted: "Holds",
        without: "the permanent crash: a crashed node restarts",
        run: () => cells("two-phase-commit", "1 crash, 1 restart", ["AC5 termination"])
      }
    ]
  },
  {
    kind: "Def",
    number: "8.1.1",
    statement: "DV: DS x P -> a verdict with evidence, and not only true or false",
    witnesses: [
      {
        claim: "agreement of the exchange that waits for all",
        bounds: "3 nodes, 1 crash; every state",
        predicted: "Holds",
        run: () => system(blocking, "agreement")
      },
      {
        claim: "termination of the same system",
        bounds: "3 nodes, 1 crash; every state",
        predicted: "Violated",
        run: () => system(blocking, "termination")
      },
      {
        claim: "agreement of the same system",
        bounds: "3 nodes, 1 crash; 100 states",
        predicted: "Incomplete",
        without: "the rest of the states",
        run: () => system(blocking, "agreement", { maxStates: 100 })
      }
    ]
  },
  {
    kind: "Alg",
    number: "8.2.1",
    statement: "safety, liveness by temporal logic, consistency",
    witnesses: [
      {
        claim: "safety: the counterexample is a shortest one, and not longer than that of a depth-first search",
        bounds: "the naive Paxos",
        predicted: "Holds",
        run: shortest
      },
      {
        claim: "liveness with weak fairness: a client that requests the lock gets it",
        bounds: "2 processes",
        predicted: "Violated",
        without: "strong fairness: other clients may overtake it forever",
        run: () => actions(lock("weak"), "who asks gets in")
      },
      {
        claim: "liveness with strong fairness: a client that requests the lock gets it",
        bounds: "2 processes",
        predicted: "Holds",
        run: () => actions(lock("strong"), "who asks gets in")
      },
      {
        claim: "consistency: the histories of a local register are linearizable",
        bounds: "3 nodes, one write and one read",
        predicted: "Violated",
        without: "quorums",
        run: () => system(cluster(localRegister(), false), "linearizable")
      },
      {
        claim: "consistency: the histories of a quorum register are linearizable",
        bounds: "3 nodes, one write and one read",
        predicted: "Holds",
        run: () => system(cluster(quorumRegister(), false), "linearizable")
      }
    ]
  },
  {
    kind: "Alg",
    number: "8.3.1",
    statement: "verifier: termination, agreement, validity, integrity, under stated faults",
    witnesses: [
      {
        claim: "every cell in the table of FloodSet is as documented",
        bounds: "4 nodes, synchronous; no crash, as many as it bears, and more",
        predicted: "Holds",
        run: () => table("flood-set")
      },
      {
        claim: "every cell in the table of FloodSet is as documented",
        bounds: "the same",
        predicted: "Violated",
        without: "one round",
        run: () => table("flood-set", "one-round-short")
      }
    ]
  },
  {
    kind: "Result",
    number: "Two Generals",
    statement: "over a link that loses messages, no finite protocol ensures that both sides act or neither does",
    witnesses: [
      {
        claim: "both attack or neither does, for some number of messages",
        bounds: "1 to 6 messages",
        predicted: "Violated",
        run: () => {
          const outcomes = [1, 2, 3, 4, 5, 6].map((count) => system(generals(count, true), "both or none"))
          const sure = outcomes.find(({ verdict }) => verdict !== "Violated")
          return sure ??
            {
              ...outcomes[0]!,
              finding: `the sides disagree after ${outcomes.map(({ steps }) => steps).join(", ")} steps`
            }
        }
      },
      {
        claim: "both attack or neither does",
        bounds: "1 to 6 messages",
        predicted: "Holds",
        without: "loss",
        run: () =>
          each([1, 2, 3, 4, 5, 6].map((count) => () => system(generals(count, false), ["both or none", "both attack"])))
      }
    ]
  },
  {
    kind: "Result",
    number: "ABD",
    statement: "an atomic register needs n > 2f",
    witnesses: [
      {
        claim: "quorums of n - f: linearizable with n = 3, f = 1",
        bounds: "one write, one read, one cut",
        predicted: "Holds",
        run: () => system(cluster(quorumRegister({ quorum: 2 }), true), "linearizable")
      },
      {
        claim: "quorums of n - f: linearizable with n = 3, f = 2",
        bounds: "one write, one read, one cut",
        predicted: "Violated",
        without: "n > 2f",
        run: () => system(cluster(quorumRegister({ quorum: 1 }), true), "linearizable")
      }
    ]
  }
]
