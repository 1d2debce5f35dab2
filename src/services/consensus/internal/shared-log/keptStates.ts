/**
 * The log in which the nodes of a machine keep earlier states (`../replica/upgrade/KeptStates.ts`).
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { type LogError, LogUnavailable } from "../../SharedLogError.js"
import type { Shelf } from "../replica/upgrade/KeptStates.js"
import type { Log } from "./types.js"

export const logShelf = (engine: string, open: Effect.Effect<Log, LogError, Scope.Scope>): Shelf<LogError> =>
  Effect.gen(function*() {
    // nothing compacts this log, and a piece may be appended twice
    const unavailable = (cause: Error) => new LogUnavailable({ engine, detail: cause.message, cause })
    const log = yield* open
    const pieces: Array<Uint8Array> = []
    for (let after = -1, through = 0; through > after;) {
      const page = yield* Effect.catchTag(log.read(after = through, 16), "LogCompacted", unavailable)
      for (const { data } of page.entries) pieces.push(data)
      through = page.through
    }
    return {
      pieces,
      maxBytes: log.limits.appendBytes,
      append: (piece) => Effect.catchTag(log.append([piece]), "LogOutcomeUnknown", unavailable)
    }
  })

/** The same log, which saves a snapshot only after `first`. */
export const savingAfter = (log: Log, first: Effect.Effect<void, LogError>): Log => ({
  name: log.name,
  limits: log.limits,
  append: (entries) => log.append(entries),
  head: log.head,
  read: (after, limit) => log.read(after, limit),
  news: log.news,
  campaign: (candidate) => log.campaign(candidate),
  snapshot: { load: log.snapshot.load, save: (snapshot) => Effect.zipRight(first, log.snapshot.save(snapshot)) },
  compact: (through) => log.compact(through)
})
