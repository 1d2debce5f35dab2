/**
 * Splits a line of a table into cells. They are separated by blanks, commas, semicolons, tabs or bars, and may have
 * quotes.
 */

/** A character, or any number of blanks. */
export type Delimiter = "\t" | ";" | "," | "|" | " "

/** Returns the cells without surrounding blanks. Returns `undefined` if a quote does not end on the line. */
export const cellsOf = (text: string, delimiter: Delimiter): ReadonlyArray<string> | undefined => {
  if (!text.includes("\"")) {
    return delimiter === " " ? text.trim().split(/\s+/) : text.split(delimiter).map((cell) => cell.trim())
  }
  const cells: Array<string> = []
  const pattern = delimiter === " "
    ? /\s*(?:"((?:[^"]|"")*)"|(\S+))(?:\s+|$)/y
    : new RegExp(
      `[^\\S\\t]*(?:"((?:[^"]|"")*)"[^\\S\\t]*|([^"${delimiter}][^${delimiter}]*|))(?:[${delimiter}]|$)`,
      "y"
    )
  const line = delimiter === "\t" ? text.trimEnd() : text.trim() // a tab at the start ends an empty cell
  while (pattern.lastIndex < line.length) {
    const found = pattern.exec(line)
    if (found === null) return undefined
    cells.push((found[1]?.replaceAll("\"\"", "\"") ?? found[2] ?? "").trim())
  }
  return cells
}

/**
 * Returns the delimiter of a table from its first line: the first one that gives two numbers, or otherwise the one that
 * gives most cells.
 */
export const delimiterOf = (text: string): Delimiter => {
  const tried = (["\t", ";", ",", "|", " "] as const).map((delimiter) => {
    const cells = cellsOf(text, delimiter) ?? []
    return { delimiter, count: cells.length, isNumeric: cells.length > 1 && cells.slice(0, 2).every(isDigits) }
  })
  const numeric = tried.find(({ isNumeric }) => isNumeric)
  if (numeric !== undefined) return numeric.delimiter
  return tried.reduce((best, one) => one.count > best.count ? one : best).delimiter
}

const isDigits = (cell: string): boolean => /^\d+(\.0*)?$/.test(cell)

/** Returns the delimiter from a first line such as `sep=;`, which Excel reads and writes. */
export const givenDelimiter = (text: string): Delimiter | undefined =>
  ([";", ",", "\t", "|"] as const).find((delimiter) => text.toLowerCase().replaceAll("\"", "") === `sep=${delimiter}`)

