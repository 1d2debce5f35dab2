/** The user's side of a job: one attempt of its handler, the delay before the next, and its last message. */
import * as Cause from "effect/Cause"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { raceToEnd } from "../../../../actor/internal/fiber.js"
import { lifted } from "../../../../actor/internal/generators.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { annotating, surrounded } from "../../../../fibers/Surroundings.js"
import { tagOf } from "../../../../network/codec/tree/Schemas.js"
import { originOfResult } from "../rows/origins.js"

import { refusePromise } from "../../../../core/internal/promises.js"
import { textOf } from "../errors.js"
import { done, type Epoch, type Send, sizeOf } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"
import { CurrentOrigin, type Origin } from "../step/Origin.js"
import { outsideOfLoops, Rounds } from "../step/Rounds.js"
import { labelsOf, traced } from "../step/tracing.js"
import { readable } from "../stores/listings.js"
import type { JobOptions } from "../types.js"
import { type Driver, failureOf, resume, step, streakAfter } from "./retrySchedule.js"

/** Returns the escaped name of a job from the key of its row, if it has one. */
export const nameIn = (rowKey: string): string | undefined => rowKey.split("/")[2]

export interface Attempted {
  readonly epoch: Epoch
  readonly actorKey: string
  /** The key of its row, if it is stored. */
  readonly key?: string
  row: records.JobRow
  readonly options: JobOptions<Tagged, Tagged> | undefined
  /** The failed attempts, at all owners. */
  failures: records.Failures | undefined
  streak?: records.JobNote["streak"]
  /** The time of day of its Schedule, minus the age of the partition. */
  offset?: number
  schedule?: Driver
}

/** Takes the elements of an attempt whose handler has returned a Stream. */
export interface Outlet {
  /** Waits while too many are uncommitted. */
  emit(element: records.Value): Effect.Effect<void>
  /** Waits until all have been handled. */
  readonly flush: Effect.Effect<void>
  /** Fails when the actor stops at an element. */
  readonly failure: Effect.Effect<never, unknown>
}

/** This node cannot read a job. That is no attempt. Unless it `isLost`, it waits for another release. */
export class Unreadable
  extends Data.TaggedError("Unreadable")<{ readonly message: string; readonly isLost: boolean }>
{}

/** Ends an attempt without a failure. The next one begins after `until`, or at the next owner. Operators see the `obstacle`. */
export class Parked extends Data.TaggedError("Parked")<{
  readonly message: string
  readonly until: Effect.Effect<void>
  readonly obstacle?: string | undefined
}> {}

/** The failure of an attempt that each further attempt would meet too. The job is given up at once. */
export class Hopeless extends Data.TaggedError("Hopeless")<{ readonly message: string; readonly cause?: unknown }> {}

export const isHopeless = (cause: Cause.Cause<unknown>): boolean => Cause.squash(cause) instanceof Hopeless

/** Decodes the message of a job. */
export const read = (
  { env: { formats, store, types, unknown } }: Epoch,
  row: Pick<records.JobRow, "job" | "type">
) =>
  Effect.gen(function*() {
    const type = unknown.typeOf(row.type)
    const format = yield* formats.fetch(type, row.job)
    try {
      const job = type.read("message", row.job, format) as Tagged // it is a message class
      return { code: types.get(row.type)?.code, type, job }
    } catch (error) {
      const message = `it cannot be read at ${store.node}: ${textOf(error)}`
      return yield* new Unreadable({ message, isLost: unknown.isLost(type, row.job) })
    }
  })

const sendsOf = (
  { actorKey, epoch, key = "", row }: Attempted,
  type: ActorType,
  result: Tagged,
  trace: records.Trace | undefined
): Effect.Effect<ReadonlyArray<Send>, Hopeless> => {
  let message: records.Value
  try {
    message = type.write("message", result._tag, result)
  } catch (cause) {
    return Effect.die(new Hopeless({ message: "its result cannot be stored", cause }))
  }
  const origin = originOfResult(epoch.partition, epoch.unique(), nameIn(key))
  const sends = [epoch.sendOf(actorKey, { type: row.type, id: row.id, message, origin, trace })]
  const [size, most] = [sizeOf([], sends, done()), Math.floor(epoch.env.settings.maxStepBytes / 2)]
  if (size <= most) return Effect.succeed(sends)
  const limit = `it has ${size} bytes, and the maximum is ${most} (maxStepBytes / 2)`
  return Effect.fail(new Hopeless({ message: `its result cannot be stored: ${limit}. Return a reference to the data` }))
}

