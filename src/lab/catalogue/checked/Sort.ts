/**
 * The distributed sort, from the file that runs in production, with a few numbers. n1 is the coordinator, all nodes are
 * workers, and every element has its own frame.
 *
 * The network reorders messages, and repeats them as often as the parameter says. A crash of the coordinator ends the
 * job, and other nodes are replaced. `looks` is how often the coordinator asks again. It then takes silent workers for
 * crashed, whether they are or not.
 */
import { encode } from "../../../core/Canonical.js"
import * as NodeIds from "../../../core/NodeId.js"
import * as Miniature from "../../../protocols/sort/Miniature.js"
import * as Sort from "../../../protocols/sort/Sort.js"
import { ascending } from "../../../protocols/sort/Splitters.js"
import type { Algorithm, Reply } from "../../../protocols/sort/Words.js"
import type { Entry, Parameter } from "../../model/Entry.js"
import { systemEntry, whole, word } from "../../model/Entry.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import * as Workload from "../../model/Workload.js"
import { makeSystem } from "../internal/models.js"
import type { Mutant } from "./SortBugs.js"
import { mutants, partsOf, planted } from "./SortBugs.js"

export interface Options {
  readonly nodes: number
  readonly keys: number
  readonly algorithm: Algorithm
  readonly crashes: number
  readonly restarts: number
  readonly duplicates: number
  readonly looks: number
  readonly mutant?: Mutant | undefined
}

/** The output on disk, and the answer to the client. */
interface Seen {
  readonly output: ReadonlyArray<number | undefined>
  readonly reply: Reply | "lost" | undefined
}

type State = System<Miniature.Words, Seen>

const answer = ({ history: { reply } }: State): Reply["_tag"] | undefined =>
  typeof reply === "object" ? reply._tag : undefined

/** The first five have one duplicate, and two of them go from one worker to another one. */
const numbers = [2, 3, 2, 0, 1, 5, 4, 5]

/**
 * Builds the model. `keys` is the number of elements, at most 8, and `looks` is how often the coordinator asks again.
 */
export const sort = (options: Options): SystemModel<Miniature.Words, Seen> => {
  const { algorithm, crashes, duplicates, keys, looks, mutant, nodes: count, restarts } = options
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const input = numbers.slice(0, keys)
  const sorted = input.toSorted(ascending)
  const isSorted = ({ history }: State): boolean => sorted.every((key, i) => history.output[i] === key)
  const protocol = planted(Sort.protocol<number>({ order: ascending, patience: 1, attempts: 4 }), mutant)
  return makeSystem<Miniature.Words, Seen>({
    name: "sort",
    nodes,
    protocol: Miniature.withNumbers(protocol, () => input, partsOf(mutant)),
    network: NetworkModels.unordered(),
    faults: { crashes, restarts, duplicates, timers: { look: looks, ...silent(nodes) } },
    clients: [
      Workload.client<Miniature.Words, boolean>({
        initial: false,
        asks: (isDone) =>
          isDone ? [] : [{ node: nodes[0]!, request: { _tag: "Sort", algorithm, parts: 1, details: "" } }],
        onReply: () => true,
        onLost: () => true
      })
    ],
    history: {
      initial: { output: [], reply: undefined },
      onDeliver: (seen) => seen,
      onSend: (seen) => seen,
      onEmit: (seen, _, { at, keys }) => ({
        ...seen,
        output: Array.from(
          { length: Math.max(seen.output.length, at + keys.length) },
          (_, i) => i >= at && i < at + keys.length ? keys[i - at] : seen.output[i]
        )
      }),
      onReply: (seen, _, reply) => ({ ...seen, reply }),
      onLost: (seen) => ({ ...seen, reply: "lost" })
    },
    properties: [
      {
        name: "what is answered as sorted is, and stays so",
        kind: "always",
        reads: "history",
        holds: (state) => answer(state) !== "Sorted" || isSorted(state)
      },
      {
        name: "no job fails",
        kind: "always",
        reads: "history",
        holds: (state) => answer(state) !== "Failed"
      },
      {
        name: "a coordinator that stays up answers, while it may ask again",
        kind: "noDeadlock",
        done: ({ history, nodes: [coordinator], used }) =>
          history.reply !== undefined || coordinator?.up !== true ||
          (typeof used.timers === "object" && used.timers["look"] === looks)
      },
      { name: "it can be sorted", kind: "sometimes", holds: (state) => answer(state) === "Sorted" }
    ]
  })
}

/** Workers never give up a coordinator in this model. */
const silent = (nodes: ReadonlyArray<string>): { readonly [timer: string]: number } =>
  Object.fromEntries(nodes.map((node) => [encode(["silence", node]), 0]))

const parameters = {
  nodes: whole("number of nodes; the first one is the coordinator", 3, 1, 4),
  keys: whole("number of elements to sort", 5, 0, 8),
  algorithm: word("sorting algorithm", ["sample", "merge"]),
  crashes: whole("maximum number of crashes", 1, 0, 2),
  restarts: whole("maximum number of restarts", 0, 0, 2),
  duplicates: whole("maximum number of duplicated messages", 1, 0, 2),
  looks: whole("how often the coordinator repeats its question, after which silent workers count as crashed", 1, 0, 3)
} satisfies { readonly [name: string]: Parameter }

const calm = { crashes: 0, duplicates: 0, looks: 0 }

const { "seed-merge": seedMerge, ...others } = mutants

/** The entry for the catalogue: sample sort, with merge sort as an option. */
export const sortEntry: Entry = {
  ...systemEntry(
    {
      name: "sort",
      summary: "sample sort of a few numbers, the control plane that runs in production",
      elsewhere: "the code that runs in production",
      parameters,
      mutants: others
    },
    (values, mutant) => sort({ ...values, mutant })
  ),
  bounds: {
    "old-attempt": { duplicates: 0 },
    "early-end": calm,
    "equal-keys": calm,
    "hidden-restart": { ...calm, crashes: 1, restarts: 1 }
  }
}

/** The entry for the catalogue: merge sort, with the merge of algorithm 6.2.1 as its planted bug. */
export const mergeSortEntry: Entry = {
  ...systemEntry(
    {
      name: "merge-sort",
      summary: "merge sort of a few numbers: each node sorts a part, and the first one merges them",
      elsewhere: "the code that runs in production",
      parameters: { ...parameters, algorithm: word("sorting algorithm", ["merge", "sample"]) },
      mutants: { "seed-merge": seedMerge }
    },
    (values, mutant) => sort({ ...values, mutant })
  ),
  bounds: { "seed-merge": calm }
}
