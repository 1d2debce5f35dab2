/**
 * What the handlers, the callers and the subscribers of a run have seen.
 *
 * Each execution of a handler gets a number, which becomes the state of its actor, and remembers the state that it
 * found. So the last state of an actor names the whole chain of its committed executions, while the state stays small.
 */
import type { Cell, Operation } from "./Script.js"

export interface Execution {
  /** From 1. Numbers grow along each chain. */
  readonly id: number
  readonly operation: Operation
  /** The state that it found. The initial state is 0. */
  readonly previous: number
  /** The execution that has sent its message. It is 0 for a call. */
  readonly cause: number
  readonly startedAt: number
  /** When it called `self`. */
  actedAt: number
  /** The numbers of its events. */
  readonly events: Array<number>
  /** Whether its handler has returned, and whether that was a failure. */
  hasEnded: boolean
  hasFailed: boolean
}

export interface Call {
  readonly operation: Operation
  readonly key: string | undefined
  readonly startedAt: number
  readonly isAfterFaults: boolean
  readonly timeout: number
  /** `taken` is an answer, or the end of a `tell`. `declined` is a refusal or a crash. */
  outcome: "unknown" | "taken" | "failure" | "declined"
  /** The execution that has given the answer or the failure. */
  answer?: Execution | undefined
}

export interface Reading {
  readonly cell: Cell
  /** The latest execution that was known to be committed when the call began. */
  readonly floor: number
  readonly state: number
}

export interface Subscriber {
  readonly cell: Cell
  last: number
  readonly events: Array<readonly [number: number, execution: number]>
}

export class History {
  readonly executions: Array<Execution> = []
  readonly calls: Array<Call> = []
  readonly readings: Array<Reading> = []
  readonly subscribers: Array<Subscriber> = []
  /** The executions that something outside of their actor has seen, and what that was. */
  readonly exposed = new Map<number, string>()
  /** The operations whose messages were dead letters, and those whose messages may have been discarded. */
  readonly dead = new Set<Operation>()
  readonly discarded = new Set<Operation>()
  /** The actors of which the operator may have interrupted a step. */
  readonly interrupted = new Set<Cell>()
  /** The number of attempts of the job that returns each operation. */
  readonly attempts = new Map<Operation, number>()
  /** When the job that returns each operation has first succeeded. */
  readonly successes = new Map<Operation, number>()
  /** The keys of the dead letters that a call has removed. */
  readonly removed = new Set<string>()
  /** The messages that the operator has certainly discarded. */
  readonly dropped: Array<readonly [Operation, cause: number]> = []
  /** The last execution before a restore. */
  restoredAfter = Infinity
  private readonly byOperation = new Map<Operation, Array<Execution>>()
  private readonly floors = new Map<Cell, number>()

  begin(operation: Operation, previous: number, cause: number, startedAt: number): Execution {
    const id = this.executions.length + 1
    const execution = {
      id,
      operation,
      previous,
      cause,
      startedAt,
      actedAt: startedAt,
      events: [],
      hasEnded: false,
      hasFailed: false
    }
    this.executions.push(execution)
    append(this.byOperation, operation, execution)
    return execution
  }

  execution(id: number): Execution | undefined {
    return this.executions[id - 1]
  }

  executionsOf(operation: Operation): ReadonlyArray<Execution> {
    return this.byOperation.get(operation) ?? []
  }

  /** Notes that an execution must be committed. */
  expose(id: number, witness: string): void {
    const cell = this.execution(id)?.operation.cell
    if (cell === undefined || this.exposed.has(id)) return
    this.exposed.set(id, witness)
    this.floors.set(cell, Math.max(id, this.floorOf(cell)))
  }

  /** Returns a function that forgets what is seen from now on. The executions stay, and the chains branch off them. */
  mark(): () => void {
    const [exposed, dropped] = [[...this.exposed], this.dropped.length]
    const ended = new Set(this.calls.filter(({ outcome }) => outcome !== "unknown"))
    return () => {
      for (const all of [this.exposed, this.floors, this.removed]) all.clear()
      for (const [id, witness] of exposed) this.expose(id, `before the backup, ${witness}`)
      for (const call of this.calls) if (!ended.has(call)) call.outcome = "unknown"
      this.readings.length = this.subscribers.length = 0
      this.dropped.length = dropped
      this.restoredAfter = this.executions.length
    }
  }

  floorOf(cell: Cell): number {
    return this.floors.get(cell) ?? 0
  }
}

export const append = <K, V>(groups: Map<K, Array<V>>, key: K, value: V): void => {
  const group = groups.get(key)
  if (group === undefined) groups.set(key, [value])
  else group.push(value)
}
