/**
 * Applies the rules for a new store to the store of durable actors. A folder or a schema with the data of other services
 * passes the check of the node, but each actor would begin empty there.
 *
 * A member may lack the store because it joins, or was away when the others created it. It needs no permission to copy
 * their data. So a member that can copy starts in any case, and `siblings.ts` keeps it from beginning an empty store.
 */
import * as Effect from "effect/Effect"
import { refusalOfNewStore } from "./settings/ban.js"
import { describeDatabase, type Plan } from "./settings/plan.js"
import { InvalidSettings } from "./settings/settings.js"
import { actorMachine, describeFolder, refusalOfFolder } from "./storeFolder.js"

const firstRelease = "A release that is the first with durable actors counts as a first start. "

/** Refuses to start durable actors on a node that lacks their store, and may not create it. */
export const admitActorStore = (
  plan: Plan,
  kind: "ClusterNode" | "ActorNode"
): Effect.Effect<void, InvalidSettings> => {
  const problem = problemOf(plan, kind)
  return problem === undefined ? Effect.void : Effect.fail(new InvalidSettings({ problems: [problem] }))
}

const problemOf = (plan: Plan, kind: "ClusterNode" | "ActorNode"): string | undefined => {
  const { algorithm, ban, lacksActors, store } = plan
  if (ban === undefined) return undefined
  const ofFolder = refusalOfFolder(plan)
  if (ofFolder !== undefined || lacksActors !== true) return ofFolder
  const canJoin = store._tag === "Raft" && store.nodes.length > 1 && algorithm !== "pbft"
  if (canJoin && (store.joins || kind === "ClusterNode")) return undefined

  const place = store._tag === "Postgres" ? describeDatabase(store) : describeFolder(store.data)
  const ofMember = canJoin ? "If the other members have the store, start this one with SYNOD_JOIN=true. " : ""
  return refusalOfNewStore(
    `${place} has data of other services, but no store of durable actors`,
    ban,
    ofMember + firstRelease
  )
}

/** Returns why the members must not begin this machine with an empty state, if they may create no store. */
export const banOn = ({ ban }: Plan, machine: string): string | undefined =>
  ban === undefined || machine !== actorMachine
    ? undefined
    : refusalOfNewStore("no member that answers has a store of durable actors", ban, firstRelease) + " at every member"
