/**
 * The plain model of the actors with collections. Each run of a handler copies the contents that its actor names, and
 * changes that copy. A former owner may read anything, so a difference counts only once a caller has seen the step.
 */
import type { Range } from "../../../durable/DurableActor.js"
import type { Stage } from "../Setting.js"
import { indexed, initial, type State, type Value, type Variant } from "./declarations.js"
import { compare, type Key, matches, type Name } from "./keys.js"

export interface Contents extends State {
  readonly rows: Record<Name, ReadonlyArray<readonly [Key, Value]>>
  /** The step that has set each reminder, and whether it is due within the run. */
  readonly reminders: Map<string, { readonly by: number; readonly isNear: boolean }>
}

export interface Step {
  readonly number: number
  readonly id: string
  readonly before: Contents
  /** It is `before` unless the handler has written and ended well. */
  after: Contents
  problem?: string | undefined
}

export const empty: Contents = { ...initial, rows: { numbers: [], words: [], pairs: [] }, reminders: new Map() }

export class Model {
  /** How often a handler has removed a row with a field that it does not know. Only such a row may be kept aside. */
  losses = 0
  private readonly steps: Array<Step> = [{ number: 0, id: "", before: empty, after: empty }]
  /** The latest step of each actor that a caller has seen. */
  private floors = new Map<string, Step>()

  constructor(private readonly stage: Stage, readonly ids: ReadonlyArray<string>) {}

  begin(id: string, last: number): Step {
    const { after } = this.steps[last]! // only steps give out numbers
    const step: Step = { number: this.steps.length, id, before: after, after }
    if (after.last !== last) step.problem = `it finds what the failed or deleting step ${last} has written`
    this.steps.push(step)
    return step
  }

  floorOf(id: string): Step {
    return this.floors.get(id) ?? { ...this.steps[0]!, id }
  }

  /** Returns a function that forgets what callers see from now on. */
  mark(): () => void {
    const floors = new Map(this.floors)
    return () => this.floors = floors
  }

  /** Returns all that an actor may have held since a step. */
  private since({ after, id, number }: Step): ReadonlyArray<Contents> {
    const possible = new Set([after])
    for (const step of this.steps.slice(number + 1)) {
      if (step.id === id && possible.has(step.before)) possible.add(step.after)
    }
    return [...possible]
  }

  /** Judges an answered step, and those that it follows. Its call began at the `floor`. */
  confirm(number: number, floor: Step): void {
    const [answered, { violation }] = [this.steps[number]!, this.stage]
    if (!this.since(floor).includes(answered.before)) {
      violation("an answered step stays", `step ${number} of ${floor.id} does not follow ${floor.number}`)
    }
    for (let step = answered; step.number > 0; step = this.steps[step.before.last]!) {
      if (step.problem) violation("a collection is a sorted map", `step ${step.number} of ${step.id}: ${step.problem}`)
    }
    if (number > this.floorOf(floor.id).number) this.floors.set(floor.id, answered)
  }

  /** Call it before a query. Its result returns what is wrong with the actors that the query has found so far. */
  watch(variant: Variant, range: Range<Key>) {
    const floors = this.ids.map((id) => this.floorOf(id))
    const fits = (value: Key | undefined) => value !== undefined && matches(range, value)
    return (
      found: ReadonlyArray<{ readonly id: string; readonly state: State }>,
      isAll: boolean
    ): string | undefined => {
      const steady = new Set<string>()
      for (const floor of floors) {
        const [possible, own] = [this.since(floor), found.filter(({ id }) => id === floor.id)]
        const wrong = own.find(({ state }) =>
          !fits(indexed(variant, state)) ||
          !possible.some(({ label, last }) => last === state.last && label === state.label)
        )
        if (wrong !== undefined) return `${floor.id} has ${JSON.stringify(wrong.state)} after step ${floor.number}`
        if (possible.some(({ label }) => label !== floor.after.label)) continue
        steady.add(floor.id)
        if (own.length > 1 || own.length === 0 && isAll && fits(indexed(variant, floor.after))) {
          return `${floor.id} appears ${own.length} times after step ${floor.number}`
        }
      }
      const values = found.filter(({ id }) => steady.has(id)).map(({ state }) => indexed(variant, state)!) // they fit
      const isSorted = values.slice(1).every((value, i) => compare(values[i]!, value) * (range.reverse ? -1 : 1) <= 0)
      return isSorted ? undefined : `the order is ${JSON.stringify(values)}`
    }
  }
}
