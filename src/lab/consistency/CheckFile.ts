/**
 * Checks the text of a history file. `synod check-history` uses this module for each file.
 *
 * @since 0.1.0
 */
import { check, levels } from "./Consistency.js"
import type { Result as Eventual } from "./Eventual.js"
import type { Event, History } from "./History.js"
import { type Format, type Imported, ImportError, type Input, parseWithin } from "./Import.js"
import { collect, excerpt } from "./importers/Source.js"
import { Exhausted } from "./internal/dataflow.js"
import { isolationLevels } from "./internal/isolation.js"
import { Inexact, parseJson } from "./internal/json.js"
import { type ModelName, models as modelNames, type Shipped, withModel } from "./internal/models.js"
import { placeOf } from "./internal/places.js"
import { expectedResult } from "./internal/results.js"
import { isTransaction } from "./internal/steps.js"
import { overRegisters, type TransactionHistory } from "./internal/transactional.js"
import {
  type AnyLevel,
  checkListLevel,
  checkTimed,
  checkUntimed,
  isIsolation,
  type ListFindings,
  unwritten
} from "./internal/transactionLevels.js"
import { isValue, jsonText } from "./internal/values.js"
import { checkGrowing, type WholeSetInput } from "./internal/wholeSet.js"
import type { Options, Result } from "./Linearizability.js"
import type { Value } from "./Specification.js"
import { fromHistory, type Transactions, Unsupported } from "./Transactions.js"
import type { Verdict } from "./Verdict.js"

/**
 * Names of the objects that a history can be checked against, as in `--model`.
 *
 * @since 0.1.0
 * @category models
 */
export type Model = ModelName | "list-append"

/**
 * All model names.
 *
 * @since 0.1.0
 * @category models
 */
export const models: ReadonlyArray<Model> = [...modelNames, "list-append"]

/**
 * The consistency levels that a file can be checked at: the levels of `Consistency`, and the isolation levels of
 * transactions. For transactions, `linearizable` means strict serializability.
 *
 * @since 0.2.0
 * @category models
 */
export type Consistency = AnyLevel

/**
 * All level names.
 *
 * @since 0.2.0
 * @category models
 */
export const consistencies: ReadonlyArray<Consistency> = [...levels, ...isolationLevels.toReversed()]

/**
 * How to parse a file and what to check it against. The inherited options limit the time and memory of the check,
 * including the parsing.
 *
 * - `consistency`: the level. Defaults to `linearizable`.
 * - `over`: whether operations or whole transactions are checked. Defaults to transactions if the format has them.
 * - `initial`: the initial value of the register, or of each key. Defaults to the initial value of the format.
 *
 * @since 0.1.0
 * @category models
 */
export interface CheckFileOptions extends Options {
  readonly format: Format
  readonly model: Model
  readonly consistency?: Consistency
  readonly over?: Over
  readonly initial?: Value
}

/**
 * The unit that a verdict counts and names: single operations or whole transactions.
 *
 * @since 0.1.0
 * @category models
 */
export type Over = "operations" | "transactions"

/**
 * The verdict of the checker for the chosen level.
 *
 * - `over`: what the verdict counts.
 * - `unwritten`: a read of a value that was never written. It may be the initial value of the object. Only set if no
 *   initial value was given.
 * - `earlier`: the first line whose time is earlier than that of a previous line. Only set at levels where the order of
 *   the lines stands for real time.
 * - `unread`: the first field of an invocation that the format does not have, such as a mistyped `key`.
 * - `isVacuous`: no operation completed, so the history proves nothing.
 * - `keys`, `lines`: the keys and the lines of the operations that show a violation.
 *
 * @since 0.1.0
 * @category models
 */
export type FileResult = (Result | Verdict | Eventual) & Partial<ListFindings> & {
  readonly over: Over
  readonly unwritten?: { readonly operation: number; readonly value: Value }
  readonly earlier?: number
  readonly unread?: Imported["unread"]
  readonly isVacuous?: true
  readonly keys?: ReadonlyArray<string>
  readonly lines?: ReadonlyArray<number>
}

/**
 * Parses a value as typed on a command line: `5`, `true`, `nil` or `null`; `"5"` is a string, and so is any other text.
 * Returns undefined for a number that cannot be represented without rounding.
 *
 * @since 0.2.0
 * @category importing
 */
