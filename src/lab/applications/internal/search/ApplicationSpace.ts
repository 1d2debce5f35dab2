/**
 * The states of an application, as the search of the `Checker` needs them. The fingerprint of a state is the sum of those of
 * its cells. With a symmetry it is the least such sum over all exchanges, so the search keeps the first state of each orbit.
 */
import type { Entry } from "../../../checker/internal/search/Frontier.js"
import type { Sink, Space } from "../../../checker/internal/space/Space.js"
import type { Equivalence } from "./Equivalence.js"
import type { Symmetry } from "./Symmetry.js"
import { applied, type Change, isIdle, type World, type Worlds } from "./Worlds.js"

export class ApplicationSpace implements Space {
  /** Whether a move has only exchanged names. The search takes that for no move. */
  hasTwins = false
  /** What each label of an edge stands for. The moves that no run must contain have no fair class. */
  readonly meanings: Array<
    Pick<Change, "postponed" | "fired" | "interrupted"> & {
      readonly classes: ReadonlyArray<number>
      readonly waived: Set<number>
    }
  > = []
  private readonly labels = new Map<string, number>()
  private readonly classes = new Map<string, number>()
  /** For each change: its label, and what it adds to the sums. */
  private readonly effects: Array<{ readonly label: number; readonly sums: Int32Array } | undefined> = []
  private last: { readonly world: World; readonly changes: ReadonlyArray<Change> } = { world: [], changes: [] }

  constructor(
    private readonly worlds: Worlds,
    private readonly symmetry: Symmetry,
    private readonly first: ReadonlyArray<Change>,
    private readonly equivalence: Equivalence | undefined
  ) {}

  decode(vector: Int32Array, length: number): World {
    const world: Array<number> = []
    for (let at = 0; at < length; at++) world.push(vector[at]!)
    return world
  }

  /** The search judges a state, and then expands it. */
  stateOf(vector: Int32Array, length: number): ApplicationSpace["last"] {
    const { last } = this
    if (last.world.length === length && last.world.every((cell, at) => cell === vector[at])) return last
    const world = this.decode(vector, length)
    return this.last = { world, changes: this.worlds.changesOf(world) }
  }

  private effectOf({ added, cell, fired, interrupted, isOptional, label, number, postponed, removed }: Change) {
    const { classes, effects, meanings, labels, symmetry, worlds } = this
    while (effects.length <= number) effects.push(undefined)
    if (effects[number] !== undefined) return effects[number]
    // an exchange mixes the classes up, so a search with symmetry only demands that a run goes on
    const name = symmetry.exchanges.length > 0
      ? ""
      : this.equivalence?.classOf(cell, label) ?? `${worlds.cells[cell]?.slot} ${label}`
    const kind = {
      classes: isOptional ? [] : [classes.getOrInsertComputed(name, () => classes.size)],
      postponed,
      fired,
      interrupted
    }
    const own = labels.getOrInsertComputed(
      JSON.stringify(kind),
      () => meanings.push({ ...kind, waived: new Set() }) - 1
    )
    const lost = symmetry.sumsOf(removed).slice()
    const sums = symmetry.sumsOf(added).map((sum, at) => sum - lost[at]!)
    return effects[number] = { label: own, sums }
  }

  private follow(world: World, changes: ReadonlyArray<Change>, sink: Sink, from?: Entry): void {
    const effects = changes.map((change) => this.effectOf(change))
    const before = this.symmetry.sumsOf(world)
    for (let event = 0; event < changes.length; event++) {
      const change = changes[event]!
      if (change.isCut || (from !== undefined && isIdle(change))) continue
      const { label, sums } = effects[event]!
      let low = 0
      let high = 0
      for (let at = 0; at < sums.length; at += 2) {
        const other = (before[at + 1]! + sums[at + 1]!) | 0
        if (at > 0 && other >= high) continue
        low = (before[at]! + sums[at]!) | 0
        high = other
      }
      const reduced = this.equivalence?.reduce(applied(world, change))
      if (reduced !== undefined) ({ high, low } = reduced)
      high ^= Math.imul(low, 0x9e3779b1) // the least of several sums is not uniform
      this.hasTwins ||= low === from?.low && high === from.high
      if (!sink.edge(low, high, from === undefined ? -1 : event, label)) continue
      const next = reduced?.world ?? applied(world, change)
      sink.vector.set(next)
      sink.commit(next.length)
    }
  }

  begin(sink: Sink): void {
    this.follow([], this.first, sink)
  }

  expand(state: Entry, sink: Sink): void {
    const { changes, world } = this.stateOf(state.vector, state.length)
    this.follow(world, changes, sink, state)
  }

  /** An event is an index into the changes of its state. */
  eventName(_: Entry, event: number): string {
    return String(event)
  }

  classesOf(label: number): ReadonlyArray<number> {
    return this.meanings[label]!.classes
  }

  waivedBy(label: number): Iterable<number> {
    return this.meanings[label]!.waived
  }

  /** A run that takes this label again and again need not contain the firing. */
  waive(label: number, firing: string): void {
    for (const [name, number] of this.classes) if (name.startsWith(firing)) this.meanings[label]!.waived.add(number)
  }

  isStrong(): boolean {
    return true
  }
}
