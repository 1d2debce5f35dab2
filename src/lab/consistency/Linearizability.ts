/**
 * Checks linearizability: each operation must take effect at one instant between its call and its return, so that a
 * sequential object would have returned the recorded results.
 *
 * Guarantee: `consistent` and `inconsistent` are exact and come with evidence. A check that exceeds a budget ends as
 * `unknown`.
 *
 * Model: an operation with an unknown outcome may take effect at any time after its call, or never.
 *
 * Flow: the history is partitioned by key. A register, stack or queue in which each value is written once is decided
 * without a search, and so is a fenced lock. The other partitions are searched in turn, for a few steps each, so that a
 * hard partition does not hide an easy refutation. The first refuted partition ends the check.
 *
 * Non-goals: transactions over several keys; nondeterministic objects.
 *
 * Source: Herlihy and Wing 1990 (locality); Wing and Gong 1993; Lowe 2017; Gibbons and Korach 1997.
 *
 * @since 0.1.0
 */
import type { History, Operation } from "./History.js"
import { type Core, coreOf } from "./internal/core.js"
import { Exhausted } from "./internal/dataflow.js"
import { meterOf, spendingOf } from "./internal/judge.js"
import { decide } from "./internal/unambiguous/check.js"
import { type CommitRule, type Progress, Search } from "./internal/wgl.js"
import type { Specification } from "./Specification.js"
import type { Budget } from "./Verdict.js"

/**
 * Limits of a check, shared by all partitions. `isInterrupted` is called between turns.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options extends Budget {
  /** Number of steps that a partition is searched before the next one has its turn. Defaults to 4,096. */
  readonly slice?: number
  /** Number of additional steps to spend on the core of a refutation. Defaults to 0, which gives no core. */
  readonly core?: number
}

/** @since 0.1.0 */
export type { Core } from "./internal/core.js"

/**
 * The verdict with its evidence. Operations are named by `Operation.id`.
 *
 * @since 0.1.0
 * @category models
 */
export type Result =
  | {
    readonly verdict: "consistent"
    /** Number of operations in the history, including failed ones. */
    readonly operations: number
    readonly steps: number
    /**
     * One order that explains the history. It contains those operations with an unknown outcome that had to take
     * effect. Missing if a queue or stack was decided without a search, and a short search did not find an order.
     */
    readonly linearization?: ReadonlyArray<number>
  }
  | {
    readonly verdict: "inconsistent"
    readonly operations: number
    readonly steps: number
    /** The key that cannot be explained. Missing if the specification has no partitions. */
    readonly partition?: string
    /**
     * The number of events, from the start of the history, that can be explained for this key. The next event, the
     * return of `blocked`, cannot.
     */
    readonly longestPrefix: number
    /**
     * An order of operations on this key that explains these events. Missing for the same reason as in a consistent
     * result.
     */
    readonly linearization?: ReadonlyArray<number>
    readonly blocked: number
    readonly core?: Core
  }
  | {
    readonly verdict: "unknown"
    readonly operations: number
    readonly steps: number
    readonly reason: "steps" | "memory" | "interrupted"
    /** Number of partitions that were not decided. */
    readonly undecided: number
  }

/**
 * Checks whether a history is linearizable with respect to a sequential specification.
 *
 * @example
 * ```ts
 * import { History, Linearizability, Specification } from "synod/lab"
 *
 * const recorder = History.makeRecorder<Specification.RegisterInput, Specification.Value>()
 * recorder.invoke("writer", { _tag: "Write", value: 1 })
 * recorder.ok("writer", null)
 * recorder.invoke("reader", { _tag: "Read" })
 * recorder.ok("reader", null) // a stale read: the write had returned
 * Linearizability.check(Specification.casRegister(), recorder.history()).verdict // "inconsistent"
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const check = <S, I, O>(
  specification: Specification<S, I, O>,
  history: History<I, O>,
  options: Options = {}
): Result => checkWith("unambiguous-first", specification, history, options)

/**
 * `check` with a choice of its rules, for their tests. "unambiguous-first" uses all rules, and the other values only
 * search.
 *
 * @internal
 */
export const checkWith = <S, I, O>(
  rules: CommitRule | "unambiguous-first",
  specification: Specification<S, I, O>,
  history: History<I, O>,
  options: Options
): Result => {
  const spent: Spent = { steps: 0, undecided: 0 }
  try {
    return checkParts(rules, specification, history, options, spent)
  } catch (error) {
    if (!(error instanceof Exhausted)) throw error
    return { verdict: "unknown", operations: history.operations.length, ...spent, reason: error.reason }
  }
}

/** Progress of a check. */
interface Spent {
  steps: number
  undecided: number
}

type Poll = (work: number) => void