/** Returns the tag of a message that has exactly the fields of a plain object. A copy of a message loses its tag with its class. */
const originalOf = (type: ActorType, result: object): string | undefined => {
  if (Object.getPrototypeOf(result) !== Object.prototype || Object.keys(result).length === 0) return undefined
  const { messages, private: own = [] } = type.declared
  const tags = [...own, ...messages].map((Class) => String(tagOf(Class)))
  return tags.find((tag) => readable(() => type.check("message", tag, result, true)).length > 0)
}

/** The tags of an Option, a Result and an Exit. */
const outcomeTags: ReadonlyArray<unknown> = ["Some", "None", "Success", "Failure"]

/** Returns the mistake in a value that was meant as the result of a job, but is no message. An incidental value has none. */
const mistakeIn = (type: ActorType, result: object): string | undefined => {
  const isOutcome = outcomeTags.includes(Reflect.get(result, "_tag"))
  if (isOutcome || Array.isArray(result)) {
    return Object.values(result).some((part) => type.has("message", part?._tag))
      ? "it only contains one. Return the message itself, or a Stream for several messages"
      : undefined
  }
  if (isStream(result)) return "it is a Stream inside an Effect, which does not run. Use `Stream.unwrap`"
  // an error is an Effect too
  if (Effect.isEffect(result) && !(result instanceof Error)) {
    return "it is an Effect inside an Effect, which does not run. Use `yield*` or `Effect.flatMap`"
  }
  if (Predicate.isPromiseLike(result)) return "it is a Promise, which nothing awaits. Use `Effect.tryPromise`"
  const tag = originalOf(type, result)
  return tag &&
    `it is a plain object with the fields of ${tag}. Return \`new ${tag}(fields)\`, or use \`Effect.asVoid\` if the job has no result`
}

/** The failure of a job that has such a mistake. It has done its work. */
export class NoMessage extends Hopeless {}

export const isStream = (value: unknown): value is Stream.Stream<Tagged, unknown> => Stream.isStream(value)

const elementOf = ({ epoch }: Attempted, type: ActorType, element: Tagged): Effect.Effect<records.Value, Hopeless> => {
  if (!Predicate.hasProperty(element, "_tag")) {
    const message =
      `an element of its Stream is no valid message of ${type.name}. Make it with \`new\` and a class of messages`
    return Effect.fail(new Hopeless({ message }))
  }
  let value: records.Value
  try {
    value = type.write("message", element._tag, element)
  } catch (cause) {
    return Effect.die(new Hopeless({ message: `an element of its Stream is no valid message of ${type.name}`, cause }))
  }
  const most = Math.floor(epoch.env.settings.maxStepBytes / 2)
  if (value.bytes.length <= most) return Effect.succeed(value)
  const limit = `${value.bytes.length} bytes, and the maximum is ${most} (maxStepBytes / 2)`
  return Effect.fail(new Hopeless({ message: `an element of its Stream has ${limit}` }))
}

/** The actor also handles the elements that have come before a failure of the Stream. */
const runStream = (
  attempted: Attempted,
  type: ActorType,
  stream: Stream.Stream<Tagged, unknown>,
  outlet: Outlet
): Effect.Effect<void, unknown> => {
  const emit = (element: Tagged) => Effect.flatMap(elementOf(attempted, type, element), (value) => outlet.emit(value))
  const run = Effect.flatMap(
    Effect.exit(Stream.runForEach(stream, emit)),
    (exit) => Effect.andThen(outlet.flush, exit)
  )
  return raceToEnd(run, outlet.failure)
}

