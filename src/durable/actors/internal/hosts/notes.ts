/**
 * What a host publishes beside its row of `members`. The values are numbers.
 *
 * ```
 * #host/tag             its rank, until it leaves
 * #host/tag/at/address  its port
 * #host/tag/cut/tag     1, while it cannot reach that host
 * #host/tag/failing     1, while its commits or reads keep failing
 * ```
 * The row of a host that waits says that it is leaving, so that it gets no partitions. Its rank tells the two apart.
 * The tripwires have the same prefix, and belong to no host: see `rows/rowKeys.ts`.
 */
import type { Address } from "../../../../network/TcpOptions.js"
import { isNote, type View, type Write } from "../../../../protocols/durable-actors/Rows.js"
import type { Candidate } from "../../../../protocols/placement/Cuts.js"
import { hash } from "../../../../protocols/placement/Placement.js"
import { stored } from "../rows/records.js"
import { sweepTripwirePrefix, tripwirePrefix } from "../rows/rowKeys.js"
import { note } from "../stores/lineage.js"

type V = Uint8Array

export type Notes = ReadonlyMap<string, number>

/** A host serves, waits or leaves. */
export interface Host extends Candidate {
  readonly beat: number
  readonly isLeaving: boolean
  readonly address: Address | undefined
  /** True if its commits or reads keep failing, so that it could not take over the actors of another host. */
  readonly isFailing: boolean
}

const prefix = "#host/"

/** Returns a short name for one lifetime of a host. */
const tagOf = (id: string): string => `${Number.parseInt(id).toString(36)}.${hash(id).toString(36)}`

const decoded = new WeakMap<V, ReturnType<typeof stored.decode>>()

/** Several parts of a node read each view, and an idle store returns the same values again. */
const rowIn = (value: V) => decoded.getOrInsertComputed(value, stored.decode)

/** Returns the shared numbers. */
export const notesIn = ({ members }: View<V>): Notes =>
  new Map(members.flatMap(([key, value]) => {
    const row = isNote(key) ? rowIn(value) : undefined
    return row?._tag === "Counter" ? [[key, row.value] as const] : []
  }))

export const hostsIn = (view: View<V>, notes = notesIn(view)): ReadonlyArray<Host> => {
  const rows = view.members.flatMap(([key, value]) => isNote(key) ? [] : [rowIn(value)])
  const hosts = new Map<string, Host>()
  for (const { beat, id, isLeaving } of rows.filter((row) => row._tag === "Member")) {
    const tag = tagOf(id)
    const rank = notes.get(prefix + tag)
    const role = { isServing: !isLeaving, isLeaving: isLeaving && rank === undefined }
    const isFailing = notes.has(`${prefix}${tag}/failing`)
    hosts.set(tag, { id, beat, ...role, rank: rank ?? 0, cuts: [], address: undefined, isFailing })
  }
  for (const [key, port] of notes) {
    const [, tag = "", kind, text = ""] = key.startsWith(prefix) ? key.split("/") : []
    const [host, other] = [hosts.get(tag), hosts.get(text)]
    if (host === undefined) continue
    if (kind === "at") hosts.set(tag, { ...host, address: { host: text, port } })
    if (kind === "cut" && other !== undefined) hosts.set(tag, { ...host, cuts: [...host.cuts, other.id] })
  }
  return [...hosts.values()]
}

/** Printable ASCII without a slash, as each name in the DNS and each IP address is. */
const publishable = /^[!-.0-~]{1,255}$/

export const notesOf = (
  id: string,
  { address, cuts = [], isFailing, rank }: Partial<Pick<Host, "address" | "cuts" | "isFailing" | "rank">>
): Notes => {
  const own = prefix + tagOf(id)
  const notes = new Map<string, number>()
  if (rank !== undefined) notes.set(own, rank)
  if (isFailing === true) notes.set(`${own}/failing`, 1)
  if (address !== undefined && publishable.test(address.host)) notes.set(`${own}/at/${address.host}`, address.port)
  for (const other of cuts) notes.set(`${own}/cut/${tagOf(other)}`, 1)
  return notes
}

/** Returns the writes after which the store has the notes `own`, those of `others`, and none of a host that has gone. */
export const corrections = (found: Notes, own: Notes, others: ReadonlyArray<Host>): ReadonlyArray<Write<V>> => {
  const tags = new Set(others.map(({ id }) => tagOf(id)))
  const stale = [...found.keys()].filter((key) =>
    key.startsWith(prefix) && ![tripwirePrefix, sweepTripwirePrefix].some((kept) => key.startsWith(kept)) &&
    !own.has(key) && !tags.has(key.split("/")[1]!)
  )
  return [
    ...[...own].filter(([key, value]) => found.get(key) !== value).map(([key, value]) => note(key, value)),
    ...stale.map((key) => note(key, undefined))
  ]
}
