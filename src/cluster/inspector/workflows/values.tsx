/** The name and the status of an execution. */
import type { ExecutionName, ExecutionStatus, ExecutionSummary } from "../../contract/actors/executions.js"
import { failureOf } from "../../contract/actors/executionTexts.js"
import { linkTo } from "../data/routes.js"
import { Badge } from "../parts/layout.js"
import { ActorName } from "../parts/values.js"

export const statusTones = {
  blocked: "bad",
  suspended: "warn",
  running: "busy",
  waiting: "busy",
  early: "neutral",
  failed: "bad",
  terminated: "warn",
  interrupted: "warn",
  succeeded: "good"
} as const satisfies Record<ExecutionStatus, string>

export const Status = ({ of }: { of: ExecutionSummary }) => {
  const failure = failureOf(of)
  return (
    <>
      <Badge tone={statusTones[of.status]}>{of.status}</Badge>{" "}
      {failure && <Badge tone={failure === "error" ? "neutral" : "bad"}>{failure}</Badge>}
    </>
  )
}

export const Name = ({ executionId, workflow }: ExecutionName) => <ActorName type={workflow} id={executionId} />

export const ExecutionLink = ({ executionId, workflow }: ExecutionName) => (
  <a class="actor" href={linkTo("execution", { workflow, executionId })}>
    <Name workflow={workflow} executionId={executionId} />
  </a>
)

/** The type of the actors that store executions. The id of one is `workflow/executionId`, with `%` and `/` escaped in the latter. */
export const executionType = "WorkflowExecution"

export const actorIdOf = ({ executionId, workflow }: ExecutionName): string =>
  `${workflow}/${executionId.replaceAll("%", "%25").replaceAll("/", "%2F")}`

export const executionIn = (actorId: string): ExecutionName => ({
  workflow: actorId.slice(0, actorId.lastIndexOf("/")),
  executionId: actorId.slice(actorId.lastIndexOf("/") + 1).replaceAll("%2F", "/").replaceAll("%25", "%")
})
