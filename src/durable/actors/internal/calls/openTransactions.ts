/**
 * The rules for calls inside a SQL transaction of the application, whose rollback must leave no effect. A call without an answer
 * becomes a row of the SQL inbox. A call with an answer may only read, and so may the calls that its handler makes.
 *
 * Calls under a `DistributedLock` may only read too, because an actor cannot tell whether their lock is still held.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import { withFiber } from "../../../../actor/internal/fiber.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { isOpen } from "../../../../fibers/OpenTransactions.js"
import { heldBy } from "../../../../services/internal/heldLocks.js"
import type { Environment } from "../partition/Environment.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import { CurrentOrigin, StartedIn } from "../step/Origin.js"
import { readOnlyRefusal, refusalUnderLock } from "../step/readOnly.js"
import type { Type } from "../types.js"
import { inboxOf, InReceipt, type JoinedRow } from "./Inbox.js"
import { noteJoinedRow } from "./joinedRows.js"

/** These rules must not fail a job or an execution that has begun without them. */
const isExempt = (context: Context.Context<never>): boolean =>
  Option.exists(Context.getOption(context, CurrentOrigin), (origin) => origin.hasEarlierRules)

/** The rows that such work joins if it can. It makes all other calls directly. */
const joinedByExempt: ReadonlySet<string> = new Set(["addTask", "start"])

const heldLock = (): string | undefined => {
  const fiber = Fiber.getCurrent()
  return fiber && heldBy(fiber).find(({ isTerm }) => isTerm !== true)?.name
}

const isInReadOnlyStep = (context: Context.Context<never>): boolean =>
  Option.exists(Context.getOption(context, StartedIn), (step) => step.isReadOnly)

/** True inside a SQL transaction or a lock, and in the handler of a call that comes from one. */
export const mayOnlyRead = (context: Context.Context<never>): boolean =>
  (isOpen(context) || isInReadOnlyStep(context) || heldLock() !== undefined) && !isExempt(context)

const refusal = (what: string, remedy: string): Error => {
  const context = Fiber.getCurrent()!.context // a fiber calls
  if (isOpen(context)) {
    return new Error(`${what} is refused inside a SQL transaction, because a rollback would not undo it. ${remedy}`)
  }
  const lock = heldLock()
  return lock === undefined ? readOnlyRefusal(what) : refusalUnderLock(what, lock)
}

const moveOut = "Move the call out of the transaction"

/** The error of a call that would change something, and that no row of the inbox can replace. */
export const refusedWrite = (what: string): Error =>
  refusal(what, `${moveOut}, or use SqlInbox.send, which takes effect with the commit`)

export interface Joining {
  readonly type: Type<never>
  readonly rows: Effect.Effect<ReadonlyArray<JoinedRow>>
  /** Names the call in a refusal. */
  readonly title: string
  /** The function of `SqlInbox` that adds the same row. */
  readonly explicit: string
  /** True if a repetition would take effect again, unless the call has a key. */
  readonly needsKey?: boolean
}

/** Runs `direct` outside of a transaction. Inside one it adds the rows to the inbox, or dies with the remedy. */
export const joinOr = <A, E>(
  env: Environment,
  { explicit, needsKey = false, rows, title, type }: Joining,
  direct: Effect.Effect<A, E>
): Effect.Effect<A | void, E> =>
  Effect.flatMap(Effect.context<never>(), (context): Effect.Effect<A | void, E> => {
    if (!mayOnlyRead(context)) {
      const inbox = isOpen(context) && joinedByExempt.has(explicit) ? inboxOf(env) : undefined
      if (inbox === undefined) return direct
      return Effect.flatMap(
        inbox.join(env, type, rows),
        (isJoined): Effect.Effect<A | void, E> => isJoined ? Effect.void : direct
      )
    }

    const refuse = (remedy: string) => Effect.die(refusal(title, remedy))
    if (!isOpen(context)) return refuse(moveOut)

    // a row has no idempotency key, so only a receipt keeps a retried job or step from adding it again
    const hasAutomaticKeys = Option.exists(Context.getOption(context, CurrentOrigin), (origin) => !origin.isEnded)
    if (needsKey && hasAutomaticKeys && Option.isNone(Context.getOption(context, InReceipt))) {
      return refuse(
        `This code may be retried, so make the transaction with SqlInbox.once, or use SqlInbox.${explicit}, which ` +
          "takes effect with each commit"
      )
    }

    const inbox = inboxOf(env)
    if (inbox === undefined) return refuse(`${moveOut}, or add SqlInbox.actor() to the node, so that the call joins it`)
    return Effect.flatMap(
      inbox.join(env, type, rows),
      (isJoined) => isJoined ? Effect.void : refuse(`${moveOut}, or open that with the SqlClient of the node`)
    )
  })

/** Adds a tell to the open transaction. A row could not keep the promise of a `key`. */
export const joinTell = (
  env: Environment,
  type: Type<never>,
  id: string,
  message: Tagged,
  key: string | undefined
): Effect.Effect<void> => {
  const title = `the tell of ${message._tag} to ${type.name}`
  if (key !== undefined) return Effect.die(refusedWrite(`${title}, which has a key,`))
  const row = { type, rows: Effect.succeed([{ id, message }]), title, explicit: "send", needsKey: true }
  const note = withFiber((fiber) => Effect.sync(() => noteJoinedRow(env, actorKey(type.name, id), fiber)))
  return Effect.andThen(joinOr(env, row, Effect.void), note)
}

const readingActions: ReadonlyArray<records.BodyOf<"Operate">["action"]> = ["report", "describe", "deliver"]

/** Throws if a request is a transaction of actors or a change by an operator, and the running fiber may only read. */
export const checkRequest = (context: Context.Context<never>, request: Uint8Array): void => {
  if (!mayOnlyRead(context)) return
  const body = records.body.decode(request)
  if (body._tag === "Begin") throw refusal("a transaction of actors", moveOut)
  const isChange = body._tag === "Operate"
    ? !readingActions.includes(body.action)
    : body._tag === "Remove" || body._tag === "Discard"
  if (isChange) throw refusal("a change by an operator", moveOut)
}
