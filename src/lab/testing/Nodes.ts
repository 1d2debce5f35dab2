/**
 * Runs a distributed application in one deterministic simulation. Each node runs an ordinary Layer, and has its own
 * disk, clock and links. A test can kill, stop, pause and restart nodes, and cut their links, by hand or with a nemesis.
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
 * import * as Deterministic from "synod/lab/testing/Deterministic"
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
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Scope from "effect/Scope"
import * as Globals from "./internal/Globals.js"
import * as Clusters from "./internal/nodes/cluster.js"
import type { Cluster, EventuallyOptions, Options } from "./internal/nodes/types.js"
import { valid } from "./internal/nodes/validation.js"
import { Simulator } from "./internal/Simulator.js"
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
  LinkFaults,
  NemesisOptions,
  Node,
  Options,
  RestartOptions,
  Skew,
  Status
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
      : Effect.dieMessage("nodes need the deterministic runtime: run the program with it.sim or Deterministic.run")
  })

/**
 * Repeats an effect until it succeeds with a value other than `false`, and returns that value. Failures and defects,
 * such as those of `expect`, lead to another attempt. Fails with `NoProgress` at the limit, and interrupts an attempt
 * that is still running. Dies if the value is a promise.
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
      if (Exit.isSuccess(exit) && exit.value instanceof Promise) {
        return Effect.die(new RangeError("eventually: the result is a promise: wait for it with Effect.promise"))
      }
      if (Exit.isSuccess(exit) && exit.value !== false) return Effect.succeed(exit.value)
      attempts++
      last = Exit.isFailure(exit) ? exit.cause : Cause.fail("the result was false")
      return Effect.delay(attempt, Math.max(1, Duration.toMillis(interval)))
    })
    const detached = Effect.disconnect(Effect.interruptible(attempt))
    return Effect.timeoutFail(Effect.interruptible(detached), {
      duration: within,
      onTimeout: () => new NoProgress({ withinMillis: Duration.toMillis(within), attempts, last })
    })
  })
