/**
 * Edges from a table: lines `source target [weight]` as in Graphalytics, SNAP and GAP, and CSV files with or without a
 * header.
 *
 * A line of plain numbers is read from its bytes, without creating a string. Any other line is read as text, and an
 * error describes its problem.
 */
import type { Columns, Delimiter, Description } from "./Cells.js"
import { cellsOf, columnsOf, delimiterOf, described, givenDelimiter, isComment } from "./Cells.js"
import type { IdReader } from "./Ids.js"
import { expectedId } from "./Ids.js"
import { MalformedLine, textOf } from "./Lines.js"

/** Receives an edge. `weight` is absent if the line has none, or if no weights are needed. */
export type TakeEdge = (
  source: number,
  target: number,
  weight: number | undefined,
  line: number,
  isBothWays: boolean
) => void

/** The vertices of a table in which they have names. Such a table does not show its delimiter and its header. */
export interface Names {
  /** Returns the number for a name in the column of the sources or of the targets. */
  readonly read: (name: string, end: "source" | "target") => number
  readonly delimiter: Delimiter
  /** The number of lines up to the end of the header, or 0. */
  readonly headerLines: number
}

export interface TableOptions {
  readonly names?: Names | undefined
  /** The name of the column with the weights. */
  readonly weightName?: string | undefined
  /** Receives the columns that were not read: their names, or their numbers from 1. */
  readonly onUnread?: ((columns: ReadonlyArray<string | number>) => void) | undefined
}

const plainWeight = "a weight without a separator of thousands, and with one decimal sign in all lines"

const space = 32
const zero = 48
const point = 46
/** A mantissa below 10^15 divided by one of these is the nearest double. */
const powers = Array.from({ length: 16 }, (_, power) => 10 ** power)

export class EdgeTable {
  /** The delimiter of the first edge. */
  private delimiter: Delimiter = " "
  private isDelimiterGiven = false
  private columns: Columns
  private header: { readonly cells: ReadonlyArray<string>; readonly text: string; readonly line: number } | undefined
  /** The last comment that names a source and a target, without the comment sign. */
  private comment: { readonly text: string; readonly line: number } | undefined
  /** The decimal separator of the weights. */
  private decimal: "." | "," | undefined
  /** The first line with a weight such as `1.200` between semicolons, where a point usually separates thousands. */
  private unclear: number | undefined
  private hasEdges = false
  /** Whether a header names the weights and they are read. */
  private needsWeights = false
  /** The number of cells of the first edge. */
  private width = 0
  /** The largest number of cells in a line. */
  private widest = 0
  private rows = 0
  private description: Description = {}
  private readonly values = new Float64Array(16)

  constructor(
    private readonly ids: IdReader,
    private readonly isWeighted: boolean,
    weightColumn: number,
    private readonly add: TakeEdge,
    private readonly options: TableOptions = {}
  ) {
    this.delimiter = options.names?.delimiter ?? " "
    this.isDelimiterGiven = options.names !== undefined
    this.columns = { source: 0, target: 1, weight: weightColumn, type: -1 }
  }

  take(bytes: Uint8Array, begin: number, end: number, line: number): void {
    const { columns, values } = this
    const count = this.hasEdges && this.options.names === undefined ? this.numbersOf(bytes, begin, end) : -1
    if (count < 2 || count > 3 && count !== this.width) return this.takeText(textOf(bytes, begin, end), line)
    const weight = this.isWeighted && columns.weight >= 0 && columns.weight < count ? values[columns.weight] : undefined
    if (weight !== undefined && !(weight >= 0 && weight < Infinity)) {
      return this.takeText(textOf(bytes, begin, end), line)
    }
    this.rows++
    if (count > this.widest) this.widest = count
    this.add(values[columns.source]!, values[columns.target]!, weight, line, this.description.isUndirected === true)
  }

  /** A header without edges must name its columns. Otherwise it may be an edge that was not read. */
  finish(): void {
    const { hasEdges, header } = this
    if (this.unclear !== undefined && this.decimal !== ".") throw new MalformedLine(this.unclear, plainWeight)
    if (hasEdges) return this.reportUnread()
    if (header === undefined || columnsOf(header.cells) !== undefined) return
    throw new MalformedLine(header.line, expectedId, header.text)
  }

  /** A header says which column has the weights. Without one, the third column may be anything. */
  private reportUnread(): void {
    const { columns: { source, target, type, weight }, description, header, options: { onUnread }, rows, widest } = this
    const read = [source, target, type, this.isWeighted || header !== undefined ? weight : -1]
    const unread = Array.from({ length: widest }, (_, at) => at).filter((at) => !read.includes(at))
    if (unread.length === 0 || description.isKonect === true) return
    if (onUnread !== undefined) return onUnread(unread.map((at) => header?.cells[at] || at + 1))
    if (header === undefined && widest > 3 && rows === widest && weight < 3) {
      throw new RangeError(
        `${rows} lines of ${rows} columns may be an adjacency matrix; a table of edges needs a header`
      )
    }
  }

