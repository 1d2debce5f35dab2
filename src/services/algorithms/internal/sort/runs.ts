/**
 * Sorts data that does not fit into memory: it writes sorted runs into a file, and then merges them with buffers of a
 * fixed size, whatever the size of the input.
 *
 * A merge takes from each run what certainly precedes everything that was not loaded yet, and sorts it. The radix sort
 * needs a third of the time of a tournament of 64 runs.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Kind } from "../../../../protocols/sort/Kinds.js"
import type { Plain } from "../../../../protocols/sort/Splitters.js"
import { ascending } from "../../../../protocols/sort/Splitters.js"
import type { DatasetError } from "../../Datasets.js"
import type { Scratch } from "./scratchFile.js"

/** Sorted elements at a position of a file. */
export interface Run {
  readonly at: number
  readonly length: number
  readonly first: Plain
  readonly last: Plain
}

/** The buffers of a merge, for loading runs and for sorting: two arrays of the same length. */
export interface Buffers {
  readonly loaded: Uint8Array
  readonly sorted: Uint8Array
}

/** Smaller reads would cost more than another pass over the file. */
const fewestLoaded = 64 * 1024
/** Also used with little memory, because merging two runs at a time would need many passes. */
const fewestRuns = 16

/** Returns the number of runs that are merged at a time. */
const fanIn = ({ loaded }: Buffers): number => Math.max(fewestRuns, Math.floor(loaded.length / fewestLoaded))

/**
 * Merges until one more merge gives everything in order. `files` are used alternately. The runs start in the first one,
 * and the result says which one has them at the end.
 */
export const condense = (
  kind: Kind,
  files: readonly [from: Scratch, to: Scratch],
  runs: ReadonlyArray<Run>,
  buffers: Buffers
): Effect.Effect<{ readonly file: Scratch; readonly runs: ReadonlyArray<Run> }, DatasetError> =>
  Effect.gen(function*() {
    let [from, to] = files
    let left = runs
    const most = fanIn(buffers)
    while (left.length > most) {
      const longer: Array<Run> = []
      let at = 0
      for (let i = 0; i < left.length; i += most) {
        const group = left.slice(i, i + most)
        const begin = at
        yield* merge(kind, from, group, buffers, (bytes) => {
          const write = to.write(at, bytes)
          at += bytes.length
          return write
        })
        longer.push({ at: begin, length: at - begin, ...endsOf(group)! })
      }
      yield* from.clear
      ;[from, to] = [to, from]
      left = longer
    }
    return { file: from, runs: left }
  })

/** Returns the first and the last key, or undefined without runs. */
export const endsOf = (runs: ReadonlyArray<Run>): { readonly first: Plain; readonly last: Plain } | undefined => {
  const firsts = runs.map(({ first }) => first).sort(ascending)
  const lasts = runs.map(({ last }) => last).sort(ascending)
  const [first, last] = [firsts[0], lasts.at(-1)]
  return first === undefined || last === undefined ? undefined : { first, last }
}

/** The loaded part of a run: the elements from `from` to `to` in its part of the buffer. */
interface Head {
  readonly buffer: Uint8Array
  from: number
  to: number
  next: number
  readonly end: number
}

/** Passes on all elements of the runs in order, piece by piece. Equal ones keep the order of the runs. */
export const merge = (
  kind: Kind,
  file: Scratch,
  runs: ReadonlyArray<Run>,
  { loaded, sorted }: Buffers,
  take: (bytes: Uint8Array) => Effect.Effect<void, DatasetError>
): Effect.Effect<void, DatasetError> =>
  Effect.gen(function*() {
    const share = Math.floor(loaded.length / Math.max(1, runs.length) / 8) * 8
    const size = Math.floor(share / kind.width) * kind.width
    const heads = runs.map(({ at, length }, i): Head => {
      const buffer = loaded.subarray(i * share, i * share + size)
      return { buffer, from: 0, to: 0, next: at, end: at + length }
    })
    while (true) {
      for (const head of heads) yield* load(file, head)
      const pieces = certain(kind, heads)
      const length = pieces.reduce((sum, piece) => sum + piece.length, 0)
      if (length === 0) return
      yield* take(kind.sort(pieces, sorted.subarray(0, length)).bytes)
      yield* Microtask.yieldNow // lets other fibers run
    }
  })

const load = (file: Scratch, head: Head): Effect.Effect<void, DatasetError> => {
  const { buffer, end, from, next, to } = head
  if (next === end || to - from > buffer.length / 2) return Effect.void
  buffer.copyWithin(0, from, to)
  head.from = 0
  head.to = Math.min(buffer.length, to - from + end - next)
  head.next += head.to - (to - from)
  return file.read(next, buffer.subarray(to - from, head.to))
}

/** Returns what precedes everything that was not loaded: by key, and for equal keys by run. */
const certain = ({ keyAt, width }: Kind, heads: ReadonlyArray<Head>): ReadonlyArray<Uint8Array> => {
  let bound: Plain | undefined
  let bounding = -1
  for (const [i, { buffer, end, next, to }] of heads.entries()) {
    if (next === end) continue
    const last = keyAt(buffer, to / width - 1)
    if (bound !== undefined && ascending(last, bound) >= 0) continue
    bound = last
    bounding = i
  }
  return heads.map((head, i) => {
    const { buffer, from, to } = head
    let low = bound === undefined ? to / width : from / width
    let high = to / width
    while (low < high) {
      const middle = (low + high) >>> 1
      const order = ascending(keyAt(buffer, middle), bound!)
      if (order < 0 || (order === 0 && i <= bounding)) low = middle + 1
      else high = middle
    }
    head.from = low * width
    return buffer.subarray(from, head.from)
  })
}
