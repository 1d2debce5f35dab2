/** Whom a node with a blank disk asks for its admission. */
import type { NodeId } from "../../../core/NodeId.js"
import { type Newcomer, recognition } from "../Admission.js"

/**
 * Whether a blank node asks this running member for its admission, besides its usual greetings. The nodes that it was
 * started with may have left the cluster, so that too few of them answer.
 */
export const turnsTo = ({ known, others }: Newcomer, member: NodeId, quorum = 0): boolean =>
  !others.includes(member) || [...known.values()].includes(false) && recognition(others, known, quorum) === "Pending"
