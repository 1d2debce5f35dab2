/**
 * A consensus within one process, whose nodes share one state. Commands, results and sometimes the state are encoded
 * and decoded, as between real nodes.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as NodeId from "synod/core/NodeId"
import { decodeSync, encodeSync } from "synod/network/Codec"
import { sole } from "synod/services/consensus/internal/replica/soleReplica"
import type { ConsensusService, Machine, Outcome, Replica, Status } from "synod/services/ReplicatedStateMachine"

const status: Status = { role: "leader", node: NodeId.make("a"), leader: NodeId.make("a") } as Status

const absent = Effect.die(new Error("a consensus of one process has no members"))

const snapshotEvery = 10

const replicaOf = <S, C, R>(machine: Machine<S, C, R>): Replica<S, C, R> => {
  let applied = 0
  const replica = sole<S, C, R>({
    ...machine,
    apply: (state, command) => {
      const [next, result] = machine.apply(
        ++applied % snapshotEvery === 0 ? decodeSync(machine.state, encodeSync(machine.state, state)) : state,
        decodeSync(machine.command, encodeSync(machine.command, command))
      )
      return [next, decodeSync(machine.result, encodeSync(machine.result, result))]
    }
  })
  return {
    ...replica,
    propose: (command) =>
      Effect.callback((resume) =>
        replica.unsafePropose(
          command,
          (outcome: Outcome<R>) => resume(outcome)
        )
      ),
    changeMembership: () => absent,
    transferLeadership: () => absent,
    status: Effect.succeed(status),
    statusChanges: Stream.make(status),
    stats: absent,
    crash: () => absent
  }
}

export const soleConsensus = (): ConsensusService => {
  const replicas = new Map<string, unknown>()
  return {
    algorithm: "sole",
    replicate: <S, C, R>(machine: Machine<S, C, R>) =>
      Effect.sync(() => {
        const replica = replicas.get(machine.name) as Replica<S, C, R> | undefined ?? replicaOf(machine)
        replicas.set(machine.name, replica)
        return replica
      })
  }
}