/** Whether a line is a comment. `#N/A` and `#DIV/0!` are not comments: spreadsheets write them in place of a number. */
export const isComment = (text: string): boolean =>
  /^[#%]/.test(text) && !/^#(N\/A|DIV\/0!|REF!|VALUE!|NAME\?|NUM!|NULL!)/.test(text)

/** What a comment before the first edge says about the graph. */
export interface Description {
  readonly isUndirected?: boolean
  /** The two columns number two different sets of vertices. */
  readonly isBipartite?: boolean
  /** Whether the format defines the columns after the second one. */
  readonly isKonect?: boolean
}

/** Adds a comment to a description: `% sym`, `% asym` or `% bip` of KONECT, or `# Undirected graph` of SNAP. */
export const described = (before: Description, comment: string): Description => {
  const konect = /^%\s*(sym|asym|bip)\b(?:\s+[a-z]+)?[\s,;]*$/i.exec(comment)?.[1]?.toLowerCase()
  if (konect !== undefined) return { isKonect: true, isUndirected: konect !== "asym", isBipartite: konect === "bip" }
  if (before.isUndirected !== undefined) return before
  const found = /(\bnot\s+(?:an?\s+)?)?\b(un)?directed\b(?:\s*[:=]\s*(\w+))?/i.exec(comment)
  // a comment with both words tells a story, and does not describe the file
  if (found === null || (/\bdirected\b/i.test(comment) && /\bundirected\b/i.test(comment))) return before
  const [, denial, un, value = ""] = found
  const negations = [denial !== undefined, un !== undefined, /^(?:false|no)$/i.test(value)].filter(Boolean)
  return { ...before, isUndirected: negations.length % 2 === 1 }
}

/**
 * The names of columns that programs write, in lower case and without signs between the words. Earlier names have
 * priority.
 */
const known = {
  source: [
    "source",
    "src",
    "from",
    "sourceid",
    "srcid",
    "fromid",
    "fromnodeid",
    "fromnode",
    "sourcenode",
    "start",
    "startid",
    "startnode",
    "tail",
    "u"
  ],
  target: [
    "target",
    "dst",
    "dest",
    "to",
    "targetid",
    "dstid",
    "toid",
    "tonodeid",
    "tonode",
    "targetnode",
    "end",
    "endid",
    "endnode",
    "destination",
    "head",
    "v"
  ],
  weight: ["weight", "weights", "w", "cost", "distance", "dist", "length", "value"],
  type: ["type"],
  id: ["id", "vertex", "vertexid", "node", "nodeid"]
} as const

/** The positions of the columns in a table of edges. -1 means that the column is missing. */
export interface Columns {
  readonly source: number
  readonly target: number
  readonly weight: number
  /** `Directed` or `Undirected`, as Gephi writes it. */
  readonly type: number
}

/** Returns the columns of a header, or `undefined` if it names no source and target. */
export const columnsOf = (header: ReadonlyArray<string>): Columns | undefined => {
  const names = header.map(nameOf)
  const find = (role: keyof typeof known): number =>
    known[role].map((name) => names.indexOf(name)).find((at) => at >= 0) ?? -1
  const [weight, type] = [find("weight"), find("type")]
  const [source, target] = [find("source"), find("target")]
  if (source >= 0 && target >= 0) return { source, target, weight, type }
  // node1, node2; id_a, id_b
  const first = names.findIndex((name) => /[1a]$/.test(name) && names.includes(secondOf(name)))
  if (first >= 0) return { source: first, target: names.indexOf(secondOf(names[first]!)), weight, type }
  // destination airport, source airport: the same words except for the role
  const ends = header.map(endOf)
  for (const [at, end] of ends.entries()) {
    const other = end?.role === "source"
      ? ends.findIndex((each) => each?.role === "target" && each.rest === end.rest)
      : -1
    if (other >= 0) return { source: at, target: other, weight, type }
  }
  return undefined
}

/**
 * Returns a name without signs. Neo4j adds a type, as in `weight:double`, or a group, as in `:START_ID(Person)`. People
 * add a unit.
 */
const nameOf = (cell: string): string =>
  cell.toLowerCase().replace(/\(.*\)\s*$/, "").replace(/(.):[a-z]+$/, "$1").replace(/[^\p{L}\p{N}]/gu, "")

const roles = [
  ["source", /^(?:source|src|from|origin)$/],
  ["target", /^(?:target|dst|dest|destination|to)$/]
] as const

/**
 * Returns the end of an edge that a name stands for, and its other words. Names of times also have a start and an end.
 */
const endOf = (cell: string): { readonly role: "source" | "target"; readonly rest: string } | undefined => {
  const words = cell.replace(/(\p{Ll})(\p{Lu})/gu, "$1 $2").toLowerCase().split(/[^\p{L}\p{N}]+/u).filter(Boolean)
  if (words.some((word) => /^(?:time|timestamp|ts|date|day|month|year)$/.test(word))) return undefined
  for (const [role, pattern] of roles) {
    const at = words.findIndex((word) => pattern.test(word))
    if (at >= 0) return { role, rest: words.toSpliced(at, 1).join(" ") }
  }
  return undefined
}

const secondOf = (name: string): string => name.replace(/1$/, "2").replace(/a$/, "b")

/**
 * Returns the position of the column with the vertex ids in a table of vertices: the one with such a name, or the only
 * column. Returns -1 if there is no such column.
 */
export const idColumnOf = (header: ReadonlyArray<string>): number => {
  const names = header.map((cell) => cell.toLowerCase().replace(/[^\p{L}\p{N}]/gu, ""))
  return known.id.map((name) => names.indexOf(name)).find((at) => at >= 0) ?? (names.length === 1 ? 0 : -1)
}
