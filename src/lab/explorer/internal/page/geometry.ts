/** The layout of a page: one row for each step, one column for each lane, and one for each client. */
import { difference } from "../../Difference.js"
import type { Trace } from "../../Trace.js"
import { text } from "../../Value.js"
import { cut } from "./markup.js"

/** In pixels. A row grows with the lines of its label. */
export const rowHeight = 28
export const lineHeight = 13

/** Width of a character of the diagram, and of a name above it, in pixels. */
export const characterWidth = 6.3
const nameWidth = 7.3

/** The number of characters in a line of the list of steps. */
export const labelColumns = 29

/** Maximum length of a label. A longer one would fill the window. */
export const labelLimit = 1_000

/** Maximum length of a request or a reply next to its bar. The tooltip has all of it. */
export const operationLimit = 60

/** Width that the diagram may take in a window of 1280 pixels before it scrolls. */
const roomy = 626

export interface Geometry {
  readonly width: number
  readonly height: number
  /** Where the lanes end and the clients begin. */
  readonly lanesWidth: number
  readonly gap: number
  readonly laneX: (lane: string) => number | undefined
  /** Those without a lane. The operations of the others are drawn on their lanes. */
  readonly clients: ReadonlyArray<string>
  readonly clientX: (client: string) => number
  /** The middle of a step's row. */
  readonly y: (step: number) => number
  readonly heightOf: (step: number) => number
  /** The lines of the value that an action has given to the variable of a lane. */
  readonly assigned: (step: number, lane: string) => ReadonlyArray<string>
}

/** `linesOf` returns the number of lines that the list has for a step. */
export const geometryOf = (
  { lanes, operations, steps }: Trace,
  linesOf = (step: number) => wrapped(steps[step]!.label, labelColumns).length
): Geometry => {
  const clients = [...new Set(operations.map(({ client }) => client))].filter((client) => !lanes.includes(client))
  // the value of the last variable is shown to its right
  const columns = steps.some(({ kind }) => kind === "action") ? lanes.length : lanes.length - 1
  const longestName = lanes.reduce((most, lane) => Math.max(most, lane.length * nameWidth), 0)
  const margin = Math.max(40, longestName / 2 + 4)
  const clientWidth = operations.reduce(
    (most, { client, reply = "", request }) =>
      Math.max(
        most,
        (client.length + 8) * nameWidth,
        20 + Math.min(operationLimit, Math.max(request.length, reply.length + 2)) * characterWidth
      ),
    110
  )
  const free = roomy - 2 * margin - clients.length * clientWidth
  const gap = Math.max(70, longestName + 8, Math.min(170, free / Math.max(1, columns)))
  const positions = new Map(lanes.map((lane, i) => [lane, margin + i * gap]))
  const lanesWidth = 2 * margin + Math.max(0, columns) * gap
  const assigned = (step: number, lane: string) =>
    wrapped(assignment(steps, step, lane), Math.floor((gap - 14) / characterWidth))
  const heights = steps.map((_, step) => {
    const lines = lanes.map((lane) => assigned(step, lane).length)
    return Math.max(rowHeight, 8 + lineHeight * Math.max(linesOf(step), ...lines))
  })
  const tops = [0]
  for (const height of heights) tops.push(tops.at(-1)! + height)
  const heightOf = (step: number) => heights[step] ?? rowHeight
  return {
    width: Math.max(roomy, lanesWidth + clients.length * clientWidth),
    height: tops.at(-1)!,
    lanesWidth,
    gap,
    laneX: (lane) => positions.get(lane),
    clients,
    clientX: (client) => positions.get(client) ?? lanesWidth + clients.indexOf(client) * clientWidth + 16,
    y: (step) => (tops[step] ?? tops.at(-1)!) + heightOf(step) / 2,
    heightOf,
    assigned
  }
}

/** Splits a text into lines as a browser does: at blanks, and within words that are longer than a line. */
export const wrapped = (whole: string, columns: number): ReadonlyArray<string> => {
  const lines: Array<string> = []
  let used = Infinity
  const add = (part: string, width: number): void => {
    if (used + width > columns) {
      lines.push("")
      used = 0
    }
    lines[lines.length - 1] += part
    used += columnsOf(part)
  }
  for (const word of cut(whole, labelLimit).match(/[^ ]+ */g) ?? []) {
    const width = columnsOf(word.trimEnd())
    if (width <= columns) add(word, width)
    else {
      used = Infinity
      for (const character of word) add(character, character === " " ? -Infinity : columnsOf(character))
    }
  }
  return lines
}

/** A character of East Asia takes two columns. */
const columnsOf = (part: string): number => part.length + (part.match(/[\u2e80-\ud7ff\uf900-\uffef]/g)?.length ?? 0)

/** Maximum length of a value in the diagram. The details of the step have the changes. */
const valueLimit = 120

/** Returns the new value of a variable that an action changed, or of its only part that changed. */
const assignment = (steps: Trace["steps"], step: number, lane: string): string => {
  if (step === 0 || steps[step]!.kind !== "action") return ""
  const [before, after] = [step - 1, step].map((at) => steps[at]!.state.find(({ name }) => name === lane)?.value)
  const [change, ...more] = difference(before, after, "")
  if (change === undefined) return ""
  const part = more.length > 0 || change.after === undefined ? after : change.after
  const where = more.length > 0 || change.path === "" ? "" : `${change.path.replace(/^\./, "")}: `
  return cut(where + (part === undefined ? "gone" : typeof part === "string" ? part || `""` : text(part)), valueLimit)
}
