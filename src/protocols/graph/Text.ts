/**
 * Reads graphs from text, piece by piece, so that a file need not fit into memory as a string. A line that cannot be
 * read is refused with its number and its text.
 *
 * | format | lines | vertices |
 * |---|---|---|
 * | `edges` | `source target [weight]`, as in Graphalytics' `.e`, GAP's `.el` and `.wel`, and SNAP; `#` and `%` start a comment. CSV with commas, semicolons, tabs or bars, with or without a header | those that edges name |
 * | `dimacs` | `p sp VERTICES EDGES`, `a source target weight`; `p edge VERTICES EDGES`, `e one other`; `c` starts a comment | 1, 2, 3 ... |
 * | `matrix-market` | `%%MatrixMarket matrix coordinate ...`, `rows columns entries`, `row column [weight]` | the same |
 * | `metis` | `vertices edges [format]`, then for each vertex `neighbour [weight] neighbour [weight] ...` | the same |
 *
 * DIMACS and Matrix Market are recognised by their first line, whatever format was requested. The edges of a table lead
 * both ways if a comment says so, as `% sym` of KONECT and `# Undirected graph` of SNAP do.
 *
 * @since 0.1.0
 */
import type { Delimiter } from "./Cells.js"
import { cellsOf, delimiterOf, givenDelimiter, idColumnOf, isComment } from "./Cells.js"
import type { DeclaredFormat } from "./Declared.js"
import { DeclaredEdges, recognised } from "./Declared.js"
import { EdgeTable } from "./EdgeTable.js"
import type { Graph, Options } from "./Graph.js"
import { make } from "./Graph.js"
import { Growing } from "./Growing.js"
import type { Ids } from "./Ids.js"
import { IdReader, idsOf, numbered, placesIn } from "./Ids.js"
import { Lines, MalformedLine, textOf } from "./Lines.js"
import { listedOnce } from "./listedOnce.js"

export {
  /**
   * @since 0.1.0
   * @category errors
   */
  MalformedLine
} from "./Lines.js"

/**
 * @since 0.1.0
 * @category models
 */
export type Format = "edges" | DeclaredFormat

/**
 * Returns the format for a file name, by its extension in upper or lower case. Defaults to `edges`.
 *
 * @since 0.1.0
 * @category accessors
 */
export const formatOf = (file: string): Format =>
  /\.gr$/i.test(file)
    ? "dimacs"
    : /\.mtx$/i.test(file)
    ? "matrix-market"
    : /\.(graph|metis)$/i.test(file)
    ? "metis"
    : "edges"

/**
 * Reads the ids of vertices, one in each line, in any order. In a table with a header it reads the column `id`. Call
 * `push` with the bytes, then `finish` or `ids`. All throw `MalformedLine`.
 *
 * @since 0.1.0
 * @category readers
 */
export class VertexReader {
  private readonly reader = new IdReader()
  private readonly numbers = new Growing()
  private delimiter: Delimiter = " "
  /** Whether a line `sep=` or the header has shown the delimiter. */
  private isDelimiterGiven = false
  private unread: { readonly text: string; readonly line: number } | undefined
  private column = 0
  private width = 1
  private readonly lines = new Lines(() => {}, {
    comments: "",
    onBytes: (bytes, begin, end, line) => this.take(textOf(bytes, begin, end).trim(), line)
  })

  push(bytes: Uint8Array): void {
    this.lines.push(bytes)
  }

  /** Returns the ids in ascending order. Refuses ids above 2^53 - 1, which `ids` can read. */
  finish(): Float64Array {
    const ids = this.ids()
    if (ids instanceof Float64Array) return ids
    throw new MalformedLine(this.lines.count, `vertices up to 2^53 - 1, and ${ids.at(-1)} is larger`)
  }

  /** Returns the exact ids in ascending order. */
  ids(): Ids {
    this.lines.finish()
    if (this.numbers.length === 0 && this.unread !== undefined) {
      throw new MalformedLine(this.unread.line, expectedVertex, this.unread.text)
    }
    const ids = idsOf(this.numbers.finish().slice(), this.reader)
    for (let i = 1; i < ids.length; i++) {
      if (ids[i] === ids[i - 1]) {
        throw new MalformedLine(this.lines.count, `each vertex once, and ${ids[i]} is there twice`)
      }
    }
    return ids
  }

  private take(text: string, line: number): void {
    if (text === "" || isComment(text)) return
    const isFirst = this.numbers.length === 0
    const given = isFirst ? givenDelimiter(text) : undefined
    if (given !== undefined) {
      this.delimiter = given
      this.isDelimiterGiven = true
      return
    }
    if (isFirst && !this.isDelimiterGiven) this.delimiter = delimiterOf(text)
    const cells = cellsOf(text, this.delimiter)
    if (cells === undefined) throw new MalformedLine(line, "a quote that ends on its line", text)
    if (cells.every((cell) => cell === "")) return
    const id = this.reader.read(cells[this.column] ?? "")
    if (id !== undefined && cells.every((cell, at) => cell === "" || at < this.width)) return this.numbers.push(id)
    if (!isFirst || id !== undefined || /^[-+]?\d/.test(text)) throw new MalformedLine(line, expectedVertex)
    // a title or a header
    this.unread ??= { text, line }
    for (const delimiter of this.isDelimiterGiven ? [this.delimiter] : ["\t", ";", ",", "|", " "] as const) {
      const header = cellsOf(text, delimiter) ?? []
      const column = header.length > 1 ? idColumnOf(header) : -1
      if (column < 0) continue
      this.delimiter = delimiter
      this.isDelimiterGiven = true
      this.column = column
      this.width = header.length
      return
    }
  }
}

const expectedVertex = "one vertex, an integer from 0 to 2^64 - 1, or a header with a column `id`"

