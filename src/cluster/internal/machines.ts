/** The `Consensus` that a `ClusterNode` provides. Each machine that starts on it becomes one of the node's services. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import * as Microtask from "../../fibers/Microtask.js"
import { RecoveryFailed } from "../../node/NodeError.js"
import type { Listing } from "../../services/consensus/internal/replica/members/machines.js"
import type { Removal } from "../../services/consensus/internal/replica/members/removal.js"
import { RemovalNotice } from "../../services/consensus/internal/replica/status/removalNotice.js"
import type { Replica, StartError } from "../../services/consensus/ReplicatedStateMachine.js"
import type { Health } from "../../services/internal/types.js"
import * as Durations from "../../time/Durations.js"
import { isJoining } from "./consensus.js"
import { explain, mismatch } from "./folder.js"
import type { Foundation } from "./foundation.js"
import { withReplica } from "./replicaHealth.js"
import type { Reporting } from "./Services.js"

type Watched = Pick<Replica<unknown, never, unknown>, "status">

/** A failover makes all nodes wait. They stay ready for this multiple of `lostAfter`, or they would all lose traffic. */
const patience = 1.5

export const reporting = (node: Foundation, consensus: Listing, removal: Removal | undefined): Listing => ({
  ...consensus,
  replicate: (machine) => {
    const { plan, services } = node
    const refuse = (detail: string) => new RecoveryFailed({ node: NodeId.make(plan.id), detail, isHalted: true })
    const start = consensus.replicate(machine).pipe(
      Effect.provideService(RemovalNotice, () => removal?.()),
      Effect.mapError((error): StartError => {
        const remedy = explain(plan, error)
        return remedy === undefined ? error : refuse(remedy)
      }),
      Effect.tap(({ status }) =>
        Effect.flatMap(status, (found) => {
          const problem = mismatch(plan, found)
          return problem === undefined ? Effect.void : refuse(problem)
        })
      )
    )
    return services.attach(
      { name: machine.name, machine: machine.name, data: plan.store._tag === "Postgres" ? "shared log" : "replicated" },
      start,
      (replica) => watch(node, machine.name, replica)
    )
  }
})

const ofFirstMachine = "Only if the cluster has never had a replicated service, start its members without SYNOD_JOIN"

/** Whether any member has data of this machine, or this node has data of another. */
const knowsCluster = ({ services }: Foundation, machine: string): boolean =>
  services.findings.isKnownElsewhere(machine) || services.findings.hadData(machine) ||
  services.all.some(({ status }) => status !== undefined && Effect.runSync(status).term > 0)

/** Looks at a replica at intervals, because its health depends on how long a problem has lasted. */
const watch = (node: Foundation, name: string, replica: Watched): Effect.Effect<Reporting, never, Scope.Scope> =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    let servedAt = -Infinity
    const health = (): Health => {
      const status = Effect.runSync(replica.status)
      const { haltedBy, problem, role, term } = status
      if (problem === undefined) servedAt = now()
      const isRunning = role !== "stopped"
      // a node on PostgreSQL keeps no data, so a restart replaces them
      const isLive = isRunning || haltedBy === "release" || (haltedBy === "data" && node.plan.store._tag !== "Postgres")
      const isReady = isRunning && now() - servedAt <= patience * node.lostAfter
      if (problem === undefined) return withReplica({ isReady, isLive, problems: [] }, status)
      const hasNothingToJoin = isRunning && term === 0 && isJoining(node.plan) && !knowsCluster(node, name)
      const problems = [hasNothingToJoin ? `${problem}. ${ofFirstMachine}` : problem]
      return withReplica({ isReady, isLive, problems }, status)
    }
    const look = Effect.sync(health)
    yield* Microtask.forkScoped(Effect.interruptible(Microtask.forever(Effect.delay(look, node.lostAfter / 5))))
    return { health, status: replica.status }
  })
