/**
 * Lets the checker of histories judge that transactions and ordinary steps are strictly serializable. The replay cannot see that,
 * because it looks at one actor at a time.
 *
 * Each step reports the stamp that it has found, and that stamp's step has reported the one before. So to the checker an actor is a
 * list of stamps, which each step reads whole, and to which most steps append.
 */
import * as ListAppend from "../../../../../src/lab/consistency/ListAppend.js"
import type { Finding } from "../../Finding.js"
import type { History } from "../History.js"
import type { Plan, Step } from "../Plan.js"
import type { Replay } from "../Replay.js"

/** A deletion removes the stamp. It counts as an append, which a later step has read if it finds no stamp. */
const operationsOf = (replay: Replay): ReadonlyMap<Step, ReadonlyArray<ListAppend.ListOperation>> => {
  const lists = new Map<number, ReadonlyArray<number>>()
  const deletions = new Map<string, number>()
  return new Map(replay.steps.map((step): [Step, ReadonlyArray<ListAppend.ListOperation>] => {
    const { found, id, outcome, plan: { actor: key, deletes, stamps } } = step
    const values = lists.get(found || (deletions.get(key) ?? 0)) ?? []
    if (outcome !== "success" || !(stamps || deletes)) return [step, [{ kind: "read", key, values }]]
    lists.set(id, [...values, id])
    if (deletes) deletions.set(key, id)
    return [step, [{ kind: "read", key, values }, { kind: "append", key, value: id }]]
  }))
}

/** `transactionOf` returns the same object for all parts of a transaction. A part that has failed is only a read of its actor. */
export const judgeSerializability = (
  history: History,
  replay: Replay,
  transactionOf: (plan: Plan) => object | undefined
): Iterable<Finding> => {
  const groups = new Map<object, Array<Step>>()
  for (const step of replay.steps) {
    const owner = (step.outcome === "success" ? transactionOf(step.plan) : undefined) ?? step
    groups.set(owner, [...groups.get(owner) ?? [], step])
  }
  const all = [...groups.values()]
  if (all.length === replay.steps.length) return []
  const operations = operationsOf(replay)
  // each lasts from its first call, or from the step that has stored its message, until something of it has left an actor
  const transactions = all.map((steps, process): ListAppend.ListTransaction => ({
    process,
    outcome: "committed",
    operations: steps.flatMap((step) => operations.get(step)!),
    call: history.calledAt.get(steps[0]!.plan) ?? history.steps[steps[0]!.cause - 1]?.beganAt ?? 0,
    return: Math.min(...steps.map((step) => replay.provenAt(step)))
  }))
  const law = "transactions and calls are strictly serializable"
  const result = ListAppend.check(transactions, { ordering: "realtime" })
  if (result instanceof ListAppend.AppendedTwice) return [[law, result.message]]
  if (result.verdict === "unknown") return [[law, `the checker has not decided: ${result.reason}`]]
  return (result.verdict === "consistent" ? [] : result.anomalies).map(({ name, transactions: involved }): Finding => {
    const steps = involved.map((i) => all[i]!.map(({ id, plan }) => `${id} at ${plan.actor}`).join(" and "))
    return [law, `${name} among the steps ${steps.join("; ")}`]
  })
}
