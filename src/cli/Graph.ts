/**
 * `synod graph ALGORITHM` runs the algorithms of Graphalytics on its files, over actor nodes that hold parts of the
 * graph.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import process from "node:process"
import { nameOf } from "../cluster/input/files.js"
import type { DistributedGraphService, JobOptions } from "../services/algorithms/DistributedGraph.js"
import * as Durations from "../time/Durations.js"
import { BadInput, CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { choice, decimal, integer } from "./internal/arguments/options.js"
import { readGraph, valueLines } from "./internal/graph/files.js"
import { formats } from "./internal/graph/formats.js"
import { type NamedGraph, wordOf } from "./internal/graph/names.js"
import { networks, startNodes } from "./internal/graph/nodes.js"
import { readProperties } from "./internal/graph/properties.js"
import { checkOutput, writeText } from "./internal/output/outputs.js"
import { printAll, printJson, printLine, printNote, status } from "./Output.js"

const algorithms = ["bfs", "sssp", "wcc", "pagerank", "cdlp", "lcc"] as const
type Algorithm = (typeof algorithms)[number]

const options = {
  algorithm: Options.argument("ALGORITHM").pipe(
    Options.withDescription(
      "bfs (hops), sssp (lightest paths), wcc (components), pagerank, cdlp (communities) or lcc (clustering)"
    )
  ),
  vertices: Options.text("vertices").pipe(
    Options.optional,
    Options.withDescription(
      "file with one vertex on each line; defaults to the .v file next to an .e file, or to the vertices that the edges name"
    )
  ),
  edges: Options.text("edges").pipe(
    Options.withDescription(
      "file with `source target [weight]` on each line, or in another format of --format; - is standard input"
    )
  ),
  format: choice("format", formats).pipe(
    Options.withDefault("auto" as const),
    Options.withDescription("format of --edges; auto (default) detects it from the start and the name of the file")
  ),
  names: Options.boolean("names").pipe(
    Options.withDescription("the vertices of a table are names, even if the first ones are numbers")
  ),
  header: choice("header", ["auto", "yes", "no"]).pipe(
    Options.withDefault("auto" as const),
    Options.withDescription("whether the first line of a table is a header; defaults to auto")
  ),
  weight: Options.text("weight").pipe(
    Options.withValue("name"),
    Options.optional,
    Options.withDescription("column or attribute with the weights for sssp; defaults to weight")
  ),
  undirected: Options.boolean("undirected").pipe(
    Options.withDescription(
      "edges have no direction; the file, or a .properties file of Graphalytics next to it, can also say so"
    )
  ),
  simple: Options.boolean("simple").pipe(
    Options.withDescription("leave out the edges from a vertex to itself, and of repeated edges all but the lightest")
  ),
  keepLoops: Options.boolean("keep-loops").pipe(
    Options.withDescription("with --simple, keep the edges from a vertex to itself")
  ),
  nodes: integer("nodes", { min: 1, max: 64 }).pipe(
    Options.withDefault(1),
    Options.withDescription("number of nodes; each has a part of the vertices; defaults to 1")
  ),
  network: choice("network", networks).pipe(
    Options.withDefault("memory" as const),
    Options.withDescription(
      "memory: all nodes in one thread (default); workers: one thread for each node, with a copy of the graph; tcp: over loopback"
    )
  ),
  source: Options.text("source").pipe(
    Options.withValue("vertex"),
    Options.optional,
    Options.withDescription("vertex at which bfs and sssp start")
  ),
  rounds: integer("rounds", { min: 0, max: 1_000_000 }).pipe(
    Options.optional,
    Options.withDescription("rounds of pagerank and cdlp; defaults to 10, or to the .properties file")
  ),
  damping: decimal("damping", { min: 0, max: 1 }).pipe(
    Options.optional,
    Options.withDescription("damping factor of pagerank; defaults to 0.85, or to the .properties file")
  ),
  output: Options.text("output").pipe(
    Options.optional,
    Options.withDescription("file for the result, with `vertex value` on each line; defaults to standard output")
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

/** The settings of a run. The files provide values for missing options. */
interface Asked {
  readonly source: string | undefined
  readonly rounds: number | undefined
  readonly damping: number | undefined
}

/** How Graphalytics writes the distance of an unreachable vertex. */
const unreachable = "9223372036854775807"

