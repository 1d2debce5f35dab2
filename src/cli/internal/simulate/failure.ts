/** Chooses the failure that `synod simulate` shows, shrinks it, and describes it. */
import type { Opened } from "../../../lab/catalogue/scenarios/Catalog.js"
import { clockAdvice } from "../../../lab/checker/internal/durations.js"
import * as SimulationTrace from "../../../lab/explorer/SimulationTrace.js"
import { effectLines } from "../../../lab/explorer/Text.js"
import { steadyClocks } from "../../../lab/simulation/internal/Limits.js"
import type { Recording } from "../../../lab/simulation/Recording.js"
import * as Shrink from "../../../lab/simulation/Shrink.js"
import type { Outcome } from "./seeds.js"

/** The effort for shrinking one failure. It counts events and not time, so that the result is the same on every machine. */
const eventsForShrinking = 1_000_000
const fewestRuns = 20
const mostRuns = 1_000

/** The number of failures that are shrunk in search of one within the model. */
const maxCandidates = 3

/** Only the end of a longer run is printed, and only the start of a longer line. Its page has more. */
const maxSteps = 40
const maxLine = 300

/** Returns a shrunk failure: one within the model, apart from liars, if there is any, and otherwise the first. */
export const shrinkFailure = (scenario: Opened, { failures, withinModel }: Outcome): Shrink.Shrunk | undefined => {
  const propertyOf = ({ outcome }: Recording) => outcome.violations[0]?.property
  const distinct = failures.filter((one, i) =>
    failures.findIndex((other) => propertyOf(other) === propertyOf(one)) === i
  )
  let first: Shrink.Shrunk | undefined
  for (const recording of withinModel === undefined ? distinct.slice(0, maxCandidates) : [withinModel]) {
    const runs = Math.floor(eventsForShrinking / Math.max(1, recording.outcome.events))
    const maxRuns = Math.max(fewestRuns, Math.min(mostRuns, runs))
    const shrunk = scenario.use((one) => Shrink.shrink(one, recording, { maxRuns }))
    if (shrunk.beyond.every((breach) => breach === "liars")) return shrunk
    first ??= shrunk
  }
  return first
}

/** Returns the lines for the last steps of a run: each event, followed by its messages, changes and answers. */
export const stepsOf = (scenario: Pick<Opened, "use">, recording: Recording): ReadonlyArray<string> => {
  const { trace } = scenario.use((one) => SimulationTrace.make(one, recording, { steps: maxSteps }))
  return trace.steps.flatMap(({ label }, i) => {
    if (i === 0 && label !== "start") return `${label}; add --html FILE to the command below to draw more`
    return [label, ...effectLines(trace, i).map((line) => `    ${line}`)]
  }).map((line) => line.length > maxLine ? `${line.slice(0, maxLine)}...` : line)
}

/** What a failure can need beyond its model. */
type Breach = Shrink.Shrunk["beyond"][number]

const breaches: { readonly [B in Breach]: string } = {
  liars: "a node that lies",
  crashes: "more crashes than `faults.crashes`",
  restarts: "more restarts than `faults.restarts`",
  drops: "more lost messages than `network` and `faults` allow",
  duplicates: "more duplicated messages than `faults.duplicates`",
  order: "messages that overtake each other on an ordered network",
  timers: "more timeouts than `faults.timers`",
  inFlightAtCrash: "a crash that loses messages in flight, which `inFlightAtCrash` keeps",
  durability: "a write that takes time, although `durability` is atomic",
  time: "delays or clocks that `time` does not allow",
  patience: "a client that gives up, or asks a node that is down",
  history: "a delivery that its receiver ignores, which the checker keeps out of `history`"
}

/** Returns the sentence for a failure that needs these breaches of its model. */
export const describeBeyond = (beyond: ReadonlyArray<Breach>): string => {
  if (beyond.length === 0) return "This failure needs only faults that the model declares."
  if (beyond.every((breach) => breach === "liars")) {
    return "This failure needs a node that lies, and otherwise only faults that the model declares."
  }
  const needs = beyond.map((breach) => breaches[breach]).join("; ")
  return `This failure needs faults beyond those that the model declares: ${needs}. To leave them out, pass --faults declared.`
}

/** Whether the run of a ready workload needs timers that do not keep their durations. Shrinking has removed needless faults. */
const needsBadClocks = ({ workload }: Opened, { plan }: Recording): boolean =>
  workload !== undefined && workload.clockDrift === undefined &&
  Object.entries(plan).some(([kind, rate]) => rate > 0 && kind in steadyClocks)

/** Returns what a failure needs besides the faults of its model. */
export const noteOn = (scenario: Opened, recording: Recording, beyond: ReadonlyArray<Breach>): string =>
  needsBadClocks(scenario, recording)
    ? `This failure needs timers that do not keep their durations. ${clockAdvice}.`
    : describeBeyond(beyond)
