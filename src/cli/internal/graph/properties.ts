/** The files next to an `.e` file of Graphalytics: `.properties`, and the list of vertices. */
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import * as path from "node:path"
import { readText } from "../../../cluster/input/files.js"
import { BadInput } from "../../Errors.js"

/**
 * Returns the values of a Java properties file by the last part of their keys: `directed` for `graph.NAME.directed`. A
 * `=`, a `:` or blanks end a key, a backslash at the end continues a line, and the last value of a key counts.
 */
const propertiesOf = (text: string) => {
  const lines = text.replace(/\\\n[ \t]*/g, "").split("\n")
  const pairs = lines.flatMap((line) => {
    const [, key, value] = /^\s*graph\.([^\s=:]+)(?:\s*[=:]\s*|\s+(?![\s=:]))(.*\S)\s*$/.exec(line) ?? []
    return key === undefined || value === undefined ? [] : [{ key, value }]
  })
  return (end: string): string | undefined => pairs.findLast(({ key }) => key.endsWith(`.${end}`))?.value
}

/** The Graphalytics properties of a graph: its vertices, its direction, and the parameters of each algorithm. */
export interface Properties {
  readonly isDirected: boolean
  readonly vertices: string | undefined
  /** The column of the weights in the edge file, counted from 0. */
  readonly weightColumn: number | undefined
  readonly bfs: bigint | undefined
  readonly sssp: bigint | undefined
  readonly pagerank: number | undefined
  readonly cdlp: number | undefined
  readonly damping: number | undefined
}

/**
 * Reads `NAME.properties` and `NAME.v` next to `NAME.e`. The graph is directed unless the properties say otherwise.
 * `isListed` means that the user names a file of vertices, so the one of the properties may be missing.
 */
export const readProperties = (
  edges: string,
  isListed: boolean
): Effect.Effect<Properties, BadInput> =>
  Effect.gen(function*() {
    const beside = (ending: string) => edges.replace(/\.e$/, ending)
    const isGraphalytics = edges.endsWith(".e")
    const file = beside(".properties")
    const text = isGraphalytics && existsSync(file) ? yield* readText(file) : ""
    const valueOf = propertiesOf(text)
    const refuse = (key: string, expected: string) =>
      new BadInput({ message: `${file}: ${key}: expected ${expected}, found ${JSON.stringify(valueOf(key))}` })
    const parsed = <A>(key: string, expected: string, parse: (value: string) => A | undefined) => {
      const value = valueOf(key)
      if (value === undefined) return Effect.succeed(undefined)
      const found = parse(value)
      return found === undefined ? Effect.fail(refuse(key, expected)) : Effect.succeed(found)
    }
    const vertex = (key: string) => parsed(key, "a vertex", (value) => /^\d+$/.test(value) ? BigInt(value) : undefined)
    const rounds = (key: string) =>
      parsed(key, "an integer", (value) => /^\d{1,9}$/.test(value) ? Number(value) : undefined)
    const isDirected = yield* parsed(
      "directed",
      "true or false",
      (value) => /^true$/i.test(value) ? true : /^false$/i.test(value) ? false : undefined
    )

    const named = valueOf("vertex-file")
    const vertices = named === undefined ? beside(".v") : path.resolve(path.dirname(edges), named)
    const hasVertices = isGraphalytics && existsSync(vertices)
    if (named !== undefined && !hasVertices && !isListed) {
      const message =
        `${file}: vertex-file: ${named} does not exist; put it next to the edges, or name it with --vertices`
      return yield* new BadInput({ message })
    }
    const columns = valueOf("edge-properties.names")?.split(",").map((name) => name.trim()) ?? []
    const weight = columns.indexOf(valueOf("sssp.weight-property") ?? "weight")
    return {
      isDirected: isDirected ?? true,
      vertices: hasVertices ? vertices : undefined,
      weightColumn: weight < 0 ? undefined : weight + 2,
      bfs: yield* vertex("bfs.source-vertex"),
      sssp: yield* vertex("sssp.source-vertex"),
      pagerank: yield* rounds("pr.num-iterations"),
      cdlp: yield* rounds("cdlp.max-iterations"),
      damping: yield* parsed(
        "pr.damping-factor",
        "a number from 0 to 1",
        (value) => Number(value) >= 0 && Number(value) <= 1 ? Number(value) : undefined
      )
    }
  })
