/**
 * A node's part of a distributed graph in a `ProtocolNode`, and the jobs that it starts.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import * as ActorSystem from "../../../../actor/ActorSystem.js"
import * as NodeId from "../../../../core/NodeId.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import { buildFresh } from "../../../../fibers/Instances.js"
import { Network } from "../../../../network/Network.js"
import { CurrentProblems, type Problems } from "../../../../node/internal/Problems.js"
import * as ProtocolNode from "../../../../node/ProtocolNode.js"
import { type AnyComputation, type Column, joined } from "../../../../protocols/graph/Computation.js"
import { indexOf } from "../../../../protocols/graph/Graph.js"
import { part, startsOf } from "../../../../protocols/graph/Partition.js"
import { protocol } from "../../../../protocols/graph/Supersteps.js"
import { computationOf, type Parameters } from "../../../../protocols/graph/Tasks.js"
import type { Event, Reply, Task, Words } from "../../../../protocols/graph/Words.js"
import { Storage } from "../../../../storage/Storage.js"
import * as Durations from "../../../../time/Durations.js"
import type { StartError } from "../../../consensus/ReplicatedStateMachine.js"
import * as BulkNetwork from "../bulk/network.js"
import { codecs } from "./codec.js"
import { Input } from "./input.js"
import {
  type DistributedGraphService,
  type JobError,
  type JobOptions,
  NodesSilent,
  type Options,
  UnknownProgram,
  UnknownVertex
} from "./types.js"

/** Starts this node's part of the graph. */
export const make = (
  options: Options
): Effect.Effect<DistributedGraphService, StartError, Network | Storage | Scope.Scope> => {
  const { checkpointEvery, graph, name = "graph", patience = "1 minute", programs, resendInterval = "1 second" } =
    options
  const nodes = options.nodes.map(NodeId.make)
  const node = NodeId.make(options.node)
  const index = nodes.indexOf(node)
  if (index === -1) throw new RangeError(`graph: node ${JSON.stringify(node)} is not among nodes`)
  if (new Set(nodes).size < nodes.length) throw new RangeError("graph: a node is listed twice")
  const partition = part(graph, startsOf(graph, nodes.length), index)
  const input = new Input(graph, nodes)

  return Effect.gen(function*() {
    const watchers = new Map<number, (event: Event) => void>()
    const actors = yield* buildFresh(ActorSystem.layerLocal({ node }))
    const hosted = yield* ProtocolNode.make<Words>({
      protocol: protocol({
        compute: computing(input, (task) => computationOf(partition, task, programs), yield* CurrentProblems),
        every: checkpointEvery,
        patience: clampedMillis(resendInterval),
        isInPlace: true,
        packRounds: options.packRounds
      }),
      node,
      nodes,
      cluster: JSON.stringify([name, graph.vertices, graph.edges, ...nodes]),
      channel: `graph/${name}`,
      codecs: { ...codecs, onRecovered: input.usable },
      onEvent: (event) => event.request !== undefined && watchers.get(event.request)?.(event)
    }).pipe(
      Effect.provideService(Network, BulkNetwork.make(yield* Network)),
      Effect.provideService(Storage, input.storage(yield* Storage)),
      Effect.provide(actors)
    )
    // drawn, so that no other lifetime of this node gives the same numbers
    let last = yield* Random.nextIntBetween(0, 2 ** 52, { halfOpen: true })
    const silence = clampedMillis(patience)

    /** Runs a job. If the node crashes, it asks again, and the rest of the job continues. */
    const job = (task: Task, { onRound }: JobOptions = {}): Effect.Effect<ReadonlyMap<string, Column>, JobError> =>
      Effect.suspend(() => {
        const number = ++last
        let rounds = 0
        watchers.set(number, (event) => {
          rounds++
          onRound?.(event)
        })
        const cancel = Effect.ignore(hosted.request({ _tag: "Cancel", number }))
        const watch: Effect.Effect<void> = Effect.suspend(() => {
          const before = rounds
          return Effect.flatMap(Durations.sleep(silence), () => rounds > before ? watch : cancel)
        })
        return hosted.request({ _tag: "Run", number, task: input.stamped(task) }).pipe(
          Effect.raceFirst(Effect.andThen(watch, Effect.never)),
          Effect.onInterrupt(() => cancel),
          Effect.ensuring(Effect.sync(() => watchers.delete(number))),
          Effect.flatMap((reply) => resultOf(reply, silence)),
          Effect.catchTag("RequestLost", () => job(task, { onRound }))
        )
      })
    const valuesOf = (name: string, parameters: Parameters, options?: JobOptions) =>
      Effect.map(job({ name, parameters }, options), (columns) => columns.get("values") as Float64Array) // of every program
    const from = <A, E>(vertex: number, run: (source: number) => Effect.Effect<A, E>) =>
      Effect.suspend((): Effect.Effect<A, E | UnknownVertex> => {
        const source = indexOf(graph, vertex)
        return source === -1 ? Effect.fail(new UnknownVertex({ vertex })) : run(source)
      })
    const named = (places: Float64Array): Float64Array => places.map((place) => graph.names[place]!)
    return {
      names: graph.names,
      breadthFirstSearch: (vertex, options) =>
        from(vertex, (source) =>
          Effect.map(job({ name: "bfs", parameters: { source } }, options), (columns) => ({
            distances: columns.get("distances") as Int32Array, // as the search has them
            parents: columns.get("parents") as Int32Array
          }))),
      shortestPaths: (vertex, options) => from(vertex, (source) => valuesOf("sssp", { source }, options)),
      components: (options) => Effect.map(valuesOf("wcc", {}, options), named),
      pageRank: (options = {}) =>
        valuesOf("pagerank", given({ damping: options.damping, rounds: options.rounds }), options),
      communities: (options = {}) => Effect.map(valuesOf("cdlp", given({ rounds: options.rounds }), options), named),
      clustering: (options) => valuesOf("lcc", {}, options),
      run: (program, parameters = {}, options) =>
        programs !== undefined && Object.hasOwn(programs, program)
          ? valuesOf(program, parameters, options)
          : Effect.fail(new UnknownProgram({ program })),
      crash: hosted.crash
    }
  })
}

const ofOtherInput =
  "this node took no part in the last job, because its caller has another graph. Give all nodes the same one"

/** The protocol asks at each step, so a task keeps its computation. */
const computing = (input: Input, create: (task: Task) => AnyComputation | undefined, problems: Problems) => {
  const computations = new WeakMap<Task, AnyComputation>()
  return (task: Task): AnyComputation | undefined => {
    const known = computations.get(task)
    if (known !== undefined) return known
    const accepted = input.accepted(task)
    problems.set("input", accepted === undefined ? ofOtherInput : undefined)
    const created = accepted && create(accepted)
    if (created !== undefined) computations.set(task, created)
    return created
  }
}

const resultOf = (reply: Reply, millis: number): Effect.Effect<ReadonlyMap<string, Column>, NodesSilent> => {
  switch (reply._tag) {
    case "Done":
      return Effect.succeed(new Map(Object.entries(joined(reply.parts)) as ReadonlyArray<[string, Column]>)) // results have columns only
    case "Cancelled":
      return Effect.fail(new NodesSilent({ nodes: reply.silent, millis }))
    case "Unknown":
      return Effect.die(new Error("a vertex program has disappeared")) // `run` asks for known ones
  }
}

/** Returns the parameters that the caller has given. */
const given = (parameters: { readonly [name: string]: number | undefined }): Parameters =>
  Object.fromEntries(
    Object.entries(parameters).flatMap(([name, value]) => value === undefined ? [] : [[name, value]])
  )
