/** The three stores, each for one node and with fsync. */
import * as Layer from "effect/Layer"
import { rmSync } from "node:fs"
import { ActorStore, Network } from "synod"
import * as DiskActorStore from "synod/durable/DiskActorStore"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import { temporaryFolder } from "../../../harness/Machine.js"
import * as Postgres from "../../commit/postgres.js"
import { raftIn } from "../embedded.js"

export type Store = "in memory" | "on disk" | "in PostgreSQL"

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

export const layerOf = (store: Store, place: string): Layer.Layer<ActorStore.ActorStore, unknown> => {
  if (store === "in memory") return Layer.provide(ActorStore.layerConsensus, raftIn(place))
  if (store === "on disk") return Layer.provide(DiskActorStore.layer, raftIn(place))
  const server = { host: "127.0.0.1", port: Number(place), username: "synod", database: "postgres" }
  return Layer.provide(PostgresActorStore.layerConnect(server, { node: "a" }), Network.layerMemory())
}
