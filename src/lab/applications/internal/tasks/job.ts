/** Runs one attempt of a job, or its `onGiveUp`, by the functions of production. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { interrupt } from "../../../../actor/internal/fiber.js"
import { textOf } from "../../../../durable/actors/internal/errors.js"
import {
  attempt,
  type Attempted,
  isHopeless,
  lastMessage,
  nextDelay,
  Parked
} from "../../../../durable/actors/internal/jobs/attempts.js"
import type { Epoch } from "../../../../durable/actors/internal/partition/Epoch.js"
import { actorKey } from "../../../../durable/actors/internal/rows/rowKeys.js"
import { Misuse } from "../../../../durable/actors/internal/runtime/Holds.js"
import type { ActorType } from "../../../../durable/actors/internal/schemas/ActorType.js"
import { earlierSteps } from "../../../../durable/actors/internal/step/gate.js"
import { Origin } from "../../../../durable/actors/internal/step/Origin.js"
import { TimedOut } from "../../../../durable/actors/internal/step/timeouts.js"
import { defectsOf } from "../../../../fibers/Causes.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { isPassedOn } from "../Outside.js"
import type { Sandbox } from "./Sandbox.js"
import { sendOf } from "./step.js"
import { type JobInput, unpack } from "./Task.js"

/** A Schedule that allows this many attempts, and a further one after a century, has no end. */
export const manyAttempts = 1_000
export const centuryMillis = 100 * 365 * 86_400_000

/** This many steps of a Schedule are cheap enough for each failure. */
const firstAttempts = 4

/** Returns Infinity if the Schedule allows more than `most` attempts. */
const countAttempts = (given: Attempted, cause: Cause.Cause<unknown>, most = manyAttempts): Effect.Effect<number> =>
  Effect.gen(function*() {
    const attempted = { ...given }
    for (let count = 1, lastAt = 0; count <= most && lastAt < 2 * centuryMillis; count++) {
      if (count === manyAttempts) lastAt += centuryMillis
      const delay = yield* nextDelay(attempted, { count, firstAt: 0, lastAt }, cause)
      if (delay === undefined) return count
      lastAt += delay
    }
    return Infinity
  })

/**
 * Errors with one text may differ in private fields and getters. So they share a count only if the Schedule does not look into
 * them. `history` names the failure of one run.
 */
const maxAttemptsOf = (
  attempted: Attempted,
  cause: Cause.Cause<unknown>,
  limits: JobParts["limits"],
  history: string
) =>
  Effect.gen(function*() {
    if (isHopeless(cause)) return 1
    if (Cause.squash(cause) instanceof Parked) return Infinity
    const first = limits.get(history) ?? (yield* countAttempts(attempted, cause, firstAttempts))
    if (first < Infinity || limits.has(history)) return first
    const error = Cause.squash(cause)
    const kind = `${attempted.row.type} ${attempted.row.job.tag} ${typeof error} ${textOf(cause)}`
    const count = limits.get(kind) ?? (yield* countAttempts(attempted, cause))
    limits.set(history, count)
    if (limits.has(kind)) return count
    let isRead = false
    // each operation on a proxy first looks for its trap
    const traps = new Proxy({}, { get: () => void (isRead = true) })
    const blind = Object(error) === error ? yield* countAttempts(attempted, Cause.fail(new Proxy({}, traps))) : count
    limits.set(kind, !isRead && blind === count ? count : undefined)
    return count
  })

export interface JobParts {
  readonly epoch: Epoch
  readonly type: ActorType
  /** The results of `maxAttemptsOf`, by the history or the kind of a failure. Undefined for a kind without one result. */
  readonly limits: Map<string, number | undefined>
}

export const beginJob = (sandbox: Sandbox, input: JobInput, { epoch, limits, type }: JobParts): void => {
  const { actor, givenUp, isTimedOut, job } = input
  const { settings, tasks } = epoch.env
  const options = type.declared.jobOptions?.[job[0]]
  const row = { ...actor, key: "", job: unpack(type, job) }
  const attempted = { epoch, actorKey: actorKey(actor.type, actor.id), row, options, failures: undefined }
  const timeout = clampedMillis(options?.timeout ?? settings.jobTimeout)
  const option = options?.timeout === undefined ? "jobTimeout" : "timeout"
  const origin = new Origin(epoch, attempted.actorKey, () => ({ name: "" }), undefined, {
    work: () => ({ partition: 0 }),
    gate: (callee, deadline) => earlierSteps(epoch, { from: attempted.actorKey, callee, deadline, needsNoCommit: true })
  })
  let hasEnded = false
  const fail = (cause: Cause.Cause<unknown>): void => {
    const detail = textOf(cause)
    const history = JSON.stringify([input, sandbox.tape])
    hasEnded = true
    tasks.run(
      Effect.map(
        givenUp === undefined ? maxAttemptsOf(attempted, cause, limits, history) : Effect.succeed(0),
        (maxAttempts) => {
          const isCrash = ![...defectsOf(cause)].every(isPassedOn)
          const misuse = origin.misuse instanceof Misuse ? origin.misuse.message : undefined
          sandbox.end = { _tag: "Failed", detail, maxAttempts, isCrash, misuse }
        }
      )
    )
  }
  const expire = () =>
    fail(Cause.fail(new TimedOut({ message: `it has taken more than ${timeout} ms (${option})`, isAbandoned: false })))
  if (isTimedOut === true) return expire()
  sandbox.onIdle = () => {
    if (hasEnded || sandbox.isWaiting || timeout === Infinity) return
    if (sandbox.pauses !== sandbox.interruptAt) expire()
    if (hasEnded) sandbox.pauses++
  }
  sandbox.interrupt = () => {
    hasEnded = true
    interrupt(fiber!)
  }
  const refuseStream = (): never => {
    throw sandbox.refuse(
      "returns a Stream, which a check cannot explore. Give the checked actor a job that returns an Effect"
    )
  }
  const fiber = tasks.run(
    givenUp === undefined ? origin.attempt(attempt(attempted, origin, refuseStream)) : lastMessage(attempted, givenUp),
    (exit) => {
      if (hasEnded) return
      if (sandbox.elapsed > timeout) return expire()
      if (exit._tag === "Failure") return fail(exit.cause)
      hasEnded = true
      sandbox.end = { _tag: "Succeeded", result: exit.value.map(sendOf)[0]?.message }
    }
  )
}
