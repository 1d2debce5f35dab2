/**
 * The name under which a participant keeps its branches in a database. Two nodes with one such name end each other's
 * branches. At least one of them then has another name itself, and can tell.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { unshared } from "./clusterWide.js"
import { warnOf } from "./conditions.js"
import type { Settings } from "./node.js"
import { ownerKey } from "./participantKeys.js"

export const checkOwners = ({ node, participants }: Settings): Effect.Effect<void> =>
  Effect.forEach(participants, (hosted) => {
    const one = unshared(hosted)
    return !(ownerKey in one) || (one[ownerKey] ?? node) === node ? Effect.void : warnOf(
      `owner ${one.id}`,
      `The participant ${one.id} has the owner ${
        String(one[ownerKey])
      }, and runs at the node ${node}. Two nodes with ` +
        "one owner and id roll back each other's transactions. Set owner to the name of the node while none is in doubt."
    )
  }, { discard: true })
