/**
 * An engine for shared logs in memory, for tests. It simulates faults: lost connections, delays, pauses, clients that
 * cannot reach it, and lost entries.
 *
 * @since 0.2.0
 */
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Choice from "../../core/Choice.js"
import * as Rules from "../../core/internal/faultSettings.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as Streams from "../../fibers/Streams.js"
import { campaign } from "./internal/shared-log/lease.js"
import { Ledger } from "./internal/shared-log/memory.js"
import type { Limits, Log, SharedLogService } from "./internal/shared-log/types.js"
import { LogOutcomeUnknown, LogUnavailable } from "./SharedLogError.js"

/**
 * The faults of requests.
 *
 * @since 0.2.0
 * @category models
 */
export interface Faults {
  /**
   * The probability that the connection breaks during a request: before the engine receives it, before it is executed,
   * or afterwards. Defaults to 0.
   */
  readonly loss?: number | undefined
  /** Maximum delay of a request, and of its answer, in milliseconds. Defaults to 0. */
  readonly delay?: number | undefined
}

/**
 * @since 0.2.0
 * @category models
 */
export interface Options {
  readonly faults?: Faults | undefined
  /**
   * Decides delays, losses and gaps. Each engine with the same seed draws the same. Defaults to 0.
   *
   * @since 0.5.0
   */
  readonly seed?: number | undefined
  /** The source of these decisions, in place of `seed`. Each engine starts a `Choice.random` from its seed. */
  readonly choice?: Choice.Choice | undefined
  /** Positions increase by up to this number. Defaults to 1, without gaps. */
  readonly step?: number | undefined
  readonly limits?: Partial<Limits> | undefined
  /** How long a client waits for an answer. Defaults to 1 second. */
  readonly timeout?: Duration.Input | undefined
  /** How long a leadership outlasts its last sign of life. Defaults to 3 seconds. */
  readonly lease?: Duration.Input | undefined
  /**
   * Starts a request that is on its way. Defaults to a fiber that its client forks.
   *
   * @internal
   */
  readonly fork?: ((request: Effect.Effect<unknown>) => Effect.Effect<unknown>) | undefined
  /**
   * The clock of the engine, in milliseconds. Defaults to the clock of the client that asks.
   *
   * @internal
   */
  readonly now?: Effect.Effect<number> | undefined
}

/**
 * The engine, with functions to simulate faults.
 *
 * @since 0.2.0
 * @category models
 */
export interface MemoryLog {
  /** Returns the service for a client with this name. */
  readonly connect: (client: string) => SharedLogService
  readonly setFaults: (faults: Faults) => Effect.Effect<void>
  /**
   * Pauses the engine. Requests wait until `resume`, and are then executed, even if their clients have given up.
   */
  readonly pause: Effect.Effect<void>
  readonly resume: Effect.Effect<void>
  /** The client cannot reach the engine until `heal`. */
  readonly cut: (client: string) => Effect.Effect<void>
  /** Ends every cut. */
  readonly heal: Effect.Effect<void>
  /** Loses the entries of a log after a position, as the promotion of an asynchronous standby does. */
  readonly goBack: (log: string, position: number) => Effect.Effect<void>
}

