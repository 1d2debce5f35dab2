/**
 * The durable profile of the swarm. Most seeds run the joints (`joints/joints.ts`), and a few deploy a tree of releases
 * (`releases/Rollouts.ts`), restore single nodes (`restores/restores.ts`) or disturb background work (`work/work.ts`),
 * tasks (`tasks/tasks.ts`), virtual actors (`virtual/virtual.ts`) and the SQL inbox (`inbox/inbox.ts`). The others run the
 * scenario of this file: a long load under faults, on one store in memory. It uses the actors, the history and the models of the joints.
 *
 * ```
 * draw -> load and faults -> heal -> settle -> one abuse -> settle -> idle -> judge -> stop the nodes
 *      -> restore a backup -> settle -> judge -> stop the nodes
 * ```
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as DurableActors from "../../../src/durable/actors/DurableActors.js"
import { interrupt } from "../../../src/fibers/resumption.js"
import type { Draws } from "../Draws.js"
import type { Observations } from "../Observations.js"
import { together } from "../workloads/callers.js"
import { Backup, rareEvents as ofBackup } from "./Backup.js"
import { rareEvents as ofCalls } from "./Calls.js"
import { Cells, rareEvents as ofCells } from "./Cells.js"
import { Clients, rareEvents as ofClients } from "./Clients.js"
import { Cluster } from "./Cluster.js"
import { Faults, ofNemesis, rareEvents as ofFaults } from "./Faults.js"
import type { Finding } from "./Finding.js"
import { presence, rareEvents as ofPresence } from "./gateway/presence.js"
import { rareEvents as ofSite, Site } from "./gateway/Site.js"
import { Guest } from "./Guests.js"
import { inbox, rareEvents as ofInbox } from "./inbox/inbox.js"
import { incidents, type Scene } from "./incidents.js"
import { rareEvents as ofJobs } from "./Jobs.js"
import { cells, type Focus, joints, rareEvents as ofJoints } from "./joints/joints.js"
import type { Replay } from "./joints/Replay.js"
import { misreport } from "./judges/listings.js"
import { type Allowance, excess, leftovers } from "./judges/size.js"
import { mistakes, rareEvents as ofMistakes } from "./mistakes/mistakes.js"
import { Operator, rareEvents as ofOperator } from "./Operator.js"
import { Probes } from "./Probes.js"
import { queues } from "./queues.js"
import { rareEvents as ofRollouts, Rollouts, settingOfRollouts } from "./releases/Rollouts.js"
import { rareEvents as ofRestores, restores } from "./restores/restores.js"
import { Rogues } from "./Rogues.js"
import { drawSetting, minute, type Stage } from "./Setting.js"
import { rareEvents as ofStore, SharedStore } from "./SharedStore.js"
import { rareEvents as ofShelves, Shelves } from "./Shelves.js"
import { maxReceipts, Siege } from "./Siege.js"
import { stagesOf } from "./stages.js"
import { rareEvents as ofStreams, streams } from "./streams/streams.js"
import { rareEvents as ofTasks, tasks } from "./tasks/tasks.js"
import { rareEvents as ofVirtual, virtual } from "./virtual/virtual.js"
import { rareEvents as ofWork, work } from "./work/work.js"

export const scenarios = [
  "inbox",
  "joints",
  "load",
  "mistakes",
  "presence",
  "queues",
  "releases",
  "restores",
  "streams",
  "tasks",
  "virtual",
  "work"
] as const

type Scenario = (typeof scenarios)[number]

/** The features that need a database, and so have a scenario of their own. The joints test all others. */
export const featuresWithScenario = ["inbox", "tasks"] as const

export const scenarioOf = (feature: string): Scenario => featuresWithScenario.find((one) => one === feature) ?? "joints"

/** What a user may choose instead of the seed. With a feature, each seed runs the scenario of that feature. */
export interface Choice extends Focus {
  readonly scenario?: Scenario | undefined
}

