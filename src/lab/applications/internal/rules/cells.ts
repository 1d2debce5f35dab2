/** A state of an application is a set of cells. Each has a kind, a name and a JSON value. */
import type { Address, Call, Entry, Input, Outcomes, Packed, Read, Reminder, StepInput, Stored } from "../tasks/Task.js"

/** A message that may run more than once gets an `identity` when its handler first calls. Derived keys begin with it. */
interface Identified {
  readonly identity?: string | undefined
}

/** A dead letter. At most one of `sender`, `reminder` and `jobMark` says which steps pass it. */
export interface Letter extends Identified {
  readonly message: Packed
  readonly sender?: Address | undefined
  /** True while the retry of one with a sender is under way. It keeps its place, because it may die again. */
  readonly isResent?: boolean | undefined
  readonly reminder?: string
  readonly isResult?: boolean
  readonly jobMark?: string | undefined
  /** True for a job itself. A step that uses its escaped name deletes the dead letter. */
  readonly isJob?: boolean
  readonly jobName?: string | undefined
}

export interface Send extends Identified {
  readonly message: Packed
  /** True for the result of a job. */
  readonly isResult?: boolean | undefined
  /** The escaped name of that job. */
  readonly jobName?: string | undefined
  /** True for a strict send that has used up its supervision. Each further attempt is a task of its own. */
  readonly hasFailed?: boolean | undefined
  /** Set if an operator has retried it. */
  readonly letter?: Letter | undefined
  /** The calls of the sender that must not overtake it. */
  readonly blocks?: ReadonlyArray<string> | undefined
}

/** A call that has not been handled. */
export interface Pending extends Identified {
  readonly call: Call
  readonly from: Address | string
  /** The task and the number of its wait. Without one, the call of a notice must arrive, and any other may be lost. */
  readonly asker?: readonly [task: string, wait: number] | undefined
  readonly isNotice?: boolean | undefined
  /** Set for a transaction that a step has started. It must arrive too. */
  readonly outcomes?: Outcomes | undefined
  /** Set once the call has arrived at the record of this transaction, and only waits for its result. */
  readonly transaction?: string | undefined
}

/** A transaction that has begun. One with a key has the name of that key. */
export interface Transaction extends Pick<Pending, "call" | "from" | "outcomes"> {
  /** The names of the calls that wait for it. */
  readonly callers: Readonly<Record<string, true>>
  /** The answers of the parts that are prepared, in the order in which they have run. */
  readonly answers: ReadonlyArray<string>
  readonly hasWrites: boolean
  /** The encoded outcome for its callers, from the decision on. */
  readonly outcome?: string | undefined
}

export interface Scheduled extends Reminder, Identified {
  /** The most by which each other reminder of the actor is later than this one, where that is known. */
  readonly gaps: Readonly<Record<string, number>>
  /** The most time that is left until it is due. */
  readonly within?: number | undefined
  /** Whether `due` is its real time, and not only the earliest. */
  readonly isExact?: boolean | undefined
}

/** Where the message of a step returns after a failover. */
export type Source =
  | { readonly _tag: "Call"; readonly name: string; readonly pending: Pending }
  | { readonly _tag: "Send"; readonly from: Address; readonly send: Send }
  | {
    readonly _tag: "Part"
    readonly transaction: string
    readonly from: Address | string
    readonly call: Call
    readonly isLast: boolean
  }
  | { readonly _tag: "Reminder"; readonly name: string }
  | { readonly _tag: "Wake"; readonly hasFailed?: boolean }

export interface Task extends Identified {
  readonly input: Input
  /** Undefined for a job between its attempts. */
  readonly tape?: ReadonlyArray<Entry> | undefined
  readonly source?: Source | undefined
  /** The failed attempts of a job. */
  readonly failures?: number | undefined
  /** Whether the present attempt of a job, or the retry of a reminder, has changed anything. */
  readonly hasEffect?: boolean | undefined
  /** Whether the present attempt of a job has read its number, so that the next one may do something else. */
  readonly readsAttempt?: boolean | undefined
  /**
   * An attempt whose result no longer counts. One at a former owner may continue to its end. Of one that was interrupted,
   * only the request under way may still arrive. That also holds for the copy of a task that has abandoned its `request`.
   */
  readonly stray?: "former owner" | "interrupted" | "abandoned" | undefined
  readonly request?: number | undefined
  /** The keys of the application that this work has introduced. Their answers last for as long as it can run again. */
  readonly ownKeys?: Readonly<Record<string, true>> | undefined
  /** The time before the last jump of the clock in a step. */
  readonly beforeJump?: number | undefined
}

