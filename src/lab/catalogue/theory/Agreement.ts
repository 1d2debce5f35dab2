/**
 * Witnesses of 4.3.1: Byzantine fault tolerance, with the PBFT that runs in production and with a naive version.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import { symbolic } from "../../../protocols/pbft/Authenticator.js"
import * as Certificates from "../../../protocols/pbft/Certificates.js"
import * as Config from "../../../protocols/pbft/Config.js"
import { emptyDurable } from "../../../protocols/pbft/Durable.js"
import * as Pbft from "../../../protocols/pbft/Pbft.js"
import { published } from "../../../protocols/pbft/Rules.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import { run } from "../../simulation/Simulation.js"
import { batchesOf, claims, orderOf, pbft, signed } from "../checked/Pbft.js"
import type { Words } from "../checked/PbftBugs.js"
import { planted } from "../checked/PbftBugs.js"
import { makeSystem } from "../internal/models.js"
import { make as cluster } from "../scenarios/PbftKeyValue.js"
import { agreement as seedAgreement } from "./seed/Byzantine.js"
import type { Outcome, Row } from "./Witness.js"
import { measured, system } from "./Witness.js"

// ---- a primary that tells two stories, each with votes in the names of others

/** Messages, each with the name of its claimed sender. */
interface Story {
  readonly _tag: "Story"
  readonly said: ReadonlyArray<{ readonly name: NodeId; readonly message: Words["message"] }>
}

