/**
 * The operator of a run. It does one task at a time, as the manual describes it, while the faults go on. It repeats each
 * step until it succeeds, so a task may end only after the healing.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as NodeId from "../core/NodeId.js"
import type { Change } from "../protocols/replication/Types.js"
import { firstOf, health, healthOfAll, ofReplicas } from "./convergence.js"
import type { Deployment, Host } from "./Deployment.js"
import { injected, revive } from "./Watchdog.js"
import type { Ground, Plan, Run } from "./Workload.js"

export const rareEvents = [
  "member added",
  "member removed",
  "member replaced",
  "leader removed",
  "leadership transferred",
  "restore",
  "Schema change",
  "migration",
  "stop of all nodes",
  "blank member admitted"
]

const maxMembers = 5

/** The tasks in which most features meet are drawn more often. */
const weights: { readonly [task: string]: number } = { "members": 3, "upgrade": 4, "damaged disk": 3 }

export class Operator {
  /** What the present task waits for. */
  obstacle: string | undefined
  private changes = 0
  /** Damage may stay unnoticed, so the other members keep their disks and their membership afterwards. */
  private damaged: string | undefined
  private hasRestored = false

  constructor(
    private readonly run: Run,
    private readonly deployment: Deployment,
    private readonly ground: Ground,
    private readonly plans: ReadonlyArray<Plan<never>>
  ) {}

  readonly work: Effect.Effect<void> = Effect.gen(this, function*() {
    const { allows, configuration: { tempo }, draws, isHealed, tell } = this.run
    const tasks = Object.entries({
      "members": () => this.changeMembers(),
      "leadership transfer": () => this.transfer(),
      "restore": () => this.restore(),
      "upgrade": () => this.upgrade(),
      "stop all": () => this.stopAll(),
      "crash": () => this.crash(),
      "blank disk": () => this.loseDisk("blank"),
      "damaged disk": () => this.loseDisk("damaged")
    }).flatMap((task) => allows(task[0]) ? Array.from({ length: weights[task[0]] ?? 1 }, () => task) : [])
    while (tasks.length > 0) {
      yield* Effect.sleep(draws.size(tempo / 2, 4 * tempo))
      if (isHealed()) break
      const [feature, task] = draws.pick(tasks)
      tell(`the operator begins: ${feature}`)
      this.obstacle = `the task "${feature}" has not ended`
      yield* task()
    }
    this.obstacle = undefined
  })

  private until(step: string, attempt: Effect.Effect<string | undefined>): Effect.Effect<void> {
    return Effect.gen(this, function*() {
      for (let found = yield* attempt; found !== undefined; found = yield* attempt) {
        this.obstacle = `${step}: ${found}`
        this.run.tell(`the operator waits for ${this.obstacle}`)
        yield* Effect.sleep(this.run.configuration.tempo / 2)
      }
    })
  }

  private anyMember(): string {
    return this.run.draws.pick(this.deployment.members)
  }

  private changeMembers(): Effect.Effect<void> {
    const { damaged, deployment, run } = this
    return Effect.gen(this, function*() {
      const { members } = deployment
      const task = run.draws.pick([
        "replaced",
        ...members.length < maxMembers ? ["added"] : [],
        ...members.length > 1 ? ["removed"] : []
      ])
      const leaving = task === "added" ? undefined : deployment.hostOf(damaged ?? this.anyMember())
      const joining = task === "removed" ? undefined : yield* this.startJoining()
      const leader = yield* leaving?.replicas[0]?.replica.status ?? Effect.succeed(undefined)
      run.used("members")
      const removal: ReadonlyArray<Change> = leaving === undefined ? [] : [{ _tag: "Remove", id: leaving.node.name }]
      if (joining === undefined) yield* this.change(removal)
      else if (run.allows("joining by itself")) {
        run.used("joining by itself")
        yield* this.until("a member that joins by itself", health(deployment, joining.start.node))
        yield* this.change(removal)
      } else {
        const id = joining.node.name
        const addition = run.draws.pick<Change>([{ _tag: "AddVoter", id }, { _tag: "AddLearner", id, promote: true }])
        if (addition._tag === "AddVoter") yield* this.change([addition, ...removal])
        else yield* this.change([addition])
        yield* this.until("a new member", health(deployment, id))
        if (addition._tag !== "AddVoter") yield* this.change(removal)
      }
      deployment.members = [
        ...members.filter((node) => node !== leaving?.start.node),
        ...joining ? [joining.start.node] : []
      ]
      if (joining !== undefined) joining.isJoining = false
      run.count(`member ${task}`)
      if (leaving === undefined) return
      if (leader?.role === "leader") run.count("leader removed")
      this.damaged = undefined
      if (run.allows("removed member runs on")) run.used("removed member runs on")
      else yield* retire(leaving)
    })
  }

