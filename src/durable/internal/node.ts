/** Starts and stops a node of durable actors, and puts its parts together. */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import * as Tracer from "effect/Tracer"
import * as Fibers from "../../edition/Fibers.js"
import type { NetworkJoinError } from "../../network/NetworkError.js"
import { isImporter } from "../../protocols/durable-actors/Imports.js"
import type { Event } from "../../protocols/durable-actors/Types.js"
import * as Durations from "../../time/Durations.js"
import { Caller } from "./calls/Caller.js"
import { type IncompatibleActor, Refused, unfinishedImport } from "./errors.js"
import { Hosting } from "./hosting/Hosting.js"
import { type Figures, reporter } from "./metrics.js"
import { peerMessage } from "./rows/records.js"
import { Driver, lostAfterRounds } from "./runtime/Driver.js"
import { Reads } from "./runtime/Reads.js"
import type { Site } from "./runtime/Site.js"
import { Tasks } from "./runtime/Tasks.js"
import { Formats } from "./schemas/Formats.js"
import { limitedBy, type Settings } from "./settings.js"
import { ActorStore } from "./stores/types.js"

/**
 * A node of durable actors. Its members are internal: use the functions of `DurableActor` and `DurableActors`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Node {
  /** @internal */
  readonly site: Site
  /** @internal */
  readonly caller: Caller
  /** @internal */
  readonly figures: () => Figures
  /** Waits until the node has recorded its Schemas in the store, and each partition has had an owner. */
  readonly ready: Effect.Effect<void, IncompatibleActor>
}

/**
 * @since 0.3.0
 * @category tags
 */
export class DurableActors extends Context.Tag("synod/DurableActors")<DurableActors, Node>() {}

const ticksPerBeat = 5

/** The time that a stop gets for its commits and calls, after the handlers have ended. */
const stopMillis = 3_000

class Parts implements Node {
  readonly caller: Caller
  readonly hosting: Hosting
  readonly left = Effect.unsafeMakeLatch()
  readonly ready: Node["ready"]
  /** Whether the Schemas are in the store. Until then the protocol does not run. */
  isStarted = false
  private ticks = 0
  private sweptAt = 0
  private readonly report: (figures: Figures) => void

  constructor(readonly site: Site, readonly readiness: Deferred.Deferred<void, IncompatibleActor>) {
    this.caller = new Caller(site)
    this.hosting = new Hosting(site)
    this.ready = Deferred.await(readiness)
    this.report = reporter(site.store.node)
  }

  readonly figures = (): Figures => {
    const { caller, hosting, site: { counters, driver } } = this
    let sends = 0
    for (const [, lane] of driver.state.lanes) if (lane.source >= 0) sends += lane.calls.size
    const awake = [...hosting.partitions.values()].reduce((sum, { actors }) => sum + actors.size, 0)
    const { commits } = driver
    return {
      ...counters,
      commits,
      awake,
      partitions: hosting.partitions.size,
      calls: caller.size,
      sends,
      jobs: hosting.jobs.size
    }
  }

  onEvent(event: Event<Uint8Array>): void {
    const { hosting, site: { driver, tasks } } = this
    switch (event._tag) {
      case "Deliver":
        return hosting.deliver(event.delivery)
      case "Answered":
        return this.caller.onAnswer(event.answer)
      case "Committed":
        return hosting.partitions.get(event.partition)?.epoch.confirm(event.ticket)
      case "Acquired":
        hosting.open(event.partition, event.epoch)
        this.noteReadiness()
        return driver.hurry()
      case "Drain":
        return hosting.drain(event.partition)
      case "Closed":
        return hosting.close(event.partition)
      case "Expelled":
        return tasks.warn(`lost ${event.node}`, `${event.node} is silent, so other nodes take over its actors`)
      case "Left":
        return this.left.unsafeOpen()
    }
  }

  private noteReadiness(): void {
    const { driver: { state: { routes } }, tasks } = this.site
    if (routes.some(({ owner }) => isImporter(owner))) tasks.warn("import", unfinishedImport)
    else if (routes.every(({ owner }) => owner !== "")) Deferred.unsafeDone(this.readiness, Exit.void)
  }

