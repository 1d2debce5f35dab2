/**
 * A run of the durable profile in which a team deploys. It moves through a tree of releases under traffic, and half of
 * its moves have faults.
 *
 * ```
 * (deploy, canary, rollback, hotfix or migrate -> heal -> read all actors) several times -> audit -> stop the nodes
 * ```
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { interrupt } from "../../../../src/fibers/resumption.js"
import type { Draws } from "../../Draws.js"
import type { Observations } from "../../Observations.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import { Faults } from "../Faults.js"
import { Site } from "../gateway/Site.js"
import { drawSetting, type Setting, type Stage } from "../Setting.js"
import { SharedStore } from "../SharedStore.js"
import { Application } from "./Application.js"
import { Fleet, rareEvents as ofFleet, refusalOfStart } from "./Fleet.js"
import { Operator, rareEvents as ofOperator } from "./Operator.js"
import type { Release } from "./Release.js"
import { rareEvents as ofTraffic, Traffic } from "./Traffic.js"
import { type Edit, edits, Tree } from "./Tree.js"

const moves = ["successor", "successor", "rollback", "rollback", "hotfix"] as const
const ways = ["rolling", "rolling", "stop and start", "canary"] as const

type Move = readonly [kind: (typeof moves)[number], next: Release]

/** The first moves of some runs. Chance alone would seldom put them in this order. */
const openings: ReadonlyArray<ReadonlyArray<Edit | "hotfix">> = [
  [],
  [],
  [],
  ["a declared removal", "a removed name again", "hotfix"],
  ["a required field of messages"]
]

export const rareEvents = [
  ...edits.map((edit) => `edit: ${edit}`),
  ...[...new Set([...moves, ...ways])].map((kind) => `deploy: ${kind}`),
  ...ofFleet,
  ...ofOperator,
  ...ofTraffic,
  "no release starts"
]

/** Limits and wrong clocks would explain errors and delays that a deploy must not have. */
export const settingOfRollouts = (draws: Draws, observations: Observations): Setting => {
  observations.exclude(["clock jumps", "full store", "stragglers"])
  observations.used("releases")
  const allows = (feature: string) => ["sleep", "few awake actors"].includes(feature) && observations.allows(feature)
  return { ...drawSetting(draws, allows), callers: ["x", "y"].slice(0, draws.between(1, 2)) }
}

export class Rollouts {
  private readonly stage: Stage
  private readonly store: SharedStore
  private readonly faults: Faults
  private readonly tree: Tree
  private readonly application: Application
  private readonly fleet: Fleet
  private readonly traffic: Traffic
  private readonly operator: Operator
  private readonly site: Site | undefined
  /** The releases that hosts have run, with the latest at the end. */
  private readonly past: Array<Release>
  private readonly opening: Array<Edit | "hotfix">
  private awaited: Release | undefined
  private migrated: Release | undefined
  /** Whether no release can start any more, which unsafe edits on two branches can cause. */
  private isStuck = false

  constructor(
    stageOf: (part: string) => Stage,
    private readonly cluster: Cluster,
    private readonly healing: { at: number }
  ) {
    this.stage = stageOf("rollouts")
    this.store = new SharedStore(stageOf("store"))
    this.faults = new Faults(stageOf("faults"), cluster, this.store)
    this.tree = new Tree(stageOf("tree"))
    this.application = new Application(stageOf("application"), (node) => this.faults.onStep(node))
    this.fleet = new Fleet(stageOf("fleet"), cluster, this.tree, this.application)
    this.traffic = new Traffic(stageOf("traffic"), cluster, this.fleet, this.application, this.tree.root)
    this.operator = new Operator(stageOf("operator"), cluster, this.fleet, this.application)
    this.site = Site.draw(stageOf("site"), cluster, (node) => this.faults.onStep(node))
    this.past = [this.tree.root]
    this.opening = [...this.stage.draws.pick(openings)]
    cluster.expectedError = refusalOfStart
    healing.at = 0
  }

