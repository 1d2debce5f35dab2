/** Searches an application, first without faults and then with more. So a counterexample has as few as possible. */
import { getHeapStatistics } from "node:v8"
import { type Application, Restart } from "./Application.js"
import { Judge } from "./search/Judge.js"
import { type Counterexample, type Limit, Search } from "./search/Search.js"
import { Symmetry } from "./search/Symmetry.js"
import { Worlds } from "./search/Worlds.js"
import { Runner } from "./tasks/Runner.js"
import { borrow } from "./tasks/Sources.js"
import type { Prepared } from "./variables/prepare.js"
import { within } from "./watchdog.js"

export interface Exploration {
  readonly worlds: Worlds
  readonly judge: Judge
  /** The last search, and the number of faults in it. */
  readonly search: Pick<Search, "hasCuts" | "limit" | "states">
  readonly faults: number
  readonly counterexample: Counterexample | undefined
  /** Why the search has changed its settings. */
  readonly notes: ReadonlyArray<string>
}

/** The search gets this time after its deadline to end by itself. */
const graceMillis = 2_000

const exploreOnce = (runner: Runner, reachedLimit: () => Limit | undefined): Omit<Exploration, "notes"> => {
  const worlds = new Worlds(runner)
  const symmetry = new Symmetry(worlds, runner.application.symmetry)
  const judge = new Judge(worlds, symmetry)
  for (let faults = 0;; faults++) {
    let search: Exploration["search"] = { hasCuts: false, limit: undefined, states: 0 }
    const counterexample = within(
      Math.max(0, runner.deadline - performance.now()) + graceMillis,
      () => (search = new Search({ worlds, symmetry, judge }, faults, reachedLimit)).run(),
      (place) => {
        search.limit = "timeout"
        if (place !== undefined) runner.findings.unexplored.add(`${place} has not returned in time. End its loop`)
        return undefined
      }
    )
    if (counterexample !== undefined || search.limit !== undefined || faults === runner.application.maxFaults) {
      return { worlds, judge, search, faults, counterexample }
    }
  }
}

export const explore = (given: Application, prepared: Prepared): Exploration => {
  const deadline = performance.now() + given.timeout
  const reachedLimit = (): Limit | undefined => {
    const heap = getHeapStatistics()
    if (heap.used_heap_size > 0.7 * heap.heap_size_limit) return "limit of memory"
    return performance.now() > deadline ? "timeout" : undefined
  }
  const notes: Array<string> = []
  const giveBack = borrow()
  try {
    for (let application = given;;) {
      try {
        return { ...exploreOnce(new Runner(application, prepared, deadline), reachedLimit), notes }
      } catch (thrown) {
        if (!(thrown instanceof Restart)) throw thrown
        application = { ...application, ...thrown.change }
        if (thrown.note !== undefined) notes.push(thrown.note)
      }
    }
  } finally {
    giveBack()
  }
}