export const durable = {
  rareEvents: () => [
    ...ofBackup,
    ...ofCalls,
    ...ofCells,
    ...ofClients,
    ...ofFaults,
    ...ofInbox,
    ...ofJobs,
    ...ofJoints,
    ...ofMistakes,
    ...ofOperator,
    ...ofPresence,
    ...ofStore,
    ...ofShelves,
    ...ofSite,
    ...ofRestores,
    ...ofRollouts,
    ...ofStreams,
    ...ofTasks,
    ...ofVirtual,
    ...ofWork,
    "a job is given up"
  ],
  faults: () => ofNemesis,
  cells,
  perform: (draws: Draws, observations: Observations, choice: Choice): Effect.Effect<void, never, Scope.Scope> =>
    Effect.gen(function*() {
      const scenario = choice.scenario ??
        (choice.feature === undefined ? drawScenario(draws.fork("scenario")) : scenarioOf(choice.feature))
      if (scenario === "inbox") return yield* inbox(draws, observations)
      if (scenario === "joints") return yield* joints(draws, observations, choice)
      if (scenario === "mistakes") return yield* mistakes(draws, observations)
      if (scenario === "presence") return yield* presence(draws, observations)
      if (scenario === "queues") return yield* queues(draws, observations)
      if (scenario === "restores") return yield* restores(draws, observations)
      if (scenario === "streams") return yield* streams(draws, observations)
      if (scenario === "tasks") return yield* tasks(draws, observations)
      if (scenario === "virtual") return yield* virtual(draws, observations)
      if (scenario === "work") return yield* work(draws, observations)
      const hasReleases = scenario === "releases"
      const setting = hasReleases
        ? settingOfRollouts(draws.fork("setting"), observations)
        : drawSetting(draws.fork("setting"), observations.allows)
      const healing = { at: Infinity }
      const stageOf = stagesOf(draws, observations, setting, healing)
      observations.tell(`durable actors on ${JSON.stringify(setting)}`)
      const trial = new (hasReleases ? Rollouts : Trial)(stageOf, yield* Cluster.make(stageOf("cluster")), healing)
      for (const phase of trial.phases) if (observations.violations.length === 0) yield* phase
    })
}

/** A seed of any other scenario costs several times as much as one of the joints. */
const drawScenario = (draws: Draws): Scenario => {
  const percent = draws.between(1, 100)
  if (draws.fork("virtual").chance(0.1)) return "virtual"
  if (percent > 90) return "work"
  if (percent > 80) return "streams"
  if (percent > 70) return "presence"
  if (percent > 62) return "queues"
  if (percent > 54) return "inbox"
  if (percent > 46) return "tasks"
  if (percent > 36) return "mistakes"
  return percent <= 4 ? "load" : percent <= 6 ? "releases" : percent <= 7 ? "restores" : "joints"
}

class Trial {
  private readonly stage: Stage
  private readonly store: SharedStore
  private readonly faults: Faults
  private readonly cells: Cells
  private readonly clients: Clients
  private readonly rogues: Rogues
  private readonly scene: Scene
  private readonly siege: Siege
  private readonly shelves: Shelves | undefined
  private readonly operator: Operator | undefined
  private readonly backup: Backup | undefined
  private readonly site: Site | undefined
  private unsubscribe = (): void => {}

  constructor(
    stageOf: (part: string) => Stage,
    private readonly cluster: Cluster,
    private readonly healing: { at: number }
  ) {
    const stage = this.stage = stageOf("trial")
    const store = this.store = new SharedStore(stageOf("store"))
    const faults = this.faults = new Faults(stageOf("faults"), cluster, store)
    const onStep = (node: string) => faults.onStep(node)
    const ground = { cluster, store, onStep, wasMisled: () => faults.hasMisled }
    const own = this.cells = new Cells(stageOf("cells"), ground, (node, actor) => this.operator?.onBegin(node, actor))
    const clients = this.clients = new Clients(stageOf("clients"), cluster, own)
    const rogues = this.rogues = new Rogues(stageOf("rogues"), cluster)
    this.scene = { stage: stageOf("scene"), cluster, store, clients, probes: new Probes(stage, own, clients) }
    this.siege = new Siege(this.scene, rogues)
    this.operator = stage.allows("operator") ? new Operator(stageOf("operator"), cluster, store, own) : undefined
    this.shelves = stage.allows("collections")
      ? new Shelves(stageOf("shelves"), ground)
      : undefined
    this.site = Site.draw(stageOf("site"), cluster, onStep)
    this.backup = stage.allows("backups") && stage.draws.fork("backups").chance(0.5)
      ? new Backup({ ...this.scene, stage: stageOf("backup") }, own, this.shelves?.calls)
      : undefined
  }

