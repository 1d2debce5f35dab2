/** What the actors of a node do, with their values. Simulations, checks and tests read it. The inspector keeps only `Step`. */
import type * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Step } from "../../../../cluster/contract/actors/data.js"
import type { Address } from "../rows/rowKeys.js"

interface Sized {
  /** About the size of its values when they are encoded. */
  readonly bytes?: number
  /** What its handler or attempt has done outside of its actor. Only a check sees that. */
  readonly deeds?: ReadonlyArray<string> | undefined
}

/** One attempt to handle a message. Its values are decoded copies. Unless it has succeeded, it has changed nothing. */
export interface StepRecord extends Step, Sized {
  readonly _tag: "Step"
  readonly actor: Address
  /** The actor that has sent the message, or the name of a caller, if that is known. */
  readonly from: Address | string | undefined
  readonly message: Tagged
  readonly before: unknown
  readonly after: unknown
  /** The answer, or the declared failure. */
  readonly answer: unknown
  /** A row without a value was removed. Without a key too, the collection was cleared. */
  readonly rows: ReadonlyArray<{ readonly collection: string; readonly key?: unknown; readonly value?: unknown }>
  readonly sends: ReadonlyArray<{ readonly to: Address; readonly message: Tagged }>
  readonly events: ReadonlyArray<unknown>
  /** `due` is a time of day, like `time`. A repeated reminder that fires is here with its next time. */
  readonly reminders: ReadonlyArray<
    { readonly name: string; readonly due: number; readonly message: Tagged; readonly isRepeated?: boolean }
  >
  readonly cancelledReminders: ReadonlyArray<string>
  readonly jobs: ReadonlyArray<{ readonly name: string | undefined; readonly job: Tagged; readonly key?: string }>
  readonly cancelledJobs: ReadonlyArray<string>
  readonly isDeleted: boolean
  /** Whether the bytes of the state differ. A hidden value does not show that. */
  readonly isStateChanged?: boolean
  /** The same for all attempts to handle one delivery, at all owners. */
  readonly id?: string
  /** The key that the caller has given. */
  readonly key?: string | undefined
  /** The name of the reminder that fires. */
  readonly reminder?: string | undefined
  /** Set for a part of a transaction. The last part decides. An earlier one that succeeds is only prepared. */
  readonly part?: { readonly attempt: string; readonly isLast: boolean } | undefined
  /** Whether an earlier record has told its beginning. */
  readonly hasBegun?: boolean
  /** What is unusual about it, such as a late arrival. */
  readonly remark?: string | undefined
  /** Why it has crashed. */
  readonly cause?: Cause.Cause<unknown>
  /**
   * Only the reader of a whole run knows this. A `lost` step has not taken effect, and an `unconfirmed` one may have. The
   * handler of an `unfinished` one has never returned. A `prepared` one waits for the verdict on its transaction, and a `dropped`
   * one has not taken effect, because its transaction has aborted.
   */
  readonly fate?: "lost" | "unconfirmed" | "unfinished" | "prepared" | "dropped" | undefined
  readonly node?: string | undefined
}

/** A change in the status of a job. Each attempt begins with `started`. */
export interface JobRecord extends Sized {
  readonly _tag: "Job"
  readonly time: number
  readonly actor: Address
  readonly job: Tagged
  /** The same for all attempts. */
  readonly key: string
  readonly status: "started" | "succeeded" | "failed" | "interrupted" | "given up"
  /** The message that its actor gets. */
  readonly result: Tagged | undefined
  readonly detail: string | null
  /** Why an attempt has failed. */
  readonly cause?: Cause.Cause<unknown>
  readonly node?: string | undefined
}

/** Anything else that belongs into a story. `text` continues the name of `who`. */
export interface NoteRecord extends Sized {
  readonly _tag: "Note"
  readonly time: number
  readonly kind: "fault" | "dead letter" | "outside" | "call" | "time"
  readonly who: Address | string
  readonly text: string
  /** The message or the answer that ends the text. */
  readonly value?: unknown
  /** Whether a long story should keep it. A dead letter always is. */
  readonly isUnusual?: boolean
  /** Set if the actor `who` learns what becomes of its prepared step. Another node may have prepared that. */
  readonly verdict?: { readonly attempt: string; readonly isCommitted: boolean }
}

export type JournalRecord = StepRecord | JobRecord | NoteRecord

export interface JournalService {
  /** `begun` is what `begin` has got for the same attempt. */
  readonly add: (record: JournalRecord, begun?: StepRecord) => void
  /** A handler has begun to wait. The record has no outcome of its own yet. */
  readonly begin?: (record: StepRecord) => void
  /** A message of an actor leaves its node. Its steps have this `id`, but their node does not know the sender. */
  readonly sent?: (id: string, from: Address) => void
  /** The store has confirmed a step that `add` has got, or the lock of a prepared one. */
  readonly confirm?: (record: StepRecord) => void
}

/** A node without this service makes no records. */
export class Journal extends Context.Service<Journal, JournalService>()("synod/DurableActors/Journal") {}
