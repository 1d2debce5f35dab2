/** The collections of one activation: its view of their rows, and the rows that a migration has moved out of its state. */
import * as Effect from "effect/Effect"
import { type ActorRow, reminderNameRow } from "../rows/records.js"
import { generationPrefix, part } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import type { Draft } from "../step/Draft.js"
import type { Subject } from "../step/Subject.js"
import { ActorRows } from "./ActorRows.js"
import { Changes } from "./Changes.js"
import { Move } from "./Move.js"
import { type RowCache, rowOverheadBytes } from "./RowCache.js"
import { isRemoved, undeclaredIn } from "./undeclared.js"

export class ActorCollections {
  readonly rows: ActorRows
  moves: ReadonlyArray<Move> = []
  private onMoved: ReadonlyArray<() => void> = []

  constructor(private readonly actor: Subject, cache: RowCache, private readonly onResize: (bytes: number) => void) {
    this.rows = new ActorRows(actor, cache, onResize)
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
    this.onResize(memoryOf(moves) - memoryOf(this.moves))
    this.moves = moves
    this.onMoved = moves.map(({ rows }) => this.rows.add(rows))
  }

  /** A step has stored the state, and the moved rows with it. Returns what must be called when that is durable. */
  endMoves(): ReadonlyArray<() => void> {
    const { onMoved } = this
    this.setMoves([])
    return onMoved
  }

  stop(): void {
    this.rows.stop()
    this.setMoves([])
  }

  open({ before: { collections = [] }, footprint }: Draft): Changes {
    return new Changes(this.actor, this.rows, footprint, [...collections, ...this.moves.map(({ head }) => head)])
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
}
