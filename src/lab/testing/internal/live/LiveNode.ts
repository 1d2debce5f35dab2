/**
 * A node of a `TestCluster` outside the simulator. It runs on the ordinary runtime, so its fibers cannot be frozen. A
 * kill therefore cuts it off from its network and its disk first, and then interrupts it: its finalizers run, but
 * nothing that they send or write has an effect.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { SimulatedNode } from "../../../../cluster/internal/simulated.js"
import * as Choice from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"
import { mutedWhile } from "../../../../fibers/Loggers.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { NetworkService } from "../../../../network/Network.js"
import * as MemoryDisk from "../../../../storage/MemoryDisk.js"
import type { StorageService } from "../../../../storage/Storage.js"
import { NodeDown } from "../../SimulationError.js"
import type { Status } from "../nodes/types.js"
import { StateDisk } from "../states/StateDisk.js"

export type Program = Layer.Layer<never, unknown, never>

/** A `TestClock` moves only when a test moves it, and nodes need time to pass for every election and retry. */
export const onRealClock = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.provideService(effect, Clock.Clock, Clock.Clock.defaultValue())

/** One process of a node, from its start to its end. */
class Process {
  /** Set as soon as the process takes no further calls. */
  down: NodeDown | undefined
  isKilled = false
  hasEnded = false
  /** The services of the layer, and the Scope of the calls. */
  services: Context.Context<Scope.Scope> | undefined
  main: Fiber.Fiber<unknown, unknown> | undefined
  readonly ends: Array<Effect.Effect<void>> = []

  constructor(
    readonly ready: Deferred.Deferred<Context.Context<Scope.Scope>, NodeDown>,
    readonly gone: Deferred.Deferred<never, NodeDown>,
    /** The channels that it has joined. A kill leaves them at once, so that the next process can join them. */
    readonly links: Scope.Closeable
  ) {}

  end(down: NodeDown): Effect.Effect<void> {
    this.down ??= down
    return Effect.asVoid(Effect.andThen(Deferred.fail(this.ready, this.down), Deferred.fail(this.gone, this.down)))
  }
}

const blankDisk = () => ({ journals: MemoryDisk.make(), states: new StateDisk(Choice.benign) })

export class LiveNode {
  private disk = blankDisk()
  private process: Process | undefined

  /** `fork` starts a fiber with the services of the test, on the real clock. The end of the test waits for it. */
  constructor(
    readonly name: NodeId,
    private program: Program,
    private readonly network: NetworkService,
    private readonly fork: <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<Fiber.Fiber<A, E>>
  ) {}

  readonly status: Effect.Effect<Status> = Effect.sync(() => {
    const { down, hasEnded, services } = this.process! // the cluster starts each node before it returns it
    if (down === undefined) return services === undefined ? "starting" : "running"
    return down.reason === "stopped" && !hasEnded ? "stopping" : down.reason
  })

  readonly restart = (options: { readonly disk?: string | undefined; readonly layer?: Program | undefined } = {}) =>
    Effect.uninterruptible(Effect.gen({ self: this }, function*() {
      yield* this.kill
      if (options.disk === "blank") this.disk = blankDisk()
      this.program = options.layer ?? this.program
      const process = new Process(
        yield* Deferred.make<Context.Context<Scope.Scope>, NodeDown>(),
        yield* Deferred.make<never, NodeDown>(),
        yield* Scope.make()
      )
      this.process = process
      process.main = yield* this.fork(mutedWhile(() => process.isKilled, this.serve(process)))
    }))

  readonly run = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | NodeDown> =>
    Effect.gen({ self: this }, function*() {
      const process = this.process!
      if (process.down !== undefined) return yield* process.down
      const services = yield* Microtask.awaitDeferred(process.ready)
      const context = Context.merge(yield* Effect.context<never>(), services)
      // the interface of a node declares the services of its layer
      const call = Effect.provide(onRealClock(effect as Effect.Effect<A, E>), context)
      const fiber = yield* this.fork(Effect.raceFirst(call, Microtask.awaitDeferred(process.gone)))
      return yield* Effect.onInterrupt(
        Effect.raceFirst(Effect.flatten(Fiber.await(fiber)), Microtask.awaitDeferred(process.gone)),
        () => this.fork(Fiber.interrupt(fiber))
      )
    })

  readonly kill: Effect.Effect<void> = Effect.uninterruptible(Effect.gen({ self: this }, function*() {
    const { process } = this
    if (process === undefined || process.isKilled) return
    process.isKilled = true
    this.disk.states.crash()
    this.disk.journals.crash(this.name)
    yield* process.end(new NodeDown({ node: this.name, reason: "killed" }))
    yield* Scope.close(process.links, Exit.void)
    yield* this.fork(mutedWhile(() => true, Effect.andThen(Effect.all(process.ends), Fiber.interrupt(process.main!))))
  }))

  readonly stop: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const process = this.process!
    if (process.down !== undefined) return
    yield* process.end(new NodeDown({ node: this.name, reason: "stopped" }))
    const exit = yield* Effect.andThen(Fiber.interrupt(process.main!), Fiber.await(process.main!))
    if (Exit.isFailure(exit) && Cause.hasDies(exit.cause)) return yield* Effect.die(Cause.squash(exit.cause))
  })

  private serve(process: Process): Effect.Effect<unknown, unknown> {
    const { name, program } = this
    const place = {
      name,
      network: this.networkOf(process),
      storage: this.storageOf(process),
      onKill: (end: Effect.Effect<void>) => void process.ends.push(end)
    }
    return Effect.gen(function*() {
      // a memo map of its own, or the nodes would share the instances of the application's layers
      const services = yield* Layer.buildWithMemoMap(program, yield* Layer.makeMemoMap, yield* Effect.scope)
      process.services = Context.add(services, Scope.Scope, yield* Effect.scope)
      yield* Deferred.succeed(process.ready, process.services)
      return yield* Effect.never
    }).pipe(
      Effect.scoped,
      Effect.provideService(SimulatedNode, place),
      Effect.onError((failure) => {
        process.hasEnded = true
        return process.end(new NodeDown({ node: name, reason: "failed", failure }))
      })
    )
  }

  private networkOf(process: Process): NetworkService {
    const { network } = this
    return {
      ...network,
      join: (options) =>
        Effect.gen(function*() {
          if (process.isKilled) return yield* Effect.interrupt
          const link = yield* Effect.acquireRelease(
            Scope.fork(process.links, "sequential"),
            (scope) => Scope.close(scope, Exit.void)
          )
          const receive: typeof options.receive = (from, message) =>
            process.isKilled ? undefined : options.receive(from, message)
          const endpoint = yield* Scope.provide(network.join({ ...options, receive }), link)
          const send: typeof endpoint.send = (to, message) => process.isKilled ? undefined : endpoint.send(to, message)
          return { ...endpoint, send }
        })
    }
  }

  private storageOf(process: Process): StorageService {
    const storage = this.disk.states.under(this.disk.journals.storage)
    return {
      ...storage,
      open: (options) => Effect.suspend(() => process.isKilled ? Effect.interrupt : storage.open(options))
    }
  }
}
