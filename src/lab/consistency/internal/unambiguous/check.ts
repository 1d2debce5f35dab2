/**
 * Decides linearizability without a search, if each value is written at most once. Takes O(n log n), where a search may
 * take exponential time.
 *
 * - Register (Gibbons and Korach, SIAM J. Comput. 1997): each write and its reads form a zone between their earliest
 *   return and their latest call. The zone is forward if the return comes first, and backward otherwise. The history is
 *   linearizable if and only if no read returns before its write is called, no two forward zones overlap, and no
 *   forward zone covers a backward one.
 * - Queue (Henzinger, Sezgin and Vafeiadis, CONCUR 2013): every dequeued value was enqueued, none is dequeued twice or
 *   before it is enqueued, none is overtaken, and no result is "empty" while the queue certainly held a value.
 * - Stack: the same, but values must be nested (`unambiguousStack.ts`).
 * - Priority queue: no value is taken while the queue certainly holds a smaller one.
 * - Fenced lock: see `fenced.ts`.
 *
 * A prefix of the history can be checked too. It consists of the operations that were called before the event `cut`.
 * Those that had not returned by then are open, but keep their later result. So bisection finds the longest prefix that
 * can be explained.
 */
import type { Operation } from "../../History.js"
import type { Specification } from "../../Specification.js"
import { isValue } from "../values.js"
import { makeFencedProblem } from "./fencing.js"
import type { Accessed, Problem } from "./problem.js"
import { isByPriority, isInOrder, makeItemsProblem } from "./queue.js"
import { makeRegisterProblem } from "./register.js"
import { isNested } from "./stack.js"

export type Decision<I, O> =
  | { readonly verdict: "consistent"; readonly order?: ReadonlyArray<Operation<I, O>> }
  | {
    readonly verdict: "inconsistent"
    readonly furthest: number
    readonly blocked: Operation<I, O>
    readonly order?: ReadonlyArray<Operation<I, O>>
  }

/** Decides one partition. Returns undefined if an operation is of another kind, or if a value is ambiguous. */
export const decide = <S, I, O>(
  specification: Specification<S, I, O>,
  operations: ReadonlyArray<Operation<I, O>>,
  poll: (work: number) => void
): Decision<I, O> | undefined => {
  const problem = problemOf(specification, operations)
  if (problem === undefined) return undefined
  poll(4 * operations.length)
  const orderOf = (cut: number) =>
    problem.order === undefined ? {} : { order: problem.order(cut).map((i) => operations[i]!) }
  if (problem.isExplained(Number.POSITIVE_INFINITY)) {
    return { verdict: "consistent", ...orderOf(Number.POSITIVE_INFINITY) }
  }
  const returned = operations.flatMap((each) => each.outcome === "ok" ? [each] : []).sort((a, b) => a.return - b.return)
  // Finds the first return that cannot be explained. All returns before `low` can.
  let low = 0
  let high = returned.length - 1
  while (low < high) {
    const middle = (low + high) >>> 1
    poll(operations.length)
    if (problem.isExplained(returned[middle]!.return + 1)) low = middle + 1
    else high = middle
  }
  const blocked = returned[low]!
  return { verdict: "inconsistent", furthest: blocked.return, blocked, ...orderOf(blocked.return) }
}

const problemOf = <S, I, O>(
  { access, initial }: Specification<S, I, O>,
  operations: ReadonlyArray<Operation<I, O>>
): Problem | undefined => {
  const [one] = operations
  const meaning = one && access?.(one.input)
  if (access === undefined || meaning === undefined) return undefined
  if (meaning._tag === "Acquire" || meaning._tag === "Release") return makeFencedProblem(operations, access)
  const accessed: Array<Accessed> = []
  for (const operation of operations) {
    const each = accessedBy(access(operation.input), operation)
    if (each === undefined) return undefined
    accessed.push(each)
  }
  const first = accessed[0]?.kind
  return first === "read" || first === "write"
    ? makeRegisterProblem(accessed, initial)
    : makeItemsProblem(accessed, orderOfKind(first))
}

const accessedBy = <I, O>(
  meaning: ReturnType<NonNullable<Specification<never, I, O>["access"]>>,
  operation: Operation<I, O>
): Accessed | undefined => {
  const { call } = operation
  const isOk = operation.outcome === "ok"
  const end = isOk ? operation.return : Number.POSITIVE_INFINITY
  const output = isOk ? operation.output : undefined
  switch (meaning?._tag) {
    case "Read":
    case "Dequeue":
    case "Pop":
    case "Take": {
      const kind = kinds[meaning._tag]
      if (output === undefined) return { kind, value: undefined, call, return: end }
      return isValue(output) ? { kind, value: output, call, return: end } : undefined
    }
    case "Write":
    case "Enqueue":
    case "Push":
    case "Insert": {
      if (output !== undefined && output !== null) return undefined
      return { kind: kinds[meaning._tag], value: meaning.value, call, return: end }
    }
    default:
      return undefined
  }
}

const kinds = {
  Read: "read",
  Write: "write",
  Enqueue: "enqueue",
  Dequeue: "dequeue",
  Push: "push",
  Pop: "pop",
  Insert: "insert",
  Take: "take"
} as const

/** The rule for the order in which values leave the object. */
const orderOfKind = (kind: Accessed["kind"] | undefined) =>
  kind === "push" || kind === "pop" ? isNested : kind === "insert" || kind === "take" ? isByPriority : isInOrder
