/** The note beside a dead letter that records which later messages of its sender have passed it. `order` keeps these notes. */
import { isIntact } from "./format4Tripwires.js"
import { senderIn } from "./origins.js"
import type { DeadLetterRow, OrderNote } from "./records.js"
import { hashed } from "./rowKeys.js"

export const orderPrefix = "~order/"

/** A retried dead letter can die again under another key, but it keeps its origin. */
export const keyOfNote = (origin: string): string => orderPrefix + hashed(origin)

/** The origin of a tell is its idempotency key. So this end of a dead letter's key says that an actor has made the tell. */
export const tellSuffix = "-tell"

/**
 * A reminder and the result of a named job have no sender. Their name stands in for one, and a step that cancels or replaces
 * the name passes their dead letters. The key of such a dead letter has this end.
 */
export const namedSuffix = "-named"

/** Returns the sender that stands for a name of an actor. `mark` is a hash of the name. */
export const namedSender = (actorKey: string, kind: "job" | "reminder", mark: string): string =>
  `${actorKey}/${kind}/${mark}`

/** Returns `job` or `reminder` if a sender stands for a name. The key of an actor has only two parts. */
export const kindOfName = (sender: string): string | undefined => sender.split("/")[2]

/** A note names this many later messages. After that, the messages of its sender cause no further writes. */
export const maxPassedBy = 10

/** True if a dead letter has a place among the messages of an actor, and so should have a note. */
export const hasSender = (key: string, { isJob, origin }: DeadLetterRow): boolean =>
  !isJob && (senderIn(origin) !== undefined || key.endsWith(tellSuffix) || key.endsWith(namedSuffix))

export interface Standing {
  /** The key of the actor that has sent it, if that is known. */
  readonly sender: string | undefined
  readonly passedBy: ReadonlyArray<string>
  readonly needsForce: boolean
  /** True if it has a note whose tripwire is broken, so that it may lack messages. */
  readonly isStale?: boolean
}

/**
 * A dead letter that lacks its note may have been passed, so it counts as passed. So does one whose note is stale.
 * `note` is the one under its origin, and `shared` are the notes of `members`.
 */
export const standingOf = (
  key: string,
  letter: DeadLetterRow,
  note: OrderNote | undefined,
  shared: ReadonlyMap<string, number>
): Standing => {
  if (!hasSender(key, letter)) return { sender: undefined, passedBy: [], needsForce: false }
  if (note?.letter !== key) return { sender: senderIn(letter.origin), passedBy: [], needsForce: true }
  const isStale = !isIntact(note.tripwire, shared)
  const sender = kindOfName(note.sender) === undefined ? note.sender : undefined
  return { sender, passedBy: note.passedBy, needsForce: isStale || note.passedBy.length > 0, isStale }
}

/** A request to retry a dead letter by force has this before its key. */
export const forcePrefix = "force/"
