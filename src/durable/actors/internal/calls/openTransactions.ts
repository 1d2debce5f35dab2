/**
 * The rules for calls inside a SQL transaction of the application, whose rollback must leave no effect. A call without an answer
 * becomes a row of the SQL inbox. A call with an answer may only read, and so may the calls that its handler makes.
 *
 * Calls under a `DistributedLock` may only read too, because an actor cannot tell whether their lock is still held.
 */
import * as Effect from "effect/Effect"
import { type AnyFiber, serviceOf, withFiber } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { isOpen } from "../../../../fibers/OpenTransactions.js"
import { heldBy } from "../../../../services/internal/heldLocks.js"
import type { Environment } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import type { CallOptions } from "../runtime/callOptions.js"
import { Misuse } from "../runtime/Holds.js"
import { StartedIn, workOf } from "../step/Origin.js"
import type { Type } from "../types.js"
import { inboxOf, InReceipt, type JoinedRow } from "./Inbox.js"
import { noteJoinedRow } from "./joinedRows.js"

const heldLock = (fiber: AnyFiber): string | undefined => heldBy(fiber).find(({ isTerm }) => isTerm !== true)?.name

/** True inside a SQL transaction or a lock, and in the handler of a call that may only read. */
export const mayOnlyRead = (fiber: AnyFiber): boolean =>
  isOpen(fiber.context) || serviceOf(fiber, StartedIn)?.isReadOnly === true || heldLock(fiber) !== undefined

const moveOut = "Move the call out of the transaction"

/** Returns why a call that would change something is refused, where it may only read. `remedy` is for a SQL transaction. */
export const refusalOfWrite = (
  fiber: AnyFiber,
  what: string,
  remedy = `${moveOut}, or use SqlInbox.send, which takes effect with the commit`
): string => {
  if (isOpen(fiber.context)) {
    return `${what} is refused inside a SQL transaction, because a rollback would not undo it. ${remedy}`
  }
  const lock = heldLock(fiber)
  return lock === undefined
    ? `${what} is refused, because the call of this handler may only read`
    : `${what} is refused under the lock ${
      JSON.stringify(lock)
    }, because the lock may be lost before it takes effect. ` +
      "An actor needs no lock: move the call out of it, or wrap the call in DistributedLock.unfenced"
}

/** Dies of that refusal, and holds the running work. */
export const refuseWrite = (what: string, remedy?: string): Effect.Effect<never> =>
  withFiber((fiber) => {
    const message = refusalOfWrite(fiber, what, remedy)
    return workOf(fiber)?.refuse(message) ?? Effect.die(new Misuse({ message }))
  })

export interface Joining {
  readonly type: Type<never>
  readonly rows: Effect.Effect<ReadonlyArray<JoinedRow>>
  /** Names the call in a refusal. */
  readonly title: string
  /** The function of `SqlInbox` that adds the same row. */
  readonly explicit: string
  /** Given if a repetition would take effect again. */
  readonly options?: ReadonlyArray<CallOptions>
}

/** Runs `direct` outside of a transaction. Inside one it adds the rows to the inbox, or dies with the remedy. */
export const joinOr = <A, E>(
  env: Environment,
  { explicit, options = [], rows, title, type }: Joining,
  direct: Effect.Effect<A, E>
): Effect.Effect<A | void, E> =>
  withFiber((fiber): Effect.Effect<A | void, E> => {
    if (!mayOnlyRead(fiber)) return direct
    const refuse = (remedy: string) => refuseWrite(title, remedy)
    if (!isOpen(fiber.context)) return refuse(moveOut)
    if (options.some(({ key }) => key !== undefined)) {
      return refuse(
        `A row of the SQL inbox has no idempotency key. ${moveOut}, or let a unique column stand for the key`
      )
    }

    // only a receipt keeps a retried job or step from adding a row again
    const isRepeatable = workOf(fiber) !== undefined && serviceOf(fiber, InReceipt) === undefined
    if (isRepeatable && options.some(({ eachAttempt }) => eachAttempt === undefined)) {
      return refuse(
        "This code may run again, so make the transaction with SqlInbox.once. To take effect with each commit, " +
          `give the call { eachAttempt: true }, or use SqlInbox.${explicit}`
      )
    }

    const inbox = inboxOf(env)
    if (inbox === undefined) return refuse(`${moveOut}, or add SqlInbox.actor() to the node, so that the call joins it`)
    return Effect.flatMap(
      inbox.join(env, type, rows),
      (isJoined) => isJoined ? Effect.void : refuse(`${moveOut}, or open that with the SqlClient of the node`)
    )
  })

/** Like `joinOr`. In a handler, the rows become sends of its step. */
export const sendOr = <A, E>(
  env: Environment,
  joining: Joining,
  direct: Effect.Effect<A, E>
): Effect.Effect<A | void, E> =>
  withFiber((fiber): Effect.Effect<A | void, E> => {
    const { options, rows, title, type } = joining
    const work = workOf(fiber)
    const step = work?.step
    if (step === undefined || isOpen(fiber.context)) return joinOr(env, joining, direct)
    if (options?.some(({ key }) => key !== undefined) === true) {
      return work!.refuse(
        `${title} commits with the step of its handler, and takes no idempotency key. Keep that in the state`
      )
    }
    return Effect.map(rows, (all) => all.forEach(({ id, message }) => step.send(type, id, message)))
  })

/** Adds a tell to the open transaction. */
export const joinTell = (
  env: Environment,
  type: Type<never>,
  id: string,
  message: Tagged,
  options: CallOptions
): Effect.Effect<void> => {
  const title = `the tell of ${message._tag} to ${type.name}`
  const row = { type, rows: Effect.succeed([{ id, message }]), title, explicit: "send", options: [options] }
  const note = withFiber((fiber) => Effect.sync(() => noteJoinedRow(env, actorKey(type.name, id), fiber)))
  return Effect.andThen(joinOr(env, row, Effect.void), note)
}

const readingActions: ReadonlyArray<records.BodyOf<"Operate">["action"]> = ["report", "describe", "deliver"]

/** Returns the refusal of a transaction of actors or of a change by an operator, if the running fiber may only read. */
export const refusalOfRequest = (fiber: AnyFiber, request: Uint8Array): Effect.Effect<never> | undefined => {
  if (!mayOnlyRead(fiber)) return undefined
  const body = records.body.decode(request)
  if (body._tag === "Begin") return refuseWrite("a transaction of actors", moveOut)
  const isChange = body._tag === "Operate"
    ? !readingActions.includes(body.action)
    : body._tag === "Remove" || body._tag === "Discard"
  return isChange ? refuseWrite("a change by an operator", moveOut) : undefined
}
