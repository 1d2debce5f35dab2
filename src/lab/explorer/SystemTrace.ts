/**
 * Converts runs of systems of nodes to traces. It applies each event again with the semantics of the model, and
 * observes its effects.
 *
 * @since 0.1.0
 */
import { encode } from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Vocabulary } from "../../core/Protocol.js"
import { isClientHistory } from "../model/ClientHistory.js"
import type { Event } from "../model/Event.js"
import { describe } from "../model/Event.js"
import { unmarked } from "../model/internal/Flight.js"
import type { Envelope, Local, System, SystemModel } from "../model/SystemModel.js"
import * as Transitions from "../model/Transitions.js"
import { claimsOf, failureIn } from "./internal/claims.js"
import { judged, operationList } from "./internal/clients.js"
import { describeCut } from "./internal/cuts.js"
import { Messages } from "./internal/messages.js"
import { registerOperations } from "./internal/register.js"
import { effectsOf, follow, operate, widest } from "./internal/witness.js"
import type { Band, Found, Kind, Operation, Part, Step, Trace } from "./Trace.js"
import * as Value from "./Value.js"

/**
 * Creates the trace of a run. Throws a `RangeError` that names the first step that the model does not allow.
 *
 * @example
 * ```ts
 * import { RegisterModel } from "synod/catalogue"
 * import { Checker, NetworkModel, SystemTrace, TraceText } from "synod/lab"
 *
 * // two servers that do not copy from each other
 * const model = RegisterModel.singleCopyRegister({ servers: 2, clients: 2, network: NetworkModel.unordered() })
 * const violated = Checker.checkSystem(model).properties.find(({ verdict }) => verdict === "violated")
 * const trace = SystemTrace.make(model, { steps: violated?.trace ?? [], finding: `${violated?.name} is violated` })
 * console.log(TraceText.toText(trace))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  { finding, loop, steps }: Found<System<P, H>, Event<P>>
): Trace => {
  const states = steps.map(({ state }) => state)
  const messages = new Messages(model.network.kind === "set")
  for (const envelope of states[0]?.network ?? []) messages.send(envelope, 0)
  const operations: Array<Operation> = []
  const shown = steps.map((step, i): Step => {
    const { state } = step
    const before = states[i - 1]
    if (before === undefined) {
      const claims = claimsOf(model.properties, undefined, { event: "", state })
      return { kind: "start", label: "start", headline: "start", state: partsOf(model, state), claims }
    }

    const event = eventOf(widest(model, model.history), before, step, i)
    const effects = effectsOf(model, before, event)
    follow(messages, effects, event, before, state, i)
    operate(operations, effects, event, i)
    return {
      ...heading(event, state),
      state: partsOf(model, state),
      claims: claimsOf(model.properties, before, { event: describe(event), state }),
      answers: effects.answers
    }
  })
  return {
    title: model.name,
    finding,
    lanes: model.nodes,
    steps: shown,
    messages: messages.list(),
    bands: bandsOf(model.nodes, states),
    operations: [...judged(model, states, operations), ...registerOperations(states.map(({ history }) => history))],
    loop,
    failsAt: failureIn(shown, finding)
  }
}

/** Finds the event with this name that leads to this state. */
const eventOf = <P extends Vocabulary, H>(
  model: SystemModel<P, H>,
  before: System<P, H>,
  { event, state, taken }: {
    readonly event: string | Event<P> | undefined
    readonly state: System<P, H>
    readonly taken?: unknown
  },
  step: number
): Event<P> => {
  if (typeof event === "object") return event
  if (taken !== undefined) return taken as Event<P> // a random run of this model has taken it
  const candidates = Transitions.successors(model, before).filter((next) => describe(next.event) === event)
  const wanted = keyOf(model, state)
  const found = candidates.find(({ after }) => keyOf(model, after) === wanted)
  if (found !== undefined) return found.event
  throw new RangeError(`${model.name}: the model does not allow step ${step}: ${event ?? "an event without a name"}`)
}

/**
 * Returns a text that identifies a state. It ignores the marks of crashes, and the order of messages on an unordered
 * network.
 *
 * @internal
 */
export const keyOf = <P extends Vocabulary, H>({ network }: SystemModel<P, H>, system: System<P, H>): string => {
  const channel = ({ from, to }: Envelope<unknown>) => encode([from, to])
  const sortKey = network.kind === "ordered" ? channel : encode
  const keyed = system.network.map(unmarked).map((envelope) => [sortKey(envelope), envelope] as const)
  const inOrder = keyed.sort(([a], [b]) => a < b ? -1 : a > b ? 1 : 0).map(([, envelope]) => envelope)
  return encode({ ...system, network: inOrder })
}

// ---- display

