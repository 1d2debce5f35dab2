/**
 * How a replica handles the snapshots of other nodes: it fetches the missing pages, restores the image, and reports its
 * progress.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../../core/NodeId.js"
import { PageLost } from "../../../../../core/Pages.js"
import { CodecError, Reader } from "../../../../../network/Codec.js"
import type { Endpoint } from "../../../../../network/Network.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import { renewed } from "../../../../../protocols/replication/Images.js"
import type {
  Image,
  SnapshotArrived,
  SnapshotLost,
  SnapshotRestored
} from "../../../../../protocols/replication/Types.js"
import { StorageClosed, StorageFailed } from "../../../../../storage/StorageError.js"
import type { CatchUp } from "../../../ReplicaStatus.js"
import type { CheckpointDigests } from "../algorithms/checkpointDigests.js"
import { makeFork } from "../background.js"
import type { Results, Versioned } from "../batch.js"
import { batched, imageCodec } from "../batchMachine.js"
import type { Limits } from "../limits.js"
import type { Machine } from "../machine.js"
import type { Layout } from "../upgrade/layout.js"
import { unreadableCheckpoint } from "../upgrade/SchemaTags.js"
import { type PagedImages, readReference, type Reference, sizeOf } from "./pagedImages.js"
import * as Exchange from "./pageExchange.js"
import type { Restored } from "./restore.js"
import * as Restorer from "./restore.js"
import type { StateSize } from "./StateSize.js"
import { assertSameStore, OtherStore } from "./storeKind.js"
import type { Making } from "./writer.js"

// Why the last transfer of a state to this node failed. The sender begins again at once, so the reason outlives the
// attempt: the status has it until the node gets further.

/** The time after which the same reason is logged again. */
const repeatMillis = 60_000

/** The number of states in a row, without an entry of the log between them, after which the node warns. */
const futileStates = 3

class TransferFailure {
  private failure: CatchUp | undefined
  private loggedAt = -Infinity
  private applied = 0
  private arrived = 0
  private statesInRow = 0

  constructor(private readonly warn: (text: string) => void, private readonly now: () => number) {}

  failed(from: NodeId, totalBytes: number, problem: string): void {
    if (problem !== this.failure?.problem || this.now() - this.loggedAt >= repeatMillis) {
      this.loggedAt = this.now()
      this.warn(`cannot receive the state of ${from}, and continues to try: ${problem}`)
    }
    this.failure = { from, bytes: 0, pages: 0, totalBytes, problem }
  }

  /** A state was installed. */
  end(): void {
    this.failure = undefined
    if (++this.statesInRow !== futileStates) return
    this.warn(
      `does not catch up: it has received ${futileStates} states in a row, because the log grows by more during a ` +
        "transfer than the leader keeps. Reduce the writes until this node serves"
    )
  }

  /** Called with the index that the node has applied, and that of the snapshot that it restores. */
  see(applied: number, arrived = this.arrived): void {
    if (applied > this.arrived) this.statesInRow = 0
    this.arrived = arrived
    if (applied > this.applied) this.failure = undefined
    this.applied = applied
  }

  /** Returns the status of the transfer. `current` is that of the running attempt. */
  status(current: CatchUp | undefined): CatchUp | undefined {
    return current !== undefined && (current.pages > 0 || current.problem !== undefined)
      ? current
      : this.failure ?? current
  }
}

/** The functions of its replica that arriving snapshots need. */
export interface Host<S, R> {
  readonly request: (
    answer: SnapshotRestored<Versioned<S>, Results<R>> | SnapshotLost,
    onReply: (reply: { readonly _tag: string } | undefined) => void
  ) => "accepted" | "overloaded" | "stopped"
  readonly crash: (defect: unknown) => void
  readonly links: () => Pick<Endpoint<never>, "peer" | "reachable" | "send"> | undefined
  readonly members: () => ReadonlyArray<{ readonly node: NodeId }>
  readonly limits: Pick<Limits, "pagesBytes" | "resultBytes" | "snapshotBytes">
  readonly tell: (text: string) => void
  readonly warn: (text: string) => void
  readonly now: () => number
}

export interface Receiver {
  /** Called for each event of the protocol. */
  readonly heard: (event: { readonly _tag: string }) => void
  /** Called after each batch of steps with the index of the snapshot for which the protocol waits. */
  readonly see: (index: number | undefined, applied: number) => void
  /** Called when a lifetime of the node has ended. */
  readonly forget: () => void
  /** Takes a message of another member. Returns false if it is not about pages. */
  readonly received: (from: NodeId, message: unknown) => boolean
  /** Set while the node receives a large state. */
  readonly progress: () => CatchUp | undefined
}

