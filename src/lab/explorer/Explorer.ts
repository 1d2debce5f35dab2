/**
 * Explores a state space step by step. A place is identified by the numbers of the choices that lead to it: first the
 * initial state, then one event per step. So its path stays valid as long as the model does not change.
 *
 * @since 0.1.0
 */
import { encode } from "../../core/Canonical.js"
import type { Vocabulary } from "../../core/Protocol.js"
import type { Exploration, Report } from "../checker/Checker.js"
import { Refusal, start, startSystem } from "../checker/Checker.js"
import * as Walks from "../checker/Walks.js"
import type { ActionModel } from "../model/ActionModel.js"
import type { Event } from "../model/Event.js"
import { describe } from "../model/Event.js"
import { type System, type SystemModel, withLastClients } from "../model/SystemModel.js"
import * as Transitions from "../model/Transitions.js"
import * as ActionTrace from "./ActionTrace.js"
import { describe as describeChange, difference } from "./Difference.js"
import { claimsOf, firstViolations } from "./internal/claims.js"
import * as SystemTrace from "./SystemTrace.js"
import type { Claim, Found, Trace } from "./Trace.js"
import * as Value from "./Value.js"

/**
 * An event that may come next. Its number is its index in `Place.next`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Choice {
  readonly label: string
  /** Names of the invariants that held before this event and do not hold after it. */
  readonly breaks: ReadonlyArray<string>
  /** Whether the event changes nothing. */
  readonly isIdle: boolean
  /** Whether the event leaves the model's boundary. A check does not go there. */
  readonly isBeyond: boolean
}

/**
 * A place in a state space: the run that leads to it, and the events that may come next.
 *
 * @since 0.1.0
 * @category models
 */
export interface Place {
  readonly path: ReadonlyArray<number>
  readonly trace: Trace
  readonly next: ReadonlyArray<Choice>
  /** Number of initial states. */
  readonly initials: number
}

/**
 * A run that violates a property.
 *
 * @since 0.9.0
 * @category models
 */
export interface Violation {
  readonly name: string
  /** The place at which the run ends. */
  readonly path: ReadonlyArray<number>
  /** For an infinite run: the step to whose state it returns. */
  readonly loop: number | undefined
}

/**
 * A state space that can be explored.
 *
 * @since 0.1.0
 * @category models
 */
export interface Explorer {
  readonly name: string
  /** Returns the place with this path, or an error message. */
  readonly visit: (path: ReadonlyArray<number>) => Place | string
  /**
   * Returns a run for each property that a bounded search finds violated: first breadth first, and then by random walks.
   * Finding none proves nothing. `spent` returns the share of the caller's time that has passed, and 1 ends the search.
   *
   * @since 0.9.0
   */
  readonly violations: (spent?: () => number) => ReadonlyArray<Violation>
}

/**
 * Maximum number of events in a path. Visiting a place repeats each of its events.
 *
 * @since 0.1.0
 * @category constants
 */
export const longestPath = 1_000

/** The bounds of the search for violations. */
const maxStates = 200_000
const walks = { walks: 2_000, seed: 1 }

/** A state space of either kind of model. */
interface Space<S, E> {
  readonly name: string
  readonly initial: ReadonlyArray<S>
  readonly successors: (state: S) => ReadonlyArray<Successor<S, E>>
  readonly claims: (before: S | undefined, event: string, state: S) => ReadonlyArray<Claim>
  readonly trace: (found: Found<S, E>) => Trace
  readonly start: () => Exploration<S>
  /** Returns equal texts for a state and for the checker's form of it. */
  readonly keyOf: (state: S) => string
}

interface Successor<S, E> {
  readonly event: string | E
  readonly name: string
  readonly label: string
  readonly state: S
  readonly isBeyond: boolean
}

