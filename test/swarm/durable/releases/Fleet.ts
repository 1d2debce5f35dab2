/** The release of each node. It restarts nodes with other ones, and judges whether a host had to start. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import { together } from "../../workloads/callers.js"
import type { Cluster } from "../Cluster.js"
import type { Site } from "../gateway/Site.js"
import type { Stage } from "../Setting.js"
import type { Account, Step } from "./Account.js"
import type { Application } from "./Application.js"
import { programOf } from "./program.js"
import { dropsOrReuses, hasSameNeeds, hasWrongMigration, oldestOf, type Release, shapeOf } from "./Release.js"
import type { Tree } from "./Tree.js"

export const rareEvents = [
  "a release is refused",
  "a release had to be refused",
  "a start beside an unreadable actor",
  "a release is refused beside running hosts",
  "an old line of removed meets a reused name"
]

/** What a refused host logs, and tells its own callers. */
export const refusalOfStart = /cannot serve the stored data/

const refusalBesideHosts = /runs another release|starts at the same time/

const refusalOfDrop = /does not say what has become of it|uses that name again/

const refusalOfType = /the type may have been renamed/

export interface Start {
  readonly release: Release
  readonly process: Process
  readonly isHost: boolean
  outcome?: "ready" | "refused"
  readyAt?: number
}

