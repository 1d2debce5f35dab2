/** Searches an application, first without faults and then with more. So a counterexample has as few as possible. */
import { getHeapStatistics } from "node:v8"
import { type Application, Restart } from "./Application.js"
import { Judge } from "./search/Judge.js"
import { type Counterexample, type Limit, Search } from "./search/Search.js"
import { Symmetry } from "./search/Symmetry.js"
import { Walks } from "./search/Walks.js"
import { Worlds } from "./search/Worlds.js"
import { Runner } from "./tasks/Runner.js"
import { borrow } from "./tasks/Sources.js"
import { within } from "./tasks/watchdog.js"
import type { Report } from "./types.js"
import type { Prepared } from "./variables/prepare.js"

export interface Exploration {
  readonly worlds: Worlds
  readonly judge: Judge
  /** The last search, and the number of faults in it. */
  readonly search: Pick<Search, "hasCuts" | "limit" | "states">
  readonly faults: number
  readonly counterexample: Counterexample | undefined
  readonly walks?: Report["walks"]
  /** Why the search has changed its settings. */
  readonly notes: ReadonlyArray<string>
}

type Result = Omit<Exploration, "notes">

/** The search gets this time after its deadline to end by itself. */
const graceMillis = 2_000
/** The random walks get this share of the `timeout`, in addition to it. */
const shareOfWalks = 0.1

const isShortOfMemory = (share: number): boolean => {
  const heap = getHeapStatistics()
  return heap.used_heap_size > share * heap.heap_size_limit
}

const partsOf = (runner: Runner, names: ReadonlyArray<string>) => {
  const worlds = new Worlds(runner)
  const symmetry = new Symmetry(worlds, names)
  return { worlds, symmetry, judge: new Judge(worlds, symmetry) }
}

/** Returns false if `run` had to be stopped. */
const untilDeadline = (runner: Runner, run: () => void): boolean =>
  within(Math.max(0, runner.deadline - performance.now()) + graceMillis, () => (run(), true), (place) => {
    if (place !== undefined) runner.noteEndless(place)
    return false
  })

const searchAll = (runner: Runner): Result => {
  const parts = partsOf(runner, runner.application.symmetry)
  const reachedLimit = (): Limit | undefined =>
    isShortOfMemory(0.7) ? "limit of memory" : performance.now() > runner.deadline ? "timeout" : undefined
  for (let faults = 0;; faults++) {
    let search: Exploration["search"] = { hasCuts: false, limit: undefined, states: 0 }
    let counterexample: Counterexample | undefined
    if (!untilDeadline(runner, () => counterexample = (search = new Search(parts, faults, reachedLimit)).run())) {
      search.limit = "timeout"
    }
    const { hasCuts, limit, states } = search
    if (counterexample !== undefined || limit !== undefined || faults === runner.application.maxFaults) {
      return { ...parts, search: { hasCuts, limit, states }, faults, counterexample }
    }
  }
}

const walk = (runner: Runner, searched: Result): Result => {
  const parts = partsOf(runner, [])
  const walks = new Walks(parts, () => performance.now() > runner.deadline || isShortOfMemory(0.85))
  untilDeadline(runner, () => walks.run())
  const { counterexample, coverage } = walks
  return { ...searched, ...counterexample && { ...parts, counterexample }, walks: coverage }
}

/** A clock that stands still could make a claim false that a real one never does, and it has no calendar. */
const confirmClock = (runner: Runner, { counterexample, judge, search }: Result): void => {
  const { application: { claims }, findings, variables } = runner
  const isUnwitnessed = search.limit === undefined && findings.unexplored.size === 0 &&
    claims.some((claim) => claim.kind === "sometimes" && !judge.witnessed.has(claim))
  if (counterexample || isUnwitnessed || findings.uses.calendar.size + variables.dates.size > 0) runner.moveClock()
}

export const explore = (given: Application, prepared: Prepared): Exploration => {
  const notes: Array<string> = []
  const giveBack = borrow()
  let runner = new Runner(given, prepared, performance.now() + given.timeout)
  const withRestarts = (run: () => Result): Result => {
    try {
      const result = run()
      confirmClock(runner, result)
      return result
    } catch (thrown) {
      if (!(thrown instanceof Restart)) throw thrown
      const { change, note } = thrown
      const application = { ...runner.application, ...change }
      // the runs of tasks depend only on the clock, but a false symmetry may have caused runs that no real state has
      if ((change.clock ?? change.symmetry) === undefined) runner.application = application
      else runner = new Runner(application, prepared, runner.deadline)
      if (note !== undefined && !given.isSymmetryGuessed) notes.push(note)
    }
    return withRestarts(run)
  }
  try {
    const searched = withRestarts(() => searchAll(runner))
    if (searched.search.limit === undefined || searched.counterexample !== undefined) return { ...searched, notes }
    runner.extend(performance.now() + shareOfWalks * given.timeout)
    return { ...withRestarts(() => walk(runner, searched)), notes }
  } finally {
    giveBack()
  }
}
