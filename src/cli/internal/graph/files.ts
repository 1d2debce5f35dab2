/**
 * Reads a graph file in any format. An error is one line that names the file and the line.
 *
 * Tables and the formats of `protocols/graph/Text` are read piece by piece. The other formats are read as one text.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { constants, isUtf8 } from "node:buffer"
import { nameOf, readPieces, readText } from "../../../cluster/input/files.js"
import { EdgeTable } from "../../../protocols/graph/EdgeTable.js"
import type { Options } from "../../../protocols/graph/Graph.js"
import { expectedId, IdReader } from "../../../protocols/graph/Ids.js"
import { Lines } from "../../../protocols/graph/Lines.js"
import { EdgeReader, MalformedLine, VertexReader } from "../../../protocols/graph/Text.js"
import { BadInput } from "../../Errors.js"
import { quoted } from "../../Output.js"
import { readAdjacencyList, readAdjacencyMatrix } from "./adjacency.js"
import type { Choices, Layout } from "./formats.js"
import { layoutOf } from "./formats.js"
import { readGml } from "./gml.js"
import { readGraphMl } from "./graphMl.js"
import { GraphBuilder, listedNames, type NamedGraph, numbered } from "./names.js"
import { readPajek } from "./pajek.js"
import type { Properties } from "./properties.js"

/** What to read of a graph, and how. */
export interface Asked extends Omit<Choices, "file" | "isListed">, Pick<Options, "keepsLoops" | "keepsParallel"> {
  readonly edges: string
  /** A file of vertices. Defaults to the one of the properties, or to the vertices that edges name. */
  readonly vertices: string | undefined
  readonly isDirected: boolean
  readonly isWeighted: boolean
  /** The name of the column or attribute with the weights. */
  readonly weightName: string | undefined
  readonly properties: Properties
  /** Receives what was assumed about the file, or left out of it. */
  readonly warn: (warning: string) => void
}

/** A reader that takes a file piece by piece. */
interface Reader<A> {
  readonly push: (bytes: Uint8Array) => void
  readonly finish: () => A
}

/** Reads a graph. */
export const readGraph = (given: Asked): Effect.Effect<NamedGraph, BadInput> =>
  Effect.gen(function*() {
    const { edges, isWeighted, properties, vertices = properties.vertices } = given
    const asked = { ...given, vertices }
    const list = vertices === undefined ? undefined : yield* readText(vertices)
    const named = yield* read(
      edges,
      afterHead((head, isWhole) => {
        const layout = layoutOf(head, isWhole, { ...asked, file: edges, isListed: list !== undefined })
        const reader = readerOf(layout, asked, list)
        return layout.numericHeader === undefined ? reader : withoutLine(reader, layout.numericHeader)
      })
    )
    const { graph } = named
    if (graph.vertices === 0) return yield* new BadInput({ message: `${nameOf(edges)}: has no edges` })
    const weight = given.weightName !== undefined ? "--weight" : properties.weightColumn && "its .properties file"
    if (isWeighted && weight && graph.edges > 0 && graph.leaving.weights === undefined) {
      return yield* new BadInput({ message: `${nameOf(edges)}: edges have no weight, and ${weight} names one` })
    }
    return named
  })

const read = <A>(file: string, reader: Reader<A>): Effect.Effect<A, BadInput> => {
  const attempt = <B>(step: () => B) => Effect.try({ try: step, catch: (error) => refusal(file, error) })
  return Effect.andThen(
    Stream.runForEach(readPieces(file), (bytes) => attempt(() => reader.push(bytes))),
    Effect.suspend(() => attempt(() => reader.finish()))
  )
}

/** Throws any error that is not about the file. */
const refusal = (file: string, error: unknown): BadInput => {
  if (error instanceof BadInput) return error
  if (!(error instanceof MalformedLine || error instanceof RangeError)) throw error
  const advice = error instanceof MalformedLine ? adviceFor(error.expected) : ""
  return new BadInput({ message: `${nameOf(file)}: ${error.message}${advice}` })
}

const adviceFor = (expected: string): string =>
  expected === expectedId
    ? "; if the vertices have names, add --names"
    : expected.endsWith("a column `weight`")
    ? "; --weight names another column"
    : ""

/** The number of bytes that show the format of a file. */
const headBytes = 65_536

/** Chooses the reader when the first lines have arrived. Standard input cannot be read twice. */
const afterHead = <A>(choose: (head: string, isWhole: boolean) => Reader<A>): Reader<A> => {
  let head = Buffer.alloc(0)
  let chosen: Reader<A> | undefined
  const begin = (isWhole: boolean): Reader<A> => {
    const end = isWhole ? head.length : head.lastIndexOf(0x0a, headBytes) + 1 || headBytes
    const reader = choose(decoded(head.subarray(0, end)), isWhole)
    reader.push(head)
    return reader
  }
  return {
    push: (bytes) => {
      if (chosen !== undefined) return chosen.push(bytes)
      head = Buffer.concat([head, bytes])
      if (head.length > headBytes) chosen = begin(false)
    },
    finish: () => (chosen ?? begin(true)).finish()
  }
}

