/** The note of `members` that has the time of the last complete backup. No archive has it, so a restored store has none. */
import * as Effect from "effect/Effect"
import type { BackupNote } from "../../../../../cluster/internal/Services.js"
import { note, noteIn } from "../lineage.js"
import type { ActorStoreService } from "../types.js"
import { persistently } from "./access.js"

const key = "#backup"

const writeAttempts = 3

export const backupNoteOf = (store: ActorStoreService): BackupNote => ({
  read: Effect.suspend(() => Effect.map(store.coordinate([], []), (view) => noteIn(view, key))),
  write: (time) => Effect.asVoid(persistently(store.coordinate([note(key, time)], []), writeAttempts))
})
