/**
 * The laws of sends, jobs and events. Each committed step has its effects exactly once, and no other step has any. The
 * sends of one actor to another keep their order, and a later ask follows them. Events are numbered without a gap.
 */
import type { Execution } from "../History.js"
import { type Cell, describe, nameOf, type Operation } from "../Script.js"
import type { Chains, Finding } from "./Chains.js"

/** The messages that must follow from an execution. */
const messagesOf = ({ operation }: Execution): ReadonlyArray<Operation> =>
  operation.actions.flatMap((action) =>
    action._tag === "Send" || action._tag === "Job" || action._tag === "Delete" ? action.next : []
  )

/** Yields each job of a chain that a later action has cancelled or replaced, its execution, and that of the action. */
function* cancellations(
  chain: ReadonlyArray<Execution>
): Iterable<readonly [next: Operation, start: Execution, end: Execution]> {
  const named = new Map<string, readonly [Operation, Execution]>()
  for (const execution of chain) {
    for (const action of execution.operation.actions) {
      if ((action._tag !== "Job" && action._tag !== "CancelJob") || action.name === undefined) continue
      const earlier = named.get(action.name)
      if (earlier !== undefined) yield [...earlier, execution]
      if (action._tag === "Job") named.set(action.name, [action.next, execution])
      else named.delete(action.name)
    }
  }
}

/** A cancelled job has a result only if it had ended before. */
function* judgeCancellations(chains: Chains, chain: ReadonlyArray<Execution>): Iterable<Finding> {
  const { dead, successes } = chains.history
  for (const [next, start, end] of cancellations(chain)) {
    if (arrivalsOf(chains, next, start).length === 0 || dead.has(next) || next.work?.isGuarded === true) continue
    if (start === end || (successes.get(next) ?? Infinity) > end.actedAt) {
      yield ["a cancelled job has no result", `execution ${end.id} has cancelled the job for ${describe(next)}`]
    }
  }
}

const arrivalsOf = (chains: Chains, next: Operation, { id }: Execution): ReadonlyArray<Execution> =>
  chains.of(next).filter(({ cause }) => cause === id)

export function* missingEffects(chains: Chains): Iterable<Finding> {
  const all = [...chains.byCell.values()]
  const cancelled = new Set(all.flatMap((chain) => Array.from(cancellations(chain), ([next]) => next)))
  for (const execution of all.flat()) {
    for (const next of messagesOf(execution)) {
      if (arrivalsOf(chains, next, execution).length > 0 || chains.history.discarded.has(next) || cancelled.has(next)) {
        continue
      }
      yield ["exactly once", `${describe(next)} from execution ${execution.id} has not arrived`]
    }
  }
  for (const { cell, last } of chains.history.subscribers) {
    const published = eventsOf(chains, cell).length
    if (last < published) yield ["events arrive", `a subscriber of ${nameOf(cell)} has ${last} of ${published} events`]
  }
}

export function* judgeEffects(chains: Chains): Iterable<Finding> {
  for (const [cell, chain] of chains.byCell) {
    for (const execution of chain) {
      const { cause, hasFailed, id, operation } = execution
      if (hasFailed) yield ["a failed step changes nothing", `execution ${id} is committed`]
      if (cause !== 0 && !chains.has(cause)) yield ["a step is atomic", `${id} follows from ${cause}, which is lost`]
      if (cause === 0 || operation.way === "repetition") continue
      const twin = chains.of(operation).find((other) => other.cause === cause && other.id < id)
      if (twin !== undefined) yield ["at most once", `${describe(operation)} has the executions ${twin.id} and ${id}`]
    }
    yield* judgeOrder(chains, chain)
    yield* judgeCancellations(chains, chain)
    yield* judgeEvents(chains, cell)
  }
}

function* judgeOrder(chains: Chains, chain: ReadonlyArray<Execution>): Iterable<Finding> {
  const { history } = chains
  const latest = new Map<Cell, number>()
  for (const execution of chain) {
    const { actions } = execution.operation
    for (const action of actions) {
      // an earlier execution may have made the call, before those sends
      if (action._tag !== "Ask" || history.executionsOf(execution.operation).length > 1) continue
      const asked = chains.of(action.next)[0]
      if (asked !== undefined && asked.id < (latest.get(action.next.cell) ?? 0)) {
        yield ["an ask follows earlier sends", `${asked.id} comes before ${latest.get(action.next.cell)}`]
      }
    }
    for (const action of actions) {
      if (action._tag !== "Send" || history.dead.has(action.next)) continue
      const [arrival] = arrivalsOf(chains, action.next, execution)
      if (arrival === undefined) continue
      const before = latest.get(action.next.cell) ?? 0
      if (arrival.id < before) yield ["sends keep their order", `execution ${arrival.id} has overtaken ${before}`]
      latest.set(action.next.cell, arrival.id)
    }
  }
}

/** Returns the events of an actor, each with the number that `publish` has returned. */
export const eventsOf = (chains: Chains, cell: Cell): ReadonlyArray<readonly [number: number, execution: number]> =>
  (chains.byCell.get(cell) ?? []).flatMap(({ events, id }) => events.map((number) => [number, id] as const))

function* judgeEvents(chains: Chains, cell: Cell): Iterable<Finding> {
  const events = eventsOf(chains, cell)
  const { executions, restoredAfter } = chains.history
  // the first event after a restore passes all numbers that a subscriber may have seen
  const first = events.findIndex(([, id]) => id > restoredAfter)
  const seen = executions.slice(0, restoredAfter).flatMap((one) => one.operation.cell === cell ? one.events : [])
  const wrong = events.findIndex(([number], i) =>
    i === first ? number <= Math.max(...seen) : number !== (events[i - 1]?.[0] ?? 0) + 1
  )
  if (wrong >= 0) {
    yield ["events have no gap", `event ${wrong + 1} of ${nameOf(cell)} has the number ${events[wrong]![0]}`]
  }
  for (const subscriber of chains.history.subscribers.filter((one) => one.cell === cell)) {
    const other = subscriber.events.find(([number, execution]) => events[number - 1]?.[1] !== execution)
    if (other !== undefined) {
      yield ["events are those of the steps", `event ${other[0]} of ${nameOf(cell)} is ${other[1]}`]
    }
  }
}
