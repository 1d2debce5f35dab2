/**
 * The steps of a replica before its node stops. It transfers the leadership, waits for commands that it has not applied
 * yet, and takes a snapshot. So the next start does not apply any command again, and may use other Schemas than the
 * commands of the log.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as ObservedLog from "../../../../fibers/ObservedLog.js"
import type { Administration, Answered, Request, TakeSnapshot } from "../../../../protocols/replication/Types.js"
import * as Standstill from "../../../../time/Standstill.js"
import type { Outcomes } from "./outcomes/Outcomes.js"
import type { ImageWriter } from "./snapshot/writer.js"

/** Sends a request to the local protocol. If the protocol refuses it, `onReply` is never called. */
type Ask = (
  request: Administration | TakeSnapshot | Extract<Request<never>, { readonly _tag: "Read" }>,
  onReply: (reply: Answered<unknown> | undefined) => void
) => "accepted" | "overloaded" | "stopped"

/** The number of event loop turns that a stop waits for. */
const lastTurns = 64

/**
 * Transfers the leadership before a stop if a successor has the whole log. It waits only for some turns of the event
 * loop, so that a stop needs no timer. An application that can wait longer calls `transferLeadership` first.
 */
const handOver = (ask: Ask): Effect.Effect<void> =>
  Microtask.callback((resume) => {
    let turns = lastTurns
    const end = () => {
      turns = 0
      resume(Effect.void)
    }
    const turn = () => {
      if (turns-- > 0) setImmediate(turn)
      else end()
    }
    if (ask({ _tag: "TransferLeadership", to: undefined }, end) === "accepted") turn()
    else end()
  })

/**
 * How long a stop waits for the latest commit index, how often it continues to wait because the node still applies
 * commands, and how long it waits between two requests.
 */
const catchUpMillis = 250
const catchUpRounds = 40
const againMillis = 5

/** How long a stop waits for the disk. */
const snapshotMillis = 10_000

/**
 * Waits until `end` is called, but at most some milliseconds of the real clock, because a stop must also end on virtual
 * time.
 */
const within = (millis: number, begin: (end: () => void) => void): Effect.Effect<void> =>
  Microtask.callback((resume) => {
    const end = () => {
      clearTimeout(timer)
      resume(Effect.void)
    }
    const timer = setTimeout(end, millis)
    begin(end)
    return Effect.sync(() => clearTimeout(timer))
  })

/**
 * Waits until the node has applied every acknowledged command. Returns false if that takes too long. A node that has
 * just transferred its leadership thereby helps its successor to commit, which may need it for a majority.
 */
const catchUp = (ask: Ask): Effect.Effect<boolean> =>
  Effect.suspend(() => {
    let isOver = false
    let isDone = false
    let timer: ReturnType<typeof setTimeout> | undefined
    const waiting = within(catchUpMillis, (end) => {
      const again = () => {
        const isAsked = ask({ _tag: "Read" }, (reply) => {
          isDone ||= reply?._tag === "Readable"
          if (reply === undefined || isDone) end()
          else if (!isOver) timer = setTimeout(again, againMillis)
        })
        if (isAsked !== "accepted") end()
      }
      again()
    })
    return Effect.map(waiting, () => {
      isOver = true
      clearTimeout(timer)
      return isDone
    })
  })

/** Waits for as long as the node applies commands, which it does in parts. Returns whether it has caught up. */
const catchUpFully = (ask: Ask, applied: () => number): Effect.Effect<boolean> =>
  Effect.gen(function*() {
    for (let round = 0; round < catchUpRounds; round++) {
      const before = applied()
      if (yield* catchUp(ask)) return true
      if (applied() === before) break
    }
    return false
  })

/** A stop waits for outcomes until the node has applied nothing for this many rounds. */
const idleRounds = 2

