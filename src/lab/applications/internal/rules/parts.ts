/**
 * What follows the parts of a transaction: locks, the verdict and the answer. The protocol has a model of its own, so these rules
 * have its guarantees and not its messages. The verdict reaches the locked actors and the record in the move that decides, unless
 * somebody could tell the difference.
 */
import { digestOf, isSameMessage } from "../../../../durable/actors/internal/keys/digest.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { actorKey } from "../../../../durable/actors/internal/rows/rowKeys.js"
import type { Result } from "../../../../durable/actors/internal/rows/transactions.js"
import { reusedKey } from "../../../../durable/actors/internal/transactions/parts.js"
import { inOrder } from "../../../../protocols/transactions/Transactions.js"
import { placeOf } from "../tasks/perform.js"
import { type Address, bytesOf, type Call, type StepEnd, textOfBytes, type Vote } from "../tasks/Task.js"
import { keyOf, type Pending, type Step, type Transaction } from "./cells.js"
import type { Move } from "./Move.js"
import { endOf, messageOf, noteEffect, putBehindSends, queueOf, setQueue, stallOf, textOfCall } from "./tasks.js"

/** The rules of steps use these rules, so they pass in what these need of them. */
export interface Effects {
  readonly takeEffect: (move: Move, step: Step, end: StepEnd) => void
  readonly answer: (move: Move, pending: Pending, value: string) => void
}

/** Returns the parts in the order in which they run. */
export const orderOf = ({ parts = [] }: Call) =>
  inOrder(parts.map((part, position) => ({ ...part, position, actor: actorKey(part.to.type, part.to.id) })))

/** Lets a transaction arrive that a step has started, or that is to be tried again. */
const start = (move: Move, from: Address, { call, outcomes }: Pick<Pending, "call" | "outcomes">): void =>
  putBehindSends(move, move.add("call", `transaction of ${keyOf(from)}`, { call, from, outcomes }), from, call)

export const startTransactions = (move: Move, actor: Address, { transactions }: StepEnd): void =>
  transactions.forEach((one) => start(move, actor, one))

const resultOf = ({ outcome }: Transaction): Result =>
  (records.outcome.decode(bytesOf(outcome!)) as Extract<records.Outcome, { _tag: "Transacted" }>).result // `decide` wrote it

/** True for a refusal or a crash, which say nothing about the parts. */
const isAccident = (result: Result): boolean =>
  result._tag === "Aborted" && records.outcome.decode(result.reason.outcome)._tag !== "Failure"

/** A key of the application keeps an answer or a declared failure. An automatic one only has to prevent a second effect. */
const needsKey = ({ key }: Call, result: Result): boolean =>
  key !== undefined && (key.isDerived ? result._tag === "Committed" && result.hasWrites : !isAccident(result))

const areSame = (move: Move, parts: Call["parts"] = [], first: Call["parts"] = []): boolean =>
  parts.length === first.length && parts.every(({ message, to }, at) => {
    if (keyOf(to) !== keyOf(first[at]!.to)) return false
    const { type } = move.application.types.get(to.type)!
    const digest = digestOf(type, messageOf(move, to, first[at]!.message))
    return isSameMessage(type, messageOf(move, to, message), { digest, format: undefined })
  })

/** Returns the outcome of a call whose key belongs to a transaction with other parts. */
export const refusalOf = (move: Move, { key, parts }: Call, first: Call["parts"]): string | undefined => {
  if (key?.isDerived === true || areSame(move, parts, first)) return undefined
  const detail = reusedKey(key!)
  return textOfBytes(records.outcome.encode({ _tag: "Refused", reason: "KeyReused", detail }))
}

/** Whether anybody could see that a locked actor learns of a commit later than the last actor. Calls cannot: they wait. */
const showsDelay = ({ application }: Move, actor: Address, { cancelledJobs, events, isDeleted, sends }: StepEnd) => {
  const { jobs = [] } = application.types.get(actor.type)!.type.declared
  return application.queriedTypes.includes(actor.type) ||
    (application.keptEvents.includes(actor.type) && (events.length > 0 || isDeleted)) ||
    // its jobs go on meanwhile, and their calls and results can pass its sends
    cancelledJobs.length > 0 || sends.some(({ to }) => jobs.length > 0 || keyOf(to) === keyOf(actor))
}