  get phases(): ReadonlyArray<Effect.Effect<unknown, never, Scope.Scope>> {
    const { cluster, fleet, site, stage: { draws, eventually, setting: { tempo } }, store } = this
    const start = cluster.start(store, (process) => fleet.layerOf(process, site))
    const later = Array.from({ length: draws.between(3, 7) }, () => Effect.suspend(() => this.move()))
    const visited = site ? [site.open, together([later.shift()!, site.load(16 * tempo)]), site.settle] : []
    const stop = Effect.suspend(() => together([...cluster.nodes.values()].map((node) => node.stop)))
    return [
      start,
      this.underTraffic(Effect.sleep(draws.size(1, 8) * tempo), false, 0.2),
      ...[...visited, ...later, this.audit].map((phase) => Effect.suspend(() => this.isStuck ? Effect.void : phase)),
      eventually("nodes stop", Effect.as(stop, undefined))
    ]
  }

  private get readable() {
    const { application, traffic: { target } } = this
    return application.accountsOf(target.types).filter((account) => account.isReadable(target) === true)
  }

  private move(): Effect.Effect<void> {
    const { application, operator, stage: { count, draws, setting: { hosts, tempo }, tell }, traffic } = this
    const [current, hasFaults] = [traffic.target, draws.chance(0.5)]
    const isAllReadable = this.readable.length === application.accountsOf(current.types).length
    if (current.hasMigration && this.migrated !== current && isAllReadable && draws.chance(0.6)) {
      this.migrated = current
      tell(`the operator migrates to ${current.name}`)
      const tidying = Effect.forever(Effect.delay(operator.tidy(current), 4 * tempo))
      return this.underTraffic(Effect.raceFirst(operator.migrate(current), tidying), hasFaults, 0.5)
    }
    const [move, next] = this.nextOfOpening(current) ?? this.drawNext(current)
    const way = draws.pick(hosts.length > 1 ? ways : ["stop and start"])
    for (const kind of [move, way]) count(`deploy: ${kind}`)
    tell(`${move} from ${current.name} to ${next.name}: ${way}, ${hasFaults ? "with" : "without"} faults`)
    if (way === "canary") return this.underTraffic(this.canary(next, hasFaults), hasFaults, draws.pick([0.3, 1]))
    return this.underTraffic(this.deploy(next, way === "rolling"), hasFaults, draws.pick([0.2, 0.2, 0.9]))
  }

  private nextOfOpening(current: Release): Move | undefined {
    const { tree } = this
    const edit = this.opening.shift()
    if (edit !== "hotfix") return edit && ["successor", tree.grow(current, edit)]
    const parent = tree.parents.get(current) ?? current
    const hotfix = tree.grow(parent, "an optional field")
    // the release that the hotfix replaces comes back, and must find its values
    this.awaited = current
    return ["hotfix", hotfix]
  }

  private drawNext(current: Release): Move {
    const { awaited, past, stage: { draws }, tree } = this
    this.awaited = undefined
    if (awaited !== undefined && awaited !== current) return ["rollback", awaited]
    const others = past.filter((release) => release !== current)
    const move = others.length === 0 || this.migrated === current ? "successor" : draws.pick(moves)
    const ends = current.hasMigration && draws.chance(this.migrated === current ? 0.8 : 0.3)
    let next = move === "successor" ? current : draws.chance(0.6) ? others.at(-1)! : draws.pick(others)
    if (move === "hotfix") {
      next = tree.grow(tree.parents.get(next) ?? next, draws.chance(0.4) ? "a name that another branch has" : undefined)
    }
    if (move === "successor") next = tree.grow(next, ends ? "the removal of the migration" : undefined)
    for (let more = move === "rollback" ? 0 : draws.pick([0, 0, 0, 1, 1, 3]); more > 0; more--) next = tree.grow(next)
    return [move, next]
  }

  /** Callers get the release before, between or after the hosts, or keep theirs. */
  private deploy(next: Release, isRolling: boolean): Effect.Effect<void> {
    const { fleet, stage: { draws, setting: { callers, hosts, tempo } }, traffic } = this
    return Effect.gen({ self: this }, function*() {
      const groups = [
        ...isRolling ? hosts.map((host) => [host]) : [hosts],
        ...callers.filter(() => draws.chance(0.7)).map((one) => [one])
      ]
      const current = traffic.target
      traffic.target = next
      for (const group of draws.shuffled(groups)) {
        if (!(yield* fleet.deploy(next, group))) return yield* this.retreat([current, next])
        yield* Effect.sleep(draws.size(1, 3 * tempo))
      }
      this.past.push(next)
    })
  }

