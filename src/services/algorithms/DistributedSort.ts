/**
 * Sorts datasets on several nodes. Each node reads a part of the input, sends every element to the node that owns its
 * range, and writes the elements that it owns.
 *
 * Guarantee: the output is the sorted input, even if nodes other than the caller's crash during the job. Equal records
 * keep their order. A failed job leaves no output under its name.
 * Model: all nodes can read and write the same datasets. `protocols/sort` coordinates them, and elements are sent as
 * `BulkFrames`.
 * Non-goals: continuing a job whose caller has crashed; datasets that only some nodes can read.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Datasets, DistributedSort, Network } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const sort = yield* DistributedSort.DistributedSort
 *   return yield* sort.run({ kind: "float64", input: "measured.f64", output: "sorted.f64" })
 * })
 * program.pipe(
 *   Effect.provide(DistributedSort.layer({ node: "a", nodes: ["a"], datasets: Datasets.files })),
 *   Effect.provide(Network.layerMemory())
 * )
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as os from "node:os"
import * as path from "node:path"
import process from "node:process"
import * as ActorSystem from "../../actor/ActorSystem.js"
import * as NodeId from "../../core/NodeId.js"
import type { Protocol } from "../../core/Protocol.js"
import { clampedMillis } from "../../fibers/clamping.js"
import { configured } from "../../network/internal/config.js"
import type { Network } from "../../network/Network.js"
import * as ProtocolNode from "../../node/ProtocolNode.js"
import type { KindName, RecordName } from "../../protocols/sort/Kinds.js"
import * as Kinds from "../../protocols/sort/Kinds.js"
import * as Sort from "../../protocols/sort/Sort.js"
import { ascending, type Plain } from "../../protocols/sort/Splitters.js"
import type { Algorithm, Words } from "../../protocols/sort/Words.js"
import * as Storage from "../../storage/Storage.js"
import type { StartError } from "../consensus/ReplicatedStateMachine.js"
import { stretched } from "../internal/lostAfter.js"
import { type NodeLayer, rebuiltOnNode } from "../internal/onNode.js"
import type { DatasetError, Datasets } from "./Datasets.js"
import { codecs, Details } from "./internal/sort/codec.js"
import * as Tasks from "./internal/sort/tasks.js"

/**
 * The job failed, and nothing was written under the output's name. `reason` names the cause: for example a missing
 * dataset, a full disk, or lost nodes.
 *
 * @since 0.1.0
 * @category errors
 */
export class SortFailed extends Data.TaggedError("SortFailed")<{ readonly input: string; readonly reason: string }> {
  override get message(): string {
    return `${this.input} was not sorted: ${this.reason}`
  }
}

/**
 * The progress of a job: `done` of `workers` nodes have finished the current task. A new attempt starts when a node was
 * lost.
 *
 * @since 0.1.0
 * @category models
 */
export interface Progress {
  readonly attempt: number
  readonly task: "Sample" | "Shuffle" | "Write"
  readonly done: number
  readonly workers: number
}

/**
 * @since 0.1.0
 * @category models
 */
export interface Job {
  readonly kind: KindName | RecordName
  /** The names of datasets. The output may be the input. */
  readonly input: string
  readonly output: string
  /**
   * With "sample", each node owns a range of the output. With "merge", each node sorts its part of the input, and the
   * first node merges them. Defaults to "sample".
   */
  readonly algorithm?: Algorithm | undefined
  /** Called synchronously after each step of the protocol. It must not throw. */
  readonly onProgress?: ((progress: Progress) => void) | undefined
}

/**
 * The result of a job. `counts` has the number of elements that each node wrote, in the order of the output.
 *
 * @since 0.1.0
 * @category models
 */
export interface Report {
  readonly elements: number
  readonly attempts: number
  readonly counts: ReadonlyArray<number>
}

/**
 * The sort at this node. The node coordinates the jobs of its callers, one after the other.
 *
 * @since 0.1.0
 * @category models
 */
