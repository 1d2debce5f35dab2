/**
 * Formats whose header has the numbers of vertices and edges: DIMACS, Matrix Market and METIS. Their vertices are 1, 2,
 * 3 ... up to this number. A file with more or fewer edges is refused.
 */
import type { TakeEdge } from "./EdgeTable.js"
import type { Line } from "./Lines.js"
import { Lines, MalformedLine } from "./Lines.js"

export type DeclaredFormat = "dimacs" | "matrix-market" | "metis"

/** Returns the format that the first line of a file declares, or undefined. METIS files declare none. */
export const recognised = (firstLine: string): DeclaredFormat | undefined =>
  /^%%?MatrixMarket\s/i.test(firstLine)
    ? "matrix-market"
    : /^(c(\s|$)|p\s+[a-z]+\s+\d+\s+\d+\s*$)/.test(firstLine)
    ? "dimacs"
    : undefined

/** Maximum number of vertices for each edge, above a minimum. A graph with more needs a list of vertices. */
const verticesAnEdge = 16
const fewVertices = 2 ** 20

/** DIMACS lines about vertices: `n 1 s` is the source of a flow. */
const aboutVertices = ["n", "v", "d", "x"]

const hashOf = (source: number, target: number): number =>
  Math.imul(Math.imul(source, 0x9e3779b1) >>> 7, Math.imul(target, 0x85ebca6b) >>> 11)

export interface DeclaredOptions {
  readonly isWeighted: boolean
  /** Whether the vertices come from a list. */
  readonly isListed: boolean
  readonly add: TakeEdge
  readonly warn: ((warning: string) => void) | undefined
}

export class DeclaredEdges {
  /** The number of vertices in the header. */
  vertices: number | undefined
  private edges = 0
  /** The number of lines, or entries of rows, that were edges. */
  private found = 0
  private isSymmetric = false
  private isPattern = false
  /** For METIS: the vertex of the next line, and whether neighbours have weights. */
  private row = 0
  private hasWeights = false
  /** For METIS: 0 if each entry has its reverse, and almost never otherwise. */
  private imbalance = 0
  /** How often each edge may occur. */
  private repeats: ReadonlyArray<number> = [1]
  private readonly lines: Lines

  constructor(private readonly format: DeclaredFormat, private readonly options: DeclaredOptions) {
    this.lines = new Lines((line) => this[format](line), {
      comments: { dimacs: "c", "matrix-market": "%", metis: "%" }[format],
      ignored: format === "dimacs" ? aboutVertices : [],
      keepsEmpty: format === "metis",
      onComment: (text, line) => {
        if (format === "matrix-market" && /^%%?MatrixMarket/i.test(text) && (line === 1 || text.startsWith("%%"))) {
          this.head(text, line)
        }
      }
    })
  }

  take(bytes: Uint8Array, begin: number, end: number, line: number): void {
    this.lines.split(bytes, begin, end, line)
  }

  finish(): void {
    const { edges, found, repeats, vertices } = this
    if (vertices === undefined) throw new MalformedLine(1, `how many vertices there are, as ${this.format} has it`)
    if (this.format === "metis" && found === edges && edges > 0 && this.imbalance === 0) {
      this.options.warn?.(
        `the header declares ${edges} edges, and the file has ${
          Math.ceil(found / 2)
        } in both directions; it may be incomplete`
      )
    }
    if (repeats.some((times) => found === edges * times)) return
    throw new RangeError(`the header declares ${edges} edges, and the file has ${found}; it may be incomplete`)
  }

  private dimacs({ fields, number, word }: Line): void {
    if (word.startsWith("p ") && fields.length === 2) {
      // graphs for colouring list each edge once or in both directions
      if (word !== "p sp") this.repeats = [1, 2, 0.5]
      return this.declare(fields.at(0)!, fields.at(1)!, number)
    }
    const isArc = word === "a" && fields.length >= 2 && fields.length <= 3
    const isEdge = (word === "e" || word === "") && fields.length >= 2 && fields.length <= 3
    if (this.vertices === undefined || !isArc && !isEdge) {
      throw new MalformedLine(number, "`p sp VERTICES EDGES` and then `a SOURCE TARGET WEIGHT`")
    }
    this.found++
    this.add(fields.at(0)!, fields.at(1)!, fields.at(2), number, isEdge)
  }

