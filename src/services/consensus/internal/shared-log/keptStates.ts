/**
 * Reads the log in which the nodes of a machine have kept earlier states (`../replica/upgrade/KeptStates.ts`).
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { type LogError, LogUnavailable } from "../../SharedLogError.js"
import { type KeptStates, statesIn } from "../replica/upgrade/KeptStates.js"
import type { Log } from "./types.js"

export const keptInLog = (engine: string, open: Effect.Effect<Log, LogError, Scope.Scope>): KeptStates =>
  Effect.scoped(Effect.gen(function*() {
    // nothing compacts this log
    const unavailable = (cause: Error) => new LogUnavailable({ engine, detail: cause.message, cause })
    const log = yield* open
    const pieces: Array<Uint8Array> = []
    for (let after = -1, through = 0; through > after;) {
      const page = yield* Effect.catchTag(log.read(after = through, 16), "LogCompacted", unavailable)
      for (const { data } of page.entries) pieces.push(data)
      through = page.through
    }
    return statesIn(pieces)
  }))