export interface DistributedSortService {
  /** Sorts a dataset. Fails with `SortFailed` if nothing was written. */
  readonly run: (job: Job) => Effect.Effect<Report, SortFailed>
  /**
   * Writes a stream to a temporary dataset, sorts it, and returns it in chunks of 1 MiB. Chunks may end within an
   * element. The dataset is removed when the stream ends.
   */
  readonly stream: <E, R>(
    kind: KindName | RecordName,
    input: Stream.Stream<Uint8Array, E, R>
  ) => Stream.Stream<Uint8Array, E | SortFailed | DatasetError, R>
}

/**
 * The options of a node. All nodes must have the same ones, except for `node` and `folder`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly node: string
  /** All nodes, including this one. */
  readonly nodes: ReadonlyArray<string>
  readonly datasets: Datasets
  /**
   * The memory for elements, in bytes. Defaults to 1 GiB. Larger datasets are sorted in temporary files.
   */
  readonly memory?: number | undefined
  /** The folder for these files. Defaults to the system's folder for temporary files. */
  readonly folder?: string | undefined
  /** How often the coordinator asks its workers. Defaults to 500 ms. */
  readonly interval?: Duration.Input | undefined
  /**
   * The number of unanswered questions after which a worker is lost. Defaults to 10, because a node does not answer
   * while it sorts.
   */
  readonly patience?: number | undefined
}

/**
 * @example
 * ```ts
 * import { Effect, FileSystem, Stream } from "effect"
 * import { DistributedSort } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const files = yield* FileSystem.FileSystem
 *   const sort = yield* DistributedSort.DistributedSort
 *   const sorted = sort.stream("float64", files.stream("measured.f64"))
 *   yield* Stream.run(sorted, files.sink("sorted.f64"))
 * })
 * ```
 *
 * @since 0.1.0
 * @category tags
 */
export class DistributedSort
  extends Context.Service<DistributedSort, DistributedSortService>()("synod/DistributedSort")
{
  /**
   * Starts the node, and provides its sort. Throws a `RangeError` immediately if `nodes` does not contain `node`, or
   * contains a node twice. On a `ClusterNode`, leave out both.
   */
  static readonly layer: NodeLayer<Options, DistributedSort, StartError, Network> = rebuiltOnNode({
    tag: DistributedSort,
    nameOf: () => "sort",
    explicit: (options: Options) => {
      const nodes = options.nodes.map(NodeId.make)
      const node = NodeId.make(options.node)
      if (!nodes.includes(node)) throw new RangeError(`sort: node ${JSON.stringify(node)} is not among nodes`)
      if (new Set(nodes).size < nodes.length) throw new RangeError("sort: a node is listed twice")
      return Layer.effect(DistributedSort, make(node, nodes, options)).pipe(
        Layer.provide([ActorSystem.layerLocal({ node }), Storage.layerMemory])
      )
    },
    defaultsOf: ({ interval }, lostAfter) => ({ interval: interval ?? stretched(500, lostAfter) }),
    facade: (use, { datasets, folder = os.tmpdir() }): DistributedSortService => {
      const run = (job: Job) => use((sort) => sort.run(job))
      return { run, stream: (kind, input) => streamed(datasets, folder, run, kind, input) }
    }
  })
}

