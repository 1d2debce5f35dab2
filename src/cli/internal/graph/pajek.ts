/**
 * Networks of Pajek: `*Vertices`, and then sections of arcs, which have a direction, and of edges, which have none. An
 * edge without a weight weighs 1. The partitions and vectors of a project file are not part of the graph.
 */
import { MalformedLine } from "../../../protocols/graph/Lines.js"
import type { GraphBuilder } from "./names.js"
import { numberOf } from "./rows.js"

/** Maximum number of vertices for each character of the file, above a minimum. */
const verticesACharacter = 4
const fewVertices = 2 ** 20

const ofGraph = ["*network", "*vertices", "*arcs", "*edges", "*arcslist", "*edgeslist", "*matrix"]
const ofProject = ["*partition", "*vector", "*permutation", "*cluster", "*hierarchy"]

export const readPajek = (text: string, graph: GraphBuilder): void => {
  const network = new Network(graph, Math.max(fewVertices, verticesACharacter * text.length))
  text.split("\n").forEach((source, at) => {
    const words = source.match(/"[^"]*"|\S+/g) ?? []
    if (words.length === 0 || /^[%#]|^\/\*/.test(words[0]!)) return
    try {
      if (words[0]!.startsWith("*")) network.begin(words, at + 1)
      else network.take(words, at + 1)
    } catch (error) {
      throw error instanceof MalformedLine ? new MalformedLine(error.line, error.expected, source.trim()) : error
    }
  })
  network.finish()
}

class Network {
  private section = ""
  private vertices: number | undefined
  /** In a network of two modes, the vertices of the first one. They are the rows of its matrix. */
  private firstMode = 0
  private readonly labels = new Map<number, string>()
  /** The number of entries that the matrix has had. */
  private entries = 0

  constructor(private readonly graph: GraphBuilder, private readonly most: number) {}

  begin([word, count, firstMode = "0"]: ReadonlyArray<string>, line: number): void {
    const section = word!.toLowerCase()
    if (section === "*vertices" && ofProject.includes(this.section)) return
    this.endMatrix()
    this.section = section
    if (ofProject.includes(section)) return
    if (!ofGraph.includes(section)) throw new MalformedLine(line, `one of ${ofGraph.join(", ")}`)
    const isStart = section === "*network" || section === "*vertices"
    if (isStart !== (this.vertices === undefined)) throw new MalformedLine(line, "one network, with `*Vertices` first")
    if (section !== "*vertices") return
    if (
      !/^\d+$/.test(count ?? "") || Number(count) > this.most || !/^\d+$/.test(firstMode) ||
      Number(firstMode) > Number(count)
    ) {
      throw new MalformedLine(line, `the number of vertices, at most ${this.most}`)
    }
    this.vertices = Number(count)
    this.firstMode = Number(firstMode)
  }

  take(words: ReadonlyArray<string>, line: number): void {
    const { graph, section } = this
    const isBothWays = section.startsWith("*edges")
    if (section === "*vertices") {
      const vertex = this.vertexOf(words[0], line)
      if (this.labels.has(vertex)) throw new MalformedLine(line, "each vertex once")
      this.labels.set(vertex, words[1]?.replace(/^"(.*)"$/, "$1") ?? String(vertex + 1))
    } else if (section === "*arcs" || section === "*edges") {
      // the options of a drawing may follow, with or without a weight
      const weight = words[2] === undefined || /^[a-z]/i.test(words[2]) ? 1 : numberOf(words[2])
      graph.add(this.vertexOf(words[0], line), this.vertexOf(words[1], line), weight, line, isBothWays)
    } else if (section.endsWith("list")) {
      const [source, ...targets] = words.map((word) => this.vertexOf(word.replace(/^-/, ""), line))
      for (const target of targets) graph.add(source!, target, 1, line, isBothWays)
    } else if (section === "*matrix") { for (const word of words) this.takeEntry(numberOf(word), line) }
  }

  finish(): void {
    const { graph, labels, vertices } = this
    if (vertices === undefined) throw new MalformedLine(1, "`*Vertices` and their number")
    this.endMatrix()
    for (let vertex = 0; vertex < vertices; vertex++) graph.declare(String(vertex + 1), labels.get(vertex), 1)
  }

  private get shape(): readonly [rows: number, columns: number] {
    const { firstMode, vertices = 0 } = this
    return [firstMode || vertices, vertices - firstMode]
  }

  private takeEntry(entry: number, line: number): void {
    const { firstMode, shape: [rows, columns] } = this
    const at = this.entries++
    if (Number.isNaN(entry) || at >= rows * columns) throw new MalformedLine(line, `${rows} rows of ${columns} numbers`)
    if (entry !== 0) this.graph.add(Math.floor(at / columns), firstMode + at % columns, entry, line, firstMode > 0)
  }

  private endMatrix(): void {
    const [rows, columns] = this.shape
    if (this.section === "*matrix" && this.entries < rows * columns) {
      throw new RangeError(`the matrix has ${this.entries} of its ${rows * columns} entries; it may be incomplete`)
    }
    this.entries = 0
  }

  private vertexOf(word: string | undefined, line: number): number {
    const id = /^\d+$/.test(word ?? "") ? Number(word) : 0
    if (id < 1 || id > this.vertices!) throw new MalformedLine(line, `vertices from 1 to ${this.vertices}`)
    return id - 1
  }
}