/**
 * Creates the explorer of a system of nodes.
 *
 * @example
 * ```ts
 * import { RegisterModel } from "synod/catalogue"
 * import { Explorer, NetworkModel } from "synod/lab"
 *
 * const model = RegisterModel.singleCopyRegister({ servers: 1, clients: 2, network: NetworkModel.unordered() })
 * const place = Explorer.ofSystem(model).visit([0]) // the first initial state
 * if (typeof place !== "string") console.log(place.next.map(({ label }) => label))
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const ofSystem = <P extends Vocabulary, H>(given: SystemModel<P, H>): Explorer => {
  const model = withLastClients(given)
  return explorer<System<P, H>, Event<P>>({
    name: model.name,
    initial: Transitions.initial(model),
    successors: (state) =>
      Transitions.successors(model, state).map(({ after, event }) => ({
        event,
        name: describe(event),
        label: SystemTrace.label(event, after),
        state: after,
        isBeyond: !Transitions.isInside(model, after)
      })),
    claims: (before, event, state) => claimsOf(model.properties, before, { event, state }),
    trace: (found) => SystemTrace.make(model, found),
    start: () => startSystem(given, { exhaustive: false }),
    keyOf: (state) => SystemTrace.keyOf(model, { ...state, clients: state.clients.slice(0, given.clients.length) })
  })
}

/**
 * Creates the explorer of a model with variables and guarded actions.
 *
 * @example
 * ```ts
 * import { ActionModel, Explorer } from "synod/lab"
 *
 * const coin = ActionModel.make<{ readonly side: "heads" | "tails" }>({
 *   name: "coin",
 *   initial: [{ side: "heads" }],
 *   actions: [{ name: "flip", reads: ["side"], step: ({ side }) => [{ side: side === "heads" ? "tails" : "heads" }] }],
 *   properties: []
 * })
 * const place = Explorer.ofActions(coin).visit([0, 0]) // the first initial state, and then its first event
 * if (typeof place !== "string") console.log(place.trace.steps.at(-1)?.state)
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const ofActions = <V extends { readonly [name: string]: unknown }>(model: ActionModel<V>): Explorer =>
  explorer<V, never>({
    name: model.name,
    initial: model.initial,
    successors: (state) =>
      model.actions.flatMap(({ name, step }) =>
        step(state).map((assignment) => {
          const after = { ...state, ...assignment }
          const changes = difference(Value.of(state), Value.of(after), "").map(describeChange)
          return {
            event: name,
            name,
            label: changes.length === 0 ? name : `${name}: ${changes.join(", ")}`,
            state: after,
            isBeyond: model.boundary?.(after) === false
          }
        })
      ),
    claims: (before, event, state) => claimsOf(model.properties, before, { event, state }),
    trace: (found) => ActionTrace.make(model, found),
    start: () => start(model, { exhaustive: false }),
    keyOf: encode
  })

const explorer = <S, E>(space: Space<S, E>): Explorer => ({
  name: space.name,
  violations: (spent = () => 0) => violationsOf(space, spent),
  visit: (path) => {
    const [first, ...rest] = path
    const state = space.initial[first ?? -1]
    if (state === undefined) {
      return `there is no initial state ${first ?? "without a number"}: the model has ${space.initial.length}`
    }
    if (rest.length > longestPath) {
      return `a path may have at most ${longestPath} events, but this one has ${rest.length}`
    }
    const steps: Array<Found<S, E>["steps"][number]> = [{ event: undefined, state }]
    for (const [i, number] of rest.entries()) {
      const successors = space.successors(steps.at(-1)!.state)
      const next = successors[number]
      if (next === undefined) return `there is no event ${number} at step ${i + 1}: the model has ${successors.length}`
      steps.push(next)
    }
    const last = steps.at(-1)!.state
    return {
      path,
      trace: withFinding(space.trace({ steps })),
      next: space.successors(last).map((successor) => choice(space, last, successor)),
      initials: space.initial.length
    }
  }
})

/** Names the invariants that the run has violated, also if they are true again. */
const withFinding = (trace: Trace): Trace => {
  const violated = [...firstViolations(trace.steps)]
  if (violated.length === 0) return trace
  const finding = violated.map(([name, step]) => `${name} is violated in step ${step}`).join("; ")
  return { ...trace, finding, failsAt: violated[0]![1] }
}

const violationsOf = <S, E>(space: Space<S, E>, spent: () => number): ReadonlyArray<Violation> => {
  const runsOf = ({ properties }: Report<S>): ReadonlyArray<Violation> =>
    properties.flatMap(({ loop, name, trace, verdict }) => {
      const path = verdict === "violated" && trace !== undefined ? pathOf(space, trace) : undefined
      return path === undefined ? [] : [{ name, path, loop }]
    })
  try {
    const report = space.start().run({ maxStates, isInterrupted: () => spent() >= 0.5 })
    const found = runsOf(report)
    if (found.length > 0 || report.complete) return found
    return runsOf(Walks.run(space.start(), { ...walks, isInterrupted: () => spent() >= 1 }))
  } catch (error) {
    if (error instanceof Refusal) return [] // a model that cannot be checked can still be explored
    throw error
  }
}

/** Returns the path of a run of the checker, or undefined if it has none. */
const pathOf = <S, E>(space: Space<S, E>, steps: Found<S>["steps"]): ReadonlyArray<number> | undefined => {
  if (steps.length > longestPath + 1) return undefined
  const path: Array<number> = []
  let next: ReadonlyArray<{ readonly name?: string; readonly state: S }> = space.initial.map((state) => ({ state }))
  for (const { event, state } of steps) {
    const key = space.keyOf(state)
    const fitting = [...next.keys()].filter((i) => space.keyOf(next[i]!.state) === key)
    // the checker adds a number to the name of an action with several results
    const number = fitting.find((i) => next[i]!.name === event) ?? fitting[0]
    if (number === undefined) return undefined
    path.push(number)
    next = space.successors(next[number]!.state)
  }
  return path
}

const choice = <S, E>(space: Space<S, E>, before: S, { isBeyond, label, name, state }: Successor<S, E>): Choice => {
  const held = new Map(space.claims(undefined, "", before).map(({ holds, name }) => [name, holds]))
  const broken = space.claims(before, name, state).filter((claim) =>
    claim.isInvariant && !claim.holds && held.get(claim.name) !== false
  )
  return {
    label,
    breaks: broken.map(({ name }) => name),
    isIdle: encode(before) === encode(state),
    isBeyond
  }
}