  /** Reads a line of numbers into `values`. Returns -1 if a cell is anything else. */
  private numbersOf(bytes: Uint8Array, begin: number, end: number): number {
    const { columns, values } = this
    const separator = this.delimiter === " " ? 0 : this.delimiter.charCodeAt(0)
    let count = 0
    for (let at = begin; at < end;) {
      const first = bytes[at]!
      if (first <= space && first !== separator) {
        at++
        continue
      }
      const from = at
      let value = 0
      let fraction = 0
      while (at < end && bytes[at]! >= zero && bytes[at]! < zero + 10) value = value * 10 + (bytes[at++]! - zero)
      if (at === from || count === values.length) return -1
      if (bytes[at] === point && at < end) {
        const whole = ++at
        while (at < end && bytes[at]! >= zero && bytes[at]! < zero + 10) value = value * 10 + (bytes[at++]! - zero)
        fraction = at - whole
        if (fraction > 0 && count === columns.weight) {
          if (this.decimal !== "." && (this.decimal === "," || (this.delimiter === ";" && this.isWeighted))) return -1
          this.decimal = "."
        }
      }
      if (at - from > 15 || (at < end && bytes[at]! > space && bytes[at] !== separator)) {
        // long, or with an exponent: only a weight may lose digits
        if (count === columns.source || count === columns.target) return -1
        while (at < end && bytes[at]! > space && bytes[at] !== separator) at++
        value = count === columns.weight && this.isWeighted ? Number(textOf(bytes, from, at)) : 0
        if (Number.isNaN(value)) return -1
        fraction = 0
      }
      values[count++] = fraction === 0 ? value : value / powers[fraction]!
      if (separator === 0) continue
      while (at < end && bytes[at]! <= space && bytes[at] !== separator) at++
      if (at < end && bytes[at++] !== separator) return -1
    }
    return this.isEdge(count) ? count : -1
  }

  private isEdge(count: number): boolean {
    const { source, target } = this.columns
    const { values } = this
    return count > source && count > target && Number.isInteger(values[source]) && Number.isInteger(values[target])
  }

  private takeText(text: string, line: number): void {
    const trimmed = text.trim()
    if (trimmed === "") return
    if (isComment(trimmed)) return this.takeComment(trimmed, line)
    if (!this.hasEdges) {
      const given = givenDelimiter(trimmed)
      if (given !== undefined) {
        this.delimiter = given
        this.isDelimiterGiven = true
        return
      }
      const isAsHeader = this.header !== undefined && this.delimiter !== " " && text.includes(this.delimiter)
      if (!this.isDelimiterGiven && !isAsHeader) this.delimiter = delimiterOf(text)
    }
    const cells = cellsOf(this.withoutAttributes(text), this.delimiter)
    if (cells === undefined) throw new MalformedLine(line, "a quote that ends on its line")
    if (cells.every((cell) => cell === "")) return
    if (!this.hasEdges && this.isHeader(cells, line)) return this.takeHeader(cells, trimmed, line)
    this.takeCells(cells, line)
  }

