/**
 * The part of a status about deploys: the protocol numbers and the Schemas of the members.
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Endpoint } from "../../../../../network/Network.js"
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
