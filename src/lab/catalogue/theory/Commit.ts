/**
 * Non-blocking atomic commit: what Paxos Commit adds to two-phase commit, and what no protocol can guarantee during a
 * partition.
 *
 * @since 0.2.0
 */
import { encode } from "../../../core/Canonical.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import * as TxIds from "../../../protocols/two-phase-commit/TxId.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import { between } from "../../model/Partition.js"
import type { Envelope, SystemModel } from "../../model/SystemModel.js"
import { protocolOf } from "../../model/SystemModel.js"
import * as Transitions from "../../model/Transitions.js"
import * as Commits from "../checked/Commits.js"
import { paxosCommit } from "../checked/PaxosCommit.js"
import { twoPhaseCommit } from "../checked/TwoPhaseCommit.js"
import { makeSystem } from "../internal/models.js"
import { threePhaseCommit } from "./seed/ThreePhaseCommit.js"
import { statesOf } from "./States.js"
import type { Outcome, Row } from "./Witness.js"
import { decided, system } from "./Witness.js"

const agreement = "AC1 agreement"
const termination = "AC5 termination"
const both = [agreement, termination]

// ---- the messages of a commit

interface Speaking extends Vocabulary {
  readonly message: { readonly _tag: string; readonly vote?: string; readonly decision?: string }
}

/**
 * The two protocols use different names: a yes is the vote of a participant, or the proposal of its own Paxos instance.
 */
const wordOf = ({ _tag, decision, vote }: Speaking["message"]): string => decision ?? vote ?? _tag.toLowerCase()

const timersOf = (names: ReadonlyArray<string>, transaction: string): { readonly [timer: string]: number } =>
  Object.fromEntries(names.map((name) => [encode([name, transaction]), 0]))

/** Returns the messages between nodes in each run that commits without faults and repetitions. */
const commits = <P extends Speaking, H>(
  model: SystemModel<P, H>,
  timers: { readonly [timer: string]: number }
): ReadonlyArray<string> => {
  const said = makeSystem<P, ReadonlyArray<string>>({
    name: model.name,
    nodes: model.nodes,
    protocol: (node) => protocolOf(model, node),
    clients: model.clients,
    network: NetworkModel.unordered(),
    faults: { timers },
    history: {
      initial: [],
      onDeliver: (history) => history,
      onSend: (history, { from, message, to }: Envelope<P["message"]>) =>
        from === to ? history : [...history, `${from} to ${to}: ${wordOf(message)}`].toSorted()
    },
    properties: []
  })
  const ends = statesOf(said).filter((state) => Transitions.successors(said, state).length === 0)
  const runs = ends.map(({ history }) => history).filter((history) => history.some((one) => one.endsWith(": commit")))
  return [...new Set(runs.map((history) => history.join(", ")))]
}

const sameMessages = (f: number): Outcome => {
  const coordinator = Commits.nodes[0]!
  const plain = commits(
    twoPhaseCommit({ participants: 2 }),
    timersOf(["collect", "resend", "inquire"], TxIds.make(coordinator, 1, 1))
  )
  const replicated = commits(paxosCommit({ f, participants: 2 }), timersOf(["vote", "lead"], Commits.transaction))
  const count = (runs: ReadonlyArray<string>): number => runs[0]?.split(", ").length ?? 0
  return decided(
    encode(plain) === encode(replicated),
    `two-phase commit sends ${count(plain)} messages, and Paxos Commit ${count(replicated)}: ${replicated[0]}`
  )
}

// ---- partitions

/** Returns the model with a permanent partition that starts at any moment, and separates this node from the others. */
const parted = <P extends Vocabulary, H>(model: SystemModel<P, H>, alone: NodeId): SystemModel<P, H> => ({
  ...model,
  partitions: { cuts: [between([alone], model.nodes.filter((node) => node !== alone))], blocked: "drop" },
  faults: { ...model.faults, partitions: 1 }
})

/**
 * The same for models that are too large for this, or whose time model has no partitions. The partition starts at one
 * point of the protocol, after messages of these kinds.
 */
