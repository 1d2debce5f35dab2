/**
 * Watches the nodes, as a service manager does. It restarts a node that has failed, and reports each crash, halt and
 * leak that no fault explains. It also strikes at delicate moments, which a random time would rarely hit.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import { machineOf } from "../../src/lab/testing/internal/nodes/cluster.js"
import type { Event } from "../../src/lab/testing/Nodes.js"
import type { Deployment, Host, Listener } from "./Deployment.js"
import { type Moment, moments } from "./probes.js"
import type { Run } from "./Workload.js"

export const rareEvents = [
  ...moments,
  ...["snapshot transfer", "paged transfer", "transfer of a state on disk", "snapshot in pages"].flatMap((moment) =>
    ["a join", "an upgrade"].map((phase) => `${moment} during ${phase}`)
  ),
  "snapshot in pages during a stop",
  "ambush",
  "long pause",
  "long isolation",
  "failed start",
  "halt",
  "repair",
  "damaged journal"
]

/** The defect with which the operator crashes a replica. */
export const injected = "a crash by the operator"

/** Crashes the replicas of a node within its process, so that their supervisors restart them. */
export const crash = (deployment: Deployment, node: string): Effect.Effect<void> =>
  Effect.asVoid(deployment.withReplicas(node, Effect.forEach(({ replica }) => replica.crash(injected))))

/** What has happened to the disk of a node. */
interface Disk {
  isFailing: boolean
  /** Whether it has failed since the start of the present process. */
  hasFailed: boolean
}

export class Watchdog implements Listener {
  private readonly disks = new Map<string, Disk>()
  /** The nodes whose present process began before the healing. */
  private readonly early = new Set<string>()
  private readonly repaired = new Set<string>()
  private readonly ambushes = Effect.runSync(Queue.dropping<Host>(1))
  /** A later ambush would miss its moment. */
  private isAmbushing = false
  private readonly strikes = Effect.runSync(Queue.dropping<Effect.Effect<void>>(1))
  private readonly healed = Latch.makeUnsafe()
  private readonly targets: ReadonlyArray<Moment>
  /** How often each moment has come. An ambush prefers the rare ones. */
  private readonly seen = new Map<Moment, number>()

  constructor(private readonly run: Run, private readonly deployment: Deployment) {
    this.targets = run.allows("ambushes") ? moments.filter(() => run.draws.chance(0.5)) : []
    deployment.listener = this
    run.onEvent((event) => this.onEvent(event))
  }

  private diskOf(node: string): Disk {
    const disk = this.disks.get(node) ?? { isFailing: false, hasFailed: false }
    this.disks.set(node, disk)
    return disk
  }

  private onEvent({ kind, leaks, node, text }: Event): void {
    const { deployment, run } = this
    const [host, disk] = [deployment.hosts.get(node), this.diskOf(node)]
    run.tell(kind === "link" || kind === "fail" ? text : `${node} ${text}`)
    if (host === undefined) return
    if (kind === "start") {
      disk.hasFailed = disk.isFailing
      if (run.isHealed()) this.early.delete(node)
      else this.early.add(node)
    } else if (kind === "disk") {
      disk.isFailing = text.includes("failure")
      disk.hasFailed ||= disk.isFailing
    } else if (kind === "fail") {
      run.count(damageOf(host) === "journal" ? "damaged journal" : "failed start")
      if (!this.isExcused(host) && !text.includes(injected)) run.violation("nodes start", text)
    }
    // Effect does not cancel a sleep whose fiber is interrupted just as it begins. The fiber of any other one is listed.
    const leaked = [...leaks?.fibers ?? [], ...leaks?.timers.filter((timer) => !timer.startsWith("a sleep")) ?? []]
    if (leaked.length > 0 && run.now() >= host.stalledUntil && deployment.parts.ground.isStalled?.() !== true) {
      run.violation("no leak", `${node} has left behind: ${leaked.join("; ")}`)
    }
  }

  /** Whether a fault, or an upgrade that it lacks, may end this node. */
  private isExcused(host: Host): boolean {
    const { node, release } = host.start
    return this.diskOf(node).hasFailed || damageOf(host) === "journal" || release < this.deployment.release ||
      host.isMisfit || (this.run.configuration.foundation === "shared-log" && this.early.has(node))
  }

  /** A member must report a node that the operator has added with the data of another cluster. */
  private isAboutForeign(text: string): boolean {
    const node = /the data of (\w+) belong to another cluster of the same name, so this node ignores/.exec(text)?.[1]
    return node !== undefined && this.deployment.hosts.get(node)?.wasForeign === true
  }

  onAlarm(host: Host, text: string): void {
    const { node } = host.start
    const isRepair = damageOf(host) !== undefined
    if (text.includes(injected) || isRepair || this.isExcused(host) || this.isAboutForeign(text)) return
    this.run.violation("no crash", `${node}: ${text}`)
  }

