/**
 * Refuses commands that a member could not execute because it has another Schema. They are refused when they are
 * proposed, because in the log such a command would stop the replica of that member.
 *
 * All voters count, and the learners that are connected. The latest declaration of a member counts. A voter that has
 * not connected after the start of this node is assumed to have this node's earlier Schemas for some seconds, and the
 * current ones afterwards. So a lost voter blocks nothing.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Reader } from "../../../../../network/Codec.js"
import type { Endpoint } from "../../../../../network/Network.js"
import type { MemberStatus } from "../../../ReplicatedStateMachine.js"
import { Unavailable } from "../../../ReplicatedStateMachine.js"
import { hasOtherCode } from "../divergence/messages.js"
import type { Layout, Loss } from "./layout.js"

/** How long a node waits for voters that have not connected. */
const meetingMillis = 10_000

/** The other members that count, with their declarations. */
export const allDeclarationsOf = (
  layout: Pick<Layout, "previous">,
  self: NodeId,
  members: ReadonlyArray<MemberStatus>,
  links: Pick<Endpoint<never>, "peer" | "reachable"> | undefined,
  uptime: number
): ReadonlyArray<readonly [NodeId, string]> => {
  const unmet = links?.peer !== undefined && uptime < meetingMillis ? layout.previous : undefined
  const found: Array<readonly [NodeId, string]> = []
  for (const { node, role } of members) {
    if (node === self || (role === "learner" && links?.reachable(node) !== true)) continue
    const met = links?.peer?.(node)
    const declaration = met === undefined ? unmet : met.declaration
    if (declaration !== undefined) found.push([node, declaration])
  }
  return found
}

/** Those of them whose declarations differ from that of this node. */
export const declarationsOf = (
  layout: Pick<Layout, "declaration" | "previous" | "text">,
  self: NodeId,
  members: ReadonlyArray<MemberStatus>,
  links: Pick<Endpoint<never>, "peer" | "reachable"> | undefined,
  uptime: number
): ReadonlyArray<readonly [NodeId, string]> =>
  allDeclarationsOf(layout, self, members, links, uptime).filter(([, declaration]) =>
    declaration !== layout.text && declaration !== layout.declaration
  )

/** True if no majority is known to have this hash of `apply`, and the node has met a voter with another one, or none at all. */
export const isOutnumbered = (
  code: number,
  self: NodeId,
  members: ReadonlyArray<MemberStatus>,
  links: Pick<Endpoint<never>, "peer"> | undefined
): boolean => {
  if (links === undefined || members.length === 0) return true
  if (links.peer === undefined) return false
  const voters = members.filter(({ role }) => role !== "learner")
  const met = voters.flatMap(({ node }) => node === self ? [] : links.peer?.(node) ?? [])
  const equal = met.filter(({ declaration = "" }) => !hasOtherCode(declaration, code)).length
  if (equal > 0 && equal === met.length) return false
  return 2 * (equal + Number(voters.some(({ node }) => node === self))) <= voters.length
}

/**
 * Returns the check that refuses a command by its bytes, at a node that has run for `uptime` milliseconds. `undefined`
 * if every member can read all commands of this node.
 */
export const refusalsOf = (
  layout: Pick<Layout, "declaration" | "lossAt" | "previous" | "text">,
  self: NodeId,
  members: ReadonlyArray<MemberStatus>,
  links: Pick<Endpoint<never>, "peer" | "reachable"> | undefined,
  uptime: number
): ((command: Reader) => Unavailable | undefined) | undefined => {
  let strict: Array<readonly [NodeId, Loss]> | undefined
  for (const [node, declaration] of declarationsOf(layout, self, members, links, uptime)) {
    const loss = layout.lossAt(declaration)
    if (loss !== undefined) (strict ??= []).push([node, loss])
  }
  return strict && ((command) => refusalOf(strict, command))
}

const refusalOf = (voters: ReadonlyArray<readonly [NodeId, Loss]>, command: Reader): Unavailable | undefined => {
  const start = command.offset
  const found = voters.flatMap(([node, lossOf]) => {
    command.offset = start
    const loss = lossOf(command)
    return loss === undefined ? [] : [{ node, loss }]
  })
  if (found.length === 0) return undefined
  const nodes = found.map(({ node }) => node)
  return new Unavailable({
    reason: "Unsupported",
    nodes,
    detail: `${nodes.join(", ")} must be started with Schemas that can read the command: ${found[0]!.loss}`
  })
}

/**
 * How long the members are cached. They rarely change, and reading them for each batch would cost a fifth of a command.
 */
const memberMillis = 100

/** Caches the members for some time. */
export const remembered = (
  now: () => number,
  members: () => ReadonlyArray<MemberStatus>
): () => ReadonlyArray<MemberStatus> => {
  let known: ReadonlyArray<MemberStatus> = []
  let due = -Infinity
  return () => {
    const at = now()
    if (at < due) return known
    known = members()
    due = known.length === 0 ? at : at + memberMillis
    return known
  }
}
