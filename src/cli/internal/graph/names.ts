/**
 * Graphs whose vertices have names. The algorithms see the positions of the names in ascending order, so a graph gives
 * the same result in every format, and in every order of its lines.
 */
import { idColumnOf } from "../../../protocols/graph/Cells.js"
import type { TakeEdge } from "../../../protocols/graph/EdgeTable.js"
import type { Graph, Options } from "../../../protocols/graph/Graph.js"
import { idOf, make, nameOf } from "../../../protocols/graph/Graph.js"
import { Growing } from "../../../protocols/graph/Growing.js"
import { MalformedLine } from "../../../protocols/graph/Lines.js"
import { listedOnce } from "../../../protocols/graph/listedOnce.js"
import { quoted } from "../../Output.js"
import { numberOf, rowsOf } from "./rows.js"

/** A graph, and how its file calls the vertices. */
export interface NamedGraph {
  readonly graph: Graph
  /** Returns a vertex as one word of the output. */
  readonly textOf: (vertex: number) => string
  /** Returns the vertex with this name or id. */
  readonly find: (text: string) => number | undefined
}

/** A graph whose vertices are integers. */
export const numbered = (graph: Graph): NamedGraph => ({
  graph,
  textOf: (vertex) => idOf(graph, vertex),
  find: (text) => /^\d{1,20}$/.test(text) ? nameOf(graph, BigInt(text)) : undefined
})

