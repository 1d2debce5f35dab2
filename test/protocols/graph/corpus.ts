/** The corpus of graphs with known results. */
import { readFileSync } from "node:fs"
import type { Graph } from "synod/protocols/graph/Graph"
import type { ReaderOptions } from "synod/protocols/graph/Text"
import { EdgeReader, formatOf, VertexReader } from "synod/protocols/graph/Text"
import { corpus } from "../../corpora.js"

export const isPresent = corpus("graphs") !== undefined

const bytesOf = (file: string): Uint8Array => readFileSync(corpus("graphs", file)!)

export const textOf = (file: string): string => readFileSync(corpus("graphs", file)!, "utf8")

/** The expected results are those of graphs without loops and parallel edges. */
export const read = (file: string, options: ReaderOptions): Graph => {
  const reader = new EdgeReader({ format: formatOf(file), keepsLoops: false, keepsParallel: false, ...options })
  reader.push(bytesOf(file))
  return reader.finish()
}

/** `vertex value` lines, by vertex. */
export const valuesOf = (file: string): ReadonlyMap<number, number> =>
  new Map(
    textOf(file).trim().split("\n").map((line) => {
      const [vertex, value] = line.split(" ")
      return [Number(vertex), value!.toLowerCase() === "infinity" ? Infinity : Number(value)]
    })
  )

/** The six references of a Graphalytics example, in the order of its vertices. */
export const example = (direction: "directed" | "undirected") => {
  const file = `graphalytics/example-${direction}`
  const reader = new VertexReader()
  reader.push(bytesOf(`${file}.v`))
  const names = reader.finish()
  const graph = read(`${file}.e`, { names, isDirected: direction === "directed" })
  const source = names.indexOf(direction === "directed" ? 1 : 2)
  const reference = (kernel: string): ReadonlyArray<number> => {
    const values = valuesOf(`${file}-${kernel}`)
    return Array.from(names, (name) => values.get(name)!)
  }
  return { graph, names, source, reference }
}
