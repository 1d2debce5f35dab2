/** What happens in one run: the features that took effect, the rare events, the violations and the story. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Draws } from "./Draws.js"

export interface Violation {
  readonly property: string
  readonly detail: string
  readonly atMillis: number
}

/** Later violations of a run mostly follow from the first ones. */
const maxViolations = 3

/** The probability that a feature is on. Each seed draws one, so that some runs have few features and some nearly all. */
const densities = [0.25, 0.5, 0.5, 0.8]

export const cellName = (feature: string, disturbance: string): string => `${feature} + ${disturbance}`

export class Observations {
  readonly features = new Set<string>()
  readonly counts = new Map<string, number>()
  /** The cells of the table of laws that the run has reached, by the names that `cellName` gives. */
  readonly cells = new Set<string>()
  readonly violations: Array<Violation> = []
  readonly story: Array<string> = []
  private readonly switches = new Map<string, boolean>()
  private readonly density: number

  constructor(private readonly draws: Draws, readonly now: () => number, readonly isTold: boolean) {
    this.density = draws.pick(densities)
  }

  /** Each feature has a stream of its own, so that a new feature does not change the others. */
  readonly allows = (feature: string): boolean => {
    const isOn = this.switches.get(feature) ?? this.draws.fork(feature).chance(this.density)
    this.switches.set(feature, isOn)
    return isOn
  }

  exclude(features: Iterable<string>): void {
    for (const feature of features) this.switches.set(feature, false)
  }

  readonly used = (feature: string): void => void this.features.add(feature)

  readonly count = (event: string): void => void this.counts.set(event, (this.counts.get(event) ?? 0) + 1)

  readonly reach = (feature: string, disturbance: string): void => void this.cells.add(cellName(feature, disturbance))

  readonly tell = (text: string): void => {
    if (this.isTold) this.story.push(`${String(this.now()).padStart(7)} ms  ${text}`)
  }

  readonly violation = (property: string, detail: string): void => {
    this.tell(`VIOLATION of ${property}: ${detail}`)
    if (this.violations.length < maxViolations) this.violations.push({ property, detail, atMillis: this.now() })
  }

  /** Repeats a check until it returns `undefined`. After `boundMillis`, its last text is a violation. Its law may be named then. */
  eventually(
    property: string | (() => string),
    obstacle: Effect.Effect<string | undefined>,
    { boundMillis, pauseMillis }: { readonly boundMillis: number; readonly pauseMillis: number }
  ): Effect.Effect<void> {
    return Effect.suspend(() => {
      const { violations } = this
      let last: string | undefined = "the first attempt has not ended"
      const attempts = Effect.gen(function*() {
        while (violations.length === 0 && (last = yield* obstacle) !== undefined) yield* Effect.sleep(pauseMillis)
      })
      const late = Effect.map(
        Effect.sleep(boundMillis),
        () => this.violation(typeof property === "string" ? property : property(), `${last}`)
      )
      // the bound must hold also for an attempt that cannot be interrupted
      const waiting = Effect.acquireUseRelease(
        Effect.forkDetach(attempts),
        (fiber) => Effect.raceFirst(Fiber.join(fiber), late),
        (fiber) => Effect.sync(() => fiber.interruptUnsafe())
      )
      return this.violations.length > 0 ? Effect.void : waiting
    })
  }
}
