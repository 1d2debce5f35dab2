/** Runs each task once for each tape, and looks for signs that an assumption of the check is wrong. */
import { isDeepStrictEqual } from "node:util"
import * as Globals from "../../../testing/internal/Globals.js"
import { type Application, type Claim, Restart, startTime } from "../Application.js"
import { canonical } from "../rules/cells.js"
import { probeMillis } from "../times/samples.js"
import { Times } from "../times/Times.js"
import type { View } from "../types.js"
import type { Prepared } from "../variables/prepare.js"
import type { Variables } from "../variables/Variables.js"
import { truthOf } from "../view.js"
import { Bodies } from "./Bodies.js"
import { Cases } from "./Cases.js"
import { Findings } from "./Findings.js"
import { perform, type Performed, placeOf, type Setup } from "./perform.js"
import { decides, namesOf, probeFractions, unordered } from "./probes.js"
import { ReusedHandlers } from "./ReusedHandlers.js"
import { impure, Sandbox } from "./Sandbox.js"
import { Sources } from "./Sources.js"
import type { Entry, Input, Run } from "./Task.js"
import { unlessEndless } from "./watchdog.js"

/** Maximum number of answers that one task gets. */
const maxTape = 64

/** A fiber that yields in a loop must let the others run at last. */
const maxOvertakes = 1_000

/** A watchdog costs more than most claims. After this many, only the deadline of the check ends a loop in one. */
const maxGuardedDecisions = 1_000

const unexplored: Run = {
  outputs: [],
  records: [],
  question: undefined,
  waits: [],
  serial: 0,
  end: undefined,
  isUnexplored: true
}
/** Stands for a task that was not run. With more time it may be. */
const late: Run = { ...unexplored }

/** True if a run has done nothing yet. Whatever it does at other times shows in the runs that continue it. */
const isPrelude = ({ end, outputs, question, waits }: Run): boolean =>
  question?._tag === "Time" ||
  (end === undefined && outputs.length === 0 && (question !== undefined || waits[0]?.[1]._tag === "Return"))

const effectsOf = ({ end, outputs, question, waits }: Run): string => JSON.stringify([end, outputs, question, waits])

export class Runner {
  readonly findings = new Findings()
  /** The number of tapes of each handler, job and client. */
  readonly histories = new Map<string, number>()
  /** The tasks that have had a long tape. */
  readonly lengthy = new Set<string>()
  readonly cases: Cases
  /** Set if the application has workflows. */
  readonly bodies: Bodies | undefined
  /** Whether the deadline has kept a task from running. */
  isLate = false
  private readonly runs = new Map<string, Run>()
  readonly times = new Times(this)
  /** The tasks that have not returned. Each further run of them would take as long. */
  private readonly endless = new Set<string>()
  private decisions = 0
  private readonly reused: ReusedHandlers
  readonly variables: Variables
  /** Whether only tasks have run since the variables were compared. */
  private isCompared = false
  private readonly setup: Setup

  constructor(
    public application: Application,
    { services, variables }: Prepared,
    public deadline = Infinity
  ) {
    this.variables = variables
    this.cases = new Cases(application)
    const { engine, types } = application
    this.bodies = engine && new Bodies(this, types.get(engine.name)!.type, engine.outlines)
    this.reused = new ReusedHandlers(variables)
    const storedTime = application.clock === "stored" ? startTime : undefined
    this.setup = { application, services, findings: this.findings, limits: new Map(), storedTime }
  }

  run(input: Input, tape: ReadonlyArray<Entry>): Run {
    const key = JSON.stringify([input, tape])
    let run = this.runs.get(key)
    if (run !== undefined) return run
    // a task that comes from a state has its fields in another order
    const sorted = canonical([input, tape])
    if ((run = this.runs.get(sorted)) !== undefined) return run
    const { application: { clock }, bodies } = this
    const execute = () => this.execute(input, tape)
    // if the clock moves, the times to try belong to the real tape
    const isShared = bodies !== undefined && typeof clock !== "object" && tape.length <= maxTape
    run = isShared && bodies.isBody(input) ? bodies.runOf(input, tape, execute) : execute()
    if (run === late) return run
    this.runs.set(key, run).set(sorted, run)
    this.times.restartIfLearnt()
    return run
  }

