/** Runs random walks through the states of a model, and repeats them by name. */
import type * as Choice from "../../../../core/Choice.js"
import { Refusal } from "../Refusal.js"
import type { Explored } from "../search/exploration.js"
import type { Entry } from "../search/Frontier.js"
import type { Visit } from "../search/Replay.js"
import { Thrown } from "../space/ModelError.js"
import { StateTable } from "../tables/StateTable.js"
import type { Offer, Pick } from "./EnabledSteps.js"
import { Offers } from "./EnabledSteps.js"
import type { Menu, Strategy } from "./Strategy.js"

/** A decided property by its index, or -1 if a function of the model threw, with the steps that led there. */
export interface Violation {
  readonly property: number
  readonly thrown: Thrown | undefined
  readonly picks: ReadonlyArray<Pick>
}

export class Walker<S> {
  readonly visited = new StateTable(false)
  readonly coverage = new Map<string, number>()
  steps = 0
  private readonly offers: Offers
  private readonly claims: Explored<S, unknown>["claims"]

  constructor(private readonly explored: Explored<S, unknown>) {
    const { settings, space } = explored
    space.beginLabels?.()
    if (settings.symmetry === true) {
      throw new Refusal(
        "unsupported",
        "symmetry",
        "random walks visit states, but symmetry visits orbits: walk without symmetry"
      )
    }
    this.offers = new Offers(space)
    this.claims = explored.freshClaims(true)
  }

  get generated(): number {
    return this.offers.generated
  }

  /** Whether the finding is a violation. A witness of `sometimes` is not one. */
  isViolation(property: number, thrown: Thrown | undefined): boolean {
    return this.explored.properties[property]!.kind !== "sometimes" || thrown !== undefined
  }

  /**
   * Runs one walk of at most `maxSteps` steps. Calls `settled` for each newly decided property. Returns the number of
   * steps.
   */
  walk(
    choice: Choice.Choice,
    strategy: Strategy,
    maxSteps: number,
    settled: (violation: Violation) => void
  ): { readonly length: number; readonly isFailed: boolean } {
    const { claims, visited } = this
    const picks: Array<Pick> = []
    const known = claims.findings.map((finding) => finding !== undefined)
    const tell = (): void => {
      for (const [property, finding] of claims.findings.entries()) {
        if (finding === undefined || known[property]) continue
        known[property] = true
        settled({ property, thrown: finding.thrown, picks: [...picks] })
      }
    }
    try {
      const initial = this.offers.initial()
      strategy.begin(choice)
      let at = this.take(initial, choice.below(initial.length, "start"), picks)
      for (let step = 0;; step++) {
        // repeated calls would crowd the others out of the audit's sample
        if (!visited.has(at.low, at.high)) claims.state(at.vector, at.length, 0)
        visited.add(at.low, at.high)
        tell()
        if (step >= maxSteps || this.explored.space.isInside?.(at.vector, at.length) === false) {
          return { length: step, isFailed: false }
        }
        const offers = this.offers.after(at)
        if (this.offers.isLast) {
          claims.ended?.(at)
          tell()
        }
        if (offers.length === 0) return { length: step, isFailed: false }
        const position = strategy.next(this.menu(offers), step)
        const { event, label, state } = offers[position]!
        const before = at
        at = this.take(offers, position, picks)
        this.steps++
        claims.step?.(before, event, label, state.vector, state.length, 0)
        tell()
      }
    } catch (error) {
      if (!(error instanceof Thrown)) throw error
      settled({ property: -1, thrown: error, picks })
      return { length: Math.max(0, picks.length - 1), isFailed: true }
    }
  }

  private take(offers: ReadonlyArray<Offer>, position: number, picks: Array<Pick>): Entry {
    const pick = this.offers.pickOf(offers, position)
    picks.push(pick)
    if (offers[position]!.event >= 0) {
      const kind = kindOf(pick.event)
      this.coverage.set(kind, (this.coverage.get(kind) ?? 0) + 1)
    }
    return offers[position]!.state
  }

