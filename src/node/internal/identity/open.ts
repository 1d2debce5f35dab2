/**
 * Reads the identity of a disk at the start of a lifetime.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { NodeId } from "../../../core/NodeId.js"
import type { Vocabulary } from "../../../core/Protocol.js"
import type { Frame, Recovered } from "../../../storage/Storage.js"
import { RecoveryFailed } from "../../NodeError.js"
import { recovering } from "../Recovery.js"
import { Identity } from "./Identity.js"
import { acceptance, type DiskPolicy, explain } from "./policy.js"

/** Not from the seed of the node, which would give a blank disk the id of the lost one. */
const newId = Effect.map(Random.next, (fraction) => Math.floor(fraction * 2 ** 48))

/** Returns the identity of data that are written without a node. */
export const firstIdentity = (recovered: Recovered): Effect.Effect<Frame> =>
  Effect.map(newId, (id) => new Identity(recovered, id, []).frame())

export const openIdentity = <P extends Vocabulary>(
  node: NodeId,
  { onLoss }: DiskPolicy<P>,
  recovered: Recovered
): Effect.Effect<Identity, RecoveryFailed> =>
  Effect.gen(function*() {
    const lifetime = yield* newId
    const tokens = globalThis.process?.env[acceptance]?.split(/[\s,]+/) ?? []
    const identity = yield* recovering({ node }, () => new Identity(recovered, lifetime, tokens))
    if (identity.suspicion === undefined || onLoss._tag !== "Stop") return identity
    return yield* new RecoveryFailed({ node, detail: explain(identity.suspicion, onLoss), isHalted: true })
  })