  private startJoining(): Effect.Effect<Host> {
    const { deployment } = this
    const { restoredAt, start: { cluster } } = deployment.hostOf(this.anyMember())
    return deployment.add({ node: deployment.newName(), nodes: deployment.members, joins: true, cluster }, {
      restoredAt
    })
  }

  /** Changes the members of each machine. Any node that stays can be asked. */
  private change(changes: ReadonlyArray<Change>): Effect.Effect<void> {
    if (changes.length === 0) return Effect.void
    const id = `change ${++this.changes}`
    this.run.tell(`the operator requests ${JSON.stringify(changes)}`)
    // a node that one machine has removed can still be the only one through which another machine is reached
    const changed = new Set<string>()
    const attempt = Effect.suspend(() =>
      ofReplicas(
        this.deployment,
        this.run.draws.pick(this.deployment.active).start.node,
        ({ machine, replica }) =>
          changed.has(machine.name) ?
            Effect.succeed(undefined) :
            Effect.match(replica.changeMembership(changes, { id }), {
              onSuccess: () => void changed.add(machine.name),
              onFailure: ({ message }) => message
            })
      )
    )
    return this.until(`the change ${JSON.stringify(changes)}`, attempt)
  }

  private transfer(): Effect.Effect<void> {
    const { run } = this
    const to = run.draws.chance(0.5) ? NodeId.make(this.anyMember()) : undefined
    const onSuccess = () => {
      run.used("leadership transfer")
      run.count("leadership transferred")
      return undefined
    }
    return ofReplicas(
      this.deployment,
      this.anyMember(),
      ({ replica }) => Effect.match(replica.transferLeadership({ to }), { onSuccess, onFailure: () => undefined })
    )
  }

  /** Crashes a replica within its process, so that its supervisor restarts it. */
  private crash(): Effect.Effect<void> {
    this.run.used("crash")
    return ofReplicas(this.deployment, this.anyMember(), ({ replica }) => Effect.as(replica.crash(injected), undefined))
  }

  private stopAll(): Effect.Effect<void> {
    const { configuration: { tempo }, count, draws, used } = this.run
    const { active } = this.deployment
    return Effect.gen(function*() {
      used("stop all")
      yield* Effect.forEach(active, ({ node }) => node.stop, { concurrency: "unbounded", discard: true })
      count("stop of all nodes")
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
        host.start = { ...host.start, release }
        run.tell(`${host.start.node} gets release ${release}`)
        yield* host.node.restart()
        yield* Effect.sleep(run.draws.size(1, 4 * run.configuration.tempo))
      }
      run.count(release === 2 ? "Schema change" : "migration")
    })
  }

  /** A disk is lost only while all members vote, and the next one only after this member has been admitted again. */
  private loseDisk(disk: "blank" | "damaged"): Effect.Effect<void> {
    const { deployment, run } = this
    return Effect.gen(this, function*() {
      if (this.ground.losses(deployment.members.length) === 0 || (yield* healthOfAll(deployment)) !== undefined) return
      const node = this.damaged ?? this.anyMember()
      const host = deployment.hostOf(node)
      run.used(`${disk} disk`)
      this.damaged = disk === "damaged" ? node : undefined
      // with itself as the only node in its options, a blank node would begin a new cluster
      if (host.start.nodes.length === 1) {
        host.start = { ...host.start, nodes: deployment.members.filter((other) => other !== node), joins: true }
      }
      yield* host.node.restart({ disk })
      yield* this.until(`a member with a ${disk} disk`, health(deployment, node))
      if (disk === "blank") run.count("blank member admitted")
    })
  }

  /** Takes a backup, lets the cluster go on, and then replaces it by a new one. */
  private restore(): Effect.Effect<void> {
    const { deployment, plans: [plan, ...others], run } = this
    const { configuration: { tempo }, draws } = run
    return Effect.gen(this, function*() {
      if (plan?.backUp === undefined || others.length > 0 || this.hasRestored) return
      const backup = Option.getOrUndefined(Option.flatten(yield* deployment.at(this.anyMember(), plan.backUp)))
      if (backup === undefined) return
      run.used("restore")
      this.hasRestored = true
      this.damaged = undefined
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
          host.isIdle = false
          yield* host.node.restart()
          return yield* Effect.as(Effect.sleep(draws.size(1, 2 * tempo)), undefined)
        }))
      run.count("restore")
    })
  }
}

/** Stops a node for good. If a fault has still to restart it, it runs nothing. */
export const retire = (host: Host): Effect.Effect<void> =>
  Effect.suspend(() => {
    host.isIdle = true
    return host.node.stop
  })
