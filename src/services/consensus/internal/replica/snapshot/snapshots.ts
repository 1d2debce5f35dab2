/**
 * How a replica keeps its state outside of the protocol: it makes the images of its snapshots, restores those of other
 * nodes, and measures the state.
 *
 * ```
 * SnapshotDue     --> make the image    --> SnapshotMade
 * SnapshotArrived --> restore the image --> SnapshotRestored | SnapshotLost
 * ```
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { SnapshotDue } from "../../../../../protocols/replication/Types.js"
import type { Status } from "../../../ReplicaStatus.js"
import type { Algorithm, Replicating } from "../algorithm.js"
import { CheckpointDigests } from "../algorithms/checkpointDigests.js"
import { makeFork } from "../background.js"
import type { Batch, Results, Versioned } from "../batch.js"
import { imageCodec } from "../batchMachine.js"
import type { Capacity } from "../client/Capacity.js"
import type { Client } from "../client/Client.js"
import { controlBatch } from "../controlEntries.js"
import type { Host } from "../host.js"
import type { Machine } from "../machine.js"
import type { StatusLog } from "../status/logMessages.js"
import { PromptSnapshot } from "../upgrade/PromptSnapshot.js"
import { stageAt } from "../upgrade/stages.js"
import * as Snapshots from "./imageRequests.js"
import { PagedImages } from "./pagedImages.js"
import type { Receiver } from "./receiver.js"
import * as Arriving from "./receiver.js"
import type { StateSize } from "./StateSize.js"
import type { ImageWriter } from "./writer.js"
import * as Writer from "./writer.js"

// Measures the state of a replica if its size is uncertain. The state is encoded like the image of a snapshot, between
// other work, and the result is dropped.

/** Starts a measurement, unless one is in progress. */
const makeMeasure = <S, C, R>(
  machine: Machine<S, C, R>,
  size: StateSize,
  stateOf: () => { readonly applied: number; readonly machine: Versioned<S> } | undefined,
  now: () => number
): Effect.Effect<() => void, never, Scope.Scope> =>
  Effect.gen(function*() {
    let measured: ((length: number) => void) | undefined
    const { steps } = imageCodec(machine)
    const length = (image: SnapshotDue<Versioned<S>, Results<R>>["image"]) =>
      Writer.lengthOf((writer) => steps(image, writer))
    const imageWriter = yield* Writer.make(length, {
      ask: (_, length) => {
        measured?.(length)
        measured = undefined
        return "accepted"
      },
      fail: () => {
        measured = undefined // the next snapshot fails too, and reports the reason
      },
      now
    })
    return () => {
      const state = stateOf()
      if (state === undefined || measured !== undefined) return
      measured = size.due("State")
      imageWriter.heard({ _tag: "SnapshotDue", index: state.applied, image: { state: state.machine, sessions: [] } })
    }
  })

/**
 * Returns a function that deletes the states on disk that an earlier lifetime has left, as soon as the node has a leader.
 * The next snapshot would be too late: an idle node makes none, and a node that lacks the log first needs another copy.
 */
const makeTidy = <S, C, R, P extends Replicating<S, C, R>>(
  { disk }: Machine<S, C, R>,
  host: Host<P>,
  status: () => Status
): Effect.Effect<() => void, never, Scope.Scope> =>
  disk === undefined ? Effect.succeed(() => {}) : Effect.map(makeFork, (fork) => () => {
    const state = host.state()?.machine.state
    if (state === undefined || !disk.hasRemains(state) || status().leader === undefined) return
    fork(Effect.catch(disk.deleteRemains(state), (error) => Effect.sync(() => host.crash(error))))
  })

/** The functions of its replica that it uses, apart from the node. */
export interface Port {
  readonly status: () => Status
  readonly client: Pick<Client<unknown, unknown, unknown>, "order">
  readonly statusLog: Pick<StatusLog, "tell" | "warn">
  readonly now: () => number
}

const decidedIn = ({ commitIndex, leader }: Status): number | undefined =>
  leader === undefined ? undefined : commitIndex

