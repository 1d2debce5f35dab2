/** Why a node refuses its server. `reset` is what an operator runs to lift the notes of a server. */
import type { Timeline } from "../../../../postgres/timeline.js"
import type { Witnessed } from "./notes.js"

export const formerPrimary = (own: Timeline, newest: number, reset: string): string =>
  `this node uses a former primary of PostgreSQL: its server is on timeline ${own.number}, and a standby has been ` +
  `promoted to timeline ${newest}. Point the node at the new primary, and stop the former one. To keep the data ` +
  `of the former primary instead, stop all nodes and the promoted server, and run \`${reset}\` on the former one`

const describe = ({ host, number, started }: Witnessed): string =>
  `timeline ${number}, started ${new Date(started / 1_000).toJSON()}, used by ${host}`

/** It recommends neither server, because a stale copy that served during an outage looks like a new primary. */
export const twoServers = (own: Witnessed, other: Witnessed, reset: string): string =>
  `this store has been served on another server of PostgreSQL (${describe(other)}), so this node refuses its own ` +
  `(${describe(own)}). Each may have commits that the other lacks, and Synod cannot tell which is right. ` +
  "To keep the other server, stop the nodes of this one, and start them with the URL of the other. " +
  "To keep this server, stop the nodes of both; to test it as a copy, stop only its nodes and give them another " +
  `SYNOD_SECRET. In both cases, then run \`${reset}\` on this server`

export const fenced = "this node waits until the other hosts have stopped committing on another server of PostgreSQL"

export const unchecked = "a host has reached a restarted or different server of PostgreSQL, so this node checks its own"
