/**
 * Applies the rules for a new store to the store of durable actors. A folder or a schema with the data of other services
 * passes the check of the node, but each actor would begin empty there.
 *
 * A member may lack the store because it joins, or was away when the others created it. It needs no permission to copy
 * their data. So a member that can copy starts in any case, and `siblings.ts` keeps it from beginning an empty store.
 */
import * as Effect from "effect/Effect"
import { describeDatabase, type Plan } from "./settings/plan.js"
import { InvalidSettings } from "./settings/settings.js"
import { actorMachine, describeFolder } from "./storeFolder.js"

const wayForward = (setting: string, where: string): string =>
  "If the actors should be there, correct the setting that names their data, or restore a backup with " +
  `\`synod admin restore\`. If this release is the first with durable actors, set ${setting} to true for one start${where}`

/** Warns or refuses before durable actors start on a node that has only the data of other services. */
export const admitActorStore = (
  { algorithm, forbiddenBy, lacksActors, store }: Plan,
  kind: "ClusterNode" | "ActorNode"
): Effect.Effect<void, InvalidSettings> => {
  if (lacksActors !== true) return Effect.void
  const place = store._tag === "Postgres" ? describeDatabase(store) : describeFolder(store.data)
  const cause = `${place} has data of other services, but no store of durable actors`
  const canJoin = store._tag === "Raft" && store.nodes.length > 1 && algorithm !== "pbft"
  if (canJoin && (store.joins || kind === "ClusterNode")) {
    const mayBegin = forbiddenBy === undefined && kind === "ClusterNode"
    return Effect.logWarning(
      `synod: ${cause}, so this node copies that of the other members` +
        (mayBegin ? ". If they have none either, they create a new, empty one together" : "")
    )
  }
  if (forbiddenBy === undefined) {
    return Effect.logWarning(
      `synod: ${cause}, so this node creates a new, empty one. If you expected actors there, stop the node and check ` +
        "its settings. SYNOD_CREATE=false forbids a new store"
    )
  }
  const ofMember = canJoin ? "If the other members have the store, start this one with SYNOD_JOIN=true. " : ""
  return Effect.fail(
    new InvalidSettings({
      problems: [`${cause}, and ${forbiddenBy} is false. ${ofMember}${wayForward(forbiddenBy, "")}`]
    })
  )
}

/** Returns why the members must not begin this machine with an empty state, if a setting forbids that. */
export const banOn = ({ forbiddenBy }: Plan, machine: string): string | undefined =>
  forbiddenBy === undefined || machine !== actorMachine
    ? undefined
    : `no member that answers has a store of durable actors, and ${forbiddenBy} is false, so they create none. ` +
      wayForward(forbiddenBy, " of every member")
