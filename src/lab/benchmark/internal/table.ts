/** The figures of a report in words and cells, for the terminal and for the page. */
import type { Load } from "./definition.js"
import type { Case, Interruption, Report } from "./report.js"
import type { Spread } from "./statistics.js"

/** Rounds to three significant digits, or to a whole number. */
export const figure = (value: number): string =>
  (value >= 100 ? Math.round(value) : Number(value.toPrecision(3))).toLocaleString("en-US", {
    maximumFractionDigits: 6
  })

export const loadText = (load: Load): string => "rate" in load ? `${figure(load.rate)}/s` : `${load.inFlight} in flight`

export const titleOf = ({ delayMillis = 0, name, place, seed }: Report): string =>
  place === "simulator"
    ? `${name}, on simulated nodes with a delay of ${delayMillis} ms, seed ${seed}`
    : `${name}, on ${place === "processes" ? "processes of this machine" : "a running cluster"}`

export const labelOf = ({ load, variant }: Case): string =>
  variant === "default" ? loadText(load) : `${variant}, ${loadText(load)}`

export const interruptionText = (interruption: Interruption): string => {
  const { degradedMillis, degradedOperations, fault, interruptedMillis, isUnrecovered } = interruption
  const operations = `${figure(degradedOperations)} ${degradedOperations === 1 ? "operation" : "operations"}`
  return [
    `${fault}: interrupted for ${figure(interruptedMillis)} ms`,
    ...degradedOperations > 0 ? [`${operations} late or failing during ${figure(degradedMillis)} ms`] : [],
    ...isUnrecovered ? ["and down at the end"] : []
  ].join(", ")
}

const range = ({ max, median, min }: Spread): string =>
  min === max ? figure(median) : `${figure(median)} (${figure(min)}-${figure(max)})`

const columns: { readonly [heading: string]: (one: Case) => string | number | undefined } = {
  "variant": ({ variant }) => variant === "default" ? undefined : variant,
  "load": ({ load }) => loadText(load),
  "per second": ({ rate }) => range(rate),
  "ratio": ({ ratio }) => ratio && range(ratio),
  "p50 ms": ({ latency }) => latency?.p50,
  "p99 ms": ({ latency }) => latency?.p99,
  "max ms": ({ latency }) => latency?.max,
  "errors": ({ failed, timedOut }) => failed + timedOut,
  "messages/op": ({ perOperation }) => perOperation?.messages,
  "bytes/op": ({ perOperation }) => perOperation?.bytes,
  "syncs/op": ({ perOperation }) => perOperation?.syncs,
  "CPU ms/op": ({ resources }) => resources?.cpuMillisPerOperation,
  "peak MiB": ({ resources }) => resources && resources.peakBytes / 2 ** 20
}

/** Returns the headings, and a row for each case. A column without figures is left out. */
export const rowsOf = ({ cases }: Report): ReadonlyArray<ReadonlyArray<string>> => {
  const used = Object.entries(columns).filter(([, cell]) => cases.some((one) => cell(one) !== undefined))
  const text = (cell: string | number = "-") => typeof cell === "number" ? figure(cell) : cell
  return [used.map(([heading]) => heading), ...cases.map((one) => used.map(([, cell]) => text(cell(one))))]
}

const backgroundNotes = ({ idlePerSecond: idle }: Case): ReadonlyArray<string> => {
  if (idle === undefined || idle.messages + idle.syncs === 0) return []
  const work = `${figure(idle.messages)} messages and ${figure(idle.syncs)} syncs a second`
  return [`the counts for each operation include background work: idle nodes have ${work}`]
}

/** Returns what the table cannot show: interruptions, errors, background work, and the limit of the generator. */
export const notesOf = ({ cases }: Report): ReadonlyArray<string> =>
  cases.flatMap((one) =>
    [
      ...one.interruptions.map((fault) => `at ${figure(fault.atMillis / 1_000)} s, ${interruptionText(fault)}`),
      ...one.errors.map(({ count, message }) => `${figure(count)} failed: ${message}`),
      ...backgroundNotes(one),
      ...one.generatorLimit === undefined ? [] : [`the generator may have been the limit: ${one.generatorLimit}`]
    ].map((note) => cases.length === 1 ? note : `${labelOf(one)}: ${note}`)
  )
