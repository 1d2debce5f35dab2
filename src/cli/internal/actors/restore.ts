/** The actions on a backup or a store that need no running application. */
import * as Effect from "effect/Effect"
import * as Options from "../arguments/inputs.js"
import { flag, local, maybe } from "./action.js"
import { target } from "./restoreTarget.js"

/** The other actions start faster without the code for backups. */
const restoring = Effect.promise(() => import("./restoring.js"))

export const verify = local(
  "check that a backup is whole, and count its rows; FILE may be compressed, or -",
  { file: Options.argument("FILE") },
  (given) => Effect.flatMap(restoring, ({ verify }) => verify(given))
)

export const states = local("print the states of a type or of one actor from a backup, as `set-state` takes them", {
  file: Options.argument("FILE"),
  type: Options.argument("TYPE"),
  id: Options.argument("ID").pipe(Options.withDefault(undefined))
}, (given) => Effect.flatMap(restoring, ({ states }) => states(given)))

export const restore = local("fill a new folder or an empty schema of PostgreSQL from a backup", {
  file: Options.argument("FILE"),
  ...target,
  paused: flag("paused", "begin paused, as each restored store does")
}, (options) => {
  const { paused: _, ...given } = options
  return Effect.flatMap(restoring, ({ restore }) => restore(given))
})

export const recover = local("prepare a database that PostgreSQL has restored, before its hosts start", {
  postgresUrl: maybe("postgres-url", "the database; defaults to SYNOD_POSTGRES_URL"),
  postgresSchema: target.postgresSchema
}, (given) => Effect.flatMap(restoring, ({ recover }) => recover(given)))