/** Applies or drops the prepared step of an actor. */
export const unlock = (move: Move, actor: Address, isCommitted: boolean, { takeEffect }: Effects): void => {
  const { step, transaction } = move.get("lock", keyOf(actor))!
  const tag = placeOf(step.input).slice(actor.type.length + 1)
  move.set("lock", keyOf(actor), undefined)
  move.set("decided", keyOf(actor), undefined)
  move.events.push({ _tag: "Settle", transaction, actor })
  move.records.push({
    _tag: "Note",
    time: move.now,
    kind: "call",
    who: actor,
    text: `${isCommitted ? "applies" : "drops"} its step of ${tag}`,
    verdict: { attempt: "", isCommitted }
  })
  if (isCommitted) takeEffect(move, step, endOf(move, step) as StepEnd) // it is the end of a step
}

const withResult = (transaction: Transaction, vote: Vote): Transaction => {
  const { answers: earlier, call } = transaction
  const positions = orderOf(call).map(({ position }) => position)
  const all = [...earlier, vote.outcome].map(bytesOf)
  const result: Result = vote.isYes
    ? {
      _tag: "Committed",
      answers: all.map((_, position) => all[positions.indexOf(position)]!),
      hasWrites: transaction.hasWrites || vote.hasWrites === true
    }
    : { _tag: "Aborted", position: positions[earlier.length]!, reason: { outcome: all.at(-1)!, tag: vote.tag } }
  const isKeyUnused = call.key?.isDerived === true && !needsKey(call, result)
  const outcome = records.outcome.encode({ _tag: "Transacted", fingerprints: [], result, isKeyUnused })
  return { ...transaction, answers: [], hasWrites: false, outcome: textOfBytes(outcome) }
}

/** The model lets one attempt stand for several, which is only right if they leave no trace. */
const requireNoTrace = (move: Move, { answers, call }: Transaction, hasRun: boolean): void => {
  const outward = orderOf(call).slice(0, answers.length + Number(hasRun))
    .find(({ to }) => move.application.outwardTypes.includes(to.type))
  if (outward === undefined) return
  move.runner.findings.unexplored.add(
    `${outward.to.type}.${outward.message[0]} runs again in each attempt of a self.transaction, and handlers of its ` +
      "type change an outside system. Let jobs make those changes"
  )
  move.end("cut")
}

/** Ends a transaction with the vote of its next part. One of an actor that `isRetried` begins again. */
export const decide = (move: Move, name: string, vote: Vote, effects: Effects, isRetried = false): void => {
  const before = move.get("transaction", name)!
  const transaction = withResult(before, vote)
  if (before.outcomes !== undefined && !isRetried && isAccident(resultOf(transaction))) {
    requireNoTrace(move, before, records.outcome.decode(bytesOf(vote.outcome))._tag === "Crashed")
  }
  move.set("transaction", name, transaction)
  for (const { to: actor } of orderOf(before.call).slice(0, before.answers.length)) {
    const end = endOf(move, move.get("lock", keyOf(actor))!.step) as StepEnd // it is the end of a step
    const events = move.application.keptEvents.includes(actor.type) ? end.events : []
    if (!vote.isYes || !showsDelay(move, actor, end)) unlock(move, actor, vote.isYes, effects)
    else move.set("decided", keyOf(actor), { actor, stored: end.stored, events })
  }
  if (!isRetried) return finishEarly(move, name, effects)
  move.events.push({ _tag: "Finish", transaction: name, isGivenUp: false })
  move.set("transaction", name, undefined)
  start(move, before.from as Address, before) // an actor has started it
}

/**
 * With one commit, a crash makes all parts run again. The model repeats only the part that the crash has met. That shows if a part
 * changes an outside system after an earlier one has used one.
 */