const kinds: { readonly [tag in Event<Vocabulary>["_tag"]]: Kind } = {
  Deliver: "deliver",
  Ignore: "ignore",
  Drop: "drop",
  Duplicate: "duplicate",
  Request: "request",
  Fire: "timer",
  Durable: "durable",
  Crash: "crash",
  Restart: "restart",
  Partition: "partition",
  Heal: "heal",
  Stabilise: "stabilise",
  Tick: "tick",
  Round: "round"
}

const heading = <P extends Vocabulary, H>(
  event: Event<P>,
  state: System<P, H>
): Pick<Step, "kind" | "lane" | "label" | "headline"> => ({
  kind: kinds[event._tag],
  lane: laneOf(event),
  label: labelOf(event, state, Value.text),
  headline: labelOf(event, state, Value.gist)
})

const laneOf = <P extends Vocabulary>(event: Event<P>): string | undefined => {
  switch (event._tag) {
    case "Deliver":
    case "Ignore":
      return event.envelope.to
    case "Request":
    case "Fire":
    case "Durable":
    case "Crash":
    case "Restart":
      return event.node
    default:
      return undefined
  }
}

/**
 * Returns the label of an event that led to this system.
 *
 * @since 0.1.0
 * @category rendering
 */
export const label = <P extends Vocabulary, H>(event: Event<P>, after: System<P, H>): string =>
  labelOf(event, after, Value.text)

const labelOf = <P extends Vocabulary, H>(
  event: Event<P>,
  { cut }: System<P, H>,
  render: (value: Value.Value) => string
): string => {
  const shown = (value: unknown): string => typeof value === "string" ? value : render(Value.of(value))
  const passage = ({ from, message, to }: Envelope<unknown>): string => `${from} -> ${to} ${shown(message)}`
  switch (event._tag) {
    case "Deliver":
      return `deliver ${passage(event.envelope)}${choice(event.outcome)}`
    case "Ignore":
    case "Drop":
    case "Duplicate":
      return event.crashed === undefined
        ? `${kinds[event._tag]} ${passage(event.envelope)}`
        : `lose ${passage(event.envelope)} in the crash of ${event.crashed}`
    case "Request":
      return `request of client ${event.client} at ${event.node}: ${shown(event.request)}${choice(event.outcome)}`
    case "Fire":
      return `timer ${shown(event.timer)} of ${event.node}${choice(event.outcome)}`
    case "Partition":
      return cut === undefined ? describe(event) : `partition ${describeCut(cut)}`
    default:
      return describe(event)
  }
}

const choice = (outcome: number): string => outcome === 0 ? "" : ` (choice ${outcome})`

const partsOf = <P extends Vocabulary, H>(
  { clients, nodes }: SystemModel<P, H>,
  { clients: asking, cut, history, isStable, network, nodes: locals, used }: System<P, H>
): ReadonlyArray<Part> => [
  ...nodes.map((name, i): Part => ({ name, kind: "node", value: Value.of(shownOf(locals[i]!)) })),
  implied("network", network),
  ...(clients.length === 0 ? [] : [implied("clients", asking)]),
  ...(history === undefined
    ? []
    : [isClientHistory(history) ? implied("history", operationList(history)) : variable("history", history)]),
  implied("faults", used),
  implied("partition", cut === undefined ? "none" : describeCut(cut)),
  implied("isStable", isStable)
]

const variable = (name: string, value: unknown): Part => ({ name, kind: "variable", value: Value.of(value) })

const implied = (name: string, value: unknown): Part => ({ name, kind: "implied", value: Value.of(value) })

const bandsOf = <P extends Vocabulary, H>(
  nodes: ReadonlyArray<NodeId>,
  states: ReadonlyArray<System<P, H>>
): ReadonlyArray<Band> => [
  ...nodes.flatMap((lane, slot) =>
    spans(states, ({ nodes }) => nodes[slot]!.up ? undefined : `${lane} is down`)
      .map((span): Band => ({ ...span, kind: "crash", lane }))
  ),
  ...spans(states, ({ cut }) => cut === undefined ? undefined : `partition ${describeCut(cut)}`)
    .map((span): Band => ({ ...span, kind: "partition" }))
]

/** The ranges of steps during which `labelOf` returns the same label. */
const spans = <S>(
  states: ReadonlyArray<S>,
  labelOf: (state: S) => string | undefined
): ReadonlyArray<{ readonly label: string; readonly from: number; readonly until: number | undefined }> => {
  const labels = states.map(labelOf)
  return labels.flatMap((label, from) => {
    if (label === undefined || labels[from - 1] === label) return []
    const end = labels.findIndex((other, i) => i > from && other !== label)
    return [{ label, from, until: end < 0 ? undefined : end }]
  })
}

/** The numbering of requests is bookkeeping of the model. What waits for the disk is shown when it leaves. */
const shownOf = <P extends Vocabulary>(local: Local<P>) => {
  const writing = local.unfinished?.flatMap((one) => one._tag === "Frame" ? one.records : [])
  return { ...local, requests: undefined, unfinished: undefined, writing }
}
