/** What the status of a replica means for the health of its service, apart from the reason why it cannot serve. */
import { foreignData } from "../../node/internal/identity/policy.js"
import type { Status } from "../../services/consensus/ReplicatedStateMachine.js"
import type { Health } from "../../services/internal/types.js"

export const including = (health: Health, problems: ReadonlyArray<string | undefined>): Health => ({
  ...health,
  problems: [...new Set([...health.problems, ...problems])].filter((problem) => problem !== undefined)
})

/** Replicas that have diverged still answer, but each answer may be wrong. So they should get no traffic. */
export const withReplica = (health: Health, status: Status): Health => {
  const { divergence, members, problem, snapshotProblem, versionChange } = status
  const foreign = members.flatMap(({ isForeign, node }) => isForeign ? [node] : [])
  return including({ ...health, isReady: health.isReady && divergence === undefined }, [
    divergence,
    snapshotProblem,
    versionChange?.problem,
    // a replica that cannot serve names them in its problem
    foreign.length > 0 && problem === undefined ? foreignData(foreign) : undefined
  ])
}
