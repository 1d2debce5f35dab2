/**
 * Witnesses of 3.2.1: no register is linearizable and also answers at every live node during a partition. This is shown
 * by a construction for any register, by the checker, and by measurements.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Types, Vocabulary } from "../../../core/Protocol.js"
import { localRegister } from "../../../protocols/register/LocalRegister.js"
import { quorumRegister } from "../../../protocols/register/QuorumRegister.js"
import type { Reply, Request } from "../../../protocols/register/Register.js"
import type { RegisterInput, Value } from "../../consistency/Specification.js"
import { register } from "../../consistency/Specification.js"
import type { ClientHistory } from "../../model/ClientHistory.js"
import * as ClientHistories from "../../model/ClientHistory.js"
import type { Event } from "../../model/Event.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModel from "../../model/NetworkModel.js"
import { between } from "../../model/Partition.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import * as Transitions from "../../model/Transitions.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import { measure, seeds } from "./RegisterRuns.js"
import type { Outcome, Row } from "./Witness.js"
import { decided, measured, system } from "./Witness.js"

/** Any register, with any state and messages. */
type ProtocolTypes = Types<{ state: unknown; message: unknown; timer: unknown; request: Request; reply: Reply }>

type History = ClientHistory<Exclude<RegisterInput, { readonly _tag: "Cas" }>, Value>

const [a, b, c] = ["a", "b", "c"].map((name) => NodeIds.make(name)) as [NodeIds.NodeId, NodeIds.NodeId, NodeIds.NodeId]

/**
 * Builds the model of a register on the nodes a, b and c. One client writes at a, and another one reads at c. With
 * `isCut`, a partition may separate c from the others forever.
 *
 * @since 0.1.0
 * @category constructors
 */
export const cluster = <P extends Vocabulary & { readonly request: Request; readonly reply: Reply }>(
  protocol: Protocol<P>,
  isCut: boolean
): SystemModel<P, History> =>
  makeSystem<P, History>({
    name: protocol.name,
    nodes: [a, b, c],
    protocol,
    network: NetworkModel.unordered(),
    partitions: { cuts: [between([a, b], [c])], blocked: "delay" },
    faults: { partitions: isCut ? 1 : 0 },
    clients: [
      Workload.script<P>([a], [{ _tag: "Write", value: "new" }]),
      Workload.script<P>([c], [{ _tag: "Read" }])
    ],
    history: ClientHistories.record<P, RegisterInput, Value>({
      input: (request) => request,
      meaning: (reply) => ({ _tag: "Ok", output: reply._tag === "Value" ? reply.value : null })
    }) as SystemModel<P, History>["history"],
    fairness: ofSystems,
    properties: [
      ClientHistories.linearizable<P, Value, Exclude<RegisterInput, { readonly _tag: "Cas" }>, Value>(register()),
      {
        name: "available",
        kind: "eventually",
        holds: ({ clients }) => clients.every(({ asked, open }) => asked === 1 && open === undefined)
      }
    ]
  })

// ---- the construction of the proof

/** Applies the first possible event, except faults and events of other clients, until none is possible. */
const rest = <P extends Vocabulary, H>(model: SystemModel<P, H>, from: System<P, H>): System<P, H> => {
  let system = from
  for (let step = 0; step < 1_000; step++) {
    const event = Transitions.enabled(model, system).find(({ _tag }) => _tag === "Deliver" || _tag === "Durable")
    if (event === undefined) return system
    system = Transitions.apply(model, system, event)
  }
  throw new RangeError(`${model.name} does not come to rest`)
}

const take = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  system: System<P, H>,
  isWanted: (event: Event<P>) => boolean
): System<P, H> => {
  const event = Transitions.enabled(model, system).find(isWanted)
  return event === undefined ? system : Transitions.apply(model, system, event)
}

const asking = (client: number) => <P extends Vocabulary>(event: Event<P>): boolean =>
  event._tag === "Request" && event.client === client

/**
 * Compares two runs that c cannot distinguish. In the second one, a client has written on the other side of the
 * partition, and was answered. c gives the same answer in both. So the register has lost consistency, or a client was
 * not answered and it has lost availability.
 */
const lost = (
  protocol: Protocol<ProtocolTypes>,
  isCut: boolean
): { readonly property: string; readonly why: string } => {
  const model = cluster(protocol, isCut)
  const begin = take(model, Transitions.initial(model)[0]!, ({ _tag }) => _tag === "Partition")
  const silent = rest(model, take(model, begin, asking(1)))
  const wrote = rest(model, take(model, begin, asking(0)))
  if (wrote.clients[0]?.open !== undefined) return { property: "availability", why: "the write is never answered" }
  const both = rest(model, take(model, wrote, asking(1)))
  const isAlike = encode(silent.nodes[2]) === encode(both.nodes[2])
  const alike = isAlike ? "c is in the same state in both worlds" : "c tells the worlds apart"
  if (both.clients[1]?.open !== undefined) return { property: "availability", why: `${alike}: its read never ends` }
  const isLinearizable = model.properties[0]?.kind === "always" && model.properties[0].holds(both)
  return isLinearizable
    ? { property: "nothing", why: `${alike}, and reads the new value` }
    : { property: "consistency", why: `${alike}, and reads the old value after the write was answered` }
}

