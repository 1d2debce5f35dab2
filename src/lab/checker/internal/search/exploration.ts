/** A search and its properties. It can be run from limit to limit, and reports its results each time. */
import type { Property } from "../../../model/Property.js"
import { isLiveness } from "../../../model/Property.js"
import { Runs } from "../liveness/liveness.js"
import { Refusal } from "../Refusal.js"
import { Audit, Dependence, notRandom, unchanged } from "../space/Audit.js"
import { Claims } from "../space/Claims.js"
import { Thrown } from "../space/ModelError.js"
import { undeclared } from "../space/premises.js"
import { Purity } from "../space/Purity.js"
import { awaitedReply, notANode, type Occurrences, type Readable, type Space } from "../space/Space.js"
import { fewWrites } from "../space/writes.js"
import type { Exploration, Limits, Progress, Settings } from "../types.js"
import { vacuous } from "../vacuity.js"
import { stepsByKind } from "./coverage.js"
import type { Visit } from "./Replay.js"
import { along, pathTo } from "./Replay.js"
import type { End, Failure, Report, Step, Verdict } from "./Report.js"
import { Search } from "./Search.js"

/** The counts of a report, for one search or for the sum of several workers. */
export interface Counts {
  readonly distinct: number
  readonly generated: number
  readonly depth: number
  readonly finished: number
  readonly waiting: number
  readonly bytes: number
  /** With symmetry: the number of states that the expanded ones represent. */
  readonly covered: number | undefined
  readonly isCut: boolean
}

/** Assumptions reach other threads and checkpoints as occurrences, with these names. */
const assuming = "assuming "
const keptIgnored = "keeping an ignored message"
const stuttered = "skipping a step that changes nothing"
const stepped = "judging a step"
const repeated = "repeating a message"
const seesNetwork = (property: string): string => `reading the network in ${property}`

const testOf = "a test of "
const staysInNetwork = "a message that its receiver ignores stays in the network and can arrive again"

const cutOff = "no run tests it inside the boundary; widen the boundary, or let runs end inside it"

export class Explored<S, R> implements Exploration<S> {
  readonly claims: Claims<S, R>
  readonly search: Search
  /** What has happened in other threads, and before a checkpoint. */
  private readonly elsewhere = new Map<string, boolean>()

  /** `states` describes the parts of the states that `space` visits. */
  constructor(
    readonly space: Space,
    readonly states: Readable<S, R>,
    readonly model: string,
    readonly properties: ReadonlyArray<Property<S, R>>,
    readonly settings: Settings
  ) {
    const { coverage = false, exact: isExact = false, exhaustive = true, lean = false, order = "breadth" } = settings
    const labelName = (label: number): string => space.labelName?.(label) ?? ""
    this.claims = new Claims(model, properties, states, labelName, exhaustive, new Purity(settings.purity))
    if (coverage || this.claims.asksLiveness || this.claims.step !== undefined) space.beginLabels?.()
    if (lean && (this.claims.asksLiveness || isExact)) {
      const reason = isExact ? "keeps whole states" : "needs every step for claims about whole runs"
      throw new Refusal("unsupported", "lean", `${model} ${reason}, and a lean search keeps only fingerprints`)
    }
    this.search = new Search(space, this.claims, {
      order: lean ? "depth" : order,
      isLean: lean,
      isExact,
      hasGraph: this.claims.asksLiveness,
      countsSteps: coverage
    })
  }

  run(limits: Limits = {}): Report<S> {
    if (this.settings.lean === true && limits.maxDepth !== undefined) {
      throw new Refusal("unsupported", "maxDepth", "a lean search has no limit of depth")
    }
    return this.conclude(this.states.audit.watching(() => this.search.run(complete(limits, () => this.claims.bytes))))
  }

  /** Builds the report of a search that ended with `end`. */
  conclude(end: End): Report<S> {
    this.states.assertUnchanged()
    if (end === "exhausted" || end === "failed" || this.claims.found > 0 || this.claims.asksLiveness) {
      this.states.audit.verify()
    }
    const runs = this.claims.asksLiveness ? new Runs(this.search, this.space) : undefined
    const report = this.report(
      end,
      this.counts(),
      this.properties.map((property, at) => this.verdictOf(property, at, end, runs)),
      this.failureOf()
    )
    const { steps } = this.search
    return steps === undefined
      ? report
      : { ...report, coverage: { steps: stepsByKind(this.space, steps), idle: this.claims.idle() } }
  }

