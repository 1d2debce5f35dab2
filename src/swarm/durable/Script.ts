/**
 * What the well-behaved actors do. A message carries only the number of an operation. The operation says what its
 * handler does, and names the operations of the messages that follow from it.
 */
import type { Draws } from "../Draws.js"
import { hour, type Stage } from "./Setting.js"

/** A well-behaved actor. A sentinel has `onWake`, which sets a repeated reminder. */
export interface Cell {
  readonly type: "Cell" | "Sentinel"
  readonly id: string
  /** An actor asks only those of a higher rank, so that no two wait for each other. */
  readonly rank: number
}

export type Timing =
  | { readonly kind: "after" | "at" | "every"; readonly millis: number }
  /** It matches each multiple of `millis`, but the daily one matches 02:30 in Berlin. */
  | { readonly kind: "cron"; readonly millis: number }

export type Action =
  | { readonly _tag: "Send" | "Ask"; readonly next: Operation }
  | { readonly _tag: "Remind"; readonly name: string; readonly timing: Timing; readonly next: Operation }
  | { readonly _tag: "Cancel" | "CancelJob"; readonly name: string }
  | { readonly _tag: "Job"; readonly name: string | undefined; readonly next: Operation }
  | { readonly _tag: "Read"; readonly cell: Cell }
  /** It forks a fiber that uses `self` after this time. That must fail if the step has ended. */
  | { readonly _tag: "Stray"; readonly millis: number }
  | { readonly _tag: "Publish" }
  /** It sends `next` to the archive, because the state that would show this step is gone. */
  | { readonly _tag: "Delete"; readonly next: Operation }

const mishaps = ["throw", "die", "failure", "oversize", "hang"] as const

export type Mishap = (typeof mishaps)[number]

/** The job that returns the message of an operation. */
export interface Work {
  /** Whether its class has a timeout, a concurrency and a Schedule. */
  readonly isGuarded: boolean
  readonly millis: number
  /** The number of its attempts that fail. */
  readonly failures: number
  readonly ask: Operation | undefined
}

export interface Operation {
  readonly id: number
  readonly cell: Cell
  readonly way: "call" | "send" | "ask" | "reminder" | "repetition" | "job" | "tombstone" | "pulse"
  readonly parent: Operation | undefined
  actions: ReadonlyArray<Action>
  work?: Work
  /** The processor time of its handler, and the time for which it then waits. */
  costMillis: number
  waitMillis: number
  /** Whether its handler ignores an interruption. */
  isStubborn?: boolean
  /** Its first runs end in this way, after all of their actions. */
  mishap?: { readonly kind: Mishap; readonly runs: number }
}

export const reminderNames = ["first", "second", "third"]

/** The keys of their rows begin alike, or need escapes, or end with a digest. */
const ids = ["p", "p0", "", "p/q", "\u00e4 %", "l".repeat(260), "l".repeat(261)]

const kinds = ["sends", "sends", "asks", "reminders", "reminders", "jobs", "events", "events", "deletions"] as const

export class Script {
  readonly operations: Array<Operation> = []
  readonly cells: ReadonlyArray<Cell>
  /** It gets a message from each step that deletes an actor. */
  readonly archive: Cell = { type: "Cell", id: "archive", rank: -1 }
  /** No other operation disturbs the probes of an abuse. */
  readonly bystanders: ReadonlyArray<Cell> = ["u", "v", "w"].map((id) => ({ type: "Cell", id, rank: -1 }))
  private readonly kinds: ReadonlyArray<(typeof kinds)[number]>
  private readonly draws: Draws

  constructor(private readonly stage: Stage) {
    const { allows, draws } = stage
    const plain = draws.shuffled(ids).slice(0, draws.between(2, 6)).map((id) => ["Cell", id] as const)
    const sentinels = allows("onWake") ? ["singleton", "p"].map((id) => ["Sentinel", id] as const) : []
    this.draws = draws
    this.cells = [...plain, ...sentinels].map(([type, id], rank) => ({ type, id, rank }))
    this.kinds = kinds.filter((kind) => allows(kind) || draws.fork(kind).chance(0.5))
  }

  get everyCell(): ReadonlyArray<Cell> {
    return [...this.cells, ...this.bystanders, this.archive]
  }

  /** Adds an operation that only changes the state. */
  plain(cell: Cell, way: Operation["way"], parent?: Operation): Operation {
    const operation = { id: this.operations.length, cell, way, parent, actions: [], costMillis: 0, waitMillis: 0 }
    this.operations.push(operation)
    return operation
  }

