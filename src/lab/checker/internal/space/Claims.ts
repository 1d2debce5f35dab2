/**
 * Evaluates the properties on states and steps, once for each combination of the values that a property reads, and
 * keeps the results.
 *
 * ```
 * state -> groups[g].reader.key(vector) -> question.memo[key] ------------------------------------+-> answer
 * step  -> pairs(key before, key after) -> answerIndexes(pair, label) -> question.answers[index] -+
 *
 * answer -> findings[property]       if it decides the property, or the predicate threw
 *        -> marks[state or edge]     if the predicate is an atom of a liveness property
 * ```
 *
 * A group has the questions of all properties with the same `reads`. A property without `reads` has no reader, so it is
 * evaluated each time. `open` counts the properties without a finding. `atoms[property]` lists the marks of one
 * property for the search for cycles, and `this.marks` lists all of them for checkpoints.
 */
import type { Formula, Step } from "../../../model/Formula.js"
import type { Property } from "../../../model/Property.js"
import { isLiveness } from "../../../model/Property.js"
import { atomsOf } from "../liveness/tableau.js"
import { Refusal } from "../Refusal.js"
import type { Coverage } from "../search/coverage.js"
import type { Entry } from "../search/Frontier.js"
import type { Saved } from "../search/SavedSearch.js"
import { load, save } from "../search/SavedSearch.js"
import type { Judge, Questions } from "../search/SearchOptions.js"
import { Marks } from "../tables/Columns.js"
import { PairTable } from "../tables/PairTable.js"
import type { Site } from "./Audit.js"
import { knownOnly, rehearse, watchedText } from "./DeclaredReads.js"
import { Thrown, truthOf } from "./ModelError.js"
import type { Purity } from "./Purity.js"
import type { Readable, Reader } from "./Space.js"

/** The state in which a property was decided, and the event if a step from this state decided it. */
export interface Finding {
  readonly number: number
  readonly event: number | undefined
  /** Set if the property threw there. */
  readonly thrown: Thrown | undefined
}

const no = 0
const yes = 1
type Answer = typeof no | typeof yes | Thrown

/** A predicate on states. */
interface Question<S> {
  readonly property: number
  readonly ask: (state: S) => boolean
  /** The answer that decides the property. Undefined if the answers are only recorded. */
  readonly settles: typeof no | typeof yes | undefined
  /** The recorded answer for each state, for liveness. */
  readonly marks: Marks | undefined
  readonly memo: Array<Answer | undefined>
  /** Shows the predicate only the parts of the state that it may read. */
  readonly view: Reader<S>["view"] | undefined
  readonly site: Site<Answer>
}

interface StepQuestion<S> {
  readonly property: number
  readonly ask: (step: Step<S>) => boolean
  readonly settles: boolean
  /** The recorded answer for each edge. */
  readonly marks: Marks | undefined
  readonly reader: Reader<S> | undefined
  /** (before, after) -> pair, and (pair, label) -> index of `answers`. */
  readonly pairs: PairTable
  readonly answerIndexes: PairTable
  readonly answers: Array<Answer>
  /** Its arguments are the label, the length of the first state, and both states. */
  readonly site: Site<Answer>
}

/** The recorded answers for the atoms of a liveness property. */
export interface AtomMarks {
  /** One entry per atom: marks by state, or by edge if the atom is about steps. */
  readonly marks: ReadonlyArray<Marks>
  readonly isStep: ReadonlyArray<boolean>
}

export class Claims<S, R> implements Judge {
  readonly findings: Array<Finding | undefined>
  /** By property. Undefined if it is not a liveness property. */
  readonly atoms: ReadonlyArray<AtomMarks | undefined>
  readonly step: Judge["step"]
  readonly ended: Judge["ended"]
  readonly questions: Questions
  /** Whether the claims about steps have skipped a step that changes nothing. */
  hasStuttered = false
  /** Whether they have seen a step. */
  hasStepped = false
  private open: number
  private readonly groups: ReadonlyArray<{
    readonly reader: Reader<S> | undefined
    readonly questions: ReadonlyArray<Question<S>>
  }>
  private readonly marks: Array<Marks> = []
  /** The arguments of the calls that `mayRead` has repeated. */
  private readonly inspected = new WeakSet<object>()
  /** By property: the calls of its last predicate. */
  private readonly sites: Array<Site<Answer>> = []
  /** By property: the predicate of `noDeadlock`. */
  private readonly ends: ReadonlyArray<Site<Answer> | undefined>

