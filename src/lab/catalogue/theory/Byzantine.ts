/**
 * Witnesses of 4.3.1: how many nodes tolerate f Byzantine ones, and the effect of signatures and synchrony.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type * as Broadcasts from "../../../protocols/consistent-broadcast/ConsistentBroadcast.js"
import { consistentBroadcast } from "../../../protocols/consistent-broadcast/ConsistentBroadcast.js"
import { dolevStrong, signaturesBut } from "../../../protocols/dolev-strong/DolevStrong.js"
import { oralMessages } from "../../../protocols/oral-messages/OralMessages.js"
import type { Powers } from "../../model/Adversary.js"
import * as Adversary from "../../model/Adversary.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { asynchronous, synchronous } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import * as Consensus from "../packs/Consensus.js"
import type { Told } from "../packs/Observer.js"
import * as Observer from "../packs/Observer.js"
import { inRing } from "./Hexagon.js"
import type { Outcome, Row } from "./Witness.js"
import { each, system } from "./Witness.js"

/** One of these nodes broadcasts a value, and one of them, possibly the same, is Byzantine. */
const betrayed = <P extends Vocabulary & { readonly event: number }>(of: {
  readonly name: string
  readonly nodes: ReadonlyArray<NodeId>
  readonly liar: NodeId
  readonly said: number
  readonly time: TimeModel
  readonly protocol: Protocol<P>
  readonly powers: Omit<Powers<P["message"]>, "targets">
}): SystemModel<P, Told<number>> => {
  const { liar, nodes } = of
  const honest = nodes.filter((node) => node !== liar)
  const adversary = Adversary.protocol<P>({ ...of.powers, targets: honest, inRounds: of.time.kind === "synchronous" })
  return makeSystem<P, Told<number>>({
    name: of.name,
    nodes,
    protocol: (id) => id === liar ? adversary : of.protocol,
    network: of.time.kind === "synchronous" ? NetworkModel.unordered() : NetworkModel.set(),
    time: of.time,
    history: Observer.told((value: number) => value),
    properties: Consensus.claims<System<P, Told<number>>, number>({
      nodes: honest,
      isUp: Observer.isUp(nodes),
      // a Byzantine sender has not proposed anything
      proposed: () => liar === nodes[0] ? [0, 1, 2] : [of.said],
      validity: "unanimity",
      decided: ({ history }, node) => Observer.by(history, node)
    })
  })
}

const nodesOf = (n: number): ReadonlyArray<NodeId> => Array.from({ length: n }, (_, i) => NodeIds.make(`n${i + 1}`))

// ---- asynchronous: one round of echoes

type Fault = "liar" | "silent"

/**
 * Consistent broadcast with n nodes. The first one broadcasts 1. `place` is the faulty node.
 *
 * @since 0.1.0
 * @category constructors
 */
export const broadcast = (
  n: number,
  quorum: number,
  place: number,
  fault: Fault,
  lies = place === 0 ? 2 * (n - 1) : n - 1
): SystemModel<Broadcasts.Words, Told<number>> => {
  const nodes = nodesOf(n)
  const messages = (["Say", "Echo"] as const).flatMap((_tag) => [1, 2].map((value) => ({ _tag, value })))
  return betrayed<Broadcasts.Words>({
    name: "consistent broadcast",
    nodes,
    liar: nodes[place]!,
    said: 1,
    time: asynchronous,
    protocol: consistentBroadcast({ sender: nodes[0]!, value: 1, quorum }),
    powers: {
      alphabet: messages.filter(({ _tag }) => _tag === "Echo" || place === 0),
      sends: fault === "silent" ? 0 : lies
    }
  })
}

const safety = ["agreement", "validity"]

/** For every choice of the Byzantine node. */
const safe = (n: number, quorum: number): Outcome =>
  each([0, 1].map((place) => () => system(broadcast(n, quorum, place, "liar"), safety, { exhaustive: false })))

// ---- synchronous: oral and signed messages

/** Both orders, for every choice of the Byzantine node. */
const oral = (n: number, m: number): Outcome => {
  const nodes = nodesOf(n)
  const [commander, second] = nodes as [NodeId, NodeId]
  return each([commander, second].flatMap((liar) =>
    [0, 1].map((order) => () =>
      system(
        betrayed({
          name: `OM(${m})`,
          nodes,
          liar,
          said: order,
          time: synchronous,
          protocol: oralMessages(commander, order, m),
          powers: {
            alphabet: [0, 1].map((order) => ({
              path: liar === commander ? [commander] : [commander, liar],
              order
            })),
            sends: n - 1
          }
        }),
        [...safety, "termination"]
      )
    )
  ))
}

