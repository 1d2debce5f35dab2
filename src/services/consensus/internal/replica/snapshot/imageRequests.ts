/**
 * Makes the images of a replica's snapshots when its protocol requests them.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Metric from "effect/Metric"
import type * as Scope from "effect/Scope"
import * as Metrics from "../../../../../fibers/Metrics.js"
import { CodecError } from "../../../../../network/Codec.js"
import { assertUnchecked, misfitIn } from "../../../../../network/codec/conformance/conformance.js"
import { nothing } from "../../../../../network/codec/conformance/Walk.js"
import type { Image, SnapshotMade, SnapshotReply, TakeSnapshot } from "../../../../../protocols/replication/Types.js"
import { StorageClosed } from "../../../../../storage/StorageError.js"
import type { CheckpointDigests } from "../algorithms/checkpointDigests.js"
import { makeFork } from "../background.js"
import type { Results, Versioned } from "../batch.js"
import { imageCodec } from "../batchMachine.js"
import type { Machine } from "../machine.js"
import type { Layout } from "../upgrade/layout.js"
import { warningOf } from "../values/Warnings.js"
import type { Made, PagedImages } from "./pagedImages.js"
import type { StateSize } from "./StateSize.js"
import * as ImageWriter from "./writer.js"

const times = Metrics.register(
  Metric.histogram("synod_snapshot_seconds", {
    boundaries: Metric.exponentialBoundaries({ start: 0.001, factor: 4, count: 12 }),
    description: "From the request for a snapshot until it is durable."
  })
)

/** An image is late if this part of the state was applied since it was requested. A restart applies it again. */
const latePart = 0.25

/** An image is behind when `latePart` of the state was applied since its request, within these limits. */
const [leastBehindBytes, mostBehindBytes] = [16 * 1024 * 1024, 64 * 1024 * 1024]

/** The pause before an image is tried again. It is also at least `retryRarity` times as long as the last attempt. */
const retryMillis = 1_000
const retryRarity = 10

/** A state without an encoding. An unchecked command has produced it. */
class Unstorable extends TypeError {}

/** Explains an error of an image, if the state is its cause. */
const unstorable = <S, C, R>({ disk, state }: Machine<S, C, R>, value: S, cause: unknown): unknown => {
  const isOfValue = cause instanceof CodecError || cause instanceof TypeError || cause instanceof RangeError
  if (!isOfValue || disk !== undefined) return cause
  return new Unstorable(
    `the state cannot be encoded (${misfitIn(state, value, nothing) ?? cause.message}); propose a command that ` +
      "repairs it, or start the nodes with a Schema that has this value",
    { cause }
  )
}

/** The functions of its replica that the images need. */
export interface Host {
  readonly request: (
    made: SnapshotMade | TakeSnapshot,
    onReply: (reply: SnapshotReply | { readonly _tag: string } | undefined) => void
  ) => "accepted" | "overloaded" | "stopped"
  readonly crash: (defect: unknown) => void
  /** Called when the protocol has answered the image up to an index. */
  readonly answered: (index: number, isKept: boolean) => void
  /** Called when the state has no encoding. */
  readonly stalled: () => void
  /** Whether calls wait for the image. */
  readonly isAwaited: () => boolean
  readonly now: () => number
}

/** An image, with its digest if the members prove their states to each other. */
interface Digested extends Made {
  readonly digest?: string
}

/** Waits for what an image relies on. */
function* preparing<S, C, R>(
  { disk }: Machine<S, C, R>,
  { outcomes }: Layout,
  isSigned: boolean
): ImageWriter.Making<void> {
  // a quorum signs a checkpoint, so that needs no record
  if (outcomes.isUndecided && !isSigned) yield outcomes.allRecorded
  if (disk !== undefined) yield disk.flush // the image refers to the state
}