export const parseValue = (text: string): Value | undefined => {
  if (text === "nil") return null
  const value = parseJson(text)
  return value instanceof Inexact ? undefined : isValue(value) ? value : text
}

/**
 * Parses a history and checks it. Returns an `ImportError` with the line if the text is malformed, if the model does
 * not have an operation, or if the format cannot be checked at this level. The verdict for a text without entries is
 * `unknown`.
 *
 * @since 0.1.0
 * @category checking
 */
export const checkFile = (text: string, options: CheckFileOptions): FileResult | ImportError => {
  const over = options.over ?? "operations"
  try {
    const imported = parseWithin(text, options.format, options.isInterrupted, options.model)
    if (imported instanceof ImportError) return imported
    const judged = judge(imported, options)
    const { operations } = imported.history
    if (judged instanceof ImportError) return judged
    const result = judged.verdict === "inconsistent" ? { ...judged, ...placeOf(judged, imported) } : judged
    if (operations.some(({ outcome }) => outcome === "ok")) {
      const earlier = needsTime(options) ? imported.earlier ?? earlierLine(imported) : undefined
      if (
        earlier !== undefined && result.verdict !== "unknown" && verdictByTime(imported, options) !== result.verdict
      ) {
        return {
          verdict: "unknown",
          operations: result.operations,
          steps: result.steps,
          reason: "order",
          over: result.over,
          earlier
        }
      }
      const { unread } = imported
      return { ...result, ...(earlier === undefined ? {} : { earlier }), ...(unread === undefined ? {} : { unread }) }
    }
    if (operations.length > 0 || imported.ignored !== undefined) return { ...result, isVacuous: true }
    return { verdict: "unknown", operations: 0, steps: 0, reason: "empty", over, isVacuous: true }
  } catch (error) {
    if (!(error instanceof Exhausted)) throw error
    return { verdict: "unknown", operations: 0, steps: 0, reason: error.reason, over }
  }
}

const needsTime = ({ consistency = "linearizable" }: CheckFileOptions): boolean =>
  consistency === "linearizable" || consistency === "eventual"

const earlierLine = ({ history: { events }, lines }: Imported): number | undefined => {
  let latest = -Infinity
  const at = events.findIndex(({ time = latest }) => {
    if (time < latest) return true
    latest = time
    return false
  })
  return at < 0 ? undefined : lines[at]
}

/** Judges the entries in the order of their times. */
const verdictByTime = (imported: Imported, options: CheckFileOptions): FileResult["verdict"] => {
  const { history: { events }, initial, lines, times } = imported
  let latest = -Infinity
  const timed = events.map((event, at) => ({
    event,
    line: lines[at]!,
    time: latest = times?.[at] ?? event.time ?? latest
  }))
  const sorted = collect<Input>(initial, (emit) => {
    for (const { event, line } of timed.toSorted((a, b) => a.time - b.time)) emit(line, event)
  })
  const result = sorted instanceof ImportError ? sorted : judge(sorted, options)
  return result instanceof ImportError ? "unknown" : result.verdict
}

