/** The options that name the new store of a restore. */
import type * as Options from "../arguments/inputs.js"
import { maybe } from "./action.js"

export const target = {
  data: maybe("data", "the folder of a new node; defaults to SYNOD_DATA"),
  id: maybe("id", "the name of that node; defaults to SYNOD_ID, or a"),
  cluster: maybe("cluster", "a new name for its cluster; defaults to SYNOD_CLUSTER, or synod"),
  postgresUrl: maybe("postgres-url", "a database, in place of a folder; defaults to SYNOD_POSTGRES_URL"),
  postgresSchema: maybe("postgres-schema", "its schema; defaults to SYNOD_POSTGRES_SCHEMA, or synod_actors")
}

export type Target = Options.Values<typeof target>