const checkParts = <S, I, O>(
  rules: CommitRule | "unambiguous-first",
  specification: Specification<S, I, O>,
  history: History<I, O>,
  options: Options,
  spent: Spent
): Result => {
  const isShort = rules === "unambiguous-first"
  const rule = isShort ? "pure-in-every-state" : rules
  const budget = options.steps ?? 50_000_000
  const slice = Math.max(1, options.slice ?? 4096)
  const spending = spendingOf(options)
  const meter = meterOf(options, spending)
  const poll = (work: number) => spending.poll(work)
  const operations = history.operations.length
  const orders: Array<ReadonlyArray<Operation<I, O>> | undefined> = []
  const refuted = (
    key: string | undefined,
    members: ReadonlyArray<Operation<I, O>>,
    furthest: number,
    blocked: Operation<I, O>,
    order: ReadonlyArray<Operation<I, O>> | undefined
  ): Result => {
    const core = (options.core ?? 0) > 0 ? coreOf(specification, members, furthest, options.core ?? 0, poll) : undefined
    return {
      verdict: "inconsistent",
      operations,
      steps: spent.steps,
      ...(key === undefined ? {} : { partition: key }),
      longestPrefix: furthest,
      ...(order === undefined ? {} : { linearization: order.map(({ id }) => id) }),
      blocked: blocked.id,
      ...(core === undefined ? {} : { core })
    }
  }
  let active: Array<{
    readonly key: string | undefined
    readonly members: ReadonlyArray<Operation<I, O>>
    readonly search: Search<S, I, O>
  }> = []
  const parts = partition(specification, history, poll)
  spent.undecided = parts.size
  for (const [key, members] of parts) {
    const decision = isShort ? decide(specification, members, poll) : undefined
    if (decision === undefined) {
      const search = new Search(specification, members, meter, rule)
      active.push({ key, members, search })
      continue
    }
    spent.steps += members.length
    const order = decision.order ?? shortSearch(specification, members, poll)
    if (decision.verdict === "inconsistent") return refuted(key, members, decision.furthest, decision.blocked, order)
    orders.push(order)
    spent.undecided--
  }
  const unknown = (reason: "steps" | "memory" | "interrupted"): Result => ({
    verdict: "unknown",
    operations,
    ...spent,
    reason
  })
  while (active.length > 0) {
    const undecided: typeof active = []
    for (const candidate of active) {
      if (spent.steps >= budget) return unknown("steps")
      if (options.isInterrupted?.() === true) return unknown("interrupted")
      const { key, members, search } = candidate
      const progress = advance(search, Math.min(slice, budget - spent.steps), spent)
      if (progress === "out-of-memory") return unknown("memory")
      if (progress === "running") undecided.push(candidate)
      // a search is refuted only at a return, and it has recorded that return
      if (progress === "inconsistent") return refuted(key, members, search.furthest, search.blocked()!, search.order())
      if (progress !== "consistent") continue
      orders.push(search.order())
      spent.undecided--
    }
    active = undecided
  }
  const known = orders.filter((order) => order !== undefined)
  return {
    verdict: "consistent",
    operations,
    steps: spent.steps,
    ...(known.length === orders.length ? { linearization: merge(known) } : {})
  }
}

/** Runs a search. Its steps count even if it throws. */
const advance = <S, I, O>(search: Search<S, I, O>, steps: number, spent: Spent): Progress => {
  const already = search.steps
  try {
    return search.run(steps)
  } finally {
    spent.steps += search.steps - already
  }
}

/** Looks for an order with at most 20,000 steps, because the verdict is already known. */
const shortSearch = <S, I, O>(
  specification: Specification<S, I, O>,
  members: ReadonlyArray<Operation<I, O>>,
  poll: Poll
): ReadonlyArray<Operation<I, O>> | undefined => {
  const search = new Search(specification, members, { bytes: 0, limit: 64 * 1024 * 1024, poll })
  const progress = search.run(20_000)
  return progress === "consistent" || progress === "inconsistent" ? search.order() : undefined
}

const partition = <S, I, O>(
  specification: Specification<S, I, O>,
  history: History<I, O>,
  poll: Poll
): Map<string | undefined, Array<Operation<I, O>>> => {
  const parts = new Map<string | undefined, Array<Operation<I, O>>>()
  for (const operation of history.operations) {
    poll(4)
    if (operation.outcome === "fail") continue
    const key = specification.partition?.(operation.input)
    const part = parts.get(key)
    if (part === undefined) parts.set(key, [operation])
    else part.push(operation)
  }
  return parts
}

/**
 * Merges one order for each partition into one order of all. Each operation gets a point: the latest call among the
 * operations up to it in its own order. The point lies after its call and before its return, so sorting by points keeps
 * real time. Two partitions never share a point.
 */
const merge = <I, O>(orders: ReadonlyArray<ReadonlyArray<Operation<I, O>>>): ReadonlyArray<number> => {
  if (orders.length === 1) return orders[0]!.map(({ id }) => id)
  const points: Array<readonly [point: number, id: number]> = []
  for (const order of orders) {
    let point = -1
    for (const { call, id } of order) {
      point = Math.max(point, call)
      points.push([point, id])
    }
  }
  return points.sort((a, b) => a[0] - b[0]).map(([, id]) => id)
}
