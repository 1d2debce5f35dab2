/** Starts and stops a node of durable actors, and puts its parts together. */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import type { AnyFiber, References } from "../../../actor/internal/fiber.js"
import type { HostReport } from "../../../cluster/contract/actors/data.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Requests from "../../../fibers/Requests.js"
import { settlingClock } from "../../../fibers/testClock.js"
import type { NetworkJoinError } from "../../../network/NetworkError.js"
import { isImporter, obstacleOf } from "../../../protocols/durable-actors/Imports.js"
import { laneOf } from "../../../protocols/durable-actors/Lanes.js"
import type { Event } from "../../../protocols/durable-actors/Types.js"
import * as Durations from "../../../time/Durations.js"
import * as Standstill from "../../../time/Standstill.js"
import type { Tenant } from "../../../virtual/internal/start.js"
import { Hosting } from "./activation/Hosting.js"
import { Caller } from "./calls/Caller.js"
import { inboxOf } from "./calls/Inbox.js"
import { Bars } from "./deploys/Bars.js"
import { isForeignRequest } from "./deploys/Conversions.js"
import { register } from "./deploys/register.js"
import { recordSurvival } from "./deploys/starts.js"
import { type IncompatibleActor, Refused } from "./errors.js"
import { type Features, featuresOf } from "./features.js"
import { Driver, type Listener, lostAfterRounds } from "./hosts/Driver.js"
import { Lineage } from "./hosts/Lineage.js"
import { Membership, releaseOf } from "./hosts/Membership.js"
import { joinWithRelays } from "./hosts/Relay.js"
import { Timelines } from "./hosts/Timelines.js"
import { Journal } from "./journal/Journal.js"
import { type Figures, reporter } from "./metrics.js"
import { Controls } from "./partition/Controls.js"
import { type Environment, zeroCounters } from "./partition/Environment.js"
import { callIdOf } from "./partition/Epoch.js"
import { addressOf } from "./rows/rowKeys.js"
import { Capacity } from "./runtime/Capacity.js"
import { holdsOf } from "./runtime/Holds.js"
import { inReplay, type Mode, onTestClock, production } from "./runtime/Mode.js"
import { Reads } from "./runtime/Reads.js"
import { Scheduler } from "./runtime/Scheduler.js"
import { Shutdown } from "./runtime/Shutdown.js"
import { Tasks } from "./runtime/Tasks.js"
import { Ticker } from "./runtime/Ticker.js"
import { TimeOfDay } from "./runtime/TimeOfDay.js"
import { Waits } from "./runtime/Waits.js"
import { Carriers } from "./schemas/Carriers.js"
import { Formats } from "./schemas/Formats.js"
import { Initials } from "./schemas/Initials.js"
import { Releases } from "./schemas/Releases.js"
import { UnknownMessages } from "./schemas/UnknownMessages.js"
import { equalLimitsOf, limitedBy, type Settings } from "./settings.js"
import { attach } from "./stores/ownNode.js"
import { hasMajority } from "./stores/replicas.js"
import { ActorStore } from "./stores/types.js"
import { gaugesOf } from "./transactions/reports.js"

/**
 * A node of durable actors. Its members are internal: use the functions of `DurableActor` and `DurableActors`.
 *
 * @since 0.3.0
 * @category models
 */
export interface Node {
  /** @internal */
  readonly env: Environment
  /** @internal */
  readonly caller: Caller
  /** @internal */
  readonly hosting: Hosting<Features>
  /** @internal */
  readonly end: (detail: string) => Effect.Effect<void>
  /** @internal */
  readonly figures: () => Figures
  /** @internal */
  readonly report: () => HostReport
  /** @internal */
  readonly refusal: {
    readonly isKnown: () => boolean
    /** Completes only if the release is refused. */
    readonly error: Effect.Effect<IncompatibleActor>
    /** Whether a fiber has got this error from `ready`, and has not failed. */
    readonly isCaught: () => boolean
  }
  /** Waits until the node has recorded its Schemas in the store, and each partition has had an owner. */
  readonly ready: Effect.Effect<void, IncompatibleActor>
}

