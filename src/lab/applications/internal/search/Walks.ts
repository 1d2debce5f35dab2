/** Random runs, for an application that is too large for the search. They can find a violation, but prove nothing. */
import * as Choice from "../../../../core/Choice.js"
import { StateTable } from "../../../checker/internal/tables/StateTable.js"
import type { Judge } from "./Judge.js"
import type { Counterexample } from "./Search.js"
import type { Symmetry } from "./Symmetry.js"
import { applied, type Change, isIdle, type World, type Worlds } from "./Worlds.js"

const maxWalks = 10_000
const maxMoves = 500
/** The walks visit as many states as the search may, and at least these. */
const minStates = 500
/** After a violation, this many further walks look for a shorter one. */
const shorteningWalks = 200

interface Parts {
  readonly worlds: Worlds
  readonly symmetry: Symmetry
  readonly judge: Judge
}

export class Walks {
  readonly coverage = { count: 0, ended: 0, states: 0, longest: 0 }
  counterexample: Counterexample | undefined = undefined
  private readonly seen = new StateTable(true)

  constructor(private readonly parts: Parts, private readonly isOver: () => boolean) {}

  /** The number of a walk is its seed, so a repeated check takes the same walks. */
  run(): void {
    const { coverage, parts: { worlds } } = this
    const maxStates = Math.max(minStates, worlds.runner.application.maxStates)
    const first = worlds.begin(worlds.runner.application.maxFaults)
    for (let last = maxWalks; coverage.count < last && coverage.states < maxStates && !this.isOver();) {
      this.walk(first, Choice.random(++coverage.count))
      if (this.counterexample !== undefined) last = Math.min(last, coverage.count + shorteningWalks)
    }
  }

  private walk(first: ReturnType<Worlds["begin"]>, choice: Choice.Choice): void {
    const { coverage, parts: { judge, symmetry, worlds } } = this
    const path: Array<readonly [World, Change]> = []
    const pick = pickerOf(worlds, choice)
    const limit = (this.counterexample?.moves.length ?? maxMoves + 1) - 1
    let [world, changes]: [World, ReadonlyArray<Change>] = [[], first.changes]
    let hasEnded = false
    while (path.length < limit && !worlds.runner.isLate) {
      const change = pick(changes.filter((one) => !one.isCut && !isIdle(one)))
      if (change === undefined) break
      coverage.longest = Math.max(coverage.longest, path.push([world, change]))
      changes = worlds.changesOf(world = applied(world, change))
      const sums = symmetry.sumsOf(world)
      this.seen.add(sums[0]!, sums[1]!)
      coverage.states = this.seen.size
      const isEnd = changes.every((one) => one.isOptional || isIdle(one))
      const violations = judge.violationsOf(world, isEnd)
      hasEnded ||= isEnd
      if (violations.length === 0) continue
      const moves = path.map(([from, { cell, index }]) => (cell < 0 ? first : worlds.compute(from, cell)).moves[index]!)
      if (worlds.runner.isLate) break
      this.counterexample = {
        violations,
        moves,
        loop: undefined,
        world,
        isEnd: judge.violationsOf(world, false).length === 0
      }
      break
    }
    if (hasEnded) coverage.ended++
  }
}

/**
 * Uniform choices would use up the faults in the first moves, and never leave one message behind for long. So each walk draws
 * how rare its faults are, and which of its queues and tasks are slow.
 */
const pickerOf = ({ cells }: Worlds, choice: Choice.Choice) => {
  const [rarity, slowness] = [4 << choice.below(5, "rarity"), 2 + choice.below(8, "slowness")]
  const slow = new Map<number | undefined, boolean>()
  const isSlow = ({ cell }: Change): boolean => {
    const slot = cells[cell]?.slotNumber
    return slow.get(slot) ?? slow.set(slot, choice.below(slowness, "slow") === 1).get(slot)!
  }
  return (changes: ReadonlyArray<Change>): Change | undefined => {
    const [isOptional, mayBeSlow] = [choice.below(rarity, "optional") === 1, choice.below(16, "late") === 1]
    const ofKind = changes.filter((one) => one.isOptional === isOptional)
    const all = [ofKind.filter((one) => mayBeSlow || !isSlow(one)), ofKind, changes].find(({ length }) => length > 0)
    return all?.[choice.below(all.length, "move")]
  }
}
