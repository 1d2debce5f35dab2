/**
 * Finds the format of a graph file: by what its first lines say, then by its name, then by the shape of its table. A
 * shape that fits several formats is refused, or read with a warning.
 */
import type { Description } from "../../../protocols/graph/Cells.js"
import { columnsOf, described, isComment } from "../../../protocols/graph/Cells.js"
import { recognised } from "../../../protocols/graph/Declared.js"
import type { Names } from "../../../protocols/graph/EdgeTable.js"
import { formatOf } from "../../../protocols/graph/Text.js"
import { entryOf, listStart, matrixOf } from "./adjacency.js"
import { type Row, rowsOf } from "./rows.js"

export const formats = [
  "auto",
  "edges",
  "adjacency-list",
  "adjacency-matrix",
  "graphml",
  "gml",
  "pajek",
  "dimacs",
  "matrix-market",
  "metis"
] as const

type Format = Exclude<(typeof formats)[number], "auto">

/** What the user has said about a file. */
export interface Choices {
  readonly file: string
  readonly format: (typeof formats)[number]
  /** Whether all vertices are names, even those that look like numbers. */
  readonly hasNames: boolean
  /** Whether the first line of a table is a header. */
  readonly hasHeader: boolean | undefined
  /** Whether a file lists the vertices. */
  readonly isListed: boolean
  readonly warn: (warning: string) => void
}

export interface Layout {
  readonly format: Format
  readonly description: Description
  /** Present for a table whose vertices have names. */
  readonly names?: Omit<Names, "read"> | undefined
  /** Whether the user or the name of the file says that it is a table of edges. */
  readonly isKnown?: boolean
  /** The number of a line that is a header of numbers, which a reader would take for an edge. */
  readonly numericHeader?: number
}