/**
 * @since 0.3.0
 * @category tags
 */
export class DurableActors extends Context.Service<DurableActors, Node>()("synod/DurableActors") {}

const ticksPerBeat = 5

/** The time that a stop gets for its commits and calls, after the handlers have ended. */
const stopMillis = 3_000

/** A node that rests still looks at the clock of its machine this often. */
const maxRestMillis = 60_000

/** A refused node may get `ready` from each request, so it remembers only this many of the fibers. */
const maxWitnesses = 64

class Parts implements Node, Listener {
  readonly caller: Caller
  readonly hosting: Hosting<Features>
  readonly left = new Microtask.Latch()
  readonly ready: Node["ready"]
  readonly refusal: Node["refusal"]
  /** Whether the Schemas are in the store. Until then the protocol does not run. */
  isStarted = false
  private readonly bars: Bars
  private refusedWith: IncompatibleActor | undefined = undefined
  private readonly refused = new Microtask.Latch()
  private isSettled = false
  private beatAt = 0
  private sweptAt = 0
  private readonly export: (figures: Figures) => void

  constructor(readonly env: Environment, readonly readiness: Deferred.Deferred<void, IncompatibleActor>) {
    this.caller = new Caller(env)
    this.hosting = new Hosting(
      env,
      (host) =>
        featuresOf(
          host,
          this.caller,
          () => ({ figures: this.figures(), callSeconds: this.caller.durations.snapshot() })
        )
    )
    this.bars = new Bars(env.types)
    const verdict = Effect.suspend(() =>
      this.refusedWith === undefined ? Microtask.awaitDeferred(readiness) : Effect.fail(this.refusedWith)
    )
    let witnesses: ReadonlyArray<AnyFiber> = []
    const survivors = () => witnesses.filter((fiber) => fiber.pollUnsafe()?._tag !== "Failure")
    this.refusal = {
      isKnown: () => this.refusedWith !== undefined,
      error: Effect.map(this.refused.await, () => this.refusedWith!),
      isCaught: () => survivors().length > 0
    }
    this.ready = Effect.tapError(
      verdict,
      () => Effect.sync(() => witnesses = [...survivors(), Fiber.getCurrent()!].slice(0, maxWitnesses))
    )
    this.export = reporter(env.store.node)
    env.time.onSetBack = () => this.hosting.named.reminders.pullBack()
    env.shutdown.onChange = () => this.onShutdown()
    env.shutdown.countJobs = () => this.hosting.named.jobs.runner.attempts.size
    env.scheduler.setPaused(true)
  }

  /** A host that has just left may still run attempts, whose outcomes it reports to this one. */
  get isAlone(): boolean {
    const { env: { membership }, hosting: { named: { jobs: { runner } }, partitions } } = this
    return membership.others.length === 0 &&
      [...partitions.values()].every(({ epoch }) => runner.all(epoch).every(({ lease }) => lease === undefined))
  }

  private onShutdown(): void {
    const { driver, tasks } = this.env
    if (!this.isStarted || tasks.isStopped) return
    this.hosting.named.jobs.onShutdown(this.hosting.partitions.values())
    // the next view of the hosts decides whether this one withdraws
    if (driver.peers.isRoleDue && !driver.isStopping) driver.request({ _tag: "Announce" })
  }

  readonly figures = (): Figures => {
    const { caller, env: { capacity, counters, driver, waits }, hosting } = this
    return {
      ...counters,
      ...hosting.named.operations.gauges,
      ...gaugesOf(hosting.named.transactions, hosting.partitions.values()),
      ...inboxOf(this.env)?.figuresOf(this.env) ?? { inboxRows: 0, inboxRow: 0 },
      commits: driver.link.commits,
      awake: [...hosting.partitions.values()].reduce((sum, { actors }) => sum + actors.size, 0),
      partitions: hosting.partitions.size,
      pausedPartitions: [...hosting.partitions.values()].filter(({ epoch }) => epoch.pauses.holdsAll).length,
      calls: caller.size,
      sends: hosting.outbox.watch(),
      jobs: hosting.named.jobs.runner.size,
      outboxBytes: hosting.outbox.bytes,
      keysInUse: [...hosting.partitions.values()].reduce((sum, { locks }) => sum + locks.size, 0),
      step: waits.oldest("step"),
      job: Math.max(hosting.named.jobs.runner.age, waits.oldest("job")),
      send: hosting.outbox.age,
      stop: waits.oldest("stop"),
      storeFill: capacity.fill,
      storeSilence: driver.link.silence
    }
  }

