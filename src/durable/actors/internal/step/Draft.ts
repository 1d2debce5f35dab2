/**
 * A step that has not been submitted yet. It collects rows, sends and parts, and none of them has an effect until
 * `commit.ts` submits the draft. So to undo a step, it is enough to drop its draft.
 */
import type * as Effect from "effect/Effect"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { ForeignWrites } from "../../../../protocols/durable-actors/Rows.js"
import { invariant } from "../errors.js"
import type { Row, Send } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import type { Intents, PreparedStep } from "../rows/transactions.js"
import { Footprint } from "./Footprint.js"
import type { Input } from "./Input.js"
import type { Origin } from "./Origin.js"
import type { Charge } from "./Outbox.js"
import type { Recording } from "./Recording.js"
import type { Refused } from "./Result.js"
import { type Change, type State, unchanged } from "./State.js"
import type { Subject } from "./Subject.js"
import type { ViewWaits } from "./ViewWaits.js"

/** The share of one feature in one step. Each method belongs to a stage of the commit, and they are called in this order. */
export interface StepPart {
  /** Returns what must be read before `write`, if anything. It is asked again after each read, and may throw. */
  load?(): Effect.Effect<void> | undefined
  /** Returns the deletions that `write` will add. A full store counts what they free only if they are named here. */
  removals?(): ReadonlyArray<Row>
  /** Adds rows to the draft, and changes nothing else. If it throws or refuses, the step is dropped. `outcome` is its answer. */
  write?(outcome: Uint8Array): Refused | undefined | void
  /** All parts have written, and the row of the actor has its next state. Adds what stands for that row if it need not be stored. */
  finish?(): void
  /** Adds rows that need not be a part of this step, as far as `room` bytes allow. The rest must wait, or precede it. */
  fill?(room: number): void
  /** The step has been submitted. Updates the memory of the node, so that the next step sees this one. It cannot fail. */
  apply?(): void
  /** The step is durable. Only now may its effects leave the node. It is not called if the epoch ends first. */
  committed?(): void

  /** Replaces `apply` and `committed` if the step is only prepared. Returns what `Feature.restore` cannot see in its rows. */
  intents?(): Partial<Intents>

  /** True if the handler has asked this feature for more than a read. A view must not. */
  readonly hasEffects?: boolean
  /** Returns true if the step cancels or replaces the reminder or the job whose name has this hash. */
  withdraws?(kind: string, mark: string): boolean
  /** True if the part writes rows that count as a part of the actor's state. */
  readonly writesState?: boolean
  /** The size of the rows that the part would store if the step stored the state. */
  readonly bytesWithState?: number
  /** True if the handler has waited so long for the store that a timeout is not its fault. */
  hasStalled?(): boolean
  /** The handler has ended with a declared failure, which gets a new draft. Adds to that one what must be stored all the same. */
  afterFailure?(answer: Draft): void
}

/**
 * Returns the rows and the sends that store a prepared step, which would make the store grow by `growth` bytes. `apply` is called
 * when they have been submitted, and `onDurable` when the store has them and the earlier steps of the actor.
 */
export type Deferral = (
  step: PreparedStep,
  growth: number
) => {
  readonly writes: ReadonlyArray<Row>
  readonly sends: ReadonlyArray<Send>
  readonly apply: () => void
  readonly onDurable?: () => void
} | Refused

/** An input, with its own share of the step that handles it. */
export interface Handled extends Input {
  /** Adds what the step does whatever the handler does, such as the removal of a reminder that fires. It may throw. */
  begin(draft: Draft, decoded?: Tagged): void
  /** Called when a step that has ended the input is durable. */
  committed?(outcome: Uint8Array): void
}

/** A feature that takes part in steps. */
export interface PartOwner<Part extends StepPart> {
  newPart(draft: Draft): Part
}

/** The stages of a step. A draft passes them in this order, and can be dropped in each but the last. */
const stages = { handle: 0, load: 1, write: 2, check: 3, apply: 4 } as const

export type Stage = keyof typeof stages

const none: ReadonlyArray<never> = []

export const rowIdOf = ({ key, table }: Row): string => `${table}/${key}`

export class Draft {
  stage: Stage = "handle"
  readonly rows: Array<Row> = []
  readonly sends: Array<Send> = []
  /** The row of the actor after this step. It gets its new state only at the end of the stage `write`. */
  row: records.ActorRow
  /** What becomes of the state, once the handler has ended. */
  change: Change = unchanged
  isDeleted = false
  /** True if a purge also removes the row that a deleted actor otherwise keeps. */
  isErased = false
  /** True if the step stores the numbers of the actor's events in place of its row. */
  dropsRow = false
  /** True if the step only turns its message into a dead letter. */
  isDeadLetter = false
  /** Only the step of a view whose handler returns an Effect has them. */
  waits: ViewWaits | undefined = undefined
  /** The context of the handler's calls. Only a handler that returns an Effect has one. */
  origin: Origin | undefined = undefined
  /** Stands for this step in promises and timers. */
  owner: object | undefined = undefined
  trace: records.Trace | undefined = undefined
  /** A part sets it in the stage `write`, so that the step is only prepared. See `prepared.ts`. */
  deferral: Deferral | undefined = undefined
  /** The other parts of a transaction that this step commits, and the most by which they make the store grow. */
  foreign:
    | { readonly parts: ReadonlyArray<ForeignWrites<Uint8Array>>; readonly bytes: number; readonly growth: number }
    | undefined = undefined
  /** True if its idempotency key answers each retry of its call. */
  needsNoReceipt = false
  /** Set if the node has a journal. */
  recording: Recording | undefined = undefined
  /** In a full store, the sizes of the stored rows that the step deletes, by `rowIdOf`. An absent row has 0. */
  storedBytes: Map<string, number> | undefined = undefined
  /** Each part has the position of its feature. A plain step has none, and allocates nothing for them. */
  private ownParts: Array<StepPart | undefined> | undefined = undefined
  private ownPreceding: Array<ReadonlyArray<Row>> | undefined = undefined
  private ownCharges: Array<Charge> | undefined = undefined
  private ownFootprint: Footprint | undefined = undefined
  private replacedBytes: Map<Row, number> | undefined = undefined