/** Returns a name as it is, or as a JSON string if it would not be one word of a line. */
export const wordOf = (name: string): string => /^[^\s"\p{C}]+$/u.test(name) ? name : quoted(name)

export interface BuilderOptions extends Pick<Options, "keepsLoops" | "keepsParallel"> {
  /** False if no edge has a direction, whatever the file says. */
  readonly isDirected: boolean
  readonly isWeighted: boolean
  readonly weightName: string | undefined
  /** The only vertices that edges may name. */
  readonly listed: ReadonlyArray<string> | undefined
  readonly warn: (warning: string) => void
}

/** An edge of a format in which edges have attributes. */
export interface Edge {
  readonly source: string | undefined
  readonly target: string | undefined
  readonly isDirected: boolean
  readonly attributes: ReadonlyMap<string, string>
  readonly line: number
}

/** Collects vertices and edges. Its functions throw `MalformedLine`. */
export class GraphBuilder {
  private readonly numbers = new Map<string, number>()
  private readonly labels = new Map<number, string>()
  private readonly sources = new Growing()
  private readonly targets = new Growing()
  private readonly weights = new Growing()
  /** The indexes of the edges without a direction. */
  private readonly undirected = new Growing()

  constructor(readonly options: BuilderOptions) {
    for (const name of options.listed ?? []) this.vertex(name)
  }

  /** Returns the number of a vertex, and adds the vertex if it is new. */
  vertex(id: string): number {
    const { numbers } = this
    if (!numbers.has(id)) numbers.set(id, numbers.size)
    return numbers.get(id)!
  }

  /** Adds a vertex that must be new. Labels replace the ids if each vertex has its own. */
  declare(id: string | undefined, label: string | undefined, line: number): void {
    if (id === undefined || id === "") throw new MalformedLine(line, "a vertex with an id")
    if (this.numbers.has(id)) throw new MalformedLine(line, "each vertex once", id)
    const number = this.vertex(id)
    if (label !== undefined && label !== "") this.labels.set(number, label)
  }

  readonly add: TakeEdge = (source, target, weight, line, isBothWays) => {
    const { options: { isWeighted, listed }, sources, weights } = this
    if (listed !== undefined && this.numbers.size > listed.length) {
      const name = [...this.numbers.keys()][listed.length]!
      throw new MalformedLine(line, `vertices of the list, and ${wordOf(name)} is not in it`)
    }
    if (isWeighted && weight !== undefined) {
      if (!(weight >= 0 && weight < Infinity)) {
        throw new MalformedLine(line, "a weight that is a number, and not negative")
      }
      weights.push(weight)
    }
    if (isBothWays) this.undirected.push(sources.length)
    sources.push(source)
    this.targets.push(target)
    if (weights.length > 0 && weights.length < sources.length) {
      throw new MalformedLine(line, "a weight at every edge, or at none")
    }
  }

  /** Adds edges between declared vertices. Their weights are the attribute `weight`, or else `value`. */
  connect(edges: ReadonlyArray<Edge>): void {
    const { isWeighted, warn, weightName } = this.options
    const names = [...new Set(edges.flatMap(({ attributes }) => [...attributes.keys()]))]
    const weight = weightName ?? names.find((name) => /^weight$/i.test(name)) ?? names.find((name) => name === "value")
    if (isWeighted && weight === undefined && names.length > 0) {
      warn(`each edge weighs 1; --weight takes the weights from one of ${names.slice(0, 8).map(quoted).join(", ")}`)
    }
    for (const { attributes, isDirected, line, source, target } of edges) {
      const [from, to] = [source, target].map((id) => {
        const number = id === undefined ? undefined : this.numbers.get(id)
        if (number === undefined) throw new MalformedLine(line, "a source and a target that the file declares", id)
        return number
      })
      const text = weight === undefined ? undefined : attributes.get(weight)
      this.add(from!, to!, text === undefined ? undefined : numberOf(text.trim()), line, !isDirected)
    }
  }

  finish(): NamedGraph {
    const { labels, numbers, options, sources, targets, undirected, weights } = this
    if (options.listed !== undefined && numbers.size > options.listed.length) {
      throw new RangeError(`the vertex ${wordOf([...numbers.keys()].at(-1)!)} is not in the list of vertices`)
    }
    const hasLabels = new Set(labels.values()).size === numbers.size
    if (!hasLabels && labels.size > 0) options.warn("some labels are missing or equal, so vertices have their ids")
    const names = hasLabels ? Array.from(numbers.values(), (number) => labels.get(number)!) : [...numbers.keys()]
    const twin = lookAlike(names)
    if (twin !== undefined) {
      options.warn(`two vertices look like ${quoted(twin)}, but differ in their Unicode characters`)
    }
    const missing = names.find((name) => /^(?:#?N\/?A|<NA>|NULL|null|NaN|nan|None|\\N|-|\?)$/.test(name))
    if (missing !== undefined) {
      options.warn(`${quoted(missing)} is read as a vertex; if it stands for a missing value, remove its edges`)
    }
    const order = ascending(names)
    const places = new Uint32Array(order.length)
    order.forEach((number, place) => places[number] = place)

    const isDirected = options.isDirected && undirected.length < Math.max(1, sources.length)
    for (const edge of isDirected ? undirected.finish() : []) {
      if (sources.at(edge) === targets.at(edge)) continue
      sources.push(targets.at(edge)!)
      targets.push(sources.at(edge)!)
      if (weights.length > 0) weights.push(weights.at(edge)!)
    }
    const { keepsLoops, keepsParallel } = options
    const placed = (ends: Growing) => new Uint32Array(ends.finish()).map((number) => places[number]!)
    const edges = {
      sources: placed(sources),
      targets: placed(targets),
      weights: weights.length > 0 ? weights.finish() : undefined
    }
    return {
      graph: make({
        vertices: names.length,
        isDirected,
        edges: isDirected ? edges : listedOnce(names.length, edges),
        keepsLoops,
        keepsParallel
      }),
      textOf: (vertex) => wordOf(names[order[vertex]!]!),
      find: (text) => {
        const number = [
          names.indexOf(text),
          names.findIndex((name) => wordOf(name) === text),
          numbers.get(text) ?? -1,
          names.findIndex((name) => name.replace(/^0+(?=\d+$)/, "") === text)
        ].find((each) => each >= 0)
        return number === undefined ? undefined : places[number]
      }
    }
  }
}

/** Returns a name that is there in two forms, such as with a combining accent or a no-break space. */
const lookAlike = (names: ReadonlyArray<string>): string | undefined => {
  const changed = new Set(names.flatMap((name) => name.normalize("NFKC") === name ? [] : [name.normalize("NFKC")]))
  return names.find((name) => changed.has(name))
}

/** Returns the indexes of names in their order. Digits at the end count as a number, so n2 comes before n10. */
const ascending = (names: ReadonlyArray<string>): ReadonlyArray<number> => {
  const keys = names.map((name) => {
    let end = name.length
    while (end > 0 && name[end - 1]! >= "0" && name[end - 1]! <= "9") end--
    return end === name.length ? name : `${name.slice(0, end)}\0${name.slice(end).padStart(20, "0")}\0${name}`
  })
  return names.map((_, at) => at).sort((a, b) => keys[a]! < keys[b]! ? -1 : 1)
}

/** Reads a list of vertices: one name in each line, or the column `id` or `name` of a table. */
export const listedNames = (text: string): ReadonlyArray<string> => {
  const { rows } = rowsOf(text)
  const header = rows[0]?.cells ?? []
  const column = [idColumnOf([...header, ""]), header.findIndex((cell) => /^name$/i.test(cell))].find((at) => at >= 0)
  const names = new Set<string>()
  for (const { cells, line, text } of column === undefined ? rows : rows.slice(1)) {
    const isAlone = column === undefined || header.length === 1
    const name = isAlone && cells.length > 1 ? text.trim() : cells[column ?? 0] ?? ""
    if (name === "" || names.has(name)) throw new MalformedLine(line, "the name of each vertex once", text)
    names.add(name)
  }
  return [...names]
}
