/** The two stores of `ActorNode`, each for one node and with fsync. */
import { rmSync } from "node:fs"
import type { ActorNode } from "synod/durable"
import { temporaryFolder } from "../../../harness/Machine.js"
import * as Postgres from "../../commit/postgres.js"

export type Store = "on disk" | "in PostgreSQL"

interface Prepared {
  /** A folder, or the port of the server. */
  readonly place: string
  /** The id of the server's process, which is no descendant of this one. */
  readonly server?: number
  readonly remove: () => void
}

export const prepare = async (store: Store): Promise<Prepared> => {
  if (store === "in PostgreSQL") {
    const { pid, port, stop } = await Postgres.start({ fsync: true })
    return { place: String(port), server: pid(), remove: stop }
  }
  const place = temporaryFolder("durable")
  return { place, remove: () => rmSync(place, { recursive: true, force: true }) }
}

export const settingsOf = (store: Store, place: string): ActorNode.Settings =>
  store === "on disk"
    ? { data: place }
    : { postgresUrl: `postgres://synod@127.0.0.1:${place}/postgres`, listen: "127.0.0.1:0" }
