/**
 * The work of a node in a distributed sort: it reads its split, sends each element to its owner, sorts what it owns,
 * and writes it.
 *
 * Elements that do not fit into memory are kept in a file as they arrive, then in sorted runs, which are merged into
 * the output.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Bulk, PeerSilent } from "../../../../network/BulkFrames.js"
import type { Kind } from "../../../../protocols/sort/Kinds.js"
import * as Kinds from "../../../../protocols/sort/Kinds.js"
import * as Shuffle from "../../../../protocols/sort/Shuffle.js"
import type { Cut, Plain } from "../../../../protocols/sort/Splitters.js"
import type { Order, Result, Tally } from "../../../../protocols/sort/Words.js"
import * as Durations from "../../../../time/Durations.js"
import type { DatasetError, Datasets } from "../../Datasets.js"
import type { BufferPool } from "../bulk/bufferPool.js"
import type { Header } from "./codec.js"
import * as Runs from "./runs.js"
import type { Scratch } from "./scratchFile.js"

/** The content of a frame: elements in memory, or from `at` on in the node's file. */
interface Piece {
  readonly length: number
  readonly bytes: Uint8Array | undefined
  readonly at: number
}

/** The sorted elements of a node: in memory, or as runs of a file that must still be merged. */
type Sorted =
  | { readonly _tag: "Held"; readonly bytes: Uint8Array }
  | { readonly _tag: "Runs"; readonly file: Scratch; readonly runs: ReadonlyArray<Runs.Run> }

/** A round of one coordinator's job at this node. */
export interface Work {
  readonly coordinator: NodeId
  readonly order: Order<Plain>
  readonly kind: Kind
  readonly input: string
  readonly output: string
  /** The number of elements in the whole input. */
  readonly length: number
  /** The files for pieces and for runs. Absent if everything fits into memory. */
  readonly files: readonly [Scratch, Scratch] | undefined
  got: Shuffle.Shuffle<Piece>
  /** The size of the pieces in the first file. */
  used: number
  sorted: Sorted | undefined
  /** Whether the received elements were copied for this node. Otherwise they are the input itself. */
  isCopied: boolean
  /** Called when a frame has arrived. */
  wake: () => void
}

const sampleBlocks = 128
const blockElements = 8

export interface Place {
  readonly node: NodeId
  readonly datasets: Datasets
  readonly bulk: Bulk<Header>
  readonly pool: BufferPool
  /** The milliseconds without a frame after which the missing ones count as lost. */
  readonly patience: number
  /** The number of bytes that are read and partitioned at a time. */
  readonly chunk: number
  /** The number of bytes that are sorted at a time if not everything fits into memory. */
  readonly run: number
}

/** Returns the first and the last element of this node's split. */
const rangeOf = ({ length, order: { workers } }: Work, node: NodeId): readonly [from: number, to: number] => {
  const rank = workers.indexOf(node)
  return [Math.floor((rank * length) / workers.length), Math.floor(((rank + 1) * length) / workers.length)]
}

/** Returns a few elements at equal distances, which are the same in each attempt. */
export const sample = ({ datasets, node }: Place, work: Work): Effect.Effect<Result<Plain>, DatasetError> => {
  const { input, kind, order: { parts, workers } } = work
  const [from, to] = rangeOf(work, node)
  const split = workers.indexOf(node)
  if (workers.length * parts === 1) return Effect.succeed({ _tag: "Sampled", sample: [] })
  const blocks = Math.min(sampleBlocks, Math.ceil((to - from) / blockElements))
  return Effect.map(
    Effect.forEach(Array.from({ length: blocks }), (_, block) => {
      const start = from + Math.floor((block * (to - from)) / blocks)
      const count = Math.min(blockElements, to - start)
      return Effect.map(
        datasets.read(input, start * kind.width, count * kind.width),
        (bytes) => Array.from({ length: count }, (_, i) => ({ key: kind.keyAt(bytes, i), split, index: start + i }))
      )
    }),
    (sample) => ({ _tag: "Sampled", sample: sample.flat() })
  )
}