  tick(millis: number): void {
    const { driver, settings, tasks } = this.site
    this.caller.expire()
    if (!this.isStarted) return
    driver.fire("tick")
    this.hosting.tick(millis / 1_000)
    this.noteReadiness()
    if (++this.ticks % ticksPerBeat !== 0) return
    if (tasks.now() - this.sweptAt >= settings.sessionLifetime) {
      this.sweptAt = tasks.now()
      driver.fire("sweep")
    }
    driver.fire("beat")
    this.report(this.figures())
  }

  /** Records the Schemas, and then begins the rounds. */
  start(isHost: boolean): void {
    const { driver, formats, reads, tasks, types } = this.site
    const register = Effect.forEach([...types.values()], ({ type }) => formats.register(type, isHost), {
      discard: true
    })
    reads.insist({ isOpen: true }, Effect.catchTag(register, "IncompatibleActor", Effect.succeed), (problem) => {
      if (problem === undefined) {
        this.isStarted = true
        return driver.start()
      }
      this.caller.problem = new Refused({ reason: "Unsupported", detail: problem.message })
      this.caller.expire()
      Deferred.unsafeDone(this.readiness, Exit.fail(problem))
      tasks.run(Effect.logError(`durable actors: ${problem.message}`))
    })
  }

  /** Hands the partitions over, and waits for the calls of this node, both within a deadline. */
  stop(isHost: boolean): Effect.Effect<void> {
    return Effect.gen(this, function*() {
      const { caller, hosting, site: { driver, settings, tasks } } = this
      if (this.isStarted) {
        if (isHost) driver.request({ _tag: "Leave" })
        driver.hurry()
        const orderly = Effect.zipRight(isHost ? this.left.await : Effect.void, caller.idle)
        // this fiber may have been interrupted, so the race needs one of its own
        const race = tasks.run(Effect.race(orderly, Durations.sleep(settings.handoverTimeout + stopMillis)))
        yield* Fibers.exitOf(race!)
      }
      caller.problem = new Refused({ reason: "Unreachable", detail: "the node has stopped" })
      caller.expire()
      for (const partition of hosting.partitions.keys()) hosting.close(partition)
      yield* tasks.stop
      yield* Deferred.interrupt(this.readiness)
    })
  }
}

export const make = (
  types: Site["types"],
  options: Settings,
  isHost: boolean
): Effect.Effect<Node, NetworkJoinError, ActorStore | Scope.Scope> =>
  Effect.gen(function*() {
    const store = yield* ActorStore
    const clock = yield* Effect.clock
    // handlers get the node as a service, and it needs their context first
    const node: Node = {
      get site() {
        return parts.site
      },
      get caller() {
        return parts.caller
      },
      figures: () => parts.figures(),
      ready: Effect.suspend(() => parts.ready)
    }
    const references = yield* Effect.mapInputContext(
      Effect.getFiberRefs,
      (context: Context.Context<never>) => Context.add(Context.omit(Tracer.ParentSpan)(context), DurableActors, node)
    )
    const tasks = new Tasks(references, clock)
    const reads = new Reads(store, tasks)
    // the time of day keeps two starts apart also if the program fixes the seed of Random
    const incarnation = ((yield* Random.nextIntBetween(0, 2 ** 30)) * 2 ** 22 + Math.floor(tasks.timeOfDay())) % 2 ** 52
    const driver: Driver = new Driver(store, tasks, reads, {
      onEvent: (event) => parts.onEvent(event),
      onSend: (call) => parts.caller.onSend(call)
    }, { isHost, incarnation: Math.abs(incarnation) })
    const settings = limitedBy(options, store)
    const counters = { steps: 0, crashes: 0, deadLetters: 0, reminders: 0, wakes: 0 }
    let serial = 0
    const unique = (): string => `${driver.state.session}.${(serial++).toString(36)}`
    const site = { settings, store, tasks, reads, formats: new Formats(store), driver, types, counters, unique }
    const parts: Parts = new Parts(site, yield* Deferred.make<void, IncompatibleActor>())
    driver.endpoint = yield* store.network.join({
      node: store.node,
      channel: "durable-actors",
      codec: peerMessage.codec,
      receive: (from, message) => parts.isStarted && !tasks.isStopped && driver.receive(from, message)
    })
    yield* Effect.addFinalizer(() => parts.stop(isHost))
    const millis = settings.lostAfter / lostAfterRounds / ticksPerBeat
    tasks.run(Effect.forever(Effect.map(Durations.sleep(millis), () => tasks.guard(() => parts.tick(millis)))))
    parts.start(isHost)
    return node
  })