  /** Adds an operation with drawn actions, to this depth. */
  draw(cell: Cell, way: Operation["way"], depth: number, parent?: Operation): Operation {
    const { draws, stage: { allows, setting: { options, tempo } } } = this
    const operation = this.plain(cell, way, parent)
    const count = depth === 0 || this.kinds.length === 0 ? 0 : draws.pick([0, 1, 1, 2, 3])
    const actions = Array.from({ length: count }).flatMap(() => this.action(operation, depth - 1) ?? [])
    operation.actions = actions.filter(({ _tag }, i) => _tag !== "Delete" || actions.findIndex(isDeletion) === i)
    if (allows("processor time") && draws.chance(0.2)) operation.costMillis = draws.size(1, 10)
    if (allows("slow handlers") && draws.chance(0.1)) operation.waitMillis = draws.size(1, tempo)
    if (allows("crashes") && draws.chance(0.06)) {
      const kind = draws.pick(mishaps.filter((one) => one !== "hang" || options.stepTimeout !== undefined))
      // the state of a deletion is never too large
      operation.mishap = { kind: actions.some(isDeletion) ? "throw" : kind, runs: draws.pick([1, 1, 2, 5]) }
    }
    return operation
  }

  private action(parent: Operation, depth: number): Action | undefined {
    const { cells, draws, stage: { setting: { tempo }, used } } = this
    const { cell } = parent
    const kind = draws.pick(this.kinds)
    used(kind)
    switch (kind) {
      case "sends":
        return {
          _tag: "Send",
          next: this.draw(draws.chance(0.4) ? cells[0]! : draws.pick(cells), "send", depth, parent)
        }
      case "asks": {
        const higher = cells.at(-1)!
        if (higher !== cell && draws.chance(0.25)) return { _tag: "Read", cell: higher }
        const next = this.askOf(parent, depth)
        return next && { _tag: "Ask", next }
      }
      case "reminders":
        return this.reminder(parent, depth)
      case "jobs": {
        const name = this.stage.allows("named jobs") && draws.chance(0.5) ? draws.pick(["one", "two"]) : undefined
        if (name !== undefined && draws.chance(0.3)) return { _tag: "CancelJob", name }
        const isGuarded = this.stage.allows("guarded jobs") && draws.chance(0.3)
        const next = this.draw(cell, "job", depth, parent)
        const ask = this.kinds.includes("asks") && draws.chance(0.4) ? this.askOf(parent, 0) : undefined
        next.work = {
          isGuarded,
          millis: draws.size(1, (isGuarded ? 1 : 3) * tempo) - 1,
          failures: draws.pick([0, 0, 0, 1, 3]),
          ask
        }
        return { _tag: "Job", name, next }
      }
      case "events":
        return draws.chance(0.1) ? { _tag: "Stray", millis: draws.size(1, tempo) } : { _tag: "Publish" }
      case "deletions":
        return cell.type === "Cell" && cell.rank % 2 === 1 && draws.chance(0.5)
          ? { _tag: "Delete", next: this.plain(this.archive, "tombstone", parent) }
          : undefined
    }
  }

  private askOf(parent: Operation, depth: number): Operation | undefined {
    const higher = this.cells.slice(parent.cell.rank + 1)
    return higher.length === 0 ? undefined : this.draw(this.draws.pick(higher), "ask", depth, parent)
  }

  private reminder(parent: Operation, depth: number): Action {
    const { draws, stage: { setting: { isLong, tempo } } } = this
    const name = draws.pick(reminderNames)
    const kind = draws.pick(["cancel", "after", "after", "after", "at", "every", "cron"])
    if (kind === "cancel") return { _tag: "Cancel", name }
    if (kind === "after" || kind === "at") {
      const timing = { kind, millis: draws.size(1, 6 * tempo) }
      return { _tag: "Remind", name, timing, next: this.draw(parent.cell, "reminder", depth, parent) }
    }
    const period = isLong ? hour : tempo < 500 ? 1_000 : 5_000
    const timing = { kind, millis: kind === "cron" ? period : draws.size(tempo, 6 * tempo) }
    return { _tag: "Remind", name, timing, next: this.draw(parent.cell, "repetition", 0, parent) }
  }
}

export const isDeletion = ({ _tag }: Action): boolean => _tag === "Delete"

/** Whether a job makes the call of this operation. Its automatic key then lasts for at least a day. */
export const isAskOfJob = (operation: Operation): boolean =>
  operation.parent?.actions.some((action) => action._tag === "Job" && action.next.work?.ask === operation) === true

export const nameOf = ({ id, type }: Cell): string =>
  `${type} ${JSON.stringify(id.length > 20 ? `${id.length} letters` : id)}`

export const describe = ({ cell, id, way }: Operation): string => `operation ${id} (${way} to ${nameOf(cell)})`
