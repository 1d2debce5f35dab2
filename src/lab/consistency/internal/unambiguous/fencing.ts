/**
 * Decides a history of a fenced lock without a search, because the tokens give the order of the grants. Takes linear
 * time, except for sorting the tokens, which are nearly sorted.
 *
 * If no holder has two operations at once, a release can always take effect at its call, because its holder held the
 * lock before. So a history is explained if:
 * - each holder's own operations are,
 * - all tokens differ, and
 * - for two successive tokens, the last release of the first grant was called before the second grant returned.
 *
 * A refused acquire needs a moment at which another holder has the lock. The lock is certainly free only between the
 * return of a release and the call of the next grant. After the last release, it is certainly free only until the first
 * call of an acquire with an unknown result, which may have been granted.
 *
 * An acquire with an unknown outcome that is the last operation of its holder need not have happened. Histories in
 * which a holder continues after an unknown outcome, or has two operations at once, are not decided here.
 */
import type { Operation } from "../../History.js"
import type { Access } from "../../Specification.js"
import type { Problem } from "./problem.js"

const OPEN = Number.POSITIVE_INFINITY

/** The time from the grant of a token to the call of its last release. `grant` is the index of an operation. */
interface Section {
  readonly token: number
  readonly grant: number
  /** The return of the grant. */
  readonly granted: number
  releaseCall: number
  releaseReturn: number
}

/** The time between two events. */
interface Span {
  readonly start: number
  readonly end: number
}

interface Holder {
  depth: number
  /** The current section, or the last one. */
  section: Section | undefined
  /** The return of the last operation. */
  returned: number
}

/**
 * Prepares the operations of a lock. Returns undefined if an operation does not belong to a lock, or if a holder is of
 * a kind that is not decided here.
 */
export const makeFencedProblem = <I, O>(
  operations: ReadonlyArray<Operation<I, O>>,
  access: (input: I) => Access | undefined
): Problem | undefined => {
  const scanned = scan(operations, access)
  if (scanned === undefined) return undefined
  const { isPlain, refused, sections, unknown, wrong } = scanned

  const isExplained = (cut: number): boolean => {
    if (wrong < cut) return false
    let before: Section | undefined
    for (const section of sections) {
      if (section.granted >= cut) continue
      if (before !== undefined && (before.token === section.token || before.releaseCall > section.granted)) return false
      before = section
    }
    return refused.every(({ end }) => end >= cut) || areRefusalsExplained(cut)
  }

  const areRefusalsExplained = (cut: number): boolean => {
    const free: Array<Span> = []
    let start = -1
    let last = 0
    for (const { grant, granted, releaseReturn, token } of sections) {
      if (granted >= cut) continue
      const end = operations[grant]!.call
      if (start < end) free.push({ start, end })
      start = releaseReturn
      last = token
    }
    let end = unknown
    for (const { grant, granted, token } of sections) {
      if (granted >= cut && token > last) end = Math.min(end, operations[grant]!.call)
    }
    if (start < end) free.push({ start, end })
    return refused.every((span) => span.end >= cut || !isInside(span, free))
  }

  /**
   * Operations take effect at their call. A grant that was called before the release that it waited for takes effect
   * after that release.
   */
  const order = (cut: number): ReadonlyArray<number> => {
    const positions = (operations.at(-1)?.call ?? -1) + 1
    const called = new Int32Array(positions).fill(-1)
    const waited = new Int32Array(positions).fill(-1)
    for (const [i, operation] of operations.entries()) {
      // what has not returned before `cut` need not have happened, except a release that another grant waited for
      const isRelease = access(operation.input)?._tag === "Release"
      if (isPlain[i] === 1 && operation.call < cut && (isRelease || returnOf(operation) < cut)) {
        called[operation.call] = i
      }
    }
    let release = -1
    for (const { grant, granted, releaseCall } of sections) {
      if (granted >= cut) continue
      const { call } = operations[grant]!
      if (call > release) called[call] = grant
      else waited[release] = grant
      release = releaseCall
    }
    const found: Array<number> = []
    for (let position = 0; position < positions; position++) {
      if (called[position]! >= 0) found.push(called[position]!)
      if (waited[position]! >= 0) found.push(waited[position]!)
    }
    return found
  }
  return { isExplained, ...(refused.length === 0 && { order }) }
}

