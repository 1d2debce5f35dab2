/** Whether a node can serve calls now. */
import type { Node } from "../node.js"

/**
 * The health of a node at one moment.
 *
 * @since 0.4.0
 * @category models
 */
export interface Health {
  /** Whether the node should get traffic. */
  readonly isReady: boolean
  /** False if the node has ended for good, so that only a new process can help. */
  readonly isLive: boolean
  /** What is wrong, for a person. A node that is ready can have problems too. */
  readonly problems: ReadonlyArray<string>
}

export const healthOf = ({ caller, env: { driver } }: Node): Health => {
  if (caller.problem !== undefined) return { isReady: false, isLive: false, problems: [caller.problem.detail] }
  const problems = driver.state.routes.every(({ owner }) => owner === "") ? ["the node is starting"] : []
  return { isReady: problems.length === 0, isLive: true, problems }
}
