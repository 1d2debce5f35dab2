/** The laws of an idle cluster: the store returns to the size of its states, and the nodes forget their work. */
import * as Effect from "effect/Effect"
import { DurableActors } from "../../../../src/durable/actors/DurableActors.js"
import { floorKey } from "../../../../src/durable/actors/internal/events/Remains.js"
import { sweepKey } from "../../../../src/durable/actors/internal/events/Sweep.js"
import { fencePrefix } from "../../../../src/durable/actors/internal/fences/Fences.js"
import { purgesKey } from "../../../../src/durable/actors/internal/partition/Pauses.js"
import { ownedTables } from "../../../../src/protocols/durable-actors/Rows.js"
import type { Cells } from "../Cells.js"
import { boardRows } from "../gateway/Site.js"
import type { Jobs } from "../Jobs.js"
import type { Plan } from "../joints/Plan.js"
import type { Replay } from "../joints/Replay.js"
import type { Stage } from "../Setting.js"
import type { SharedStore } from "../SharedStore.js"
import { shelfRows } from "../Shelves.js"

/** The rows that an abuse may keep while it lasts. */
export type Allowance = Readonly<Partial<Record<string, number>>>

/** The calls of jobs, reminders and results keep their keys for a day, as do the calls that those cause. */
const hasLastingKey = (jobs: Jobs, plan: Plan): boolean => {
  const { parent, way } = plan
  return jobs.makes(plan) || (way === "nested" && parent !== undefined &&
    (["reminder", "job"].includes(parent.way) || hasLastingKey(jobs, parent)))
}

/** Returns the first table that has more rows than the actors need, or says that events are missing. */
export const excess = (
  stage: Stage,
  store: SharedStore,
  { calls, plans: { events: { model }, everyActor, jobs, sentinels } }: Cells,
  replay: Replay,
  abuse: Allowance,
  wasMisled: boolean,
  keysOfPages = 0
): string | undefined => {
  const { hosts, isLong, isPatient, keptEvents, options: { keyLifetime }, partitions, tempo } = stage.setting
  // a deletion sets a reminder that removes the events after a minute. It keeps the time that a wrong clock has given it
  const isPurged = isPatient && !wasMisled
  const cells = everyActor.map((actor) =>
    [actor, replay.stepsAt(actor).filter(({ outcome, plan }) => outcome === "success" && plan.stamps)] as const
  )
  const events = cells.map(([actor, chain]) => {
    const isGone = isPurged && chain.at(-1)?.plan.deletes === true
    return isGone ? 0 : Math.min(keptEvents, model.after(replay.lastOf(actor)).size)
  })
  // the key of a `once` may stay as long as any other, if its caller has failed or its host was lost
  const lasting = isLong
    ? []
    : calls.all.filter(({ plan }) => keyLifetime > 60 * tempo || hasLastingKey(jobs, plan))
  // a call whose key has expired may run again, and then starts another job, whose call has another key
  const copiesOf = (plan: Plan) => jobs.makes(plan) ? Math.max(1, replay.successesOf(plan.parent!).length) : 1 // it has a parent
  const copies = new Map(lasting.flatMap(({ key, plan }) => key === undefined ? [] : [[key, copiesOf(plan)]]))
  const ofPages = keyLifetime > 60 * tempo ? keysOfPages : 0
  const keys = copies.values().reduce((sum, count) => sum + count, ofPages)
  const needed: Allowance = {
    actors: cells.filter(([actor, chain]) => chain.length > 0 || sentinels.includes(actor)).length + 4,
    counters: partitions * (2 * partitions + 4),
    events: events.reduce((sum, count) => sum + count, 0),
    expiry: keys,
    keys,
    // each host has a row and a rank; the request of a migration stays
    members: 2 * hosts.length + 2 + Number(store.keysOf("members").some((key) => key.startsWith("#migrate/Shelf/"))),
    reminders: cells.reduce((sum, [actor, chain]) => {
      const wasDeleted = chain.some(({ plan }) => plan.deletes)
      return sum + (sentinels.includes(actor) ? 1 : wasDeleted && !isPurged ? 2 : 0)
    }, 0)
  }
  const kept = cells.reduce((sum, [, chain]) => {
    const deletion = chain.findLast(({ plan }) => plan.deletes)
    return sum + Math.min(keptEvents, model.after(chain.at(-1)).size - model.after(deletion).size)
  }, 0)
  const keysOf: SharedStore["keysOf"] = (table) => store.keysOf(table).filter((key) => !boardRows.test(key))
  const stored = keysOf("events").length
  if (stored < kept) return `events has ${stored} rows, and must keep ${kept}`
  // a call of a page sets at most one fence, which lasts as long as its key
  const fences = keysOf("counters").filter((key) => key.startsWith(fencePrefix))
  if (fences.length > ofPages) return `counters has ${fences.length} fences, and needs ${ofPages}`
  for (const table of [...ownedTables, "members"] as const) {
    const rows = keysOf(table).filter((key) => !(stage.allows("collections") && shelfRows.test(key)))
      .filter((key) => !key.startsWith("%p/") && key !== purgesKey) // `Guests` counts what purges leave
      .filter((key) => key !== floorKey && key !== sweepKey) // a partition has at most one of each
      .filter((key) => !fences.includes(key))
      .filter((key) => key !== "#backup") // the time of the last backup
      .filter((key) => key !== "#lost") // this one row stays for ten minutes after the loss of a host
    const most = (needed[table] ?? 0) + (abuse[table] ?? 0)
    if (rows.length > most) return `${table} has ${rows.length} rows, and needs ${most}: ${rows.slice(0, 5).join(", ")}`
  }
  return undefined
}

/** Returns what a node still keeps in memory. */
export const leftovers = (
  { setting: { options: { maxAwakeActors = Infinity, sleepAfter } } }: Stage,
  abuse: Allowance
): Effect.Effect<string | undefined, never, DurableActors> =>
  Effect.map(DurableActors, (node) => {
    const { awake, calls, jobs, keysInUse, outboxBytes, sends } = node.figures()
    const stuck = abuse["outbox"] ?? 0
    // the two sentinels may be awake for their reminders
    const mayBeAwake = 2 + stuck + (sleepAfter === undefined ? maxAwakeActors : 0)
    const isIdle = calls + jobs + keysInUse === 0 && (sends > 0 || outboxBytes === 0) && sends <= stuck &&
      awake <= mayBeAwake
    return isIdle
      ? undefined
      : `${awake} actors are awake, with ${calls} calls, ${keysInUse} keys, ${sends} sends, ${jobs} jobs and ${outboxBytes} bytes of them`
  })