  private menu(offers: ReadonlyArray<Offer>): Menu {
    const { explored: { space }, visited } = this
    return {
      size: offers.length,
      isNew: (at) => !visited.has(offers[at]!.state.low, offers[at]!.state.high),
      actor: (at) => space.actorOf?.(offers[at]!.label) ?? this.offers.nameOf(offers[at]!),
      kind: (at) => kindOf(this.offers.nameOf(offers[at]!))
    }
  }

  /** Finds a shorter walk to the same violation. */
  shrink({ picks, property, thrown }: Violation): ReadonlyArray<Pick> {
    return shrunk(picks, (candidate) => {
      const again = this.follow(candidate, property)
      return again?.thrown?.place === thrown?.place ? again?.picks : undefined
    })
  }

  /** Follows the steps that are possible, up to the state that decides the property. Returns undefined if none does. */
  follow(
    picks: ReadonlyArray<Pick>,
    property: number
  ): (Violation & { readonly visits: ReadonlyArray<Visit> }) | undefined {
    const { explored: { space }, offers: source } = this
    const claims = this.explored.freshClaims(true)
    const taken: Array<Pick> = []
    const visits: Array<Visit> = []
    const made = (thrown: Thrown | undefined) => ({ property, thrown, picks: taken, visits })
    const settled = () => claims.findings[property]
    try {
      let offers = source.initial()
      for (const pick of picks) {
        const found = source.find(offers, pick)
        if (found === undefined) continue
        const { event, label, state } = found
        const before = visits.at(-1)?.state
        taken.push(pick)
        visits.push({ event: before === undefined ? undefined : space.eventName(before, event), state })
        if (before !== undefined) claims.step?.(before, event, label, state.vector, state.length, 0)
        if (settled() !== undefined) break
        claims.state(state.vector, state.length, 0)
        if (settled() !== undefined || space.isInside?.(state.vector, state.length) === false) break
        offers = source.after(state)
        if (source.isLast) claims.ended?.(state)
        if (settled() !== undefined) break
      }
    } catch (error) {
      if (!(error instanceof Thrown)) throw error
      return property < 0 ? made(error) : undefined
    }
    const finding = settled()
    return finding === undefined ? undefined : made(finding.thrown)
  }
}

/**
 * Returns the first word of an event's name, such as `deliver` or `crash`, or the name of an action without its
 * parameters.
 */
export const kindOf = (name: string): string => /^[^\s(]*/.exec(name)![0]

// Shortens a violating walk by delta debugging (Zeller and Hildebrandt, TSE 2002). It removes blocks of steps, large
// ones first, as long as the same property still fails in the same way. It ends when no single step can be removed, or
// when the maximum number of runs is reached.

/** Maximum number of runs for one walk. */
const maxRuns = 2_000

/**
 * Shortens a list of steps. `run` executes as many of the steps as possible, and returns those that led to the failure,
 * or undefined if nothing failed. The first step is the initial state and always stays.
 */
export const shrunk = <A>(
  steps: ReadonlyArray<A>,
  run: (steps: ReadonlyArray<A>) => ReadonlyArray<A> | undefined
): ReadonlyArray<A> => {
  let best = steps
  let runs = 0
  for (let size = Math.max(1, (steps.length - 1) >> 1);; size = Math.max(1, size >> 1)) {
    let isShorter = false
    for (let end = best.length; end > 1 && runs < maxRuns; end -= size) {
      const start = Math.max(1, end - size)
      if (start >= best.length) continue
      runs++
      const failing = run([...best.slice(0, start), ...best.slice(end)])
      if (failing === undefined || failing.length >= best.length) continue
      best = failing
      isShorter = true
    }
    if (runs >= maxRuns || (size === 1 && !isShorter)) return best
  }
}