/** What the search must know about the operations of a history. */
interface Scanned {
  /** The sections by token. */
  readonly sections: ReadonlyArray<Section>
  /** The acquires that were refused. */
  readonly refused: ReadonlyArray<Span>
  /**
   * The operations that take effect at their call, whatever the others do: all except grants and operations that need
   * not have happened.
   */
  readonly isPlain: Uint8Array
  /** The first return of an operation that its holder's own operations do not explain. */
  readonly wrong: number
  /** The first call of an acquire with an unknown result. */
  readonly unknown: number
}

/**
 * Reads the operations once. Returns `undefined` if one is neither an acquire nor a release, or if operations of one
 * holder overlap.
 */
const scan = <I, O>(
  operations: ReadonlyArray<Operation<I, O>>,
  access: (input: I) => Access | undefined
): Scanned | undefined => {
  const holders = new Map<string, Holder>()
  const sections: Array<Section> = []
  const isPlain = new Uint8Array(operations.length)
  const refused: Array<Span> = []
  let wrong = OPEN
  let unknown = OPEN
  for (const [i, operation] of operations.entries()) {
    const meaning = access(operation.input)
    if (meaning?._tag !== "Acquire" && meaning?._tag !== "Release") return undefined
    const { call } = operation
    const isOk = operation.outcome === "ok"
    const end = isOk ? operation.return : OPEN
    const output: unknown = isOk ? operation.output : undefined
    let holder = holders.get(meaning.holder)
    if (holder === undefined) {
      holder = { depth: 0, section: undefined, returned: -1 }
      holders.set(meaning.holder, holder)
    }
    if (holder.returned > call) return undefined
    holder.returned = end
    const { depth, section } = holder
    if (meaning._tag === "Acquire") {
      if (!isOk) {
        unknown = Math.min(unknown, call)
        continue
      }
      if (output === false) {
        if (depth > 0) wrong = Math.min(wrong, end)
        else refused.push({ start: call, end })
        continue
      }
      holder.depth++
      if (depth > 0) {
        isPlain[i] = 1
        if (output !== section?.token) wrong = Math.min(wrong, end)
      } else if (isToken(output)) {
        holder.section = { token: output, grant: i, granted: end, releaseCall: OPEN, releaseReturn: OPEN }
        sections.push(holder.section)
      } else wrong = Math.min(wrong, end)
      continue
    }
    const isRefused = output === false
    const isLegal = output === undefined ||
      (isRefused ? depth === 0 : depth > 0 && (output === true || output === null))
    if (!isLegal) wrong = Math.min(wrong, end)
    else if (isOk || depth > 0) isPlain[i] = 1
    if (depth === 0 || isRefused) continue
    holder.depth--
    if (depth === 1 && section !== undefined) {
      section.releaseCall = call
      section.releaseReturn = end
    }
  }
  sections.sort((a, b) => a.token - b.token)
  return { sections, refused, isPlain, wrong, unknown }
}

/** Whether one of `spans` contains the whole span. `spans` are sorted and do not overlap. */
const isInside = ({ end, start }: Span, spans: ReadonlyArray<Span>): boolean => {
  let low = 0
  let high = spans.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (spans[middle]!.start < start) low = middle + 1
    else high = middle
  }
  return low > 0 && end < spans[low - 1]!.end
}

// a safe integer is a number
const isToken = (output: unknown): output is number => Number.isSafeInteger(output) && (output as number) > 0

const returnOf = (operation: Operation<unknown, unknown>): number =>
  operation.outcome === "ok" ? operation.return : OPEN
