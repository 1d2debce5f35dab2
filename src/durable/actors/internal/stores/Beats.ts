/**
 * The heartbeats that the log lacks (see `Renewals`). Each lies on top of one logged row, and counts only while the store
 * has that row. A replica loses them with its process, so a node without a replica remembers those that it has seen.
 */
import { Buffer } from "node:buffer"
import type { View } from "../../../../protocols/durable-actors/Rows.js"
import { stored } from "../rows/records.js"

type V = Uint8Array

/** The row of a host as the log has it, and as its later `beat` makes it. */
export interface Renewal {
  readonly key: string
  readonly logged: V
  readonly value: V
  readonly beat: number
}

interface RenewedView extends View<V> {
  readonly renewals?: ReadonlyArray<Renewal>
}

/** A view between nodes. It has the logged beat of each renewed row. */
interface WireView extends View<V> {
  readonly loggedBeats: ReadonlyArray<readonly [key: string, beat: number]>
}

/** Beyond this number, the host that has been silent for the longest time is forgotten. */
const maxHosts = 4_096

export const memberIn = (value: V | undefined) => {
  try {
    const row = value && stored.decode(value)
    return row?._tag === "Member" ? row : undefined
  } catch {
    return undefined // a store takes any bytes
  }
}

export const viewToWire = ({ members, partitions, renewals = [] }: RenewedView): WireView => ({
  members,
  partitions,
  loggedBeats: renewals.map(({ key, logged }) => [key, memberIn(logged)!.beat])
})

export class Beats {
  private readonly latest = new Map<string, Renewal>()

  /** Returns false, and changes nothing, if the row has a later beat. */
  add(renewal: Renewal): boolean {
    const { latest } = this
    if (renewal.beat < (this.on(renewal.key, renewal.logged)?.beat ?? -Infinity)) return false
    latest.delete(renewal.key)
    latest.set(renewal.key, renewal)
    if (latest.size > maxHosts) latest.delete(latest.keys().next().value!)
    return true
  }

  /** Takes a view of the logged rows. */
  readonly over = (view: View<V>): RenewedView => {
    const renewals: Array<Renewal> = []
    const members = view.members.map((row) => {
      const renewal = this.on(row[0], row[1])
      if (renewal === undefined) return row
      renewals.push(renewal)
      return [renewal.key, renewal.value] as const
    })
    return renewals.length === 0 ? view : { members, partitions: view.partitions, renewals }
  }

  readonly fromWire = ({ loggedBeats, members, partitions }: WireView): View<V> => {
    const rows = new Map(members)
    for (const [key, beat] of loggedBeats) {
      const row = memberIn(rows.get(key))
      if (row === undefined) continue
      const logged = stored.encode({ ...row, beat })
      this.add({ key, logged, value: rows.get(key)!, beat: row.beat })
      rows.set(key, logged)
    }
    return this.over({ members: [...rows], partitions })
  }

  private on(key: string, logged: V): Renewal | undefined {
    const known = this.latest.get(key)
    return known !== undefined && Buffer.compare(known.logged, logged) === 0 ? known : undefined
  }
}
