/**
 * The states of an application, and their successors. A cell is a number, and a state is the sorted list of its cells. The
 * rules of a cell run once for each combination of the values that they read.
 */
import { canonical, type Kind, kindOf, type Slot } from "../rules/cells.js"
import { Move } from "../rules/Move.js"
import { begin, rules } from "../rules/rules.js"
import type { Runner } from "../tasks/Runner.js"

export type World = ReadonlyArray<number>

export interface Cell {
  readonly slot: Slot
  readonly slotNumber: number
  readonly kind: Kind
  readonly name: string
  readonly value: unknown
  readonly hasRule: boolean
}

/** A move, as the search needs it. */
export interface Change extends Readonly<Pick<Move, "postponed" | "fired" | "interrupted">> {
  readonly number: number
  /** The cell whose rule makes it, and its place among the moves of that rule. */
  readonly cell: number
  readonly index: number
  readonly label: string
  readonly isOptional: boolean
  readonly isCut: boolean
  readonly removed: ReadonlyArray<number>
  /** In ascending order. */
  readonly added: ReadonlyArray<number>
}

/** The changes of a cell, or the slot on which they depend next. */
interface Memo {
  changes?: ReadonlyArray<Change>
  slot?: number
  next?: Map<number, Memo>
}

export const ascending = (a: number, b: number): number => a - b

export const isIdle = ({ added, isCut, removed }: Change): boolean => !isCut && added.length + removed.length === 0

export const applied = (world: World, { added, removed }: Change): World => {
  const next: Array<number> = []
  let at = 0
  for (const cell of world) {
    while (at < added.length && added[at]! < cell) next.push(added[at++]!)
    if (!removed.includes(cell)) next.push(cell)
  }
  while (at < added.length) next.push(added[at++]!)
  return next
}

export class Worlds {
  readonly cells: Array<Cell> = []
  /** Called after the rules of a cell have run. `read` has the cells that they have found, and the empty slots. */
  onComputed: (world: World, cell: number, result: ReturnType<Worlds["compute"]>) => void = () => {}
  private changes = 0
  private readonly numbers = new Map<string, number>()
  private readonly slots = new Map<Slot, number>()
  private readonly memos: Array<Memo> = []
  /** The cell in each slot of the state whose changes are looked up, or -1. */
  private readonly present: Array<number> = []

  constructor(readonly runner: Runner) {}

  private slotNumberOf(slot: Slot): number {
    if (!this.slots.has(slot)) this.slots.set(slot, this.present.push(-1) - 1)
    return this.slots.get(slot)!
  }

  intern(slot: Slot, value: unknown): number {
    const json = canonical(value)
    const key = `${slot}\0${json}`
    let number = this.numbers.get(key)
    if (number !== undefined) return number
    const [kind, slotNumber] = [kindOf(slot), this.slotNumberOf(slot)]
    const name = slot.slice(kind.length + 1)
    number = this.cells.push({ slot, slotNumber, kind, name, value: JSON.parse(json), hasRule: kind in rules }) - 1
    this.memos.push({})
    this.numbers.set(key, number)
    return number
  }

  /** Runs a rule. `read` has the cell, or -1, in each slot on which its moves depend. */
  private run(world: World, cell: number, rule: (move: Move) => void) {
    const all = new Map(world.map((one) => [this.cells[one]!.slot, one]))
    const read = new Map<Slot, number>()
    const moves = Move.all(this.runner, (slot) => {
      read.set(slot, all.get(slot) ?? -1)
      return this.cells[all.get(slot) ?? -1]?.value
    }, rule)
    const changes = moves.map(({ fired, interrupted, isOptional, label, postponed, status, writes }, index): Change => {
      const pairs = [...status === "cut" ? [] : writes]
        .map(([slot, value]) => [all.get(slot), value === undefined ? undefined : this.intern(slot, value)])
        .filter(([before, after]) => before !== after)
      const side = (i: number) => pairs.flatMap((pair) => pair[i] ?? []).sort(ascending)
      return {
        number: this.changes++,
        cell,
        index,
        label,
        postponed,
        fired,
        interrupted,
        isOptional,
        isCut: status === "cut",
        removed: side(0),
        added: side(1)
      }
    })
    return { read, moves, changes }
  }

  /** Returns the moves that lead from the empty state to the first ones. */
  begin(faults: number) {
    return this.run([], -1, (move) => begin(move, faults))
  }

  compute(world: World, cell: number) {
    const { kind, name, value } = this.cells[cell]!
    const result = this.run(world, cell, (move) => rules[kind]!(move, name, value as never)) // the kind decides the type
    // a fault that only uses up the budget leads to nothing new
    const isWasted = ({ added, isCut, isOptional, removed }: Change) =>
      isOptional && !isCut && [...added, ...removed].every((one) => this.cells[one]!.slot === "count faults")
    const changes = result.changes.filter((change) => !isWasted(change))
    let memo = this.memos[cell]!
    for (const [slot, found] of result.read) {
      memo.slot = this.slotNumberOf(slot)
      const next = memo.next ??= new Map<number, Memo>()
      next.set(found, memo = next.get(found) ?? {})
    }
    memo.changes = changes
    return { ...result, changes }
  }

  changesOf(world: World): ReadonlyArray<Change> {
    const { cells, memos, present } = this
    const all: Array<Change> = []
    for (const cell of world) present[cells[cell]!.slotNumber] = cell
    for (const cell of world) {
      if (!cells[cell]!.hasRule) continue
      let memo = memos[cell]
      while (memo !== undefined && memo.changes === undefined) memo = memo.next?.get(present[memo.slot!]!)
      let changes = memo?.changes
      if (changes === undefined) {
        const result = this.compute(world, cell)
        this.onComputed(world, cell, result)
        changes = result.changes
      }
      for (const change of changes) all.push(change)
    }
    for (const cell of world) present[cells[cell]!.slotNumber] = -1
    return all
  }
}