  private head(text: string, line: number): void {
    const [, object, format, field = "", symmetry = ""] = text.toLowerCase().trim().split(/\s+/)
    const isKnown = object === "matrix" && format === "coordinate" &&
      ["pattern", "integer", "real", "double"].includes(field) &&
      ["general", "symmetric", "skew-symmetric"].includes(symmetry)
    if (!isKnown) {
      throw new MalformedLine(line, "`%%MatrixMarket matrix coordinate pattern|integer|real general|symmetric`", text)
    }
    this.isPattern = field === "pattern"
    this.isSymmetric = symmetry !== "general"
  }

  private "matrix-market"({ fields, number, word }: Line): void {
    if (word !== "" || fields.length < 2 || fields.length > (this.isPattern && this.vertices !== undefined ? 2 : 3)) {
      throw new MalformedLine(number, this.isPattern ? "a row and a column" : "a row, a column and a weight")
    }
    if (this.vertices === undefined) {
      if (fields.length < 3) throw new MalformedLine(number, "how many rows, columns and entries there are")
      if (fields.at(0) !== fields.at(1)) {
        throw new MalformedLine(number, "a square matrix: a row and a column for each vertex")
      }
      return this.declare(fields.at(0)!, fields.at(2)!, number)
    }
    this.found++
    this.add(fields.at(0)!, fields.at(1)!, fields.at(2), number, this.isSymmetric)
  }

  private metis({ fields, number, word }: Line): void {
    if (this.vertices === undefined) {
      if (word !== "" || fields.length < 2) throw new MalformedLine(number, "how many vertices and edges there are")
      const flags = fields.at(2) ?? 0
      // GAP's converter sets the flag for vertex sizes without writing any, so the flag is ignored
      if (Math.floor(flags / 10) % 10 === 1) throw new MalformedLine(number, "vertices without weights")
      this.hasWeights = flags % 10 === 1
      this.repeats = [2, 1] // some files list directed edges once
      return this.declare(fields.at(0)!, fields.at(1)!, number)
    }
    const width = this.hasWeights ? 2 : 1
    if (this.row >= this.vertices && fields.length === 0) return
    if (word !== "" || this.row >= this.vertices || fields.length % width !== 0) {
      throw new MalformedLine(number, `the neighbours of one of ${this.vertices} vertices`)
    }
    this.row++
    for (let i = 0; i < fields.length; i += width) {
      this.found++
      this.imbalance = (this.imbalance + hashOf(this.row, fields.at(i)!) - hashOf(fields.at(i)!, this.row)) | 0
      this.add(this.row, fields.at(i)!, this.hasWeights ? fields.at(i + 1) : undefined, number, false)
    }
  }

  private declare(vertices: number, edges: number, line: number): void {
    const isCount = (count: number): boolean => Number.isSafeInteger(count) && count >= 0
    if (this.vertices !== undefined || !isCount(vertices) || !isCount(edges)) {
      throw new MalformedLine(line, "how many vertices and edges there are, once")
    }
    const most = Math.max(fewVertices, verticesAnEdge * edges)
    if (vertices > most && !this.options.isListed) {
      throw new MalformedLine(
        line,
        `at most ${most} vertices where there are ${edges} edges, or a list of the vertices`
      )
    }
    this.vertices = vertices
    this.edges = edges
  }

  private add(source: number, target: number, weight: number | undefined, line: number, isBothWays: boolean): void {
    const { add, isWeighted } = this.options
    const isVertex = (id: number): boolean => Number.isInteger(id) && id >= 1 && id <= this.vertices!
    if (!isVertex(source) || !isVertex(target)) throw new MalformedLine(line, `vertices from 1 to ${this.vertices}`)
    if (isWeighted && weight !== undefined && !(weight >= 0 && weight < Infinity)) {
      throw new MalformedLine(line, "a weight that is not negative")
    }
    add(source, target, isWeighted ? weight : undefined, line, isBothWays)
  }
}
