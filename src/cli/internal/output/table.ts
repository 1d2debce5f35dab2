/** Tables for people, by default in at most 80 columns. */
import { oneLine } from "../../Output.js"

const gap = "  "

const widthOf = (widths: ReadonlyArray<number>): number =>
  widths.reduce((sum, width) => sum + width, gap.length * (widths.length - 1))

/** Returns the lines of a table. Where it is too wide, the widest cells are cut. */
export const table = (
  headings: ReadonlyArray<string>,
  rows: ReadonlyArray<ReadonlyArray<string | number | undefined>>,
  columns = 80
): ReadonlyArray<string> => {
  const lines = [headings, ...rows.map((row) => row.map((cell) => oneLine(String(cell ?? "-"))))]
  const widths = headings.map((_, column) => Math.max(...lines.map((line) => line[column]!.length)))
  while (widthOf(widths) > columns) widths[widths.indexOf(Math.max(...widths))]! -= 1
  return lines.map((line) =>
    line.map((cell, column) => {
      const width = widths[column]!
      return cell.length > width ? `${cell.slice(0, width - 1)}…` : cell.padEnd(width)
    }).join(gap).trimEnd()
  )
}
