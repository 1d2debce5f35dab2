/**
 * Verifies agreement with Byzantine nodes: oral messages in rounds, and one round of echoes without a clock.
 *
 * Guarantee: with n = 3f + 1 everything holds, whichever node is faulty. With n = 3f it does not.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import type { Words as Echoes } from "../../../protocols/consistent-broadcast/ConsistentBroadcast.js"
import { consistentBroadcast } from "../../../protocols/consistent-broadcast/ConsistentBroadcast.js"
import type { Words as Orders } from "../../../protocols/oral-messages/OralMessages.js"
import { oralMessages } from "../../../protocols/oral-messages/OralMessages.js"
import type { Powers } from "../../model/Adversary.js"
import * as Adversary from "../../model/Adversary.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Row, Subject } from "../../model/Pack.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { asynchronous, synchronous } from "../../model/TimeModel.js"
import { makeSystem } from "../internal/models.js"
import * as Broadcast from "../packs/Broadcast.js"
import * as Consensus from "../packs/Consensus.js"
import * as Observer from "../packs/Observer.js"
import { system } from "../packs/Rows.js"

const nodesOf = (count: number): ReadonlyArray<NodeId> => ["a", "b", "c", "d"].slice(0, count).map(NodeIds.make)

/** The first node sends a value. The faulty node is the last one, or the first itself. */
const liarOf = (count: number, who: "first" | "last"): NodeId => nodesOf(count).at(who === "first" ? 0 : -1)!

const betrayed = <P extends Vocabulary & { readonly event: number }>(of: {
  readonly name: string
  readonly count: number
  readonly who: "first" | "last"
  readonly time: TimeModel
  readonly protocol: Protocol<P>
  readonly powers: Omit<Powers<P["message"]>, "targets">
}): SystemModel<P, Observer.Told<number>> => {
  const nodes = nodesOf(of.count)
  const liar = liarOf(of.count, of.who)
  const isClocked = of.time.kind === "synchronous"
  const adversary = Adversary.protocol<P>({
    ...of.powers,
    targets: nodes.filter((node) => node !== liar),
    inRounds: isClocked
  })
  return makeSystem<P, Observer.Told<number>>({
    name: of.name,
    nodes,
    protocol: (node) => node === liar ? adversary : of.protocol,
    network: isClocked ? NetworkModels.unordered() : NetworkModels.set(),
    time: of.time,
    history: Observer.told((value: number) => value),
    properties: []
  })
}

const setting = (count: number, who: "first" | "last", first: string): string =>
  `${count} nodes, ${who === "first" ? `the ${first}` : "another"}`

const messages = (sends: number): string => `${sends} messages of the liar`

const oral = (count: number, who: "first" | "last", m: number, limits: Row["limits"]): Row => {
  const nodes = nodesOf(count)
  const [commander] = nodes as [NodeId]
  const liar = liarOf(count, who)
  const loyal = nodes.filter((node) => node !== liar)
  return system(
    betrayed<Orders>({
      name: "oral messages",
      count,
      who,
      time: synchronous,
      protocol: oralMessages(commander, 1, m),
      powers: {
        alphabet: [0, 1].map((order) => ({ path: who === "first" ? [commander] : [commander, liar], order })),
        sends: count - 1
      }
    }),
    Consensus.claims({
      nodes: loyal,
      isUp: Observer.isUp(nodes),
      // a faulty commander has not given an order
      proposed: () => who === "first" ? [0, 1] : [1],
      validity: "unanimity",
      decided: ({ history }, node) => Observer.by(history, node)
    }),
    { byzantine: 1, bound: messages(count - 1), setting: setting(count, who, "commander"), limits }
  )
}

/** Oral messages. */
export const oralSubject: Subject = {
  name: "oral-messages",
  summary: "the Byzantine generals' OM(1): a commander orders 1, and one general is a traitor",
  pack: Consensus.pack,
  mutants: { "one-round-short": "lieutenants do not tell each other which order they received" },
  rows: (mutant) => {
    const m = mutant === "one-round-short" ? 0 : 1
    const torn = "n = 3f: a lieutenant cannot know which of the other two lies"
    return [
      oral(3, "first", m, {}),
      oral(3, "last", m, { agreement: torn, validity: torn }),
      oral(4, "first", m, {}),
      oral(4, "last", m, {})
    ]
  }
}

const echoes = (count: number, who: "first" | "last", quorum: number, sends: number, limits: Row["limits"]): Row => {
  const nodes = nodesOf(count)
  const [sender] = nodes as [NodeId]
  const liar = liarOf(count, who)
  const tags = who === "first" ? (["Say", "Echo"] as const) : (["Echo"] as const)
  return system(
    betrayed<Echoes>({
      name: "consistent broadcast",
      count,
      who,
      time: asynchronous,
      protocol: consistentBroadcast({ sender, value: 1, quorum }),
      powers: { alphabet: tags.flatMap((_tag) => [1, 2].map((value) => ({ _tag, value }))), sends }
    }),
    Broadcast.claims<System<Echoes, Observer.Told<number>>, number>({
      nodes: nodes.filter((node) => node !== liar),
      isUp: Observer.isUp(nodes),
      deeds: ({ history }, node) => deeds(history, node, sender, liar),
      bearsLiars: true
    }),
    {
      byzantine: 1,
      bound: sends === 0 ? undefined : messages(sends),
      setting: `${setting(count, who, "sender")}${sends === 0 ? ", silent" : ""}, quorums of ${quorum}`,
      limits
    }
  )
}

/** The sender broadcasts 1 at some time. Integrity requires no more than that it may. */
const deeds = (
  history: Observer.Told<number>,
  node: string,
  sender: NodeId,
  liar: NodeId
): ReadonlyArray<Broadcast.Deed<number>> => [
  ...(node === sender && sender !== liar ? [{ _tag: "Broadcast", message: 1 } as const] : []),
  ...Observer.by(history, node).map((message) => ({ _tag: "Deliver", from: sender, message }) as const)
]

/** Echoes. */
export const echoSubject: Subject = {
  name: "consistent-broadcast",
  summary: "consistent broadcast: the sender broadcasts 1, and one node lies or is silent",
  pack: Broadcast.pack,
  mutants: {},
  rows: () => {
    const partial = { agreement: "it does not guarantee totality: a Byzantine sender may reach only some nodes" }
    const blocked = "n = 3f: quorums that share a correct node are larger than the number of correct nodes"
    return [
      echoes(3, "first", 2, 4, { consistency: "n = 3f: two quorums may share only the Byzantine node", ...partial }),
      echoes(3, "last", 3, 0, { validity: blocked, "delivery possible": blocked }),
      echoes(4, "first", 3, 4, partial),
      echoes(4, "last", 3, 3, {}),
      echoes(4, "last", 3, 0, {})
    ]
  }
}