  readonly report = (): HostReport => this.hosting.named.operations.report()

  readonly onSend: Listener["onSend"] = (call) => this.caller.onSend(call)
  readonly onRepeat: Listener["onRepeat"] = (call) => this.hosting.onRepeat(call)
  readonly onWork = (): void => this.env.ticker.rouse()

  readonly onActorSend: Listener["onActorSend"] = (call) => {
    const { driver, journal } = this.env
    if (journal?.sent === undefined) return
    const send = laneOf(driver.state, call.session, call.partition)?.calls.get(String(call.sequence))
    if (send !== undefined) journal.sent(callIdOf(call), addressOf(send.from))
  }

  readonly onEvent = (event: Event<Uint8Array>): void => {
    const partition = event._tag === "Deliver"
      ? event.delivery.call.partition
      : "partition" in event
      ? event.partition
      : -1
    this.env.tasks.guard(() => this.follow(event), this.hosting.partitions.get(partition)?.epoch)
  }

  private follow(event: Event<Uint8Array>): void {
    const { env: { driver, tasks }, hosting } = this
    switch (event._tag) {
      case "Deliver":
        return hosting.deliver(event.delivery)
      case "Answered":
        return this.caller.onAnswer(event.answer)
      case "Delivered":
        return hosting.onDelivered(event.partition, event.call)
      case "Committed":
        return hosting.partitions.get(event.partition)?.epoch.confirm(event.ticket)
      case "Acquired":
        hosting.open(event.partition, event.epoch, event.sends)
        this.noteReadiness()
        return driver.hurry()
      case "Drain":
        this.onWork()
        return hosting.drain(event.partition)
      case "Closed":
        return hosting.close(event.partition)
      case "Expelled":
        return tasks.warn(`lost ${event.node}`, `${event.node} is silent, so other nodes take over its actors`)
      case "Left":
        return this.left.openUnsafe()
    }
  }

  private noteReadiness(): void {
    const { driver: { state: { routes } }, scheduler, tasks, time } = this.env
    if (time.isSettled && !this.isSettled) {
      this.isSettled = true
      scheduler.setPaused(false)
      this.hosting.named.reminders.pullBack()
    }
    const held = routes.find(({ owner }) => isImporter(owner))
    if (held !== undefined) tasks.warn("import", obstacleOf(held.owner))
    else if (routes.every(({ owner }) => owner !== "")) Deferred.doneUnsafe(this.readiness, Exit.void)
  }

  /** Returns the time for which nothing is due, or undefined while there is work. */
  tick(): number | undefined {
    const { caller, env: { capacity, driver, membership, settings, store, tasks, ticker, time, waits }, hosting } = this
    caller.expire()
    if (!this.isStarted) return undefined
    driver.fire("tick")
    this.noteReadiness()
    const now = tasks.now()
    const beatMillis = ticksPerBeat * ticker.interval
    const isBeat = now - this.beatAt >= beatMillis - ticker.interval / 2
    if (isBeat) this.beat(now)
    const due = hosting.tick()
    if (isBeat) this.export(this.figures())
    if (caller.size > 0 || driver.isBusy || !time.isSettled) return undefined
    // nobody else watches the heartbeats of a store that one node has for itself
    const isUnwatched = isBeat && store.isExclusive === true && membership.isAlone && !capacity.isTight &&
      !time.isInDoubt && hosting.partitions.size === store.partitions
    if (!isUnwatched) return Math.min(due, this.beatAt + beatMillis - now)
    const routine = Math.min(maxRestMillis, waits.isEmpty ? Infinity : Math.max(beatMillis, settings.warnAfter / 8))
    return Math.min(due, tasks.mode.interval(routine, waits.nextReport - now))
  }