/**
 * The sort at this node. Throws a `RangeError` immediately if `nodes` does not contain `node`, or contains a node twice.
 *
 * @example
 * ```ts
 * import { Datasets, DistributedSort } from "synod"
 *
 * // each node sorts in up to 8 GiB of memory, and in temporary files on a fast disk above that
 * const sort = DistributedSort.layer({
 *   node: "a",
 *   nodes: ["a", "b", "c"],
 *   datasets: Datasets.files,
 *   memory: 8 * 1024 ** 3,
 *   folder: "/mnt/fast"
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layer = DistributedSort.layer

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { Datasets, DistributedSort } from "synod"
 *
 * DistributedSort.layerConfig({
 *   node: Config.String("NODE"),
 *   nodes: Config.Array(Schema.String, "NODES"),
 *   datasets: Config.succeed(Datasets.files)
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<DistributedSort, ConfigError | StartError, Network> => configured(options, layer)

/**
 * Sorts a dataset. Fails with `SortFailed` if nothing was written.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { DistributedSort } from "synod"
 *
 * const program = DistributedSort.run({ kind: "record100", input: "gensort.dat", output: "sorted.dat" }).pipe(
 *   Effect.tap(({ attempts, elements }) => Effect.log(`${elements} records in ${attempts} attempts`))
 * )
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const run = (...args: Parameters<DistributedSortService["run"]>) =>
  Effect.flatMap(DistributedSort, (sort) => sort.run(...args))

/**
 * Sorts a stream by way of a temporary dataset.
 *
 * @example
 * ```ts
 * import { Effect, FileSystem, Stream } from "effect"
 * import { DistributedSort } from "synod"
 *
 * const program = Effect.gen(function*() {
 *   const files = yield* FileSystem.FileSystem
 *   yield* Stream.run(DistributedSort.stream("int64", files.stream("ids.i64")), files.sink("sorted.i64"))
 * })
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const stream = <E, R>(
  kind: KindName | RecordName,
  input: Stream.Stream<Uint8Array, E, R>
): Stream.Stream<Uint8Array, E | SortFailed | DatasetError, DistributedSort | R> =>
  Stream.unwrap(Effect.map(DistributedSort, (sort) => sort.stream(kind, input)))

/**
 * The arrays that a partition in memory needs: the received pieces, one array of all, and two of that size in the
 * kernel. The fifth is a reserve, because partitions differ in size.
 */
const copies = 5
/** The largest partition in memory. Some system calls, and the kernel, take less than 2 GiB. */
const largestHeld = 1024 ** 3
/** The number of elements in the smallest run. */
const fewestInRun = 32

/** The protocol answers only `Sort`, and a node keeps each request until its answer. The other answers have no content. */
const protocolOf = (config: Sort.Config<Plain>): Protocol<Words<Plain>> => {
  const protocol = Sort.protocol(config)
  return {
    ...protocol,
    onRequest: (state, id, request, out) => {
      if (request._tag !== "Sort") out.reply(id, { _tag: "Busy" })
      return protocol.onRequest!(state, id, request, out)
    }
  }
}

const make = (
  node: NodeId.NodeId,
  nodes: ReadonlyArray<NodeId.NodeId>,
  options: Options
): Effect.Effect<
  DistributedSortService,
  StartError,
  Network | ActorSystem.ActorSystem | Storage.Storage | Scope.Scope
> =>
  Effect.gen(function*() {
    const { datasets, folder = os.tmpdir(), interval = 500, memory = 1024 ** 3, patience } = options
    const own: { node: ProtocolNode.ProtocolNode<Words<Plain>> | undefined; onProgress: Job["onProgress"] } = {
      node: undefined,
      onProgress: undefined
    }
    const onEvent = yield* Tasks.make({
      node,
      datasets,
      folder,
      memory,
      patience: clampedMillis(interval) * (patience ?? 0),
      tell: (finished) => void own.node?.unsafeRequest(finished, () => {})
    })
    const jobOffset = yield* Random.nextIntBetween(0, 2 ** 52, { halfOpen: true })
    const hosted = own.node = yield* ProtocolNode.make<Words<Plain>>({
      protocol: protocolOf({ order: ascending, interval: clampedMillis(interval), jobOffset, patience }),
      node,
      nodes,
      cluster: "sort",
      channel: "sort",
      codecs,
      onEvent,
      onBatch: ({ lead }) => {
        if (lead === undefined) return
        const { attempt, task, workers } = lead.order
        own.onProgress?.({ attempt, task: task._tag, done: lead.results.size, workers: workers.length })
      }
    })
    const inTurn = Semaphore.makeUnsafe(1).withPermit
    const runInto = (written: string, job: Job): Effect.Effect<Report, SortFailed> => {
      const begin = Effect.sync(() => {
        own.onProgress = job.onProgress
      })
      // waits for the answer, because a node that stops right afterwards would not tell its workers
      const abort = Effect.andThen(Effect.ignore(hosted.request({ _tag: "Abort" })), datasets.remove(written))
      const sorted = sortInto(written, job, { begin, datasets, hosted, memory, nodes: nodes.length })
      return inTurn(Effect.onError(sorted, () => abort)).pipe(
        Effect.mapError((error) =>
          error._tag === "SortFailed" ? error : new SortFailed({ input: job.input, reason: error.message })
        )
      )
    }
    // another job may have the same output, and a paused worker may still write for one that has ended
    const run = (job: Job) => Effect.flatMap(unique, (id) => runInto(`${job.output}.${id}.unfinished`, job))
    return { run, stream: (kind, input) => streamed(datasets, folder, run, kind, input) }
  })

