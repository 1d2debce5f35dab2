/** The lines of a text as rows of cells, for formats in which any cell may be a name. */
import type { Delimiter } from "../../../protocols/graph/Cells.js"
import { cellsOf, givenDelimiter, isComment } from "../../../protocols/graph/Cells.js"
import { MalformedLine } from "../../../protocols/graph/Lines.js"

/** A line that is neither empty nor a comment. Empty cells at its end are left out. */
export interface Row {
  readonly line: number
  readonly text: string
  readonly cells: ReadonlyArray<string>
}

export interface Rows {
  readonly delimiter: Delimiter
  readonly rows: ReadonlyArray<Row>
}

/** Names may contain blanks, so blanks separate cells only if no other delimiter is in most lines. */
export const rowsOf = (text: string): Rows => {
  const all = text.split("\n").map((text, at) => ({ text, line: at + 1 }))
    .filter(({ text }) => text.trim() !== "" && !isComment(text.trim()))
  const given = givenDelimiter(all[0]?.text.trim() ?? "")
  const lines = given === undefined ? all : all.slice(1)
  const sample = lines.slice(0, 200).map(({ text }) => text.trim().replace(/"[^"]*"|\s\{'.*\}$/g, "x"))
  const countOf = (delimiter: Delimiter) => sample.filter((line) => line.includes(delimiter)).length
  const most = (["\t", ";", ",", "|"] as const).reduce((best, each) => countOf(each) > countOf(best) ? each : best)
  const withBlanksAlone = sample.filter((line) => !line.includes(most) && line.includes(" ")).length
  const delimiter = given ?? (countOf(most) > 0 && countOf(most) >= withBlanksAlone ? most : " ")
  const rows = lines.flatMap(({ line, text }) => {
    const cells = cellsOf(text, delimiter)
    if (cells === undefined) throw new MalformedLine(line, "a quote that ends on its line", text)
    const length = cells.findLastIndex((cell) => cell !== "") + 1
    return length === 0 ? [] : [{ line, text, cells: cells.slice(0, length) }]
  })
  return { delimiter, rows }
}

/** Returns the number in a cell, or NaN. */
export const numberOf = (cell: string | undefined): number =>
  /^[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?$/.test(cell ?? "") ? Number(cell) : NaN
