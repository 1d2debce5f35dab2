/**
 * Runs a distributed application in one deterministic simulation. Each node runs an ordinary Layer, and has its own
 * disk, clock and links. A test can kill, stop, pause and restart nodes, cut their links and make them lie, by hand
 * or with a nemesis.
 *
 * Guarantees: equal seeds give equal runs. A killed node runs no further fiber, timer, microtask or finalizer, sends
 * nothing and writes nothing. Every message is encoded and decoded. A defect inside a node fails the run.
 *
 * Non-goals: separate memory. All nodes share the variables of the modules. If a promise of the test or of another node
 * resolves, the plain JavaScript that awaits it continues even in a node that is down, until it next waits.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { KeyValue, Raft } from "synod"
 * import { Deterministic } from "synod/lab"
 * import * as Nodes from "synod/lab/testing/Nodes"
 *
 * const store = (node: string) => Layer.provide(KeyValue.layer, Raft.layer({ node, nodes: ["a", "b", "c"] }))
 *
 * const program = Effect.gen(function*() {
 *   const cluster = yield* Nodes.make()
 *   const a = yield* cluster.start("a", store("a"))
 *   const b = yield* cluster.start("b", store("b"))
 *   yield* cluster.start("c", store("c"))
 *   yield* a.run(KeyValue.put("colour", "blue"))
 *   yield* a.kill
 *   return yield* Nodes.eventually(b.run(KeyValue.get("colour")), { within: "5 seconds" })
 * })
 *
 * export const verdict = Deterministic.check(program, { seeds: 20 })
 * ```
 *
 * @since 0.3.0
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import { defectsOf, isAssertion } from "./internal/Failures.js"
import * as Globals from "./internal/Globals.js"
import * as Clusters from "./internal/nodes/cluster.js"
import type { Cluster, EventuallyOptions, Options } from "./internal/nodes/types.js"
import { isPendingEffect, valid } from "./internal/nodes/validation.js"
import { Simulator } from "./internal/Simulator.js"
import { summary } from "./internal/story.js"
import { NoProgress } from "./SimulationError.js"

/** @since 0.3.0 */
export type {
  Cluster,
  Direction,
  Event,
  EventuallyOptions,
  Fault,
  Group,
  Leaks,
  Lie,
  LinkFaults,
  NemesisOptions,
  Node,
  Options,
  RestartOptions,
  Skew,
  Status,
  TwinOptions
} from "./internal/nodes/types.js"

/**
 * Creates a cluster without nodes. Its nodes are killed when the scope closes. Dies outside of `it.sim` and
 * `Deterministic`.
 *
 * @since 0.3.0
 * @category constructors
 */
export const make = (options: Options = {}): Effect.Effect<Cluster, never, Scope.Scope> =>
  Effect.suspend(() => {
    const simulation = Globals.current()
    return simulation instanceof Simulator
      ? Clusters.make(simulation, options)
      : Effect.die(new Error("nodes need the deterministic runtime: run the program with it.sim or Deterministic.run"))
  })

/** Returns why a result is no success. Throws if it is still to be computed. */
const failureIn = (result: unknown): Cause.Cause<unknown> | undefined => {
  if (result instanceof Promise) {
    throw new RangeError("eventually: the result is a promise: wait for it with Effect.promise")
  }
  if (Exit.isExit(result)) return Exit.isFailure(result) ? result.cause : failureIn(result.value)
  if (isPendingEffect(result)) throw new RangeError("eventually: the result is an Effect: use flatMap instead of map")
  if (Result.isResult(result) && Result.isFailure(result)) return Cause.fail(result.failure)
  if (Option.isOption(result) && Option.isNone(result)) {
    return Cause.fail("the result was None: to wait for that, map it with Option.isNone")
  }
  return result === false ? Cause.fail("the result was false") : undefined
}

/**
 * Repeats an effect until it succeeds, and returns its value. Failures and defects, such as those of `expect`, lead to
 * another attempt. So do the values `false`, `None`, a `Left` and a failed `Exit`. Fails with `NoProgress` at the limit,
 * and interrupts an attempt that is still running. Dies if the value is a promise, or an Effect that has not run.
 *
 * @since 0.3.0
 * @category assertions
 */
export const eventually = <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  options: EventuallyOptions
): Effect.Effect<A, NoProgress, R> =>
  Effect.suspend(() => {
    const { interval = 50, within } = valid("eventually", options)
    if (!Effect.isEffect(effect)) throw new RangeError("eventually: expected an Effect, such as Effect.sync(() => ...)")
    let attempts = 0
    let last: Cause.Cause<unknown> | undefined
    const attempt: Effect.Effect<A, never, R> = Effect.flatMap(Effect.exit(effect), (exit) => {
      const failure = failureIn(exit)
      const simulation = Globals.current()
      if (failure === undefined) return exit as Exit.Exit<A> // it is a success
      attempts++
      last = failure
      if (simulation instanceof Simulator) {
        simulation.failures.receive(failure, true)
        if (!defectsOf(failure).every(isAssertion)) {
          simulation.warn(`eventually has retried a defect: ${summary(failure)}`)
        }
      }
      return Effect.delay(attempt, Math.max(1, clampedMillis(interval)))
    })
    const detached = Microtask.disconnect(Effect.interruptible(attempt))
    return Effect.timeoutOrElse(Effect.interruptible(detached), {
      duration: within,
      orElse: () => Effect.fail(new NoProgress({ withinMillis: clampedMillis(within), attempts, last }))
    })
  })