  private takeComment(text: string, line: number): void {
    const { delimiter, hasEdges, options: { names } } = this
    const said = text.replace(/^[#%]+\s*/, "")
    if (!hasEdges && columnsOf(said.split(/[\s,;|]+/)) !== undefined) this.comment = { text: said, line }
    else if (names !== undefined && /^[#%][\p{L}\p{N}]/u.test(text)) {
      const count = cellsOf(text, delimiter)?.length ?? 0
      if (delimiter === " " ? count === (hasEdges ? this.width : 2) : count > 1) {
        throw new MalformedLine(line, "quotes around a name that begins with # or %, or a blank in a comment")
      }
    }
    if (hasEdges) return
    this.description = described(this.description, text)
    if (this.description.isBipartite === true && names === undefined) {
      throw new MalformedLine(line, "one set of vertices, and the columns of a bipartite graph number two")
    }
  }

  /** Replaces the attributes that NetworkX writes after an edge, as in `1 2 {'weight': 3}`, by the weight. */
  private withoutAttributes(text: string): string {
    const at = this.delimiter === " " && text.trimEnd().endsWith("}") ? text.search(/\s\{['}]/) : -1
    if (at < 0) return text
    const after = text.slice(at).split(`'${this.options.weightName ?? "weight"}':`)[1]
    const other = /\{\}\s*$/.test(text) ? "" : "{...}"
    return `${text.slice(0, at)} ${after?.split(/[,}]/)[0] ?? other}`
  }

  private isHeader(cells: ReadonlyArray<string>, line: number): boolean {
    const { names } = this.options
    return names === undefined ? cells.every((cell) => !/^[-+]?\d/.test(cell)) : line <= names.headerLines
  }

  private takeHeader(cells: ReadonlyArray<string>, text: string, line: number): void {
    const columns = columnsOf(cells)
    if (this.header !== undefined && (columns === undefined || columnsOf(this.header.cells) !== undefined)) {
      throw new MalformedLine(line, expectedId)
    }
    if (columns !== undefined) this.columns = columns
    this.header = { cells, text, line }
  }

  private takeCells(cells: ReadonlyArray<string>, line: number): void {
    if (!this.hasEdges) {
      this.splitHeader(cells.length)
      this.begin(cells)
    }
    const { header } = this
    let count = cells.length
    while (count > 0 && cells[count - 1] === "") count--
    const { source, target, type, weight } = this.columns
    if (header !== undefined ? count > header.cells.length : count > 3 && count !== this.width) {
      throw new MalformedLine(
        line,
        `as many columns as ${header === undefined ? "the first edge has" : "the header names"}`
      )
    }
    if (count < 2) throw new MalformedLine(line, "a source, a target and perhaps a weight")
    const from = this.vertexOf(cells[source] ?? "", "source", line)
    const to = this.vertexOf(cells[target] ?? "", "target", line)
    const weighs = this.isWeighted ? this.weightOf(cells[weight], line) : undefined
    if (weighs === undefined && this.needsWeights) throw new MalformedLine(line, "a weight in the column of weights")
    this.rows++
    this.widest = Math.max(this.widest, count)
    this.add(from, to, weighs, line, this.description.isUndirected === true || /^undirected$/i.test(cells[type] ?? ""))
  }

  private vertexOf(cell: string, end: "source" | "target", line: number): number {
    const { names } = this.options
    const isMissing = cell === "" || (cell.startsWith("#") && !isComment(cell))
    const number = names === undefined ? this.ids.read(cell) : isMissing ? undefined : names.read(cell, end)
    if (number === undefined) throw new MalformedLine(line, names === undefined ? expectedId : `the name of a ${end}`)
    return number
  }

  /**
   * Splits the header, or a comment in its place, with the delimiter of the first edge if this gives the same number of
   * columns. Names may contain blanks.
   */
  private splitHeader(width: number): void {
    const { comment, delimiter, header } = this
    const { line, text } = header ?? comment ?? { line: 0, text: "" }
    const cells = cellsOf(text, delimiter) ?? []
    if (cells.length !== width || (header === undefined && columnsOf(cells) === undefined)) return
    this.header = undefined
    this.takeHeader(cells, text, line)
  }

  /** The first edge decides what the header means. */
  private begin(cells: ReadonlyArray<string>): void {
    const { header, isWeighted, options: { weightName } } = this
    if (weightName !== undefined && header !== undefined) {
      this.columns = { ...this.columns, weight: header.cells.indexOf(weightName) }
      if (this.columns.weight < 0) throw new MalformedLine(header.line, `a column \`${weightName}\``, header.text)
    }
    const { columns } = this
    this.hasEdges = true
    this.width = cells.length
    if (header === undefined) return
    const names = header.cells.filter((cell) => cell !== "")
    const isNamed = columnsOf(header.cells) !== undefined
    this.needsWeights = isNamed && isWeighted && columns.weight >= 0
    if (!isNamed && names.length < 2) { // a title
      this.header = undefined
      return
    }
    if (!isNamed && cells.length > 2) {
      throw new MalformedLine(header.line, "a header that calls two columns `source` and `target`", header.text)
    }
    if (isNamed && isWeighted && columns.weight < 0 && names.length > 2) {
      throw new MalformedLine(header.line, "a header that calls a column `weight`", header.text)
    }
  }

  /**
   * A decimal comma is read as a point. Commas and points can also separate thousands. So a table has one of them, and
   * in a table with semicolons `1,000` alone is 1, and `1.000` alone is refused.
   */
  private weightOf(cell: string | undefined, line: number): number | undefined {
    if (cell === undefined || cell === "") return undefined
    const sign = /^[-+]?\d*([.,])\d+(?:[eE][-+]?\d+)?$/.exec(cell)?.[1]
    if (this.delimiter === ";" && this.decimal === undefined && /^[-+]?[1-9]\d{0,2}\.\d{3}$/.test(cell)) {
      this.unclear ??= line
    } else if (sign === "." || sign === ",") {
      const isUnclear = this.decimal === undefined && this.delimiter !== ";" && /^[-+]?[1-9]\d{0,2},\d{3}$/.test(cell)
      if (isUnclear || this.decimal !== undefined && this.decimal !== sign) {
        throw new MalformedLine(line, plainWeight)
      }
      this.decimal = sign
    }
    const weight = Number(sign === "," ? cell.replace(",", ".") : cell)
    if (!Number.isFinite(weight)) throw new MalformedLine(line, "a weight that is a number")
    if (weight < 0) throw new MalformedLine(line, "a weight that is not negative")
    return weight
  }
}
