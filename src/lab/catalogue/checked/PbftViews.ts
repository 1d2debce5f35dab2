/**
 * The view change of the PBFT of this package, from the file that runs in production, as a finite model: what happens
 * after everything that a lying primary can leave behind in view 0.
 *
 * Guarantee: in every reachable state in which view 1 has begun somewhere, it began with everything that was executed
 * in view 0. This holds for every end of view 0, every claim of the Byzantine replica, and every choice of view changes
 * by the next primary.
 *
 * Two models are as good as one. A replica that has left view 0 ignores its messages, and messages of view 1 only make
 * a replica leave view 0. So in every run the steps of view 0 can be taken first, and no replica sees a difference.
 * Their possible results are an invariant of the model `pbft` (`ViewEndsAsAssumed`). Here the Byzantine replica starts
 * with a choice among them, and the messages of view 0 bring each replica there.
 *
 * Model: as `pbft`, with one sequence. It ends when view 1 begins, in which no replica votes. A genuine certificate
 * names the first backups that can support it, whichever did. The Byzantine replica, which was the primary of view 0,
 * is a backup in view 1, and sends the same claims to all.
 *
 * Checked, with every claim true in every state: one timeout: 932,103 distinct states, depth 18.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Outbox, Protocol, Vocabulary } from "../../../core/Protocol.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import * as Certificates from "../../../protocols/pbft/Certificates.js"
import { emptyDurable } from "../../../protocols/pbft/Durable.js"
import * as Pbft from "../../../protocols/pbft/Pbft.js"
import { published } from "../../../protocols/pbft/Rules.js"
import type { Order, Prepared } from "../../../protocols/pbft/Types.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import { makeSystem } from "../internal/models.js"
import type { Cluster } from "./Pbft.js"
import { batchesOf, claims, clusterOf, leavingOf, orderOf, signed } from "./Pbft.js"
import type { Plant, Words } from "./PbftBugs.js"
import { mutantsOf, planted } from "./PbftBugs.js"
import type { End } from "./PbftEnds.js"
import { possible } from "./PbftEnds.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /** How often patience may end, at all replicas together. */
  readonly timeouts: number
  readonly plant?: Plant | undefined
}

/** The vocabulary of PBFT, with a message that tells a replica how far it got in view 0. */
export interface StagedWords extends Vocabulary {
  readonly state: Words["state"]
  readonly message: Words["message"] | { readonly _tag: "Begin"; readonly end: End }
  readonly timer: Words["timer"]
  readonly request: Words["request"]
  readonly reply: Words["reply"]
  readonly event: Words["event"]
  readonly record: Words["record"]
  readonly durable: Words["durable"]
}

const nodes = ["n1", "n2", "n3", "n4"].map(NodeIds.make)
const [liar, ...correct] = nodes as [NodeId, ...ReadonlyArray<NodeId>]

/**
 * Builds the model.
 *
 * @since 0.1.0
 * @category constructors
 */
export const pbftViews = ({ plant, timeouts }: Options): SystemModel<StagedWords, undefined> => {
  const rules = plant?.rules ?? published
  const configOf = (node: NodeId) => clusterOf(nodes, node, rules)
  const order = orderOf(configOf(liar), liar)
  return makeSystem<StagedWords, undefined>({
    name: "pbft-views",
    nodes,
    protocol: (node) => node === liar ? telling(configOf, order) : beginning(node, configOf, order),
    network: NetworkModels.unordered(),
    faults: { timers: { progress: timeouts, status: 0 } },
    nodeBoundary: ({ state }, node) => node === liar || (state.durable.view <= 1 && state.durable.slots.length <= 1),
    history: noHistory,
    properties: [...claims(nodes, liar), {
      name: "the next view begins everywhere",
      kind: "sometimes",
      reads: "nodes",
      holds: ({ nodes: locals }) => locals.slice(1).every(({ state }) => state.durable.entered !== undefined)
    }]
  })
}

type Configs = (node: NodeId) => Cluster

/** Returns the proof that this was prepared in view 0, with two signatures, or the same with invalid signatures. */
const certificate = (configOf: Configs, digest: string, isGenuine: boolean): Prepared => ({
  ...signed(configOf(liar), "PrePrepare", 0, digest),
  prepares: correct.slice(0, 2).map((signer) => ({
    signer,
    signature: signed(configOf(isGenuine ? signer : liar), "Prepare", 0, digest).signature
  }))
})

/**
 * The Byzantine replica tells all others how view 0 ended, leaves it with a true or false claim, and sends nothing
 * more.
 */