  onMoment(host: Host, moment: Moment, peer: string | undefined): void {
    const { deployment, run } = this
    run.count(moment)
    run.used(moment)
    const phases = {
      "a join": host.isJoining,
      "a stop": machineOf(host.node).status === "stopping",
      "an upgrade": deployment.active.some(({ start }) => start.release < deployment.release)
    }
    for (const [phase, isNow] of Object.entries(phases)) {
      if (isNow && rareEvents.includes(`${moment} during ${phase}`)) run.count(`${moment} during ${phase}`)
    }
    const times = 1 + (this.seen.get(moment) ?? 0)
    this.seen.set(moment, times)
    if (!this.targets.includes(moment) || run.isHealed() || !run.draws.chance(1 / (1 + times))) return
    if (!this.isAmbushing) {
      Queue.offerUnsafe(this.ambushes, peer !== undefined && run.draws.chance(0.5) ? deployment.hostOf(peer) : host)
    }
  }

  readonly start: Effect.Effect<void, never, Scope.Scope> = Effect.gen({ self: this }, function*() {
    const look = Effect.suspend(() =>
      Effect.forEach(this.deployment.active, (host) => this.look(host), { discard: true })
    )
    yield* Effect.forkScoped(Effect.forever(Effect.delay(look, this.run.configuration.tempo)))
    yield* Effect.forkScoped(Effect.forever(Effect.flatMap(Queue.take(this.ambushes), (host) => {
      this.isAmbushing = true
      return Effect.map(this.ambush(host), () => this.isAmbushing = false)
    })))
    yield* Effect.forkScoped(Effect.forever(Effect.flatten(Queue.take(this.strikes))))
  })

  /** Ends the present strike. */
  readonly heal: Effect.Effect<void> = this.healed.open

  strike(name: string, fault: "pause" | "isolation", millis: number): void {
    const { deployment: { cluster, hosts }, run } = this
    Queue.offerUnsafe(
      this.strikes,
      Effect.gen({ self: this }, function*() {
        const node = hosts.get(name)?.node
        if (node === undefined || run.isHealed() || (yield* node.status) !== "running") return
        const others = [...hosts.values()].flatMap((host) => host.node === node ? [] : host.node ?? [])
        if (fault === "isolation" && others.length === 0) return
        run.count(`long ${fault}`)
        run.used("long faults")
        yield* fault === "pause" ? node.pause : cluster.cut(node, others)
        yield* Effect.timeoutOption(this.healed.await, millis)
        yield* fault === "pause" ? node.resume : cluster.heal
      })
    )
  }

  private ambush(host: Host): Effect.Effect<void> {
    const { configuration: { tempo }, draws } = this.run
    return Effect.gen({ self: this }, function*() {
      yield* Effect.sleep(draws.pick([0, draws.size(1, tempo / 3)]))
      if (this.run.isHealed() || host.isIdle || (yield* host.node.status) !== "running") return
      this.run.count("ambush")
      this.run.used("ambushes")
      if (this.run.allows("crash") && draws.chance(0.5)) return yield* crash(this.deployment, host.start.node)
      yield* draws.chance(0.7) ? host.node.kill : host.node.stop
      yield* Effect.sleep(draws.size(1, 3 * tempo))
      yield* revive(host)
      yield* Effect.sleep(3 * tempo)
    })
  }

  private look(host: Host): Effect.Effect<void> {
    const { deployment, run } = this
    const { node } = host.start
    return Effect.gen({ self: this }, function*() {
      const status = yield* host.node?.status ?? Effect.void
      let hasEnded = status === "failed"
      for (const { replica } of status === "running" ? [...host.replicas] : []) {
        const { divergence, problem, repair, role } = yield* replica.status
        if (divergence !== undefined) run.violation("replicas are equal", `${node}: ${divergence}`)
        if (repair?.isComplete === true && !this.repaired.has(node)) {
          this.repaired.add(node)
          run.count("repair")
        }
        if (
          role !== "stopped" || (yield* host.node.status) !== "running" ||
          !host.replicas.some((one) => one.replica === replica)
        ) continue
        hasEnded = true
        run.count("halt")
        if (!this.isExcused(host)) run.violation("no halt", `${node}: ${problem}`)
      }
      if (!hasEnded) return
      host.start = { ...host.start, release: deployment.release }
      yield* host.node.restart({ disk: damageOf(host) === "journal" ? "blank" : "same" })
    })
  }
}

const damageOf = ({ node }: Host) => machineOf(node).damage

/** Starts a node unless somebody else has done so. */
export const revive = ({ node }: Host): Effect.Effect<void> =>
  Effect.flatMap(node.status, (status) => status === "killed" || status === "stopped" ? node.restart() : Effect.void)
