/** Lets the search of the `Checker` visit the states of an application, and then look for a fair run without an end. */
import { Runs } from "../../../checker/internal/liveness/liveness.js"
import { along, pathTo, type Visit } from "../../../checker/internal/search/Replay.js"
import { Search as StateSearch } from "../../../checker/internal/search/Search.js"
import { maxParts } from "../../../checker/internal/space/Space.js"
import { Marks } from "../../../checker/internal/tables/Columns.js"
import { type Claim, Restart } from "../Application.js"
import { taskIn } from "../rules/cells.js"
import type { Move } from "../rules/Move.js"
import { obstacleOf } from "../rules/rules.js"
import { ApplicationSpace } from "./ApplicationSpace.js"
import { eachComponent, endlessTask, waiveDoubtful, waivePostponed } from "./cycles.js"
import { Equivalence } from "./Equivalence.js"
import type { Judge, Violation } from "./Judge.js"
import type { Symmetry } from "./Symmetry.js"
import { applied, ascending, type Change, isIdle, type World, type Worlds } from "./Worlds.js"

export interface Counterexample {
  readonly violations: ReadonlyArray<Violation>
  /** The first move leads to a first state. */
  readonly moves: ReadonlyArray<Move>
  /** The index of the move from which the run repeats forever. */
  readonly loop: number | undefined
  /** The last state, and whether nothing is left to do in it. */
  readonly world: World
  readonly isEnd: boolean
}

export type Limit = "maxStates" | "timeout" | "limit of memory"

/** What each run must reach again and again. Without a claim, that is its end. */
interface Goal {
  readonly claim: Claim | undefined
  readonly reached: Marks
}

export const eachRunEnds = "each run ends"

export class Search {
  /** The limit that has ended the search. */
  limit: Limit | undefined = undefined
  hasCuts = false
  private violating: number | undefined = undefined
  private readonly judge = { isDecided: false, state: this.visit.bind(this), step: undefined, ended: undefined }
  private readonly first: ReturnType<Worlds["begin"]>
  /** The states that have a task, and are no end. */
  private readonly busy = new Marks()
  private readonly goals: ReadonlyArray<Goal>
  private readonly equivalence: Equivalence | undefined
  private readonly space: ApplicationSpace
  private readonly search: StateSearch

  constructor(
    private readonly parts: { readonly worlds: Worlds; readonly symmetry: Symmetry; readonly judge: Judge },
    private readonly faults: number,
    private readonly reachedLimit: () => Limit | undefined
  ) {
    const { symmetry, worlds, worlds: { runner: { application: { claims } } } } = parts
    const ending = claims.some(({ kind }) => kind === "atEnd") ? [undefined] : []
    this.goals = [...claims.filter(({ kind }) => kind === "eventually"), ...ending]
      .map((claim) => ({ claim, reached: new Marks() }))
    this.first = worlds.begin(faults)
    this.equivalence = Equivalence.of(worlds)
    this.space = new ApplicationSpace(worlds, symmetry, this.first.changes, this.equivalence)
    const hasGraph = this.goals.length > 0 || !worlds.runner.application.allow.includes("deadlocks")
    this.search = new StateSearch(this.space, this.judge, { order: "breadth", isExact: false, hasGraph })
  }

  get states(): number {
    return this.search.distinct
  }

  private visit(vector: Int32Array, length: number, number: number): void {
    const { judge, worlds: { cells } } = this.parts
    const { changes, world } = this.space.stateOf(vector, length)
    // `cut`: the run must go on in a way that the check does not follow
    let status: "open" | "end" | "cut" = "end"
    for (const change of changes) {
      this.hasCuts ||= change.isCut
      if (!change.isOptional && !isIdle(change) && status !== "cut") status = change.isCut ? "cut" : "open"
      if (length + change.added.length > maxParts) this.limit = "limit of memory"
    }
    // past the deadline no task runs, which would look like a deadlock
    if (!this.parts.worlds.runner.isLate && judge.violationsOf(world, status === "end").length > 0) {
      this.violating = number
    }
    this.busy.set(number, status !== "end" && world.some((cell) => taskIn(cells[cell]!) !== undefined))
    for (const { claim, reached } of this.goals) {
      reached.set(number, status !== "open" || (claim !== undefined && judge.truthOf(claim, world) === true))
    }
    if (number % 32 === 0 || this.parts.worlds.runner.isLate) this.limit ??= this.reachedLimit()
    this.judge.isDecided = this.violating !== undefined || this.limit !== undefined
  }

  private moveOf(world: World, { cell, index }: Change): Move {
    return (cell < 0 ? this.first : this.parts.worlds.compute(world, cell)).moves[index]!
  }

  private runOf(visits: ReadonlyArray<Visit>): Pick<Counterexample, "moves" | "world"> {
    let world: World = []
    const moves = visits.map(({ event, state }) => {
      const before = world
      world = this.space.decode(state.vector, state.length)
      const change = event === undefined
        ? this.first.changes.find((one) => !one.isCut && String(applied([], one)) === String(world))
        : this.parts.worlds.changesOf(before)[Number(event)]
      return this.moveOf(before, change!)
    })
    return { moves, world }
  }

