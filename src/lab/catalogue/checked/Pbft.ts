/**
 * The PBFT of this package, from the file that runs in production, as a finite model: correct replicas and a Byzantine
 * one.
 *
 * Guarantee: every invariant of `lab/catalogue/invariants/pbft/Invariants` in every reachable state, whichever messages the Byzantine
 * replica sends, to whom and when. It sends all of them to all others at the start, and the network may delay any of
 * them forever.
 * Model: asynchronous. Messages may be delayed forever and overtaken. Writes are durable at once. Signatures are
 * symbols that cannot be forged. From the start, every correct replica knows an order of a client of the Byzantine one,
 * so its patience may end. This has a budget.
 *
 * Checked, with every claim true in every state: 4 replicas, the primary lies, view 0: 1,301,419 distinct states, depth
 * 20. `PbftViews` covers what follows. With 3 replicas, two of them execute different batches after 4 steps.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import { requestId } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { symbolic } from "../../../protocols/pbft/Authenticator.js"
import * as Certificates from "../../../protocols/pbft/Certificates.js"
import * as Config from "../../../protocols/pbft/Config.js"
import { genesis } from "../../../protocols/pbft/Durable.js"
import * as Pbft from "../../../protocols/pbft/Pbft.js"
import type { Rules } from "../../../protocols/pbft/Rules.js"
import { published } from "../../../protocols/pbft/Rules.js"
import type { Batch, Order, Prepared, Proposal } from "../../../protocols/pbft/Types.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import { makeSystem } from "../internal/models.js"
import * as Invariants from "../invariants/pbft/Invariants.js"
import type { Plant, Words } from "./PbftBugs.js"
import { mutantsOf, planted } from "./PbftBugs.js"
import { endOf, isPossible } from "./PbftEnds.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /** 4, or 3 with quorums of 2, which is what remains of them without a silent replica. */
  readonly nodes: number
  /** The Byzantine replica: the primary of view 0, or a replica that is not a primary in the first views. */
  readonly liar: "primary" | "backup"
  /** Whether it sends everything that it can, or nothing. Defaults to everything. */
  readonly says?: "everything" | "nothing" | undefined
  /** How often patience may end, at all replicas together. */
  readonly timeouts: number
  readonly plant?: Plant | undefined
}

/**
 * Builds the model.
 *
 * @since 0.1.0
 * @category constructors
 */
export const pbft = ({ liar: who, nodes: count, plant, says, timeouts }: Options): SystemModel<Words, undefined> => {
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const liar = who === "primary" ? nodes[0]! : nodes.at(-1)!
  const correct = nodes.filter((node) => node !== liar)
  const rules = plant?.rules ?? (count < 4 ? planted("B1-too-few-replicas").rules : undefined) ?? published
  const configOf = (node: NodeId) => clusterOf(nodes, node, rules)
  const order = orderOf(configOf(liar), liar)
  const votes = (view: number) => votesOf(configOf(liar), liar, order, view)
  const next = () => [...votes(1), leavingOf(configOf(liar), liar, [])]
  const words = says === "nothing" ? [] : [...votes(0), ...(timeouts > 0 ? next() : [])]
  return makeSystem<Words, undefined>({
    name: "pbft",
    nodes,
    protocol: (node) => node === liar ? saying(words, correct) : minding(Pbft.protocol(configOf(node)), order),
    network: NetworkModels.unordered(),
    faults: { timers: { progress: timeouts, status: 0 } },
    history: noHistory,
    properties: [
      ...claims(nodes, liar),
      ...(who === "primary" && count === 4 && timeouts === 0 && plant === undefined
        ? [{
          name: "ViewEndsAsAssumed",
          kind: "always" as const,
          reads: "nodes" as const,
          holds: ({ nodes: locals }: Locals) => isPossible(locals.slice(1).map(({ state }) => endOf(state)))
        }]
        : [])
    ]
  })
}

interface Locals {
  readonly nodes: ReadonlyArray<{ readonly state: Words["state"] }>
}

/**
 * Returns the claims of the model: the invariants of all correct replicas, and that a batch can be executed.
 *
 * @internal
 */
export const claims = (nodes: ReadonlyArray<NodeId>, liar: NodeId) => [
  ...Invariants.all.map(({ name, violated }) => ({
    name,
    kind: "always" as const,
    reads: "nodes" as const,
    holds: ({ nodes: locals }: Locals) => violated(locals.filter((_, i) => nodes[i] !== liar), 256) === undefined
  })),
  {
    name: "a batch is executed",
    kind: "sometimes" as const,
    reads: "nodes" as const,
    holds: ({ nodes: locals }: Locals) => locals.some(({ state }, i) => nodes[i] !== liar && state.executed > 0)
  }
]