const partedAfter = <P extends Speaking, H>(
  model: SystemModel<P, H>,
  alone: NodeId,
  before: ReadonlyArray<P["message"]["_tag"]>
): SystemModel<P, H> => ({
  ...model,
  protocol: (node): Protocol<P> => {
    const own = protocolOf(model, node)
    return {
      ...own,
      onMessage: (state, from, message, out) =>
        (node === alone) === (from === alone) || before.includes(message._tag)
          ? own.onMessage(state, from, message, out)
          : state
    }
  }
})

const [, first, last] = Commits.nodes as [NodeId, NodeId, NodeId]

const replicated = paxosCommit({ f: 1, participants: 1, takeovers: 1 })

const threePhases = "three-phase commit of 3 nodes in synchronous rounds"

/**
 * @since 0.2.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Result",
    number: "Paxos Commit",
    statement: "with F = 0 it is two-phase commit; with F = 1 it does not block",
    witnesses: [
      {
        claim: "F = 0: a commit takes the same messages as in two-phase commit",
        bounds: "a coordinator and 2 participants, no fault, every order of messages",
        predicted: "Holds",
        run: () => sameMessages(0)
      },
      {
        claim: "a commit takes the same messages as in two-phase commit",
        bounds: "a coordinator and 2 participants, no fault, every order of messages",
        predicted: "Violated",
        without: "F = 0: with F = 1 there are 3 acceptors",
        run: () => sameMessages(1)
      },
      {
        claim: "F = 1: all nodes that stay up make the same decision, whichever node crashes",
        bounds: "a coordinator, a participant and a third acceptor; 1 crash of any; messages arrive in time",
        predicted: "Holds",
        run: () => system(paxosCommit({ f: 1, participants: 1, isTimed: true, faults: { crashes: 1 } }), both)
      },
      {
        claim: "all nodes that stay up decide, whichever node crashes",
        bounds: "a coordinator and a participant; 1 crash of any; messages arrive in time",
        predicted: "Violated",
        without: "F = 1: it blocks like two-phase commit",
        run: () => system(paxosCommit({ f: 0, participants: 1, isTimed: true, faults: { crashes: 1 } }), termination)
      }
    ]
  },
  {
    kind: "Result",
    number: "Skeen",
    statement: "during a partition, no commit protocol has both agreement and termination",
    witnesses: [
      {
        claim: "three-phase commit: both sides of a partition make the same decision",
        bounds: `${threePhases}; a participant is cut off after the votes`,
        predicted: "Violated",
        run: () => system(partedAfter(threePhaseCommit(), last, ["Ask", "Yes", "No"]), agreement)
      },
      {
        claim: "three-phase commit: all nodes that stay up make the same decision",
        bounds: `${threePhases}; 2 crashes of any`,
        predicted: "Holds",
        without: "the partition",
        run: () => system(threePhaseCommit(2), both)
      },
      {
        claim: "two-phase commit keeps agreement",
        bounds: "a coordinator and 2 participants, one of which is cut off at any moment",
        predicted: "Holds",
        run: () => system(parted(twoPhaseCommit({ participants: 2 }), last), agreement)
      },
      {
        claim: "two-phase commit: both sides decide; the side without the coordinator blocks",
        bounds: "a coordinator and 2 participants, one of which is cut off at any moment",
        predicted: "Violated",
        run: () => system(parted(twoPhaseCommit({ participants: 2 }), last), termination)
      },
      {
        claim: "Paxos Commit keeps agreement",
        bounds: "F = 1; a participant is cut off after its yes; a node takes the lead once",
        predicted: "Holds",
        run: () => system(partedAfter(replicated, first, ["Prepare", "Yes"]), agreement)
      },
      {
        claim: "Paxos Commit: both sides decide; the side without a majority blocks",
        bounds: "F = 1; a participant is cut off after its yes; a node takes the lead once",
        predicted: "Violated",
        run: () => system(partedAfter(replicated, first, ["Prepare", "Yes"]), termination)
      }
    ]
  }
]
