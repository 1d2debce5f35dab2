/** The law of an idle store: it returns to the size of its states. */
import { ownedTables } from "../../../protocols/durable-actors/Rows.js"
import { isDeletion } from "../Script.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import type { Chains } from "./Chains.js"
import { eventsOf } from "./effects.js"

/** The rows that an abuse may keep while it lasts. */
export type Allowance = Readonly<Partial<Record<string, number>>>

/** Returns the first table that has more rows than the actors need. */
export const excess = (stage: Stage, store: SharedStore, chains: Chains, abuse: Allowance): string | undefined => {
  const { hosts, isLong, keptEvents, options: { keyLifetime }, partitions, tempo } = stage.setting
  const cells = [...chains.byCell]
  const events = cells.map(([cell, chain]) => {
    const isGone = chain.at(-1)?.operation.actions.some(isDeletion) === true
    return isGone ? 0 : Math.min(keptEvents, eventsOf(chains, cell).length)
  })
  const keys = isLong || keyLifetime <= 60 * tempo ? 0 : lastingKeys(chains)
  const needed: Allowance = {
    actors: cells.filter(([cell, chain]) => chain.length > 0 || cell.type === "Sentinel").length + 4,
    counters: partitions * (2 * partitions + 4),
    events: events.reduce((sum, count) => sum + count, 0),
    expiry: keys,
    keys,
    members: hosts.length + 2,
    // a deletion leaves a reminder for a minute, which removes the events
    reminders:
      cells.filter(([cell, chain]) =>
        cell.type === "Sentinel" || chain.some(({ operation }) => operation.actions.some(isDeletion))
      ).length
  }
  for (const table of [...ownedTables, "members"] as const) {
    const [rows, most] = [store.keysOf(table), (needed[table] ?? 0) + (abuse[table] ?? 0)]
    if (rows.length > most) return `${table} has ${rows.length} rows, and needs ${most}: ${rows.slice(0, 5).join(", ")}`
  }
  return undefined
}

const lastingKeys = ({ history }: Chains): number => new Set(history.calls.flatMap(({ key }) => key ?? [])).size