  constructor(
    private readonly model: string,
    private readonly properties: ReadonlyArray<Property<S, R>>,
    private readonly space: Readable<S, R>,
    private readonly labelName: (label: number) => string,
    private readonly isExhaustive: boolean,
    private readonly purity: Purity
  ) {
    this.open = properties.length
    this.findings = properties.map(() => undefined)
    const groups = new Map<string, { reader: ReturnType<typeof space.reader>; questions: Array<Question<S>> }>()
    const steps: Array<StepQuestion<S>> = []
    const readerOf = ({ name, reads }: Property<S, R>) => reads === undefined ? undefined : space.reader(reads, name)
    const add = (at: number, ask: (state: S) => boolean, settles: Question<S>["settles"]): Marks | undefined => {
      const property = properties[at]!
      const key = JSON.stringify(property.reads) ?? ""
      let group = groups.get(key)
      const reader = readerOf(property)
      if (group === undefined) groups.set(key, group = { reader, questions: [] })
      const marks = settles === undefined ? this.mark() : undefined
      const site = this.stateSite(at, ask, reader)
      group.questions.push({ property: at, ask, settles, marks, memo: [], view: reader?.view, site })
      return marks
    }
    const addStep = (at: number, ask: (step: Step<S>) => boolean, settles: boolean): Marks | undefined => {
      const marks = settles ? undefined : this.mark()
      const reader = readerOf(properties[at]!)
      steps.push({
        property: at,
        ask,
        settles,
        marks,
        reader,
        pairs: new PairTable(),
        answerIndexes: new PairTable(),
        answers: [],
        site: this.stepSite(at, ask, reader)
      })
      return marks
    }
    this.atoms = properties.map((property, at) => {
      switch (property.kind) {
        case "always":
          add(at, property.holds, no)
          return undefined
        case "sometimes":
          add(at, property.holds, yes)
          return undefined
        case "alwaysStep":
          addStep(at, property.holds, true)
          return undefined
        case "noDeadlock":
          return undefined
        case "leadsTo":
          return states([add(at, property.from, undefined)!, add(at, property.to, undefined)!])
        case "ltl": {
          const atoms: ReadonlyArray<Formula<S>> = atomsOf(property.formula)
          return {
            marks: atoms.map((atom) =>
              atom._tag === "State"
                ? add(at, atom.holds, undefined)!
                // atoms are states or steps
                : addStep(at, (atom as Extract<Formula<S>, { _tag: "Step" }>).holds, false)!
            ),
            isStep: atoms.map(({ _tag }) => _tag === "Step")
          }
        }
        default:
          return states([add(at, property.holds, undefined)!])
      }
    })
    this.ends = properties.map((property, at) =>
      property.kind === "noDeadlock" ? this.stateSite(at, property.done, undefined) : undefined
    )
    this.groups = [...groups.values()]
    this.questions = {
      reads: this.groups.map(({ reader }) => reader?.slots),
      isOpen: (group) => this.groups[group]!.questions.some(({ property }) => this.findings[property] === undefined)
    }
    this.step = steps.length === 0 ? undefined : (from, event, label, vector, length, edge) => {
      this.hasStepped = true
      for (const question of steps) this.judgeStep(question, from, event, label, vector, length, edge)
    }
    this.ended = properties.some(({ kind }) => kind === "noDeadlock") ? (state) => this.judgeEnd(state) : undefined
  }

  private placeOf(property: number): string {
    return `property ${this.properties[property]!.name} of ${this.model}`
  }

  /**
   * Asks a question. An audit first asks it of guarded states, which refuse unknown fields. It asks again if the guard
   * may have changed the answer: a guard has another identity, and cannot be cloned.
   */
  private askGuarded(
    at: number,
    reader: Reader<S> | undefined,
    ask: (view: (vector: ReadonlyArray<number>) => S, isGuarded: boolean) => boolean
  ): Answer {
    const guard = this.space.whole(this.placeOf(at), reader !== undefined)
    const plain = (numbers: ReadonlyArray<number>): S => {
      const vector = Int32Array.from(numbers)
      return reader === undefined ? this.space.decode(vector, vector.length) : reader.view(vector)
    }
    if (this.space.audit.isRunning) {
      const answer = this.ask(at, () => ask((vector) => guard(plain(vector)), true))
      if (!(answer instanceof Thrown) && this.space.guardsMembers !== true) return answer
    }
    return this.ask(at, () => ask(plain, false))
  }