/** Sends the split to its owners, waits for the elements that this node owns, and sorts them. */
export const shuffle = (
  place: Place,
  work: Work,
  cuts: ReadonlyArray<Cut<Plain>>
): Effect.Effect<Result<Plain>, DatasetError | PeerSilent> =>
  Effect.gen(function*() {
    const { datasets, node, pool } = place
    const room = (bytes: number) => pool.take(bytes)
    const { files, input, kind, order: { algorithm, attempt, job, parts, workers } } = work
    work.isCopied = cuts.length > 0
    const split = workers.indexOf(node)
    const [from, to] = rangeOf(work, node)
    const step = Math.max(1, Math.floor(place.chunk / kind.width))
    const sequences = workers.map(() => 0)
    const next = (owner: number, last: boolean): Header => ({
      coordinator: work.coordinator,
      job,
      attempt,
      split,
      sequence: sequences[owner]!,
      last
    })
    // empty frames tell the others that this node still reads
    let isReading = true
    const beat = Effect.sync(() => {
      if (!isReading) return
      for (const [owner, to] of workers.entries()) {
        if (to !== node && place.bulk.offer(to, next(owner, false), new Uint8Array(0))) sequences[owner]!++
      }
    })
    yield* Microtask.forkChild(Microtask.forever(Effect.andThen(Durations.sleep(place.patience / 4), beat)))
    const send = (owner: number, bytes: Uint8Array, last: boolean) => {
      const header = next(owner, last)
      sequences[owner]!++
      const to = workers[owner]!
      return to === node ? take(place, work, header, bytes) : place.bulk.send(to, header, bytes)
    }
    // the buffer is reused for each chunk if the elements are copied
    const isPassing = files !== undefined && (workers.length === 1 || algorithm === "merge" || work.isCopied)
    const chunk = isPassing ? room(step * kind.width) : undefined
    let sum = 0
    for (let at = from; at < to; at += step) {
      const count = Math.min(step, to - at)
      const read = yield* datasets.read(input, at * kind.width, count * kind.width, chunk)
      const bytes = algorithm === "merge" ? kind.sort([read], new Uint8Array(read.length)).bytes : read
      const cut = kind.partition(bytes, { cuts, parts, first: { split, index: at }, room })
      sum = (sum + cut.sum) % 0x100000000
      for (const [owner, bytes] of cut.owned.entries()) if (bytes.length > 0) yield* send(owner, bytes, false)
    }
    if (chunk !== undefined) pool.give(chunk)
    isReading = false
    for (const owner of workers.keys()) yield* send(owner, new Uint8Array(0), true)
    if (!(yield* arrived(work, place.patience))) return { _tag: "Forgotten" }
    const sorted = yield* files === undefined ? sortHeld(place, work) : sortRuns(place, work, files)
    return { _tag: "Sorted", read: { count: to - from, sum }, ...sorted }
  })

/** Adds a frame of this round, which counts once. The caller drops frames of other rounds. */
export const take = (
  { pool }: Place,
  work: Work,
  header: Header,
  bytes: Uint8Array
): Effect.Effect<void, DatasetError> => {
  const { length } = bytes
  const keep = (at: number, held: Uint8Array | undefined): void => {
    work.got = Shuffle.take(work.got, header, { length, at, bytes: held })
    work.wake()
  }
  if (work.files === undefined || length === 0) return Effect.sync(() => keep(0, bytes))
  const at = work.used
  work.used += length
  return Effect.map(work.files[0].write(at, bytes), () => {
    keep(at, undefined)
    if (work.isCopied) pool.give(bytes)
  })
}

/** Waits for all frames. Returns false if they stop: a sender has crashed or given up, or this node has lost some. */
const arrived = (work: Work, patience: number): Effect.Effect<boolean> => {
  const complete = Microtask.callback<boolean>((resume) => {
    work.wake = () => {
      if (Shuffle.isComplete(work.got, work.order.workers.length)) resume(Effect.succeed(true))
    }
    work.wake()
  })
  const stalled: Effect.Effect<boolean> = Effect.suspend(() => {
    const before = work.got
    return Effect.flatMap(Durations.sleep(patience), () => work.got === before ? Effect.succeed(false) : stalled)
  })
  return Effect.raceFirst(complete, stalled)
}

/** The report about a partition. */
interface Summary {
  readonly sorted: Tally
  readonly ends: readonly [Plain, Plain] | undefined
}

/**
 * Returns the pieces of all splits in order, which equal records keep. They are then forgotten, because this node's
 * elements are elsewhere.
 */
const piecesOf = (work: Work): ReadonlyArray<Piece> => {
  const pieces = Shuffle.frames(work.got).flat()
  work.got = { ...work.got, streams: new Map() }
  return pieces
}