  /** The run ends after the first phase with a violation. */
  get phases(): ReadonlyArray<Effect.Effect<unknown, never, Scope.Scope>> {
    const { shelves, stage: { setting: { abuse, incident, tempo } } } = this
    const beside = (harm: Effect.Effect<void>) => shelves ? together([harm, shelves.load(10, 9 * tempo)]) : harm
    const settle = shelves ? [this.settle, shelves.settle] : [this.settle]
    const struck = incident === undefined
      ? []
      : [this.calm(incident), beside(incidents[incident](this.scene)), ...settle]
    const besieged = abuse === undefined ? [] : [
      this.calm(abuse),
      beside(this.siege.begin(abuse)),
      // the sends of a rogue hold no row of the others
      ...abuse === "stuck send" ? [this.rest({ outbox: 1, answers: maxReceipts, counters: 4 })] : [],
      this.siege.end,
      ...settle
    ]
    const idle = this.stage.setting.isLong || this.stage.allows("idle store") ? [this.rest({})] : []
    const start = shelves ? [this.start, shelves.prepare] : [this.start]
    const restored = [this.restore, ...this.operator ? [this.operator.settle] : [], ...settle, this.judge, this.stop]
      .map((phase) => Effect.suspend(() => this.backup?.isTaken === true ? phase : Effect.void))
    return [...start, this.storm, ...settle, ...struck, ...besieged, ...idle, this.judge, this.stop, ...restored]
  }

  private readonly start = Effect.suspend(() => {
    const { hosts, options } = this.stage.setting
    return this.cluster.start(this.store, (process) => {
      const behaviors = [
        this.cells.behaviorOf(process),
        this.rogues.behaviorOf(process),
        ...this.operator ? [Guest] : [],
        ...this.site ? [this.site.behaviorOf(process.name)] : [],
        ...this.shelves ? [this.shelves.behaviorOf(process)] : []
      ]
      return hosts.includes(process.name)
        ? DurableActors.layer(behaviors, options)
        : DurableActors.layerCaller(behaviors, options)
    })
  })

  private readonly subscribe = Effect.gen({ self: this }, function*() {
    const fiber = yield* Effect.forkScoped(Effect.scoped(Effect.andThen(this.clients.subscribe, Effect.never)))
    this.unsubscribe = () => interrupt(fiber)
  })

  private readonly storm = Effect.gen({ self: this }, function*() {
    const {
      clients,
      faults,
      operator,
      shelves,
      site,
      stage: { draws, eventually, now, setting: { isLong, tempo }, tell, used }
    } = this
    const duration = tempo * draws.between(15, 30)
    if (isLong) used("days")
    else yield* this.subscribe // each subscriber polls every few seconds
    const requests = operator ? draws.size(20, 90) : draws.size(30, 120)
    if (site) yield* site.open
    const load = yield* Effect.forkScoped(together([
      clients.load(shelves || site ? requests >> 1 : requests, duration),
      ...site ? [site.load(duration)] : [],
      ...shelves ? [shelves.load(15 + (requests >> 2), duration)] : [],
      ...this.backup ? [this.backup.take(duration)] : [],
      ...operator ? [operator.load(duration)] : []
    ]))
    const tidying = yield* Effect.forkScoped(Effect.forever(Effect.delay(clients.tidy, 5 * tempo)))
    yield* faults.inject(duration)
    shelves?.unify()
    this.healing.at = now()
    faults.heal()
    tell("the faults have ended")
    interrupt(tidying)
    yield* Effect.sleep(faults.lateMillis)
    yield* eventually("calls end", Effect.as(Fiber.await(load), undefined))
    yield* eventually("all nodes become ready", this.unreadiness)
    if (operator) yield* operator.settle
    if (site) yield* site.settle
  })

  private readonly unreadiness = Effect.gen({ self: this }, function*() {
    for (const name of this.cluster.names) {
      const health = Option.getOrUndefined(yield* this.cluster.at(name, DurableActors.health))
      if (health?.isReady !== true) return `${name}: ${health?.problems.join("; ") ?? "it has no process"}`
    }
    return undefined
  })

  /** Waits until no partition has moved for longer than it takes to lose a host, and announces what follows. */
  private calm(next: string): Effect.Effect<void> {
    const { stage: { eventually, setting: { options: { lostAfter } }, tell, used }, store } = this
    const movement = Effect.gen(function*() {
      const before = store.lateWrites === 0 ? store.epochs.join() : undefined
      yield* Effect.sleep(1.5 * lostAfter)
      return store.epochs.join() === before ? undefined : `the epochs are ${store.epochs.join()}`
    })
    // a host that is alone keeps a false time for a minute
    const doubt = Effect.suspend(() => Effect.sleep(this.faults.hasMisled ? 1.1 * minute : 0))
    return Effect.map(Effect.andThen(doubt, eventually("partitions come to rest", movement)), () => {
      used(next)
      tell(`the cluster is calm, and now has: ${next}`)
    })
  }

