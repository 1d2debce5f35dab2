/**
 * The operator of a run. It does one task at a time, as the manual describes it, while the faults go on. It repeats each
 * step until it succeeds, so a task may end only after the healing.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as NodeId from "../../core/NodeId.js"
import { machineOf } from "../../lab/testing/internal/nodes/cluster.js"
import { firstOf, healthOfAll, ofReplicas } from "../convergence.js"
import type { Deployment } from "../Deployment.js"
import { crash, revive } from "../Watchdog.js"
import type { Ground, Plan, Run } from "../Workload.js"
import { DiskTasks } from "./DiskTasks.js"
import { MemberTasks } from "./MemberTasks.js"
import { retire, TaskContext, wake } from "./TaskContext.js"

export const rareEvents = [
  "member added",
  "member removed",
  "member replaced",
  "member lost for good",
  "all other members replaced",
  "crash on a stalled disk",
  "leader removed",
  "leadership transferred",
  "restore",
  "Schema change",
  "migration",
  "stop of all nodes",
  "blank member admitted",
  "late node",
  "older copy of a folder",
  "older journal",
  "lost state on disk",
  "foreign node refused",
  "foreign node stopped",
  "change without a live majority refused"
]

/** The tasks in which most features meet are drawn more often. */
const weights: { readonly [task: string]: number } = {
  "members": 3,
  "upgrade": 4,
  "move": 2,
  "crash": 2,
  "blank disk": 3,
  "damaged disk": 4,
  "older copy": 3,
  "wrong store": 4,
  "rash changes": 2
}

/** Longer than an actor waits for its finalizers. */
const stallMillis = 6_000

export class Operator {
  readonly context: TaskContext
  private readonly members: MemberTasks
  private readonly disks: DiskTasks

  constructor(
    private readonly run: Run,
    private readonly deployment: Deployment,
    ground: Ground,
    private readonly plans: ReadonlyArray<Plan<never>>
  ) {
    this.context = new TaskContext(run, deployment, ground)
    this.members = new MemberTasks(this.context)
    this.disks = new DiskTasks(this.context)
  }

  /** Starts the first members and the guests. One member may come late. */
  readonly begin: Effect.Effect<void> = Effect.gen(this, function*() {
    const { allows, configuration: { nodes }, draws } = this.run
    const late = allows("late node") && nodes.length > 1 && draws.chance(0.3) ? draws.pick(nodes) : undefined
    for (const node of [...nodes, ...this.deployment.guests]) {
      yield* this.deployment.add({ node, nodes, joins: false, cluster: "swarm" }, { isIdle: node === late })
    }
  })

  readonly work: Effect.Effect<void> = Effect.gen(this, function*() {
    const { configuration: { tempo }, count, draws, isHealed, used } = this.run
    for (const host of [...this.deployment.hosts.values()].filter(({ isIdle }) => isIdle)) {
      yield* Effect.sleep(draws.size(tempo, 10 * tempo))
      used("late node")
      count("late node")
      yield* wake(host)
    }
    for (;;) {
      yield* Effect.sleep(draws.size(tempo / 2, 4 * tempo))
      if (isHealed()) return
      yield* this.anyTask()
    }
  })

  /** Further tasks, after the clients have ended. No later command then hides what a task has left undone. */
  readonly workWhileIdle: Effect.Effect<void> = Effect.gen(this, function*() {
    const { allows, configuration: { tempo }, draws, used } = this.run
    if (!allows("tasks while idle")) return
    used("tasks while idle")
    for (let left = draws.between(1, 3); left > 0; left--) {
      yield* Effect.sleep(draws.size(1, tempo))
      yield* this.anyTask()
    }
  })

  private anyTask(): Effect.Effect<void> {
    const { allows, draws, tell } = this.run
    const tasks = Object.entries({
      "members": () => this.members.changeMembers(),
      "leadership transfer": () => this.transfer(),
      "restore": () => this.restore(),
      "upgrade": () => this.upgrade(),
      "stop all": () => this.stopAll(),
      "crash": () => this.crash(),
      "blank disk": () => this.disks.loseDisk("blank"),
      "damaged disk": () => this.disks.loseDisk("damaged"),
      "older copy": () => this.disks.goBack(),
      ...this.plans[0]?.hasIdentity === true && { "wrong store": () => this.disks.misconfigure() },
      ...allows("members") && { "rash changes": () => this.members.changeRashly(), "move": () => this.members.move() }
    }).flatMap((task) => allows(task[0]) ? Array.from({ length: weights[task[0]] ?? 1 }, () => task) : [])
    if (tasks.length === 0) return Effect.void
    const [feature, task] = draws.pick(tasks)
    tell(`the operator begins: ${feature}`)
    this.context.obstacle = `the task "${feature}" has not ended`
    return task()
  }