const judge = (imported: Imported, options: CheckFileOptions): FileResult | ImportError => {
  const { format, model } = options
  const level = options.consistency ?? "linearizable"
  const isOverTime = needsTime(options)
  if (isOverTime && !imported.isTimed) {
    return new ImportError(1, `a format with real time, which ${level} needs`, format)
  }
  if (!imported.isTimed && options.initial !== undefined) {
    return new ImportError(1, `no initial value: keys of ${format} start as 0`, "an initial value")
  }
  const whole = transactionsOf(imported)
  if (whole instanceof ImportError) return whole
  if (whole !== undefined && options.over === "operations") {
    return new ImportError(
      1,
      "single operations (because of --over operations)",
      "transactions, whose steps have no separate times"
    )
  }
  if (model === "list-append") {
    if (whole === undefined) return new ImportError(1, "transactions (the model is list-append)", "single operations")
    const result = checkListLevel(level, whole, imported.lines, options)
    return result instanceof ImportError ? result : { ...result, over: "transactions" }
  }
  const initial = options.initial === undefined ? imported.initial : options.initial
  if (whole !== undefined) {
    if (!isRegister(model)) return new ImportError(1, `single operations (the model is ${model})`, "transactions")
    const transactions = overRegisters(whole, imported.lines, initial)
    if (transactions instanceof ImportError) return transactions
    const result = level === "linearizable"
      ? checkTimed(whole, transactions, options)
      : checkUntimed(level, transactions, options)
    if (result instanceof ImportError) return result
    return explained({ ...result, over: "transactions" }, () => transactions, options)
  }
  const { transactions } = imported
  if (options.over === "transactions" && (transactions === undefined || isOverTime)) {
    return new ImportError(1, "a format with transactions and a level without real time", `${format}, ${level}`)
  }
  const first = imported.history.events[0]
  const readsMembers = imported.history.operations.some(({ input }) => input._tag === "Members")
  return withModel(model, first?.type === "invoke" && "key" in first.input, (object) => {
    const history = narrow(imported, object, model)
    if (history instanceof ImportError) return history
    if (transactions !== undefined && options.over !== "operations" && !isOverTime) {
      const result = checkUntimed(level, { ...transactions, initial }, options)
      return result instanceof ImportError ? result : { ...result, over: "transactions" }
    }
    if (isIsolation(level)) return new ImportError(1, `transactions, which ${level} needs`, "single operations")
    // only a set accepts these reads
    const grown = readsMembers && level === "linearizable" && checkGrowing(history as History<WholeSetInput, Value>)
    if (grown) return { ...grown, over: "operations" }
    const specification = object.specification(initial)
    const result = { ...check(level, specification, history, options), over: "operations" } as const
    return isRegister(model) && imported.isTimed
      ? explained(result, () => fromHistory(specification, history), options)
      : result
  }, readsMembers)
}

/** The history, typed as one of whole transactions, or undefined if it has single operations. Fails if it has both. */
const transactionsOf = ({ history, lines }: Imported): TransactionHistory | ImportError | undefined => {
  const single = history.operations.find(({ input }) => !isTransaction(input))
  // the first search found only transactions
  if (single === undefined) return history.operations.length === 0 ? undefined : history as TransactionHistory
  const whole = history.operations.find(({ input }) => isTransaction(input))
  if (whole === undefined) return undefined
  const later = Math.max(single.call, whole.call)
  return new ImportError(lines[later] ?? 1, "either transactions or single operations", "both")
}

const isRegister = (model: Model): boolean => model === "kv" || model === "register" || model === "cas-register"

/** Reports a read of a value that was never written, because it may be the initial value of the object. */
const explained = (
  result: FileResult,
  transactions: () => Transactions | Unsupported,
  { initial }: CheckFileOptions
): FileResult => {
  if (result.verdict !== "inconsistent" || initial !== undefined) return result
  const accesses = transactions()
  const found = accesses instanceof Unsupported ? undefined : unwritten(accesses)
  return found === undefined ? result : { ...result, unwritten: found }
}

const narrow = <S, I extends Input>(
  { history, lines }: Imported,
  { accepts, expected, isBounded }: Shipped<S, I>,
  model: Model
): History<I, Value> | ImportError => {
  const isEvent = (event: Event<Input, Value>): event is Event<I, Value> =>
    event.type !== "invoke" || accepts(event.input)
  const odd = history.events.findIndex((event) => !isEvent(event))
  const event = history.events[odd]
  if (event !== undefined && event.type === "invoke") {
    return new ImportError(lines[odd] ?? 1, expected, event.input._tag.toLowerCase())
  }
  const large = isBounded === true
    ? history.events.findIndex((each) => each.type === "ok" && typeof each.output === "bigint")
    : -1
  if (large >= 0) {
    return new ImportError(lines[large] ?? 1, "results below 2^53, which this model needs", "a larger integer")
  }
  for (const operation of history.operations) {
    if (operation.outcome !== "ok") continue
    const results = expectedResult(model, operation.input, operation.output)
    if (results === undefined) continue
    const { output } = operation
    return new ImportError(
      lines[operation.return] ?? 1,
      results,
      typeof output === "string" ? excerpt(output) : jsonText(output)
    )
  }
  // The search above has checked every input, and operations share the inputs of their events. TypeScript cannot infer
  // this.
  return history as History<I, Value>
}
