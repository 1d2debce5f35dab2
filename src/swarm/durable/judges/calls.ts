/**
 * The laws of calls. A call takes effect at most once, and not at all if it was declined. The calls with one key have
 * one outcome within `keyLifetime`. No read is stale.
 */
import { append, type Call, type Execution } from "../History.js"
import { describe, isAskOfJob, isDeletion, nameOf, type Operation } from "../Script.js"
import { day } from "../Setting.js"
import type { Chains, Finding } from "./Chains.js"

export function* judgeCalls(chains: Chains, keyLifetime: number): Iterable<Finding> {
  const byOperation = new Map<Operation, Array<Call>>()
  const byKey = new Map<string, Array<Call>>()
  for (const call of chains.history.calls) {
    append(byOperation, call.operation, call)
    if (call.key !== undefined) append(byKey, call.key, call)
  }
  for (const [operation, calls] of byOperation) {
    const committed = chains.of(operation)
    const most = calls.filter(({ outcome }) => outcome === "taken" || outcome === "unknown").length
    if (committed.length > most) {
      const law = most === 0 ? "a declined call has no effect" : "at most once"
      yield [law, `${describe(operation)} has the executions ${idsOf(committed)}`]
    }
  }
  for (const [key, calls] of byKey) yield* judgeKey(chains, key, calls, keyLifetime)
  yield* judgeReadings(chains)
}

/** Yields the calls that have succeeded, and whose messages have not been executed. */
export function* missingCalls(chains: Chains): Iterable<Finding> {
  for (const { operation, outcome } of chains.history.calls) {
    if (outcome !== "taken" || chains.of(operation).length > 0) continue
    // a `tell` also succeeds if its key has the failure of an earlier `ask`
    const hasFailed = operation.mishap?.kind === "failure" && !chains.history.dead.has(operation)
    if (!hasFailed) yield ["exactly once", `${describe(operation)} was accepted, and has no execution`]
  }
}

const idsOf = (executions: ReadonlyArray<Execution>): string => executions.map(({ id }) => id).join(", ")

function* judgeKey(chains: Chains, key: string, calls: ReadonlyArray<Call>, keyLifetime: number): Iterable<Finding> {
  const operations = [...new Set(calls.map(({ operation }) => operation))]
  if (hasRepeatedAncestor(chains, operations[0]!)) return
  const lifetime = Math.max(keyLifetime, isAskOfJob(operations[0]!) ? day : 0)
  // an automatic key keeps no call that has changed nothing
  const failures = calls.flatMap(({ answer, operation, outcome }) =>
    outcome === "failure" && operation.way !== "ask" && answer ? answer : []
  )
  const outcomes = [...new Set([...operations.flatMap((operation) => chains.of(operation)), ...failures])]
    .sort((a, b) => a.id - b.id)
  // a dead letter has used its key before it is executed
  const isResent = operations.some((operation) => chains.history.dead.has(operation))
  for (const [i, { startedAt }] of outcomes.entries()) {
    if (i === 0 || startedAt - (isResent ? calls[0]! : outcomes[i - 1]!).startedAt >= lifetime) continue
    yield ["a key has one outcome", `"${key}" of ${describe(operations[0]!)} has the executions ${idsOf(outcomes)}`]
  }
}

/** An operation whose key has expired may run twice, and then makes each of its calls twice. */
const hasRepeatedAncestor = (chains: Chains, { parent }: Operation): boolean =>
  parent !== undefined && (chains.of(parent).length > 1 || hasRepeatedAncestor(chains, parent))

function* judgeReadings(chains: Chains): Iterable<Finding> {
  for (const { cell, floor, state } of chains.history.readings) {
    const isFresh = state >= floor ||
      (state === 0 &&
        chains.byCell.get(cell)?.some(({ id, operation }) => id >= floor && operation.actions.some(isDeletion)))
    if (!isFresh) yield ["no read is stale", `${nameOf(cell)} has shown ${state}, after ${floor} was committed`]
    if (state !== 0 && !chains.has(state)) yield ["what is seen is durable", `${nameOf(cell)} has shown ${state}`]
  }
}
