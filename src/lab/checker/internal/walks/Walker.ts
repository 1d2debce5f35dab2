/** Takes random runs of a model until one fails, and shortens that one. */
import { encode } from "../../../../core/Canonical.js"
import * as Choice from "../../../../core/Choice.js"
import type { Property } from "../../../model/Property.js"
import type { Failure, Report, Step, Verdict } from "../search/Report.js"
import { Archive, situationsOf } from "./Archive.js"
import { Broken, Judge } from "./Judge.js"
import { type Clients, shrink } from "./shrink.js"
import { pick, type Point, type Rest, type Walk } from "./Walk.js"

/** What a walker needs of a model. */
export interface Terrain<S, E> {
  readonly name: string
  readonly properties: ReadonlyArray<Property<S, unknown>>
  readonly starts: ReadonlyArray<Point<S, E>>
  readonly describe: (event: E) => string
  /** Returns the parts of a state that tell situations apart. */
  readonly partsOf: (state: S) => ReadonlyArray<unknown>
  /** Returns the number of crashes so far. A situation before a crash is worth keeping beside the same one after it. */
  readonly crashesOf?: (state: S) => number
  readonly clients?: Clients<E>
  /** Whether its runs end with the last requests of a workload. */
  readonly hasLastRequests?: boolean
  /** Searches only these states, exhaustively. That decides whether a run that is stuck in them is a fair one. */
  readonly search: (states: ReadonlyArray<S>) => Report<S>
}

/** A violated claim, or a function of the model that threw. */
export type Finding<S> = { readonly verdict: Verdict<S> } | { readonly failure: Failure<S> }

/** A point, the initial state from which it was reached, and the claims that are unmet there. */
interface Place<S, E> {
  readonly start: Point<S, E>
  readonly point: Point<S, E>
  /** Undefined at an initial state. */
  readonly judge?: Judge<S>
}

/** A run that has ended. */
interface Run<S, E> {
  readonly start: Point<S, E>
  readonly events: ReadonlyArray<E>
  /** The events that lead to the same end. Those after the faults may follow by themselves. */
  readonly script: ReadonlyArray<E>
  readonly end: Rest | { readonly _tag: "Thrown"; readonly error: unknown }
}

/** The numbers of random steps from an initial state, and from a point of an earlier run. */
const lengths = [30, 60, 120, 240]
const furtherLengths = [8, 16, 32]

/** How much time without faults follows. */
type Ending = "none" | "brief" | "whole"

const times = (count: number, ending: Ending) => Array<Ending>(count).fill(ending)

/**
 * How often a run is a new one, and the endings of new and of continued runs. Only further requests show the bugs of a workload.
 * Other models have claims about their states, so their runs can be shorter.
 */
const courses = {
  workload: { period: 2, first: ["whole", ...times(4, "brief")], further: ["whole", ...times(9, "brief")] },
  other: { period: 4, first: ["whole"], further: ["whole", ...times(3, "none")] }
} as const

/** Runs that are stuck are examined at most this often among each power of two of them. Most are stuck alike. */
const firstStuck = 4

export class Walker<S, E> {
  steps = 0
  requests = 0
  /** The number of runs at whose end a claim about whole runs was unmet, without proof that it stays so. */
  undecided = 0
  private stuck = 0
  private readonly archive = new Archive<Place<S, E>>()

  constructor(private readonly terrain: Terrain<S, E>, private readonly seed: number) {}

  /** Takes the next run, which has this number. */
  walk(number: number): Finding<S> | undefined {
    const first = this.wander(number)
    const { _tag } = first.end
    if (_tag === "Done") return undefined
    if (_tag === "Undecided" || (_tag === "Stuck" && !this.isWorthSearching())) return void this.undecided++
    const whole = _tag === "Stuck" ? this.findingOf(first) : undefined
    if (_tag === "Stuck" && whole === undefined) return undefined

    const attempt = (script: ReadonlyArray<E>, judge: Judge<S>) => {
      const again = this.run(number, { start: first.start, point: first.start }, judge, (walk) => {
        for (const event of script) walk.repeat(event)
        return _tag === "Thrown" ? "none" : "whole"
      })
      return kindOf(again) === kindOf(first) ? again : undefined
    }
    const { clients, properties } = this.terrain
    const short = shrink<E, Run<S, E>>(first, (script) => attempt(script, new Judge(properties, false)), clients)
    return this.findingOf(attempt(short.script, new Judge(properties, true)) ?? short) ?? whole
  }

