/**
 * What nodes record at a server about that server.
 *
 * ```
 * #server/store/number/started        a host has accepted this run of the server. 1 after a failover, and otherwise 0
 * #server/was/node/host               until then: the port that the store listed for a node before it started here
 * #timeline/store                     at a former primary: the timeline that has replaced it
 * #rival/store/started/number/node    this server has made way for that one. 0 if a failover can still overrule that
 * #straggler/store/started/node/host  the port of a host that was left behind on that server
 * ```
 * A run lasts from a start of the server to its stop. The notes of earlier runs stay, and show what a server descends from.
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Address } from "../../../../network/TcpOptions.js"
import type { Timeline } from "../../../../postgres/timeline.js"

export interface Noted {
  readonly own: Timeline
  readonly notes: ReadonlyMap<string, number>
}

/** A note without a value is to be deleted. */
export type Note = readonly [key: string, value: number | undefined]

export const isNote = (key: string): boolean => /^#(server|timeline|rival|straggler)\//.test(key)

export const under = ({ notes }: Noted, prefix: string) => [...notes].filter(([key]) => key.startsWith(prefix))

export const replacedKeyOf = ({ store }: Timeline): string => `#timeline/${store}`

const runsOf = ({ number, store }: Timeline): string => `#server/${store}/${number}/`

export const isAccepted = ({ notes, own }: Noted): boolean => notes.has(runsOf(own) + own.started)

/** A server that was restarted looks like a copy. Without any note, the store is new or has only had earlier releases. */
export const mayBeCopy = (at: Noted): boolean => !isAccepted(at) && (at.own.number > 1 || at.notes.size > 0)

export const recordsFailover = (at: Noted): boolean => under(at, runsOf(at.own)).some(([, value]) => value === 1)

const addressPrefix = "#server/was/"

/** Each heartbeat reads all notes, so a server keeps only this many earlier runs. */
const maxRuns = 8

/** The accepted runs, the latest first. */
export const runsAt = (at: Noted): ReadonlyArray<{ readonly key: string; readonly started: number }> =>
  under(at, "#server/").filter(([key]) => !key.startsWith(addressPrefix))
    .map(([key]) => ({ key, started: Number(key.split("/").at(-1)) })).toSorted((a, b) => b.started - a.started)

/** Whether the data come from that accepted run. A run that is too old to be listed gets the benefit of the doubt. */
export const descendsFrom = (at: Noted, { started }: Timeline): boolean =>
  at.own.started === started ||
  runsAt(at).some((run, i) => run.started === started || (i >= maxRuns && run.started > started))

/** Whether a server has a new database, as after a reset. A copy would share a run with its original. */
export const isUnrelated = (former: Noted, at: Noted): boolean =>
  at.own.number === 1 && isAccepted(former) && !runsAt(former).some(({ key }) => at.notes.has(key))

/** Returns the writes that accept this run of the server, and delete the notes that no longer apply. */
export const accepting = (at: Noted, isFailover: boolean): ReadonlyArray<Note> => {
  const [own, value] = [runsOf(at.own) + at.own.started, Number(isFailover)]
  const stale = [
    ...runsAt(at).map(({ key }) => key).filter((key) => key !== own).slice(maxRuns),
    ...[...under(at, addressPrefix), ...under(at, "#rival/")].map(([key]) => key)
  ]
  return [...at.notes.get(own) === value ? [] : [[own, value] as const], ...stale.map((key): Note => [key, undefined])]
}

/** A server, with a host that has used it. */
export interface Witnessed extends Omit<Timeline, "store"> {
  readonly host: string
}

const rivalsOf = ({ store }: Timeline): string => `#rival/${store}/`

export const rivalNote = (own: Timeline, { host, number, started }: Witnessed, isFinal: boolean) =>
  [rivalsOf(own) + [started, number, encodeURIComponent(host)].join("/"), Number(isFinal)] as const

/** The server for which this one has made way. */
export const winnerAt = (at: Noted, isFailover: boolean): Witnessed | undefined =>
  under(at, rivalsOf(at.own)).filter(([, value]) => value === 1 || !isFailover).map(([key]) => {
    const [started, number, host = ""] = key.slice(rivalsOf(at.own).length).split("/")
    return { started: Number(started), number: Number(number), host: decodeURIComponent(host) }
  }).find(({ started }) => started !== at.own.started)

export const addressNote = (node: string, { host, port }: Address, prefix = addressPrefix) =>
  [prefix + [node, host].map(encodeURIComponent).join("/"), port] as const

export const addressOf = ([key, port]: readonly [string, number]): readonly [NodeId, Address] => {
  const [node, host = ""] = key.split("/").slice(-2).map(decodeURIComponent)
  return [node as NodeId, { host, port }]
}

export const formerAddresses = (at: Noted): ReadonlyArray<readonly [NodeId, Address]> =>
  under(at, addressPrefix).map(addressOf)
