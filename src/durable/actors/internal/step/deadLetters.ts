/** The dead letters that Synod's own handlers write, for a message that has not had its effect. */
import type { Tagged } from "../../../../actor/internal/types.js"
import { draftOf } from "./self.js"

/** Adds a dead letter to the running step of an actor, and returns its key. Its retry sends `message` to that actor. */
export const addDeadLetter = (self: object, message: Tagged, cause: string): string => {
  const { actor: { epoch, id, type }, rows } = draftOf(self)
  const value = type.write("message", message._tag, message)
  const row = epoch.deadLetter({ type: type.name, id, message: value, isJob: false, origin: epoch.env.unique(), cause })
  rows.push(row)
  return row.key
}