  private beat(now: number): void {
    const { env: { capacity, driver, settings, time, timelines, waits }, hosting } = this
    this.beatAt = now
    if (now - this.sweptAt >= settings.sessionLifetime) {
      this.sweptAt = now
      driver.fire("sweep")
    }
    time.decide()
    // other hosts have probably taken over, and run the same jobs and singletons
    const isCutOff = !this.env.membership.isAlone && 1_000 * driver.link.silence > 4 * settings.lostAfter
    if (isCutOff || timelines.rules.problem !== undefined || timelines.rules.hasMadeWay) {
      for (const { epoch } of hosting.partitions.values()) epoch.abort()
    }
    timelines.beat()
    hosting.heartbeat()
    driver.fire("beat")
    capacity.poll(driver.link.commits)
    waits.check()
  }

  /** Records the Schemas, and then begins the rounds. */
  start(isHost: boolean): void {
    const { driver, reads, releases } = this.env
    const admitted = Effect.catchTag(register(this.env, this.bars, isHost), "IncompatibleActor", Effect.succeed)
    reads.insist({ isOpen: true }, admitted, (problem) => {
      if (problem === undefined) {
        this.isStarted = true
        releases.onAlone = () => {
          if (isHost && driver.state.phase === "member") {
            reads.insist({ isOpen: true }, recordSurvival(this.env), () => {})
          }
        }
        if (isHost) this.checkOptions()
        return driver.start()
      }
      this.refuse(problem)
    })
  }

  private checkOptions(): void {
    const { env, hosting } = this
    hosting.named.jobs.runner.places.checkOptions()
    for (const { checkOptions } of env.types.values()) if (checkOptions !== undefined) env.tasks.run(checkOptions(env))
  }

  private refuse(problem: IncompatibleActor): void {
    this.refusedWith = problem
    this.caller.problem = new Refused({ reason: "Unsupported", detail: problem.message })
    this.caller.expire()
    Deferred.doneUnsafe(this.readiness, Exit.fail(problem))
    this.refused.openUnsafe()
    this.env.tasks.run(ObservedLog.error(`${this.env.tasks.subject}: ${problem.message}`))
  }

  /** Call it before the protocol gets a view, so that a barred host loads none of the partitions that it finds there. */
  leaveIfBarred(): void {
    const { driver, membership, tasks } = this.env
    const problem = this.refusedWith === undefined ? this.bars.refusalIn(membership.notes) : undefined
    if (problem === undefined) return
    for (const partition of driver.state.routes.keys()) driver.abort(partition)
    driver.leave()
    this.refuse(problem)
    tasks.abandon(tasks.run(this.stop(true, problem.message)))
  }