  private canary(next: Release, hasFaults: boolean): Effect.Effect<void> {
    const { application, fleet, stage: { draws, setting: { hosts, tempo } }, traffic: { target } } = this
    return Effect.gen({ self: this }, function*() {
      const host = draws.pick(hosts)
      application.isCanary = !hasFaults && next.version > target.version
      if (yield* fleet.deploy(next, [host])) this.past.push(next)
      yield* Effect.sleep(draws.between(3, 8) * tempo)
      const isBack = yield* fleet.deploy(target, [host])
      application.isCanary = false
      if (!isBack) yield* this.retreat([next])
    })
  }

  /** Tries releases at all hosts until one starts. */
  private retreat(first: ReadonlyArray<Release>): Effect.Effect<void> {
    const { fleet, stage: { count, setting: { hosts }, tell }, traffic } = this
    return Effect.gen({ self: this }, function*() {
      for (const release of new Set([...first, ...this.past.toReversed()])) {
        tell(`the operator retreats to ${release.name}`)
        traffic.target = release
        const others = hosts.filter((host) =>
          fleet.at(host)?.release !== release || fleet.at(host)?.outcome !== "ready"
        )
        if (yield* fleet.deploy(release, others)) return
      }
      count("no release starts")
      this.isStuck = true
    })
  }

  /** Does the work of an operator under traffic and perhaps faults. Then the hosts must answer what they can read. */
  private underTraffic(work: Effect.Effect<void>, hasFaults: boolean, readShare: number): Effect.Effect<void> {
    const { cluster, faults, fleet, healing, stage: { draws, eventually, now, setting, tell }, store, traffic } = this
    const storm = Effect.gen(function*() {
      yield* faults.inject(draws.between(6, 16) * setting.tempo)
      healing.at = now()
      faults.heal()
      tell("the faults have ended")
      yield* eventually("late writes end", Effect.sync(() => store.lateWrites > 0 ? "some remain" : undefined))
    })
    return Effect.scoped(Effect.gen({ self: this }, function*() {
      if (hasFaults) healing.at = Infinity
      const load = yield* Effect.forkScoped(traffic.load(readShare))
      yield* together(hasFaults ? [work, storm] : [work])
      interrupt(load)
      // a fault may have restarted a host whose release the data no longer admit
      if (!this.isStuck && !(yield* fleet.started(cluster.names))) yield* this.retreat([])
      if (this.isStuck) return
      if (hasFaults) yield* Effect.sleep(1.5 * setting.options.lostAfter)
      yield* eventually("callers get no error", Effect.sync(() => traffic.unanswered))
      yield* this.visit(draws.chance(0.5) ? "confirm" : "read")
    }))
  }

  /** Calls each actor. One that the hosts can read must answer. */
  private visit(kind: "read" | "confirm"): Effect.Effect<void> {
    const { stage: { draws, eventually, setting: { hosts } }, traffic } = this
    return Effect.suspend(() => {
      const calls = together(this.readable.map((account) => traffic.call(draws.pick(hosts), kind, account, true)))
      const answered = Effect.sync(() => traffic.unanswered)
      return Effect.scoped(Effect.andThen(
        Effect.forkScoped(calls),
        Effect.delay(eventually("a readable actor answers", answered), this.stage.setting.tempo)
      ))
    })
  }

  /** Waits for the stored messages, reads the kept states and the events, and lets earlier releases read their fields. */
  private readonly audit = Effect.gen({ self: this }, function*() {
    const { cluster, fleet, operator, past, stage: { draws, eventually, setting: { hosts } }, traffic } = this
    const { target } = traffic
    for (const account of this.readable) {
      const read = Effect.suspend(() => traffic.call(hosts[0]!, "read", account, true))
      yield* eventually(
        "a stored message ends",
        Effect.andThen(read, operator.tidy(target)).pipe(
          Effect.flatMap((obstacle) => obstacle === undefined ? operator.unsettled(account) : Effect.succeed(obstacle))
        )
      )
      yield* eventually("what cannot be carried is kept", operator.unkept(target, account))
      yield* eventually("a subscriber gets what it knows", operator.unheard(draws.pick(cluster.names), account))
    }
    for (const release of draws.shuffled([...new Set(past)]).filter((one) => one !== target).slice(0, 3)) {
      traffic.target = release
      if (yield* fleet.deploy(release, hosts)) yield* this.visit("read")
    }
  })
}
