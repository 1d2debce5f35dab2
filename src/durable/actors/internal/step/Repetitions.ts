/**
 * Whether an attempt of a job, an activity or a handler repeats the calls with which earlier attempts have changed actors.
 *
 * An automatic key recognizes only an equal message, and one with the time in it is never equal. So the called actor counts the
 * effects of each piece of work, and refuses a further one until all of that class have been repeated: see `keys/CallCounts.ts`.
 * This is the side of the caller. It says how many calls it has repeated, and sends a refused call again once concurrent ones have
 * made up the difference.
 */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import { Refused } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type { CallProgress, Outcome } from "../rows/records.js"
import { addressOf, countsKey } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import type { Callee } from "./Callee.js"

const earlierAttempt = "an earlier attempt of the caller has"

/** True for the text of an error which says that an attempt differs from an earlier one. Further attempts would too. */
export const isDivergence = (text: string): boolean => text.includes(earlierAttempt)

export const unrepeatedDetail = (tag: string, count: number): string =>
  `${earlierAttempt} made ${count} ${
    count === 1 ? "call" : "calls"
  } of ${tag} with an effect, which this attempt has not ` +
  `repeated, so this different ${tag} could take effect a second time. Send the same messages in each attempt: take a ` +
  "time or an id from the payload or from an earlier activity. Or give each call a `key` of your own"

export const outdatedDetail = (tag: string, later: string): string =>
  `${earlierAttempt} sent ${later} to this actor after this ${tag}, and has then failed, so the stored answer may no longer ` +
  `hold. If ${later} undoes ${tag}, undo it only after the last attempt. Otherwise give ${tag} a \`key\` of your own`

export const retriedDetail = (tag: string): string =>
  `${earlierAttempt} made an equal ${tag} take effect in the same Effect.retry, so this one could take effect a second ` +
  "time. Give the call a `key`, or move it out of Effect.retry"

const titleOf = (actorKey: string): string => {
  const { id, type } = addressOf(actorKey)
  return nameOf(type, id)
}

/** `changed` is undefined if the earlier call was a transaction. */
export const newActorDetail = (changed: string | undefined, created: string): string =>
  `${earlierAttempt} ${
    changed === undefined
      ? "made a transaction with other actors, which this attempt has not repeated"
      : `changed ${titleOf(changed)}, which this attempt has not called`
  }, so a call that creates ${
    titleOf(created)
  } could take effect a second time. Call the same actors in each attempt: ` +
  "take an id from the payload, from the `key` of the job or from an earlier activity. If it skips finished work, give each " +
  "call a `key` of your own"

const skippedDetail = (actor: string): string =>
  `${earlierAttempt} made calls to ${actor}, and this attempt has repeated one of them without those that followed. If ` +
  "they have undone it, its effect is missing. Undo a call only after the last attempt, or give the calls a `key` of your own"

/** The defect of an attempt that has succeeded, but may rely on a call that an earlier attempt has undone. */
export class Omission extends Error {
  /** Returns the cause of its dead letter. */
  causeFor(kind: "item" | "job"): string {
    return `${
      inDoubt(kind)
    }. Check that actor. A discard accepts the outcome. A retry accepts it too, and runs the code ` +
      `again unless it is that of a task. The reason: ${this.message}`
  }
}

const inDoubt = (kind: string): string => `the ${kind} has succeeded, but an effect of its calls may be missing`

/** True for a text from `causeFor`. */
export const isOmission = (kind: "item" | "job", cause: string): boolean => cause.includes(inDoubt(kind))

const unrepeatedPattern = new RegExp(`^${earlierAttempt} made (\\d+) `)

/** Returns the number of calls that must have been repeated before a refused one may take effect. */
const countIn = (error: unknown): number | undefined => {
  const digits = error instanceof Refused ? unrepeatedPattern.exec(error.detail)?.[1] : undefined
  return digits === undefined ? undefined : Number(digits)
}

/** A call with an automatic key. */
export interface CountedCall extends Pick<CallProgress, "failures" | "isCounted" | "needsAnswer"> {
  readonly callee: Callee
  readonly tag: string
  /** The name of the work, which is the same in all its attempts. */
  readonly work: string
  /** How long it waits for the next repetition by another fiber. */
  readonly timeout: number
  /** True if only the calls that are on their way can still be such repetitions. */
  readonly isAlone: boolean
}

/** The calls of one class to one actor. */
interface Calls {
  readonly actorKey: string
  readonly row: string
  readonly partition: number
  /** How many have had an effect, in this attempt or an earlier one. */
  known: number
  /** How many have ended without an answer. */
  unknown: number
  inFlight: number
  isCounted: boolean
  /** Set while refused calls wait. It opens when `known` has reached `count`, or no call is in flight. */
  waiting: { readonly count: number; readonly latch: Microtask.Latch } | undefined
}

