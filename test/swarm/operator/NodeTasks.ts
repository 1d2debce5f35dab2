/** What the operator does only in a run on `ClusterNode.layer`: it edits the settings, and deploys a new machine. */
import * as Effect from "effect/Effect"
import { health } from "../convergence.js"
import { atMember, unreadiness } from "../nodeChecks.js"
import type { TaskContext } from "./TaskContext.js"

export class NodeTasks {
  constructor(private readonly context: TaskContext) {}

  /** Nodes with `join` never begin a cluster, so the operator sets it only after it has seen the cluster serve. */
  readonly awaitCluster: Effect.Effect<void> = Effect.suspend(() => {
    const { context, context: { deployment } } = this
    if (deployment.members.every((node) => deployment.hostOf(node).start.joins !== false)) return Effect.void
    return context.until("the first start", Effect.suspend(() => health(deployment, context.anyMember())))
  })

  /** Writes these nodes and `join: true` into the settings of each. A node reads them at its next start. */
  configure(nodes: ReadonlyArray<string>): void {
    const { deployment, run } = this.context
    run.tell(`the settings now name ${nodes.join(", ")}`)
    for (const host of nodes.map((node) => deployment.hostOf(node))) {
      host.start = { ...host.start, nodes, joins: host.start.joins || true }
    }
  }

  /** Ends a change of the members. Only a restart tells it to nodes that run no machine. */
  readonly completeChange: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { deployment, run } = this.context
    this.configure(deployment.members)
    run.count("node: members changed")
    if (yield* this.hasMachine) return
    for (const node of run.draws.shuffled(deployment.members)) yield* deployment.restart(node)
  })

  /** Restarts the members one by one with a release that adds a machine, and waits until that machine has begun. */
  readonly addMachine: Effect.Effect<void> = Effect.gen({ self: this }, function*() {
    const { context, context: { deployment, run } } = this
    const { configuration: { tempo }, draws } = run
    if (!(yield* this.hasMachine)) return // only another machine can prove that the cluster exists
    yield* this.awaitCluster
    this.configure(deployment.members)
    deployment.hasNewMachine = true
    run.count(`node: a release adds a machine to ${deployment.members.length > 1 ? "several members" : "one member"}`)
    const isCareful = draws.chance(0.3)
    for (const node of draws.shuffled(deployment.members)) {
      const host = deployment.hostOf(node)
      yield* draws.chance(0.7) ? host.node.stop : host.node.kill
      host.start = { ...host.start, hasNewMachine: true }
      run.tell(`${node} gets the release with the new machine`)
      yield* host.node.restart()
      yield* isCareful
        ? context.until("a node of a rolling deploy", atMember(deployment, node, unreadiness))
        : Effect.sleep(draws.size(1, tempo))
    }
    if (isCareful) run.count("node: a deploy waits for each node to be ready")
    yield* context.allHealthy
  })

  /** Whether the application replicates anything. Only a node that has started can tell. */
  private readonly hasMachine: Effect.Effect<boolean> = Effect.gen({ self: this }, function*() {
    const { context } = this
    let count = 0
    const look = Effect.suspend(() =>
      context.deployment.withReplicas(context.anyMember(), ({ length }) => Effect.sync(() => count = length))
    )
    yield* context.until("a running member", Effect.map(look, ({ _tag }) => _tag === "None" ? "it is down" : undefined))
    return count > 0
  })
}