/** `digests` is set if the members prove their states to each other. Then each of them may send an invalid image. */
export const make = <S, C, R>(
  machine: Machine<S, C, R>,
  layout: Layout,
  images: PagedImages,
  size: StateSize,
  { crash, limits, links, members, now, request, tell, warn }: Host<S, R>,
  digests?: CheckpointDigests<Versioned<S>, Results<R>>
): Effect.Effect<Receiver, never, Scope.Scope> =>
  Effect.gen(function*() {
    const fork = yield* makeFork
    const exchange = yield* Exchange.make({
      pages: () => images.pages,
      // messages about pages are not in the type of the endpoint, see `withPages`
      send: (to, message) => links()?.send(to, message as never),
      // the sender has pages, and need not be a known member: a new node learns the members from this snapshot
      members: (from) =>
        [from, ...members().map(({ node }) => node).filter((id) => id !== from)]
          .filter((id) => links()?.reachable(id) === true),
      messageBytes: limits.pagesBytes,
      tell,
      now
    })
    const { disk } = machine
    disk?.connect(links, limits.resultBytes)
    const failure = new TransferFailure(warn, now)
    /** The PBFT members whose states this node could not decode. One of more than f is honest. */
    const unreadable = new Set<NodeId>()
    const restorer = yield* Restorer.make<Versioned<S>, Results<R>>({
      restore: restorerOf(machine, layout, images, exchange, digests, warn),
      // Without a reply the node has crashed, and its journal may name the state. So the state is not released.
      ask: (answer, onReply) => request(answer, (reply) => reply && onReply(reply._tag === "SnapshotKept")),
      kept: (restored) => {
        size.begin(restored.size)
        failure.end()
        unreadable.clear()
        const cleaned = disk?.installed(restored.image.state.state) ?? Effect.void
        fork(Effect.catch(Effect.andThen(images.kept(restored), cleaned), (error) =>
          Effect.sync(() => {
            if (error._tag !== "StorageClosed") crash(error)
          })))
      },
      isLoss: (error) =>
        error instanceof PageLost || error instanceof OtherStore || (digests !== undefined && !isOfStorage(error)),
      lost: ({ data, from }, error) => {
        failure.failed(from, sizeOrLength(data), error instanceof Error ? error.message : String(error))
        if (error instanceof CodecError && unreadable.add(from).size > (members().length - 1) / 3) {
          crash(
            new NodeHalted({ blames: "release", detail: `machine ${machine.name}: ${unreadableCheckpoint(error)}` })
          )
        }
      },
      fail: crash,
      now
    })
    return {
      heard: (event) => restorer.heard(event),
      see: (index, applied) => {
        restorer.see(index)
        failure.see(applied, index)
      },
      forget: () => {
        restorer.forget()
        disk?.forget()
      },
      received: (from, message) => {
        if (isChunk(message) && message.size > limits.snapshotBytes) { // the protocol drops it
          const limit = `this node accepts ${limits.snapshotBytes} (maxCheckpointBytes of the storage)`
          failure.failed(from, message.size, `the snapshot has ${message.size} bytes, and ${limit}`)
        }
        return exchange.received(from, message) || disk?.received(from, message) === true
      },
      progress: () => failure.status(exchange.progress ?? disk?.progress())
    }
  })

/** The time before the snapshot of another kind of store is refused. */
const refusalMillis = 500

/** Returns the steps that fetch and read the image of a snapshot. */
const restorerOf = <S, C, R>(
  machine: Machine<S, C, R>,
  layout: Layout,
  images: PagedImages,
  exchange: Exchange.PageExchange,
  digests: CheckpointDigests<Versioned<S>, Results<R>> | undefined,
  warn: Host<S, R>["warn"]
) => {
  const codec = imageCodec(machine, digests === undefined ? layout : undefined)
  const pagedImageOf = (reference: Reference): Image<Versioned<S>, Results<R>> =>
    digests === undefined
      ? layout.imageOf(images, reference) as Image<Versioned<S>, Results<R>> // the layout is that of this machine
      : images.imageOf<Image<Versioned<S>, Results<R>>>(reference, (_, decode) => decode(codec)).image
  const { disk } = machine
  function* restore(
    { data, from, index, layout: text }: SnapshotArrived
  ): Making<Restored<Versioned<S>, Results<R>>> {
    try {
      assertSameStore(machine, data)
    } catch (error) {
      yield Effect.sleep(refusalMillis) // the sender begins again at once
      throw error
    }
    const reference = readReference(data)
    if (reference === undefined) {
      const own = renewed(layout, data, text, index)
      const image = yield* codec.decodeSteps(new Reader(own))
      if (disk === undefined) return { data: own, image, size: own.length, release: () => {} }
      const { release, state } = yield* disk.receive(image.state.state, from, index)
      if (disk.isUnverified(state)) warn(unverifiedCopy(from))
      const received = { ...image, state: { ...image.state, state } }
      const renamed = batched(machine, undefined, layout).encode(received)
      return { data: renamed, image: received, size: renamed.length, release }
    }
    const { pages } = images
    const { root, size } = reference
    if (pages === undefined) throw new PageLost(root, "the storage has no pages")
    const release = pages.hold()
    let isRestored = false
    try {
      yield exchange.fetch(pages, { root, size, from, most: digests?.maxImageBytes })
      // equal pages are sent once, and may still make a state that no memory can hold
      if (digests !== undefined && pages.sizeOf(root) > digests.maxImageBytes) throw new PageLost(root, "too large")
      const image = pagedImageOf(reference)
      isRestored = true
      return { data, image, size, release }
    } finally {
      if (!isRestored) release()
    }
  }
  return function*(event: SnapshotArrived): Making<Restored<Versioned<S>, Results<R>>> {
    const restored = yield* restore(event)
    if (digests === undefined || event.digest === undefined) return restored
    let digest: string | undefined
    try {
      return { ...restored, digest: digest = yield* digests.ofRestored(restored.image, restored.data, event.digest) }
    } finally {
      if (digest === undefined) restored.release()
    }
  }
}

const unverifiedCopy = (from: NodeId): string =>
  `its copy of the state of ${from} is unverified, because release 0.2.0 has kept these rows without checksums; ` +
  "it outvotes no member until a comparison of the members has confirmed it"

/** Whether a message is a part of a snapshot of Raft or Multi-Paxos. */
const isChunk = (message: unknown): message is { readonly size: number } =>
  Predicate.isTagged(message, "SnapshotChunk") || Predicate.isTagged(message, "Image")

/** A faulty member may send a reference that cannot be read. */
const sizeOrLength = (data: Uint8Array): number => Result.getOrElse(Result.try(() => sizeOf(data)), () => data.length)

const isOfStorage = (error: unknown): boolean => error instanceof StorageClosed || error instanceof StorageFailed
