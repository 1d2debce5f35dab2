/**
 * Jobs on a partitioned graph. A client at each node requests one job after the other. Each answer must equal the
 * result of a single machine without faults.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import * as NodeIds from "../../../core/NodeId.js"
import type { Data } from "../../../protocols/graph/Computation.js"
import { joined, run } from "../../../protocols/graph/Computation.js"
import { rMat } from "../../../protocols/graph/Generators.js"
import type { Graph } from "../../../protocols/graph/Graph.js"
import { within } from "../../../protocols/graph/Match.js"
import { cut } from "../../../protocols/graph/Partition.js"
import { protocol } from "../../../protocols/graph/Supersteps.js"
import { computationOf } from "../../../protocols/graph/Tasks.js"
import type { Reply, Task, Words } from "../../../protocols/graph/Words.js"
import type { Client, ClientApi, Parameters, Scenario, Session } from "../../simulation/Scenario.js"
import type { Bug } from "../checked/BreadthFirstSearchBugs.js"
import { bugs, searchOf } from "../checked/BreadthFirstSearchBugs.js"

/**
 * `graph` and `tasks` default to a small random graph and all algorithms. `every` is the number of rounds between
 * checkpoints and defaults to 2.
 *
 * @since 0.1.0
 * @category models
 */
export interface Shape {
  readonly nodes: number
  readonly graph?: Graph
  readonly tasks?: ReadonlyArray<Task>
  readonly every?: number
  readonly bug?: string
}

const search: Task = { name: "bfs", parameters: { source: 3 } }

const all: ReadonlyArray<Task> = [
  search,
  { name: "sssp", parameters: { source: 3 } },
  { name: "wcc", parameters: {} },
  { name: "pagerank", parameters: { rounds: 5 } },
  { name: "cdlp", parameters: { rounds: 3 } },
  { name: "lcc", parameters: {} }
]

/**
 * Returns the scenario `graph`.
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = (shape: Shape): Scenario<Words> => {
  const { every = 2, nodes: count } = shape
  const bug: Bug | undefined = shape.bug === undefined ? undefined : bugs[shape.bug]
  const graph = shape.graph ?? rMat({ scale: 5, edgeFactor: 3, seed: 1, isDirected: true, isWeighted: true })
  const tasks = shape.tasks ?? (bug === undefined ? all : [search]) // the planted bugs concern searches
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const partitions = cut(graph, count)
  const plain = protocol({
    compute: (task, index) =>
      bug === undefined
        ? computationOf(partitions[index]!, task)
        : searchOf(partitions[index]!, task.parameters["source"]!, bug),
    every,
    patience: 200
  })
  const planted = bug?.wrap?.(plain) ?? plain
  return {
    name: "graph",
    parameters: { nodes: count, ...(shape.bug === undefined ? {} : { bug: shape.bug }) },
    nodes,
    protocol: () => planted,
    session: () => session(nodes, tasks, tasks.map((task) => alone(graph, task))),
    digest: (message) => message.job.number * 64 + ("round" in message ? message.round : 0) + message._tag.length
  }
}

const alone = (graph: Graph, task: Task): Data => joined(run(cut(graph, 1).map((one) => computationOf(one, task)!)))

/** The state that the clients share. */
interface Seen {
  readonly answers: Array<number>
  wrong: string | undefined
}

const session = (
  nodes: ReadonlyArray<NodeId>,
  tasks: ReadonlyArray<Task>,
  expected: ReadonlyArray<Data>
): Session<Words> => {
  const seen: Seen = { answers: nodes.map(() => 0), wrong: undefined }
  let before: ReadonlyArray<number> = []
  const verdict = () => seen.wrong === undefined ? undefined : { property: "SameResult", detail: seen.wrong }
  return {
    clients: nodes.map((_, i) => (api: ClientApi<Words>) => new Asker(api, i, tasks, expected, seen)),
    operations: () => seen.answers.reduce((sum, count) => sum + count, 0),
    always: verdict,
    onHeal: () => before = [...seen.answers],
    eventually: [{
      property: "EveryJobEnds",
      within: 5_000,
      missing: () => {
        const waiting = seen.answers.findIndex((count, client) => count === before[client])
        return waiting === -1 ? undefined : `the client of ${nodes[waiting]} has no answer`
      }
    }],
    atEnd: () => {
      const found = verdict()
      return found === undefined ? [] : [found]
    }
  }
}

/** Requests a task until it is answered, each time with a new number. */
class Asker implements Client<Words> {
  private number = 0
  private at = -1

  constructor(
    private readonly api: ClientApi<Words>,
    private readonly index: number,
    private readonly tasks: ReadonlyArray<Task>,
    private readonly expected: ReadonlyArray<Data>,
    private readonly seen: Seen
  ) {}

  onWake(): void {
    const { api, index, tasks } = this
    if (this.at === -1) {
      if (api.isClosing()) return
      this.at = api.choose(tasks.length, "task")
    }
    api.ask(api.nodes[index]!, { _tag: "Run", number: ++this.number, task: tasks[this.at]! }, 2_000)
  }

  onReply(reply: Reply | undefined): void {
    const { api, at, expected, index, seen, tasks } = this
    if (reply !== undefined) {
      const difference = reply._tag === "Done" ? differenceOf(joined(reply.parts), expected[at]!) : reply._tag
      if (difference !== undefined) seen.wrong ??= `${tasks[at]!.name}, asked at ${api.nodes[index]}: ${difference}`
      seen.answers[index]!++
      this.at = -1
    }
    api.sleep(200 + api.choose(300, "pause"))
  }
}

/** Compares two results. Only sums over partitions may differ, by rounding errors. */
const same = within(1e-12)

const differenceOf = (actual: Data, expected: Data): string | undefined => {
  for (const [name, column] of Object.entries(expected)) {
    // both columns belong to the same task
    const found = typeof column === "number" ? undefined : same(actual[name] as typeof column, column)
    if (found !== undefined) return `${name} of vertex ${found.vertex}: ${found.actual}, not ${found.expected}`
  }
  return undefined
}

/**
 * Returns the scenario for the parameters of a tape, which can come from anyone. Returns a line that names the error if
 * they are invalid.
 *
 * @since 0.1.0
 * @category constructors
 */
export const fromParameters = ({ bug, nodes, ...rest }: Parameters): Scenario<Words> | string => {
  const [unknown] = Object.keys(rest)
  if (unknown !== undefined) return `${unknown}: is not a parameter of graph`
  if (typeof nodes !== "number" || !Number.isInteger(nodes) || nodes < 1 || nodes > 32) {
    return `nodes: must be an integer from 1 to 32, got ${JSON.stringify(nodes)}`
  }
  if (bug === undefined) return make({ nodes })
  if (!Object.hasOwn(bugs, bug)) {
    return `bug: unknown name ${JSON.stringify(bug)}; valid names are ${Object.keys(bugs).join(", ")}`
  }
  return make({ nodes, bug: String(bug) })
}
