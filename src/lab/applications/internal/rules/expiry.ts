/** The answer for a key of the application expires after a day. That can pass between any two steps, and counts as a fault. */
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { bytesOf } from "../tasks/Task.js"
import type { Pending } from "./cells.js"
import type { Move } from "./Move.js"
import { encoded } from "./steps.js"

const mayExpire = (move: Move, { call: { isAsk, key, to } }: Pending): boolean =>
  isAsk && key?.isDerived === false && to.type !== move.application.engine?.name

/** Notes that a handler or a job is the first to use a key. */
export const introduceKey = (move: Move, name: string, pending: Pending): void => {
  const { asker } = pending
  if (asker === undefined || !mayExpire(move, pending) || move.get("key", name) !== undefined) return
  const task = move.get("task", asker[0])!
  if (task.input._tag !== "Client") move.set("task", asker[0], { ...task, ownKeys: { ...task.ownKeys, [name]: true } })
}

/** Returns the outcome of a call that repeats a stored key, if it finds the answer expired. */
export const expiryOf = (move: Move, name: string, pending: Pending): string | undefined => {
  const { asker, from } = pending
  const stored = move.get("key", name)!
  if (asker === undefined || stored.outcome === undefined || !mayExpire(move, pending)) return undefined
  const outcome = records.outcome.decode(bytesOf(stored.outcome))
  if (outcome._tag !== "Success" && outcome._tag !== "Failure" && outcome._tag !== "Transacted") return undefined

  if (stored.isExpired !== true) {
    const { ownKeys, stray } = move.get("task", asker[0])!
    const isRetained = ownKeys?.[name] === true || stray !== undefined
    if (isRetained || move.fault(["expiry"]) === undefined) return undefined
    move.set("key", name, { ...stored, isExpired: true })
    move.note("fault", from, "comes more than a day after the first call with its key")
  }
  const hasFailed = outcome._tag === "Transacted" ? outcome.result._tag === "Aborted" : outcome._tag === "Failure"
  return encoded({ _tag: "Expired", hasFailed, parts: undefined })
}
