/**
 * Gives a stand-alone `ActorNode` with peers the inventory of a `ClusterNode`. It may be the rollback of a release with
 * further services, whose data are still in the folders of the cluster.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Listing, MemberChange } from "../../services/consensus/internal/replica/members/machines.js"
import type { OpenError } from "../../storage/StorageError.js"
import type { Algorithm } from "./Algorithm.js"
import { consensusOf } from "./consensus.js"
import type { Foundation } from "./foundation.js"
import { takeInventory } from "./inventory.js"
import { track } from "./journals.js"
import { configuredMembers } from "./membership.js"
import { guardAgainstRivals } from "./rivals.js"
import type { InvalidSettings } from "./settings/settings.js"

/** The members of the actor store, or those of the settings while the store knows none. */
const membersOf = ({ plan, services }: Foundation) => {
  const members = services.all.flatMap(({ status }) => status === undefined ? [] : Effect.runSync(status).members)
  return members.length > 0 ? members.map(({ node }) => node) : configuredMembers(plan)
}

/** Returns the node with its algorithm. */
export const guardRollbacks = (
  foundation: Foundation,
  algorithm: Algorithm
): Effect.Effect<Foundation & { readonly consensus: Listing }, InvalidSettings | OpenError, Scope.Scope> =>
  Effect.gen(function*() {
    const journals = yield* track(foundation.plan, foundation.storage)
    const node = { ...foundation, storage: journals.storage }
    const inventory = yield* takeInventory(node, journals, { kind: "ActorNode", members: () => membersOf(node) })
    node.services.consult({ findings: inventory.findings, hasActors: () => false })
    const obstacle = Object.assign(
      (change: MemberChange) => change._tag === "Remove" ? inventory.obstacleTo(change) : Effect.succeed(undefined),
      { sparesBlankMachines: false }
    )
    const consensus = yield* guardAgainstRivals(node, yield* consensusOf(node, algorithm))
    return { ...node, consensus: { ...consensus, obstacle } }
  })