const unique = Effect.map(Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER, { halfOpen: true }), (n) => n.toString(36))

/** Sorts into a dataset with a temporary name, and renames it. */
const sortInto = (
  written: string,
  { algorithm = "sample", input, kind, output }: Job,
  { begin, datasets, hosted, memory, nodes }: {
    readonly begin: Effect.Effect<void>
    readonly datasets: Datasets
    readonly hosted: ProtocolNode.ProtocolNode<Words<Plain>>
    readonly memory: number
    readonly nodes: number
  }
) =>
  Effect.gen(function*() {
    const fail = (reason: string) => new SortFailed({ input, reason })
    const bytes = yield* datasets.size(input)
    const width = Kinds.find(kind)?.width
    if (width === undefined) return yield* fail(`unknown kind of elements: ${JSON.stringify(kind)}`)
    if (bytes % width !== 0) {
      return yield* fail(`its ${bytes} bytes are not a multiple of the size of ${kind} (${width} bytes)`)
    }
    const own = algorithm === "merge" ? bytes : bytes / nodes
    const isExternal = own * copies > memory || own > largestHeld
    if (isExternal && Tasks.runBytes(memory) < fewestInRun * width) {
      return yield* fail(`${memory} bytes of memory are too few for ${bytes} bytes on ${nodes} nodes`)
    }
    const details = Schema.encodeSync(Details)({ isExternal, kind, input, output: written, length: bytes / width })
    // only the coordinator creates it: a late node must not create it again
    yield* datasets.allocate(written, bytes)
    yield* begin
    const reply = yield* hosted.request({ _tag: "Sort", algorithm, parts: 1, details })
    if (reply._tag !== "Sorted") return yield* fail(reply._tag === "Busy" ? "the node is busy" : reply.reason)
    yield* datasets.rename(written, output)
    return { elements: bytes / width, attempts: reply.attempts, counts: reply.counts }
  })

/** The size of the chunks of the sorted stream. */
const pieceBytes = 1024 * 1024

/** Sorts a stream by way of a dataset, which is removed in the end. */
const streamed = <E, R>(
  datasets: Datasets,
  folder: string,
  run: DistributedSortService["run"],
  kind: Job["kind"],
  input: Stream.Stream<Uint8Array, E, R>
): Stream.Stream<Uint8Array, E | SortFailed | DatasetError, R> =>
  Stream.unwrap(Effect.gen(function*() {
    // other programs use the folder too, and may have a node with the same name
    const name = path.join(folder, `synod-stream-${process.pid}-${yield* unique}`)
    yield* Effect.addFinalizer(() => datasets.remove(name))
    const size = yield* Stream.runFoldEffect(
      input,
      () => 0,
      (at, chunk) =>
        datasets.allocate(name, at + chunk.length).pipe(
          Effect.andThen(datasets.write(name, at, chunk)),
          Effect.as(at + chunk.length)
        )
    )
    yield* datasets.allocate(name, size)
    yield* run({ kind, input: name, output: name })
    return Stream.range(0, Math.ceil(size / pieceBytes) - 1).pipe(
      Stream.mapEffect((i) => datasets.read(name, i * pieceBytes, Math.min(pieceBytes, size - i * pieceBytes)))
    )
  }))