/**
 * Creates an engine, which has no logs yet.
 *
 * @example
 * ```ts
 * import { Effect, Layer } from "effect"
 * import { KeyValue, LogConsensus, MemoryLog, SharedLog } from "synod"
 *
 * // a test in which node a cannot reach the engine for some time
 * const engine = MemoryLog.make()
 * const store = (node: string) =>
 *   KeyValue.layer.pipe(
 *     Layer.provide(LogConsensus.layer({ node, cluster: "test" })),
 *     Layer.provide(Layer.succeed(SharedLog.SharedLog, engine.connect(node)))
 *   )
 * const test = Effect.gen(function*() {
 *   yield* engine.cut("a")
 *   yield* Effect.forkChild(KeyValue.put("colour", "blue"))
 *   yield* engine.heal
 * }).pipe(Effect.provide(store("a")))
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const make = (options: Options = {}): MemoryLog => {
  const limits: Limits = { appendBytes: 4_194_304, appendEntries: 1_024, pieceBytes: 262_144, ...options.limits }
  const choice = Rules.choiceOf(Rules.checked("MemoryLog", "options", optionsRule, options)) ?? Choice.random(0)
  const { now = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6) } = options
  const ledgers = new Map<string, Ledger>()
  const connections = new Connections(choice, options.timeout ?? "1 second", options.faults ?? {}, options.fork)

  const ledgerOf = (name: string): Ledger => {
    let ledger = ledgers.get(name)
    if (ledger === undefined) ledgers.set(name, ledger = new Ledger(name, limits, choice, options.step ?? 1))
    return ledger
  }
  const openLog = (client: string, name: string): Log => {
    const ledger = ledgerOf(name)
    const reader = ledger.reader()
    const request = <A, E>(run: () => Effect.Effect<A, E>) => connections.ask(client, Effect.suspend(run), unavailable)
    return {
      name,
      limits,
      append: (entries) => connections.ask(client, Effect.suspend(() => reader.append(entries)), unknown),
      head: request(() => reader.head()),
      read: (after, limit) => request(() => reader.read(after, limit)),
      news: Streams.sliding<number>(1, (push) => {
        ledger.listeners.add(push)
        return () => ledger.listeners.delete(push)
      }).pipe(Stream.filter(() => !connections.cuts.has(client))),
      campaign: (candidate) => {
        const millis = clampedMillis(options.lease ?? "3 seconds")
        const leased = <A>(f: (now: number) => A) => request(() => Effect.map(now, f))
        return campaign({
          millis,
          acquire: leased((now) => ledger.acquire(candidate, now, millis)),
          renew: (term) => leased((now) => ledger.renew(term, now, millis)),
          release: (term) => leased(() => ledger.release(term))
        })
      },
      snapshot: {
        save: ({ pieces, position }) =>
          Effect.flatMap(
            Stream.runCollect(pieces),
            (all) => request(() => reader.save({ position, pieces: all }))
          ),
        load: request(() => Effect.sync(() => ledger.snapshot)).pipe(
          Effect.map((found) =>
            Option.map(Option.fromNullishOr(found), ({ pieces, position }) => ({
              position,
              pieces: Stream.mapEffect(Stream.fromIterable(pieces), (piece) => request(() => Effect.succeed(piece)))
            }))
          )
        )
      },
      compact: (through) => request(() => ledger.compact(through))
    }
  }

  return {
    connect: (client) => ({
      engine,
      open: (name) => connections.ask(client, Effect.sync(() => openLog(client, name)), unavailable)
    }),
    setFaults: (next) =>
      Effect.sync(() => void (connections.faults = Rules.checked("MemoryLog.setFaults", "faults", faultsRule, next))),
    pause: Effect.map(Deferred.make<void>(), (closed) => void (connections.gate ??= closed)),
    resume: Effect.suspend(() => {
      const opened = connections.gate
      connections.gate = undefined
      return opened === undefined ? Effect.void : Effect.asVoid(Deferred.succeed(opened, undefined))
    }),
    cut: (client) => Effect.sync(() => void connections.cuts.add(client)),
    heal: Effect.sync(() => connections.cuts.clear()),
    goBack: (log, position) => Effect.sync(() => ledgerOf(log).goBack(position))
  }
}

const engine = "the memory log"
const unavailable = (detail: string) => new LogUnavailable({ engine, detail })
const unknown = (detail: string) => new LogOutcomeUnknown({ engine, detail })

const faultsRule = Rules.struct({ loss: Rules.optional(Rules.probability), delay: Rules.optional(Rules.wholeMillis) })

const optionsRule = Rules.plan({
  faults: Rules.optional(faultsRule),
  step: Rules.optional(Rules.count),
  limits: Rules.anything,
  timeout: Rules.anything,
  lease: Rules.anything,
  fork: Rules.anything,
  now: Rules.anything
})

/** The connections between the clients and the engine, with their faults. */
class Connections {
  /** The clients that cannot reach the engine. */
  readonly cuts = new Set<string>()
  /** While it is closed, requests wait. */
  gate: Deferred.Deferred<void> | undefined

  constructor(
    private readonly choice: Choice.Choice,
    private readonly timeout: Duration.Input,
    public faults: Faults,
    private readonly fork: NonNullable<Options["fork"]> = Microtask.forkDetach
  ) {}

  private readonly way = Effect.suspend(() => {
    const { delay = 0 } = this.faults
    return delay > 0 ? Effect.sleep(this.choice.below(delay + 1, "delay")) : Effect.void
  })
  private readonly open = Effect.suspend(() =>
    this.gate === undefined ? Effect.void : Microtask.awaitDeferred(this.gate)
  )

  /** Sends a request, which the engine executes on its own, whatever becomes of the client. */
  ask<A, E, L>(
    client: string,
    run: Effect.Effect<A, E>,
    lost: (detail: string) => L
  ): Effect.Effect<A, E | L | LogUnavailable> {
    const { choice, cuts, fork, open, way } = this
    return Effect.suspend((): Effect.Effect<A, E | L | LogUnavailable> => {
      if (cuts.has(client)) return Effect.fail(unavailable("connection refused"))
      const { delay = 0, loss = 0 } = this.faults
      if (delay === 0 && loss === 0 && this.gate === undefined) return run
      const fate = choice.below(1_000_000, "loss") < loss * 1_000_000 ? 1 + choice.below(3, "fate") : 0
      const reset = Effect.suspend(() => Effect.fail(lost("connection reset")))
      if (fate === 1) return Effect.andThen(way, reset)
      return Effect.gen(function*() {
        const answer = yield* Deferred.make<A, E>()
        yield* fork(
          Deferred.complete(answer, Effect.cached(run).pipe(Effect.flatten)).pipe(
            (done) => Effect.andThen(Effect.andThen(way, open), done)
          )
        )
        if (fate === 2) return yield* reset
        const answered = yield* Effect.tap(Microtask.awaitDeferred(answer), way)
        return fate === 3 || cuts.has(client) ? yield* reset : answered
      }).pipe(Effect.timeoutOrElse({ duration: this.timeout, orElse: () => Effect.fail(lost("no answer in time")) }))
    })
  }
}
