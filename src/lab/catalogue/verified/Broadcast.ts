/**
 * Verifies broadcasts: three nodes, of which two broadcast one message each. A node that crashes in a round has reached
 * only some of the others.
 *
 * Guarantee of the eager broadcast: everything holds with two crashes, and with one lost message, but not with two. The
 * best-effort broadcast loses agreement with the first crash.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import * as Numbers from "../../../core/Numbers.js"
import type { Protocol } from "../../../core/Protocol.js"
import type { Effort, Message, Words } from "../../../protocols/broadcast/Broadcast.js"
import * as Protocols from "../../../protocols/broadcast/Broadcast.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { Row, Subject } from "../../model/Pack.js"
import type { Used } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import { asynchronous, synchronous } from "../../model/TimeModel.js"
import * as Workload from "../../model/Workload.js"
import { deed } from "../checked/Broadcasts.js"
import { makeSystem } from "../internal/models.js"
import * as Broadcast from "../packs/Broadcast.js"
import * as Observer from "../packs/Observer.js"
import { system } from "../packs/Rows.js"

const nodes = ["a", "b", "c"].map(NodeIds.make)

/** The planted bugs of both by name, and of the eager one, because the other one does not relay. */
const mutants = { "deaf-to-itself": "a node ignores its own messages" } as const
const eagerMutants = {
  ...mutants,
  "deliver-copies": "every copy of a message is delivered",
  "blame-the-relay": "a relayed message is delivered as a message of the relaying node",
  "no-relay": "a node delivers messages, but does not relay them"
} as const

type Mutant = keyof typeof eagerMutants

const mutated = (effort: Effort, mutant: Mutant | undefined): Protocol<Words> => {
  const protocol = Protocols.protocol(mutant === "no-relay" ? "best" : effort)
  const hearing = (onMessage: Protocol<Words>["onMessage"]): Protocol<Words> => ({ ...protocol, onMessage })
  switch (mutant) {
    case undefined:
    case "no-relay":
      return protocol
    case "deliver-copies":
      return hearing((state, from, message, out) => {
        const { number, origin, payload } = message
        const before = state.delivered.get(origin)
        if (before !== undefined && Numbers.has(before, number)) {
          out.emit({ _tag: "Delivered", from: origin, payload })
        }
        return protocol.onMessage(state, from, message, out)
      })
    case "blame-the-relay":
      return hearing((state, from, message: Message, out) =>
        protocol.onMessage(state, from, { ...message, origin: from }, out)
      )
    case "deaf-to-itself":
      return hearing((state, from, message, out) =>
        from === state.self.id ? state : protocol.onMessage(state, from, message, out)
      )
  }
}

interface Options {
  readonly effort: Effort
  readonly time?: TimeModel
  readonly faults?: Partial<Used>
  readonly speakers?: number
  readonly limits?: Row["limits"]
}

const broadcast = (
  { effort, faults, limits, speakers = 2, time = asynchronous }: Options,
  mutant: string | undefined
): Row =>
  system(
    makeSystem<Words, Observer.Told<Broadcast.Deed<string>>>({
      name: "broadcast",
      nodes,
      protocol: mutated(effort, mutant as Mutant | undefined), // the verifier has checked the name
      network: NetworkModels.unordered({ lossy: faults?.drops !== undefined }),
      time,
      faults,
      clients: nodes.slice(0, speakers).map((node: NodeId) => Workload.script<Words>([node], [`from ${node}`])),
      history: Observer.told(deed),
      properties: []
    }),
    Broadcast.claims({
      nodes,
      isUp: Observer.isUp(nodes),
      deeds: ({ history }, node) => Observer.by(history, node)
    }),
    { setting: speakers === 1 ? "1 speaker" : `${speakers} speakers`, limits }
  )

const lost = { agreement: "the protocol needs links without loss: both copies that could reach a node were lost" }

/** Reliable broadcast. */
export const eager: Subject = {
  name: "reliable-broadcast",
  summary: "eager broadcast: 3 nodes relay what they deliver",
  pack: Broadcast.pack,
  mutants: eagerMutants,
  rows: (mutant) => [
    broadcast({ effort: "eager" }, mutant),
    broadcast({ effort: "eager", speakers: 1, faults: { crashes: 2 } }, mutant),
    broadcast({ effort: "eager", speakers: 1, faults: { drops: 1 } }, mutant),
    broadcast({ effort: "eager", speakers: 1, faults: { drops: 2 }, limits: lost }, mutant),
    broadcast({ effort: "eager", time: synchronous }, mutant),
    broadcast({ effort: "eager", time: synchronous, faults: { crashes: 1 } }, mutant),
    broadcast({ effort: "eager", time: synchronous, faults: { crashes: 2 } }, mutant)
  ]
}

/** Best-effort broadcast. */
export const bestEffort: Subject = {
  name: "best-effort-broadcast",
  summary: "broadcast without relays: 3 nodes",
  pack: Broadcast.pack,
  mutants,
  rows: (mutant) => {
    const cutShort = { agreement: "a sender that crashes during a broadcast has reached only some nodes" }
    return [
      broadcast({ effort: "best" }, mutant),
      broadcast({ effort: "best", speakers: 1, faults: { drops: 1 }, limits: lost }, mutant),
      broadcast({ effort: "best", time: synchronous }, mutant),
      broadcast({ effort: "best", time: synchronous, faults: { crashes: 1 }, limits: cutShort }, mutant)
    ]
  }
}
