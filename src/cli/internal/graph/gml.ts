/**
 * GML: pairs of a key and a value, which is a number, a string or a list of pairs in brackets. Edges have no direction
 * unless the graph says `directed 1`.
 *
 * Source: Himsolt, GML: A portable graph file format.
 */
import { MalformedLine } from "../../../protocols/graph/Lines.js"
import type { Edge, GraphBuilder } from "./names.js"

/** A list with its numbers and strings. */
interface List {
  readonly key: string
  readonly line: number
  readonly values: Map<string, string>
}

export const readGml = (text: string, graph: GraphBuilder): void => {
  const edges: Array<List> = []
  const graphs: Array<List> = []
  forEachList(text, (list, parents) => {
    const { key, line, values } = list
    if (parents.length === 0 && key === "graph") graphs.push(list)
    if (parents.length !== 1 || parents[0]!.key !== "graph") return
    if (graphs.length > 0) throw new MalformedLine(parents[0]!.line, "only one graph")
    if (key === "node") graph.declare(values.get("id"), values.get("label"), line)
    else if (key === "edge") edges.push(list)
  })
  if (graphs[0] === undefined) throw new MalformedLine(1, "`graph [ ... ]`")
  const directed = graphs[0].values.get("directed") ?? "0"
  graph.connect(edges.map(({ line, values }): Edge => {
    const direction = values.get("directed") ?? directed
    if (direction !== "0" && direction !== "1") throw new MalformedLine(line, "`directed 0` or `directed 1`", direction)
    const attributes = new Map([...values].filter(([key]) => !["id", "source", "target", "directed"].includes(key)))
    return {
      source: values.get("source"),
      target: values.get("target"),
      isDirected: direction === "1",
      attributes,
      line
    }
  }))
}

/** Calls `visit` at the end of each list, with the lists around it. */
const forEachList = (text: string, visit: (list: List, parents: ReadonlyArray<List>) => void): void => {
  const open: Array<List> = []
  let key: string | undefined
  let line = 1
  for (const [token] of text.matchAll(/\n|#.*|"[^"]*"?|[[\]]|[^\s"[\]]+/g)) {
    if (token === "\n") line++
    else if (token[0] === "#") continue
    else if (key === undefined) {
      if (token === "]" && open.length > 0) visit(open.pop()!, open)
      else if (/^[a-z_]/i.test(token)) key = token
      else throw new MalformedLine(line, "a key", token)
    } else {
      const isString = token[0] === "\""
      if (token === "]" || (isString && (token.length < 2 || !token.endsWith("\"")))) {
        throw new MalformedLine(line, `the value of \`${key}\``, token)
      }
      if (token === "[") open.push({ key, line, values: new Map() })
      else open.at(-1)?.values.set(key, isString ? unescaped(token.slice(1, -1)) : token)
      if (isString) line += token.split("\n").length - 1
      key = undefined
    }
  }
  if (open.length > 0 || key !== undefined) {
    throw new MalformedLine(line, "`]`, and the file ends; it may be incomplete")
  }
}

const entities = new Map([["amp", "&"], ["quot", "\""], ["apos", "'"], ["lt", "<"], ["gt", ">"]])

const unescaped = (text: string): string =>
  text.replace(/&(#\d+|#x[\da-f]+|[a-z]+);/gi, (whole, name: string) => {
    const code = name[0] === "#" ? Number(`0${name.slice(1)}`) : NaN
    return code <= 0x10ffff ? String.fromCodePoint(code) : entities.get(name) ?? whole
  })
