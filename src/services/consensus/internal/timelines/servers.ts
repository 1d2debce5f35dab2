/** What a guard needs of the server that has the shared logs. */
import type * as Effect from "effect/Effect"
import type { SharedLogService } from "../../SharedLog.js"
import type { LogError } from "../../SharedLogError.js"
import type { Noted } from "./notes.js"

export interface Server {
  /** From then on the statements of the logs fail on any other server. `undefined` if the server does not tell its timeline. */
  readonly look: Effect.Effect<Noted | undefined, LogError>
  /** Lets the statements run on any server again. */
  readonly unbind: () => void
  readonly write: (key: string, value: number | undefined) => Effect.Effect<unknown, unknown>
  /** Succeeds only if the server confirms writes. It changes no row. */
  readonly probe: Effect.Effect<unknown, unknown>
  /** The statement that deletes all notes. */
  readonly reset: string
}

/** The servers of the logs that have no guard yet. */
export const unguarded = new WeakMap<SharedLogService, Server>()
