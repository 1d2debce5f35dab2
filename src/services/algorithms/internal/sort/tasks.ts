/**
 * The tasks that coordinators give to a node: it carries them out, one for each coordinator at a time, and reports the
 * result.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as FiberMap from "effect/FiberMap"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as path from "node:path"
import type { NodeId } from "../../../../core/NodeId.js"
import * as BulkFrames from "../../../../network/BulkFrames.js"
import type { Network, NetworkJoinError } from "../../../../network/Network.js"
import * as Kinds from "../../../../protocols/sort/Kinds.js"
import * as Sort from "../../../../protocols/sort/Sort.js"
import type { Plain } from "../../../../protocols/sort/Splitters.js"
import type { Event, Order, Request, Result } from "../../../../protocols/sort/Words.js"
import type { DatasetError, Datasets } from "../../Datasets.js"
import { BufferPool } from "../bulk/bufferPool.js"
import type { Header } from "./codec.js"
import { Details, header } from "./codec.js"
import * as Scratch from "./scratchFile.js"
import * as Worker from "./worker.js"

const largestChunk = 4 * 1024 * 1024
/**
 * The bytes in flight to one peer. These are several chunks, because a peer does not answer while it partitions one.
 */
const largestWindow = 4 * largestChunk

/** The bytes that are sorted at a time if not everything fits into memory. The kernel keeps memory for two of them. */
const largestRun = 120 * 1024 * 1024

/** The least time in milliseconds after which a silent peer is given up. A peer that sorts answers nothing. */
const leastPatience = 10_000

/** The bytes that a node keeps from one job to the next. */
const mostKept = 256 * 1024 * 1024

/** Returns the bytes that a node with this memory sorts at a time. There are four arrays, two of them in the kernel. */
export const runBytes = (memory: number): number => Math.min(largestRun, Math.floor(memory / 4))

/** @internal */
export interface Options {
  readonly node: NodeId
  readonly datasets: Datasets
  /** The folder for elements that do not fit into memory. */
  readonly folder: string
  readonly memory: number
  /** How long a peer may be silent, in milliseconds. */
  readonly patience: number
  /** Tells the protocol that a task has ended. */
  readonly tell: (finished: Request<Plain> & { readonly _tag: "Finished" }) => void
}

/** Returns the handler for the events of the protocol. */
export const make = (
  options: Options
): Effect.Effect<(event: Event<Plain>) => void, NetworkJoinError, Network | Scope.Scope> =>
  Effect.gen(function*() {
    const tasks = new Tasks(options)
    // runs after the end of the fibers, because they may still open files
    yield* Effect.addFinalizer(() => tasks.releaseAll)
    const run = yield* FiberMap.makeRuntime<never, string>()
    const { datasets, memory, node } = options
    const patience = Math.max(leastPatience, options.patience)
    const bulk = yield* BulkFrames.join({
      node,
      channel: "sort-bulk",
      patience,
      windowBytes: Math.min(largestWindow, Math.ceil(memory / 8)),
      header,
      receive: (_, about, data) => tasks.take(place, about, data)
    })
    const place: Worker.Place = {
      node,
      datasets,
      bulk,
      patience,
      pool: new BufferPool(Math.min(memory / 2, mostKept)),
      chunk: Math.min(largestChunk, Math.ceil(memory / 8)),
      run: runBytes(memory)
    }
    return (event) => void run(event.coordinator, tasks.handle(place, event))
  })

type Wanted = Extract<Event<Plain>, { readonly _tag: "Wanted" }>

/** The tasks in progress. */
class Tasks {
  private readonly works = new Map<string, Worker.Work>()
  private readonly changing = Semaphore.makeUnsafe(1).withPermit
  /** For each coordinator, the last event that begins or ends an attempt. */
  private readonly latest = new Map<string, Event<Plain>>()

  constructor(private readonly options: Pick<Options, "folder" | "tell">) {}

  /** Accepts elements of another node, unless they belong to an earlier attempt. */
  take(place: Worker.Place, about: Header, data: unknown): Effect.Effect<void> {
    const work = this.works.get(about.coordinator)
    if (work?.order.job !== about.job || work.order.attempt !== about.attempt) return Effect.void
    if (!(data instanceof Uint8Array)) return Effect.void
    return Effect.catch(
      Worker.take(place, work, about, data),
      (error) => this.report(work.coordinator, work.order, failed(error))
    )
  }

