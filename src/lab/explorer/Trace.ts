/**
 * The data of a trace: the steps of a run with the state after each, the messages between the steps, and the values of
 * the properties. `Text`, `Mermaid`, `ShiViz`, `Itf` and `Html` format traces. `SystemTrace`, `ActionTrace` and
 * `SimulationTrace` create them.
 *
 * A step is identified by its index in `steps`. Step 0 is the initial state.
 *
 * @since 0.1.0
 */
import type { Change } from "./Difference.js"
import { difference } from "./Difference.js"
import type { Value } from "./Value.js"
import { text } from "./Value.js"

/**
 * The kind of event in a step.
 *
 * @since 0.1.0
 * @category models
 */
export type Kind =
  | "start"
  | "deliver"
  | "ignore"
  | "drop"
  | "duplicate"
  | "request"
  | "timer"
  | "durable"
  | "crash"
  | "restart"
  | "partition"
  | "heal"
  | "fault"
  | "stabilise"
  | "tick"
  | "round"
  | "action"

/**
 * A part of a state. A `node` has a lane. An `implied` part follows from the events, such as the messages in flight,
 * and is not listed among the changes of a step.
 *
 * @since 0.1.0
 * @category models
 */
export interface Part {
  readonly name: string
  readonly kind: "node" | "variable" | "implied"
  readonly value: Value
}

/**
 * Whether the predicate of a property is true in a step's state, or for the step itself if the property is about steps.
 * The predicate of an invariant must be true in every step. `thrown` is the error message if the predicate threw. It
 * then counts as false.
 *
 * @since 0.1.0
 * @category models
 */
export interface Claim {
  readonly name: string
  readonly isInvariant: boolean
  readonly holds: boolean
  readonly thrown?: string | undefined
  /**
   * Why an invariant is false, in one or more lines.
   *
   * @since 0.9.0
   */
  readonly explanation?: string | undefined
}

/**
 * A step of a run: its event and the state after it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Step {
  readonly kind: Kind
  readonly label: string
  /** The label with a shortened message. */
  readonly headline: string
  /** The lane in which the step happens. Missing if it concerns all lanes, or none. */
  readonly lane?: string | undefined
  readonly state: ReadonlyArray<Part>
  readonly claims: ReadonlyArray<Claim>
  /**
   * The answers that clients get in this step. `reply` is undefined if a crash has ended the request.
   *
   * @since 0.9.0
   */
  readonly answers?: ReadonlyArray<{ readonly client: string; readonly reply: Value | undefined }> | undefined
}

/**
 * A message. It is sent in one step and ends in another, unless it is still in flight at the end.
 *
 * `isCopy` means that the network duplicated another message, or delivers it again. `origin` is the step in which a
 * node sent the original.
 *
 * @since 0.1.0
 * @category models
 */
export interface Message {
  readonly from: string
  readonly to: string
  readonly content: Value
  readonly origin: number
  readonly sent: number
  readonly ended: number | undefined
  readonly fate: "delivered" | "ignored" | "lost" | "inFlight"
  readonly isCopy: boolean
}

/**
 * The time during which a node was down, or during which a partition lasted. `until` is the step that ended it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Band {
  readonly kind: "crash" | "partition"
  readonly label: string
  /** The lane of the node that was down. */
  readonly lane?: string | undefined
  readonly from: number
  readonly until: number | undefined
}

/**
 * A request of a client and its reply. If a check found an order that explains the history, `point` is the step after
 * which the operation takes effect, and `order` is its position. If it found none, `isViolation` marks the operation
 * whose result cannot be explained.
 *
 * @since 0.1.0
 * @category models
 */
export interface Operation {
  readonly client: string
  readonly request: string
  readonly reply: string | undefined
  readonly invoked: number
  /** Undefined if the operation is still open at the end, or if its outcome is unknown. */
  readonly returned: number | undefined
  readonly point?: number | undefined
  readonly order?: number | undefined
  readonly isViolation: boolean
}

/**
 * A run with everything that a page or a file shows of it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Trace {
  readonly title: string
  /** The finding in one sentence: the property and its verdict. */
  readonly finding: string | undefined
  /** In display order. */
  readonly lanes: ReadonlyArray<string>
  readonly steps: ReadonlyArray<Step>
  readonly messages: ReadonlyArray<Message>
  readonly bands: ReadonlyArray<Band>
  readonly operations: ReadonlyArray<Operation>
  /** For an infinite run: the step to whose state it returns. If this is the last step, the run stays there. */
  readonly loop: number | undefined
  /**
   * The step at which the run fails. Its page opens there, and not at the start.
   *
   * @since 0.8.0
   */
  readonly failsAt?: number | undefined
}

/**
 * The run that a search found, in the form of the checker's verdicts.
 *
 * @since 0.1.0
 * @category models
 */
export interface Found<S, E = never> {
  readonly steps: ReadonlyArray<{ readonly event: string | E | undefined; readonly state: S }>
  readonly loop?: number | undefined
  readonly finding?: string | undefined
}

/**
 * Returns the changes of the state in a step, by part. Returns none for the initial state.
 *
 * @since 0.1.0
 * @category inspecting
 */
export const changes = (trace: Trace, step: number): ReadonlyArray<Change> => {
  if (step === 0) return []
  const before = new Map(trace.steps[step - 1]!.state.map(({ name, value }) => [name, value]))
  return trace.steps[step]!.state.flatMap(({ kind, name, value }) =>
    kind === "implied" ? [] : difference(before.get(name), value, name)
  )
}

/**
 * Returns a line for each answer that a client gets in a step.
 *
 * @since 0.9.0
 * @category rendering
 */
export const answerLines = ({ answers = [] }: Step): ReadonlyArray<string> =>
  answers.map(({ client, reply }) => `${client} gets ${reply === undefined ? "no answer" : text(reply)}`)

/**
 * Describes how an infinite run continues after its last step. Returns undefined for a finite run.
 *
 * @since 0.1.0
 * @category rendering
 */
export const continuation = ({ loop, steps }: Trace): string | undefined =>
  loop === undefined
    ? undefined
    : loop === steps.length - 1
    ? "stays in this state forever"
    : `repeats forever from the state of step ${loop}`
