/**
 * A run as data: the scenario, the faults, the choices and the result. In a file it is one JSON object with one line
 * for each stream of choices.
 *
 * @since 0.1.0
 */
import type { Tape } from "../../core/Tape.js"
import { decodeStreams, MalformedTape } from "../../core/TapeJson.js"
import type { FaultKind, FaultPlan, Strategy } from "./Faults.js"
import * as Faults from "./Faults.js"
import type { Assumption, Parameters, Violation } from "./Scenario.js"
import { assumptions } from "./Scenario.js"

/**
 * @since 0.1.0
 * @category models
 */
export interface Recording {
  /** The name of the scenario. `parameters` are the values from which it was created. */
  readonly scenario: string
  readonly parameters: Parameters
  /** The original seed. Shrinking does not change it. */
  readonly seed: number
  readonly faults: FaultKind
  readonly plan: FaultPlan
  /** Virtual milliseconds with faults. `calm` are the virtual milliseconds after them. */
  readonly duration: number
  readonly calm: number
  readonly eventBudget: number
  /**
   * The maximum number of Byzantine nodes, if it is not that of the scenario.
   *
   * @since 0.8.0
   */
  readonly liars?: number | undefined
  /**
   * The strategy with which the seed chose the plan. Older tapes have none, which means `random`.
   *
   * @since 0.8.0
   */
  readonly strategy?: Strategy | undefined
  /**
   * The assumptions of its model that the run keeps. By default it keeps none.
   *
   * @since 0.8.0
   */
  readonly keeps?: ReadonlyArray<Assumption> | undefined
  readonly outcome: {
    readonly events: number
    readonly traceHash: string
    readonly violations: ReadonlyArray<Violation>
  }
  readonly tape: Tape
}

/** The version of the file format. It changes when the meaning of a line changes. */
const version = 1

/**
 * Returns the recording as the text of a file.
 *
 * @example
 * ```ts
 * import { writeFileSync } from "node:fs"
 * import { RaftScenario } from "synod/catalogue"
 * import { Recording, Simulation } from "synod/lab"
 *
 * const scenario = RaftScenario.make({ nodes: 3, clients: 2 })
 * const { recording } = Simulation.run(scenario, { seed: 7, faults: "crash", duration: 5_000, calm: 5_000 })
 * writeFileSync("raft-7.json", Recording.encode(recording)) // for `synod replay`
 * ```
 *
 * @since 0.1.0
 * @category encoding
 */
export const encode = ({ tape, ...rest }: Recording): string => {
  const fields = Object.entries({ format: "synod-tape", version, ...rest })
    .filter(([, value]) => value !== undefined).map(
      ([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`
    )
  const streams = Object.entries(tape.streams).map(([path, stream]) =>
    `${JSON.stringify(path)}:${JSON.stringify(stream)}`
  )
  return `{${fields.join(",\n")},\n"streams":{\n${streams.join(",\n")}\n}}\n`
}

/**
 * Reads the text of a file. Returns a `MalformedTape` if it is not a valid recording.
 *
 * @example
 * ```ts
 * import { readFileSync } from "node:fs"
 * import { Recording } from "synod/lab"
 *
 * const recording = Recording.decode(readFileSync("raft-7.json", "utf8"))
 * if (recording instanceof Error) console.error(recording.message)
 * else console.log(recording.scenario, recording.outcome.violations)
 * ```
 *
 * @since 0.1.0
 * @category decoding
 */
export const decode = (text: string): Recording | MalformedTape => {
  let json: unknown
  try {
    json = JSON.parse(text)
  } catch (error) {
    return new MalformedTape("$", `is not JSON: ${error instanceof Error ? error.message : String(error)}`)
  }
  if (!isObject(json) || json["format"] !== "synod-tape") {
    return new MalformedTape("format", "is not \"synod-tape\"")
  }
  if (json["version"] !== version) {
    return new MalformedTape("version", `is ${JSON.stringify(json["version"])}, this program reads ${version}`)
  }
  const tape = decodeStreams(json["streams"])
  if (tape instanceof MalformedTape) return tape
  const flaw = Object.entries(fields).find(([name, holds]) => !holds(json[name]))
  if (flaw !== undefined) return new MalformedTape(flaw[0], `is missing or wrong: ${JSON.stringify(json[flaw[0]])}`)
  if (json["duration"] === 0 && json["calm"] === 0) {
    return new MalformedTape("duration", "is 0, and so is calm, so the run has no time")
  }
  const { format: _format, streams: _streams, version: _version, ...rest } = json
  const whole = rest as Omit<Recording, "tape"> // each field was checked above
  // kinds of faults that are newer than the file did not occur
  return { ...whole, plan: { ...Faults.none, ...whole.plan }, tape }
}

const isObject = (value: unknown): value is { readonly [key: string]: unknown } =>
  typeof value === "object" && value !== null && !Array.isArray(value)

const isCount = (value: unknown): boolean => typeof value === "number" && Number.isSafeInteger(value) && value >= 0

/**
 * Returns whether a value is a valid duration of a phase: at most a day in virtual milliseconds, as on the command
 * line.
 */
// `isCount` checked that it is a number
const isSpan = (value: unknown): boolean => isCount(value) && (value as number) <= 86_400_000

const isPlan = (value: unknown): boolean =>
  isObject(value) &&
  Object.entries(value).every(([kind, rate]) =>
    Object.hasOwn(Faults.none, kind) && typeof rate === "number" && rate >= 0 && rate <= 1
  )

const isViolation = (value: unknown): boolean =>
  isObject(value) && typeof value["property"] === "string" && typeof value["detail"] === "string" &&
  isCount(value["atMillis"])

const isOutcome = (value: unknown): boolean =>
  isObject(value) && isCount(value["events"]) && typeof value["traceHash"] === "string" &&
  Array.isArray(value["violations"]) && value["violations"].every(isViolation)

/** Checks for the values of each field. */
const fields: { readonly [K in Exclude<keyof Recording, "tape">]-?: (value: unknown) => boolean } = {
  scenario: (value) => typeof value === "string",
  parameters: (value) =>
    isObject(value) && Object.values(value).every((one) => typeof one === "string" || Number.isFinite(one)),
  seed: Number.isSafeInteger,
  faults: (value) => Faults.names.some((name) => name === value),
  plan: isPlan,
  duration: isSpan,
  calm: isSpan,
  eventBudget: (value) => isCount(value) && value !== 0,
  liars: (value) => value === undefined || isCount(value),
  strategy: (value) => value === undefined || Faults.strategies.some((name) => name === value),
  keeps: (value) => value === undefined || (Array.isArray(value) && value.every((one) => assumptions.includes(one))),
  outcome: isOutcome
}