  private execute(input: Input, tape: ReadonlyArray<Entry>): Run {
    this.histories.set(placeOf(input), (this.histories.get(placeOf(input)) ?? 0) + 1)
    if (tape.length > maxTape / 8) this.lengthy.add(placeOf(input))
    this.isLate ||= performance.now() > this.deadline
    return this.isLate || this.endless.has(placeOf(input)) ? late : this.verified(input, tape)
  }

  extend(deadline: number): void {
    this.deadline = deadline
    this.isLate = false
  }

  noteEndless(place: string): void {
    this.endless.add(place)
    this.findings.unexplored.add(`${place} has not returned in time. End its loop`)
  }

  /** Begins again with a clock that moves, unless it does so already or the user has asked for a still one. */
  moveClock(): void {
    if (this.application.isClockGuessed && this.application.clock === "stored") throw new Restart({ clock: [] })
  }

  get hasEndlessJobs(): boolean {
    return [...this.setup.limits.values()].includes(Infinity)
  }

  /** Whether a task has sent a notice. */
  hasOutputs(input: Input, tape: ReadonlyArray<Entry>): boolean {
    return this.run(input, tape).outputs.some(({ _tag }) => _tag === "Notice") ||
      (tape.length > 0 && this.hasOutputs(input, tape.slice(0, -1)))
  }

  /** Decides a claim, and if it `isStudied` also with moved timestamps. One that the check cannot follow counts as true, and makes the check unknown. */
  pure(place: string, view: View, claim: Claim, isStudied = false): boolean | string {
    if (this.endless.has(place)) return true
    const decide = () => this.decide(place, view, claim, isStudied)
    const truth = ++this.decisions > maxGuardedDecisions ? decide() : unlessEndless(decide)
    if (truth === undefined) this.noteEndless(place)
    return truth ?? true
  }

  private decide(place: string, view: View, claim: Claim, isStudied: boolean): boolean | string {
    const sandbox = new Sandbox(place, [], this.findings)
    sandbox.ban = ". Let it read only what is stored. If `initial` does that, ask `idsOf` first"
    this.isCompared = false
    Globals.enter(new Sources(sandbox, this.application, this.setup.storedTime))
    try {
      let isOtherType = false
      const truth = truthOf(claim, view, () => isOtherType = true)
      const f = (moved: View) => truthOf(claim, moved)
      if (
        isStudied && this.readsClock && this.times.studyClaim(place, view, f) && this.application.clock === "stored"
      ) {
        this.moveClock()
        this.findings.unexplored.add(`${place} ${decides}`)
      }
      this.times.restartIfLearnt()
      return sandbox.isHalted && !isOtherType ? true : truth
    } finally {
      Globals.enter(undefined)
    }
  }

  private watched<A>(place: string, run: () => A): A {
    const { findings, variables } = this
    if (!this.isCompared) variables.compare()
    this.isCompared = true
    const result = run()
    variables.compare(place)
    for (const problem of variables.problems) findings.unexplored.add(problem)
    return result
  }

  private perform(input: Input, tape: ReadonlyArray<Entry>, handlers?: Setup["handlers"]): Performed {
    const onSlept = () => this.variables.compare(placeOf(input))
    return perform(
      { ...this.setup, handlers, interrupts: this.bodies?.isBody(input) === true, probe: { onSlept } },
      input,
      tape
    )
  }

  /** A branch that only a probe takes may change a variable. The next run that is watched then gets the blame. */
  probe(input: Input, tape: ReadonlyArray<Entry>, probe: Setup["probe"] = {}): Performed {
    const [place, setup] = [`${placeOf(input)}, at another time or with another random number,`, this.setup]
    const run = () => perform({ ...setup, findings: new Findings(false, this.findings.uuids), probe }, input, tape)
    // a watchdog for each time of a dense sample would cost too much. The probes that pass all thresholds come first
    const isGuarded = probe.shift === undefined
      ? Object.keys(probe).length > 0
      : probeMillis.includes(probe.shift.millis)
    const result = this.endless.has(place) ? undefined : isGuarded ? unlessEndless(run) : run()
    if (result === undefined) this.noteEndless(place)
    return result ?? { ...unexplored, draws: 0, hasGuessed: false, hasRace: false, pauses: 0, readsAt: new Set() }
  }