const compute = (
  graph: DistributedGraphService,
  read: NamedGraph,
  algorithm: Algorithm,
  { damping, rounds, source }: Asked,
  options: JobOptions
): Effect.Effect<(place: number) => string, BadInput | CheckFailed> => {
  const values = (column: Float64Array) => (place: number): string =>
    column[place] === Infinity ? "infinity" : String(column[place])
  /** For results that are vertices. */
  const ids = (column: Float64Array) => (place: number): string => read.textOf(column[place]!)
  const begin = Effect.suspend(() => {
    if (source === undefined) {
      return Effect.fail(
        new BadInput({ message: `--source is missing: the id of the vertex at which ${algorithm} starts` })
      )
    }
    const name = read.find(source)
    const example = /^\d+$/.test(read.textOf(read.graph.names[0]!)) ? "" : `; its first one is ${read.textOf(0)}`
    return name === undefined
      ? Effect.fail(new BadInput({ message: `--source: the graph has no vertex ${wordOf(source)}${example}` }))
      : Effect.succeed(name)
  })
  const run = () => {
    switch (algorithm) {
      case "bfs":
        return Effect.flatMap(
          begin,
          (vertex) =>
            Effect.map(
              graph.breadthFirstSearch(vertex, options),
              ({ distances }) => (place: number) => distances[place] === -1 ? unreachable : String(distances[place])
            )
        )
      case "sssp":
        return Effect.flatMap(begin, (vertex) => Effect.map(graph.shortestPaths(vertex, options), values))
      case "wcc":
        return Effect.map(graph.components(options), ids)
      case "pagerank":
        return Effect.map(graph.pageRank({ ...options, damping, rounds }), values)
      case "cdlp":
        return Effect.map(graph.communities({ ...options, rounds }), ids)
      case "lcc":
        return Effect.map(graph.clustering(options), values)
    }
  }
  return Effect.catchTags(run(), {
    UnknownVertex: ({ message }) => Effect.fail(new BadInput({ message: `--source: ${message}` })),
    NodesSilent: ({ message }) => Effect.fail(new CheckFailed({ message })),
    RequestRefused: ({ message }) => Effect.fail(new CheckFailed({ message }))
  })
}

/**
 * The command.
 *
 * @category commands
 */
export const graph = Command.make(
  "graph",
  "Run a graph algorithm on several nodes, each with a part of the graph",
  options,
  (given) =>
    Effect.scoped(Effect.gen(function*() {
      const algorithm = algorithms.find((name) => name === given.algorithm)
      if (algorithm === undefined) {
        const message = `ALGORITHM is one of ${algorithms.join(", ")}; got ${JSON.stringify(given.algorithm)}`
        return yield* new BadInput({ message })
      }
      const damping = Option.getOrUndefined(given.damping)
      const output = Option.map(given.output, (file) => ({ option: "--output", file })).pipe(Option.getOrUndefined)
      if (output !== undefined) yield* checkOutput(output)
      const now = yield* Durations.makeStopwatch
      const properties = yield* readProperties(given.edges, Option.isSome(given.vertices))
      const warnings: Array<string> = []
      const loaded = now()
      const read = yield* readGraph({
        edges: given.edges,
        vertices: Option.getOrUndefined(given.vertices),
        format: given.format,
        hasNames: given.names,
        hasHeader: given.header === "auto" ? undefined : given.header === "yes",
        isDirected: !given.undirected && properties.isDirected,
        isWeighted: algorithm === "sssp",
        weightName: Option.getOrUndefined(given.weight),
        keepsLoops: !given.simple || given.keepLoops,
        keepsParallel: !given.simple,
        properties,
        warn: (warning) => warnings.push(warning)
      })
      const { edges, isDirected, vertices } = read.graph
      const nodes = yield* startNodes(read.graph, given.nodes, given.network)

      const progress = status()
      let rounds = 0
      const started = now()
      const before = process.cpuUsage()
      const valueOf = yield* compute(nodes.first, read, algorithm, {
        source: Option.getOrElse(given.source, () => properties[algorithm === "sssp" ? "sssp" : "bfs"]?.toString()),
        rounds: Option.getOrElse(given.rounds, () => properties[algorithm === "cdlp" ? "cdlp" : "pagerank"]),
        damping: damping ?? properties.damping
      }, {
        onRound: ({ counts }) => {
          rounds++
          progress.show(`round ${rounds}${counts[0] === undefined ? "" : `: ${counts[0]} vertices changed`}`)
        }
      }).pipe(Effect.ensuring(Effect.sync(progress.done)))
      const elapsedMillis = Math.round(now() - started)
      const cpu = process.cpuUsage(before)

      for (const warning of warnings) {
        printNote(`synod: warning: ${nameOf(given.edges)}: ${warning}`)
      }
      if (output !== undefined) yield* writeText(output, valueLines(read, valueOf))
      else if (!given.json) yield* printAll(valueLines(read, valueOf))
      const report = {
        algorithm,
        vertices,
        edges,
        directed: isDirected,
        nodes: given.nodes,
        network: given.network,
        rounds,
        bytesSent: yield* nodes.bytesSent,
        ...(output === undefined ? {} : { output: output.file }),
        ...(warnings.length === 0 ? {} : { warnings }),
        loadMillis: Math.round(started - loaded),
        elapsedMillis,
        cpuMillis: Math.round((cpu.user + cpu.system) / 1000)
      }
      if (given.json) printJson(report)
      else if (output !== undefined) {
        printLine(
          `${output.file}: ${vertices} vertices, ${edges} edges, ${rounds} rounds, ${elapsedMillis} ms`
        )
      }
    }))
)
