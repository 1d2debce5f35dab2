/** A backup of only the durable actors, as a user asks for it. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { ActorArchiveError } from "../../../../../cluster/internal/backup/error.js"
import { orWarn, recordIn } from "../../../../../cluster/internal/backup/last.js"
import * as ObservedLog from "../../../../../fibers/ObservedLog.js"
import { assertKnown } from "../options.js"
import { ActorStore } from "../types.js"
import type { Failure } from "./access.js"
import { backupNoteOf } from "./backupNote.js"
import { backupOf } from "./export.js"
import { ofWholeNode, omissionOf, sealObstacle } from "./omitted.js"

type Options = Readonly<Partial<Record<"actorsOnly" | "seal" | "stale", boolean | undefined>>>

export const bytesOfBackup = (options: Options): Stream.Stream<Uint8Array, Failure, ActorStore> => {
  assertKnown("backup", options, ["actorsOnly", "seal", "stale"])
  const { seal = false, stale = false } = options
  if (seal && stale) throw new RangeError("backup: a seal needs a majority, so it excludes the option stale")
  return Stream.unwrap(Effect.gen(function*() {
    const store = yield* ActorStore
    const omitted = store.services?.withOtherData ?? []
    const detail = sealObstacle(omitted, options)
    if (detail !== undefined) return yield* new ActorArchiveError({ reason: "InUse", detail })
    if (omitted.length > 0) {
      yield* ObservedLog.warning(`durable actors: the backup ${omissionOf(omitted)}. ${ofWholeNode}`)
    }
    return backupOf(store, seal ? "seal" : stale ? "stale" : "latest")
  }))
}

/** A backup is not complete if it may lack steps, or leaves out other services of the node. */
export const recordIfComplete = ({ stale }: Options): Effect.Effect<void, never, ActorStore> =>
  Effect.flatMap(ActorStore, (store) => {
    const omitted = store.services?.withOtherData ?? []
    return stale === true || omitted.length > 0 ? Effect.void : orWarn(recordIn(backupNoteOf(store)))
  })
