/**
 * Finds the smallest failing part of a refuted partition by delta debugging.
 *
 * Leaving out an update could make a good history fail, because a read of its value would have no source. So operations
 * are *weakened* instead. An operation that changes nothing is left out. An update gets an unknown outcome, and may
 * take effect at any time after its call, or never. If the weakened history cannot be explained, the original cannot
 * either.
 */
import type { Operation } from "../History.js"
import type { Specification } from "../Specification.js"
import { Exhausted } from "./dataflow.js"
import { decide } from "./unambiguous/check.js"
import { Search } from "./wgl.js"

/**
 * A small part of a history that cannot be linearized, and that therefore refutes the whole history.
 *
 * `operations` are required. `optional` are updates that may take effect at any time after their call, or never. No
 * choice of them explains `operations`. Operations that change nothing and are not in `operations` are left out.
 *
 * `isMinimal` means that every one of `operations` is needed: if it becomes optional too (or is left out, if it changes
 * nothing), the rest can be explained. For this, every one of `optional` is needed as well. It is false if the steps
 * ran out before the core was that small.
 *
 * @since 0.1.0
 * @category models
 */
export interface Core {
  readonly operations: ReadonlyArray<number>
  readonly optional: ReadonlyArray<number>
  readonly isMinimal: boolean
}

const MEMORY = 64 * 1024 * 1024
const SLICE = 16_384

export const coreOf = <S, I, O>(
  specification: Specification<S, I, O>,
  operations: ReadonlyArray<Operation<I, O>>,
  furthest: number,
  steps: number,
  poll: (work: number) => void
): Core | undefined => {
  type Op = Operation<I, O>
  const bill = { left: steps }
  const isPure = (operation: Op) =>
    operation.outcome === "ok" && specification.isPure(operation.input, operation.output)
  const weakened = ({ call, id, input, process }: Op): Op => ({ outcome: "unknown", id, process, input, call })
  let isExact = true
  /**
   * Can `required` be explained, together with any of `optional`? Undefined if the search took too long or was
   * interrupted.
   */
  const canExplain = (required: ReadonlyArray<Op>, optional: ReadonlyArray<Op>): boolean | undefined => {
    try {
      return ask(required, optional)
    } catch (error) {
      if (!(error instanceof Exhausted)) throw error
      bill.left = 0
      return undefined
    }
  }
  /** Asks one question, which may use at most an eighth of all steps. */
  const ask = (required: ReadonlyArray<Op>, optional: ReadonlyArray<Op>): boolean | undefined => {
    const members = [...required, ...optional].sort((a, b) => a.call - b.call)
    bill.left -= members.length
    const decision = decide(specification, members, poll)
    if (decision !== undefined) return decision.verdict === "consistent"
    const search = new Search(specification, members, { bytes: 0, limit: MEMORY, poll })
    const most = Math.min(bill.left, steps >>> 3)
    let progress = search.run(Math.min(SLICE, most))
    while (progress === "running" && search.steps < most) {
      poll(SLICE)
      progress = search.run(Math.min(SLICE, most - search.steps))
    }
    bill.left -= search.steps
    if (progress === "running" || progress === "out-of-memory") isExact = false
    return progress === "consistent" ? true : progress === "inconsistent" ? false : undefined
  }
  const optionsOf = (dropped: ReadonlyArray<Op>) => dropped.filter((each) => !isPure(each)).map(weakened)

  const completed = operations.filter(({ outcome }) => outcome === "ok")
  const open = operations.filter(({ outcome }) => outcome === "unknown")
  // If the prefix fails even without later results, it is the smaller start.
  const inPrefix = (operation: Op) => operation.outcome === "ok" && operation.return <= furthest
  const later = operations.filter((each) => !inPrefix(each) && each.call <= furthest)
  const prefix = completed.filter(inPrefix)
  const isPrefixEnough = canExplain(prefix, optionsOf(later)) === false
  let required = isPrefixEnough ? prefix : completed
  let optional = isPrefixEnough ? optionsOf(later) : open
  if (bill.left <= 0) return undefined

  // Larger blocks are tried first, and then single operations.
  let isMinimal = false
  for (let size = Math.max(1, required.length >>> 1); bill.left > 0;) {
    let isChanged = false
    isExact = true
    for (let at = 0; at < required.length && bill.left > 0;) {
      const kept = [...required.slice(0, at), ...required.slice(at + size)]
      const more = [...optional, ...optionsOf(required.slice(at, at + size))]
      if (canExplain(kept, more) !== false) at += size
      else {
        required = kept
        optional = more
        isChanged = true
      }
    }
    if (size === 1 && !isChanged) {
      isMinimal = bill.left > 0 && isExact
      break
    }
    size = Math.max(1, isChanged ? Math.min(size, required.length >>> 1) : size >>> 1)
  }
  const isStillMinimal = (without: ReadonlyArray<Op>): boolean =>
    required.every((each) =>
      canExplain(required.filter((other) => other !== each), [...without, ...optionsOf([each])]) === true
    )
  for (let size = Math.max(1, optional.length >>> 1); isMinimal && optional.length > 0; size = size >>> 1) {
    if (size === 0) break
    for (let at = 0; at < optional.length && bill.left > 0;) {
      const kept = [...optional.slice(0, at), ...optional.slice(at + size)]
      if (isStillMinimal(kept)) optional = kept
      else at += size
    }
    isMinimal = bill.left > 0
  }
  const ids = (some: ReadonlyArray<Op>) => some.map(({ id }) => id).sort((a, b) => a - b)
  return { operations: ids(required), optional: ids(optional), isMinimal }
}
