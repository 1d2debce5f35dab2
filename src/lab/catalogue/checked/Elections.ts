/**
 * The classic elections, from the files that run in production, for the catalogue: on every ring of three or four
 * nodes, for every node that is asked for a leader, and the bully algorithm in rounds with crashes.
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import * as Bully from "../../../protocols/election/Bully.js"
import * as ChangRoberts from "../../../protocols/election/ChangRoberts.js"
import * as HirschbergSinclair from "../../../protocols/election/HirschbergSinclair.js"
import type { Seat, Words } from "../../../protocols/election/Ring.js"
import { follow, neighbour } from "../../../protocols/election/Ring.js"
import type { Entry } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { SystemModel } from "../../model/SystemModel.js"
import { noHistory } from "../../model/SystemModel.js"
import * as TimeModels from "../../model/TimeModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import * as Leader from "../packs/Leader.js"
import * as Observer from "../packs/Observer.js"
import { atoms } from "../published/Quorums.js"

const ids = (count: number): ReadonlyArray<NodeId> => atoms("n", count).map(NodeIds.make)

/** Returns the rings of these ids. All start with the first one, because a ring has no start. */
const rings = ([first, ...rest]: ReadonlyArray<NodeId>): ReadonlyArray<ReadonlyArray<NodeId>> =>
  orders(rest).map((order) => first === undefined ? order : [first, ...order])

const orders = (of: ReadonlyArray<NodeId>): ReadonlyArray<ReadonlyArray<NodeId>> =>
  of.length === 0
    ? [[]]
    : of.flatMap((one) => orders(of.filter((other) => other !== one)).map((rest) => [one, ...rest]))

const ringParameters = {
  nodes: whole("number of nodes on the ring", 3, 1, 4),
  ring: whole("number of the ring, among the possible orders of the ids", 0, 0, 5),
  asked: whole("number of nodes that start an election", 3, 1, 4)
}

/** Builds an election on a ring, with the claims of its pack. */
const onRing = <S extends Seat, M>(
  protocol: Protocol<Words<S, M>>,
  { asked, nodes: count, ring }: { readonly [name in keyof typeof ringParameters]: number }
): SystemModel<Words<S, M>, Observer.Told<NodeId>> => {
  const all = rings(ids(count))
  const nodes = all[ring % all.length]!
  return makeSystem<Words<S, M>, Observer.Told<NodeId>>({
    name: protocol.name,
    nodes,
    protocol,
    network: NetworkModels.unordered(),
    clients: nodes.slice(0, asked).map((node) => Workload.script<Words<S, M>>([node], ["who leads?"])),
    history: Observer.told((leader: NodeId) => leader),
    properties: Leader.claims({ nodes, named: ({ history }, node) => Observer.by(history, node) })
  })
}

const elsewhere = "the code that runs in production"

const passesAll: Protocol<ChangRoberts.Words> = {
  ...ChangRoberts.protocol,
  onMessage: (state, from, message, out) => {
    if (message._tag === "Leader" || NodeIds.compare(message.id, state.self.id) >= 0) {
      return ChangRoberts.protocol.onMessage(state, from, message, out)
    }
    out.send(neighbour(state.self, 1), message)
    return state
  }
}

const leadsNeighbours: Protocol<HirschbergSinclair.Words> = {
  ...HirschbergSinclair.protocol,
  onMessage: (state, from, message, out) => {
    const after = HirschbergSinclair.protocol.onMessage(state, from, message, out)
    return after.phase > 0 ? follow(after, after.self.id, out) : after
  }
}

const chang = systemEntry(
  {
    name: "ring-election",
    summary: "Chang and Roberts' election on a ring",
    elsewhere,
    parameters: ringParameters,
    mutants: { "pass-all-on": "a node also passes smaller ids on" }
  },
  (values, mutant) => onRing(mutant === undefined ? ChangRoberts.protocol : passesAll, values)
)

const hirschberg = systemEntry(
  {
    name: "hirschberg-sinclair",
    summary: "Hirschberg and Sinclair's election on a ring that goes both ways",
    elsewhere,
    parameters: ringParameters,
    mutants: { "lead-the-neighbours": "a node with a greater id than both neighbours considers itself the leader" },
    bounds: { "lead-the-neighbours": { nodes: 4, ring: 2 } }
  },
  (values, mutant) => onRing(mutant === undefined ? HirschbergSinclair.protocol : leadsNeighbours, values)
)

/** A node that got an answer waits forever. */
const patient = (protocol: Protocol<Bully.Words>): Protocol<Bully.Words> => ({
  ...protocol,
  onTimer: (state, timer, out) => {
    if (state.role._tag !== "Defers") return protocol.onTimer!(state, timer, out)
    out.setTimer(timer, 1)
    return state
  }
})

/** A node does not ask greater ids. */
const hasty = (protocol: Protocol<Bully.Words>): Protocol<Bully.Words> => ({
  ...protocol,
  onTimer: (state, timer, out) => {
    const { role } = state
    return protocol.onTimer!(
      role._tag === "Follows" && role.left === 1 ? { ...state, role: { _tag: "Stands", left: 1 } } : state,
      timer,
      out
    )
  }
})

const bully = systemEntry(
  {
    name: "bully",
    summary: "the bully election in rounds, with crashes and restarts",
    elsewhere,
    parameters: {
      nodes: whole("number of nodes", 3, 1, 4),
      time: word("whether the system is synchronous (rounds) or not (nothing); only rounds exclude two leaders", [
        "rounds",
        "nothing"
      ]),
      crashes: whole("maximum number of crashes", 1, 0, 3),
      restarts: whole("maximum number of restarts", 1, 0, 3),
      beats: whole("maximum number of heartbeats of all nodes together, with --time nothing", 3, 0, 12)
    },
    mutants: {
      "wait-for-ever": "a node that was answered by a greater one waits without end for it to lead",
      "lead-unasked": "a node that suspects its leader becomes the leader without asking greater nodes"
    },
    bounds: { "wait-for-ever": { crashes: 2, restarts: 0 } }
  },
  ({ beats, crashes, nodes: count, restarts, time }, mutant) => {
    const nodes = ids(count)
    const protocol = Bully.protocol({ interval: 1 })
    const isSynchronous = time === "rounds"
    return makeSystem<Bully.Words, undefined>({
      name: "bully",
      nodes,
      protocol: mutant === undefined ? protocol : mutant === "wait-for-ever" ? patient(protocol) : hasty(protocol),
      network: NetworkModels.unordered(),
      time: isSynchronous ? TimeModels.synchronous : TimeModels.asynchronous,
      faults: { crashes, restarts, ...(!isSynchronous && { timers: beats }) },
      history: noHistory,
      properties: [
        {
          name: "one leader while nobody comes back",
          kind: "always",
          holds: ({ nodes: locals, used }) =>
            used.restarts > 0 || locals.filter(({ state, up }) => up && state.role._tag === "Leads").length <= 1
        },
        {
          name: "all follow the greatest that is up",
          kind: "eventuallyAlways",
          holds: ({ nodes: locals }) => {
            const greatest = nodes.findLast((_, at) => locals[at]!.up)
            return locals.every(({ state, up }, at) =>
              !up || (nodes[at] === greatest
                ? state.role._tag === "Leads"
                : state.role._tag === "Follows" && state.role.leader === greatest)
            )
          }
        }
      ]
    })
  }
)

/** The entries for the catalogue. */
export const electionEntries: ReadonlyArray<Entry> = [chang, hirschberg, bully]