  /** Reads all actors, which proves their steps. Returns the replay, or why an actor could not be read. */
  private readonly replay: Effect.Effect<Replay | string> = Effect.gen({ self: this }, function*() {
    const { plans } = this.cells
    for (const actor of plans.everyActor) {
      const error = Option.getOrElse(yield* this.clients.anywhere(plans.read(actor)), () => "its caller has ended")
      if (error !== undefined) return `${actor} cannot be read: ${error}`
    }
    return this.cells.replay()
  })

  /** Repeats a look at the replay until it finds nothing. Its last finding is the violation. */
  private until(find: (replay: Replay) => Iterable<Finding>): Effect.Effect<void> {
    const { eventually } = this.stage
    let property = "actors answer"
    const obstacle = Effect.map(Effect.andThen(this.clients.tidy, this.replay), (replay) => {
      const [finding] = typeof replay === "string" ? [["actors answer", replay] as const] : find(replay)
      property = finding?.[0] ?? property
      return finding?.[1]
    })
    return eventually(() => property, obstacle)
  }

  private readonly settle = Effect.suspend(() => this.until((replay) => this.missing(replay)))

  private *missing(replay: Replay): Iterable<Finding> {
    const { clients, healing, store } = this
    yield* this.cells.missing(replay, healing.at)
    yield* clients.missingEvents(replay)
    for (const table of ["outbox", "jobs", "dead_letters"] as const) {
      const [key] = store.keysOf(table)
      if (key !== undefined) yield ["work ends", `${table} has the row ${key}`]
    }
  }

  /** Cancels the reminders of the script, and leaves the cluster alone until its store has shrunk. */
  private rest(allowance: Allowance): Effect.Effect<void, never, Scope.Scope> {
    const { cells: { calls, plans }, clients, stage, store } = this
    const cancel = (actor: string) =>
      Effect.suspend(() => clients.anywhere(calls.make(plans.cancelling(actor))))
        .pipe(Effect.map(Option.getOrElse(() => "its caller has ended")))
    return Effect.gen({ self: this }, function*() {
      if (stage.setting.isLong) {
        yield* this.subscribe
        yield* Effect.sleep(minute)
        yield* this.settle
        this.unsubscribe()
      }
      const [epochs, earlier] = [store.epochs.join(), new Set(store.keysOf("keys"))]
      for (const actor of plans.actors) yield* stage.eventually("actors answer", cancel(actor))
      let replay: Replay | undefined
      yield* this.until((found) => (replay = found, []))
      const property = `the store shrinks${allowance["outbox"] === undefined ? "" : " beside a stuck send"}`
      this.unsubscribe()
      yield* stage.eventually(
        property,
        Effect.sync(() =>
          replay && excess(stage, store, this.cells, replay, allowance, this.faults.hasMisled, this.site?.keys)
        )
      )
      const added = () =>
        store.epochs.join() === epochs ? store.keysOf("keys").find((key) => !earlier.has(key)) : undefined
      if (stage.setting.isPatient) yield* stage.eventually("the keys of once go with their work", Effect.sync(added))
      for (const node of this.cluster.names) {
        const left = this.cluster.at(node, leftovers(stage, allowance))
        yield* stage.eventually("a node forgets its work", Effect.map(left, Option.getOrUndefined))
      }
      const listings = Effect.suspend(() =>
        replay === undefined ? Effect.succeed(undefined) : misreport(this.cells, replay)
      )
      yield* stage.eventually("listings are exact", Effect.map(clients.anywhere(listings), Option.getOrUndefined))
    })
  }

  private readonly judge = Effect.suspend(() =>
    this.until((replay) => {
      for (const finding of [...this.cells.judge(replay), ...this.operator?.judge(replay) ?? []]) {
        this.stage.violation(...finding)
      }
      return []
    })
  )

  private readonly restore = Effect.suspend(() => {
    this.unsubscribe()
    this.healing.at = this.stage.now()
    this.clients.onRestore()
    this.operator?.guests.purged.clear()
    return this.backup!.restore // it is taken
  })

  private readonly stop = Effect.suspend(() => {
    const stops = together([...this.cluster.nodes.values()].map((node) => node.stop))
    return this.stage.eventually("nodes stop", Effect.as(stops, undefined))
  })
}
