/**
 * The part of a story that tells of plain actors and their callers. Their states may change in place, so their records
 * are notes that were put into words at once.
 */
import type { JournalRecord, NoteRecord } from "../../durable/actors/internal/journal/Journal.js"
import type { Kind } from "../explorer/Trace.js"

/** How the page draws a note. */
export interface Mark {
  /** Its number in the run. Marks refer to each other by it, so that none keeps a forgotten one in memory. */
  readonly id: number
  readonly lane: string
  readonly role: "actor" | "caller" | "node"
  readonly node?: string | undefined
  readonly kind: Kind
  /** The message or answer that ends here. */
  readonly arrow?: Arrow | undefined
  /** The call that begins here. */
  readonly call?: Call | undefined
  /** The lanes to which it has sent messages that are not handled when the run ends. */
  readonly unhandled: Array<string>
  /** The changes of state in this step. They are known last, and told first. */
  changes?: ReadonlyArray<string>
  /** The error with which an actor crashes here. */
  readonly error?: string | undefined
}

export interface Arrow {
  readonly from: string
  /** The id of the mark at which it was sent. */
  readonly origin: number
  readonly content: string
  readonly isLost?: boolean
}

export interface Call {
  readonly request: string
  /** The result, and the id of the mark at which the caller gets it. */
  end?: { readonly id: number; readonly reply: string }
}

export interface PlainNote extends NoteRecord {
  readonly mark: Mark
}

/** A fault after which a node runs no code, or runs again. */
export interface NodeNote extends NoteRecord {
  readonly status: { readonly node: string; readonly isDown: boolean }
}

export const markOf = (record: JournalRecord): Mark | undefined => (record as Partial<PlainNote>).mark

export const statusOf = (record: JournalRecord): NodeNote["status"] | undefined => (record as Partial<NodeNote>).status
