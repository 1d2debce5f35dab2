/** The name of a machine is that of its journal and its channel, so a node can run only one machine of each name. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { SpawnError } from "../../../../actor/ActorError.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { ConsensusService } from "../../ReplicatedStateMachine.js"

const advice = "Give yours another name: Synod's own machines are named \"key-value\", \"locks\", \"actor-store\", " +
  "\"two-phase-commit-decisions\" and \"store NAME\". To use one machine in several places, build its layer once"

/** Refuses a machine whose name is in use at this node, before it touches the data of the other one. */
export const withUniqueNames = (node: NodeId, consensus: ConsensusService): ConsensusService => {
  const names = new Set<string>()
  return {
    ...consensus,
    replicate: (machine) =>
      Effect.uninterruptibleMask((restore) =>
        Effect.suspend(() => {
          const { name } = machine
          if (names.has(name)) {
            const detail = `it already runs a state machine named ${JSON.stringify(name)}. ${advice}`
            return Effect.fail(
              new SpawnError({ path: node, reason: "NameTaken", cause: Cause.fail(new Error(detail)) })
            )
          }
          let isOwn = true
          const free = Effect.sync(() => {
            if (isOwn) names.delete(name)
            isOwn = false
          })
          names.add(name)
          return Effect.andThen(
            Effect.addFinalizer(() => free),
            Effect.onError(restore(consensus.replicate(machine)), () => free)
          )
        })
      )
  }
}