  /** Whether an open claim about states or steps reads this field, in its source or in one of the calls that were kept. */
  mayRead(at: number, field: string): boolean {
    const property = this.properties[at]!
    if (property.kind !== "always" && property.kind !== "alwaysStep") return false
    if (this.findings[at] !== undefined) return false
    if (property.reads !== undefined && this.space.reader(property.reads, property.name) !== undefined) return false
    let isRead = String(property.holds).includes(field)
    const view = (vector: ReadonlyArray<number>): S =>
      new Proxy(this.space.decode(Int32Array.from(vector), vector.length) as S & object, {
        get: (state, name) => {
          isRead ||= name === field
          return Reflect.get(state, name)
        }
      })
    return isRead || this.sites[at]!.calls.some(({ args }) => {
      if (this.inspected.has(args)) return false
      this.inspected.add(args)
      const ask = () =>
        property.kind === "always" ? property.holds(view(args)) : property.holds(this.stepOf(args, view))
      return this.ask(at, ask) instanceof Thrown || isRead
    })
  }

  private stepOf(args: ReadonlyArray<number>, view: (vector: ReadonlyArray<number>) => S): Step<S> {
    const [before, after] = split(args)
    return { before: view(before), event: this.labelName(args[0]!), after: view(after) }
  }

  private stateSite(at: number, ask: (state: S) => boolean, reader: Reader<S> | undefined): Site<Answer> {
    return this.sites[at] = this.space.audit.site({
      place: () => this.placeOf(at),
      parts: (vector) => this.space.partsOf(vector, reader?.slots),
      run: (vector) => this.askGuarded(at, reader, (view) => ask(view(vector)))
    })
  }

