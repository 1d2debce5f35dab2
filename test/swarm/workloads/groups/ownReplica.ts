/** A replica at a node of a `Fleet`. `Watchdog` does not know it, so its workload judges whether it may stop. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as MultiPaxos from "../../../../src/services/consensus/MultiPaxos.js"
import * as Raft from "../../../../src/services/consensus/Raft.js"
import { Consensus, type Machine, type Replica } from "../../../../src/services/consensus/ReplicatedStateMachine.js"
import type { Run } from "../../Workload.js"
import { expectingLogs } from "../expectedLogs.js"

export type AnyMachine = Machine<unknown, unknown, unknown>

export class OwnReplica extends Context.Service<OwnReplica, {
  readonly started: Effect.Effect<Replica<unknown, unknown, unknown>, Error>
}>()("synod/swarm/OwnReplica") {}

/** Fails if the replica has refused to start, or has stopped. */
export const running = Effect.tap(
  Effect.flatMap(OwnReplica, ({ started }) => started),
  ({ status }) =>
    Effect.flatMap(status, ({ problem, role }) => role === "stopped" ? Effect.fail(new Error(problem)) : Effect.void)
)

/** Returns the layer of a node. Without a machine the node runs nothing. */
export const drawReplicas = (run: Run, expectedLogs: RegExp) => {
  const { options: { pagedImageBytes, portions, restarts, snapshotEvery }, tempo } = run.configuration
  const isRaft = run.draws.chance(0.5)
  return (machine: AnyMachine | undefined, node: string, nodes: ReadonlyArray<string>) => {
    if (machine === undefined) return Layer.succeed(OwnReplica, { started: Effect.fail(new Error("it runs nothing")) })
    const options = {
      cluster: "fleet",
      node,
      nodes,
      pagedImageBytes,
      portions,
      restarts,
      snapshotEvery,
      timeout: 4 * tempo
    }
    const consensus = isRaft
      ? Raft.layer({ ...options, electionTimeout: tempo, heartbeatInterval: Math.floor(tempo / 3) })
      : MultiPaxos.layer({ ...options, beatInterval: tempo / 2, patience: 2 })
    const start = Effect.match(Effect.flatMap(Consensus, ({ replicate }) => replicate(machine)), {
      onSuccess: (replica) => ({ started: Effect.succeed(replica) }),
      onFailure: (error) => (run.tell(`${node} does not start: ${error.message}`), { started: Effect.fail(error) })
    })
    return Layer.effect(OwnReplica, start).pipe(
      Layer.provide(consensus),
      Layer.provide(expectingLogs(run, expectedLogs))
    )
  }
}