const requireNoRepetition = (move: Move, name: string, step: Step): void => {
  if (move.get("count", "faults") === undefined || !changesOutside(move, step)) return
  const { answers, call } = move.get("transaction", name)!
  const earlier = orderOf(call).slice(0, answers.length).map(({ to }) => move.get("lock", keyOf(to))!.step)
    .find((one) => move.runner.hasOutputs(one.input, one.tape!) || one.tape!.some((entry) => typeof entry === "object"))
  if (earlier === undefined) return
  move.runner.findings.unexplored.add(
    `${placeOf(earlier.input)} and ${placeOf(step.input)} use outside systems in one transaction, and a crash makes ` +
      "both run again. Let jobs make those changes"
  )
}

const changesOutside = ({ runner }: Move, { input, tape = [] }: Step): boolean =>
  Array.from({ length: tape.length + 1 }, (_, length) => runner.run(input, tape.slice(0, length)).outputs).flat()
    .some(({ _tag }) => _tag === "Write" || _tag === "Notice")

export const endPart = (move: Move, step: Step, end: StepEnd, effects: Effects): void => {
  const [{ input: { actor }, source }, vote] = [step, end.vote!]
  if (source._tag !== "Part") throw new Error("only a part votes")
  const { isLast, transaction: name } = source
  requireNoRepetition(move, name, step)
  const at = move.records.findLastIndex(({ _tag }) => _tag === "Step")
  const record = move.records[at]
  if (record?._tag === "Step") move.records[at] = { ...record, part: { attempt: "", isLast } }
  move.set("task", keyOf(actor), undefined)
  if (isLast || !vote.isYes) {
    effects.takeEffect(move, step, end)
    return decide(move, name, vote, effects)
  }
  const { answers, hasWrites, ...rest } = move.get("transaction", name)!
  move.set("lock", keyOf(actor), { transaction: name, step })
  move.set("transaction", name, {
    ...rest,
    answers: [...answers, vote.outcome],
    hasWrites: hasWrites || vote.hasWrites === true
  })
}

/** The record hears the verdict when no actor is locked any longer, and needs a commit for that. */
export const canFinish = (move: Move, name: string): boolean => {
  const { call, from, outcomes } = move.get("transaction", name)!
  return orderOf(call).every(({ to }) => move.get("lock", keyOf(to))?.transaction !== name) &&
    (outcomes === undefined || stallOf(move, from as Address) === undefined) // an actor has started it
}

/** A call that repeats a key shares the result until the record ends. That shows only if the key does not keep the result. */
export const finishEarly = (move: Move, name: string, effects: Effects): void => {
  const transaction = move.get("transaction", name)!
  const isKept = transaction.call.key === undefined || needsKey(transaction.call, resultOf(transaction))
  if (isKept && canFinish(move, name)) finish(move, name, effects)
}

export const finish = (move: Move, name: string, { answer }: Effects): void => {
  const transaction = move.get("transaction", name)!
  const { call, callers, from, outcome, outcomes } = transaction
  const result = resultOf(transaction)
  const isGivenUp = outcomes !== undefined && isAccident(result)
  move.events.push({ _tag: "Finish", transaction: name, isGivenUp })
  move.set("transaction", name, undefined)
  if (outcomes !== undefined && typeof from !== "string") {
    const message = result._tag === "Committed"
      ? outcomes.onCommit
      : outcomes.onFailure.find(([tag]) => tag === result.reason.tag)?.[1] ?? outcomes.onAbort
    if (isGivenUp) move.note("time", from, `gives up ${textOfCall(move, call)}, after further attempts that fail alike`)
    return setQueue(move, from, from, [...queueOf(move, from, from), { message, isResult: true }])
  }
  const isStored = needsKey(call, result)
  if (isStored) move.set("key", name, { message: call.message, parts: call.parts, outcome })
  const isRefused = result._tag === "Aborted" && records.outcome.decode(result.reason.outcome)._tag === "Refused"
  const isOutward = orderOf(call).some(({ to }) => move.application.outwardTypes.includes(to.type))
  for (const caller of Object.keys(callers).sort()) {
    const pending = move.get("call", caller)
    if (pending === undefined) continue // the answer to an earlier call has ended its wait
    move.set("call", caller, undefined)
    // the next attempt of a job does not fail alike
    if (isStored || isRefused || isOutward) noteEffect(move, pending.asker![0])
    answer(move, pending, refusalOf(move, pending.call, call.parts) ?? outcome!)
  }
}
