/** The messages and the stored notes of transactions. `Transactions.ts` has the rules. */
import type { PersistentMap } from "../../core/PersistentMap.js"

/** The values that the protocol only passes on. */
export interface Vocabulary {
  readonly Part: Part
  /** What a part that has succeeded returns, and why one has not. */
  readonly Answer: unknown
  readonly Reason: unknown
  /** All that the step of a part would write. */
  readonly Draft: unknown
  /** Whom the record tells the result. */
  readonly Client: unknown
}

/** A message for one actor. */
export interface Part {
  readonly actor: string
  /** Its index in the caller's list, which the answers keep. */
  readonly position: number
  /** True if many transactions need this actor. It then goes last, where it takes no lock. */
  readonly isHot: boolean
}

/** One attempt of a transaction. No two attempts have the same `id`. Its record has this name, in the partition `home`. */
export interface Attempt {
  readonly id: string
  readonly record: string
  readonly home: number
}

/** An attempt on its way from actor to actor. It is a send, so it is handled exactly once. */
export interface Prepare<T extends Vocabulary> extends Attempt {
  /** The parts that have not run. The first is for the receiver. */
  readonly parts: ReadonlyArray<T["Part"]>
  /** The actors that have prepared their parts, and are locked. */
  readonly prepared: ReadonlyArray<{ readonly actor: string; readonly position: number; readonly answer: T["Answer"] }>
  readonly hasWrites: boolean
}

export type Result<T extends Vocabulary> =
  /** The answers are in the caller's order. Without writes, running the transaction again would do no harm. */
  | { readonly _tag: "Committed"; readonly answers: ReadonlyArray<T["Answer"]>; readonly hasWrites: boolean }
  | { readonly _tag: "Aborted"; readonly position: number; readonly reason: T["Reason"] }

/** A transaction that has not ended. `running` is the id of its attempt, unless it waits for one. */
export interface Record<T extends Vocabulary> {
  readonly running: string | undefined
  readonly client: T["Client"]
}

/** An actor that has prepared its part. It handles nothing until it learns the verdict on the attempt `id`. */
export interface Lock<T extends Vocabulary> {
  readonly id: string
  readonly draft: T["Draft"]
}

/** The decision on an attempt. It stays until each locked actor and the record have acknowledged it. */
export interface Verdict<T extends Vocabulary> extends Attempt {
  readonly locked: ReadonlyArray<string>
  readonly result: Result<T>
}

/** Stores a note in a partition, or deletes it. The keys are the name of a record, an actor, and the id of an attempt. */
export type Change<T extends Vocabulary> =
  | { readonly _tag: "Record"; readonly key: string; readonly note: Record<T> | undefined }
  | { readonly _tag: "Lock"; readonly key: string; readonly note: Lock<T> | undefined }
  | { readonly _tag: "Verdict"; readonly key: string; readonly note: Verdict<T> | undefined }

/** The notes of one partition. A new owner has them all before its first step. */
export interface State<T extends Vocabulary> {
  readonly records: PersistentMap<Record<T>>
  readonly locks: PersistentMap<Lock<T>>
  readonly verdicts: PersistentMap<Verdict<T>>
}

/** What one step of a partition must store atomically. */
export interface Transition<T extends Vocabulary> {
  readonly change: Change<T>
  /** A send to the actor of its first part. */
  readonly prepare?: Prepare<T>
  /** The writes of a part that take effect with this step. */
  readonly applied?: T["Draft"]
}

/** A verdict for a locked actor. */
export interface Settle {
  readonly _tag: "Settle"
  readonly id: string
  readonly actor: string
  readonly isCommitted: boolean
}

/** A verdict for the record, when no actor is locked any longer. */
export interface Finish<T extends Vocabulary> extends Attempt {
  readonly _tag: "Finish"
  readonly result: Result<T>
}

/** A notice is repeated until it is acknowledged, and a repetition changes nothing. */
export type Notice<T extends Vocabulary> = Settle | Finish<T>

/** Who has not acknowledged a verdict. It is only in memory, so a new owner begins again. */
export interface Announcement<T extends Vocabulary> {
  readonly verdict: Verdict<T>
  readonly unsettled: ReadonlyArray<string>
}