/** For every choice of the Byzantine node. */
const signed = (f: number, isForgeable: boolean): Outcome => {
  const nodes = nodesOf(3)
  const [sender, second] = nodes as [NodeId, NodeId, NodeId]
  return each([sender, second].map((liar) => () =>
    system(
      betrayed({
        name: "Dolev-Strong",
        nodes,
        liar,
        said: 1,
        time: synchronous,
        protocol: dolevStrong(sender, 1, f),
        powers: {
          alphabet: [1, 2].map((value) => ({ value, signers: liar === sender ? [sender] : [sender, liar] })),
          sends: 4,
          ...(isForgeable ? {} : { signatures: signaturesBut(liar) })
        }
      }),
      [...safety, "termination"]
    )
  ))
}

// ---- the rows

const echoes =
  "one round of echoes, asynchronous, messages may be repeated; the sender or another node may send anything to any node"

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Thm",
    number: "4.3.1",
    statement:
      "f Byzantine nodes require n >= 3f + 1: under partial synchrony even with signatures, under synchrony only without them",
    witnesses: [
      {
        claim: "agreement and validity with n = 4, quorum 3, whichever node lies",
        bounds: `${echoes}; 6 lies of the sender, 3 of another`,
        predicted: "Holds",
        run: () => safe(4, 3)
      },
      {
        claim: "all correct nodes deliver with n = 4, quorum 3, if one node is silent",
        bounds: echoes,
        predicted: "Holds",
        run: () => system(broadcast(4, 3, 1, "silent"), "termination")
      },
      {
        claim: "agreement and validity with n = 3, quorum 2",
        bounds: `${echoes}; 4 lies of the sender, 2 of another`,
        predicted: "Violated",
        without: "the fourth node",
        run: () => safe(3, 2)
      },
      {
        claim: "agreement and validity with n = 3, quorum 3",
        bounds: `${echoes}; 4 lies of the sender, 2 of another`,
        predicted: "Holds",
        without: "the fourth node, and a quorum that remains if one node is silent",
        run: () => safe(3, 3)
      },
      {
        claim: "all correct nodes deliver with n = 3, quorum 3, if one node is silent",
        bounds: echoes,
        predicted: "Violated",
        without: "the fourth node",
        run: () => system(broadcast(3, 3, 1, "silent"), "termination")
      }
    ]
  },
  {
    kind: "Pf",
    number: "4.3.1",
    statement: "n - f >= q and 2q - n >= f + 1, hence n >= 3f + 1",
    witnesses: [
      {
        claim: "agreement and validity with n = 4, quorum 2: 2q - n < f + 1",
        bounds: `${echoes}; 4 lies of the sender`,
        predicted: "Violated",
        without: "a correct node in the intersection of any two quorums",
        run: () => system(broadcast(4, 2, 0, "liar", 4), "agreement", { exhaustive: false })
      },
      {
        claim: "all correct nodes deliver with n = 4, quorum 4, if one node is silent: n - f < q",
        bounds: echoes,
        predicted: "Violated",
        without: "a quorum of nodes that are not silent",
        run: () => system(broadcast(4, 4, 1, "silent"), "termination")
      },
      {
        claim: "OM(1): agreement, validity and termination with n = 4",
        bounds: "synchronous; commander or lieutenant lies; both orders; oral messages",
        predicted: "Holds",
        run: () => oral(4, 1)
      },
      {
        claim: "OM(1): agreement, validity and termination with n = 3",
        bounds: "synchronous; commander or lieutenant lies; both orders; oral messages",
        predicted: "Violated",
        without: "the fourth node",
        run: () => oral(3, 1)
      },
      {
        claim: "OM(0): agreement, validity and termination with n = 4",
        bounds: "synchronous; commander or lieutenant lies; both orders; oral messages",
        predicted: "Violated",
        without: "the second round",
        run: () => oral(4, 0)
      },
      {
        claim: "Dolev-Strong: agreement, validity and termination with n = 3",
        bounds: "synchronous, 2 rounds; sender or another lies; signatures are symbols",
        predicted: "Holds",
        run: () => signed(1, false)
      },
      {
        claim: "Dolev-Strong: agreement, validity and termination with n = 3",
        bounds: "synchronous, 2 rounds; sender or another lies",
        predicted: "Violated",
        without: "signatures that cannot be forged",
        run: () => signed(1, true)
      },
      {
        claim: "Dolev-Strong: agreement, validity and termination with n = 3",
        bounds: "synchronous, 1 round; sender or another lies",
        predicted: "Violated",
        without: "the round f + 1",
        run: () => signed(0, false)
      },
      {
        claim: "some unsigned protocol of 3 nodes has agreement and validity in the hexagon of the proof",
        bounds: "2 protocols, 2 copies of each of their nodes in a ring, one run each",
        predicted: "Violated",
        run: () => inRing(true)
      },
      {
        claim: "each of these protocols has agreement and validity",
        bounds: "2 protocols, 3 nodes, all proposals of 0 and 1",
        predicted: "Holds",
        without: "the Byzantine node",
        run: () => inRing(false)
      }
    ]
  }
]