/** The configuration of a replica with the key-value store. */
export type Cluster = Config.Config<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/**
 * Returns the configuration of a replica with the key-value store. It tolerates one faulty replica, and its signatures
 * are symbols.
 *
 * @internal
 */
export const clusterOf = (nodes: ReadonlyArray<NodeId>, node: NodeId, rules: Rules): Cluster =>
  Config.make<KeyValue.Store, KeyValue.Command, KeyValue.Result>({
    machine,
    nodes,
    faults: 1,
    authenticator: symbolic(node),
    rules
  })

/**
 * Returns the order of a client of this replica.
 *
 * @internal
 */
export const orderOf = (config: Cluster, origin: NodeId): Order<KeyValue.Command> => {
  const order = { origin, id: requestId(1, 1), operation: { _tag: "Read" } } as const
  return { ...order, signature: config.authenticator.sign(Certificates.orderText(config, order)) }
}

/** A replica that knows the order from the start. */
const minding = (protocol: Protocol<Words>, order: Order<KeyValue.Command>): Protocol<Words> => ({
  ...protocol,
  start: (self, durable, out) =>
    protocol.onMessage(protocol.start(self, durable, out), order.origin, { _tag: "Order", order }, out)
})

/** Sends all these messages to all targets, and then nothing. */
const saying = (words: ReadonlyArray<Words["message"]>, targets: ReadonlyArray<NodeId>): Protocol<Words> => {
  const liar: Protocol<Vocabulary & { readonly message: Words["message"]; readonly state: object }> = {
    name: "liar",
    start: (_, __, out) => {
      for (const target of targets) for (const word of words) out.send(target, word)
      return {}
    },
    onMessage: (state) => state
  }
  // the model needs only an encoding of a node's state
  return liar as unknown as Protocol<Words>
}

/**
 * Returns the possible batches: the null request, and the order.
 *
 * @internal
 */
export const batchesOf = (order: Order<KeyValue.Command>): ReadonlyArray<Batch<KeyValue.Command>> => [[], [order]]

/**
 * Returns a signed proposal for the first sequence, or a vote for one.
 *
 * @internal
 */
export const signed = (config: Cluster, kind: "PrePrepare" | "Prepare", view: number, digest: string): Proposal => ({
  view,
  sequence: 1,
  digest,
  signature: Certificates.sign(config, kind, view, 1, digest)
})

/**
 * Returns what the Byzantine replica can send about the first sequence in a view, for each batch.
 *
 * @internal
 */
export const votesOf = (
  config: Cluster,
  liar: NodeId,
  order: Order<KeyValue.Command>,
  view: number
): ReadonlyArray<Words["message"]> =>
  batchesOf(order).flatMap((batch): ReadonlyArray<Words["message"]> => {
    const digest = Certificates.batchDigest(config, batch)
    return [
      Certificates.primaryOf(config, view) === liar
        ? { _tag: "PrePrepare", proposal: signed(config, "PrePrepare", view, digest), batch }
        : { _tag: "Prepare", ...signed(config, "Prepare", view, digest) },
      { _tag: "Commit", view, sequence: 1, digest }
    ]
  })

/**
 * Returns the message with which the Byzantine replica leaves view 0, and claims that these batches were prepared.
 *
 * @internal
 */
export const leavingOf = (config: Cluster, liar: NodeId, prepared: ReadonlyArray<Prepared>): Words["message"] => {
  const content = { checkpoint: genesis, prepared }
  const signature = Certificates.sign(config, "ViewChange", 1, 0, Certificates.changeDigest(config, content))
  return { _tag: "ViewChange", change: { view: 1, signer: liar, ...content, signature } }
}

/** The bugs that the model shows with its defaults. The others need a restart, a checkpoint or another view. */
const found = ["B1-too-few-replicas", "B2-votes-unmatched", "B15-second-proposal", "B22-prepared-by-few"]

/** The entry for the catalogue. */
export const pbftEntry: Entry = systemEntry(
  {
    name: "pbft",
    summary: "PBFT, the code that runs in production, with a Byzantine replica",
    elsewhere: "the rules are those of Castro and Liskov",
    parameters: {
      nodes: whole("number of replicas; with 3, a quorum is 2", 4, 3, 4),
      liar: word("the Byzantine replica", ["primary", "backup"]),
      says: word("what the Byzantine replica sends: everything that it can sign, or nothing", [
        "everything",
        "nothing"
      ]),
      timeouts: whole("maximum number of timeouts after which a replica wants another view", 0, 0, 6)
    },
    mutants: mutantsOf(found),
    bounds: { "B1-too-few-replicas": { nodes: 3 } }
  },
  (values, mutant) => pbft({ ...values, plant: mutant === undefined ? undefined : planted(mutant) })
)
