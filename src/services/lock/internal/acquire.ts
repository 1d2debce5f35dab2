/**
 * Acquires locks in the cluster for a fiber that waits. An interrupted or impatient fiber leaves nothing behind.
 *
 * @internal
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { withFiber } from "../../../actor/internal/fiber.js"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { isReentrant } from "../../../protocols/lock/index.js"
import type { LockClient } from "./client.js"
import { watch } from "./lateDeadlock.js"
import { Visit } from "./metrics.js"
import { idOf, isNamed } from "./owner.js"
import type { Holding } from "./reentry.js"
import type { Ask, Refused, Restore } from "./request.js"
import { maxHoldsOf, refusal } from "./request.js"
import type { LockSession, Outcome, Request } from "./session.js"

/** The milliseconds that a caller will still wait. Undefined if it waits without a limit. */
type Left = (() => number) | undefined

/** Waits until the cluster has granted the locks. Without a session of this node, waits for one first. @internal */
export const acquireInCluster = (client: LockClient, restore: Restore, ask: Ask, holder: string): Holding =>
  withFiber((fiber) => {
    const scope = Context.getOrUndefined(fiber.context, Scope.Scope)
    const { mode, names, options: { timeout } } = ask
    const visit = new Visit(client.port.now)
    const refuse = refusal(ask, visit)
    const left = timeout === undefined
      ? undefined
      : () => Math.max(0, clampedMillis(timeout) - visit.elapsed)
    const attempt: Holding = Effect.flatMap(sessionOf(client, restore, visit, left), (lockSession) => {
      if ("_tag" in lockSession) return refuse(lockSession)
      // permits that were passed on must not seem to wait for this request
      const isApart = !isReentrant(mode) && !isNamed(holder) && lockSession.hasPassedOn(holder, names[0]!, scope)
      const owner = isApart ? lockSession.ownerLike(idOf(holder)) : holder
      const isTry = ask.isTry === true
      const request = lockSession.acquire({ holder: owner, names, mode, isTry, maxHolds: maxHoldsOf(ask) })
      const release = (onDone: () => void) => lockSession.release(request, onDone)
      if (ask.isTake === true) request.scope = scope
      watch(client.port, lockSession, request)
      return Effect.matchCauseEffect(restore(answerTo(lockSession, request, left)), {
        onFailure: (cause) => { // the caller has left
          visit.answered(false)
          release(() => {})
          request.end({ _tag: "Over" })
          return Effect.failCause(cause)
        },
        onSuccess: (outcome): Holding => {
          // a waiting request loses only its place in the queue with a session
          if (outcome._tag === "Over") return attempt
          if (outcome._tag !== "Granted") return refuse(outcome)
          visit.answered(true)
          return Effect.succeed({ lockSession, holder, grants: outcome.grants, visit, release, isLocal: false })
        }
      })
    })
    return attempt
  })

/** Returns the session of this node, which exists except at the first call. */
const sessionOf = (
  client: LockClient,
  restore: Restore,
  visit: Visit,
  left: Left
): Effect.Effect<LockSession | Refused> =>
  Effect.suspend(() =>
    client.current === undefined
      ? Effect.onInterrupt(
        restore(Effect.suspend(() => opened(client, left))),
        () => Effect.sync(() => visit.answered(false))
      )
      : Effect.succeed(client.current)
  )

const opened = (client: LockClient, left: Left): Effect.Effect<LockSession | Refused> => {
  const opened = Microtask.callback<LockSession | Refused>((resume) =>
    client.open((lockSession) =>
      resume(
        Effect.succeed(typeof lockSession === "string" ? { _tag: "Unavailable", reason: lockSession } : lockSession)
      )
    )
  )
  return left === undefined ? opened : Effect.timeoutOrElse(opened, {
    duration: left(),
    orElse: () => Effect.succeed<Refused>({ _tag: "Unavailable", reason: "NoLeader" })
  })
}

/**
 * Waits for the outcome of a request. It is cancelled when the time has passed, and may still be granted before that.
 */
const answerTo = (lockSession: LockSession, request: Request, left: Left): Effect.Effect<Outcome> => {
  const ended = Microtask.callback<Outcome>((resume) => request.listen((outcome) => resume(Effect.succeed(outcome))))
  return left === undefined ? ended : Effect.flatMap(
    Effect.timeoutOption(ended, left()),
    Option.match({
      onSome: Effect.succeed,
      onNone: () => {
        lockSession.cancel(request)
        return ended
      }
    })
  )
}
