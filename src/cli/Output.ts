/** The output of the command line: reports go to standard output, and progress to standard error. */
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import process from "node:process"
import * as Microtask from "../fibers/Microtask.js"

/**
 * Prints one JSON object as a line of standard output.
 *
 * @category output
 */
export const printJson = (value: unknown): void => printLine(JSON.stringify(value))

/**
 * Prints a line of a report on standard output.
 *
 * @category output
 */
export const printLine = (line: string): void => {
  if (isReserved) printNote(line)
  else process.stdout.write(`${line}\n`)
}

let isReserved = false

/**
 * Reserves standard output for a result, for example with `--trace -`. Reports then go to standard error.
 *
 * @category output
 */
export const reserveStandardOutput = (): void => {
  isReserved = true
}

/**
 * Prints texts of any length, as fast as the reader takes them.
 *
 * @category output
 */
export const printAll = (texts: Iterable<string>): Effect.Effect<void> =>
  Effect.forEach(texts, (text) =>
    Microtask.callback<void>((resume) => {
      if (process.stdout.write(text)) resume(Effect.void)
      else process.stdout.once("drain", () => resume(Effect.void))
    }), { discard: true })

/** Progress is shown only on a terminal, so not in a log, and not between the lines of a pager. */
const isWatched = (): boolean => process.stderr.isTTY && process.stdout.isTTY

/**
 * Shows a counter on standard error if the output is a terminal and there is something to count.
 *
 * @category output
 */
export const progress = (what: string, total: number): { readonly tick: () => void; readonly done: () => void } => {
  if (!isWatched() || total === 0) return { tick: () => {}, done: () => {} }
  const width = 30
  let count = 0
  let shown = -1
  return {
    tick: () => {
      const filled = Math.floor((++count / total) * width)
      if (filled === shown) return
      shown = filled
      process.stderr.write(`\r[${"#".repeat(filled)}${"-".repeat(width - filled)}] ${count}/${total} ${what}`)
    },
    done: () => {
      process.stderr.write("\r\u001b[K")
    }
  }
}

/**
 * Shows a line on standard error that replaces the last one, if the output is a terminal.
 *
 * @category output
 */
export const status = (): { readonly show: (line: string) => void; readonly done: () => void } => {
  if (!isWatched()) return { show: () => {}, done: () => {} }
  let isShown = false
  return {
    show: (line) => {
      isShown = true
      process.stderr.write(`\r\u001b[K${line.slice(0, (process.stderr.columns || 80) - 1)}`)
    },
    done: () => {
      if (isShown) process.stderr.write("\r\u001b[K")
      isShown = false
    }
  }
}

/**
 * Prints a line for people on standard error, such as progress.
 *
 * @category output
 */
export const printNote = (line: string): void => {
  process.stderr.write(`${line}\n`)
}

/**
 * Returns text without the escape sequences that colour it.
 *
 * @category output
 */
// oxlint-disable-next-line no-control-regex -- these are what is removed
export const plain = (text: string): string => text.replace(/\u001b\[[0-9;]*m/g, "")

/**
 * Returns text as one line without control characters, so that user input can neither fake lines nor colour the
 * terminal.
 *
 * @category output
 */
export const oneLine = (text: string): string =>
  // oxlint-disable-next-line no-control-regex -- these are what is removed
  plain(text).trim().replace(/\s*\n\s*/g, "; ").replace(/[\u0000-\u001f\u007f]/g, "?")

/**
 * Returns text as a JSON string in which all control characters and line separators are escaped.
 *
 * @category output
 */
export const quoted = (text: string): string =>
  JSON.stringify(text).replace(
    /[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`
  )

/**
 * Sends logs to standard error, so that standard output has only reports.
 *
 * @category output
 */
export const loggerLayer: Layer.Layer<never> = Logger.layer([
  Logger.map(Logger.formatLogFmt, (line) => process.stderr.write(`${line}\n`))
])

/**
 * Sends what the user's code logs to standard error, so that standard output has only the report.
 *
 * @category output
 */
export const withLogsAsNotes = <A>(run: () => Promise<A>): Promise<A> => {
  const { debug, error, info, log } = console
  Object.assign(console, { debug: error, info: error, log: error })
  return run().finally(() => Object.assign(console, { debug, info, log }))
}