/** `digests` is set if the members prove their states to each other. */
export const make = <S, C, R>(
  machine: Machine<S, C, R>,
  layout: Layout,
  images: PagedImages,
  size: StateSize,
  { answered, crash, isAwaited, now, request, stalled }: Host,
  digests?: CheckpointDigests<Versioned<S>, Results<R>>
): Effect.Effect<ImageWriter.ImageWriter<Versioned<S>, Results<R>, Digested>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const fork = yield* makeFork
    // replicas with equal states need equal images, also if the data of one of them have had more Schemas
    const codec = imageCodec(machine, digests === undefined ? layout : undefined)
    let measured = size.due("Snapshot")
    let dueAt = now()
    let bytesAtDue = size.appliedBytes
    const { disk } = machine
    /** Set while the protocol waits for an image that cannot be made. */
    let stall: { readonly bytes: number; readonly until: number } | undefined
    function* encoded(image: Image<Versioned<S>, Results<R>>): ImageWriter.Making<Made> {
      try {
        if (disk === undefined) assertUnchecked(machine.state, image.state.state)
        // a start and a transfer take an image in pages for that of a state in memory
        return yield* images.make(codec, image, layout.text, { expected: size.bytes, isAllowed: disk === undefined })
      } catch (error) {
        throw unstorable(machine, image.state.state, error)
      }
    }
    /** Asks for the snapshot of a later state, which a command may have repaired. */
    const retrying = Effect.whileLoop({
      while: () => stall !== undefined,
      body: () => Effect.sleep(retryMillis),
      step: () => {
        if (stall === undefined || size.appliedBytes === stall.bytes || now() < stall.until) return
        request({ _tag: "TakeSnapshot" }, () => {})
      }
    })
    const retry = yield* FiberHandle.makeRuntime<never>()
    const metrics = Metrics.recorder()
    function* making(image: Image<Versioned<S>, Results<R>>): ImageWriter.Making<Digested> {
      stall = undefined
      measured = size.due("Snapshot")
      dueAt = now()
      bytesAtDue = size.appliedBytes
      yield* preparing(machine, layout, digests !== undefined)
      const made = yield* encoded(image)
      if (digests === undefined) return made
      let digest: string | undefined
      try {
        return { ...made, digest: digest = yield* digests.ofDue(image) }
      } finally {
        if (digest === undefined) made.release()
      }
    }
    const isPast = (bytes: number): boolean => size.appliedBytes - bytesAtDue > bytes
    const lateBytes = (): number => Math.min(size.bytes * latePart, mostBehindBytes)
    return yield* ImageWriter.make(making, {
      ask: (index, made, onReply) => {
        const { data, digest } = made
        const verdict = request({ _tag: "SnapshotMade", index, data, ...(digest && { digest }) }, (reply) => {
          onReply()
          answered(index, reply?._tag === "SnapshotKept")
          if (reply?._tag !== "SnapshotKept") return made.release()
          metrics.update(times, (now() - dueAt) / 1_000)
          fork(
            Effect.catch(
              Effect.andThen(images.kept(made), disk?.kept(index) ?? Effect.void),
              (error) =>
                Effect.sync(() => {
                  if (error._tag !== "StorageClosed") {
                    crash(error)
                  }
                })
            )
          )
        })
        if (verdict === "accepted") {
          measured(made.size)
        }
        return verdict
      },
      // the members that prove their states wait for the image
      isLate: () => digests !== undefined || isAwaited() || isPast(lateBytes()),
      isBehind: () => isPast(Math.max(lateBytes(), leastBehindBytes)),
      drop: (made) => made.release(),
      fail: (error) => {
        // the log still has the commands; members that prove their states cannot continue without the image
        if (error instanceof Unstorable && digests === undefined) {
          warningOf(machine)(error.message, () => "no snapshot is taken")
          stall = { bytes: bytesAtDue, until: now() + retryRarity * (now() - dueAt) }
          stalled()
          return void retry(retrying)
        }
        // the storage is closed, so this image is no longer needed
        if (!(error instanceof StorageClosed)) {
          crash(error)
        }
      },
      now
    })
  })