const telling = (configOf: Configs, order: Order<KeyValue.Command>): Protocol<StagedWords> => {
  const config = configOf(liar)
  const digests = batchesOf(order).map((batch) => Certificates.batchDigest(config, batch))
  const ways = possible(digests)
  const protocol: Protocol<Vocabulary & { readonly message: StagedWords["message"]; readonly state: object }> = {
    name: "liar",
    start: (_, __, out) => {
      const ends = ways[out.choose(ways.length, "how view 0 ended")]!
      // what two replicas accepted can be proved to be prepared
      const claims = digests.map((digest) =>
        certificate(configOf, digest, ends.filter((end) => end.digest === digest).length >= 2)
      )
      const prepared = [[], ...claims.map((claim) => [claim])][out.choose(claims.length + 1, "what the liar claims")]!
      const word = leavingOf(config, liar, prepared)
      for (const [i, node] of correct.entries()) {
        out.send(node, { _tag: "Begin", end: ends[i]! })
        out.send(node, word)
      }
      return {}
    },
    onMessage: (state) => state
  }
  // the model needs only an encoding of a node's state
  return protocol as unknown as Protocol<StagedWords>
}

/**
 * A replica that ignores everything until it knows how far it got in view 0. The messages of view 0 then bring it
 * there.
 */
const beginning = (self: NodeId, configOf: Configs, order: Order<KeyValue.Command>): Protocol<StagedWords> => {
  const config = configOf(self)
  const protocol = Pbft.protocol(config)
  const others = correct.filter((node) => node !== self)
  const begin = (start: Words["state"], { digest, reached }: End, out: Outbox<StagedWords>): Words["state"] => {
    let state = start
    const hear = (from: NodeId, message: Words["message"]) => {
      state = protocol.onMessage(state, from, message, unheard(out))
    }
    hear(liar, { _tag: "Order", order })
    if (reached === "nothing") return state
    const batch = batchesOf(order).find((one) => Certificates.batchDigest(config, one) === digest)!
    hear(liar, { _tag: "PrePrepare", proposal: signed(configOf(liar), "PrePrepare", 0, digest), batch })
    if (reached === "accepted") return state
    hear(others[0]!, { _tag: "Prepare", ...signed(configOf(others[0]!), "Prepare", 0, digest) })
    // together with its own vote, which counts when the certificate is on disk, these are a quorum
    if (reached === "executed") {
      for (const from of others) {
        hear(from, { _tag: "Commit", view: 0, sequence: 1, digest })
      }
    }
    return state
  }
  return {
    name: protocol.name,
    durable: { empty: emptyDurable, fold: config.rules.fold },
    start: (context, durable, out) => protocol.start(context, durable, unheard(out)),
    onMessage: (state, from, message, out) => {
      const hasBegun = state.waiting.length > 0 || state.executed > 0
      if (message._tag === "Begin") return hasBegun ? state : begin(state, message.end, out)
      const isOfViews = message._tag === "ViewChange" || message._tag === "NewView" || message._tag === "Status"
      return hasBegun && isOfViews ? protocol.onMessage(state, from, message, out) : state
    },
    onTimer: (state, timer, out) => timer === "propose" ? state : protocol.onTimer!(state, timer, out),
    onDurable: protocol.onDurable!
  }
}

/** Drops the messages of view 0, which no replica would accept any more. */
const unheard = (out: Outbox<StagedWords>): Outbox<Words> => {
  const nothing = () => {}
  return {
    now: { send: nothing, reply: nothing, emit: nothing },
    send: nothing,
    reply: nothing,
    emit: nothing,
    persist: (record) => out.persist(record),
    setTimer: (timer, min, max) => out.setTimer(timer, min, max),
    cancelTimer: (timer) => out.cancelTimer(timer),
    choose: (n, label) => out.choose(n, label)
  }
}

/** The bugs that the model shows with its defaults. */
const found = ["B5-claims-believed", "B22-view-by-few"]

/** The entry for the catalogue. */
export const pbftViewsEntry: Entry = systemEntry(
  {
    name: "pbft-views",
    summary: "the second view of PBFT, after everything that a lying primary can leave behind",
    elsewhere: "the rules are those of Castro and Liskov",
    parameters: {
      timeouts: whole("maximum number of timeouts after which a replica wants another view", 1, 1, 4)
    },
    mutants: mutantsOf(found)
  },
  (values, mutant) => pbftViews({ ...values, plant: mutant === undefined ? undefined : planted(mutant) })
)
