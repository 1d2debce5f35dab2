/**
 * One way in which a state can change. A rule is plain code that reads and writes cells and makes choices. It runs once for
 * each combination of its choices.
 */
import type { JournalRecord, NoteRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import type { Application } from "../Application.js"
import type { Runner } from "../tasks/Runner.js"
import type { Address, Entry, Input, JobInput, Output, Question, Run, Wait } from "../tasks/Task.js"
import type { Problem } from "../types.js"
import {
  canonical,
  type Cells,
  type Kind,
  type Letter,
  type Pending,
  type Slot,
  type Source,
  type Task
} from "./cells.js"

/** What the real runtime must do to repeat a move. Tasks and calls have the names of their cells. */
export type Event =
  | { readonly _tag: "Begin"; readonly task: string; readonly input: Input; readonly source?: Source | undefined }
  | { readonly _tag: "Answer"; readonly task: string; readonly question: Question; readonly answer: Entry }
  | { readonly _tag: "Resume"; readonly task: string; readonly wait: Wait; readonly entry: Extract<Entry, object> }
  /** After `Begin` or `Resume`, a task has run as far as it can. */
  | { readonly _tag: "Pause"; readonly task: string; readonly waits: Run["waits"] }
  /** A step has stored a job. */
  | { readonly _tag: "Store"; readonly task: string; readonly input: JobInput }
  /** A call is answered from its key, or closes a cycle. */
  | { readonly _tag: "Decline"; readonly call: string; readonly pending: Pending; readonly isCycle: boolean }
  /** The caller no longer waits. Its call continues as `late`, unless it is lost. */
  | { readonly _tag: "Detach"; readonly call: string; readonly late: string | undefined }
  /** An actor loses its host. The call that it was handling continues as `call`. */
  | { readonly _tag: "Failover"; readonly actor: Address; readonly call: string | undefined }
  /** An attempt ends without a commit. It may continue as `stray`. */
  | { readonly _tag: "Lose"; readonly task: string; readonly stray: string | undefined }
  /** One attempt, which was lost, fails by its timeout. */
  | { readonly _tag: "TimeOut"; readonly task: string }
  /** A step ends, but neither its commit nor a later one reaches the store. Its call continues as `call`. */
  | { readonly _tag: "Stall"; readonly actor: Address; readonly call: string | undefined }
  /** An outside system does a request for which nobody waits any more. */
  | { readonly _tag: "Arrive"; readonly outputs: ReadonlyArray<Output> }
  /** The result of a task takes effect. */
  | { readonly _tag: "End"; readonly task: string }
  /** All further attempts of a job fail, as the last one did or by their timeout. */
  | { readonly _tag: "GiveUp"; readonly task: string; readonly isTimedOut: boolean }
  /** An operator retries a dead letter. That of a job becomes `task`. */
  | { readonly _tag: "Resend"; readonly actor: Address; readonly letter: Letter; readonly task?: string }
  | { readonly _tag: "Sleep"; readonly actor: Address }
  | TransactionEvent

export type TransactionEvent =
  & { readonly transaction: string }
  & (
    /** A call arrives at the record of its transaction, which begins if it `isNew`. */
    | { readonly _tag: "Transact"; readonly call: string; readonly pending: Pending; readonly isNew: boolean }
    /** The next part has not begun in time. */
    | { readonly _tag: "Expire"; readonly detail: string }
    /** A locked actor learns the verdict. */
    | { readonly _tag: "Settle"; readonly actor: Address }
    /** The record learns it. If the transaction `isGivenUp`, all further attempts fail as this one did. */
    | { readonly _tag: "Finish"; readonly isGivenUp: boolean }
  )

/** What a task does before its end. Without a text, a step begins. */
export interface Deed {
  readonly _tag: "Deed"
  readonly name: string
  readonly task: Task
  readonly text: string | undefined
}

/** Ends a rule. */
const stop = { reason: "the move has ended" }

export class Move {
  readonly writes = new Map<Slot, unknown>()
  readonly records: Array<JournalRecord | Deed> = []
  readonly events: Array<Event> = []
  /** A move that stays possible is made at some time. Moves with equal labels count as one for that. */
  label = ""
  /** No run has to contain it. */
  isOptional = false
  /** The reminder that it fires. The delay of a cron is only a mean. */
  fired: { readonly firing: string; readonly delay: number; readonly isCron: boolean } | undefined = undefined
  /** The reminders that it replaces or cancels: the slot and the label of their firing, and their delay. */
  readonly postponed: Array<readonly [firing: string, delay: number, isCancelled: boolean]> = []
  /** Whether one of those could have fired instead. */
  overtakes = false
  /** The jobs that it replaces or cancels: the slot of their moves, and their place. */
  readonly interrupted: Array<readonly [firing: string, place: string, isCancelled: boolean]> = []
  /** `cut` is a move that production can make, and that the check does not follow. */
  status: "made" | "impossible" | "cut" = "made"
  readonly application: Application
  private readonly counts: Array<number> = []

  constructor(
    readonly runner: Runner,
    private readonly read: (slot: Slot) => unknown,
    private readonly choices: Array<number>
  ) {
    this.application = runner.application
  }

  /** Returns the moves of a rule. */
  static all(runner: Runner, read: (slot: Slot) => unknown, rule: (move: Move) => void): ReadonlyArray<Move> {
    const moves: Array<Move> = []
    for (const choices: Array<number> = [];;) {
      const move = new Move(runner, read, choices)
      try {
        rule(move)
        // the search skips a move that changes nothing, but a run can repeat this one in place of the reminder
        if (move.overtakes && [...move.writes].every(([slot, value]) => canonical(value) === canonical(read(slot)))) {
          move.set("count", "odd round", move.get("count", "odd round") === undefined ? 1 : undefined)
        }
      } catch (thrown) {
        if (thrown !== stop) throw thrown
      }
      if (move.status !== "impossible") moves.push(move)
      if (moves.length > maxMoves) {
        runner.findings.unexplored.add(`one step has more than ${maxMoves} outcomes. Let it make fewer choices`)
        move.status = "cut"
        return moves
      }
      choices.length = 1 + choices.findLastIndex((choice, i) => choice + 1 < move.counts[i]!)
      if (choices.length === 0) return moves
      choices[choices.length - 1]!++
    }
  }

  get<K extends Kind>(kind: K, name: string): Cells[K] | undefined {
    const slot: Slot = `${kind} ${name}`
    return (this.writes.has(slot) ? this.writes.get(slot) : this.read(slot)) as Cells[K] | undefined // `set` wrote it
  }

  set<K extends Kind>(kind: K, name: string, value: Cells[K] | undefined): void {
    this.read(`${kind} ${name}`)
    this.writes.set(`${kind} ${name}`, value)
  }

  /** Adds a cell under a free name that begins with this one, and returns that. */
  add<K extends Kind>(kind: K, name: string, value: Cells[K]): string {
    if (this.get(kind, name) !== undefined) return this.add(kind, `${name}'`, value)
    this.set(kind, name, value)
    return name
  }

  choose<const A>(options: ReadonlyArray<A>): A {
    if (options.length === 0) return this.end("impossible")
    return options[this.choices[this.counts.push(options.length) - 1] ??= 0]!
  }

  end(status: Move["status"]): never {
    this.status = status
    throw stop
  }

  /** Adds one to a counter, and returns its new value. */
  count(name: string): number {
    const count = (this.get("count", name) ?? 0) + 1
    this.set("count", name, count)
    return count
  }

  /** Makes this move one of those that a run has only a few of. */
  spend(budget: "faults" | "jumps" | "resends"): void {
    const left = this.get("count", budget)
    if (left === undefined) return this.end("impossible")
    this.set("count", budget, left > 1 ? left - 1 : undefined)
    this.isOptional = true
  }

  /** Returns one of these faults, or undefined in the move that has none. */
  fault<const A>(faults: ReadonlyArray<A>): A | undefined {
    const fault = this.get("count", "faults") === undefined ? undefined : this.choose([undefined, ...faults])
    if (fault !== undefined) this.spend("faults")
    return fault
  }

  /** The earliest time that it can be. It stands still unless a decision depends on it. */
  get now(): number {
    return this.application.start + (this.isTimed ? this.get("count", "time") ?? 0 : 0)
  }

  get isTimed(): boolean {
    return typeof this.application.clock === "object"
  }

  reach(time: number): void {
    if (this.isTimed && time > this.now) this.set("count", "time", time - this.application.start)
  }

  note(kind: NoteRecord["kind"], who: NoteRecord["who"], text: string): void {
    this.records.push({ _tag: "Note", time: this.now, kind, who, text })
  }

  deed(name: string, text?: string): void {
    this.records.push({ _tag: "Deed", name, task: this.get("task", name)!, text })
  }

  /** Makes the next state violate a claim of each check, unless the user allows that. */
  report(problem: Problem | "failed clients" | "refused calls", text: string): void {
    if (!this.application.allow.some((one) => one === problem)) this.set("problem", problem, text)
  }
}

const maxMoves = 1_000