  progress(): Progress {
    const { bytes, depth, distinct, generated, waiting } = this.counts()
    return { distinctStates: distinct, generatedStates: generated, depth, frontier: waiting, bytes }
  }

  counts(): Counts {
    const { bytes, depth, distinct, finished, generated, isCut, waiting } = this.search
    const { space } = this
    const covered = "covered" in space && typeof space.covered === "number" ? space.covered : undefined
    return { distinct, generated, depth, finished, waiting, bytes: bytes + this.claims.bytes, covered, isCut }
  }

  report(
    end: End,
    { bytes, covered, depth, distinct, finished, generated, isCut, waiting }: Counts,
    properties: ReadonlyArray<Verdict<S>>,
    failure: Failure<S> | undefined
  ): Report<S> {
    if (end === "exhausted" && distinct === 0) {
      throw new Refusal("invalid", "boundary", `no initial state of ${this.model} is inside its boundary`)
    }
    const { orderSeenBy } = this.states.audit
    const neverHappened = end === "exhausted" ? this.neverHappened() : []
    return {
      model: this.model,
      ...(orderSeenBy === undefined ? {} : { orderSeenBy }),
      ...(neverHappened.length === 0 ? {} : { neverHappened }),
      distinctStates: distinct,
      ...(covered === undefined ? {} : { coveredStates: covered }),
      generatedStates: generated,
      depth,
      finishedDepth: finished,
      frontier: waiting,
      complete: end === "exhausted",
      reachedBoundary: isCut && this.states.bounds?.isDeclared !== false,
      end,
      properties: properties.map((verdict, at) => {
        const caveat = verdict.trace && this.states.caveat?.(verdict.trace)
        if (caveat !== undefined) return { ...verdict, caveat }
        if (verdict.verdict !== "holds") return verdict
        if (this.claims.needsStep(at) && !this.elsewhere.has(stepped)) {
          return {
            ...verdict,
            verdict: "unknown",
            ...isCut ? { reason: cutOff } : { reason: vacuous.step, untested: "vacuous" }
          }
        }
        const assumptions = this.assumptionsOf(this.properties[at]!, isCut)
        const reason = verdict.kind === "sometimes" ? undefined : this.doubtOf(assumptions, neverHappened)
        return {
          ...verdict,
          ...reason !== undefined && { verdict: "unknown", reason },
          ...assumptions.length > 0 && { assumptions }
        }
      }),
      failure,
      bytesPerState: distinct === 0 ? 0 : bytes / distinct,
      collisionProbability: this.isExact ? 0 : distinct ** 2 / 2 ** 65
    }
  }

  /** Adds what has happened in another part of this search. */
  include(occurrences: Occurrences): void {
    for (const [name, happened] of occurrences) this.elsewhere.set(name, happened || this.elsewhere.get(name) === true)
  }

  occurrences(): Occurrences {
    this.include(this.states.occurrences())
    const { audit, keepsIgnored, repeatsMessages } = this.states
    for (const text of audit.assumed) this.elsewhere.set(assuming + text, true)
    if (this.claims.hasStuttered) this.elsewhere.set(stuttered, true)
    if (this.claims.hasStepped) this.elsewhere.set(stepped, true)
    if (repeatsMessages === true) this.elsewhere.set(repeated, true)
    if (keepsIgnored === true) this.elsewhere.set(keptIgnored, true)
    if (!this.elsewhere.has(keptIgnored)) return this.elsewhere
    for (const [at, { name }] of this.properties.entries()) {
      if (!this.elsewhere.has(seesNetwork(name)) && this.claims.mayRead(at, "network")) {
        this.elsewhere.set(seesNetwork(name), true)
      }
    }
    return this.elsewhere
  }