const registers: ReadonlyArray<Protocol<ProtocolTypes>> = [
  // only requests and replies of the register matter here
  quorumRegister() as unknown as Protocol<ProtocolTypes>,
  localRegister() as unknown as Protocol<ProtocolTypes>,
  quorumRegister({ quorum: 1 }) as unknown as Protocol<ProtocolTypes>,
  quorumRegister({ quorum: 3 }) as unknown as Protocol<ProtocolTypes>
]

const twoWorlds = (isCut: boolean, protocols: ReadonlyArray<Protocol<ProtocolTypes>>): Outcome => {
  const losses = protocols.map((protocol) => ({ name: protocol.name, ...lost(protocol, isCut) }))
  return decided(
    losses.every(({ property }) => property === "nothing"),
    losses.map(({ name, property, why }) => `${name} loses ${property}: ${why}`).join("; ")
  )
}

// ---- the rows

const bounds = "3 nodes, one write at a and one read at c; a, b | c may be cut once, forever"

const numbers = `${seeds} seeds of 20 s, 3 nodes, a client at each; a partition every other beat`

/**
 * @since 0.1.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Thm",
    number: "3.2.1",
    statement: "CAP: during a partition, no register is linearizable and answers at every live node",
    witnesses: [
      {
        claim: "some register keeps both properties in the two runs of the proof",
        bounds: "4 registers, one run of each world",
        predicted: "Violated",
        run: () => {
          const survivors = registers.filter((protocol) => lost(protocol, true).property === "nothing")
          return survivors.length > 0
            ? decided(true, `${survivors.map(({ name }) => name).join(", ")} loses nothing`)
            : twoWorlds(true, registers)
        }
      },
      {
        claim: "the quorum register keeps both properties in the two runs of the proof",
        bounds: "one run of each world",
        predicted: "Holds",
        without: "the partition",
        run: () => twoWorlds(false, registers.slice(0, 1))
      }
    ]
  },
  {
    kind: "Pf",
    number: "3.2.1",
    statement:
      "with exact C, A and P, there is a CP register and an AP register; without a partition both properties are possible",
    witnesses: [
      {
        claim: "CP: the quorum register is linearizable",
        bounds,
        predicted: "Holds",
        run: () => system(cluster(quorumRegister(), true), "linearizable")
      },
      {
        claim: "CP: the quorum register answers all clients",
        bounds,
        predicted: "Violated",
        run: () => system(cluster(quorumRegister(), true), "available")
      },
      {
        claim: "AP: the local register answers all clients",
        bounds,
        predicted: "Holds",
        run: () => system(cluster(localRegister(), true), "available")
      },
      {
        claim: "AP: the local register is linearizable",
        bounds,
        predicted: "Violated",
        run: () => system(cluster(localRegister(), true), "linearizable")
      },
      {
        claim: "the quorum register answers all clients",
        bounds: "the same, uncut",
        predicted: "Holds",
        without: "the partition",
        run: () => system(cluster(quorumRegister(), false), "available")
      },
      {
        claim: "the quorum register is linearizable",
        bounds: "the same, uncut",
        predicted: "Holds",
        without: "the partition",
        run: () => system(cluster(quorumRegister(), false), "linearizable")
      },
      {
        claim:
          "availability and staleness: CP is never stale and sometimes does not answer, AP always answers and is sometimes stale",
        bounds: numbers,
        predicted: "Measured",
        run: () => {
          const cp = measure("quorum", true)
          const ap = measure("local", true)
          return measured(
            cp.stale === 0 && cp.linearizable === seeds && cp.answered < cp.asked && ap.stale > 0 &&
              ap.answered === ap.asked,
            `CP answers ${cp.answered} of ${cp.asked}, ${cp.stale} stale; AP answers ${ap.answered} of ${ap.asked}, ${ap.stale} stale`,
            [cp, ap]
          )
        }
      },
      {
        claim: "availability and staleness: CP always answers and is never stale",
        bounds: numbers,
        predicted: "Measured",
        without: "the partition",
        run: () => {
          const cp = measure("quorum", false)
          return measured(
            cp.stale === 0 && cp.linearizable === seeds && cp.answered === cp.asked,
            `CP answers ${cp.answered} of ${cp.asked}, ${cp.stale} stale`,
            [cp]
          )
        }
      }
    ]
  }
]
