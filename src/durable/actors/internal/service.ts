/** Durable actors as one of the services of a node. */
import * as Effect from "effect/Effect"
import type { Declaration, Reporting } from "../../../cluster/internal/Services.js"
import { healthOf } from "./health.js"
import type { Node } from "./node.js"
import { backupNoteOf } from "./stores/archive/backupNote.js"
import { actorSourceOf } from "./stores/archive/export.js"
import { machineName } from "./stores/machine.js"
import { replicasOf } from "./stores/replicas.js"

export const declaration: Declaration = { name: "durable actors", data: "actor store", machine: machineName }

export const reportingOf = (node: Node): Reporting => {
  const replicas = replicasOf(node.env.store)
  return {
    health: () => healthOf(node),
    status: replicas?.status,
    replicas,
    backupNote: backupNoteOf(node.env.store),
    backUpActors: actorSourceOf(node.env.store),
    admin: Effect.flatMap(
      Effect.promise(() => Promise.all([import("./admin/handlers.js"), import("./admin/readers.js")])),
      ([{ adminOf }, { withReaders }]) => Effect.map(adminOf(node), withReaders)
    )
  }
}
