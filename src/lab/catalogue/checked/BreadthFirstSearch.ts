/**
 * The breadth-first search of a partitioned graph, from the protocol and the computation that run in production, as a
 * finite system. A client at the first node requests the distances of five vertices.
 *
 * ```
 * 0 -> 1 -> 2 -> 0     a cycle, which 3 leaves:  1 -> 3 -> 2;     4 is unreachable
 * ```
 * The network, the faults and the number of partitions are parameters. On a network that is a set, every message may
 * arrive again at any time.
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol } from "../../../core/Protocol.js"
import type { Column } from "../../../protocols/graph/Computation.js"
import { joined } from "../../../protocols/graph/Computation.js"
import { make as makeGraph } from "../../../protocols/graph/Graph.js"
import { cut } from "../../../protocols/graph/Partition.js"
import type { Config } from "../../../protocols/graph/Supersteps.js"
import { protocol } from "../../../protocols/graph/Supersteps.js"
import type { Words } from "../../../protocols/graph/Words.js"
import type { Entry, Parameter, Values, ValuesOf } from "../../model/Entry.js"
import { whole, word } from "../../model/Entry.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { System, SystemModel, TimerCount } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import type { Bug } from "./BreadthFirstSearchBugs.js"
import { bugs, searchOf } from "./BreadthFirstSearchBugs.js"

const graph = makeGraph({
  vertices: 5,
  isDirected: true,
  edges: { sources: Uint32Array.of(0, 1, 2, 1, 3), targets: Uint32Array.of(1, 2, 0, 3, 2), weights: undefined }
})

/** The distances and the smallest parents, computed by hand. */
const expected = { distances: [0, 1, 2, 2, -1], parents: [0, 0, 1, 1, -1] }

const task = { name: "search", parameters: { source: 0 } }

/** The last round in which each node has sent, including those before a crash, or -1. */
type Rounds = ReadonlyArray<number>

/** The answer to the client, or before it the number of lost answers. */
type Answer = typeof expected | number

interface Shape {
  readonly partitions: number
  readonly every: number
  readonly network: "set" | "unordered"
  readonly durability: "atomic" | "delayed"
  readonly duplicates: number
  readonly drops: number
  readonly crashes: number
  readonly asks: number
}

/**
 * Builds the model. `every` is the number of rounds between two checkpoints, and 0 means no checkpoints. `asks` is how
 * often a node may request missing messages. `duplicates` and `asks` have no effect on a network that is a set.
 */
