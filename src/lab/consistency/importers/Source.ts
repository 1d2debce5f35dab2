/**
 * The result type and the helpers that all importers share.
 *
 * @since 0.1.0
 */
import type { CounterInput, LogInput, PriorityQueueInput, QueueInput, SetInput, StackInput } from "../Collections.js"
import { type Event, fromEvents, type History, MalformedHistory, type ProcessId } from "../History.js"
import type { LockInput } from "../Locks.js"
import type { KeyValueInput, RegisterInput, Value } from "../Specification.js"
import type { TransactionInput, Transactions } from "../Transactions.js"

/**
 * The text is not a history in this format. `line` counts from 1. `expected` describes a correct text at this place,
 * and `found` is the actual text.
 *
 * @since 0.1.0
 * @category errors
 */
export class ImportError extends Error {
  readonly _tag = "ImportError"
  constructor(readonly line: number, readonly expected: string, readonly found: string) {
    super(`line ${line}: expected ${expected}, found ${found}`)
    this.name = "ImportError"
  }
}

/**
 * Operations of the shipped objects, as history files contain them.
 *
 * @since 0.1.0
 * @category models
 */
export type Input =
  | RegisterInput
  | KeyValueInput
  | QueueInput
  | StackInput
  | PriorityQueueInput
  | SetInput
  | { readonly _tag: "Members"; readonly key: string } // returns the text of a JSON array
  | CounterInput
  | LogInput
  | LockInput
  | TransactionInput

/**
 * An imported history. `lines[i]` is the line of event i. `initial` is the value with which objects start in this
 * format.
 *
 * @since 0.1.0
 * @category models
 */
export interface Imported<I extends Input = Input> {
  readonly history: History<I, Value>
  readonly lines: ReadonlyArray<number>
  readonly initial: Value
  /** Whether the order of events of different processes has a meaning. */
  readonly isTimed: boolean
  /** The same accesses as whole transactions, if the format has transactions. */
  readonly transactions?: Transactions
  /** Number of entries that do not belong to clients. Absent if all entries belong to clients. */
  readonly ignored?: number
  /** @internal With `earlier`: the `:time` or the `:index` of each event. */
  readonly times?: ReadonlyArray<number>
  /** The first line whose `:time` or `:index` goes back, in a format whose events have no times. */
  readonly earlier?: number
  /** The first field of an invocation that the format does not have. */
  readonly unread?: { readonly field: string; readonly line: number }
}

/** Quotes a text for an error message, shortened to 80 characters. */
export const excerpt = (text: string): string => {
  const trimmed = text.trim()
  return trimmed === "" ? "nothing" : trimmed.length > 80 ? `"${trimmed.slice(0, 77)}..."` : `"${trimmed}"`
}

/**
 * Runs a parser and returns the history of its events, or its `ImportError`. The parser calls `emit` for each event,
 * with its line. Objects start with the value `initial`.
 */
export const collect = <I extends Input>(
  initial: Value,
  parse: (emit: (line: number, event: Event<I, Value>) => void) => void,
  poll?: Poll
): Imported<I> | ImportError => {
  const events: Array<Event<I, Value>> = []
  const lines: Array<number> = []
  try {
    parse((line, event) => {
      events.push(event)
      lines.push(line)
    })
  } catch (error) {
    if (error instanceof ImportError) return error
    throw error
  }
  const history = fromEvents(events, poll)
  if (history instanceof MalformedHistory) {
    return new ImportError(
      lines[history.position] ?? 1,
      "an event that may follow the previous one of its process",
      `process ${history.process} that ${history.reason}`
    )
  }
  return { history, lines, initial, isTimed: true }
}

/** Called for each line or entry. Throws to stop the import. */
export type Poll = () => void

/** Calls `visit` for each line, without its newline, and `poll` before it. Lines are counted from 1. */
export const forEachLine = (text: string, poll: Poll, visit: (source: string, line: number) => void): void => {
  for (let start = 0, line = 1; start <= text.length; line++) {
    const newline = text.indexOf("\n", start)
    const end = newline < 0 ? text.length : newline
    poll()
    visit(text.slice(start, end), line)
    start = end + 1
  }
}

/** The open operation of each process, for formats that do not repeat the input at the completion. */
export class OpenInputs<I> {
  private readonly inputs = new Map<ProcessId, I>()
  invoke(process: ProcessId, input: I): void {
    this.inputs.set(process, input)
  }
  complete(process: ProcessId, line: number, found: string | (() => string)): I {
    const input = this.inputs.get(process)
    if (input === undefined) {
      const text = typeof found === "string" ? found : found()
      throw new ImportError(line, `an open operation of process ${process}`, text)
    }
    this.inputs.delete(process)
    return input
  }
}
