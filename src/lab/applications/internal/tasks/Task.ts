/**
 * A task is a client, a step of an actor, or an attempt of a job. A fiber cannot be copied, so a task that waits is its input
 * and its tape: all that it has been told so far. To continue, it runs again from its start.
 *
 * Inputs and tapes are JSON. Bytes are Latin-1 text, so that a symmetry can replace the names in them.
 */
import { Buffer } from "node:buffer"
import type { JournalRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import type { Repeat, Value } from "../../../../durable/actors/internal/rows/records.js"
import type { Address } from "../../../../durable/actors/internal/rows/rowKeys.js"
import { lastingMark } from "../../../../durable/actors/internal/runtime/Mode.js"
import type { ActorType } from "../../../../durable/actors/internal/schemas/ActorType.js"

export type { Address }

export const textOfBytes = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")
export const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, "latin1"))

/** A value of the user. */
export type Packed = readonly [tag: string, bytes: string]

export const pack = ({ bytes, tag }: Pick<Value, "bytes" | "tag">): Packed => [tag, textOfBytes(bytes)]
export const unpack = ({ format }: ActorType, [tag, text]: Packed): Value => ({ format, tag, bytes: bytesOf(text) })

/** What an actor has committed, except for its reminders. */
export interface Stored {
  readonly state?: string | undefined
  /** By collection and sort key. */
  readonly rows?: Readonly<Record<string, Readonly<Record<string, string>>>> | undefined
  readonly lastEvent?: number | undefined
}

export interface Reminder {
  readonly message: Packed
  readonly due: number
  /** Undefined for a reminder with a date. */
  readonly delay: number | undefined
  readonly repeat: Repeat | undefined
  /** Set while it waits for another attempt. `due` is then the time at which it was first due. */
  readonly failures?: number | undefined
}

/** The result of a job that waits for another attempt is a reminder of the runtime. In the model, its name begins with this. */
export const runtimeMark = "\0"

/** Returns the name that a reminder of the model has in the row of its actor. */
export const storedNameOf = (name: string): string => name.startsWith(runtimeMark) ? name.slice(1) : `:${name}`

export interface NewReminder extends Reminder {
  /** It is greater if the handler has waited since it set another one. */
  readonly progress: number
  /** Whether it is the next time of the one that fires, which its handler has left alone. */
  readonly isRepetition: boolean
}

/** A message for one actor in a transaction. */
interface Part {
  readonly to: Address
  readonly message: Packed
  readonly isHot: boolean
}

/** The messages of which an actor gets one when the transaction that it has started ends. */
export interface Outcomes {
  readonly onCommit: Packed
  readonly onAbort: Packed
  readonly onFailure: ReadonlyArray<readonly [tag: string, message: Packed]>
}

/** How a part has ended. `outcome` is what an ask would have got, and `tag` is that of a declared failure. */
export interface Vote {
  readonly isYes: boolean
  readonly outcome: string
  readonly hasWrites?: boolean
  readonly tag?: string | undefined
}

export interface Call {
  /** Set for a transaction, in the order of its caller. `to` and `message` are then the same for all transactions. */
  readonly parts?: ReadonlyArray<Part> | undefined
  /** True for one part, as its actor gets it. */
  readonly isPart?: true
  readonly to: Address
  readonly message: Packed
  readonly isAsk: boolean
  readonly caller?: string | undefined
  readonly isReadOnly?: true | undefined
  /** A task knows only the end of a derived key. The rules put the name of its message or job before it. */
  readonly key?: { readonly text: string; readonly isDerived: boolean } | undefined
}

/** Returns the part of a derived key that does not depend on its task. */
export const endOfKey = (text: string): string => text.includes(lastingMark) ? text : text.slice(text.indexOf("\0"))

/** Returns the messages of a call, each with its actor. */
export const messagesOf = (call: Call): ReadonlyArray<Pick<Call, "message" | "to">> => call.parts ?? [call]

/** What a step handles. */
export type Item =
  | { readonly _tag: "Call"; readonly call: Call }
  | {
    readonly _tag: "Send"
    readonly message: Packed
    readonly isResult?: boolean | undefined
    readonly jobName?: string | undefined
    readonly hasFailed?: boolean | undefined
    /** Set if an operator has retried it. */
    readonly letter?: { readonly sender?: Address | undefined; readonly jobMark?: string | undefined } | undefined
  }
  | { readonly _tag: "Reminder"; readonly name: string }
  /** One that has failed before has used up the restarts of its supervision. */
  | { readonly _tag: "Wake"; readonly hasFailed?: boolean }

export interface StepInput {
  readonly _tag: "Step"
  readonly actor: Address
  readonly item: Item
  readonly stored: Stored
  readonly reminders: Readonly<Record<string, Reminder>>
  readonly now: number
}

/** Returns how often the reminder that a task handles has failed before. For a send, only the first failure is counted. */
export const earlierFailuresOf = (input: Input | undefined): number => {
  if (input?._tag !== "Step") return 0
  const { item, reminders } = input
  if (item._tag === "Reminder") return reminders[item.name]!.failures ?? 0
  return item._tag === "Send" && item.hasFailed === true ? 1 : 0
}

