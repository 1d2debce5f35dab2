/**
 * The part of a status about upgrades: the releases and Schemas of the members, and whether this node can return to
 * Synod 0.1.0.
 *
 * @internal
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Endpoint } from "../../../../network/Network.js"
import type { MemberStatus } from "../../../ReplicaStatus.js"
import { schemasIn } from "../divergence/messages.js"
import { isSameSchemas } from "./descriptions.js"
import type { Layout } from "./layout.js"

/** The members, with their latest declarations. */
export const introduced = (
  members: ReadonlyArray<MemberStatus>,
  self: NodeId,
  { text }: Pick<Layout, "text">,
  links: Pick<Endpoint<never>, "peer"> | undefined
): ReadonlyArray<MemberStatus> =>
  members.map((member) => {
    const speech = links?.peer?.(member.node)
    if (speech === undefined) return member
    const declaration = member.node === self ? text : speech.declaration
    return {
      ...member,
      protocol: speech.protocol,
      ...(declaration !== undefined && { hasSameSchemas: isSameSchemas(schemasIn(declaration), text) })
    }
  })

/** Why Synod 0.1.0 would refuse the data. It supports one Schema and one version of a machine, and no pages. */
export const rollbackObstacles = (
  { isMixed }: Pick<Layout, "isMixed">,
  version: number,
  hasPages: boolean,
  later: string | undefined
): ReadonlyArray<string> => [
  ...isMixed ? ["the data have, or may have, values that were written with several Schemas"] : [],
  ...version > 1 ? [`version ${version} of the machine is in force`] : [],
  ...hasPages ? ["the snapshot of a large state is in pages; pagedImageBytes says how to go back"] : [],
  ...later === undefined ? [] : [later]
]
