/** The rules of calls: their keys, their cycles, and the faults of the network. */
import { deadLetterOf } from "../../../../durable/actors/internal/errors.js"
import { digestOf, isSameMessage } from "../../../../durable/actors/internal/keys/digest.js"
import { reuseOf } from "../../../../durable/actors/internal/keys/KeyTable.js"
import type { Refusal } from "../../../../durable/actors/internal/rows/records.js"
import { type Call } from "../tasks/Task.js"
import { type Cells, keyOf, type Pending } from "./cells.js"
import { expiryOf, introduceKey } from "./expiry.js"
import type { Move } from "./Move.js"
import { answer, beginStep, encoded, keyNameOf, requireIdle } from "./steps.js"
import { detach, isBehind, messageOf, noteEffect, stallOf, textOfCall, waitsOf } from "./tasks.js"
import { transact } from "./transactions.js"

const refusal = (reason: Refusal & ("Deadlock" | "KeyReused" | "Unreachable"), detail: string): string =>
  encoded(reason === "Deadlock" ? { _tag: "Refused", reason, detail } : { _tag: "Refused", reason, detail })

/** Whether the step of an actor waits for a task, directly or through others. */
const waitsFor = (move: Move, actor: string, task: string, seen = new Set<string>()): boolean => {
  const step = seen.has(actor) ? undefined : move.get("task", actor)
  seen.add(actor)
  return step !== undefined && (actor === task ||
    waitsOf(move, step).some(([, wait]) => wait._tag === "Call" && waitsFor(move, keyOf(wait.call.to), task, seen)))
}

const repeated = (move: Move, pending: Pending, first: Cells["key"]): string => {
  const { call, from } = pending
  const { isAsk, key, message, to } = call
  const { type } = move.application.types.get(to.type)!
  const digest = digestOf(type, messageOf(move, to, first.message))
  const detail = !key!.isDerived && !isSameMessage(type, messageOf(move, to, message), { digest, format: undefined })
    ? reuseOf({ key: key! })
    : first.outcome === undefined && isAsk
    ? deadLetterOf(message[0])
    : undefined
  const expiry = detail === undefined ? expiryOf(move, keyNameOf(pending)!, pending) : undefined
  const result = detail !== undefined
    ? `is refused: ${detail}`
    : expiry
    ? "finds its answer expired"
    : "gets the first answer"
  move.note("call", from, `sends ${textOfCall(move, call)} with a used key, and ${result}`)
  return detail === undefined ? expiry ?? first.outcome ?? encoded({ _tag: "Done" }) : refusal("KeyReused", detail)
}

/**
 * The engine of workflows repeats each call of an execution until it is answered. So a refused one is only slow, and the search
 * has that run without a fault. Each failure would give the rest of its task another tape, for which all its code runs again.
 */
const faultsOf = (move: Move, name: string, { message: [tag], to }: Call) => {
  const { engine } = move.application
  const isOfEngine = to.type === engine?.name
  const mayArrive = !isBehind(move, name) && !(isOfEngine && engine.repeatable.includes(tag))
  return [...isOfEngine ? [] : ["Refused"], ...mayArrive ? ["OutcomeUnknown"] : []]
}

/** The moves of a call. */
export const deliverCall = (move: Move, name: string, pending: Pending): void => {
  const { asker, call, from, identity, isNotice, outcomes, transaction } = pending
  // a caller that gives up now is like one that gave up before its call arrived
  if (transaction !== undefined) return move.end("impossible")
  const decline = (outcome: string, isCycle = false): void => {
    move.events.push({ _tag: "Decline", call: name, pending, isCycle })
    move.set("call", name, undefined)
    answer(move, pending, outcome)
  }
  move.isOptional = (asker ?? outcomes) === undefined && isNotice !== true
  const key = keyNameOf(pending)
  if (key !== undefined) introduceKey(move, key, pending)
  const fault = asker && move.fault(faultsOf(move, name, call))
  if (fault !== undefined) {
    const isLost = fault === "Refused"
    move.note("fault", from, `gets ${fault} for ${textOfCall(move, call)}${isLost ? "" : ", which may still arrive"}`)
    detach(move, name, call, isLost)
    noteEffect(move, asker![0]) // the next attempt does not fail alike
    return answer(
      move,
      pending,
      isLost ? refusal("Unreachable", "the owner of the actor is out of reach") : undefined
    )
  }
  if (call.parts !== undefined) return transact(move, name, pending)
  const stall = stallOf(move, call.to)
  const first = key === undefined || isBehind(move, name) ? undefined : move.get("key", key)
  // a stored answer waits for a commit too, and a key stays locked until its own
  if (stall !== undefined && (first !== undefined || stall.handled.includes(key ?? name))) return move.end("impossible")
  if (first !== undefined) return decline(repeated(move, pending, first))
  if (asker !== undefined && waitsFor(move, keyOf(call.to), asker[0])) {
    const detail = `${keyOf(call.to)} waits for the step that calls it with ${call.message[0]}; use self.send instead`
    move.note("call", from, `sends ${textOfCall(move, call)}, and is refused with Deadlock`)
    move.report("deadlocks", detail)
    return decline(refusal("Deadlock", detail), true)
  }
  if (isBehind(move, name)) return move.end("impossible")
  requireIdle(move, call.to)
  move.set("call", name, undefined)
  beginStep(move, call.to, { _tag: "Call", name, pending }, key === undefined ? identity : key + call.message.join())
}