  /** Hands the partitions over, and waits for the attempts of jobs and the calls of this node, all within a deadline. */
  stop(isHost: boolean, detail = "the node has stopped"): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { caller, env: { driver, membership, settings, shutdown, tasks, tenant }, hosting } = this
      // the successors may all leave while this node waits for its turn
      for (const withSuccessor of [true, false]) {
        if (tenant === undefined || this.refusedWith !== undefined || tasks.isStopped) break
        if (membership.others.some(({ isServing }) => isServing) !== withSuccessor) continue
        const millis = withSuccessor ? Math.min(settings.handoverTimeout, stopMillis) : settings.clusterStopTimeout
        yield* Microtask.awaitFiber(tasks.run(tenant.rest(withSuccessor, millis))!)
      }
      if (shutdown.unclaimed.all.size > 0 && !tasks.isStopped) {
        yield* Microtask.awaitFiber(tasks.run(shutdown.unclaimed.empty)!)
      }
      if (this.isStarted && !tasks.isStopped) {
        driver.leave()
        shutdown.finalize()
        const left = isHost ? this.left.await : Effect.void
        const orderly = Effect.all([left, tenant?.handOver ?? Effect.void, hosting.named.jobs.moved.idle, caller.idle])
        const deadline = Effect.race(Standstill.deadline(shutdown.handoverMillis + stopMillis), this.withoutWork())
        // this fiber may have been interrupted, so the race needs one of its own
        const race = tasks.run(Effect.andThen(Effect.race(Effect.asVoid(orderly), deadline), shutdown.report))
        yield* Microtask.awaitFiber(race!)
        if (tenant !== undefined && !tasks.isStopped) {
          const serving = membership.others.filter(({ isServing }) => isServing)
          const isLastVote = membership.others.length > 0 && !hasMajority(this.env.store, serving)
          const ending = Effect.andThen(isLastVote ? tenant.announceLastVote : Effect.void, tenant.end(true))
          yield* Microtask.awaitFiber(tasks.run(ending)!)
        }
      }
      yield* this.end(detail)
    })
  }

  /** Ends when a stop has had no running work for a while. It then only waits for the store or for calls, which get less time. */
  private withoutWork(): Effect.Effect<void> {
    const { env: { settings, tasks, tenant }, hosting: { named: { jobs }, partitions } } = this
    const hasWork = () =>
      jobs.runner.attempts.size > 0 || tenant?.isBusy() === true ||
      [...partitions.values()].some(({ epoch }) => epoch.handover !== undefined && epoch.status === "serving")
    return Effect.gen(function*() {
      let workedAt = tasks.now()
      while (tasks.now() - workedAt < settings.handoverTimeout + stopMillis) {
        yield* Durations.sleep(stopMillis / 3)
        if (hasWork()) workedAt = tasks.now()
      }
    })
  }

  /** Stops without a handover. The other process with this name has the same row of members, and takes over. */
  readonly onDisplaced = (detail: string): void => {
    const { tasks } = this.env
    tasks.abandon(tasks.run(this.end(detail)))
  }

  /** Stops at once, without a handover. */
  end(detail: string): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { caller, hosting, env: { settings, tasks, tenant, waits } } = this
      const tenantEnd = tenant && tasks.run(tenant.end(false))
      tasks.abandon(tenantEnd)
      caller.problem = new Refused({ reason: "Unreachable", detail })
      caller.expire()
      for (const partition of hosting.partitions.keys()) hosting.close(partition)
      this.env.scheduler.stop()
      const report = Effect.suspend(() =>
        ObservedLog.warning(
          `durable actors: the node waits for ${waits.first("job") ?? waits.first("stop") ?? "a handler"}`
        )
      )
      yield* tasks.stop(Microtask.forever(Effect.andThen(Durations.sleep(settings.warnAfter), report)))
      if (tenantEnd !== undefined) yield* Microtask.awaitFiber(tenantEnd)
      this.env.timelines.release()
      yield* Deferred.interrupt(this.readiness)
    })
  }
}

const nodeOf = (parts: () => Parts): Node => ({
  get env() {
    return parts().env
  },
  get caller() {
    return parts().caller
  },
  get hosting() {
    return parts().hosting
  },
  get refusal() {
    return parts().refusal
  },
  end: (detail) => parts().end(detail),
  figures: () => parts().figures(),
  report: () => parts().report(),
  ready: Effect.suspend(() => parts().ready)
})

/** Joins the channel of the nodes. */
const connect = (parts: Parts, lineage: Lineage, equalLimits: { readonly [option: string]: number }) =>
  Effect.gen(function*() {
    const { driver, store, tasks, timelines } = parts.env
    const receive = lineage.filtering((from, message) =>
      parts.isStarted && !tasks.isStopped && driver.receive(from, message)
    )
    const endpoint = yield* joinWithRelays(store.network, driver.peers, {
      node: store.node,
      channel: "durable-actors",
      onDisplaced: parts.onDisplaced,
      equalLimits,
      admitted: timelines.admitted,
      onInquiry: (question) => timelines.answer(question),
      receive: (from, one) =>
        one._tag === "Side" ? timelines.receive(from, one.side) : timelines.isSeparatedFrom(from) || receive(from, one)
    })
    timelines.endpoint = endpoint
    driver.endpoint = lineage.marking(endpoint, (to) => timelines.withholds(to))
  })

const placementOf = (parts: Parts, references: References): Parameters<Tenant["attach"]>[0] => {
  const { driver, releases } = parts.env
  return {
    id: driver.state.id,
    references,
    typesOf: (host) => releases.typesOf(releaseOf(host)),
    refresh: () => parts.isStarted && driver.refresh()
  }
}

