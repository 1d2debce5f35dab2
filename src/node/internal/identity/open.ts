/**
 * Reads the identity of a disk at the start of a lifetime.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Frame, Journal } from "../../../storage/Storage.js"
import { RecoveryFailed } from "../../NodeError.js"
import { recovering } from "../Recovery.js"
import { Identity } from "./Identity.js"
import { acceptedTokens, type DiskPolicy, explain } from "./policy.js"
import { volatile } from "./rules.js"

/** Neither the seed of a node nor a seeded `Random` may repeat an id. A simulation replaces `Math.random`. */
// oxlint-disable-next-line no-restricted-properties
export const newId = Effect.sync(() => Math.floor(Math.random() * 2 ** 48))

/** Returns the identity of data that are written without a node. */
export const firstIdentity = (journal: Journal): Effect.Effect<Frame> =>
  Effect.map(newId, (id) => new Identity(journal, id, []).frame())

export const openIdentity = <P extends Vocabulary>(
  node: NodeId,
  { allowsVolatile, onAccept, onLoss }: DiskPolicy<P>,
  journal: Journal
): Effect.Effect<Identity, RecoveryFailed> =>
  Effect.gen(function*() {
    const lifetime = yield* newId
    const { recovered } = journal
    const id = allowsVolatile === true && journal.isVolatile === true ? volatile : journal.id
    const identity = yield* recovering({ node }, () => new Identity({ id, recovered }, lifetime, acceptedTokens()))
    if (identity.accepted !== undefined) onAccept?.()
    if (identity.suspicion === undefined || onLoss._tag !== "Stop") return identity
    return yield* new RecoveryFailed({ node, detail: explain(identity.suspicion, onLoss), isHalted: true })
  })
