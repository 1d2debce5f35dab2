/**
 * Witnesses of definition 1.2.1, on small systems: the properties of a distributed system.
 *
 * @since 0.1.0
 */
import { encode } from "../../../core/Canonical.js"
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Types } from "../../../core/Protocol.js"
import type { Event } from "../../model/Event.js"
import type { NetworkModel } from "../../model/NetworkModel.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import { between } from "../../model/Partition.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import type { TimeModel } from "../../model/TimeModel.js"
import * as Transitions from "../../model/Transitions.js"
import { makeSystem } from "../internal/models.js"
import type { Words } from "./Exchange.js"
import { exchange } from "./Exchange.js"
import type { Outcome } from "./Witness.js"
import { decided } from "./Witness.js"

const [a, b] = ["a", "b"].map((name) => NodeIds.make(name)) as [NodeId, NodeId]

/**
 * Applies two events of the exchange in both orders. They are at different nodes, or at one node that decides by the
 * first value that it receives.
 *
 * @since 0.1.0
 * @category running
 */
export const inEitherOrder = (nodes: "two nodes" | "one node"): Outcome => {
  const model = exchange({ proposals: [1, 0, 2], enough: 2 })
  const fire = (node: string) => (event: Event<Words>): boolean => event._tag === "Fire" && event.node === node
  const hear = (from: string) => (event: Event<Words>): boolean =>
    event._tag === "Deliver" && event.envelope.from === from && event.envelope.to === "n1"
  const run = (wanted: ReadonlyArray<(event: Event<Words>) => boolean>): string => {
    let system = Transitions.initial(model)[0]!
    for (const isWanted of wanted) {
      const event = Transitions.enabled(model, system).find(isWanted)
      if (event === undefined) throw new RangeError("there is no such event")
      system = Transitions.apply(model, system, event)
    }
    return encode({ ...system, network: system.network.map(encode).toSorted() })
  }
  const all = ["n1", "n2", "n3"].map(fire)
  const orders = nodes === "two nodes"
    ? [[fire("n1"), fire("n2")], [fire("n2"), fire("n1")]]
    : [[...all, hear("n2"), hear("n3")], [...all, hear("n3"), hear("n2")]]
  const [one, other] = orders.map(run)
  return decided(one === other, `the order of two events of ${nodes} makes ${one === other ? "no" : "a"} difference`)
}

type Numbered = Types<{ state: { readonly heard: ReadonlyArray<number> }; message: number; timer: "speak" }>

/**
 * Builds the model of a node that sends 1 and then 2. The claim `in order` is that 2 is not received before 1.
 *
 * @since 0.1.0
 * @category constructors
 */
export const speech = (network: NetworkModel): SystemModel<Numbered, undefined> =>
  makeSystem<Numbered, undefined>({
    name: "speech",
    nodes: [a, b],
    protocol: (id): Protocol<Numbered> => ({
      name: "speech",
      start: (_, __, out) => {
        if (id === a) out.setTimer("speak", 1)
        return { heard: [] }
      },
      onTimer: (state, _, out) => {
        out.send(b, 1)
        out.send(b, 2)
        return state
      },
      onMessage: (state, _, message) => ({ heard: [...state.heard, message] })
    }),
    network,
    history: noHistory,
    properties: [{ name: "in order", kind: "always", holds: ({ nodes }) => nodes[1]!.state?.heard[0] !== 2 }]
  })

/**
 * Builds the model of the exchange in which every node waits for all others. With `isCut`, a partition may separate
 * them forever.
 *
 * @since 0.1.0
 * @category constructors
 */
export const parted = (isCut: boolean): ReturnType<typeof exchange> => {
  const model = exchange({ proposals: [0, 1, 1], enough: 3 })
  return {
    ...model,
    partitions: { cuts: [between(model.nodes.slice(0, 1), model.nodes.slice(1))], blocked: "delay" },
    faults: { ...model.faults, partitions: isCut ? 1 : 0 }
  }
}

type Lease = Types<{ state: { readonly ticks: number; readonly holds: boolean }; message: never; timer: "tick" }>

/**
 * The first node holds a lease for three ticks of its clock. The second one takes it after four ticks of its own. The
 * claim is `exclusion`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const lease = (time: TimeModel): SystemModel<Lease, undefined> =>
  makeSystem<Lease, undefined>({
    name: "lease",
    nodes: [a, b],
    protocol: (id): Protocol<Lease> => ({
      name: "lease",
      start: (_, __, out) => {
        out.setTimer("tick", 1)
        return { ticks: 0, holds: id === a }
      },
      onTimer: ({ ticks }, timer, out) => {
        if (ticks < 4) out.setTimer(timer, 1)
        return { ticks: ticks + 1, holds: id === a ? ticks + 1 < 3 : ticks + 1 >= 4 }
      },
      onMessage: (state) => state
    }),
    network: NetworkModels.unordered(),
    time,
    history: noHistory,
    properties: [{
      name: "exclusion",
      kind: "always",
      holds: ({ nodes }) => nodes.filter(({ state }) => state?.holds === true).length <= 1
    }]
  })