/** `head` has the first lines of the file, or all of them if `isWhole`. Throws a `RangeError` or a `MalformedLine`. */
export const layoutOf = (head: string, isWhole: boolean, choices: Choices): Layout => {
  const lines = head.split("\n").map((line) => line.trim()).filter((line) => line !== "")
  const end = lines.findIndex((line) => !isComment(line))
  const content = end < 0 ? [] : lines.slice(end)
  const said = choices.format === "auto" ? byContent(lines[0] ?? "", content) ?? byName(choices.file) : choices.format
  if (said !== undefined && said !== "edges" && !said.startsWith("adjacency")) return { format: said, description: {} }
  const description = lines.slice(0, end < 0 ? undefined : end).reduce<Description>(described, {})
  if (said !== undefined && said !== "edges") return { format: said, description }

  const isKnown = said === "edges" || description.isKonect === true
  if (!isKnown) refuseTgf(content, choices.file)
  const isList = (line: string) => listStart.test(line) && !/\s\{'.*\}$/.test(line) // not the attributes of NetworkX
  if (!isKnown && content.length > 0 && content.every((line) => isComment(line) || isList(line))) {
    return { format: "adjacency-list", description }
  }
  const { delimiter, rows } = rowsOf(head)
  if (!isKnown && isMatrix(rows, isWhole, choices)) return { format: "adjacency-matrix", description }
  const [first] = rows
  if (first !== undefined && first.cells.every(isId)) {
    if (choices.hasHeader === true) {
      const rest = head.split("\n").with(first.line - 1, "").join("\n")
      return { ...layoutOf(rest, isWhole, { ...choices, hasHeader: false }), numericHeader: first.line }
    }
    const other = choices.hasHeader === undefined && !isKnown ? otherMeaning(rows, isWhole, delimiter) : undefined
    if (other !== undefined) choices.warn(`line ${first.line} is read as an edge; if it ${other}, add --header yes`)
  }
  const header = headerOf(rows, choices)
  const body = rows.slice(header.rows)
  if (!isKnown && !header.isNamed) {
    refuseRelations(body, choices.file)
    refuseLists(body)
  }
  const { source = 0, target = 1 } = (header.isNamed && columnsOf(rows[header.rows - 1]!.cells)) || {}
  const ends = body.map(({ cells }) => [cells[source] ?? "", cells[target] ?? ""])
  if (!choices.hasNames && description.isBipartite !== true && !areNames(ends, choices)) {
    return { format: "edges", description, isKnown }
  }
  if (header.doubt !== undefined) choices.warn(header.doubt)
  return { format: "edges", description, isKnown, names: { delimiter, headerLines: rows[header.rows - 1]?.line ?? 0 } }
}

/** The Trivial Graph Format has the vertices, a line with `#`, and the edges. */
const refuseTgf = (content: ReadonlyArray<string>, file: string): void => {
  const at = content.indexOf("#")
  const ids = new Set(content.slice(0, Math.max(0, at)).map((line) => line.split(/\s+/)[0]))
  const edges = content.slice(at + 1)
  const isAlike = ids.size === at && edges.length > 0 &&
    edges.every((line) => line.split(/\s+/, 2).every((id) => ids.has(id)))
  if (!isAlike && !/\.tgf$/i.test(file)) return
  throw new RangeError(
    "looks like the Trivial Graph Format; keep only the lines after #, or add --format edges if all lines are edges"
  )
}

/** In `a -- b`, and in Cytoscape's `a pp b`, the target is the third column. */
const refuseRelations = (body: ReadonlyArray<Row>, file: string): void => {
  const hasSigns = body.length > 0 && body.every(({ cells }) => cells.length > 2 && /^<?[-=]+>?$/.test(cells[1]!))
  if (!hasSigns && !/\.sif$/i.test(file)) return
  throw new RangeError(
    "column 2 looks like the kind of each edge; add a header such as `source kind target`, " +
      "and --undirected if the edges have no direction, or add --format edges if it is the target"
  )
}

/** Returns what else a first row of integers may be. */
const otherMeaning = ([first, ...others]: ReadonlyArray<Row>, isWhole: boolean, delimiter: string) => {
  const { cells } = first!
  const ends = others.flatMap((row) => row.cells.slice(0, 2).map(Number))
  if (ends.length === 0) return undefined
  if (delimiter !== " " && cells.every((cell, at) => cell === String(at)) && !ends.some((end) => end <= 1)) {
    return "numbers the columns"
  }
  const [vertices = 0, edges = 0] = cells.map(Number)
  const isCount = isWhole ? edges === others.length : edges > Math.max(vertices, others.length)
  return cells.length === 2 && isCount && ends.every((end) => end <= vertices)
    ? "counts the vertices and the edges"
    : undefined
}

const byContent = (first: string, content: ReadonlyArray<string>): Format | undefined => {
  const start = content.slice(0, 20).join("\n")
  if (/^<(?:\?xml|!--|!DOCTYPE|(?:\w+:)?graphml\b|gexf\b)/.test(start)) return "graphml"
  if (/^\*(?:vertices\s+\d|network\b)/im.test(start)) return "pajek"
  if (/^(?:\w+\s+(?:"[^"]*"|[\d.]+)\s+)*graph\s*\[/.test(start)) return "gml"
  const other = /^(?:strict\s+)?(?:di)?graph\b[^\n{]*\s*\{/i.test(start)
    ? "DOT"
    : /^(?:\{\s*"|\[\s*[[{])/.test(start) && "JSON"
  if (other) throw new RangeError(`is in the format ${other}; convert it to GraphML, GML or a table of edges`)
  // a table may begin with an edge from a vertex `c`
  const declared = recognised(first)
  return declared !== "dimacs" || content.some((line) => /^p\s+[a-z]+\s+\d+\s+\d+$/.test(line)) ? declared : undefined
}

const extensions: ReadonlyArray<readonly [RegExp, Format]> = [
  [/\.graphml$/i, "graphml"],
  [/\.gml$/i, "gml"],
  [/\.(?:paj|pajek)$/i, "pajek"],
  [/\.(?:adjlist|adjacency-list)$/i, "adjacency-list"],
  [/\.(?:e|wel)$/i, "edges"]
]

const byName = (file: string): Format | undefined =>
  extensions.find(([pattern]) => pattern.test(file))?.[1] ?? (formatOf(file) === "edges" ? undefined : formatOf(file))

/** A few edges with many columns are square too. But a matrix has labels, only 0 and 1, or a diagonal of 0. */
const isMatrix = (all: ReadonlyArray<Row>, isWhole: boolean, { warn }: Choices): boolean => {
  const { labels, rows } = matrixOf(all)
  const entries = rows.map(({ cells }) => cells.map(entryOf))
  const size = labels?.length ?? entries[0]?.length ?? 0
  // equal labels on both sides show a matrix, even if it has a mistake
  const above = new Set(labels?.map((label) => label.toLowerCase()))
  const matching = new Set(rows.flatMap(({ label = "" }) => above.has(label.toLowerCase()) ? [label] : []))
  if (all.slice(0, 2).some(({ cells }) => cells[0] === "") && matching.size > Math.max(1, rows.length / 2)) return true
  if (rows.length === 0 || entries.some((row) => row.some(Number.isNaN))) return false
  const isSquare = isWhole ? rows.length === size : rows.length <= size
  if (size > 1 && isSquare && rows.every(({ label }) => label !== undefined && labels!.includes(label))) return true
  if (size < 3 || entries.some((row) => row.length !== size) || (labels && columnsOf(labels) && labels.length < 4)) {
    return false
  }
  const isBinary = entries.every((row) => row.every((entry) => entry === 0 || entry === 1))
  const isHollow = entries.every((row, at) => row[at] === 0)
  if (isSquare && (isBinary || (isHollow && size > 3))) {
    if (labels === undefined) warn(`read as an adjacency matrix of the vertices 0 to ${size - 1}`)
    return true
  }
  if (labels !== undefined && columnsOf(labels) !== undefined) return false
  if (size > 3 ? !isSquare && !isBinary : !isSquare || !isHollow) return false
  throw new RangeError(
    `its ${size} columns may be an adjacency matrix or a table of edges; add --format adjacency-matrix or --format edges`
  )
}

/** The lines of a table of edges have equal lengths, except for a missing weight. */
const refuseLists = (rows: ReadonlyArray<Row>): void => {
  const lengths = rows.map(({ cells, text }) => /\s\{.*\}\s*$/.test(text) ? 3 : cells.length)
  const odd = lengths.findIndex((length) => length !== lengths[0] && Math.max(length, lengths[0]!) > 3)
  if (odd < 0) return
  throw new RangeError(
    `line ${rows[odd]!.line} has ${lengths[odd]} columns, and line ${rows[0]!.line} has ${lengths[0]}; ` +
      "if each line lists the neighbours of a vertex, add --format adjacency-list"
  )
}

interface Header {
  /** The number of rows before the first edge. */
  readonly rows: number
  /** Whether the last of them names the columns of the sources and the targets. */
  readonly isNamed: boolean
  /** A warning, if the vertices have names and the first row could be an edge as well as a header. */
  readonly doubt?: string
}

const isId = (cell: string): boolean => /^\+?\d+(?:\.0*)?$/.test(cell)

/** `a b` and `node1 node2` may be headers or edges. They are edges if one of the names occurs again. */
const headerOf = (all: ReadonlyArray<Row>, { hasHeader }: Choices): Header => {
  const isPlain = ({ cells }: Row) =>
    columnsOf(cells) !== undefined && cells.some((cell) => /source|src|from/i.test(cell))
  const hasTitle = all.length > 1 && (all[0]!.cells.length === 1 || (isPlain(all[1]!) && !isPlain(all[0]!)))
  const titles = hasTitle && !/^[-+]?\d/.test(all[0]!.text) && hasHeader !== false ? 1 : 0
  const [first, ...others] = all.slice(titles)
  if (first === undefined) return { rows: 0, isNamed: false }
  const columns = columnsOf(first.cells)
  const [header, edge] = [{ rows: titles + 1, isNamed: columns !== undefined }, { rows: titles, isNamed: false }]
  if (hasHeader !== undefined) return hasHeader ? header : edge
  if (first.cells.some((cell) => /^[-+]?\d|^\{/.test(cell))) return edge
  const names = [first.cells[columns?.source ?? 0], first.cells[columns?.target ?? 1]]
  const isRepeated = others.some(({ cells }) => cells.some((cell) => names.includes(cell)))
  if (isPlain(first) && !isRepeated) return header
  // a word above a number
  if (
    first.cells.some((_, at) =>
      others.length > 0 && others.every(({ cells }) => !Number.isNaN(entryOf(cells[at] ?? "x")))
    )
  ) {
    return header
  }
  if (isRepeated && !isPlain(first)) return edge
  return columns !== undefined && names.every((name) => name!.length > 2 || isPlain(first))
    ? { ...header, doubt: `line ${first.line} is read as a header; if it is an edge, add --header no` }
    : { ...edge, doubt: `line ${first.line} is read as an edge; if it is a header, add --header yes` }
}

/** A few words among numbers are mistakes, and so are numbers that a spreadsheet has changed. 007 is a name. */
const areNames = (ends: ReadonlyArray<ReadonlyArray<string>>, { isListed }: Choices): boolean => {
  const isName = (cell: string) => !isId(cell) && !/^$|^#|^[-+]?\d[\d,' ]*(?:\.\d*)?(?:[eE][-+]?\d+)?$/.test(cell)
  const named = ends.filter((cells) => cells.some(isName)).length
  if (named === 0) {
    return !isListed && ends.some((cells) => cells.every(isId) && cells.some((cell) => /^0\d+$/.test(cell)))
  }
  return ends[0]!.some(isName) || 2 * named > ends.length
}
