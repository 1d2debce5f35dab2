/**
 * What nodes record at a server about that server.
 *
 * ```
 * #server/store/number/started   a host has accepted this run of the server. 1 after a failover, and otherwise 0
 * #server/was/node/host          until then: the port that the store listed for a node before it started here
 * #timeline/store                at a former primary: the timeline that has replaced it
 * #rival/store/started           this server has made way for that one. 0 if a failover can still overrule that
 * ```
 * The notes are no seals, because they must do no harm at the other server, where any statement may arrive.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Address } from "../../../network/TcpOptions.js"
import type { Timeline } from "../../../postgres/timeline.js"

export interface Noted {
  readonly own: Timeline
  readonly notes: ReadonlyMap<string, number>
}

/** A note without a value is to be deleted. */
export type Note = readonly [key: string, value: number | undefined]

export const isNote = (key: string): boolean => /^#(server|timeline|rival)\//.test(key)

const under = ({ notes }: Noted, prefix: string) => [...notes].filter(([key]) => key.startsWith(prefix))

export const replacedKeyOf = ({ store }: Timeline): string => `#timeline/${store}`

const runsOf = ({ number, store }: Timeline): string => `#server/${store}/${number}/`

export const isAccepted = ({ notes, own }: Noted): boolean => notes.has(runsOf(own) + own.started)

/** A server that was restarted looks like a copy. Without any note, the store is new or has only had earlier releases. */
export const mayBeCopy = (at: Noted): boolean => !isAccepted(at) && (at.own.number > 1 || at.notes.size > 0)

export const recordsFailover = (at: Noted): boolean => under(at, runsOf(at.own)).some(([, value]) => value === 1)

/** Returns the writes that accept this run of the server, and delete the notes that no longer apply. */
export const accepting = (at: Noted, isFailover: boolean): ReadonlyArray<Note> => {
  const [own, value] = [runsOf(at.own) + at.own.started, Number(isFailover)]
  const stale = [...under(at, "#server/"), ...under(at, "#rival/")].filter(([key]) => key !== own)
  return [
    ...at.notes.get(own) === value ? [] : [[own, value] as const],
    ...stale.map(([key]): Note => [key, undefined])
  ]
}

const rivalsOf = ({ store }: Timeline): string => `#rival/${store}/`

export const rivalNote = (
  own: Timeline,
  rival: Timeline,
  isFinal: boolean
): Note => [rivalsOf(own) + rival.started, Number(isFinal)]

export const hasLost = (at: Noted, isFailover: boolean): boolean =>
  under(at, rivalsOf(at.own)).some(([key, value]) =>
    key !== rivalsOf(at.own) + at.own.started && (value === 1 || !isFailover)
  )

const addressPrefix = "#server/was/"

export const addressNote = (
  node: NodeId,
  { host, port }: Address
): Note => [addressPrefix + [node, host].map(encodeURIComponent).join("/"), port]

export const formerAddresses = (at: Noted): ReadonlyArray<readonly [NodeId, Address]> =>
  under(at, addressPrefix).map(([key, port]) => {
    const [node, host = ""] = key.slice(addressPrefix.length).split("/").map(decodeURIComponent)
    return [node as NodeId, { host, port }]
  })
