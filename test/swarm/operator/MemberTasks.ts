/** The tasks that change the members. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as NodeId from "../../../src/core/NodeId.js"
import type { Change } from "../../../src/protocols/replication/Types.js"
import { knownNames } from "../configuration.js"
import { health, ofReplicas } from "../convergence.js"
import type { Host, Replicated } from "../Deployment.js"
import type { NodeTasks } from "./NodeTasks.js"
import { retire, type TaskContext, wake } from "./TaskContext.js"

const maxMembers = 5

export class MemberTasks {
  private changes = 0

  /** `nodes` is given in a run on `ClusterNode.layer`, whose settings must follow the members. */
  constructor(private readonly context: TaskContext, private readonly nodes: NodeTasks | undefined) {}

  changeMembers(): Effect.Effect<void> {
    const { damaged, deployment: { members }, run } = this.context
    const task = run.draws.pick([
      "replaced",
      ...members.length < maxMembers ? ["added"] as const : [],
      ...members.length > 1 ? ["removed"] as const : []
    ])
    return this.perform(task, damaged ?? this.context.anyMember())
  }

  /** Replaces all members but one, whose options then name no other member. */
  move(): Effect.Effect<void> {
    const { deployment: { members }, run } = this.context
    return Effect.map(
      Effect.forEach(run.draws.shuffled(members).slice(1), (node) => this.perform("replaced", node)),
      () => run.count("all other members replaced")
    )
  }

  private perform(task: "added" | "removed" | "replaced", member: string): Effect.Effect<void> {
    const { deployment, run } = this.context
    return Effect.gen({ self: this }, function*() {
      const { members } = deployment
      const leaving = task === "added" ? undefined : deployment.hostOf(member)
      const isKnown = (node: string) => node !== member && knownNames(run).includes(node)
      if (leaving !== undefined && !members.some(isKnown) && !(task === "replaced" && isKnown(deployment.nextName))) {
        return
      }
      if (this.nodes !== undefined) yield* this.nodes.awaitCluster
      const leader = yield* leaving?.replicas[0]?.replica.status ?? Effect.succeed(undefined)
      if (leaving !== undefined && run.allows("lost machines") && run.draws.chance(0.7)) yield* this.lose(leaving)
      const joining = task === "removed" ? undefined : yield* this.startJoining()
      run.used("members")
      this.nodes?.configure([...members, ...joining ? [joining.start.node] : []])
      const removal: ReadonlyArray<Change> = leaving === undefined ? [] : [{ _tag: "Remove", id: leaving.node.name }]
      yield* joining === undefined ? this.change(removal) : this.admit(joining, removal)
      deployment.members = [
        ...members.filter((node) => node !== leaving?.start.node),
        ...joining ? [joining.start.node] : []
      ]
      if (joining !== undefined) joining.isJoining = joining.wasForeign = false
      run.count(`member ${task}`)
      if (this.nodes !== undefined) yield* this.nodes.completeChange
      if (leaving === undefined) return
      if (leader?.role === "leader") run.count("leader removed")
      this.context.damaged = undefined
      if (run.allows("removed member runs on")) run.used("removed member runs on")
      else yield* retire(leaving)
    })
  }

  /** Kills a member for good, if the others can do without it. The healing does not bring it back. */
  private lose(host: Host): Effect.Effect<void> {
    const { context } = this
    return Effect.gen(function*() {
      if (!context.mayLoseDisk()) return
      yield* context.allHealthy
      context.run.used("lost machines")
      context.run.count("member lost for good")
      host.isIdle = true
      yield* host.node.kill
    })
  }

  /** Makes a node a voter. The removal is part of the same change, or follows it. */
  private admit({ node: { name: id }, start }: Host, removal: ReadonlyArray<Change>): Effect.Effect<void> {
    const { deployment, run } = this.context
    const voter: Change = { _tag: "AddVoter", id }
    const [before, after] = run.draws.pick<readonly [ReadonlyArray<Change>, ReadonlyArray<Change>]>(
      start.joins === "by itself"
        ? [[[], removal]]
        : [[[voter, ...removal], []], [[voter], removal], [[{ _tag: "AddLearner", id, promote: true }], removal]]
    )
    return Effect.gen({ self: this }, function*() {
      if (before.length === 0) run.used("joining by itself")
      yield* this.change(before)
      yield* this.context.until("a new member", health(deployment, id))
      yield* this.change(after)
    })
  }

  private startJoining(): Effect.Effect<Host> {
    const { deployment, run } = this.context
    const { restoredAt, start: { cluster } } = deployment.hostOf(this.context.anyMember())
    const asks = this.nodes === undefined
      ? run.allows("joining by itself") && run.draws.chance(0.5)
      : run.configuration.foundation === "raft" // a node has no setting for that
    const joins = asks ? "by itself" as const : true
    const start = { node: deployment.newName(), nodes: deployment.members, joins, cluster }
    return Effect.gen({ self: this }, function*() {
      const isTried = run.allows("foreign history") && !this.context.hasRestored &&
        run.draws.chance(0.5)
      if (!isTried) return yield* deployment.add(start, { restoredAt })
      const host = yield* deployment.add(
        { ...start, nodes: [start.node], joins: false },
        { isMisfit: true, wasForeign: true }
      )
      yield* this.addForeign(host, joins === "by itself")
      Object.assign(host, {
        start: { ...host.start, ...start, release: deployment.release },
        isJoining: true,
        isMisfit: false
      })
      yield* host.node.restart({ disk: "blank" })
      return host
    })
  }

  /** Adds a node that has begun a cluster of its own. It must never follow the other one. */
  private addForeign({ node: { name: id } }: Host, willAsk: boolean): Effect.Effect<void> {
    const { deployment, run } = this.context
    const look = ofReplicas(deployment, id, ({ replica }) =>
      Effect.map(replica.status, ({ leader, role }) => {
        if (leader !== undefined && leader !== id) run.violation("histories stay apart", `${id} follows ${leader}`)
        if (role === "stopped") run.count("foreign node stopped")
        return undefined
      }))
    return Effect.gen({ self: this }, function*() {
      run.used("foreign history")
      yield* this.context.until("a node that runs alone", health(deployment, id))
      // the members cannot ask a node that they do not reach
      if (run.draws.chance(0.5)) run.strike(id, "isolation", run.draws.size(1, 3) * run.configuration.tempo)
      yield* Effect.sleep(run.configuration.tempo / 2)
      // a node that joins by itself remains the learner that the operator has made it
      const change: Change = { _tag: "AddLearner", id, promote: willAsk }
      const addition = (replica: Replicated["replica"]) => Effect.flip(replica.changeMembership([change]))
      for (let isDecided = false; !isDecided; yield* Effect.sleep(run.configuration.tempo)) {
        const failures = yield* deployment.withReplicas(
          this.context.anyMember(),
          Effect.forEach(({ replica }) => Effect.option(addition(replica)))
        )
        const reasons = Option.map(failures, (all) => all.map((one) => Option.getOrUndefined(one)?.reason))
        isDecided = Option.exists(reasons, (all) => all.every((one) => one === undefined || one === "ForeignData"))
        if (Option.exists(reasons, (all) => all.includes("ForeignData"))) run.count("foreign node refused")
      }
      yield* Effect.repeat(Effect.delay(look, run.configuration.tempo), { times: 3 })
    })
  }

  /** Asks for the removal of all members but two, of which one is stopped. The rest must still be a live majority. */
  changeRashly(): Effect.Effect<void> {
    const { deployment, run } = this.context
    return Effect.gen({ self: this }, function*() {
      const [stopped, asked, ...leaving] = run.draws.shuffled(deployment.members)
      yield* this.context.allHealthy
      run.used("rash changes")
      const host = deployment.hostOf(stopped!)
      yield* retire(host)
      yield* Effect.sleep(3 * run.configuration.tempo)
      yield* ofReplicas(
        deployment,
        asked!, // there are at least three members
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

  /** Changes the members of each machine. Any node that stays can be asked. */
  private change(changes: ReadonlyArray<Change>): Effect.Effect<void> {
    if (changes.length === 0) return Effect.void
    const id = `change ${++this.changes}`
    this.context.run.tell(`the operator requests ${JSON.stringify(changes)}`)
    // a node that one machine has removed can still be the only one through which another machine is reached
    const changed = new Set<string>()
    const { guests } = this.context.deployment
    // each node has its turn, because an attempt at a removed one lasts until its deadline
    const asked = new Set<string>()
    const next = (): string => {
      const nodes = this.context.deployment.active.map(({ start }) => start.node).filter((node) =>
        !guests.includes(node)
      )
      if (nodes.every((node) => asked.has(node))) asked.clear()
      const node = this.context.run.draws.pick(nodes.filter((one) => !asked.has(one)))
      asked.add(node)
      return node
    }
    const attempt = Effect.suspend(() =>
      ofReplicas(
        this.context.deployment,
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
    return this.context.until(`the change ${JSON.stringify(changes)}`, attempt)
  }
}