  private neverHappened(): ReadonlyArray<string> {
    const all = [...this.occurrences()]
    // with symmetry, an action also stands for the same action with other names
    const keyOf = (name: string) => this.settings.symmetry === true ? /^[^\s(]*/.exec(name)![0] : name
    const happened = new Set(all.flatMap(([name, has]) => has ? [keyOf(name)] : []))
    return [
      ...all.flatMap(([name]) => happened.has(keyOf(name)) ? [] : [name]),
      ...this.claims.idle().map(({ property, reason }) => `${testOf}${property} (${reason})`)
    ]
  }

  /** Returns what the search has not shown of a claim that holds. */
  private assumptionsOf(property: Property<S, R>, isCut: boolean): ReadonlyArray<string> {
    const assumptions: Array<string> = []
    if (property.kind === "sometimes") return assumptions // its trace shows it
    const { bounds } = this.states
    if (isCut && bounds?.isDeclared !== false) assumptions.push("no run that leaves the boundary violates it")
    if (isCut && bounds?.ofWrites === true) assumptions.push(fewWrites)
    if (this.settings.symmetry === true) {
      assumptions.push("the model has the declared symmetry, which was only sampled")
    }
    const concern = property.kind === "noDeadlock" ? "ends" : isLiveness(property) ? "runs" : "states"
    const needsProgress = concern !== "states"
    for (const premise of this.states.premises(concern)) assumptions.push(premise)
    if (this.elsewhere.has(seesNetwork(property.name))) {
      assumptions.push(staysInNetwork)
    }
    if (property.kind === "alwaysStep" && this.elsewhere.has(stuttered)) {
      assumptions.push("a step that changes nothing need not satisfy it")
    }
    if (needsProgress && this.elsewhere.has(repeated)) {
      assumptions.push("the network repeats each message as often as its receiver needs it")
    }
    for (const name of [...this.elsewhere.keys()].toSorted()) {
      if (name.startsWith(assuming)) assumptions.push(name.slice(assuming.length))
      else if (name.startsWith(awaitedReply) && this.elsewhere.get(name) === false) {
        assumptions.push(`the ${name} is missing on purpose`)
      }
    }
    return [...assumptions, ...this.states.audit.assumptions()]
  }

  /** Returns why a claim that no run violates may still be false of the user's system, or undefined. */
  private doubtOf(
    assumptions: ReadonlyArray<string>,
    neverHappened: ReadonlyArray<string>
  ): string | undefined {
    if (this.settings.strict === false) return undefined
    const isNoticed = (text: string) =>
      [notRandom, staysInNetwork].includes(text) || text.startsWith(`the ${awaitedReply}`)
      || (this.elsewhere.has(assuming + text) && text !== unchanged)
    const doubts = assumptions.filter((text) => undeclared.has(text) || isNoticed(text))
    // a claim that no run tests has its own verdict
    const missing = neverHappened.filter((name) =>
      this.settings.isRow === true ? name.endsWith(notANode) : !name.startsWith(testOf)
    )
    if (doubts.length + missing.length === 0) return undefined
    const cause = doubts.length > 0 ? `it holds only if ${doubts.join(", and if ")}` : `no run has ${missing[0]}`
    const remedy = undeclared.get(doubts[0]!) ?? "change the model"
    return `${cause}; ${remedy}, or accept that with \`strict: false\``
  }

  /** The verdict on a property without a finding. */
  undecided({ kind, name }: Property<S, R>, end: End): Verdict<S> {
    const verdict = end !== "exhausted" ? "unknown" : kind === "sometimes" ? "violated" : "holds"
    return { name, kind, verdict, trace: undefined, loop: undefined, reason: undefined }
  }

  /** The verdict on a property that was decided in a state, or that threw there. */
  decided({ kind, name }: Property<S, R>, trace: ReadonlyArray<Step<S>>, reason: string | undefined): Verdict<S> {
    const verdict = kind === "sometimes" && reason === undefined ? "holds" : "violated"
    return { name, kind, verdict, trace, loop: undefined, reason }
  }

  traceOf(visits: ReadonlyArray<Visit>): ReadonlyArray<Step<S>> {
    return visits.map(({ event, state }) => ({ event, state: this.states.decode(state.vector, state.length) }))
  }

  private get isExact(): boolean {
    return this.settings.exact ?? false
  }

  private pathOf(number: number, event?: number | undefined): ReadonlyArray<Step<S>> {
    return number < 0 ? [] : this.traceOf(pathTo(this.space, this.search, this.isExact, number, event))
  }

  verdictOf(property: Property<S, R>, at: number, end: End, runs?: Runs | undefined): Verdict<S> {
    const { claims, search, space } = this
    const found = claims.findings[at]
    if (found !== undefined) {
      return this.decided(property, this.pathOf(found.number, found.event), found.thrown?.message)
    }
    if (runs === undefined || !isLiveness(property)) return this.undecided(property, end)
    const run = runs.against(property, claims.atoms[at]!)
    if (run === undefined) {
      const verdict = this.undecided(property, end)
      if (end !== "exhausted") return verdict
      const atoms = claims.atoms[at]!
      if (search.isCut && !runs.isTested(property, atoms)) return { ...verdict, verdict: "unknown", reason: cutOff }
      const reason = runs.vacuityOf(property, atoms)
      return reason === undefined ? verdict : { ...verdict, verdict: "unknown", reason, untested: "vacuous" }
    }
    const trace = this.traceOf(along(space, search, this.isExact, run.start, run.edges))
    return { ...this.undecided(property, end), verdict: "violated", trace, loop: run.loop }
  }

  failureOf(): Failure<S> | undefined {
    if (this.search.failure === undefined) return undefined
    const { error, number } = this.search.failure
    const { cause, place: location } = error instanceof Thrown ? error : { cause: error, place: this.model }
    return { place: location, reason: String(cause), cause, trace: this.pathOf(number) }
  }
}

/** A search that starts again, and keeps the order, if a function of the model depends on it. */
export class Check<S, R> implements Exploration<S> {
  inside: Explored<S, R>