interface Telling extends Vocabulary {
  readonly state: Words["state"]
  readonly message: Words["message"] | Story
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
 * PBFT with four replicas. `isVerified` says whether names and signatures are checked, by the handshake of the network
 * and by the `Authenticator`.
 */
const twoStories = (isVerified: boolean): SystemModel<Telling, undefined> => {
  const configOf = (node: NodeId) => {
    const authenticator = symbolic(node)
    return Config.make({
      machine,
      nodes,
      faults: 1,
      authenticator: isVerified ? authenticator : { ...authenticator, verify: () => true }
    })
  }
  const own = configOf(liar)
  const order = orderOf(own, liar)
  const stories = batchesOf(order).map((batch): Story => {
    const digest = Certificates.batchDigest(own, batch)
    return {
      _tag: "Story",
      said: [
        { name: liar, message: { _tag: "PrePrepare", proposal: signed(own, "PrePrepare", 0, digest), batch } },
        ...correct.map((name) => ({
          name,
          message: { _tag: "Prepare", ...signed(own, "Prepare", 0, digest) } as const
        })),
        ...nodes.map((name) => ({ name, message: { _tag: "Commit", view: 0, sequence: 1, digest } as const }))
      ]
    }
  })
  const telling: Protocol<Vocabulary & { readonly message: Story; readonly state: object }> = {
    name: "liar",
    start: (_, __, out) => {
      for (const [i, node] of correct.entries()) out.send(node, stories[i % stories.length]!)
      return {}
    },
    onMessage: (state) => state
  }
  const hearing = (node: NodeId): Protocol<Telling> => {
    const protocol: Protocol<Words> = Pbft.protocol(configOf(node))
    return {
      ...protocol,
      durable: { empty: emptyDurable, fold: published.fold },
      onMessage: (state, from, message, out) =>
        message._tag === "Story"
          ? message.said
            .filter(({ name }) => name !== node && (!isVerified || name === from))
            .reduce((now, { message, name }) => protocol.onMessage(now, name, message, out), state)
          : protocol.onMessage(state, from, message, out)
    }
  }
  return makeSystem<Telling, undefined>({
    name: "pbft",
    nodes,
    // the model needs only an encoding of a node's state
    protocol: (node) => node === liar ? telling as unknown as Protocol<Telling> : hearing(node),
    network: NetworkModel.unordered(),
    faults: { timers: { progress: 0, status: 0 } },
    history: noHistory,
    properties: claims(nodes, liar)
  })
}

// ---- in the simulator

/** PBFT with four replicas and clients of its key-value store. The seed decides how one replica lies. */
const simulated = (): Outcome => {
  const table = [1, 2, 3, 4, 5].map((seed) => {
    const report = run(cluster({ nodes: 4 }), {
      seed,
      strategy: "random",
      faults: "byzantine",
      duration: 1_000,
      calm: 4_000
    })
    return { seed, operations: report.operations, violations: report.violations.length }
  })
  const operations = table.reduce((sum, line) => sum + line.operations, 0)
  const violations = table.reduce((sum, line) => sum + line.violations, 0)
  return measured(
    operations > 0 && violations === 0,
    `${operations} operations answered, ${violations} violations`,
    table
  )
}

// ---- the rows

const agreement = "PbftAgreement"
const executed = "a batch is executed"
const invariants = [agreement, "PreparedUnique", "ExecutedInOrder"]

const stories = "4 replicas, f = 1; the primary tells them different stories, with votes in the names of all; view 0"
const silent = "4 replicas, f = 1; the primary is silent"
const lies = "the primary says everything that it can sign, in view 0"
const seedBounds = "4 nodes, f = 1, none of which lies; asynchronous"

/**
 * @since 0.2.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def",
    number: "4.3.1",
    statement: "BFT = (N, f, P, V, A): V verifies the senders of messages, and A, the view change, ensures progress",
    witnesses: [
      {
        claim: "V: correct replicas execute the same orders",
        bounds: stories,
        predicted: "Holds",
        run: () => system(twoStories(true), invariants)
      },
      {
        claim: "correct replicas execute the same orders",
        bounds: stories,
        predicted: "Violated",
        without: "V: senders and signatures are not checked",
        run: () => system(twoStories(false), agreement, { exhaustive: false })
      },
      {
        claim: "A: an order can be executed",
        bounds: `${silent}; patience ends 3 times`,
        predicted: "Holds",
        run: () =>
          system(pbft({ nodes: 4, liar: "primary", says: "nothing", timeouts: 3 }), executed, {
            exhaustive: false,
            order: "depth"
          })
      },
      {
        claim: "an order can be executed",
        bounds: silent,
        predicted: "Violated",
        without: "A: no replica changes the view",
        run: () => system(pbft({ nodes: 4, liar: "primary", says: "nothing", timeouts: 0 }), executed)
      }
    ]
  },
  {
    kind: "Alg",
    number: "4.3.1",
    statement: "prepare, commit, decide with Byzantine nodes",
    witnesses: [
      {
        claim:
          "correct replicas execute the same orders, and an order can be executed, if one of four replicas is silent",
        bounds: "4 replicas, of which a backup is silent; view 0; every order of messages",
        predicted: "Holds",
        run: () => system(pbft({ nodes: 4, liar: "backup", says: "nothing", timeouts: 0 }), [...invariants, executed])
      },
      {
        claim: "correct replicas execute the same orders, whatever one of four replicas sends",
        bounds: `4 replicas; ${lies}; the first 20,000 of 1,301,419 states`,
        predicted: "Incomplete",
        run: () => system(pbft({ nodes: 4, liar: "primary", timeouts: 0 }), invariants, { maxStates: 20_000 })
      },
      {
        claim: "every invariant holds, and clients get answers, while one of four replicas lies",
        bounds: "5 seeds: 1 s in which a replica lies and messages are late, repeated and reordered, and 4 s after it",
        predicted: "Measured",
        run: simulated
      },
      {
        claim: "correct replicas execute the same orders",
        bounds: `3 replicas; ${lies}`,
        predicted: "Violated",
        without: "the fourth replica",
        run: () => system(pbft({ nodes: 3, liar: "primary", timeouts: 0 }), agreement, { exhaustive: false })
      },
      {
        claim: "no two batches are prepared for the same sequence number",
        bounds: `4 replicas; ${lies}`,
        predicted: "Violated",
        without: "the check that votes are for the same batch: they are only counted",
        run: () =>
          system(
            pbft({ nodes: 4, liar: "primary", timeouts: 0, plant: planted("B2-votes-unmatched") }),
            "PreparedUnique",
            { exhaustive: false }
          )
      },
      {
        claim: "the naive algorithm: no two values are decided",
        bounds: `${seedBounds}; 2 propose`,
        predicted: "Violated",
        run: () => system(seedAgreement(2, false), "agreement", { exhaustive: false })
      },
      {
        claim: "the naive algorithm: no two values are decided",
        bounds: `${seedBounds}; 2 propose`,
        predicted: "Holds",
        without: "the freedom to prepare a second value in a round",
        run: () => system(seedAgreement(2, true), "agreement")
      },
      {
        claim: "the naive algorithm: every node decides",
        bounds: `${seedBounds}; 1 proposes`,
        predicted: "Violated",
        run: () => system(seedAgreement(1, false), "termination")
      }
    ]
  }
]