/** A snapshot waits for the outcomes of its batches. Returns false if no quorum records them, so that the stop needs to take none. */
const awaitRecords = (outcomes: Shutdown["outcomes"], applied: () => number): Effect.Effect<boolean> =>
  Effect.gen(function*() {
    let isRecorded = false
    let endRound = (): void => {}
    const cancel = outcomes.onceRecorded(() => (isRecorded = true, endRound()))
    const isOver = () => isRecorded || outcomes.needsRestart
    for (let [round, idle] = [0, 0]; !isOver() && round < catchUpRounds && idle < idleRounds; round++) {
      const before = applied()
      yield* within(catchUpMillis, (end) => isOver() ? end() : endRound = end)
      idle = applied() === before ? idle + 1 : 0
    }
    cancel()
    return isRecorded
  })

/** Takes a snapshot of everything that was applied, unless the latest one contains all commands. */
const takeSnapshot = (
  ask: Ask,
  imageWriter: Pick<ImageWriter<never, never, unknown>, "hurry" | "isComplete">
): Effect.Effect<void> =>
  Effect.suspend(() =>
    imageWriter.isComplete ? Effect.void : within(snapshotMillis, (end) => {
      imageWriter.hurry(end)
      const isAsked = ask({ _tag: "TakeSnapshot" }, (reply) => {
        if (reply?._tag !== "SnapshotAwaited") end()
      })
      if (isAsked !== "accepted") end()
    })
  )

/** A node without a quorum gives up its checkpoint after this many reads in a row have timed out. */
const maxMissedReads = 8

/** It is below the 30 seconds after which Kubernetes kills a pod. */
const checkpointMillis = 25_000

/**
 * The stop of a PBFT member, which cannot take a snapshot alone. The members sign a checkpoint after a fixed number of requests, so
 * it fills the rest with reads. Its next start then repeats none of the commands before the stop, which another release might decide
 * otherwise.
 */
export const reachCheckpoint = (ask: Ask, isReached: () => boolean): Effect.Effect<void> =>
  Effect.gen(function*() {
    let isOver = false
    const timer = setTimeout(() => isOver = true, checkpointMillis)
    const isDue = () => !isOver && !isReached()
    for (let missed = 0; missed < maxMissedReads && isDue();) missed = (yield* catchUp(ask)) ? 0 : missed + 1
    clearTimeout(timer)
    if (!isReached()) yield* ObservedLog.warning(missedCheckpoint)
  })

const missedSnapshot = "this node stops without a snapshot, because the members have not decided the outcome of its " +
  "last commands in time. Its next start is like one after a kill"

const missedCheckpoint =
  "this PBFT member stops without a checkpoint, because the others have not answered in time. Its next " +
  "start executes its last commands again, so that release must have the same `apply`"

/** The functions of its node that a stop uses. */
interface Shutdown {
  readonly ask: Ask
  readonly leads: () => boolean
  /** Whether there are commands that the node has not applied. */
  readonly isBehind: () => boolean
  /** The index of the last command that it has applied. */
  readonly applied: () => number
  readonly imageWriter: Pick<ImageWriter<never, never, unknown>, "hurry" | "isComplete">
  /** Whether snapshots go to the engine of a shared log, whose requests time out on the Clock, and not to a disk. */
  readonly isRemote: boolean
  /** Set if the last snapshot must contain all that callers have seen. It ends their calls, and returns that index. */
  readonly endCalls: (() => number) | undefined
  readonly outcomes: Pick<Outcomes, "isUndecided" | "needsRestart" | "onceRecorded">
}

/** All steps of a replica before its node stops, in this order. */
export const leave = (
  { applied, ask, endCalls, imageWriter, isBehind, isRemote, leads, outcomes }: Shutdown
): Effect.Effect<void> =>
  Effect.gen(function*() {
    const hasLed = leads()
    if (hasLed) yield* handOver(ask)
    const isInTouch = isBehind() || (hasLed && !leads()) ? yield* catchUpFully(ask, applied) : true
    const maySnapshot = !outcomes.isUndecided || (yield* awaitRecords(outcomes, applied))
    const seen = endCalls?.() ?? 0
    if (isInTouch && applied() < seen) yield* catchUpFully(ask, applied)
    if (!maySnapshot) return yield* ObservedLog.warning(missedSnapshot)
    const snapshot = takeSnapshot(ask, imageWriter)
    yield* isRemote ? Standstill.finalizer(snapshot) : snapshot
  })