export const breadthFirstSearch = (
  { asks, crashes, drops, duplicates, durability, every, network, partitions: count }: Shape,
  bug?: Bug
): SystemModel<Words, Rounds> => {
  type State = System<Words, Rounds>
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const partitions = cut(graph, count)
  const config: Config = {
    compute: ({ parameters }, index) => searchOf(partitions[index]!, parameters["source"]!, bug),
    every: every === 0 ? undefined : every
  }
  const plain: Protocol<Words> = protocol(config)
  const answerOf = ({ clients }: State): Answer => clients[0]!.state as Answer // the client below
  const lossy = drops > 0
  return makeSystem<Words, Rounds>({
    name: "breadth-first search",
    nodes,
    protocol: bug?.wrap?.(plain) ?? plain,
    network: network === "set" ? NetworkModels.set({ lossy }) : NetworkModels.unordered({ lossy }),
    durability,
    faults: {
      crashes,
      restarts: crashes,
      drops,
      duplicates: network === "set" ? 0 : duplicates,
      // on a set of messages they may fire any number of times without a new message
      ...(network === "set" ? {} : { timers: { Ask: asks } })
    },
    fairness: { ...ofSystems, restarts: "weak" },
    clients: [Workload.client<Words, Answer>({
      initial: 0,
      asks: (answer) =>
        typeof answer === "number"
          ? [{ node: nodes[0]!, request: { _tag: "Run", number: answer + 1, task } }]
          : [],
      onLost: (answer) => typeof answer === "number" ? answer + 1 : answer,
      onReply: (answer, reply) => {
        if (reply._tag !== "Done") return answer
        const { distances, parents } = joined(reply.parts)
        return { distances: [...distances as Column], parents: [...parents as Column] } // the search returns this type
      }
    })],
    history: {
      initial: nodes.map(() => -1),
      onDeliver: (rounds) => rounds,
      onSend: (rounds, { from, message }) => {
        const at = nodes.indexOf(from)
        if (message._tag !== "Said" || message.round <= rounds[at]!) return rounds
        return rounds.map((round, i) => i === at ? message.round : round)
      }
    },
    properties: [
      {
        name: "distances and parents are those of one machine",
        kind: "always",
        holds: (state) => {
          const answer = answerOf(state)
          return typeof answer === "number" ||
            (isEqual(answer.distances, expected.distances) && isEqual(answer.parents, expected.parents))
        }
      },
      {
        name: "no level begins before the last one has ended everywhere",
        kind: "always",
        reads: "history",
        holds: ({ history }) => Math.max(...history) <= Math.min(...history) + 1
      },
      {
        name: "what a node may need again is kept",
        kind: "always",
        reads: "nodes",
        holds: ({ nodes: locals }) => {
          const busy = locals.flatMap(({ durable, state, up }) =>
            up ? state.work.map((work) => ({ durable, work })) : []
          )
          return busy.every(({ durable, work: own }) => {
            const from = durable.find(({ job }) => job.number === own.job.number)?.round ?? 0
            return own.state === undefined ||
              busy.every(({ work }) => work === own || work.job.number !== own.job.number || work.since <= from)
          })
        }
      },
      {
        name: "the client is answered, or a node has asked as often as it may",
        kind: "eventually",
        holds: (state) => typeof answerOf(state) !== "number" || (asks > 0 && isSpent(state.used.timers, asks))
      },
      { name: "the client can be answered", kind: "sometimes", holds: (state) => typeof answerOf(state) !== "number" }
    ]
  })
}

const isSpent = (timers: TimerCount, asks: number): boolean => typeof timers !== "number" && timers["Ask"] === asks

const isEqual = (a: ReadonlyArray<number>, b: ReadonlyArray<number>): boolean =>
  a.length === b.length && a.every((value, i) => value === b[i])

const parameters = {
  partitions: whole("number of partitions of the graph, one for each node", 2, 1, 4),
  every: whole("number of rounds between two checkpoints; 0 means no checkpoints", 0, 0, 4),
  network: word("whether a message may be delivered any number of times (set) or only once (unordered)", [
    "set",
    "unordered"
  ]),
  durability: word("when writes become durable: in the same step (atomic) or later (delayed)", ["atomic", "delayed"]),
  duplicates: whole("maximum number of duplicated messages, on an unordered network", 0, 0, 3),
  drops: whole("maximum number of lost messages", 0, 0, 3),
  crashes: whole("maximum number of crashes; crashed nodes restart with their disks", 0, 0, 2),
  asks: whole("how often a node may request missing messages, on an unordered network", 0, 0, 4)
} satisfies { readonly [name: string]: Parameter }

/** The entry for the catalogue. */
export const breadthFirstSearchEntry: Entry = {
  name: "breadth-first-search",
  summary: "breadth-first search on a partitioned graph, level by level",
  elsewhere: "the code that runs in production",
  parameters,
  mutants: Object.fromEntries(Object.entries(bugs).map(([name, { says }]) => [name, says])),
  bounds: Object.fromEntries(
    Object.entries(bugs).flatMap(([name, { bounds }]) => bounds === undefined ? [] : [[name, bounds as Values]])
  ),
  build: (values, mutant, reader) =>
    reader.system(breadthFirstSearch(
      values as ValuesOf<typeof parameters>, // the catalogue has checked them
      mutant === undefined ? undefined : bugs[mutant]
    ))
}