export type Step = Task & { readonly input: StepInput; readonly source: Source }

export interface Cells {
  actor: { readonly actor: Address; readonly stored: Stored }
  events: ReadonlyArray<string>
  table: { readonly table: string; readonly key: string; readonly json: string }
  reminders: { readonly actor: Address; readonly all: Readonly<Record<string, Scheduled>> }
  /** Only an actor with `onWake` has one, and none while it sleeps. */
  wake: Identified & { readonly actor: Address; readonly status: "due" | "failed" | "awake" }
  /** A send stays in its queue until its step commits. */
  sends: { readonly from: Address; readonly to: Address; readonly queue: ReadonlyArray<Send> }
  call: Pending
  transaction: Transaction
  /** An actor whose step is prepared. It takes no message until the verdict. */
  lock: { readonly transaction: string; readonly step: Step }
  /** What a locked actor will store, because its transaction has committed. Claims see it already. */
  decided: { readonly actor: Address; readonly stored: Stored; readonly events: ReadonlyArray<string> }
  /** The task of a step has the name of its actor, which takes no other message meanwhile. */
  task: Task
  /** The jobs of an actor whose attempts wait, by the names of their tasks. They share its host. */
  attempts: Readonly<Record<string, true>>
  /**
   * An actor whose commits no longer reach the store. It goes on with this state until its failover. `handled` has the key or the
   * name of each call that it has handled since, the queue of each send, each transaction, and each job that it has cancelled.
   */
  stalled: {
    readonly actor: Address
    readonly stored: Stored
    readonly reminders: Readonly<Record<string, Scheduled>>
    readonly handled: ReadonlyArray<string>
  }
  /** The outcome is undefined for a dead letter. */
  key: {
    readonly message: Packed
    readonly parts?: Call["parts"]
    readonly outcome: string | undefined
    readonly isExpired?: true
  }
  /** The oldest is the first. */
  letters: { readonly actor: Address; readonly all: ReadonlyArray<Letter> }
  /** The actors of a queried type that have taken a step. */
  ids: Readonly<Record<string, true>>
  /** The reads of a type that are under way, each with what it could have seen of the actors that have changed since. */
  reads: Readonly<
    Record<string, { readonly read: Read; readonly earlier: Readonly<Record<string, ReadonlyArray<string | null>>> }>
  >
  /** The times that the application has kept, and from which a boundary may still follow. */
  stamps: ReadonlyArray<number>
  count: number
  /** The name is that of a claim of each check. */
  problem: string
}

export type Kind = keyof Cells

/** The kind and the name of a cell. */
export type Slot = `${Kind} ${string}`

export const kindOf = (slot: Slot): Kind => slot.slice(0, slot.indexOf(" ")) as Kind // see `Slot`

/** Returns the task that a cell is. A strict send that has failed counts as one between its attempts, as a job does. */
export const taskIn = ({ kind, value }: { readonly kind: Kind; readonly value: unknown }): Task | undefined => {
  if (kind !== "sends") return kind === "task" ? value as Task : undefined // it has that kind
  const { queue: [first], to: actor } = value as Cells["sends"] // it has that kind
  if (first?.hasFailed !== true) return undefined
  const item = { _tag: "Send", message: first.message } as const
  return { input: { _tag: "Step", actor, item, stored: {}, reminders: {}, now: 0 } }
}

export const keyOf = ({ id, type }: Address): string => `${type} ${JSON.stringify(id)}`

export const laneOf = (from: Address, to: Address): string => `${keyOf(from)} ${keyOf(to)}`

export const rowOf = (table: string, key: string): string => JSON.stringify([table, key])

/** Equal values have equal texts. */
export const canonical = (value: unknown): string =>
  JSON.stringify(
    value,
    (_, part: unknown) =>
      typeof part !== "object" || part === null || Array.isArray(part)
        ? part
        : Object.fromEntries(Object.entries(part).sort(([a], [b]) => a < b ? -1 : 1))
  )
