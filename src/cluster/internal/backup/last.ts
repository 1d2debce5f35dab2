/**
 * The time of the last complete backup, which all nodes of a cluster share. A backup counts when its receiver has all
 * of it. The node cannot see that of a download, whose end may still be in a buffer, so the client confirms it.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import type { BackupNote, Services } from "../Services.js"

/** Nodes that only run durable actors can read their store, so it comes before the note of a `ClusterNode`. */
const notesOf = (services: Services): ReadonlyArray<BackupNote> =>
  [...services.all, services].flatMap(({ backupNote }) => backupNote ?? [])

/** The metrics must also answer while the store is down. */
const patienceMillis = 500

/** Returns an effect that gives the latest time which the node has seen, or 0. */
export const watchLastBackup = (services: Services): Effect.Effect<number> => {
  const known = new WeakMap<BackupNote, number>()
  const refresh = (note: BackupNote) => Effect.ignore(Effect.map(note.read, (time) => known.set(note, time)))
  return Effect.gen(function*() {
    const notes = notesOf(services)
    const reads = Effect.forEach(notes, refresh, { concurrency: "unbounded" })
    yield* Effect.raceFirst(reads, Durations.sleep(patienceMillis))
    return Math.max(0, ...notes.map((note) => known.get(note) ?? 0))
  })
}

export const recordIn = ({ write }: BackupNote): Effect.Effect<void, { readonly message: string }> =>
  Effect.flatMap(Clock.currentTimeMillis, write)

export const recordBackup = (services: Services): Effect.Effect<void, { readonly message: string }> =>
  Effect.suspend(() => {
    const [note] = notesOf(services)
    return note === undefined ? Effect.fail({ message: "this node runs no service that has data" }) : recordIn(note)
  })

/** The backup is good even if its time cannot be stored. */
export const orWarn = (record: Effect.Effect<void, { readonly message: string }>): Effect.Effect<void> =>
  Effect.catch(
    record,
    ({ message }) => ObservedLog.warning(`synod: the backup is complete, but its time was not recorded: ${message}`)
  )
