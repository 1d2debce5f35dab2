/**
 * Starts replicated commit on a `ClusterNode`. It follows the members. If all its participants are cluster-wide, it
 * depends on nothing but them and the log of decisions.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { buildFresh } from "../../../fibers/Instances.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { layerMemory } from "../../../storage/Storage.js"
import { ClusterNode, type Needs } from "../../internal/types.js"
import { clusterWideOf, unshared } from "./clusterWide.js"
import { make as decisionLog } from "./decisionLog.js"
import { followDepartures } from "./departures.js"
import { type Settings, start } from "./node.js"
import { OwnRemoval } from "./OwnRemoval.js"

/** The data of any other participant may be lost with the disk, and only the journal could tell. */
export const needsOfMember = ({ participants }: Pick<Settings, "participants">): Needs => ({
  name: "two-phase commit",
  members: "changing",
  needsDisk: participants.some((one) => clusterWideOf(unshared(one)) === undefined)
})

export const startMember = (given: Settings) =>
  Effect.gen(function*() {
    const { copiedAt, followMembers, hasDisk } = yield* ClusterNode
    const config = { ...given.config, mayForget: !needsOfMember(given).needsDisk }
    const settings = { ...given, config, member: { hasDisk, removal: new OwnRemoval() } }
    yield* followMembers((members) =>
      Effect.sync(() => {
        settings.nodes = [...new Set([...members, given.node])]
        if (hasDisk) settings.member.removal.follow(members.includes(given.node))
      })
    )
    const decider = yield* decisionLog
    // a copy of the log has the id of its source
    const logId = Effect.map(decider.id, (id) => copiedAt > 0 ? `${id}.${copiedAt.toString(36)}` : id)
    for (const one of given.participants) {
      yield* clusterWideOf(unshared(one))?.join({ node: given.node, hasDisk, logId }) ?? Effect.void
    }
    const starting = start(settings, decider)
    const node = yield* hasDisk ? starting : Effect.provide(starting, yield* buildFresh(Layer.fresh(layerMemory)))
    yield* Microtask.forkScoped(Effect.interruptible(followDepartures(node, decider)))
    return node
  })
