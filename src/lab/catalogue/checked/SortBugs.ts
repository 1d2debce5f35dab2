/** Planted bugs of the distributed sort: wrong functions, and a worker that does not report that it has restarted. */
import type { Protocol } from "../../../core/Protocol.js"
import type { Parts } from "../../../protocols/sort/Miniature.js"
import * as Miniature from "../../../protocols/sort/Miniature.js"
import { ascending } from "../../../protocols/sort/Splitters.js"
import type { Words } from "../../../protocols/sort/Words.js"

/** The planted bugs by name, each with its description. */
export const mutants = {
  "seed-merge": "a naive merge: each round takes the head of every run and keeps the smallest alone",
  "old-attempt": "frames of an abandoned attempt count in the next one",
  "early-end": "a split counts as complete when its last frame has arrived, even if others are missing",
  "equal-keys": "an element that equals a splitter goes to both sides of it",
  "hidden-restart": "a worker that has restarted continues a job that it does not know"
} as const

export type Mutant = keyof typeof mutants

/** Whether a value is the name of a planted bug. */
export const isMutant = (name: unknown): name is Mutant => typeof name === "string" && Object.hasOwn(mutants, name)

/**
 * Returns the functions of the application, one of them with the planted bug. A bug of the protocol leaves them as they
 * are.
 */
export const partsOf = (mutant: Mutant | undefined): Parts => {
  const { parts } = Miniature
  switch (mutant) {
    case "seed-merge":
      return { ...parts, merge: seedMerge }
    case "old-attempt":
      return {
        ...parts,
        take: (shuffle, label, key) =>
          parts.take(shuffle, { ...label, attempt: Math.max(label.attempt, shuffle?.attempt ?? 0) }, key)
      }
    case "early-end":
      return {
        ...parts,
        isComplete: ({ streams }, splits) =>
          streams.size === splits && [...streams.values()].every(({ total }) => total !== undefined)
      }
    case "equal-keys":
      return {
        ...parts,
        partsOf: (cuts, place) => {
          const [part] = parts.partsOf(cuts, place)
          return part !== undefined && part > 0 && ascending(cuts[part - 1]!.key, place.key) === 0
            ? [part - 1, part]
            : [part!]
        }
      }
    default:
      return parts
  }
}

/**
 * Returns the protocol with the planted bug. A bug of the application leaves it as it is.
 *
 * @internal
 */
export const planted = (protocol: Protocol<Words<number>>, mutant: Mutant | undefined): Protocol<Words<number>> =>
  mutant !== "hidden-restart" ? protocol : {
    ...protocol,
    onMessage: (state, from, message, out) => {
      if (message._tag !== "Order" || state.duties.has(from) || message.order.task._tag === "Sample") {
        return protocol.onMessage(state, from, message, out)
      }
      out.emit({ _tag: "Wanted", coordinator: from, order: message.order })
      return { ...state, duties: new Map(state.duties).set(from, { order: message.order, result: undefined }) }
    }
  }

/** The merge of algorithm 6.2.1, which turns [1, 3] and [2, 4] into [1, 3]. */
const seedMerge = (runs: ReadonlyArray<ReadonlyArray<number>>): ReadonlyArray<number> => {
  const rounds = Math.max(0, ...runs.map(({ length }) => length))
  return Array.from({ length: rounds }, (_, i) => Math.min(...runs.flatMap((run) => run.slice(i, i + 1))))
}
