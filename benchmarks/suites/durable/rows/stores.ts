/** The two stores of `ActorNode`, each for one node and with fsync. */
import { rmSync } from "node:fs"
import type { ActorNode } from "synod/durable"
import { temporaryFolder } from "../../../harness/Machine.js"
import { freePort } from "../../../harness/Ports.js"
import * as Postgres from "../../commit/postgres.js"
import { forkMember } from "../../replicated/processes.js"

const distanceMillis = 2

/** A proxy delays each round trip, as the network does to a hosted database. */
export const distant = `in PostgreSQL ${distanceMillis} ms away` as const

export type Store = "on disk" | "in PostgreSQL" | typeof distant

interface Prepared {
  /** A folder, or the port of the server. */
  readonly place: string
  /** The id of the server's process, which is no descendant of this one. */
  readonly server?: number
  readonly remove: () => void
}

const atDistance = async (near: Prepared): Promise<Prepared> => {
  const place = String(await freePort())
  const module = new URL("../postgres/distance.js", import.meta.url)
  const proxy = await forkMember(module, [place, near.place, String(distanceMillis)])
  const remove = () => {
    void proxy.stop()
    near.remove()
  }
  return { ...near, place, remove }
}

export const prepare = async (store: Store): Promise<Prepared> => {
  if (store === distant) return atDistance(await prepare("in PostgreSQL"))
  if (store === "in PostgreSQL") {
    const { pid, port, stop } = await Postgres.start({ fsync: true })
    return { place: String(port), server: pid(), remove: stop }
  }
  const place = temporaryFolder("durable")
  return { place, remove: () => rmSync(place, { recursive: true, force: true }) }
}

export const urlOf = (place: string): string => `postgres://synod@127.0.0.1:${place}/postgres`

export const settingsOf = (store: Store, place: string): ActorNode.Settings =>
  store === "on disk"
    ? { data: place }
    : { postgresUrl: urlOf(place), listen: "127.0.0.1:0" }
