/**
 * Gives the states of an application to the `Checker`. The first search decides all claims if each run ends. If the states
 * have a cycle, a second one looks for a fair run in it.
 */
import * as Checker from "../../../checker/Checker.js"
import type { ActionModel } from "../../../model/ActionModel.js"
import * as Fairness from "../../../model/Fairness.js"
import { Restart } from "../Application.js"
import type { Move } from "../rules/Move.js"
import type { Judge, Violation } from "./Judge.js"
import type { Symmetry } from "./Symmetry.js"
import { applied, type Change, isIdle, type World, type Worlds } from "./Worlds.js"
import { WorldTable } from "./WorldTable.js"

type State = { readonly world: number }
type Model = Pick<ActionModel<State>, "actions" | "fairness" | "properties">

export interface Counterexample {
  readonly violations: ReadonlyArray<Violation>
  /** The first move leads to a first state. */
  readonly moves: ReadonlyArray<Move>
  /** The index of the move from which the run repeats for ever. */
  readonly loop: number | undefined
  /** The last state, and whether nothing is left to do in it. */
  readonly world: World
  readonly isEnd: boolean
}

export const eachRunEnds = "each run ends"

/** `open`: the run must go on. `cut`: it must go on in a way that the check does not follow. */
type Status = "open" | "end" | "cut"

export class Search {
  readonly table = new WorldTable()
  /** The limit that has ended the search. */
  limit: "maxStates" | "timeout" | undefined = undefined
  hasCuts = false
  readonly ends: Array<number> = []
  private readonly statuses: Array<Status | undefined> = []
  private readonly labels = new Set<Change>()
  private hasCycle = false
  private violating: number | undefined = undefined
  /** The `Checker` would take it for a failure of the model. */
  private thrown: { readonly error: unknown } | undefined = undefined
  private last: { number: number; world: World; changes: ReadonlyArray<Change> } | undefined = undefined

  constructor(
    private readonly parts: { readonly worlds: Worlds; readonly symmetry: Symmetry; readonly judge: Judge },
    private readonly faults: number,
    private readonly isLate: () => boolean
  ) {}

  private get isOver(): boolean {
    return this.violating !== undefined || this.limit !== undefined || this.thrown !== undefined
  }

  private numberOf(world: World): number {
    return this.table.numberOf(this.parts.symmetry.representative(world))
  }

  private expanded(number: number) {
    if (this.last?.number === number) return this.last
    const world = this.table.worldOf(number)
    return this.last = { number, world, changes: this.parts.worlds.changesOf(world) }
  }

  /** Judges a state at its first visit. */
  private statusOf(number: number): Status {
    const { parts: { judge, worlds }, statuses } = this
    while (statuses.length <= number) statuses.push(undefined)
    if (statuses[number] !== undefined || this.isOver) return statuses[number] ?? "cut"
    try {
      const { changes, world } = this.expanded(number)
      let status: Status = "end"
      for (const change of changes) {
        this.hasCuts ||= change.isCut
        if (!change.isOptional && !isIdle(change) && status !== "cut") status = change.isCut ? "cut" : "open"
      }
      if (status === "end") this.ends.push(number)
      if (judge.violationsOf(world, status === "end").length > 0) this.violating = number
      if (this.table.size > worlds.runner.application.maxStates) this.limit = "maxStates"
      if (number % 16 === 0 && this.isLate()) this.limit = "timeout"
      return statuses[number] = status
    } catch (error) {
      this.thrown = { error }
      return "cut"
    }
  }

  private successors(number: number, isTaken: (change: Change) => boolean): ReadonlyArray<State> {
    this.statusOf(number)
    if (this.isOver) return []
    const { changes, world } = this.expanded(number)
    const all: Array<State> = []
    for (const change of changes) {
      if (change.isCut || isIdle(change) || !isTaken(change)) continue
      const next = this.numberOf(applied(world, change))
      this.hasCycle ||= next === number // the move has only exchanged names
      if (!all.some((known) => known.world === next)) all.push({ world: next })
    }
    return all
  }

  private check(first: ReadonlyArray<World>, model: Model): ReadonlyArray<Checker.Verdict<State>> {
    const initial = [...new Set(first.map((world) => this.numberOf(world)))].map((world) => ({ world }))
    const { failure, properties } = Checker.check({ name: "application", initial, ...model }, { exact: true })
    if (this.thrown !== undefined || failure !== undefined) throw this.thrown?.error ?? failure?.cause
    return properties
  }

