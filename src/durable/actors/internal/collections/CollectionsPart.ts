/** Takes the changes of one step to the collections of its actor through the commit. */
import * as Effect from "effect/Effect"
import { overheadBytes } from "../../../../protocols/durable-actors/Rows.js"
import type { KeptStates } from "../kept-states/KeptStates.js"
import { removal, type Row } from "../partition/Epoch.js"
import { generationPrefix, reminderNames } from "../rows/rowKeys.js"
import { beyondAll } from "../rows/sortKeys.js"
import type { Draft, PartOwner, StepPart } from "../step/Draft.js"
import type { ActorCollections } from "./ActorCollections.js"
import type { Changes } from "./Changes.js"
import { type Collector, markerOf } from "./Collector.js"

const clearedAtOnce = 1_000

export class CollectionsPart implements StepPart {
  readonly changes: Changes
  private readonly writes: Array<Row> = []
  /** The first rows of the collections that the step clears, if it deletes those itself. */
  private cleared: ReadonlyArray<readonly [key: string, bytes: number]> | undefined = undefined
  private onCommitted: ReadonlyArray<() => void> = []

  constructor(
    private readonly draft: Draft,
    private readonly collections: ActorCollections,
    private readonly collector: Collector,
    private readonly keptStates: KeptStates,
    private readonly owner: PartOwner<CollectionsPart>
  ) {
    this.changes = collections.open(draft)
    collections.rows.stalls.reset()
  }

  get hasEffects(): boolean {
    return this.changes.hasOwnWrites && this.changes.hasWrites
  }

  get writesState(): boolean {
    return this.changes.hasWrites
  }

  get bytesWithState(): number {
    return this.collections.movedBytes
  }

  hasStalled(): boolean {
    return this.collections.rows.stalls.explainTimeout()
  }

  /** The failure may carry a value that a read has got from a default. */
  afterFailure(answer: Draft): void {
    for (const store of this.changes.fixedRows) store(answer.part(this.owner).changes)
  }

  /** The rows that a migration has moved out of the state must be stored by the step that stores or deletes that state. */
  private get replacesState(): boolean {
    return this.draft.change.stored !== undefined || this.draft.isDeleted
  }

  load(): Effect.Effect<void> | undefined {
    const { changes, draft } = this
    if (draft.isDeleted) changes.clearAll(draft.isErased)
    return changes.load() ??
      (changes.discarded.length > 0 ? this.collector.backlog(draft.actor.key) ?? this.readCleared() : undefined)
  }

  /**
   * Cleared rows are usually deleted in the background. But a full store judges each commit by itself, so there a step pays
   * for what it adds by deleting some of them at once.
   */
  private readCleared(): Effect.Effect<void> | undefined {
    const { changes, collections: { rows }, draft: { actor, before } } = this
    if (this.cleared !== undefined || !actor.epoch.env.capacity.isScarce) return undefined
    // the collector needs the names of reminders, and moved rows are not stored yet
    const heads = changes.discarded.filter((head) => head.name !== reminderNames && before.collections?.includes(head))
    const pages = Effect.forEach(heads, ({ generation }) => {
      const after = generationPrefix(generation)
      const page = rows.scan({ after, before: after + beyondAll, limit: clearedAtOnce, isReversed: false })
      return Effect.map(page, (slice) => slice.rows.map(([key, row]) => [key, row.length] as const))
    })
    return Effect.map(pages, (all) => void (this.cleared = all.flat()))
  }

  write(): void {
    const { changes: { discarded, drafts, losses, result }, draft, replacesState } = this
    const { collections: before = [] } = draft.before
    const moves = this.collections.moves.filter(({ head }) =>
      result.some(({ generation }) => generation === head.generation)
    )
    const heads = replacesState ? result : result.filter((one) => !moves.some(({ head }) => head === one))
    for (const { edits } of drafts.values()) {
      for (const [key, { replacedBytes, value }] of edits) {
        if (value !== null || replacedBytes > 0) this.writes.push(draft.replace(key, value ?? undefined, replacedBytes))
      }
    }
    for (const { fields, value } of losses) draft.part(this.keptStates).keep(value, fields)
    for (const head of discarded) draft.rows.push(markerOf(head))
    for (const move of replacesState ? moves : []) {
      for (const rows of move.batches()) draft.precede(rows)
      draft.rows.push(removal("counters", markerOf(move.head).key))
    }
    if (heads.length !== before.length || heads.some((head, i) => head !== before[i])) {
      draft.row = { ...draft.row, collections: heads.length === 0 ? undefined : heads }
    }
  }

  fill(room: number): void {
    let left = room
    for (const [key, bytes] of this.cleared ?? []) {
      if ((left -= overheadBytes + key.length) >= 0) this.draft.replace(key, undefined, bytes)
    }
  }

  apply(): void {
    const { changes, collections, collector, draft } = this
    for (const { before, head } of changes.drafts.values()) {
      if (before.size === 0 && head.size > 0) collections.rows.addEmpty(generationPrefix(head.generation))
    }
    this.onCommitted = [
      ...this.replacesState ? collections.endMoves() : [],
      collections.rows.add(this.writes, draft.input.skipsCache),
      ...changes.discarded.map((head) => collector.add(draft.actor.key, head))
    ]
  }

  committed(): void {
    for (const f of this.onCommitted) f()
  }
}