  private transfer(): Effect.Effect<void> {
    const { run } = this
    const to = run.draws.chance(0.5) ? NodeId.make(this.context.anyMember()) : undefined
    const onSuccess = () => {
      run.used("leadership transfer")
      run.count("leadership transferred")
      return undefined
    }
    return ofReplicas(
      this.deployment,
      this.context.anyMember(),
      ({ replica }) => Effect.match(replica.transferLeadership({ to }), { onSuccess, onFailure: () => undefined })
    )
  }

  private crash(): Effect.Effect<void> {
    const { context, deployment, run } = this
    const member = context.anyMember()
    run.used("crash")
    // with a short tempo, so many heartbeats would pass meanwhile that the run would take several times as long
    if (!run.allows("slow disk") || run.configuration.tempo < 300 || run.draws.chance(0.5)) {
      return crash(deployment, member)
    }
    return Effect.gen(function*() {
      machineOf(deployment.hostOf(member).node).disk.stall(run.configuration.tempo + stallMillis)
      yield* Effect.delay(crash(deployment, member), run.configuration.tempo)
      run.count("crash on a stalled disk")
    })
  }

  private stopAll(): Effect.Effect<void> {
    const { allows, configuration: { tempo }, count, draws, used } = this.run
    const { active } = this.deployment
    return Effect.gen(function*() {
      used("stop all")
      yield* Effect.forEach(active, ({ node }) => node.stop, { concurrency: "unbounded", discard: true })
      count("stop of all nodes")
      if (allows("long outages") && draws.chance(0.5)) {
        used("long outages")
        yield* Effect.sleep(Math.min(30_000, draws.between(10, 45) * tempo)) // beyond the timeouts of most clients
      }
      for (const host of draws.shuffled(active)) yield* Effect.delay(revive(host), draws.size(1, tempo))
    })
  }

  private upgrade(): Effect.Effect<void> {
    const { deployment, run } = this
    const latest = run.allows("migration") ? 3 : 2
    return Effect.gen(this, function*() {
      // the first members must begin with the same initial state
      if (deployment.release === latest || (yield* healthOfAll(deployment)) !== undefined) return
      const release = deployment.release = run.draws.between(deployment.release + 1, latest)
      run.used(release === 2 ? "Schema change" : "migration")
      for (const host of run.draws.shuffled(deployment.active)) {
        yield* run.draws.chance(0.7) ? host.node.stop : host.node.kill
        if (run.draws.chance(0.3)) yield* Effect.sleep(run.draws.size(2, 6) * run.configuration.tempo) // it falls behind
        host.start = { ...host.start, release }
        run.tell(`${host.start.node} gets release ${release}`)
        yield* host.node.restart()
        yield* Effect.sleep(run.draws.size(1, 4 * run.configuration.tempo))
        if (!run.allows("slow upgrades") || run.isHealed()) continue
        // the earlier release takes over what this node has written, and later helps it to catch up
        run.used("slow upgrades")
        for (const step of [host.node.stop, revive(host)]) {
          yield* Effect.delay(step, run.draws.size(3, 6) * run.configuration.tempo)
        }
      }
      run.count(release === 2 ? "Schema change" : "migration")
    })
  }

  /** Takes a backup, lets the cluster go on, and then replaces it by a new one. */
  private restore(): Effect.Effect<void> {
    const { deployment, plans: [plan, ...others], run } = this
    const { configuration: { tempo }, draws } = run
    return Effect.gen(this, function*() {
      if (plan?.backUp === undefined || others.length > 0 || this.context.hasRestored) return
      const backup = Option.getOrUndefined(Option.flatten(yield* deployment.at(this.context.anyMember(), plan.backUp)))
      if (backup === undefined) return
      run.used("restore")
      this.context.hasRestored = true
      this.context.damaged = undefined
      yield* Effect.sleep(draws.size(1, 4 * tempo))
      yield* Effect.forEach(deployment.hosts.values(), retire, { concurrency: "unbounded", discard: true })
      run.tell(`the operator restores revision ${backup.revision}`)
      backup.onRestore()
      const nodes = deployment.members = Array.from({ length: draws.pick([1, 2, 3, 3]) }, () => deployment.newName())
      yield* firstOf(nodes, (node) =>
        Effect.gen(function*() {
          const start = { node, nodes, joins: false, cluster: "restored" }
          const host = yield* deployment.add(start, { isIdle: true, restoredAt: backup.revision })
          yield* Effect.orDie(host.node.run(backup.restore(host.start)))
          yield* wake(host)
          return yield* Effect.as(Effect.sleep(draws.size(1, 2 * tempo)), undefined)
        }))
      run.count("restore")
    })
  }
}