/** Empties a line of the first piece, which has the head of the file. */
const withoutLine = <A>(reader: Reader<A>, line: number): Reader<A> => {
  let isFirst = true
  const emptied = (bytes: Uint8Array) =>
    Buffer.from(Buffer.from(bytes).toString("latin1").split("\n").with(line - 1, "").join("\n"), "latin1")
  return {
    push: (bytes) => {
      reader.push(isFirst ? emptied(bytes) : bytes)
      isFirst = false
    },
    finish: () => reader.finish()
  }
}

/** GML is defined as Latin-1, and older programs write it in other formats too. */
const decoded = (bytes: Buffer): string => bytes.toString(isUtf8(bytes) ? "utf8" : "latin1")

const documents = {
  "adjacency-list": readAdjacencyList,
  "adjacency-matrix": readAdjacencyMatrix,
  graphml: readGraphMl,
  gml: readGml,
  pajek: readPajek
}

const readerOf = (layout: Layout, asked: Asked, list: string | undefined): Reader<NamedGraph> => {
  const { description, format, names } = layout
  const { isWeighted, keepsLoops, keepsParallel, properties: { weightColumn }, warn, weightName } = asked
  const isDirected = asked.isDirected && description.isUndirected !== true
  const onUnread = (columns: ReadonlyArray<string | number>) => {
    if (!layout.isKnown) warn(unreadWarning(columns))
  }
  const listed = <A>(parse: (text: string) => A & { readonly length: number }): A | undefined => {
    if (list === undefined) return undefined
    try {
      const vertices = parse(list)
      if (vertices.length === 0) throw new RangeError("has no vertices")
      return vertices
    } catch (error) {
      throw refusal(asked.vertices!, error)
    }
  }
  const builder = () =>
    new GraphBuilder({
      isDirected,
      isWeighted,
      keepsLoops,
      keepsParallel,
      weightName,
      warn,
      listed: listed(listedNames)
    })
  if (format === "edges" && names !== undefined) {
    const graph = builder()
    const sides = description.isBipartite === true ? { source: "left:", target: "right:" } : { source: "", target: "" }
    const table = new EdgeTable(new IdReader(), isWeighted, weightColumn ?? 2, graph.add, {
      names: { ...names, read: (name, end) => graph.vertex(sides[end] + name) },
      onUnread,
      weightName
    })
    const lines = new Lines(() => {}, { comments: "", onBytes: (...line) => table.take(...line) })
    const finish = () => {
      lines.finish()
      table.finish()
      return graph.finish()
    }
    return { push: (bytes) => lines.push(bytes), finish }
  }
  if (format === "edges" || format === "dimacs" || format === "matrix-market" || format === "metis") {
    const options = {
      format,
      names: listed(listedIds),
      isDirected,
      isWeighted,
      keepsLoops,
      keepsParallel,
      weightColumn,
      weightName,
      onUnread,
      warn
    }
    const reader = new EdgeReader(options)
    const step = format === "metis" && asked.format === "auto" ? guessingMetis : <A>(run: () => A) => run()
    return { push: (bytes) => step(() => reader.push(bytes)), finish: () => numbered(step(() => reader.finish())) }
  }
  if (list !== undefined && format !== "adjacency-list") {
    throw new RangeError(`a file in the format ${format} lists its vertices itself; leave out --vertices`)
  }
  return asText((text) => {
    const graph = builder()
    documents[format](text, graph)
    return graph.finish()
  })
}

/** Only its name says that a file is METIS, so an error names that guess. */
const guessingMetis = <A>(run: () => A): A => {
  try {
    return run()
  } catch (error) {
    if (!(error instanceof MalformedLine || error instanceof RangeError)) throw error
    const advice = "the name of the file stands for METIS, and --format edges reads a list of edges"
    throw new RangeError(`${error.message}; ${advice}`, { cause: error })
  }
}

const listedIds = (text: string) => {
  const reader = new VertexReader()
  reader.push(Buffer.from(text))
  return reader.ids()
}

const asText = <A>(parse: (text: string) => A): Reader<A> => {
  const pieces: Array<Uint8Array> = []
  let size = 0
  return {
    push: (bytes) => {
      pieces.push(bytes)
      size += bytes.length
      if (size > constants.MAX_STRING_LENGTH) {
        throw new RangeError("is larger than 512 MiB; convert it to a table of edges")
      }
    },
    finish: () => parse(decoded(Buffer.concat(pieces.splice(0))))
  }
}

const unreadWarning = (columns: ReadonlyArray<string | number>): string => {
  const names = columns.slice(0, 8).map((column) => typeof column === "string" ? quoted(column) : column)
  const list = `${names.join(", ")}${columns.length > 8 ? " ..." : ""}`
  const unread = columns.length === 1 ? `column ${list} is not read` : `columns ${list} are not read`
  // only a header can leave one of the first two columns unread
  return columns.some((column) => typeof column === "string" || column < 3)
    ? unread
    : `${unread}; if each line lists the neighbours of a vertex, add --format adjacency-list`
}

const linesAtOnce = 65_536

/** Returns lines of vertices with their values, in pieces. */
export const valueLines = function*(
  { graph, textOf }: NamedGraph,
  valueOf: (place: number) => string
): Generator<string> {
  const { names } = graph
  for (let begin = 0; begin < names.length; begin += linesAtOnce) {
    let text = ""
    for (let place = begin; place < Math.min(names.length, begin + linesAtOnce); place++) {
      text += `${textOf(names[place]!)} ${valueOf(place)}\n`
    }
    yield text
  }
}