  private isWorthSearching(): boolean {
    return ++this.stuck % 2 ** Math.max(0, Math.floor(Math.log2(this.stuck / firstStuck))) === 0
  }

  /** Takes random steps. The time without faults can cost more than they do, so most runs have little of it. */
  private wander(number: number): Run<S, E> {
    const { archive, terrain: { partsOf, properties, starts } } = this
    const choice = this.choiceOf(number).fork("course")
    const { first, further, period } = this.terrain.hasLastRequests === true ? courses.workload : courses.other
    const earlier = archive.begin(choice, period)
    const start = earlier?.start ?? pick(choice, starts)!
    const judge = earlier?.judge!.copy() ?? new Judge(properties, false)
    return this.run(number, earlier ?? { start, point: start }, judge, (walk) => {
      walk.wander(pick(choice, earlier === undefined ? lengths : furtherLengths)!)
      return pick<Ending>(choice, earlier === undefined ? first : further)!
    }, (walk, before, after) => {
      let place: Place<S, E> | undefined
      const save = () => place ??= { start, point: walk.save(), judge: judge.copy() }
      for (const situation of situationsOf(partsOf(before), partsOf(after))) {
        archive.note(situation + (this.terrain.crashesOf?.(after) ?? 0), walk.events.length, save)
      }
    })
  }

  private choiceOf(number: number): Choice.Choice {
    return Choice.random(this.seed).fork(`walk ${number}`)
  }

  /** Runs `withFaults`, and then the time without faults that it returns. `onStep` sees the steps of the first. */
  private run(
    number: number,
    { point, start }: Place<S, E>,
    judge: Judge<S>,
    withFaults: (walk: Walk<S, E>) => Ending,
    onStep?: (walk: Walk<S, E>, before: S, after: S) => void
  ): Run<S, E> {
    let { state } = point
    let script: ReadonlyArray<E> | undefined
    const walk = point.resume(this.choiceOf(number), (event, after) => {
      const before = state
      judge.step(before, () => this.terrain.describe(event), state = after)
      if (onStep === undefined) return
      this.steps++
      if (this.terrain.clients?.of(event) !== undefined) this.requests++
      if (script === undefined) onStep(walk, before, after)
    })
    const { events } = walk
    try {
      if (point === start) judge.step(undefined, () => "", state)
      const ending = withFaults(walk)
      script = [...events]
      const end = ending === "none" ? { _tag: "Done" as const } : walk.settle(judge.owes, ending === "brief")
      judge.finish(state)
      return { start, events, script, end }
    } catch (error) {
      return { start, events, script: events, end: { _tag: "Thrown", error } }
    }
  }

  private findingOf({ end, events, start }: Run<S, E>): Finding<S> | undefined {
    const { describe, name, properties, search } = this.terrain
    const steps: Array<Step<S>> = [{ event: undefined, state: start.state }]
    const walk = start.resume(
      Choice.benign,
      (event, state) => steps.push({ event: describe(event), state, taken: event })
    )
    for (const event of events) walk.repeat(event)
    if (end._tag === "Stuck") {
      const { properties } = search(steps.map(({ state }) => state))
      const verdict = properties.find(({ kind, verdict }) => verdict === "violated" && kind !== "sometimes")
      return verdict && { verdict }
    }
    const keys = steps.map(({ state }) => encode(state))
    const trace = steps.filter((_, at) => at === 0 || keys[at] !== keys[at - 1])
    const violated = (name: string, kind: Verdict<S>["kind"], reason: string | undefined): Finding<S> => ({
      verdict: { name, kind, verdict: "violated", trace, loop: undefined, reason }
    })
    if (end._tag === "Unmet") return violated(end.claim, "eventually", end.obstacle)
    if (end._tag !== "Thrown") return undefined
    const { error } = end
    if (!(error instanceof Broken)) {
      return { failure: { place: `a function of ${name}`, reason: String(error), cause: error, trace } }
    }
    return violated(error.property, properties.find(({ name }) => name === error.property)!.kind, error.reason)
  }
}

/** Returns a text that is equal for runs that fail in the same way. */
const kindOf = <S, E>({ end }: Run<S, E>): string =>
  end._tag === "Thrown" ? String(end.error) : end._tag === "Unmet" ? end.claim : end._tag
