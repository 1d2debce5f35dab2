/** The machines that run on a `Consensus` whose members can change. An operator changes the members of all at once. */
import * as Effect from "effect/Effect"
import type { ConsensusService } from "../../../ReplicatedStateMachine.js"
import type { Administered } from "./changes.js"

export interface Listing extends ConsensusService {
  readonly machines?: ReadonlyMap<string, Administered>
}

export const listing = (consensus: ConsensusService): Listing => {
  const machines = new Map<string, Administered>()
  return {
    ...consensus,
    machines,
    replicate: (machine) =>
      Effect.tap(consensus.replicate(machine), (replica) =>
        Effect.acquireRelease(
          Effect.sync(() => machines.set(machine.name, replica)),
          () => Effect.sync(() => machines.delete(machine.name))
        ))
  }
}