  /** Returns the work for an event. It must be called in the order of the events, which their fibers need not keep. */
  handle(place: Worker.Place, event: Event<Plain>): Effect.Effect<void> {
    if (event._tag === "Over" || event.order.task._tag === "Sample") this.latest.set(event.coordinator, event)
    return event._tag === "Over" ? this.replace(event, Effect.void) : this.carryOut(place, event)
  }

  /** Forgets the task of a coordinator, closes its files, and runs `next`, unless a later event has overtaken this one. */
  private replace<A, E>(event: Event<Plain>, next: Effect.Effect<A, E>): Effect.Effect<A | undefined, E> {
    const { coordinator } = event
    return this.alone(
      Effect.suspend((): Effect.Effect<A | undefined, E> =>
        this.latest.get(coordinator) === event
          ? Effect.andThen(this.close(coordinator), next)
          : Effect.succeed(undefined)
      )
    )
  }

  /** A task replaces the one before it at once, while that one may still open or close files. */
  private alone<A, E>(change: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.uninterruptible(this.changing(change))
  }

  private close(coordinator: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      const files = this.works.get(coordinator)?.files ?? []
      this.works.delete(coordinator)
      return Effect.forEach(files, (file) => file.close, { discard: true })
    })
  }

  get releaseAll(): Effect.Effect<void> {
    return this.alone(
      Effect.suspend(() => Effect.forEach([...this.works.keys()], (one) => this.close(one), { discard: true }))
    )
  }

  /** Carries out a task, and reports its result to the coordinator. */
  private carryOut(place: Worker.Place, event: Wanted): Effect.Effect<void> {
    const { coordinator, order, order: { task } } = event
    const report = (result: Result<Plain>) => this.report(coordinator, order, result)
    return Effect.suspend(() =>
      task._tag === "Sample" ? this.begin(event) : Effect.succeed(this.works.get(coordinator))
    ).pipe(
      Effect.flatMap((work) =>
        work?.order.job !== order.job || work.order.attempt !== order.attempt ?
          report({ _tag: "Forgotten" }) :
          Effect.flatMap(
            task._tag === "Sample"
              ? Worker.sample(place, work)
              : task._tag === "Shuffle"
              ? Worker.shuffle(place, work, task.cuts)
              : Worker.write(place, work, task.counts),
            report
          )
      ),
      // the coordinator may still hear that peer
      Effect.catchTag("PeerSilent", () => report({ _tag: "Forgotten" })),
      Effect.catch((error) => report(failed(error))),
      // custom datasets may throw, and without a report the coordinator would wait forever
      Effect.catchDefect((defect) => report({ _tag: "Failed", reason: String(defect) }))
    )
  }

  /** Starts an attempt. It is uninterruptible, so that opened files are always closed. */
  private begin(event: Wanted): Effect.Effect<Worker.Work | undefined, DatasetError> {
    const { coordinator, order } = event
    const { input, isExternal, kind, length, output } = Schema.decodeSync(Details)(order.details)
    const name = path.join(this.options.folder, `synod-sort-${order.job}-${order.attempt}`) // `openTwo` makes it unique
    const files = isExternal ? Scratch.openTwo(name) : Effect.succeed(undefined)
    return this.replace(
      event,
      Effect.map(files, (files) => {
        const work: Worker.Work = {
          coordinator,
          order,
          kind: Kinds.find(kind)!, // the codec accepts no other name
          input,
          output,
          length,
          files,
          got: { job: order.job, attempt: order.attempt, streams: new Map() },
          used: 0,
          sorted: undefined,
          isCopied: false,
          wake: () => {}
        }
        this.works.set(coordinator, work)
        return work
      })
    )
  }

  private report(coordinator: NodeId, order: Order<Plain>, result: Result<Plain>): Effect.Effect<void> {
    return Effect.sync(() => this.options.tell({ _tag: "Finished", coordinator, step: Sort.stepOf(order), result }))
  }
}

const failed = (error: DatasetError): Result<Plain> => ({ _tag: "Failed", reason: error.message })
