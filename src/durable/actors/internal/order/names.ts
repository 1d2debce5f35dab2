/** The names of reminders and jobs, which stand in for the senders of their dead letters. */
import { kindOfName, namedSender } from "../rows/orderNotes.js"
import { isResult, jobMarkIn } from "../rows/origins.js"
import type { OrderNote } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import type { Draft } from "../step/Draft.js"
import type { Notes } from "./Notes.js"

/** Returns the sender that stands for the name under which the message of a step was scheduled, if it has one. */
export const namedSenderOf = ({ actor: { key }, input }: Draft): string | undefined => {
  if (input.source !== "reminder" && input.source !== "send") return undefined
  // a result that waits for its next attempt is a reminder of the runtime, and keeps its identity
  const { name: origin } = input.identity()
  if (!isResult(origin)) return input.name === undefined ? undefined : namedSender(key, "reminder", hashed(input.name))
  const mark = jobMarkIn(origin)
  return mark === undefined ? undefined : namedSender(key, "job", mark)
}

/**
 * Returns the notes of the names that a step cancels or replaces. A result can die after its job was replaced, so the result of
 * another job with that name counts as a replacement too. A later time of a repeated reminder does not.
 */
export const withdrawnBy = (draft: Draft, notes: Notes): ReadonlyArray<OrderNote> =>
  [...notes.sendersTo(draft.actor.key)].flatMap((sender) => {
    const kind = kindOfName(sender)
    if (kind === undefined) return []
    const mark = sender.slice(sender.lastIndexOf("/") + 1)
    const all = notes.ofPair(draft.actor.key, sender)
    if (draft.parts.some((part) => part?.withdraws?.(kind, mark))) return all
    // each retry of that other result is a step, and one entry is enough
    return kind === "job" && namedSenderOf(draft) === sender ? all.filter(({ passedBy }) => passedBy.length === 0) : []
  })
