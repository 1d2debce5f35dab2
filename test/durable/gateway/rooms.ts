/** An actor with presence, and visitors of it. */
import { Effect, Exit, Schema, Scope } from "effect"
import { DurableActor } from "synod"
import { Add, begin, TillLive } from "./pages.js"

export const Rooms = DurableActor.expose(TillLive, { messages: [Add], presence: Schema.Struct({ at: Schema.String }) })

export const brief = (entries) => entries.map(({ user, value }) => `${user} ${value.at}`).toSorted()

/** Opens a client at the room "x". `lists` has each list that it has shown. */
export const visitor = function*(client, at?, exposed = Rooms) {
  const scope = yield* Effect.acquireRelease(Scope.make(), Scope.close)
  const attendance = client.attendance(exposed, "x")
  const lists = []
  attendance.roll.subscribe(({ entries }) => lists.push(brief(entries)))
  if (at !== undefined) attendance.set({ at })
  yield* Effect.forkIn(Effect.interruptible(attendance.run), scope)
  return {
    client,
    lists,
    roll: attendance.roll.getSnapshot,
    sees: () => brief(attendance.roll.getSnapshot().entries),
    set: (next) => attendance.set({ at: next }),
    leave: Scope.close(scope, Exit.void)
  }
}

/** `visit` opens a page of a user at some gateways. The owner has settled. */
export const lobby = function*(stage, options = {}) {
  const site = yield* begin(stage, { exposed: Rooms, ...options })
  yield* Effect.sleep(5_000)
  const visit = function*(token, url, at?) {
    const one = yield* visitor(yield* site.page({ token, url }), at)
    yield* Effect.sleep(300)
    return one
  }
  return { ...site, visit }
}