export class Fleet {
  /** Those of the hosts, in their order. */
  readonly starts: Array<Start> = []
  readonly deadLetterUnknownAfter: number | undefined
  private readonly wanted = new Map<string, Release>()
  private readonly latest = new Map<string, Start>()
  /** Whether faults may have hidden a host from the start of another one that cannot read its messages. */
  private mayHaveMissedHost = false

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly tree: Tree,
    private readonly application: Application
  ) {
    const { draws, setting: { tempo } } = stage
    this.deadLetterUnknownAfter = draws.chance(0.4) ? tempo * draws.between(4, 20) : undefined
    application.hasRival = (release) => !this.mayHaveMissedHost && this.rivalsOf(release).some(({ readyAt }) => readyAt)
  }

  /** The present hosts that read no message of a release. */
  private rivalsOf(release: Release): ReadonlyArray<Start> {
    return this.stage.setting.hosts.flatMap((host) => this.at(host) ?? [])
      .filter((start) => start.outcome !== "refused" && !hasSameNeeds(start.release, release))
  }

  /** Whether a release may be unable to read a message of another one. It reads what only it has declared as removed. */
  private mayMiss(release: Release, sender: Release): boolean {
    const lacking = [
      ...[...sender.messages, ...sender.jobs].filter((tag) => ![...release.messages, ...release.jobs].includes(tag)),
      ...sender.memos.filter((memo) => !release.memos.includes(memo)).map((memo) => `Do.${memo}`)
    ]
    const isSpent = (path: string) => {
      const { started } = this.application
      const first = started.findIndex(({ removed }) => removed.includes(path))
      return started.slice(first).some(({ memos, messages }) =>
        [...messages, ...memos.map((one) => `Do.${one}`)].includes(path)
      )
    }
    return !hasSameNeeds(release, sender) || sender.version < oldestOf(release) ||
      lacking.some((path) => !release.removed.includes(path) || isSpent(path) || sender.version !== release.version)
  }

  /** The start of the present process of a node. */
  at(node: string): Start | undefined {
    const start = this.latest.get(node)
    if (!this.cluster.nodes.has(node)) return start // the cluster is still starting its nodes
    return start?.process === this.cluster.machine(node).process ? start : undefined
  }

  /** Whether the check says that a release can follow, or be rolled back to from, each one that has served. */
  isPromised(release: Release): boolean {
    const { application: { served }, tree } = this
    // the check compares Schemas, and cannot see the code of a migration
    if ([...served].some((other) => hasWrongMigration(release, other))) return false
    return [...served].every((other) =>
      other === release || tree.verdict(other, release) !== "NeedsMigration" || tree.canGoBack(release, other)
    )
  }

  layerOf(process: Process, site: Site | undefined) {
    const { application, deadLetterUnknownAfter, stage: { setting: { hosts, options }, tell } } = this
    const release = this.wanted.get(process.name) ?? this.tree.root
    const start: Start = { release, process, isHost: hosts.includes(process.name) }
    const floors = new Map(application.accountsOf(release.types).map((account) => [account, account.floor]))
    const earlier = [...this.starts]
    this.latest.set(process.name, start)
    if (start.isHost) this.starts.push(start)
    if (start.isHost) application.noteStart(release)
    const isCalm = this.stage.isHealed()
    const neighbours = hosts.flatMap((host) => host === process.name ? [] : this.at(host) ?? [])
    tell(`${process.name} has ${release.name}`)
    const end = (refusal?: Error) => {
      start.outcome = refusal === undefined ? "ready" : "refused"
      if (refusal === undefined) start.readyAt = this.stage.now()
      tell(`${process.name} with ${release.name} is ${start.outcome}`)
      if (start.isHost && refusal === undefined && !(isCalm && this.stage.isHealed())) {
        this.mayHaveMissedHost ||= this.rivalsOf(release).length > 0
      }
      if (refusal !== undefined && refusalBesideHosts.test(refusal.message)) {
        this.judgeBeside(release, [...neighbours, ...this.starts.slice(earlier.length)], refusal.message)
      } else if (refusal !== undefined && refusalOfDrop.test(refusal.message)) {
        this.judgeDrop(release, earlier, refusal.message)
      } else if (refusal !== undefined && refusalOfType.test(refusal.message)) {
        this.judgeNewType(release, earlier, refusal.message)
      } else if (start.isHost) this.judge(release, earlier, floors, refusal?.message)
      else if (refusal !== undefined) this.stage.violation("a caller starts", refusal.message)
    }
    const watch = Effect.forkScoped(Effect.match(DurableActors.ready, { onSuccess: () => end(), onFailure: end }))
    const boards = site ? [site.behaviorOf(process.name)] : []
    return Layer.provide(
      Layer.effect(DurableActors.DurableActors, Effect.andThen(watch, DurableActors.DurableActors)),
      start.isHost
        ? DurableActors.layer([...application.behaviorsOf(release, process.name), ...boards], {
          ...options,
          deadLetterUnknownAfter
        })
        : DurableActors.layerCaller([...programOf(release).types.values(), ...boards], options)
    )
  }

  /** `others` are the hosts that ran during the start. */
  private judgeBeside(release: Release, others: ReadonlyArray<Start>, refusal: string): void {
    this.stage.count("a release is refused beside running hosts")
    // only Schemas that a host has had before can be the earlier ones, whose own messages count too
    const mayBeEarlier = this.starts.filter((start) => shapeOf(start.release) === shapeOf(release)).length > 1
    const isApart = (other: Release) => this.mayMiss(release, other) || (mayBeEarlier && this.mayMiss(other, release))
    if (others.some((other) => isApart(other.release))) return
    this.stage.violation("only unreadable messages keep two releases apart", `${release.name} is refused: ${refusal}`)
  }

  private judgeDrop(release: Release, earlier: ReadonlyArray<Start>, refusal: string): void {
    this.stage.count("a release is refused")
    const hasServed = earlier.some((start) => start.release === release && start.outcome === "ready")
    const writers = this.starts.filter(({ outcome }) => outcome !== "refused").map((start) => start.release)
    if (!hasServed && dropsOrReuses(writers, release)) return
    this.stage.violation(
      "only a new release can drop a field, or reuse its name",
      `${release.name} is refused: ${refusal}`
    )
  }

  /** All types have the same Schemas, so a new one looks like any type that another branch of releases has added. */
  private judgeNewType(release: Release, earlier: ReadonlyArray<Start>, refusal: string): void {
    this.stage.count("a release is refused")
    const served = earlier.filter(({ outcome }) => outcome === "ready").flatMap((start) => start.release.types)
    const stored = this.starts.filter(({ outcome }) => outcome !== "refused").flatMap((start) => start.release.types)
    const { types } = release
    if (types.some((type) => !served.includes(type)) && stored.some((type) => !types.includes(type))) return
    this.stage.violation("only a new type can replace another one", `${release.name} is refused: ${refusal}`)
  }

  private judge(release: Release, earlier: ReadonlyArray<Start>, floors: ReadonlyMap<Account, Step>, refusal?: string) {
    const { application: { operations }, stage: { count, violation } } = this
    const reads = (one: Release, account: Account) => account.isReadable(one, floors.get(account))
    const accounts = [...floors.keys()]
    const rivals = this.starts.filter((start) => start.outcome !== "refused" && start.release !== release)
    const last = earlier.findLast(({ outcome }) => outcome === "ready")
    const isNew = earlier.every((start) => start.outcome === "refused" || shapeOf(start.release) !== shapeOf(release))
    // a start without an outcome may have been the last one
    const witness = last && rivals.slice(rivals.indexOf(last)).every((start) => start.release === last.release) &&
      isNew &&
      accounts.find((one) =>
        last.release.types.includes(one.type) && reads(last.release, one) && reads(release, one) === false
      )
    if (witness) count("a release had to be refused")
    if (refusal === undefined) {
      if (accounts.some((account) => reads(release, account) === false)) count("a start beside an unreadable actor")
      return witness && violation("a release that cannot serve is refused", `${release.name} cannot read ${witness}`)
    }
    count("a release is refused")
    const doubtful = accounts.filter((account) => reads(release, account) !== true)
    const isMost = ({ type }: Account) =>
      2 * doubtful.filter((one) => one.type === type).length >
      accounts.filter((one) => one.type === type && (floors.get(one)!.release || doubtful.includes(one))).length
    const losesMessage = /has version \d+, and cannot be read/.test(refusal) &&
      operations.some(({ converted, parent, writers }) =>
        parent &&
        writers.some((one) => Math.max(one.version, converted) < oldestOf(release) || !hasSameNeeds(one, release))
      )
    const hasServed = earlier.some((start) => start.release === release && start.outcome === "ready")
    if (this.isPromised(release)) violation("the verdict holds", `${release.name} is refused: ${refusal}`)
    else if (!losesMessage && (hasServed ? !doubtful.some(isMost) : doubtful.length === 0)) {
      violation("only stored data bind a release", `${release.name} is refused: ${refusal}`)
    }
  }

  /** Restarts nodes together, and waits for the hosts among them. Returns false if one is refused. */
  deploy(release: Release, nodes: ReadonlyArray<string>): Effect.Effect<boolean> {
    const { cluster, stage: { draws, isHealed, setting: { hosts, tempo } } } = this
    return Effect.gen({ self: this }, function*() {
      for (const node of nodes) this.wanted.set(node, release)
      if (!isHealed() && draws.chance(0.3)) { for (const node of nodes) cluster.machine(node).kill() }
      yield* together(nodes.map((node) => Effect.suspend(() => cluster.machine(node).stop())))
      yield* Effect.sleep(draws.size(1, tempo))
      for (const node of nodes) cluster.revive(node)
      return yield* this.started(nodes.filter((node) => hosts.includes(node)))
    })
  }

  /** Waits until these nodes are ready, or one is refused. */
  started(nodes: ReadonlyArray<string>): Effect.Effect<boolean> {
    const isRefused = () => nodes.some((node) => this.at(node)?.outcome === "refused")
    const late = () => nodes.find((node) => !this.at(node)?.outcome || this.cluster.machine(node).status !== "running")
    const obstacle = Effect.sync(() => isRefused() ? undefined : late())
    const waiting = Effect.delay(this.stage.eventually("a node becomes ready", obstacle), this.stage.setting.tempo)
    return Effect.map(waiting, () => !isRefused())
  }
}