/**
 * `names` are those of a vertex file, and an edge to any other vertex is refused. Without them, the vertices are those
 * that edges name, or as many as the header says.
 *
 * @since 0.1.0
 * @category models
 */
export interface ReaderOptions extends Pick<Options, "isDirected" | "keepsLoops" | "keepsParallel" | "onRemoved"> {
  readonly format?: Format | undefined
  readonly names?: Float64Array | BigUint64Array | undefined
  /**
   * Whether weights are read. Then either each edge has a weight that is not negative, or no edge has one. Defaults to
   * true.
   */
  readonly isWeighted?: boolean | undefined
  /** The column of the weights in a table without a header, counted from 0. Defaults to 2. */
  readonly weightColumn?: number | undefined
  /**
   * The name of the column with the weights. Defaults to `weight`, or a common name for it.
   *
   * @since 0.3.0
   */
  readonly weightName?: string | undefined
  /**
   * Receives the columns of a table that were not read, at the end: their names, or their numbers from 1. Without this
   * function, a table that has the shape of an adjacency matrix is refused.
   *
   * @since 0.3.0
   */
  readonly onUnread?: ((columns: ReadonlyArray<string | number>) => void) | undefined
  /**
   * Receives each doubt about a file that is read nevertheless.
   *
   * @since 0.3.0
   */
  readonly warn?: ((warning: string) => void) | undefined
}

/**
 * Reads edges. Call `push` with the bytes, then `finish`. Both throw `MalformedLine`, and a `RangeError` if the file as
 * a whole is invalid.
 *
 * @since 0.1.0
 * @category readers
 */
export class EdgeReader {
  private readonly ids = new IdReader()
  private readonly sources = new Growing()
  private readonly targets = new Growing()
  private readonly weights = new Growing()
  /** Whether edges have weights. The first edge decides it for all. */
  private hasWeights: boolean | undefined
  private readonly placeOf: ((id: number) => number) | undefined
  private readonly table: EdgeTable
  private declared: DeclaredEdges | undefined
  private isBegun = false
  private readonly lines = new Lines(() => {}, {
    comments: "",
    onBytes: (bytes, begin, end, line) => {
      if (!this.isBegun) this.begin(textOf(bytes, begin, Math.min(end, begin + 256)).trim())
      if (this.declared === undefined) this.table.take(bytes, begin, end, line)
      else this.declared.take(bytes, begin, end, line)
    }
  })

  constructor(private readonly options: ReaderOptions) {
    const { isWeighted = true, names, onUnread, weightColumn = 2, weightName } = options
    if (names !== undefined) this.placeOf = placesIn(names, this.ids)
    this.table = new EdgeTable(this.ids, isWeighted, weightColumn, this.add, { onUnread, weightName })
  }

  push(bytes: Uint8Array): void {
    this.lines.push(bytes)
  }

  finish(): Graph {
    this.lines.finish()
    const { declared, hasWeights, options: { format, names, ...options }, sources, targets, weights } = this
    if (declared === undefined) this.table.finish()
    else declared.finish()
    if (!this.isBegun && format !== undefined && format !== "edges") throw new MalformedLine(1, `a graph in ${format}`)
    const { ids, ...ends } = names !== undefined
      ? { ids: names, sources: new Uint32Array(sources.finish()), targets: new Uint32Array(targets.finish()) }
      : declared?.vertices !== undefined
      ? {
        ids: new Float64Array(declared.vertices).map((_, position) => position + 1),
        sources: new Uint32Array(sources.finish()),
        targets: new Uint32Array(targets.finish())
      }
      : numbered(sources.finish(), targets.finish(), this.ids)
    const edges = { ...ends, weights: hasWeights === true ? weights.finish().slice() : undefined }
    return make({
      ...options,
      ...(ids instanceof Float64Array ? { names: ids } : { ids }),
      vertices: ids.length,
      edges: options.isDirected ? edges : listedOnce(ids.length, edges)
    })
  }

  /** The first line with content decides the format. */
  private begin(firstLine: string): void {
    const { format = "edges", isWeighted = true, names, warn } = this.options
    const found = recognised(firstLine) ?? (format === "edges" ? undefined : format)
    if (firstLine === "" && found !== "metis") return
    this.isBegun = true
    if (found === "matrix-market" && !/^%(?:%|MatrixMarket\s)/i.test(firstLine)) {
      throw new MalformedLine(1, "`%%MatrixMarket matrix coordinate ...`")
    }
    if (found === undefined) return
    this.declared = new DeclaredEdges(found, { isWeighted, isListed: names !== undefined, add: this.add, warn })
  }

  private readonly add = (
    source: number,
    target: number,
    weight: number | undefined,
    line: number,
    isBothWays: boolean
  ): void => {
    this.hasWeights ??= weight !== undefined
    if (this.hasWeights !== (weight !== undefined)) throw new MalformedLine(line, "a weight at every edge, or at none")
    const [from, to] = [this.numberOf(source, line), this.numberOf(target, line)]
    this.keep(from, to, weight)
    if (isBothWays && this.options.isDirected && from !== to) this.keep(to, from, weight)
  }

  private keep(from: number, to: number, weight: number | undefined): void {
    this.sources.push(from)
    this.targets.push(to)
    if (weight !== undefined) this.weights.push(weight)
  }

  /** Returns the position of a vertex, or its id if positions are assigned at the end. */
  private numberOf(id: number, line: number): number {
    if (this.placeOf === undefined) return this.declared === undefined ? id : id - 1
    const position = this.placeOf(id)
    if (position < 0) {
      throw new MalformedLine(line, `vertices of the list, and ${id < 0 ? this.ids.large[-id - 1] : id} is not in it`)
    }
    return position
  }
}