  private hasCleanup(
    input: Input,
    tape: ReadonlyArray<Entry>,
    { interrupted, pauses }: Performed,
    interruptAt: number
  ): boolean {
    const run = interrupted !== undefined && interruptAt === pauses - 1
      ? interrupted
      : this.probe(input, tape, { interruptAt })
    return run.isUnexplored || run.question !== undefined || run.waits.length > 0 ||
      run.outputs.some(({ _tag }) => _tag !== "Slept")
  }

  private verified(input: Input, tape: ReadonlyArray<Entry>): Run {
    const { application, findings, reused, variables } = this
    // the steps of the engine of workflows run no code of the user, so they end, and are pure
    const isOwn = input._tag === "Step" && input.actor.type === application.engine?.name
    const once = () => this.perform(input, tape)
    const run = isOwn ? once() : this.watched(placeOf(input), () => unlessEndless(once))
    if (run === undefined) {
      this.noteEndless(placeOf(input))
      return unexplored
    }
    const note = (text: string): Run => {
      findings.unexplored.add(`${placeOf(input)} ${text}`)
      return unexplored
    }
    if (run.isUnexplored) return run
    if (tape.length > maxTape) return note(`calls or chooses more than ${maxTape} times. Limit its repetitions`)
    const handlers = input._tag === "Step" && !isOwn
      ? reused.of(input.actor, application.types.get(input.actor.type)!.code)
      : undefined
    // the body of a workflow is long, so the tapes that continue this one serve as its second run
    const { beforeLast } = run
    const again = isOwn || (beforeLast !== undefined && run.end?._tag !== "Failed")
      ? run
      : this.watched(placeOf(input), () => this.perform(input, tape, handlers))
    // the runs have not begun with the values of production, so a violation might not be real
    if (variables.hasChanged) return unexplored
    if (again !== run && effectsOf(again) !== effectsOf(run)) return note(impure)
    if (beforeLast && effectsOf(beforeLast) !== effectsOf(this.run(input, tape.slice(0, -1)))) return note(impure)
    // a host that loses an actor interrupts its handler
    const isInterruptible = input._tag === "Job" || (input._tag === "Step" && application.maxFaults > 0)
    if (isInterruptible && Array.from({ length: run.pauses }).some((_, at) => this.hasCleanup(input, tape, run, at))) {
      Object.assign(run, { hasCleanup: true })
      note(
        "goes on after an interruption, in a finalizer or an uninterruptible region. " +
          "A crash would skip that work, so give it a job of its own"
      )
    }
    if (run.hasRace && run.question === undefined) {
      const other = this.probe(input, tape, { overtakes: maxOvertakes })
      if (!isDeepStrictEqual(unordered(other), unordered(run))) {
        note("depends on the order of its fibers. Run them one after the other, or decide with ActorCheck.choose")
      }
    }
    if (typeof application.clock === "object" || run.draws > 0) this.cases.see(input, run)
    if (typeof application.clock === "object" && this.readsClock && !isPrelude(run)) {
      this.times.study(input, tape)
    }
    const ofTime = application.clock === "stored" && this.readsClock
      ? this.times.studyStored(input, tape, run)
      : undefined
    if (ofTime !== undefined) this.moveClock()
    const use = this.withOtherFractions(input, tape, run.draws) ?? ofTime
    return use === undefined ? run : note(use)
  }

  /** Returns why `random` is false for a task, if a probe shows that. An id differs for each fraction, and a branch does not. */
  private withOtherFractions(input: Input, tape: ReadonlyArray<Entry>, draws: number): string | undefined {
    const { random } = this.application
    if (random === undefined) return undefined
    for (let at = 0; at < draws; at++) {
      const runs = probeFractions.map((fraction) => this.probe(input, tape, { redraw: { at, fraction } }))
      const { size } = new Set(runs.map((run) => random === "ids" ? effectsOf(run) : JSON.stringify(namesOf(run))))
      if (random === "ids" && size > 1 && size < runs.length) {
        return "branches on a random fraction. List one for each branch in `random`, and make ids with crypto.randomUUID"
      }
      if (random !== "ids" && size === runs.length) {
        return "makes a key, an id or a name from a random fraction. Use crypto.randomUUID, or `random: \"ids\"`"
      }
      if (random !== "ids") this.cases.expect(input, "random", runs.map((run, i) => [String(probeFractions[i]), run]))
    }
    return undefined
  }

  private get readsClock(): boolean {
    return this.findings.uses.clock.size > 0
  }
}
