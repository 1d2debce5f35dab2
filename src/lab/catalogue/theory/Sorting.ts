/**
 * Witnesses of 6.2.1: the distributed sort, with the files that run in production and with a naive version.
 *
 * @since 0.2.0
 */
import { merge } from "../../../protocols/sort/Merge.js"
import { ascending } from "../../../protocols/sort/Splitters.js"
import type { Options } from "../checked/Sort.js"
import { sort } from "../checked/Sort.js"
import * as Seed from "./seed/MergeSort.js"
import type { Outcome, Row } from "./Witness.js"
import { decided, system } from "./Witness.js"

/**
 * The claim about a job in every order of messages.
 *
 * @since 0.2.0
 * @category constants
 */
export const isSorted = "what is answered as sorted is, and stays so"

/**
 * The claim that such an answer exists.
 *
 * @since 0.2.0
 * @category constants
 */
export const isAnswered = "it can be sorted"

/**
 * The claim that no output is refused as wrong. Production compares it with the counts and sums of the input.
 *
 * @since 0.2.0
 * @category constants
 */
export const noFailure = "no job fails"

/** A worker may crash, or be taken for crashed, and another one repeats its work. */
const faulty: Options = { nodes: 3, keys: 3, algorithm: "sample", crashes: 1, restarts: 0, duplicates: 1, looks: 1 }

/** Only runs in which a node crashes before the answer. */
const crashed = (): Outcome => {
  const model = sort(faulty)
  return system(
    { ...model, boundary: ({ history, used }) => history.reply === undefined || used.crashes > 0 },
    isAnswered,
    { exhaustive: false }
  )
}

// ---- all small inputs

const most = 5
const values = [1, 2, 3]

/** Returns every list of up to five values. */
const inputs = (): ReadonlyArray<ReadonlyArray<number>> => {
  const all: Array<ReadonlyArray<number>> = [[]]
  // the list grows during the iteration
  for (const input of all) {
    if (input.length === most) break
    for (const value of values) all.push([...input, value])
  }
  return all
}

/** Merges sorted parts, whose sizes differ by at most one, as in production. */
const merged = (nodes: number, input: ReadonlyArray<number>): ReadonlyArray<number> => {
  const start = (node: number): number => Math.floor((node * input.length) / nodes)
  const parts = Array.from(
    { length: nodes },
    (_, node) => input.slice(start(node), start(node + 1)).toSorted(ascending)
  )
  return merge(parts, ascending)
}

const count = (list: ReadonlyArray<number>, value: number): number => list.filter((one) => one === value).length

/** Whether each output is sorted, and contains each value as often as the input. */
const permutations = (algorithm: typeof merged): Outcome => {
  const all = inputs()
  for (const input of all) {
    for (const nodes of [1, 2, 3]) {
      const output = algorithm(nodes, input)
      const ascends = output.every((value, i) => i === 0 || output[i - 1]! <= value)
      if (
        !ascends || output.length !== input.length || values.some((one) => count(input, one) !== count(output, one))
      ) {
        return decided(false, `over ${nodes} nodes [${input.join(", ")}] becomes [${output.join(", ")}]`)
      }
    }
  }
  return decided(true, `${all.length} inputs over 1, 2 and 3 nodes`)
}

const small = "all lists of up to 5 values, 3 of them distinct, over 1 to 3 nodes"
const reordered = "3 nodes, 3 values, each in a message of its own; every order of messages"

/**
 * @since 0.2.0
 * @category rows
 */
export const rows: ReadonlyArray<Row> = [
  {
    kind: "Def/Alg",
    number: "6.2.1",
    statement: "distributed sorting: the output is the sorted permutation of the input",
    witnesses: [
      {
        claim:
          "the result is always the sorted permutation of the input, and no attempt fails because of missing or repeated values",
        bounds: `${reordered}, 1 message that arrives twice, 1 crash; the work of a silent node is done again`,
        predicted: "Holds",
        run: () => system(sort(faulty), [isSorted, noFailure, isAnswered])
      },
      {
        claim: "the input can be sorted although a node crashes before the end",
        bounds: `${reordered}, 1 message that arrives twice, 1 crash; the work of a silent node is done again`,
        predicted: "Holds",
        run: crashed
      },
      {
        claim: "no attempt fails because of missing or repeated values",
        bounds: "3 nodes, 4 values; every order of messages; the work of a node that is taken for dead is done again",
        predicted: "Violated",
        without: "the number of the attempt: values of an abandoned attempt count in the next one",
        run: () =>
          system(sort({ ...faulty, keys: 4, crashes: 0, duplicates: 0, mutant: "old-attempt" }), noFailure, {
            exhaustive: false
          })
      },
      {
        claim: "the merge that runs in production returns the sorted permutation of every input",
        bounds: small,
        predicted: "Holds",
        run: () => permutations(merged)
      },
      {
        claim: "the naive merge sort returns the sorted permutation of every input",
        bounds: small,
        predicted: "Violated",
        run: () => permutations(Seed.mergeSort)
      },
      {
        claim: "merge sort: no attempt fails because of missing or repeated values",
        bounds: "3 nodes, 5 values; every order of messages",
        predicted: "Violated",
        without: "the rule that only the run with the smallest head advances: the naive merge",
        run: () =>
          system(
            sort({ ...faulty, keys: 5, algorithm: "merge", crashes: 0, duplicates: 0, looks: 0, mutant: "seed-merge" }),
            noFailure,
            { exhaustive: false }
          )
      }
    ]
  }
]
