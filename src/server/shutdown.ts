/** The orderly end of a member with its HTTP server. */
import * as Effect from "effect/Effect"
import type { KeyValueService } from "../services/key-value/KeyValue.js"
import type { Server } from "./http/server.js"

/** Answers the requests in flight, and hands the leadership on. `closeMember` stops the store. */
export const shutDown = (
  server: Pick<Server, "drain" | "drainWith">,
  replica: KeyValueService["replica"],
  closeMember: Effect.Effect<void>
): Effect.Effect<void> =>
  Effect.gen(function*() {
    // the watches of a single node continue after its last snapshot, so they must see each revision up to it
    const { members } = yield* replica.status
    if (members.length === 1) return yield* server.drainWith(closeMember)
    yield* server.drain
    const { role } = yield* replica.status
    if (role === "leader") yield* Effect.ignore(replica.transferLeadership({ timeout: "1 second" }))
  })