  /** Returns the moves that lead through these states, or through states for which they stand. */
  private counterexampleOf({ loop, trace }: Checker.Verdict<State>, violation?: Violation): Counterexample {
    const { judge, worlds } = this.parts
    const moves: Array<Move> = []
    let world: World = []
    const moveOf = ({ cell, index }: Change) =>
      (cell < 0 ? worlds.begin(this.faults) : worlds.compute(world, cell)).moves[index]!
    for (const { state } of trace!) {
      const changes = moves.length === 0 ? worlds.begin(this.faults).changes : worlds.changesOf(world)
      const change = changes.find((one) => !one.isCut && this.numberOf(applied(world, one)) === state.world)!
      moves.push(moveOf(change))
      world = applied(world, change)
    }
    if (violation !== undefined) return { violations: [violation], moves, loop: loop! + 1, world, isEnd: false }
    const isEnd = judge.violationsOf(world, false).length === 0
    const idle = isEnd ? worlds.changesOf(world).filter((change) => !change.isOptional) : []
    const repeated = [...new Map(idle.map((change) => [change.cell, change])).values()].map(moveOf)
    const violations = judge.violationsOf(world, isEnd)
    return {
      violations,
      moves: [...moves, ...repeated],
      loop: idle.length > 0 ? moves.length : undefined,
      world,
      isEnd
    }
  }

  private fairRun(first: ReadonlyArray<World>): Counterexample | undefined {
    const { judge, symmetry, worlds } = this.parts
    const { claims } = worlds.runner.application
    if (symmetry.exchanges.length > 0) {
      throw new Restart({ symmetry: [] }, "symmetry was not used, because some runs have no end")
    }
    const labels = new Map(
      [...this.labels].map((one) => [one, one.isOptional ? "fault" : `${worlds.cells[one.cell]!.slot} ${one.label}`])
    )
    const names = [...new Set(labels.values())]
    const goals = claims.filter(({ kind }) => kind === "eventually").map((claim) => ({
      name: claim.name,
      holds: (number: number) => judge.truthOf(claim, judge.viewNumberOf(this.table.worldOf(number))) === true
    }))
    if (claims.some(({ kind }) => kind === "atEnd")) goals.push({ name: eachRunEnds, holds: () => false })
    const verdicts = this.check(first, {
      actions: names.map((name) => ({
        name,
        reads: ["world"],
        step: ({ world }) => this.successors(world, (change) => labels.get(change) === name)
      })),
      fairness: Fairness.each("strong", names.filter((name) => name !== "fault")),
      properties: goals.map(({ holds }, index) => ({
        name: String(index),
        kind: "infinitelyOften",
        holds: ({ world }) => this.statusOf(world) !== "open" || holds(world)
      }))
    })
    const index = verdicts.findIndex(({ verdict }) => verdict !== "holds")
    if (index < 0) return undefined
    const { name } = goals[index]!
    const reason = name === eachRunEnds
      ? "atEnd needs that. For work without an end, use eventually"
      : verdicts[index]!.reason
    return this.counterexampleOf(verdicts[index]!, { name, reason })
  }

  run(): Counterexample | undefined {
    const { symmetry, worlds } = this.parts
    const { changes } = worlds.begin(this.faults)
    const first = changes.filter(({ isCut }) => !isCut).map((change) => applied([], change))
    this.hasCuts = first.length < changes.length
    if (first.length === 0) return undefined
    symmetry.verify(first)
    const needsEnds = worlds.runner.application.claims.some(({ kind }) => kind === "atEnd" || kind === "eventually")
    const isTaken = (change: Change): boolean => this.labels.add(change).size > 0
    const isSound = ({ world }: State): boolean => this.statusOf(world) !== undefined && world !== this.violating
    const isClosed = ({ world }: State): boolean => this.statusOf(world) !== "open"
    const [safety, ending] = this.check(first, {
      actions: [{ name: "move", reads: ["world"], step: ({ world }) => this.successors(world, isTaken) }],
      properties: [
        { name: "no violation", kind: "always", holds: isSound },
        ...needsEnds ? [{ name: eachRunEnds, kind: "eventuallyAlways", holds: isClosed } as const] : []
      ]
    })
    if (this.violating !== undefined) return this.counterexampleOf(safety!)
    const isAcyclic = ending === undefined || (ending.verdict === "holds" && !this.hasCycle)
    return isAcyclic || this.isOver ? undefined : this.fairRun(first)
  }
}
