/** A model that is being checked, whatever the type of its states. */
import type { Exploration, Limits, Progress, Report, Settings } from "../../../lab/checker/Checker.js"
import { start, startSystem } from "../../../lab/checker/Checker.js"
import type { Checkpoint } from "../../../lab/checker/Checkpoint.js"
import * as Checkpoints from "../../../lab/checker/Checkpoint.js"
import * as Walks from "../../../lab/checker/Walks.js"
import type { Port, Running, Sharing } from "../../../lab/checker/Workers.js"
import * as CheckWorkers from "../../../lab/checker/Workers.js"
import * as ActionTrace from "../../../lab/explorer/ActionTrace.js"
import * as SystemTrace from "../../../lab/explorer/SystemTrace.js"
import type { Found, Trace } from "../../../lab/explorer/Trace.js"
import type { Reader } from "../../../lab/model/Entry.js"
import type { Property } from "../../../lab/model/Property.js"
import { predicates } from "../../../lab/model/Property.js"
import { withLastClients } from "../../../lab/model/SystemModel.js"
import type { Predicate } from "./branches.js"

/** A model that is being checked, with any type of states. */
export interface Subject {
  readonly progress: () => Progress
  readonly run: (limits: Limits) => Report<unknown>
  /** Returns the state of the search, for `load` in another process. */
  readonly save: () => Checkpoint
  readonly load: (checkpoint: Checkpoint) => void
  /** Takes random runs, or continues them. Returns the last report with what they have found. */
  readonly walk: (seed: number, limits: Parameters<Walks.Walking<unknown>["run"]>[0]) => Walks.WalkReport<unknown>
  /** Returns the mean number of steps for each request in the random runs so far. */
  readonly stepsPerRequest: () => number
  readonly share: (others: ReadonlyArray<() => Port>, sharing: Sharing) => Running<unknown>
  /** Returns the trace for a property in the last report, for display, or undefined if it has none. */
  readonly view: (property: number) => Trace | undefined
  /** Returns the trace to the failure in the last report, or undefined if nothing failed. */
  readonly failure: () => Trace | undefined
  readonly predicates: ReadonlyArray<Predicate>
}

const subject = <S, R>(
  exploration: Exploration<S>,
  properties: ReadonlyArray<Property<S, R>>,
  make: (found: Found<S>) => Trace
): Subject => {
  let last: Report<S> | undefined
  let walking: Walks.Walking<S> | undefined
  return {
    progress: () => exploration.progress(),
    run: (limits) => last = exploration.run(limits),
    save: () => Checkpoints.save(exploration),
    load: (checkpoint) => Checkpoints.load(exploration, checkpoint),
    walk: (seed, limits) => {
      walking ??= Walks.start(exploration, seed)
      walking.run(limits)
      return last = walking.addTo(last!)
    },
    stepsPerRequest: () => walking?.stepsPerRequest() ?? 0,
    share: (others, sharing) => {
      const running = CheckWorkers.explore(exploration, others, sharing)
      return { ...running, report: running.report.then((report) => last = report) }
    },
    view: (property) => {
      const verdict = last?.properties[property]
      return verdict?.trace === undefined
        ? undefined
        : make({ steps: verdict.trace, loop: verdict.loop, finding: sentence(verdict) })
    },
    failure: () =>
      last?.failure === undefined
        ? undefined
        : make({ steps: last.failure.trace, finding: `${last.failure.place} threw: ${last.failure.reason}` }),
    predicates: properties.flatMap((property) =>
      (property.kind === "alwaysStep" ? [property.holds] : predicates(property))
        .map((holds) => ({ claim: property.name, code: String(holds) }))
    )
  }
}

/** Returns the verdict on a property as a line. */
export const sentence = (
  { assumptions, caveat, kind, name, reason, verdict }: Report<unknown>["properties"][number]
): string =>
  `${kind} ${name}: ${verdict}${reason === undefined ? "" : `: ${reason}`}${
    verdict === "holds" ? assuming(assumptions) : ""
  }` +
  (caveat === undefined ? "" : `, but ${caveat}`)

/** Returns the words that follow "holds". */
export const assuming = (assumptions: ReadonlyArray<string> | undefined): string =>
  assumptions === undefined ? "" : `, assuming that ${assumptions.join(", and that ")}`

/** Returns the line for what a model declares, and no run contains. */
export const neverLine = (names: ReadonlyArray<string>): string =>
  `never happened: ${names.slice(0, 12).join(", ")}${names.length > 12 ? `, and ${names.length - 12} more` : ""}`

/** Returns what to do with either kind of model. */
export const checking = (settings: Settings): Reader<Subject> => ({
  actions: (model) => subject(start(model, settings), model.properties, (found) => ActionTrace.make(model, found)),
  system: (model) =>
    subject(startSystem(model, settings), model.properties, (found) => {
      const isWalk = (found.steps[0]?.state.clients.length ?? 0) > model.clients.length
      return SystemTrace.make(isWalk ? withLastClients(model) : model, found)
    })
})

/** Returns the options that the search in another thread needs, as plain data. */
export const settingsOf = ({ coverage, exact, lean, order, strict, symmetry }: Settings): Settings => ({
  coverage,
  exact,
  lean,
  order,
  strict,
  symmetry
})
