/**
 * Broadcasts with stronger guarantees than delivery, from the files that run in production, with the claims of the
 * broadcast pack: three nodes, of which the first ones broadcast.
 *
 * Uniform broadcast is checked in rounds, in which a crashing node has reached only some of the others. Orders are
 * checked without faults, and any message may overtake any other.
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type { Event, Words as Speaks } from "../../../protocols/broadcast/Broadcast.js"
import * as Broadcasts from "../../../protocols/broadcast/Broadcast.js"
import type { Order, Placed } from "../../../protocols/broadcast/Ordered.js"
import { ordered } from "../../../protocols/broadcast/Ordered.js"
import * as TotalOrder from "../../../protocols/broadcast/TotalOrder.js"
import * as Uniform from "../../../protocols/broadcast/Uniform.js"
import type { Entry, ValuesOf } from "../../model/Entry.js"
import { whole } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import * as TimeModels from "../../model/TimeModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as Broadcast from "../packs/Broadcast.js"
import * as Observer from "../packs/Observer.js"
import { atoms } from "../published/Quorums.js"

interface Options {
  readonly nodes: number
  readonly speakers: number
  readonly messages: number
  /** The number of crashes, in rounds. */
  readonly crashes?: number
  readonly name: string
  readonly promises: Pick<Broadcast.Observation<unknown, string>, "isUniform" | "orders">
}

/** Returns an event of a broadcast in the form that the broadcast pack reads. */
export const deed = (event: Event): Broadcast.Deed<string> =>
  event._tag === "Broadcast"
    ? { _tag: "Broadcast", message: event.payload }
    : { _tag: "Deliver", from: event.from, message: event.payload }

const broadcasting = <S, M>(
  protocol: Protocol<Speaks<string, S, M>>,
  { crashes, messages, name, nodes: count, promises, speakers }: Options
): SystemModel<Speaks<string, S, M>, Observer.Told<Broadcast.Deed<string>>> => {
  const nodes = atoms("n", count).map(NodeIds.make)
  return makeSystem<Speaks<string, S, M>, Observer.Told<Broadcast.Deed<string>>>({
    name,
    nodes,
    protocol,
    network: NetworkModels.unordered(),
    ...(crashes !== undefined && { time: TimeModels.synchronous, faults: { crashes } }),
    clients: nodes.slice(0, speakers).map((node) =>
      Workload.script<Speaks<string, S, M>>([node], atoms(`${node} says `, messages))
    ),
    history: Observer.told(deed),
    properties: Broadcast.claims({
      nodes,
      isUp: Observer.isUp(nodes),
      deeds: ({ history }, node) => Observer.by(history, node),
      ...promises
    })
  })
}

/** The parts of an entry that differ between the broadcasts. */
interface Description {
  readonly name: string
  readonly summary: string
  readonly speakers: number
  readonly messages: number
  readonly crashes?: number
  readonly promises: Options["promises"]
  /** The description of each planted bug. */
  readonly mutants: Entry["mutants"]
  /** Passes the protocol, or a weaker one in its place, to a function that builds a model of it. */
  readonly use: <A>(mutant: string | undefined, run: Run<A>) => A
}

type Run<A> = <S, M>(protocol: Protocol<Speaks<string, S, M>>) => A

const entry = ({ crashes, messages, mutants, name, promises, speakers, summary, use }: Description): Entry => {
  const parameters = {
    nodes: whole("number of nodes", 3, 2, 5),
    speakers: whole("number of nodes that broadcast messages", speakers, 1, 4),
    messages: whole("number of messages of each sender", messages, 1, 4),
    ...(crashes !== undefined &&
      { crashes: whole("maximum number of crashes, which may interrupt a broadcast", crashes, 0, 3) })
  }
  return {
    name,
    summary,
    elsewhere: "the code that runs in production",
    parameters,
    mutants,
    build: (values, mutant, reader) => {
      const given = values as ValuesOf<typeof parameters> // the catalogue has checked them
      return use(mutant, (protocol) => reader.system(broadcasting(protocol, { ...given, name, promises })))
    }
  }
}

const inOrder = (order: Order) => ordered(order, Broadcasts.protocol<Placed<string>>("best"))

/** The entries for the catalogue. */
export const broadcastEntries: ReadonlyArray<Entry> = [
  entry({
    name: "uniform-broadcast",
    summary: "uniform reliable broadcast in rounds, with crashes",
    speakers: 1,
    messages: 1,
    crashes: 1,
    promises: { isUniform: true },
    mutants: { "deliver-alone": "a node delivers a message without knowing that others have it" },
    use: (mutant, run) => mutant === undefined ? run(Uniform.protocol()) : run(Broadcasts.protocol("eager"))
  }),
  entry({
    name: "fifo-broadcast",
    summary: "broadcast that keeps the order of each sender",
    speakers: 1,
    messages: 3,
    promises: { orders: ["fifo"] },
    mutants: { "deliver-early": "a node delivers messages in the order of arrival" },
    use: (mutant, run) => mutant === undefined ? run(inOrder("fifo")) : run(Broadcasts.protocol("best"))
  }),
  entry({
    name: "causal-broadcast",
    summary: "broadcast that delivers a message after everything that may have caused it",
    speakers: 3,
    messages: 1,
    promises: { orders: ["fifo", "causal"] },
    mutants: { "forget-the-past": "a message does not name the messages that its sender had delivered" },
    use: (mutant, run) => run(inOrder(mutant === undefined ? "causal" : "fifo"))
  }),
  entry({
    name: "total-order-broadcast",
    summary: "broadcast in one total order, by a sequencer",
    speakers: 3,
    messages: 1,
    promises: { orders: ["total"] },
    mutants: {
      "deliver-early": "a node delivers messages in the order of arrival",
      "number-alone": "every node numbers its own messages"
    },
    use: (mutant, run) => {
      const protocol = TotalOrder.protocol()
      if (mutant === undefined) return run(protocol)
      if (mutant === "deliver-early") return run(Broadcasts.protocol("best"))
      return run({
        ...protocol,
        start: ({ id, nodes }, durable, out) =>
          protocol.start({ id, nodes: [id, ...nodes.filter((node) => node !== id)] }, durable, out)
      })
    }
  })
]