/** `servicesOf` returns what the types bring along. Handlers and jobs get it beside the node. */
export const make = (
  types: Environment["types"],
  options: Settings,
  isHost: boolean,
  servicesOf: (node: Node, mode: Mode) => Context.Context<never> = Context.empty,
  tenant?: Tenant
): Effect.Effect<Node, NetworkJoinError, ActorStore | Scope.Scope> =>
  Effect.gen(function*() {
    const given = yield* ActorStore
    const clock = yield* settlingClock
    // handlers get the node as a service, and it needs their context first
    const node: Node = nodeOf(() => parts)
    const context = yield* Effect.context<never>()
    const journal = Context.getOrUndefined(context, Journal)
    const controls = Context.getOrUndefined(context, Controls)
    const mode = controls !== undefined ? inReplay : Durations.isTestClock(clock) ? onTestClock : production
    const references = Context.merge(context, Context.add(servicesOf(node, mode), DurableActors, node))
    const services = mode.services(Requests.strip(references))
    const tasks = new Tasks(services, clock, mode, types.size === 0 && tenant ? "virtual actors" : undefined)
    // the time of day keeps two starts apart also if the program fixes the seed of Random
    const incarnation =
      ((yield* Random.nextIntBetween(0, 2 ** 30, { halfOpen: true })) * 2 ** 22 + Math.floor(tasks.wallClock())) %
      2 ** 52
    const timelines = new Timelines(given, tasks, isHost)
    const { store } = timelines
    const settings = limitedBy(options, store)
    const reads = new Reads(store, tasks)
    const formats = new Formats(store)
    const releases = new Releases({ formats, reads, tasks, types, virtual: tenant?.types })
    const time = new TimeOfDay(tasks, store.node, settings.lostAfter, controls)
    const membership = new Membership(tasks, time, store.node, {
      onHosts: (hosts): void => {
        if (isHost) parts.leaveIfBarred()
        releases.observe(hosts)
        holdsOf({ tasks })?.observe(driver.state.id, hosts)
      },
      isStale: (key) => isForeignRequest(types, key)
    })
    const capacity = new Capacity(store, tasks, settings.lostAfter)
    const lineage: Lineage = new Lineage(tasks, (detail) => parts.onDisplaced(detail))
    const shutdown = new Shutdown(tasks, settings, (): boolean => parts.isAlone)
    const shared = {
      controls,
      lineage,
      settings,
      shutdown,
      store,
      tasks,
      reads,
      membership,
      capacity,
      releases,
      tenant,
      timelines
    }
    const driver: Driver = new Driver(shared, () => parts, {
      isHost,
      incarnation: Math.abs(incarnation),
      release: releases.name
    })
    let serial = 0
    const env: Environment = {
      ...shared,
      time,
      driver,
      types,
      journal,
      scheduler: new Scheduler(tasks, (hasBacklog) => driver.afterSlice(hasBacklog)),
      ticker: new Ticker(tasks, settings.lostAfter / lostAfterRounds / ticksPerBeat, () => parts.tick()),
      waits: new Waits(tasks, settings.warnAfter),
      formats,
      initials: new Initials(tasks),
      carriers: new Carriers({ formats, store, tasks }),
      unknown: new UnknownMessages({ formats, releases, settings, tasks, types }),
      counters: zeroCounters(),
      unique: () => `${driver.state.session}.${(serial++).toString(36)}`
    }
    const parts: Parts = new Parts(env, yield* Deferred.make<void, IncompatibleActor>())
    yield* connect(parts, lineage, isHost ? equalLimitsOf(options) : {})
    tenant?.attach(placementOf(parts, services))
    yield* Effect.addFinalizer(() => parts.stop(isHost))
    const refresh = () => {
      if (!parts.isStarted || tasks.isStopped) return []
      driver.request({ _tag: "Announce" })
      return driver.state.routes
    }
    for (const one of new Set([given, store])) yield* attach(one, refresh)
    env.ticker.start()
    parts.start(isHost)
    return node
  })