export interface SnapshotKeeper extends Pick<Receiver, "progress" | "received"> {
  /** Called for each event of the protocol that is not the execution of a command. */
  readonly heard: (event: { readonly _tag: string }) => void
  /** Called for each batch of commands that was executed. */
  readonly applied: (index: number, batch: Pick<Batch<unknown>, "foreign">) => void
  /** Called with the state after each batch of steps. */
  readonly see: (
    state: Pick<Replicating<unknown, unknown, unknown>["state"], "applied" | "arrived" | "machine">
  ) => void
  /** Whether calls wait for the snapshot of values that this node has converted. */
  readonly isSaving: () => boolean
  /** Called when a lifetime of the node has ended. */
  readonly forget: () => void
  /** Measures the state, because its size is uncertain. */
  readonly measure: () => void
  /** The image that is made before a stop. */
  readonly last: Pick<ImageWriter<never, never, unknown>, "hurry" | "isComplete">
}

const abandoning = (prompt: PromptSnapshot, imageWriter: { readonly forget: () => void }) => (): void => {
  prompt.abandoned()
  imageWriter.forget()
}

export const make = <S, C, R, P extends Replicating<S, C, R>>(
  machine: Machine<S, C, R>,
  { images = new PagedImages(), isSelfChecking, keep, layout }: Pick<
    Algorithm<P>,
    "images" | "isSelfChecking" | "keep" | "layout"
  >,
  { limits, size }: Capacity,
  host: Host<P>,
  { client, statusLog, now, status }: Port
): Effect.Effect<SnapshotKeeper, never, Scope.Scope> =>
  Effect.gen(function*() {
    const { crash, links, request } = host
    const members = () => status().members
    const prompt = new PromptSnapshot({
      request,
      commitIndex: () => decidedIn(status()),
      extendLog: () => void client.order(controlBatch({ _tag: "Mark" })),
      now
    })
    const noteUnsaved = () => {
      const unsaved = host.state()?.arrived === undefined ? layout.takeUnsaved() : undefined
      if (unsaved !== undefined && isSelfChecking !== true) prompt.need(unsaved) // signed snapshots have fixed places
    }
    let stage: { readonly until: number } | undefined
    const answered = (index: number, isKept: boolean) => {
      if (isKept) prompt.kept(index)
      else prompt.abandoned()
    }
    const stalled = () => prompt.failed()
    const digests = isSelfChecking === true
      ? new CheckpointDigests(imageCodec(machine), limits.snapshotBytes)
      : undefined
    const imageWriter = yield* Snapshots.make(
      machine,
      layout,
      images,
      size,
      { request, crash, answered, stalled, isAwaited: () => prompt.isSaving, now },
      digests
    )
    layout.outcomes.onImageVoid = abandoning(prompt, imageWriter)
    const warn = (text: string) => statusLog.warn(text)
    const receiver = yield* Arriving.make(
      machine,
      layout,
      images,
      size,
      { request, crash, links, members, limits, tell: (text) => statusLog.tell(text), warn, now },
      digests
    )
    const measure = yield* makeMeasure(machine, size, () => {
      keep?.()
      return host.state()
    }, now)
    const tidy = yield* makeTidy(machine, host, status)
    return {
      heard: (event) => {
        if (event._tag === "SnapshotInstalled") prompt.abandoned()
        imageWriter.heard(event)
        receiver.heard(event)
      },
      applied: (index, { foreign }) => {
        if (foreign?.isConverted === true) prompt.noteFilled(index)
        imageWriter.applied = index
      },
      see: ({ applied, arrived, machine: { version } }) => {
        // a replay would run the migration of the release that replays
        if (stage !== undefined && version >= stage.until) prompt.need({ reason: "Converted", index: applied })
        stage = stageAt(machine, version)
        receiver.see(arrived?.snapshot.index, applied)
        noteUnsaved()
        prompt.see(applied)
        layout.drainWarnings(warn)
        tidy()
      },
      isSaving: () => {
        noteUnsaved()
        return prompt.isSaving
      },
      forget: () => {
        prompt.forget()
        imageWriter.forget()
        receiver.forget()
        size.begin()
      },
      received: receiver.received,
      progress: receiver.progress,
      measure,
      last: imageWriter
    }
  })