export class Repetitions {
  private readonly attempt: string
  private readonly classes = new Map<string, Calls>()
  /** By row: how many calls of earlier attempts were repeated, and how many there are from the first of those on. */
  private readonly progress = new Map<string, { readonly actorKey: string; repeated: number; due: number }>()

  constructor(private readonly env: Environment) {
    this.attempt = env.unique()
  }

  /** The rows in which the called actors count these calls. */
  get rows(): Iterable<Pick<Calls, "partition" | "row">> {
    const counted = [...this.classes.values()].filter(({ isCounted, known }) => isCounted && known > 0)
    return new Map(counted.map((calls) => [calls.row, calls])).values()
  }

  /** Says why the attempt must not succeed, if it has relied on a call that an earlier attempt may have undone. */
  get omission(): string | undefined {
    const lagging = [...this.progress.values()].find(({ due, repeated }) => repeated < due)
    return lagging && skippedDetail(titleOf(lagging.actorKey))
  }

  /** False if all its calls to this actor are known to have changed nothing. */
  mayHaveChanged(actorKey: string): boolean {
    return [...this.classes.values()].some((calls) => calls.actorKey === actorKey && calls.known + calls.unknown > 0)
  }

  /** Makes a call with `exchange`, which may run several times. */
  send<A extends Outcome, E>(
    call: CountedCall,
    exchange: (progress: CallProgress) => Effect.Effect<A, E>
  ): Effect.Effect<A, E> {
    const { callee: { key, partition, subject = "" }, failures, isCounted, needsAnswer, tag } = call
    const work = call.work + subject
    const calls = this.classes.getOrInsertComputed(`${key}/${work}/${tag}`, (): Calls => (
      {
        actorKey: key,
        row: countsKey(key, work),
        partition,
        known: 0,
        unknown: 0,
        inFlight: 0,
        isCounted: false,
        waiting: undefined
      }
    ))
    calls.isCounted ||= isCounted

    const once = Effect.acquireUseRelease(
      Effect.sync(() => calls.inFlight++),
      () => exchange({ row: calls.row, attempt: this.attempt, known: calls.known, failures, isCounted, needsAnswer }),
      (_, exit) => Effect.sync(() => this.onEnd(calls, exit._tag === "Success" ? exit.value : undefined))
    )
    const untilDecided: Effect.Effect<A, E> = Effect.catch(once, (error) => {
      const count = countIn(error)
      const warn = Effect.sync(() => this.warn(call, error))
      const mayPass = count === undefined ? Effect.succeed(false) : this.awaitRepetitions(call, calls, count)
      return Effect.flatMap(
        Effect.onInterrupt(mayPass, () => warn),
        (isDue) => isDue ? untilDecided : Effect.andThen(warn, Effect.fail(error))
      )
    })
    return untilDecided
  }

  private onEnd(calls: Calls, outcome: Outcome | undefined): void {
    calls.inFlight--
    if (outcome === undefined) calls.unknown++
    if (outcome !== undefined && outcome._tag !== "Crashed" && outcome.isKeyUnused !== true) calls.known++
    if (outcome?.callsFromHere !== undefined) {
      const progress = this.progress.getOrInsertComputed(calls.row, () => ({
        actorKey: calls.actorKey,
        repeated: 0,
        due: 0
      }))
      progress.repeated++
      progress.due = Math.max(progress.due, outcome.callsFromHere)
    }

    const { waiting } = calls
    if (waiting === undefined || (calls.known < waiting.count && calls.inFlight > 0)) return
    calls.waiting = undefined
    waiting.latch.openUnsafe()
  }

  /** Returns true when `count` calls are known, and false when no further one has been repeated in time. */
  private awaitRepetitions({ isAlone, timeout }: CountedCall, calls: Calls, count: number): Effect.Effect<boolean> {
    const { tasks } = this.env
    return Effect.gen(function*() {
      let known = calls.known
      let deadline = tasks.now() + timeout
      while (calls.known < count) {
        if (calls.known > known) {
          known = calls.known
          deadline = tasks.now() + timeout
        }
        if (tasks.now() >= deadline || (isAlone && calls.inFlight === 0)) return false
        const { latch } = calls.waiting ??= { count, latch: new Microtask.Latch() }
        const pause = Durations.sleep(deadline - tasks.now())
        yield* Effect.raceFirst(Effect.interruptible(latch.await), Effect.interruptible(pause))
      }
      return true
    })
  }

  /** The application may never show the refusal: it may catch it, or end the wait with a timeout of its own. */
  private warn({ callee, tag }: CountedCall, error: unknown): void {
    if (!(error instanceof Refused && isDivergence(error.detail))) return
    const { id, type } = addressOf(callee.key)
    this.env.tasks.warn(`divergence ${type}`, `${tag} for ${nameOf(type, id)} was not executed: ${error.detail}`)
  }
}
