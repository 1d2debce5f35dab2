/**
 * Measures your own services, actors or protocol: on simulated nodes, on processes of this machine, or on a running
 * cluster. `synod bench ./mine.ts` runs the default export of a file.
 *
 * Guarantees: a wrong result fails the run. Only right results count towards a rate or a percentile. At a rate, latency
 * counts from the planned arrival. On simulated nodes, a seed gives the same figures on each machine.
 *
 * @example
 * ```ts
 * import { Effect, Layer, Option } from "effect"
 * import { ClusterNode, KeyValue } from "synod"
 * import { Benchmark } from "synod/lab"
 *
 * const benchmark = Benchmark.make({
 *   name: "write and read",
 *   layer: Layer.provide(KeyValue.layer, ClusterNode.layer()),
 *   operation: (n) => Effect.andThen(KeyValue.put(`key ${n}`, `${n}`), KeyValue.get(`key ${n}`)),
 *   check: (value, n) => Option.contains(value, `${n}`)
 * })
 *
 * export const report = Benchmark.run(benchmark, { delay: "5 millis" })
 * ```
 *
 * @since 0.8.0
 */
import * as Cause from "effect/Cause"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Vocabulary } from "../../core/Protocol.js"
import type { Load, OfBroadcast, OfLayer, OfProtocol, Variant, WithVariants } from "./internal/definition.js"
import type { BenchmarkFailed, WrongResult } from "./internal/errors.js"
import type { Placement } from "./internal/orders.js"
import type { Place, Report } from "./internal/report.js"
import { expect, type Given, isCount, loadsOf, millisOf, onlyKnown, variantsOf } from "./internal/resolve.js"
import { onOneSystem, type Progress, type Runner, runRounds } from "./internal/rounds.js"

/** @since 0.8.0 */
export { datasets } from "./internal/datasets.js"

/** @since 0.8.0 */
export type { Fault, Load, OfBroadcast, OfLayer, OfProtocol } from "./internal/definition.js"

/** @since 0.8.0 */
export { BenchmarkFailed, WrongResult } from "./internal/errors.js"

/** @since 0.8.0 */
export type { Case, Report } from "./internal/report.js"

/** @since 0.8.0 */
export type { Progress } from "./internal/rounds.js"

/**
 * A checked definition.
 *
 * @since 0.8.0
 * @category models
 */
export interface Benchmark {
  readonly _tag: "Benchmark"
  readonly name: string
  /** For the harness, which also reads it in the processes of the nodes. */
  readonly variants: ReadonlyArray<Variant>
  /** `run` for callers without Effect, or with another copy of it. It settles when all nodes have ended. */
  readonly runPromise: (options?: Options, signal?: AbortSignal) => Promise<Report>
  /**
   * Runs one node in this process. The place `processes` calls it.
   *
   * @internal
   */
  readonly serve: (placement: Placement) => Promise<void>
}

/**
 * @since 0.8.0
 * @category models
 */
export interface Options {
  /** Defaults to `simulator`. */
  readonly on?: Place | undefined
  /** The seed of the simulator. Defaults to 1. */
  readonly seed?: number | undefined
  /** The time that a simulated message takes, in whole milliseconds. Defaults to 5 ms. */
  readonly delay?: Duration.Input | undefined
  /** Defaults to 3, or to 1 in the simulator and with faults. */
  readonly rounds?: number | undefined
  /** Replaces the `duration` of the definition. */
  readonly duration?: Duration.Input | undefined
  /** Replaces the `load` of the definition. */
  readonly load?: Load | ReadonlyArray<Load> | undefined
  /** Called before each round. */
  readonly onProgress?: ((progress: Progress) => void) | undefined
  /** For `processes`: the file whose default export is this benchmark. Each node imports it, so Node.js must be able to. */
  readonly file?: string | undefined
}

/**
 * Defines a benchmark of a layer, of a protocol with replies, or of one with events. Throws a `RangeError` that names
 * the field if the definition is invalid.
 *
 * @since 0.8.0
 * @category constructors
 */
export const make: {
  <A, R>(definition: WithVariants<OfLayer<A, R>>): Benchmark
  <P extends Vocabulary>(definition: WithVariants<OfBroadcast<P>>): Benchmark
  <P extends Vocabulary>(definition: WithVariants<OfProtocol<P>>): Benchmark
} = (definition: { readonly name: string }): Benchmark => {
  const benchmark: Benchmark = {
    _tag: "Benchmark",
    variants: variantsOf(definition as WithVariants<Given>), // it checks each field
    name: definition.name,
    runPromise: async (options, signal) => {
      const exit = await Effect.runPromiseExit(run(benchmark, options), signal && { signal })
      signal?.throwIfAborted()
      if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
      return exit.value
    },
    serve: async (placement) => (await import("./internal/child.js")).serve(benchmark.variants, placement)
  }
  return benchmark
}

/**
 * Measures each variant under each load. Dies with a `RangeError` if an option is invalid. It needs the real clock, so
 * run it neither under a `TestClock` nor inside a simulation.
 *
 * @since 0.8.0
 * @category running
 */
export const run = (
  benchmark: Benchmark,
  options: Options = {}
): Effect.Effect<Report, WrongResult | BenchmarkFailed> =>
  Effect.gen(function*() {
    onlyKnown(options, "Benchmark.run", ["on", "seed", "delay", "rounds", "duration", "load", "onProgress", "file"])
    const { delay = 5, duration, file, load, on: place = "simulator", onProgress, rounds, seed = 1 } = options
    expect(["simulator", "processes", "cluster"].includes(place), "`on`", "simulator, processes or cluster", place)
    expect(Number.isSafeInteger(seed), "`seed`", "an integer", seed)
    expect(rounds === undefined || isCount(rounds, 1_000), "`rounds`", "a number from 1 to 1000", rounds)
    const delayMillis = millisOf("`delay`", delay, 0)
    expect(Number.isInteger(delayMillis), "`delay`", "whole milliseconds", delay)
    const durationMillis = duration === undefined ? undefined : millisOf("`duration`", duration, 1)
    const loads = load === undefined ? undefined : loadsOf(load)

    const runner = yield* Effect.promise(async (): Promise<Runner> => {
      if (place === "simulator") return (await import("./internal/simulator.js")).inSimulator(seed, delayMillis)
      if (place === "processes") return onOneSystem((await import("./internal/processes.js")).open, file)
      const { obstacleOf, open } = await import("./internal/cluster.js")
      const obstacle = obstacleOf(benchmark.variants)
      if (obstacle !== undefined) throw new RangeError(obstacle)
      return onOneSystem(open, file)
    })
    const time = place === "simulator" ? "virtual" : "real"
    const cases = yield* runRounds(benchmark.variants, runner, { time, rounds, durationMillis, loads, onProgress })
    return { name: benchmark.name, place, ...place === "simulator" && { seed, delayMillis }, cases }
  })
