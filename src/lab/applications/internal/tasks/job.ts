/** Runs one attempt of a job, or its `onGiveUp`, by the functions of production. */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { interrupt } from "../../../../actor/internal/fiber.js"
import { Origin } from "../../../../durable/internal/calls/Origin.js"
import { textOf } from "../../../../durable/internal/errors.js"
import { attempt, type Attempted, lastMessage, nextDelay } from "../../../../durable/internal/jobs/attempts.js"
import { actorKey } from "../../../../durable/internal/rows/rowKeys.js"
import type { Epoch } from "../../../../durable/internal/runtime/Epoch.js"
import type { ActorType } from "../../../../durable/internal/schemas/ActorType.js"
import { TimedOut } from "../../../../durable/internal/steps/timeouts.js"
import { show } from "../../../story/text.js"
import { chainOf } from "../../../testing/internal/story.js"
import { isPassedOn } from "../Outside.js"
import type { Sandbox } from "./Sandbox.js"
import { sendOf } from "./step.js"
import { type JobInput, unpack } from "./Task.js"

/** A Schedule that allows this many attempts, and a further one after a century, has no end. */
export const manyAttempts = 1_000
export const centuryMillis = 100 * 365 * 86_400_000

const maxAttemptsOf = (attempted: Attempted, cause: Cause.Cause<unknown>): Effect.Effect<number> =>
  Effect.gen(function*() {
    for (let count = 1, lastAt = 0; count <= manyAttempts && lastAt < 2 * centuryMillis; count++) {
      if (count === manyAttempts) lastAt += centuryMillis
      const delay = yield* nextDelay(attempted, { count, firstAt: 0, lastAt }, cause)
      if (delay === undefined) return count
      lastAt += delay
    }
    return Infinity
  })

export interface JobParts {
  readonly epoch: Epoch
  readonly type: ActorType
  /** The results of `maxAttemptsOf`, by the class of the job and the error. */
  readonly limits: Map<string, number>
}

export const beginJob = (sandbox: Sandbox, input: JobInput, { epoch, limits, type }: JobParts): void => {
  const { actor, givenUp, isTimedOut, job } = input
  const { tasks } = epoch.env
  const options = type.declared.jobOptions?.[job[0]]
  const row = { ...actor, key: "", job: unpack(type, job) }
  const attempted = { epoch, actorKey: actorKey(actor.type, actor.id), row, options, failures: undefined }
  const timeout = options?.timeout === undefined ? Infinity : Duration.toMillis(options.timeout)
  let hasEnded = false
  const fail = (cause: Cause.Cause<unknown>): void => {
    const detail = textOf(cause)
    const name = `${sandbox.place} ${detail} ${show(chainOf(Cause.squash(cause)), 100_000)}`
    const known = givenUp === undefined ? limits.get(name) : 0
    hasEnded = true
    tasks.run(
      Effect.map(known === undefined ? maxAttemptsOf(attempted, cause) : Effect.succeed(known), (maxAttempts) => {
        if (known === undefined) limits.set(name, maxAttempts)
        sandbox.end = { _tag: "Failed", detail, maxAttempts, isCrash: ![...Cause.defects(cause)].every(isPassedOn) }
      })
    )
  }
  const expire = () =>
    fail(Cause.fail(new TimedOut({ message: `it has taken more than ${timeout} ms (timeout)`, isAbandoned: false })))
  if (isTimedOut === true) return expire()
  sandbox.onIdle = () => {
    if (hasEnded || sandbox.isWaiting || timeout === Infinity) return
    if (sandbox.pauses !== sandbox.interruptAt) expire()
    if (hasEnded) sandbox.pauses++
  }
  const origin = new Origin(epoch, attempted.actorKey, () => ({ name: "" }))
  sandbox.interrupt = () => {
    hasEnded = true
    interrupt(fiber!)
  }
  const fiber = tasks.run(
    givenUp === undefined ? attempt(attempted, origin) : lastMessage(attempted, givenUp),
    (exit) => {
      if (hasEnded) return
      if (sandbox.elapsed > timeout) return expire()
      if (exit._tag === "Failure") return fail(exit.cause)
      hasEnded = true
      sandbox.end = { _tag: "Succeeded", result: exit.value.map(sendOf)[0]?.message }
    }
  )
}
