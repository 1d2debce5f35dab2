/** The collections of an actor that is awake. It opens the changes of each step, and follows them to the store. */
import * as Effect from "effect/Effect"
import { type ActorRow, reminderNameRow } from "../rows/records.js"
import { generationPrefix, part, reminderNames } from "../rows/rowKeys.js"
import { beyondAll } from "../rows/sortKeys.js"
import { removal, type Row } from "../runtime/Epoch.js"
import { nameOf } from "../runtime/Waits.js"
import type { Draft } from "../steps/Draft.js"
import type { Subject } from "../steps/Subject.js"
import { ActorRows } from "./ActorRows.js"
import { Changes } from "./Changes.js"
import { type Collector, markerOf } from "./Collector.js"
import { Move } from "./Move.js"
import { type RowCache, rowOverheadBytes } from "./RowCache.js"
import { isRemoved, undeclaredIn } from "./undeclared.js"

export interface CollectionServices {
  readonly cache: RowCache
  readonly onResize: (bytes: number) => void
  collectorOf(partition: number): Collector
}

/** The part of a step that concerns collections. */
export interface Plan {
  /** The size of what is written before the step. */
  readonly movedBytes: number
  /** Call it right before the step is submitted, and its result when that is durable. */
  readonly submit: () => () => void
}

const clearedAtOnce = 1_000

export class ActorCollections {
  readonly rows: ActorRows
  private moves: ReadonlyArray<Move> = []
  private onMoved: ReadonlyArray<() => void> = []

  constructor(
    private readonly actor: Subject & { readonly isOpen: boolean },
    private readonly services: CollectionServices
  ) {
    this.rows = new ActorRows(actor, services.cache)
  }

  private get collector(): Collector {
    return this.services.collectorOf(this.actor.epoch.partition)
  }

  get hasMoves(): boolean {
    return this.moves.length > 0
  }

  get movedBytes(): number {
    return this.moves.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /** Takes the rows that migrations move out of a stored state. Throws if it cannot. */
  start({ collections = [], state }: ActorRow): void {
    const { actor, actor: { epoch: { env: { formats, tasks } }, id, type } } = this
    for (const { name } of undeclaredIn(type, collections).filter((head) => !isRemoved(formats, type, head))) {
      tasks.warn(
        `collection ${type.name} ${name}`,
        `another release has stored the collection ${name} of ${
          nameOf(type.name, id)
        }, which this one does not know. Its rows are kept`
      )
    }
    const moved = state === undefined ? [] : [...type.movedRows(state, formats.of(type, state), id)]
    const taken = moved.find(([name]) => collections.some((head) => head.name === name))
    if (taken !== undefined) throw new TypeError(`its migration fills ${taken[0]}, which has rows; take another name`)
    this.setMoves(moved.map(([name, entries]) => new Move(actor, name, entries)))
  }

  private setMoves(moves: ReadonlyArray<Move>): void {
    const memoryOf = (all: ReadonlyArray<Move>) =>
      all.reduce((sum, { bytes, rows }) => sum + bytes + rowOverheadBytes * rows.length, 0)
    this.services.onResize(memoryOf(moves) - memoryOf(this.moves))
    this.moves = moves
    this.onMoved = moves.map(({ rows }) => this.rows.add(rows))
  }

  stop(): void {
    this.setMoves([])
  }

  open({ collections = [] }: ActorRow): Changes {
    return new Changes(this.actor, this.rows, [...collections, ...this.moves.map(({ head }) => head)])
  }

  /** Reads the key of a reminder whose name is not in the row of the actor. The `next` names share a call of the store. */
  keyOfReminder(
    generation: string,
    name: string,
    next: () => ReadonlyArray<string>
  ): Effect.Effect<string | undefined> {
    const keyOf = (one: string) => generationPrefix(generation) + part(one)
    const names = this.rows.peek(keyOf(name)) === undefined ? [name, ...next()] : [name]
    return Effect.map(
      this.rows.read(names.map(keyOf)),
      ([row]) => row ? reminderNameRow.decode(row) : undefined
    )
  }

  /** Returns what a step must wait for before `complete`, if anything. Throws if the step cannot be taken. */
  prepare(draft: Draft): Effect.Effect<void> | undefined {
    const { changes } = draft
    if (draft.isDeleted) changes.clearAll(draft.isErased)
    return changes.load() ??
      (changes.discarded.length > 0 ? this.collector.backlog(this.actor.key) ?? this.readCleared(draft) : undefined)
  }

  /** A full store judges each commit by itself. So a step pays for what it adds with some of the rows that it clears. */
  private readCleared({ before, changes }: Draft): Effect.Effect<void> | undefined {
    if (changes.cleared !== undefined || !this.actor.epoch.env.capacity.isScarce) return undefined
    // the collector needs the names of reminders, and moved rows are not stored yet
    const heads = changes.discarded.filter((head) => head.name !== reminderNames && before.collections?.includes(head))
    const pages = Effect.forEach(heads, ({ generation }) => {
      const after = generationPrefix(generation)
      const page = this.rows.scan({ after, before: after + beyondAll, limit: clearedAtOnce, isReversed: false })
      return Effect.map(page, ({ rows }) => rows.map(([key, row]) => [key, row.length] as const))
    })
    return Effect.map(pages, (all) => void (changes.cleared = all.flat()))
  }

  /** Adds the changes to their draft. `replacesState` says that the step stores or deletes the state. */
  complete(draft: Draft, replacesState: boolean): Plan {
    const { changes: { discarded, drafts, losses, result }, before: { collections: before = [] } } = draft
    const moves = this.moves.filter(({ head }) => result.some(({ generation }) => generation === head.generation))
    const heads = replacesState ? result : result.filter((one) => !moves.some(({ head }) => head === one))
    const written = replacesState ? moves : []
    const writes: Array<Row> = []
    for (const { edits } of drafts.values()) {
      for (const [key, { replacedBytes, value }] of edits) {
        if (value !== null || replacedBytes > 0) writes.push(draft.replace(key, value ?? undefined, replacedBytes))
      }
    }
    for (const { fields, value } of losses) draft.keepAside(value, fields)
    for (const head of discarded) draft.rows.push(markerOf(head))
    for (const { head } of written) draft.rows.push(removal("counters", markerOf(head).key))
    if (heads.length !== before.length || heads.some((head, i) => head !== before[i])) {
      draft.row = { ...draft.row, collections: heads.length === 0 ? undefined : heads }
    }
    const submit = () => {
      const after = [...replacesState ? this.onMoved : [], this.rows.add(writes)]
      for (const move of written) move.submit()
      if (replacesState) this.setMoves([])
      for (const head of discarded) after.push(this.collector.add(this.actor.key, head))
      return () => after.forEach((f) => f())
    }
    return { movedBytes: written.reduce((sum, { bytes }) => sum + bytes, 0), submit }
  }
}
