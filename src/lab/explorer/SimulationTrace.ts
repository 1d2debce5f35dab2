/**
 * Converts runs of the simulator to traces, by replaying and observing a recording. A simulated run has thousands of
 * steps. A trace shows some of them, around the violation or at the end of the run, and says which.
 *
 * @since 0.1.0
 */
import type { Vocabulary } from "../../core/Protocol.js"
import type { Recording } from "../simulation/Recording.js"
import type { Scenario } from "../simulation/Scenario.js"
import type { Report } from "../simulation/Simulation.js"
import * as Simulation from "../simulation/Simulation.js"
import type { Passage, Sighting } from "./internal/spectator.js"
import { Spectator } from "./internal/spectator.js"
import { fromHistory } from "./Operations.js"
import type { Band, Message, Operation, Part, Step, Trace } from "./Trace.js"
import * as Value from "./Value.js"

/**
 * Options of `make`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  /** Maximum number of steps to show. Defaults to 200. */
  readonly steps?: number
}

/**
 * Replays a recording, and returns its trace together with the report of the replay. Throws `TapeMismatch`, like
 * `Simulation.replay`.
 *
 * @example
 * ```ts
 * import { writeFileSync } from "node:fs"
 * import { RaftScenario } from "synod/catalogue"
 * import { Simulation, SimulationTrace, TraceHtml } from "synod/lab"
 *
 * const scenario = RaftScenario.make({ nodes: 3, clients: 2 })
 * const { recording } = Simulation.run(scenario, { seed: 7, faults: "crash", duration: 5_000, calm: 5_000 })
 * const { trace } = SimulationTrace.make(scenario, recording, { steps: 100 }) // the last 100 steps
 * writeFileSync("run.html", TraceHtml.toHtml(trace))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <P extends Vocabulary>(
  scenario: Scenario<P>,
  recording: Recording,
  { steps: size = 200 }: Options = {}
): { readonly trace: Trace; readonly report: Report } => {
  const spectator = new Spectator(scenario)
  const report = Simulation.replay(spectator.scenario(), recording, spectator)
  spectator.catchUp()
  const { bands, passages, sightings, step: last } = spectator
  const { focus, operations } = operationsOf(spectator)
  const [violation] = report.violations
  const broken = violation?.property === "Linearizability" ? focus ?? last : last
  const until = Math.min(last, Math.max(size, broken + (size >> 2)))
  const window: Window = { from: Math.max(0, until - size), until }
  const shown = sightings.slice(window.from, until + 1)
  const parts = new Parts(scenario.nodes)
  const [summary, ...why] = violation?.detail.split("\n") ?? []
  const explained = why.length === 0 ? {} : { explanation: why.join("\n") }
  const trace: Trace = {
    title: `${recording.scenario}, seed ${recording.seed}`,
    finding: [
      violation === undefined
        ? "every property held"
        : `${violation.property} violated at ${violation.atMillis} ms: ${summary}`,
      ...(shown.length === sightings.length ? [] : [`steps ${window.from} to ${until} of ${last} are shown`])
    ].join("; "),
    lanes: scenario.nodes,
    steps: shown.map((sighting, i): Step => ({
      ...heading(sighting, i, window),
      state: parts.of(sighting),
      claims: violation === undefined ? [] : [{
        name: violation.property,
        isInvariant: true,
        ...window.from + i < broken ? { holds: true } : { holds: false, ...explained }
      }],
      answers: i === 0 ? undefined : sighting.answers
    })),
    messages: passages.flatMap((passage) => messageIn(window, passage)),
    bands: bands.flatMap((band) => bandIn(window, band)),
    operations: operations.flatMap((operation) => operationIn(window, operation)),
    loop: undefined,
    failsAt: violation === undefined ? undefined : index(window, broken)
  }
  return { trace, report }
}

/** Returns the operations of the clients, and the step in which an operation returned that no order explains. */
const operationsOf = <P extends Vocabulary>(
  { operations, session, step, stepOf }: Spectator<P>
): { readonly operations: ReadonlyArray<Operation>; readonly focus: number | undefined } => {
  const seen = session?.seen
  if (seen === undefined) return { operations, focus: undefined }
  const found = fromHistory(seen.history(), (position) => stepOf[position] ?? step, seen.judge())
  return { operations: found, focus: found.find(({ isViolation }) => isViolation)?.returned }
}

const heading = (
  { at, content, kind, lane, description }: Sighting,
  i: number,
  { from }: Window
): Pick<Step, "kind" | "lane" | "label" | "headline"> => {
  const time = `${(at / 1000).toFixed(3)} ms`
  if (i === 0) {
    const label = from === 0 ? "start" : `${time}: ${from} steps before this are not shown`
    return { kind: "start", label, headline: label }
  }
  const said = (render: (value: Value.Value) => string): string =>
    content === undefined
      ? description
      : `${description} ${typeof content === "string" ? content : render(Value.of(content))}`
  return { kind, lane, label: `${time}: ${said(Value.text)}`, headline: said(Value.gist) }
}

/** Converts the states of nodes to parts. Equal states are converted only once. */
class Parts {
  private readonly trees = new Map<unknown, Value.Value>()

  constructor(private readonly lanes: ReadonlyArray<string>) {}

  of({ at, states }: Sighting): ReadonlyArray<Part> {
    return [
      ...this.lanes.map((name, i): Part => ({ name, kind: "node", value: this.treeOf(states[i]) })),
      { name: "virtual microseconds", kind: "implied", value: at }
    ]
  }

  private treeOf(state: unknown): Value.Value {
    const known = this.trees.get(state)
    if (known !== undefined) return known
    const tree = state === undefined ? "down" : Value.of(state)
    this.trees.set(state, tree)
    return tree
  }
}

// ---- the visible steps

/** The steps of the run that are shown. The first one is the start of the trace. */
interface Window {
  readonly from: number
  readonly until: number
}

/** Converts a step of the run to a step of the trace. */
const index = ({ from }: Window, step: number): number => Math.max(0, step - from)

/** Returns undefined for an end after the last visible step. */
const endIn = (window: Window, step: number | undefined): number | undefined =>
  step === undefined || step > window.until ? undefined : index(window, step)

/** Whether something that lasted from `begin` to `end` is visible. */
const isIn = ({ from, until }: Window, begin: number, end: number | undefined): boolean =>
  begin <= until && (end === undefined || end > from)

const messageIn = (
  window: Window,
  { content, ended, fate, origin, sent, ...rest }: Passage
): ReadonlyArray<Message> => {
  // a message that was sent before the window and never arrives is not shown
  if (!isIn(window, sent, ended) || (ended === undefined && sent < window.from)) return []
  const end = endIn(window, ended)
  return [{
    ...rest,
    content: Value.of(content),
    origin: index(window, origin),
    sent: index(window, sent),
    ended: end,
    fate: end === undefined ? "inFlight" : fate
  }]
}

const bandIn = (window: Window, band: Band): ReadonlyArray<Band> =>
  isIn(window, band.from, band.until)
    ? [{ ...band, from: index(window, band.from), until: endIn(window, band.until) }]
    : []

const operationIn = (window: Window, operation: Operation): ReadonlyArray<Operation> => {
  const { invoked, point, returned, ...rest } = operation
  if (!isIn(window, invoked, returned) || (returned === undefined && invoked < window.from)) return []
  const isPlaced = point !== undefined && point >= window.from && point <= window.until
  const { order, ...unplaced } = rest
  return [{
    ...unplaced,
    invoked: index(window, invoked),
    returned: endIn(window, returned),
    ...(isPlaced ? { point: index(window, point), order } : {})
  }]
}