  private stepSite(at: number, ask: (step: Step<S>) => boolean, reader: Reader<S> | undefined): Site<Answer> {
    this.space.audit.stepClaim ??= this.placeOf(at)
    // a claim may keep its events, so only a suspect one gets something else than a string
    const isSuspect = [...String(ask).matchAll(/\bevent[)?]*\.(\w+)/g)].some(([, name]) =>
      !Reflect.has(String.prototype, name!)
    )
    const onField = (name: string) =>
      this.space.audit.assumed.add(`${this.placeOf(at)} reads ${name} of the string event on purpose`)
    const guard = knownOnly<Step<S>>("a step", ["before", "event", "after"], this.placeOf(at), this.space.audit)
    return this.sites[at] = this.space.audit.site({
      place: () => this.placeOf(at),
      parts: (args) => split(args).flatMap((vector) => this.space.partsOf(vector, reader?.slots)),
      run: (args) =>
        this.askGuarded(at, reader, (view, isGuarded) => {
          const step = this.stepOf(args, view)
          if (isGuarded && isSuspect) rehearse(() => ask({ ...step, event: watchedText(step.event, onField) }))
          return ask(isGuarded ? guard(step) : step)
        })
    })
  }

  get isDecided(): boolean {
    return this.open === 0 && !this.isExhaustive && this.properties.length > 0
  }

  get found(): number {
    return this.properties.length - this.open
  }

  get asksLiveness(): boolean {
    return this.properties.some(isLiveness)
  }

  /** Whether a property speaks only of steps. */
  needsStep(at: number): boolean {
    const isStep = this.atoms[at]?.isStep ?? []
    return this.properties[at]!.kind === "alwaysStep" || (isStep.length > 0 && isStep.every(Boolean))
  }

  /** Returns what was found so far, as plain data. */
  save(): Saved {
    return { findings: this.findings, open: this.open, marks: this.marks.map((marks) => save(marks)) }
  }

  load({ findings, marks, open }: Saved): void {
    this.open = Number(open)
    for (const [at, finding] of (findings as typeof this.findings).entries()) this.findings[at] = finding
    for (const [at, saved] of (marks as ReadonlyArray<Saved>).entries()) load(this.marks[at]!, saved)
  }

  /** Returns the claims about runs that no state puts to the test, with the reason. */
  idle(): Coverage["idle"] {
    return this.properties.flatMap(({ kind, name: property }, at) => {
      if (this.findings[at] !== undefined) return []
      const never = (this.atoms[at]?.marks ?? []).flatMap((marks, atom) => marks.isAny ? [] : [atom])
      if (kind === "leadsTo") return never.includes(0) ? [{ property, reason: "`from` is true in no state" }] : []
      if (kind !== "ltl") return []
      return never.map((atom) => ({ property, reason: `condition ${atom + 1} of its formula is never true` }))
    })
  }

  get bytes(): number {
    return this.marks.reduce((sum, marks) => sum + marks.bytes, 0)
  }

  private mark(): Marks {
    const marks = new Marks()
    this.marks.push(marks)
    return marks
  }

  state(vector: Int32Array, length: number, number: number): void {
    const { findings, groups } = this
    let decoded: S | undefined
    for (let g = 0; g < groups.length; g++) {
      const { questions, reader } = groups[g]!
      const key = reader === undefined ? -1 : reader.key(vector)
      for (let q = 0; q < questions.length; q++) {
        const { ask, marks, memo, property, settles, site, view } = questions[q]!
        if (findings[property] !== undefined) continue
        let answer = key < 0 ? undefined : memo[key]
        if (answer === undefined) {
          const state = view === undefined ? decoded ??= this.space.decode(vector, length) : view(vector)
          answer = this.ask(property, () => ask(state))
          if (site.isDue()) site.keep(Array.from(vector.subarray(0, length)), answer)
          if (key >= 0) memo[key] = answer
        } else if (this.purity.isOn && this.purity.isDue()) {
          const state = view!(vector) // only properties with a reader are cached
          this.compare(property, answer, this.ask(property, () => ask(state)))
        }
        if (answer instanceof Thrown) this.settle(property, number, undefined, answer)
        else if (marks !== undefined) marks.set(number, answer === yes)
        else if (answer === settles) this.settle(property, number, undefined, undefined)
      }
    }
  }

  private judgeStep(
    { answers, ask, marks, pairs, answerIndexes, property, reader, settles, site }: StepQuestion<S>,
    from: Entry,
    event: number,
    label: number,
    vector: Int32Array,
    length: number,
    edge: number
  ): void {
    if (this.findings[property] !== undefined) return
    const decide = (): Answer => {
      const before = reader === undefined ? this.space.decode(from.vector, from.length) : reader.view(from.vector)
      const after = reader === undefined ? this.space.decode(vector, length) : reader.view(vector)
      const made = this.ask(property, () => ask({ before, event: this.labelName(label), after }))
      if (site.isDue()) {
        site.keep([label, from.length, ...from.vector.subarray(0, from.length), ...vector.subarray(0, length)], made)
      }
      return made
    }
    let answer: Answer
    if (reader === undefined) answer = decide()
    else {
      const before = reader.key(from.vector)
      const after = reader.key(vector)
      let pair = pairs.get(before, after)
      if (pair < 0) pairs.set(before, after, pair = pairs.size)
      let position = answerIndexes.get(pair, label)
      if (position < 0) {
        position = answers.push(decide()) - 1
        answerIndexes.set(pair, label, position)
      } else if (this.purity.isOn && this.purity.isDue()) this.compare(property, answers[position]!, decide())
      answer = answers[position]!
    }
    if (answer instanceof Thrown) this.settle(property, from.number, event, answer)
    else if (marks !== undefined) marks.set(edge, answer === yes)
    else if (settles && answer === no) this.settle(property, from.number, event, undefined)
  }

  stutter(): void {
    this.hasStuttered = true
  }

  private judgeEnd(state: Entry): void {
    for (const [at, property] of this.properties.entries()) {
      if (property.kind !== "noDeadlock" || this.findings[at] !== undefined) continue
      const answer = this.ends[at]!.call(Array.from(state.vector.subarray(0, state.length)))
      if (answer instanceof Thrown) this.settle(at, state.number, undefined, answer)
      else if (answer === no) this.settle(at, state.number, undefined, undefined)
    }
  }

  private ask(property: number, run: () => boolean): Answer {
    try {
      return truthOf(() => this.placeOf(property), run) ? yes : no
    } catch (error) {
      if (error instanceof Thrown) return error
      throw error
    }
  }

  /** Compares two answers to the same question. */
  private compare(property: number, first: Answer, second: Answer): void {
    if (first === second || (first instanceof Thrown && second instanceof Thrown)) return
    const { name } = this.properties[property]!
    throw new Refusal("impure", `property ${name}`, `property ${name} of ${this.model} depends on more than it reads`)
  }

  private settle(property: number, number: number, event: number | undefined, thrown: Thrown | undefined): void {
    this.findings[property] = { number, event, thrown }
    this.open--
  }
}

/** Returns the two states in the arguments of a step. */
const split = ([, length, ...both]: ReadonlyArray<number>) => [both.slice(0, length), both.slice(length)] as const

const states = (marks: ReadonlyArray<Marks>): AtomMarks => ({ marks, isStep: marks.map(() => false) })