  constructor(
    readonly actor: Subject,
    readonly input: Input,
    /** The row and the state that the step has found. */
    readonly before: records.ActorRow,
    readonly state: Pick<State, "carried" | "own" | "value">,
    private readonly features: ReadonlyArray<{ onDelete?(draft: Draft): void }>
  ) {
    this.row = before
  }

  /** Moves on to a later stage. A draft never goes back, so it is submitted at most once. */
  enter(stage: Stage): void {
    invariant(stages[stage] > stages[this.stage], "a draft passes each stage once")
    this.stage = stage
  }

  private assertWritable(): void {
    invariant(stages[this.stage] <= stages.write, "a draft does not change after it has been checked")
  }

  get footprint(): Footprint {
    return this.ownFootprint ??= new Footprint(this)
  }

  /** The error with which a limit has stopped the handler, if one has. */
  get excess(): RangeError | undefined {
    return this.ownFootprint?.excess
  }

  /** Deletes the actor with this step, whatever its handler returns. */
  delete(): void {
    this.assertWritable()
    this.isDeleted = true
    for (const feature of this.features) feature.onDelete?.(this)
  }

  private positionOf(feature: object): number {
    return this.features.indexOf(feature)
  }

  /** Returns the part of a feature, and adds it at its first use. */
  part<Part extends StepPart>(owner: PartOwner<Part>): Part {
    const found = this.find(owner)
    if (found !== undefined) return found
    this.assertWritable()
    const position = this.positionOf(owner)
    invariant(position >= 0, "only a listed feature has parts")
    const part = owner.newPart(this)
    ;(this.ownParts ??= [])[position] = part
    return part
  }

  find<Part extends StepPart>(owner: PartOwner<Part>): Part | undefined {
    return this.ownParts?.[this.positionOf(owner)] as Part | undefined // `part` has put it there
  }

  /** The parts in the order of their features, with gaps. A loop over them also meets those that it adds further back. */
  get parts(): ReadonlyArray<StepPart | undefined> {
    return this.ownParts ?? none
  }

  /** True if the handler has used `self` for anything but reads. */
  get hasEffects(): boolean {
    return this.isDeleted || this.rows.length + this.sends.length > 0 || this.parts.some((part) => part?.hasEffects)
  }

  /** True if the answer tells the caller that its derived key is still unused. */
  isKeyUnused = false

  /** True if the step so far would write to the store. */
  get hasWrites(): boolean {
    return this.rows.length + this.sends.length > 0 || this.row !== this.before || this.change.stored !== undefined ||
      (this.isDeleted && this.before.state !== undefined)
  }

  get writesState(): boolean {
    return this.ownParts?.some((part) => part?.writesState) === true
  }

  get bytesWithState(): number {
    return this.parts.reduce((sum, part) => sum + (part?.bytesWithState ?? 0), 0)
  }

  /** Adds a write to `actors` whose stored row has a known size. A full store can then count what the write frees. */
  replace(key: string, value: Uint8Array | undefined, replacedBytes: number): Row {
    this.assertWritable()
    const row = { table: "actors", key, value } as const
    this.rows.push(row)
    ;(this.replacedBytes ??= new Map()).set(row, replacedBytes)
    return row
  }

  /** Returns the size of the stored row that a write replaces, if it is known. */
  bytesReplacedBy(row: Row): number | undefined {
    const { storedAs } = this.input
    return row.key === storedAs?.key
      ? storedAs.bytes
      : this.replacedBytes?.get(row) ?? this.storedBytes?.get(rowIdOf(row))
  }

  /**
   * Adds rows that may be too large for the step. They are submitted right before it, and only if it passes its checks. A
   * crash can leave them without the step, so they must be harmless on their own.
   */
  precede(rows: ReadonlyArray<Row>): void {
    this.assertWritable()
    ;(this.ownPreceding ??= []).push(rows)
  }

  get preceding(): ReadonlyArray<ReadonlyArray<Row>> {
    return this.ownPreceding ?? none
  }

  /** Asks for room in the outbox for something other than a send, such as a job. */
  charge(charge: Charge): void {
    this.assertWritable()
    ;(this.ownCharges ??= []).push(charge)
  }

  get charges(): ReadonlyArray<Charge> {
    return this.ownCharges ?? none
  }
}
