/** Adjacency lists and adjacency matrices, with any delimiter of a table. */
import { MalformedLine } from "../../../protocols/graph/Lines.js"
import type { GraphBuilder } from "./names.js"
import { numberOf, type Row, rowsOf } from "./rows.js"

/** The start of a line such as `a: b, c` or `a -> b c`. */
export const listStart = /^\s*("[^"]*"|[^\s":,;]+(?: [^\s":,;]+)*?)\s*(?::(?:\s+|$)|->\s*)/

/** Reads lines of a vertex and its neighbours: `a b c`, or `a: b c`. */
export const readAdjacencyList = (text: string, graph: GraphBuilder): void => {
  const lines = text.split("\n")
  const starts = lines.map((line) => /^\s*[#%]/.test(line) ? null : listStart.exec(line))
  const { rows } = rowsOf(
    lines.map((line, at) => starts[at] ? line.slice(starts[at][0].length).replace(/^\[(.*)\],?\s*$/, "$1") : line).join(
      "\n"
    )
  )
  const vertices = starts.map((start) => start === null ? undefined : graph.vertex(start[1]!.replace(/^"(.*)"$/, "$1")))
  for (const { cells, line, text } of rows) {
    if (/[{}]|->/.test(text)) {
      const expected = "a vertex and its neighbours, without attributes (in networkx, use write_weighted_edgelist)"
      throw new MalformedLine(line, expected, text)
    }
    const ends = cells.filter((cell) => cell !== "").map((cell) => graph.vertex(cell))
    const source = vertices[line - 1] ?? ends.shift()!
    for (const target of ends) graph.add(source, target, undefined, line, false)
  }
}

/** The rows of a matrix without its labels. */
export interface Matrix {
  /** The labels of the columns, if the first row has them. */
  readonly labels: ReadonlyArray<string> | undefined
  readonly rows: ReadonlyArray<Row & { readonly label?: string }>
}

/** Separates the labels above and to the left of a matrix from its numbers. The corner may be empty or missing. */
export const matrixOf = (all: ReadonlyArray<Row>): Matrix => {
  const hasTitle = all.length > 1 && all[0]!.cells.length === 1 && all[1]!.cells.length > 2
  const rows = hasTitle ? all.slice(1) : all
  const [first, ...others] = rows
  const top = first?.cells ?? []
  const hasTop = top[0] === "" || top.some((cell) => Number.isNaN(entryOf(cell))) || top.length === others.length
  if (!hasTop) return { labels: undefined, rows }
  const widest = others.reduce((most, { cells }) => Math.max(most, cells.length), 0)
  const hasCorner = top[0] === "" || (top.length > 1 && others[0]?.cells[0] === top[1] && top.length > others.length)
  const labels = hasCorner ? top.slice(1) : top
  const hasLeft = hasCorner || widest > labels.length
  return {
    labels,
    rows: hasLeft ? others.map((row) => ({ ...row, label: row.cells[0]!, cells: row.cells.slice(1) })) : others
  }
}

/** Returns the number of an entry. An empty one is 0, and a decimal comma is a point unless it may separate thousands. */
export const entryOf = (cell: string): number =>
  cell === "" ? 0 : numberOf(/^[1-9]\d{0,2},\d{3}$/.test(cell) ? "" : cell.replace(",", "."))

/** Between semicolons, a point separates thousands unless some entry shows that it does not. */
const refuseThousands = (rows: ReadonlyArray<Row>): void => {
  const isUnclear = (cell: string) => /^[1-9]\d{0,2}\.\d{3}$/.test(cell)
  const row = rows.find(({ cells }) => cells.some(isUnclear))
  if (row === undefined || rows.some(({ cells }) => cells.some((cell) => cell.includes(".") && !isUnclear(cell)))) {
    return
  }
  throw new MalformedLine(row.line, "weights without a separator of thousands", row.text)
}

/** Reads a square matrix. An entry other than 0 is an edge from its row to its column, with this weight. */
export const readAdjacencyMatrix = (text: string, graph: GraphBuilder): void => {
  const { delimiter, rows: all } = rowsOf(text)
  const { labels, rows } = matrixOf(all)
  const names = labels ?? rows.map((_, at) => String(at))
  if (rows.length !== names.length) {
    throw new RangeError(
      `an adjacency matrix is square, and this one has ${rows.length} rows and ${names.length} columns; ` +
        "save a list of edges without the numbers of its rows, or add --format edges"
    )
  }
  if (delimiter === ";" && graph.options.isWeighted) refuseThousands(rows)
  for (const name of names) graph.declare(name, undefined, all[0]!.line)
  const unused = new Set(names)
  rows.forEach(({ cells, label, line, text }, at) => {
    const entries = cells.map(entryOf)
    const isShort = label === undefined && entries.length < names.length
    if (isShort || entries.length > names.length || entries.some(Number.isNaN)) {
      throw new MalformedLine(line, `a row of ${names.length} numbers`, text)
    }
    const name = label ?? names[at]!
    if (!unused.delete(name)) throw new MalformedLine(line, "one row for the label of each column", text)
    entries.forEach((entry, column) => {
      if (entry !== 0) graph.add(graph.vertex(name), column, entry, line, false)
    })
  })
}