export interface JobInput {
  readonly _tag: "Job"
  readonly actor: Address
  readonly job: Packed
  /** With a cause, the task only runs `onGiveUp`. */
  readonly givenUp?: string | undefined
  /** The attempt then fails without running. */
  readonly isTimedOut?: boolean | undefined
}

export type Input = StepInput | JobInput | { readonly _tag: "Client"; readonly name: string }

/** What a task must know to go on at once. */
export type Question =
  | { readonly _tag: "Choice"; readonly texts: ReadonlyArray<string> }
  | { readonly _tag: "Time" }
  /** A name that no run has used. */
  | { readonly _tag: "Id" }
  | { readonly _tag: "JobKey" }
  /** The number of the attempt of a job. */
  | { readonly _tag: "Attempt" }

/** A read of the store by a query: the sort keys in an `index`, the states with these `ids`, or else which actors exist. */
export interface Read {
  readonly _tag: "Read"
  readonly type: string
  readonly index?: string
  readonly ids?: Readonly<Record<string, true>>
}

/** What a read has found, by the ids of the actors. */
export type Readings = Readonly<Record<string, string>>

/** The wait of an `async` function is detached: nothing can interrupt it. */
export interface Detachable {
  readonly isDetached?: true
}

export const isDetached = (wait: Wait): boolean => "isDetached" in wait

/** What a task waits for, while others move. */
export type Wait =
  | Read
  /** It ends with an encoded outcome, or with none if that is unknown. */
  | { readonly _tag: "Call"; readonly call: Call }
  | { readonly _tag: "Poll"; readonly to: Address; readonly after: number | undefined }
  | { readonly _tag: "Table"; readonly table: string; readonly key: string } & Detachable
  /** The way back from a table or to a commit, on which a timeout can end the wait. */
  | { readonly _tag: "Return" } & Detachable
  /** A stub without a table takes time too, so a timeout or another fiber can be faster. */
  | { readonly _tag: "Delay" } & Detachable
  | { readonly _tag: "Timer"; readonly millis: number }

/** The answer to a question, or the end of the wait with this number. A read gets the JSON of `found`. */
export type Entry = number | string | {
  readonly wait: number
  readonly value?: string | undefined
  readonly found?: Readings
}

export type Output =
  | { readonly _tag: "Write"; readonly table: string; readonly key: string; readonly json: string | undefined }
  | { readonly _tag: "Notice"; readonly call: Call }
  | { readonly _tag: "Slept"; readonly millis: number }

export interface StepEnd {
  readonly _tag: "Step"
  readonly stored: Stored
  /** The names of the reminders that stay as they were, and those that the step has set. */
  readonly keptReminders: ReadonlyArray<string>
  readonly reminders: Readonly<Record<string, NewReminder>>
  /** The names that it has cancelled or replaced, whether or not they had a reminder. */
  readonly withdrawnReminders: ReadonlyArray<string>
  readonly sends: ReadonlyArray<{ readonly to: Address; readonly message: Packed }>
  readonly events: ReadonlyArray<string>
  readonly jobs: ReadonlyArray<{ readonly name: string | undefined; readonly job: Packed }>
  readonly cancelledJobs: ReadonlyArray<string>
  /** Those among them that `onWake` only starts again. Each stays if it is equal to its successor, or its result waits. */
  readonly renewedJobs: ReadonlyArray<string>
  readonly transactions: ReadonlyArray<{ readonly call: Call; readonly outcomes: Outcomes }>
  /** Set if the step is a part of a transaction. */
  readonly vote: Vote | undefined
  readonly outcome: string | undefined
  /** What the key of the call keeps, if it is used up. */
  readonly key: "outcome" | "dead letter" | undefined
  readonly isDeadLetter: boolean
  /** Why a call of its handler was refused. */
  readonly misuse?: string | undefined
  /** True if a strict send has failed. It has then taken no step, and stays the first of its queue. */
  readonly isPostponed: boolean
  readonly isDeleted: boolean
  /** The last attempt, unless it has succeeded or has answered with its declared failure. */
  readonly crash: string | undefined
  /** Whether it has crashed only because something else has failed. */
  readonly isPassedOn: boolean
  /** The time that it has read last. */
  readonly time: number | undefined
}

export type End =
  | StepEnd
  | { readonly _tag: "Succeeded"; readonly result: Packed | undefined }
  /** `maxAttempts` is what the Schedule of a job allows for this error. */
  | {
    readonly _tag: "Failed"
    readonly detail: string
    readonly maxAttempts: number
    readonly isCrash?: boolean
    readonly misuse?: string | undefined
  }

/** What a task does after the last entry of its tape. */
export interface Run {
  readonly outputs: ReadonlyArray<Output>
  readonly records: ReadonlyArray<JournalRecord>
  readonly question: Question | undefined
  /** By their numbers. Timers that cannot be the next are left out. */
  readonly waits: ReadonlyArray<readonly [number, Wait]>
  /** The number of its next wait. */
  readonly serial: number
  readonly end: End | undefined
  /** Whether it has done something that the check cannot follow. */
  readonly isUnexplored: boolean
  /** Whether it would still do something if it were interrupted here. */
  readonly hasCleanup?: boolean
}