const sortHeld = ({ pool }: Place, work: Work): Effect.Effect<Summary> =>
  Effect.sync(() => {
    const { kind, order: { algorithm } } = work
    const runs = piecesOf(work).flatMap(({ bytes }) => bytes === undefined || bytes.length === 0 ? [] : [bytes])
    const length = runs.reduce((all, run) => all + run.length, 0)
    if (length === 0) return { sorted: { count: 0, sum: 0 }, ends: undefined }
    const room = pool.take(length)
    const { bytes, sum } = algorithm === "merge" ? Kinds.merge(kind, runs) : kind.sort(runs, room)
    if (bytes !== room) pool.give(room)
    if (work.isCopied) { for (const run of runs) pool.give(run) }
    work.sorted = { _tag: "Held", bytes }
    const count = length / kind.width
    return { sorted: { count, sum }, ends: [kind.keyAt(bytes, 0), kind.keyAt(bytes, count - 1)] }
  })

/** Creates runs as long as the memory allows, and merges them until one more merge is left, which writes the output. */
const sortRuns = (
  place: Place,
  work: Work,
  [pieces, sorted]: readonly [Scratch, Scratch]
): Effect.Effect<Summary, DatasetError> =>
  withBuffers(place, (buffers) =>
    Effect.gen(function*() {
      const { kind } = work
      const room = buffers.loaded.subarray(0, Math.floor(buffers.loaded.length / kind.width) * kind.width)
      const runs: Array<Runs.Run> = []
      let [at, filled, sum] = [0, 0, 0]
      const finish = Effect.suspend(() => {
        const own = kind.sort([room.subarray(0, filled)], buffers.sorted.subarray(0, filled))
        const [first, last] = [kind.keyAt(own.bytes, 0), kind.keyAt(own.bytes, filled / kind.width - 1)]
        runs.push({ at, length: filled, first, last })
        sum = (sum + own.sum) % 0x100000000
        const write = sorted.write(at, own.bytes)
        at += filled
        filled = 0
        return Effect.andThen(write, Microtask.yieldNow) // lets other fibers run
      })
      for (const piece of piecesOf(work)) {
        for (let done = 0; done < piece.length;) {
          const part = room.subarray(filled, filled + piece.length - done) // as much as there is room for
          yield* pieces.read(piece.at + done, part)
          done += part.length
          filled += part.length
          if (filled === room.length) yield* finish
        }
      }
      if (filled > 0) yield* finish
      yield* pieces.clear
      const ends = Runs.endsOf(runs)
      work.sorted = { _tag: "Runs", ...(yield* Runs.condense(kind, [sorted, pieces], runs, buffers)) }
      return { sorted: { count: at / kind.width, sum }, ends: ends === undefined ? undefined : [ends.first, ends.last] }
    }))

/** Provides two arrays. The radix sort allocates the same amount again. */
const withBuffers = <A, E>(
  { pool, run }: Place,
  body: (buffers: Runs.Buffers) => Effect.Effect<A, E>
): Effect.Effect<A, E> =>
  Effect.acquireUseRelease(
    Effect.sync(() => ({ loaded: pool.take(run), sorted: pool.take(run) })),
    body,
    ({ loaded, sorted }) =>
      Effect.sync(() => {
        pool.give(loaded)
        pool.give(sorted)
      })
  )

/**
 * Writes the sorted elements after the partitions of smaller ranks. Writing them twice, also by nodes of different
 * attempts, gives the same result.
 */
export const write = (
  place: Place,
  work: Work,
  counts: ReadonlyArray<number>
): Effect.Effect<Result<Plain>, DatasetError> =>
  Effect.gen(function*() {
    const { datasets, node, pool } = place
    const { kind, order: { workers }, output, sorted } = work
    const before = counts.slice(0, workers.indexOf(node)).reduce((all, count) => all + count, 0)
    let at = before * kind.width
    if (sorted?._tag === "Held") {
      yield* datasets.write(output, at, sorted.bytes)
      pool.give(sorted.bytes) // only after everything was written, because an interrupted write may still be running
    }
    if (sorted?._tag === "Runs") {
      yield* withBuffers(place, (buffers) =>
        Runs.merge(kind, sorted.file, sorted.runs, buffers, (bytes) => {
          const write = datasets.write(output, at, bytes)
          at += bytes.length
          return write
        }))
    }
    work.sorted = undefined
    return { _tag: "Written" }
  })