  /** `untested` are the verdicts on the claims that a search cannot test. `review` sees all others before they are reported. */
  constructor(
    readonly model: object,
    readonly make: (audit: Audit) => Explored<S, R>,
    private readonly untested: ReadonlyArray<Verdict<S>> = [],
    readonly review = (verdict: Verdict<S>) => verdict
  ) {
    this.inside = make(new Audit())
  }

  readonly run = (limits?: Limits): Report<S> => this.completed(this.attempt((inside) => inside.run(limits)))

  completed(report: Report<S>): Report<S> {
    return { ...report, properties: [...report.properties.map(this.review), ...this.untested] }
  }

  readonly progress = (): Progress => this.inside.progress()

  attempt<A>(search: (inside: Explored<S, R>) => A): A {
    try {
      return search(this.inside)
    } catch (error) {
      if (!(error instanceof Dependence)) throw error
      this.keepOrder(error.place)
      return search(this.inside)
    }
  }

  /** Starts again, because the function at this place depends on the order. */
  keepOrder(place: string): void {
    const { settings, states: { audit } } = this.inside
    if (audit.encoder.hidden !== undefined) audit.refuseHidden(place)
    if (settings.symmetry === true) {
      const reason = "depends on the order of a Set, a Map or a record, which symmetry does not keep"
      throw new Refusal("unsound", place, `${place} ${reason}: check it without symmetry`)
    }
    this.inside = this.make(new Audit(place))
  }
}

/** Returns the internal object of an exploration. Only `Checker.start` and `Checker.startSystem` create them. */
export const insideOf = <S>(exploration: Exploration<S>): Explored<S, unknown> => checkOf(exploration).inside

export const checkOf = <S>(exploration: Exploration<S>): Check<S, unknown> => {
  if (exploration instanceof Check) return exploration
  throw new Refusal("invalid", "exploration", "an exploration must be created by Checker.start or Checker.startSystem")
}

/**
 * Fills in missing limits with infinity. `besides` returns the memory that counts towards `maxBytes` but is not known
 * to the search.
 */
export const complete = (limits: Limits, besides: () => number) => {
  const { isInterrupted = () => false, maxBytes, maxDepth, maxStates } = limits
  for (const [name, limit] of Object.entries({ maxBytes, maxDepth, maxStates })) {
    if (limit === undefined || limit > 0) continue
    throw new Refusal("limit", name, `${name} must be positive, but is ${limit}`)
  }
  return {
    maxStates: maxStates ?? Number.POSITIVE_INFINITY,
    maxDepth: maxDepth ?? Number.POSITIVE_INFINITY,
    maxBytes: maxBytes === undefined ? Number.POSITIVE_INFINITY : maxBytes - besides(),
    isInterrupted
  }
}
