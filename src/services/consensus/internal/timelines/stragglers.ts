/**
 * The hosts that were left behind on a server that has not recorded its refusal, usually because it is down. They leave the
 * list of members, and a restart erases what they know. So the serving side stores their addresses, and keeps telling them.
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { Address } from "../../../../network/TcpOptions.js"
import { addressNote, addressOf, type Note, type Noted, under } from "./notes.js"
import type { Side } from "./sides.js"

/** One host is enough to record the refusal, and each costs an attempt to connect in each heartbeat. */
const maxStragglers = 4

const prefixOf = ({ own }: Noted): string => `#straggler/${own.store}/`

export const stragglersAt = (at: Noted): ReadonlyArray<readonly [NodeId, Address]> =>
  under(at, prefixOf(at)).map(addressOf)

/** Returns the writes that bring the list up to date. The hosts of the servers that started last have priority. */
export const listingStragglers = (at: Noted, self: NodeId, sides: ReadonlyArray<Side>): ReadonlyArray<Note> => {
  const done = new Set<string>([self])
  const known = new Map(under(at, prefixOf(at)))
  for (const { address, host, isRefused, isAccepted, started } of sides) {
    if (isRefused || started === at.own.started) done.add(host)
    else if (isAccepted && address !== null) known.set(...addressNote(host, address, `${prefixOf(at)}${started}/`))
  }
  const open = [...known].filter((note) => !done.has(addressOf(note)[0]))
  const kept = new Map(open.toSorted(([a], [b]) => a < b ? 1 : -1).slice(0, maxStragglers))
  return [
    ...[...kept].filter(([key]) => !at.notes.has(key)),
    ...under(at, "#straggler/").flatMap(([key]): Array<Note> => kept.has(key) ? [] : [[key, undefined]])
  ]
}
