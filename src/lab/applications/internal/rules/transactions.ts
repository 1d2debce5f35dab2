/** The moves of a transaction: it arrives, its parts run or are late, and its verdict spreads. `parts.ts` has what follows them. */
import { show } from "../../../story/text.js"
import type { Address } from "../tasks/Task.js"
import { type Cells, keyOf, type Pending, type Transaction } from "./cells.js"
import { expiryOf } from "./expiry.js"
import type { Move } from "./Move.js"
import { canFinish, decide, finish, finishEarly, orderOf, refusalOf, unlock } from "./parts.js"
import { answer, beginStep, effects, encoded, keyNameOf, requireIdle } from "./steps.js"
import { isBehind, stallOf, textOfCall, waitsOf } from "./tasks.js"

/** A call arrives at the record of its transaction. */
export const transact = (move: Move, name: string, pending: Pending): void => {
  const { asker, call, from, outcomes } = pending
  const isStalled = outcomes !== undefined && stallOf(move, from as Address) !== undefined // an actor has started it
  if (isStalled || isBehind(move, name)) return move.end("impossible")
  const key = keyNameOf(pending)
  const [stored, running] = key === undefined ? [] : [move.get("key", key), move.get("transaction", key)]
  move.set("call", name, undefined)
  if (stored !== undefined) {
    const refusal = refusalOf(move, call, stored.parts)
    const expiry = refusal === undefined ? expiryOf(move, key!, pending) : undefined
    const result = refusal
      ? "is refused, because that key has other parts"
      : expiry
      ? "finds its answer expired"
      : "gets the first answer"
    move.note("call", from, `sends ${textOfCall(move, call)} with a used key, and ${result}`)
    move.events.push({ _tag: "Decline", call: name, pending, isCycle: false })
    return answer(move, pending, refusal ?? expiry ?? stored.outcome)
  }
  const first = running ?? { call, from, outcomes, callers: {}, answers: [], hasWrites: false }
  const cell = asker === undefined ? first : { ...first, callers: { ...first.callers, [name]: true as const } }
  const transaction = key ?? move.add("transaction", `of ${typeof from === "string" ? from : keyOf(from)}`, cell)
  move.set("transaction", transaction, cell)
  if (asker !== undefined) move.set("call", name, { ...pending, transaction })
  move.events.push({ _tag: "Transact", transaction, call: name, pending, isNew: running === undefined })
  const given = call.key?.isDerived === false ? ` with the key ${show(call.key.text)}` : ""
  const late = (asker ?? outcomes) === undefined ? " LATE: its caller has stopped waiting" : ""
  const verb = running === undefined ? "begins" : "waits for the running transaction of its key, instead of"
  move.note("call", from, `${verb} ${textOfCall(move, call)}${given}${late}`)
}

const nextOf = ({ answers, call }: Transaction) => orderOf(call)[answers.length]!

/**
 * Whether an actor may stay busy for as long as a transaction waits for it, so that the timeout needs no fault: it waits for one
 * of the transaction's locks, for an event, or for nothing.
 */
const holdsUp = (move: Move, actor: Address, name: string, seen = new Set<string>()): boolean => {
  const key = keyOf(actor)
  if (seen.has(key)) return false
  seen.add(key)
  const [lock, step] = [move.get("lock", key), move.get("task", key)]
  if (lock !== undefined) {
    const other = move.get("transaction", lock.transaction)!
    return lock.transaction === name || (other.outcome === undefined && holdsUp(move, nextOf(other).to, name, seen))
  }
  if (step === undefined) return false
  const waits = waitsOf(move, step).map(([, wait]) => wait)
  return waits.length === 0 ||
    waits.some((wait) => wait._tag === "Poll" || (wait._tag === "Call" && holdsUp(move, wait.call.to, name, seen)))
}

const expire = (move: Move, name: string, transaction: Transaction, isFault: boolean): void => {
  const { message: [tag], to } = nextOf(transaction)
  const detail = `${keyOf(to)} has not begun ${tag} in time (transactionTimeout)`
  const cause = isFault ? "" : ", because it waits for a lock or an event"
  move.note(isFault ? "fault" : "time", to, `does not begin ${tag} in time${cause}, so that transaction aborts`)
  move.events.push({ _tag: "Expire", transaction: name, detail })
  const outcome = encoded({ _tag: "Refused", reason: "Overloaded", detail })
  // a single timeout only delays a transaction that is tried again, so the fault stands for those of all its attempts
  decide(move, name, { isYes: false, outcome }, effects, transaction.outcomes !== undefined && !isFault)
}

export const continueTransaction = (move: Move, name: string, transaction: Transaction): void => {
  const { answers, call, from, outcome } = transaction
  if (outcome !== undefined) return canFinish(move, name) ? finish(move, name, effects) : move.end("impossible")
  const { message, to } = nextOf(transaction)
  const [source, stall] = [move.get("task", keyOf(to))?.source, stallOf(move, to)]
  const hasBegun = (source?._tag === "Part" && source.transaction === name) || stall?.handled.includes(name) === true
  if (hasBegun) return move.end("impossible")
  // a refusal needs a commit
  if (stall === undefined && move.fault(["timeout"]) !== undefined) return expire(move, name, transaction, true)
  if (stall === undefined && holdsUp(move, to, name)) return expire(move, name, transaction, false)
  requireIdle(move, to)
  const part = { to, message, isAsk: true, caller: call.caller, isPart: true, isReadOnly: call.isReadOnly } as const
  beginStep(move, to, {
    _tag: "Part",
    transaction: name,
    from,
    call: part,
    isLast: answers.length + 1 === call.parts!.length
  })
}

/** An actor learns that its transaction has committed. */
export const learnVerdict = (move: Move, name: string, { actor }: Cells["decided"]): void => {
  const { transaction } = move.get("lock", name)!
  unlock(move, actor, true, effects)
  finishEarly(move, transaction, effects)
}