  private pathTo(number: number): Counterexample {
    const { judge, worlds } = this.parts
    const { moves, world } = this.runOf(pathTo(this.space, this.search, false, number))
    const isEnd = judge.violationsOf(world, false).length === 0
    const idle = isEnd ? worlds.changesOf(world).filter((change) => !change.isOptional) : []
    const repeated = [...new Map(idle.map((one) => [one.cell, one])).values()].map((one) => this.moveOf(world, one))
    const loop = repeated.length > 0 ? moves.length : undefined
    return { violations: judge.violationsOf(world, isEnd), moves: [...moves, ...repeated], loop, world, isEnd }
  }

  private runWithout(reached: Marks) {
    const property = { name: "goal", kind: "infinitelyOften", holds: () => true } as const
    return new Runs(this.search, this.space).against(property, { isStep: [false], marks: [reached] })
  }

  /** Notes a goal that needs a reminder which may never fire. The model lacks the times that would decide it. */
  private doubtReminders(): void {
    const { parts: { symmetry, worlds: { runner: { application, findings } } }, search, space } = this
    // the last search has all runs, and one that has kept its symmetry has no loop that misses a goal
    if (this.faults < application.maxFaults || symmetry.exchanges.length > 0) return
    for (const { claim, reached } of this.goals) {
      for (const { waived } of space.meanings) waived.clear()
      const doubtful = waiveDoubtful(search, space, findings.sleeps, (state) => !reached.has(state))
      if (doubtful.size === 0 || this.runWithout(reached) === undefined) continue
      const names = [...doubtful].join(" or ")
      findings.unexplored.add(
        `a loop may put off ${names} forever, and "${claim?.name ?? eachRunEnds}" depends on it. ` +
          "Start it only if it is not pending, or add a deadline that the loop neither replaces nor cancels"
      )
    }
  }

  /** A loop through equivalent states may be none of real states, and a report needs a real one. */
  private requireRealLoops(): void {
    if (this.equivalence !== undefined) throw new Restart({ mergesExecutions: false })
  }

  private endlessRun(): Counterexample | undefined {
    const { parts: { symmetry }, search, space } = this
    if (this.goals.length > 0 && symmetry.exchanges.length === 0) waivePostponed(search, space)
    for (const { claim, reached } of this.goals) {
      const run = this.runWithout(reached)
      if (run !== undefined || space.hasTwins) this.requireRealLoops()
      if (symmetry.exchanges.length > 0 && (run !== undefined || space.hasTwins)) {
        throw new Restart({ symmetry: [] }, "symmetry was not used, because some runs have no end")
      }
      if (run === undefined) continue
      const reason = claim === undefined ? "atEnd needs that. For work without an end, use eventually" : undefined
      const visits = along(space, search, false, run.start, run.edges)
      return {
        ...this.runOf(visits),
        violations: [{ name: claim?.name ?? eachRunEnds, reason }],
        loop: run.loop + 1,
        isEnd: false
      }
    }
    return undefined
  }

  /** Finds a task that cannot end, while its retries or other work go on. */
  private deadlock(): Counterexample | undefined {
    const { busy, parts: { worlds, worlds: { runner } }, search, space } = this
    const { application: { allow }, findings: { unexplored } } = runner
    const isEachRunEnded = !this.hasCuts && this.goals.some(({ claim }) => claim === undefined)
    if (isEachRunEnded || allow.includes("deadlocks") || unexplored.size > 0) return undefined
    const suspects: Array<number> = []
    eachComponent(search, (label) => space.classesOf(label).length > 0, (states, _, isClosed) => {
      if (isClosed && states.every((state) => busy.has(state))) suspects.push(states.reduce((a, b) => Math.max(a, b)))
    })
    if (suspects.length > 0) this.requireRealLoops()
    for (const state of suspects.sort(ascending)) {
      if ((this.limit = this.reachedLimit()) !== undefined) break
      const path = pathTo(space, search, false, state)
      const found = endlessTask(worlds, space.decode(path.at(-1)!.state.vector, path.at(-1)!.state.length))
      if (found === undefined) continue
      const reason = obstacleOf(runner, found.task)
      if (!found.isCut) {
        return { ...this.runOf(path), violations: [{ name: "no deadlocks", reason }], loop: undefined, isEnd: false }
      }
      unexplored.add(
        `as far as maxReminders lets a run go, ${reason}. Raise it if a later reminder ends that, or allow "deadlocks"`
      )
    }
    return undefined
  }

  run(): Counterexample | undefined {
    const { first: { changes }, parts: { symmetry, worlds }, search } = this
    const { maxStates } = worlds.runner.application
    this.hasCuts = changes.some(({ isCut }) => isCut)
    symmetry.verify(changes.filter(({ isCut }) => !isCut).map((change) => applied([], change)))
    const end = search.run({ maxStates, maxDepth: Infinity, maxBytes: Infinity, isInterrupted: () => false })
    if (search.failure !== undefined) throw search.failure.error
    if (this.violating !== undefined) return this.pathTo(this.violating)
    if (worlds.runner.isLate) this.limit = "timeout"
    if (end === "states") this.limit = "maxStates"
    const found = this.limit === undefined ? this.endlessRun() ?? this.deadlock() : undefined
    if (found === undefined && this.limit === undefined) this.doubtReminders()
    return found
  }
}
