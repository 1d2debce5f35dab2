/**
 * The operator of a run. It does one task at a time, as the manual describes it, while the faults go on. It repeats each
 * step until it succeeds, so a task may end only after the healing.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as NodeId from "../core/NodeId.js"
import { machineOf } from "../lab/testing/internal/nodes/cluster.js"
import type { Change } from "../protocols/replication/Types.js"
import { firstOf, health, healthOfAll, ofReplicas } from "./convergence.js"
import type { Deployment, Host, Replicated } from "./Deployment.js"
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
  "blank member admitted",
  "late node",
  "older copy of a folder",
  "older journal",
  "lost state on disk",
  "foreign node refused",
  "foreign node stopped",
  "change without a live majority refused"
]

const slips = ["older copy of a folder", "older journal", "lost state on disk"] as const

const maxMembers = 5

/** The tasks in which most features meet are drawn more often. */
const weights: { readonly [task: string]: number } = {
  "members": 3,
  "upgrade": 4,
  "damaged disk": 3,
  "older copy": 3,
  "wrong store": 4,
  "rash changes": 4
}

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

  /** Starts the first members and the guests. One member may come late. */
  readonly begin: Effect.Effect<void> = Effect.gen(this, function*() {
    const { allows, configuration: { nodes }, draws } = this.run
    const late = allows("late node") && nodes.length > 1 && draws.chance(0.3) ? draws.pick(nodes) : undefined
    for (const node of [...nodes, ...this.deployment.guests]) {
      yield* this.deployment.add({ node, nodes, joins: false, cluster: "swarm" }, { isIdle: node === late })
    }
  })

  readonly work: Effect.Effect<void> = Effect.gen(this, function*() {
    const { allows, configuration: { tempo }, count, draws, isHealed, tell, used } = this.run
    for (const host of [...this.deployment.hosts.values()].filter(({ isIdle }) => isIdle)) {
      yield* Effect.sleep(draws.size(tempo, 10 * tempo))
      used("late node")
      count("late node")
      yield* wake(host)
    }
    const tasks = Object.entries({
      "members": () => this.changeMembers(),
      "leadership transfer": () => this.transfer(),
      "restore": () => this.restore(),
      "upgrade": () => this.upgrade(),
      "stop all": () => this.stopAll(),
      "crash": () => this.crash(),
      "blank disk": () => this.loseDisk("blank"),
      "damaged disk": () => this.loseDisk("damaged"),
      "older copy": () => this.goBack(),
      ...this.plans[0]?.hasIdentity === true && { "wrong store": () => this.misconfigure() },
      ...allows("members") && { "rash changes": () => this.changeRashly() }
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
      if (joining !== undefined) joining.isJoining = joining.wasForeign = false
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
    const start = { node: deployment.newName(), nodes: deployment.members, joins: true, cluster }
    return Effect.gen(this, function*() {
      const isTried = this.run.allows("foreign history") && !this.hasRestored && this.run.draws.chance(0.5)
      if (!isTried) return yield* deployment.add(start, { restoredAt })
      const host = yield* deployment.add({ ...start, nodes: [start.node], joins: false }, {
        isMisfit: true,
        wasForeign: true
      })
      yield* this.addForeign(host)
      Object.assign(host, { start: { ...start, release: deployment.release }, isJoining: true, isMisfit: false })
      yield* host.node.restart({ disk: "blank" })
      return host
    })
  }

  /** Adds a node that has begun a cluster of its own. It must never follow the other one. */
  private addForeign({ node: { name: id } }: Host): Effect.Effect<void> {
    const { deployment, run } = this
    const look = ofReplicas(deployment, id, ({ replica }) =>
      Effect.map(replica.status, ({ leader, role }) => {
        if (leader !== undefined && leader !== id) run.violation("histories stay apart", `${id} follows ${leader}`)
        if (role === "stopped") run.count("foreign node stopped")
        return undefined
      }))
    return Effect.gen(this, function*() {
      run.used("foreign history")
      yield* this.until("a node that runs alone", health(deployment, id))
      // the members cannot ask a node that they do not reach
      if (run.draws.chance(0.5)) run.strike(id, "isolation", run.draws.size(1, 3) * run.configuration.tempo)
      yield* Effect.sleep(run.configuration.tempo / 2)
      // a node that joins by itself remains the learner that the operator has made it
      const change: Change = { _tag: "AddLearner", id, promote: run.allows("joining by itself") }
      const addition = (replica: Replicated["replica"]) => Effect.flip(replica.changeMembership([change]))
      for (let isDecided = false; !isDecided; yield* Effect.sleep(run.configuration.tempo)) {
        const failures = yield* deployment.withReplicas(
          this.anyMember(),
          Effect.forEach(({ replica }) => Effect.option(addition(replica)))
        )
        const reasons = Option.map(failures, (all) => all.map((one) => Option.getOrUndefined(one)?.reason))
        isDecided = Option.exists(reasons, (all) => all.every((one) => one === undefined || one === "ForeignData"))
        if (Option.exists(reasons, (all) => all.includes("ForeignData"))) run.count("foreign node refused")
      }
      yield* Effect.repeatN(Effect.delay(look, run.configuration.tempo), 3)
    })
  }

  /** Asks for the removal of all members but two, of which one is stopped. The rest must still be a live majority. */
  private changeRashly(): Effect.Effect<void> {
    const { deployment, run } = this
    return Effect.gen(this, function*() {
      const [stopped, asked, ...leaving] = run.draws.shuffled(deployment.members)
      if (asked === undefined || leaving.length === 0) return
      if ((yield* healthOfAll(deployment)) !== undefined) return
      run.used("rash changes")
      const host = deployment.hostOf(stopped!)
      yield* retire(host)
      yield* Effect.sleep(3 * run.configuration.tempo)
      yield* ofReplicas(
        deployment,
        asked,
        ({ replica }) =>
          Effect.match(replica.changeMembership(leaving.map((id) => ({ _tag: "Remove", id: NodeId.make(id) }))), {
            onSuccess: () =>
              void run.violation("a live majority remains", `${leaving} was removed while ${stopped} was down`),
            onFailure: ({ _tag, message }) => {
              if (_tag === "AdministrationRefused") run.count("change without a live majority refused")
              if (_tag === "OutcomeUnknown") {
                run.violation("a live majority remains", `the removal has begun: ${message}`)
              }
              return undefined
            }
          })
      )
      yield* wake(host)
    })
  }

  /**
   * Starts a member from an older copy of its folder, or of a part of it. The others first get all that it has
   * acknowledged, because it may vote before it notices the slip.
   */
  private goBack(): Effect.Effect<void> {
    const { deployment, run } = this
    const { configuration: { state, tempo }, draws } = run
    return Effect.gen(this, function*() {
      const { members } = deployment
      if (!this.mayLoseDisk() || (yield* healthOfAll(deployment)) !== undefined) return
      const host = deployment.hostOf(this.anyMember())
      const machine = machineOf(host.node)
      const copy = machine.disk.copy()
      const slip = draws.pick(state === "disk" ? slips : [slips[0]])
      run.used("older copy")
      yield* Effect.sleep(draws.size(tempo, 6 * tempo))
      host.isIdle = true
      yield* host.node.kill
      const others = members.filter((node) => node !== host.start.node)
      yield* this.until("the other members", firstOf(others, (node) => health(deployment, node)))
      yield* host.node.kill
      run.tell(`${host.start.node} gets a slip: ${slip}`)
      if (slip !== "lost state on disk") copy.journals()
      if (slip === "older copy of a folder") copy.states()
      else machine.damage = slip === "older journal" ? "journal" : "row" // it may refuse to start, or repair itself
      if (slip === "lost state on disk") machine.disk.states.erase()
      this.leaveLoneStart(host)
      yield* wake(host)
      yield* this.until(`a member after its slip (${slip})`, health(deployment, host.start.node))
      if (machine.damage !== undefined) this.damaged = host.start.node
      run.count(slip)
    })
  }

  /** Starts a member with the other kind of store, on its disk or a blank one, and corrects that later. */
  private misconfigure(): Effect.Effect<void> {
    const { deployment, run } = this
    return Effect.gen(this, function*() {
      if (!this.mayLoseDisk() || (yield* healthOfAll(deployment)) !== undefined) return
      const [node, disk] = [this.anyMember(), run.draws.pick(["same", "blank"])]
      const host = deployment.hostOf(node)
      const restart = (hasWrongStore: boolean) => {
        Object.assign(host, { start: { ...host.start, hasWrongStore }, isMisfit: hasWrongStore })
        return host.node.restart({ disk })
      }
      run.used("wrong store")
      this.leaveLoneStart(host)
      yield* restart(true)
      yield* Effect.sleep(run.draws.between(1_000, 5_000)) // it gives up after two seconds
      if ((yield* health(deployment, node)) === undefined) {
        run.violation("members are alike", `${node} has another store`)
      }
      yield* restart(false)
      yield* this.until("a member whose options were corrected", health(deployment, node))
    })
  }

  private mayLoseDisk(): boolean {
    return this.damaged === undefined && this.ground.losses(this.deployment.members.length) > 0
  }

  /** With itself as the only node in its options, a blank node would begin a new cluster. */
  private leaveLoneStart(host: Host): void {
    const { node, nodes } = host.start
    if (nodes.length > 1) return
    host.start = { ...host.start, nodes: this.deployment.members.filter((other) => other !== node), joins: true }
  }

  /** Changes the members of each machine. Any node that stays can be asked. */
  private change(changes: ReadonlyArray<Change>): Effect.Effect<void> {
    if (changes.length === 0) return Effect.void
    const id = `change ${++this.changes}`
    this.run.tell(`the operator requests ${JSON.stringify(changes)}`)
    // a node that one machine has removed can still be the only one through which another machine is reached
    const changed = new Set<string>()
    const { guests } = this.deployment
    // each node has its turn, because an attempt at a removed one lasts until its deadline
    const asked = new Set<string>()
    const next = (): string => {
      const nodes = this.deployment.active.map(({ start }) => start.node).filter((node) => !guests.includes(node))
      if (nodes.every((node) => asked.has(node))) asked.clear()
      const node = this.run.draws.pick(nodes.filter((one) => !asked.has(one)))
      asked.add(node)
      return node
    }
    const attempt = Effect.suspend(() =>
      ofReplicas(
        this.deployment,
        next(),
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

  /** A disk is lost only while all members vote, and the next one only after this member has been admitted again. */
  private loseDisk(disk: "blank" | "damaged"): Effect.Effect<void> {
    const { deployment, run } = this
    return Effect.gen(this, function*() {
      if (this.ground.losses(deployment.members.length) === 0 || (yield* healthOfAll(deployment)) !== undefined) return
      const node = this.damaged ?? this.anyMember()
      const host = deployment.hostOf(node)
      run.used(`${disk} disk`)
      this.damaged = disk === "damaged" ? node : undefined
      this.leaveLoneStart(host)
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
          yield* wake(host)
          return yield* Effect.as(Effect.sleep(draws.size(1, 2 * tempo)), undefined)
        }))
      run.count("restore")
    })
  }
}

const wake = (host: Host): Effect.Effect<unknown> =>
  Effect.suspend(() => {
    host.isIdle = false
    return host.node.restart()
  })

/** Stops a node for good. If a fault has still to restart it, it runs nothing. */
export const retire = (host: Host): Effect.Effect<void> =>
  Effect.suspend(() => {
    host.isIdle = true
    return host.node.stop
  })