/** Runs the handler, and returns the send of its result. `openOutlet` is called if the handler returns a Stream. */
export const attempt = (
  attempted: Attempted,
  origin: Origin,
  openOutlet: () => Outlet
): Effect.Effect<ReadonlyArray<Send>, unknown> => {
  const { actorKey, epoch, row } = attempted
  const run = (trace?: records.Trace) =>
    Effect.gen(function*() {
      const { code, job, type } = yield* read(epoch, row)
      const handler = code?.jobs[job._tag] ?? (yield* Effect.fail(`${row.type} has no job ${job._tag}`))
      const work = lifted(handler(job, { id: row.id, key: row.key, attempt: (attempted.failures?.count ?? 0) + 1 }))
      refusePromise(work, `the job ${job._tag}`)
      const whole: Effect.Effect<Tagged | void, unknown, Scope.Scope> = isStream(work)
        ? runStream(attempted, type, work, openOutlet())
        : work
      const result: Tagged | void = yield* Effect.scoped(whole)
      // a job whose type is `void` may return anything, but a message of another actor is refused
      if (typeof result !== "object" || result === null) return []
      if (type.has("message", result._tag) || tagOf(result.constructor ?? {}) !== undefined) {
        return yield* sendsOf(attempted, type, result, trace)
      }
      const mistake = mistakeIn(type, result)
      return mistake === undefined
        ? []
        : yield* new NoMessage({ message: `the job has succeeded, but its result is no message: ${mistake}` })
    })
  const work = epoch.env.settings.tracing && row.trace !== undefined
    ? traced(row.trace, row.job.tag, { key: actorKey, type: row.type, id: row.id }, run)
    : run()
  // the jobs of a pool run workflows, which name their execution instead, and follow their loops themselves
  if (epoch.env.types.get(row.type)?.pool !== undefined) {
    return surrounded(work, { services: [[CurrentOrigin, origin]] })
  }
  const annotate = annotating({ ...labelsOf(row.type, row.id), job: row.job.tag })
  origin.rounds = new Rounds()
  return surrounded(work, {
    services: [[CurrentOrigin, origin], outsideOfLoops],
    annotate,
    observer: origin.rounds
  })
}

/** Returns the failures of a job with one more, which has just happened. */
export const withFailure = ({ epoch, failures }: Attempted): Omit<records.Failures, "delay"> => {
  const { controls } = epoch.env
  const count = (failures?.count ?? 0) + 1
  const lastAt = controls?.timeOfFailure(failures, count) ?? epoch.age
  return { count, firstAt: Math.min(failures?.firstAt ?? lastAt, lastAt), lastAt }
}

/** Returns the delay before the next attempt, or undefined if the job is given up. `failures` has the latest failure. */
export const nextDelay = (
  attempted: Attempted,
  { count, firstAt, lastAt }: Omit<records.Failures, "delay">,
  cause: Cause.Cause<unknown>
): Effect.Effect<number | undefined> =>
  Effect.gen(function*() {
    const { epoch: { env: { settings, tasks, time } }, options, row } = attempted
    if (options?.retry === undefined) {
      return count < settings.maxJobAttempts
        ? Math.min(60_000, 100 * 2 ** count)
        : undefined
    }
    const offset = attempted.offset ??= time.now() - lastAt
    const error = Cause.squash(cause)
    const schedule = attempted.schedule ??= yield* resume(options.retry, {
      count: count - 1,
      alike: streakAfter(attempted.streak, failureOf(cause)).count - 1,
      inputs: attempted.streak?.inputs ?? [],
      firstAt: offset + firstAt,
      lastAt: offset + lastAt
    }, error)
    const exit = yield* Effect.exit(step(schedule, error, offset + lastAt))
    if (exit._tag === "Success") return Math.max(1, exit.value)
    if (Cause.hasDies(exit.cause)) {
      tasks.crashed(attempted.actorKey, `\`retry\` of ${row.job.tag} has crashed`, exit.cause)
    }
    return undefined
  })

export const noticeOf = ({ epoch, row }: Attempted) => epoch.env.types.get(row.type)?.code?.notices?.[row.job.tag]

/** Returns the send of the message of `onGiveUp`. It fails if the class has none. */
export const lastMessage = (attempted: Attempted, cause: string): Effect.Effect<ReadonlyArray<Send>, unknown> => {
  const { epoch, options, row } = attempted
  const onGiveUp = options?.onGiveUp
  const notice = noticeOf(attempted)
  if (notice !== undefined) {
    return Effect.suspend(() =>
      sendsOf(attempted, epoch.env.unknown.typeOf(row.type), notice(row.job, cause), row.trace)
    )
  }
  return onGiveUp === undefined
    ? Effect.fail("none")
    : Effect.flatMap(
      read(epoch, row),
      ({ job, type }) => sendsOf(attempted, type, onGiveUp(job, cause), row.trace)
    )
}
