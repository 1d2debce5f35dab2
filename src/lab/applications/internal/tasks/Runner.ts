/** Runs each task once for each tape, and looks for signs that an assumption of the check is wrong. */
import { isDeepStrictEqual } from "node:util"
import * as Globals from "../../../testing/internal/Globals.js"
import { type Application, startTime } from "../Application.js"
import type { View } from "../types.js"
import type { Prepared } from "../variables/prepare.js"
import type { Variables } from "../variables/Variables.js"
import { Cases, codeOfDate } from "./Cases.js"
import { Findings } from "./Findings.js"
import { perform, placeOf, type Setup } from "./perform.js"
import {
  calendarMillis,
  decides,
  denseMillis,
  earlyTime,
  namesOf,
  probeFractions,
  probeMillis,
  restampedEntry,
  restampedInput,
  restampedView,
  restampings,
  unordered,
  useOfTime
} from "./probes.js"
import { ReusedHandlers } from "./ReusedHandlers.js"
import { impure, Sandbox } from "./Sandbox.js"
import { Sources } from "./Sources.js"
import type { Entry, Input, Run } from "./Task.js"

/** Maximum number of answers that one task gets. */
const maxTape = 64

/** A fiber that yields in a loop must let the others run at last. */
const maxOvertakes = 1_000

/** Only this many runs of one handler are repeated at all of `denseMillis`. */
const maxDenseRuns = 8
const maxEdges = 32

const unexplored: Run = { outputs: [], records: [], question: undefined, waits: [], end: undefined, isUnexplored: true }

const effectsOf = ({ end, outputs, question, waits }: Run): string => JSON.stringify([end, outputs, question, waits])

export class Runner {
  readonly findings = new Findings()
  /** The number of tapes of each handler, job and client. */
  readonly histories = new Map<string, number>()
  /** The tasks that have had a long tape. */
  readonly lengthy = new Set<string>()
  readonly cases: Cases
  /** Whether the deadline has kept a task from running. */
  isLate = false
  private readonly runs = new Map<string, Run>()
  private readonly denseRuns = new Map<string, number>()
  private readonly jumps = new Set<string>()
  private readonly reused: ReusedHandlers
  readonly variables: Variables
  /** Whether only tasks have run since the variables were compared. */
  private isCompared = false
  private readonly setup: Setup

  constructor(
    readonly application: Application,
    { services, variables }: Prepared,
    readonly deadline = Infinity
  ) {
    this.variables = variables
    this.cases = new Cases(application)
    this.reused = new ReusedHandlers(variables)
    const storedTime = application.clock === "stored" ? startTime : undefined
    this.setup = { application, services, findings: this.findings, limits: new Map(), storedTime }
  }

  run(input: Input, tape: ReadonlyArray<Entry>): Run {
    const key = JSON.stringify([input, tape])
    let run = this.runs.get(key)
    if (run !== undefined) return run
    this.histories.set(placeOf(input), (this.histories.get(placeOf(input)) ?? 0) + 1)
    if (tape.length > maxTape / 8) this.lengthy.add(placeOf(input))
    this.isLate ||= performance.now() > this.deadline
    this.runs.set(key, run = this.isLate ? unexplored : this.verified(input, tape))
    return run
  }

  /** Notes that a task reads the clock at this time, and that the clock may still jump. */
  mayJump(input: Input, now: number): void {
    this.jumps.add(JSON.stringify([input, now]))
  }

  get hasEndlessJobs(): boolean {
    return [...this.setup.limits.values()].includes(Infinity)
  }

  /** Whether a task has sent a notice. */
  hasOutputs(input: Input, tape: ReadonlyArray<Entry>): boolean {
    return this.run(input, tape).outputs.some(({ _tag }) => _tag === "Notice") ||
      (tape.length > 0 && this.hasOutputs(input, tape.slice(0, -1)))
  }

  /** Decides a claim. One that the check cannot follow counts as true, and makes the check unknown. */
  pure(place: string, view: View, f: (view: View) => boolean | string): boolean | string {
    const sandbox = new Sandbox(place, [], this.findings)
    sandbox.ban = ". Let it read only what is stored. If `initial` does that, ask `idsOf` first"
    this.isCompared = false
    Globals.enter(new Sources(sandbox, this.application, this.setup.storedTime))
    try {
      const truth = f(view)
      if (this.hasStamps) {
        const others = [...restampings((restamp) => f(restampedView(view, restamp)))]
        if (others.some(([other]) => other !== truth)) this.findings.unexplored.add(`${place} ${decides}`)
      }
      return sandbox.isHalted && !String(truth).startsWith("it returns") ? true : truth
    } finally {
      Globals.enter(undefined)
    }
  }

  private perform(input: Input, tape: ReadonlyArray<Entry>, change: Partial<Setup> = {}): ReturnType<typeof perform> {
    const { findings, setup, variables } = this
    const place = placeOf(input)
    if (!this.isCompared) variables.compare()
    this.isCompared = true
    const run = perform({ ...setup, probe: { onSlept: () => variables.compare(place) }, ...change }, input, tape)
    variables.compare(place)
    for (const problem of variables.problems) findings.unexplored.add(problem)
    return run
  }

  private hasCleanup(input: Input, tape: ReadonlyArray<Entry>, interruptAt: number): boolean {
    const run = this.perform(input, tape, { findings: new Findings(), probe: { interruptAt } })
    return run.isUnexplored || run.question !== undefined || run.waits.length > 0 ||
      run.outputs.some(({ _tag }) => _tag !== "Slept")
  }

  private verified(input: Input, tape: ReadonlyArray<Entry>): Run {
    const { application, findings, reused, variables } = this
    const run = this.perform(input, tape)
    const note = (text: string): Run => {
      findings.unexplored.add(`${placeOf(input)} ${text}`)
      return unexplored
    }
    if (run.isUnexplored) return run
    if (tape.length > maxTape) return note(`calls or chooses more than ${maxTape} times. Limit its repetitions`)
    const handlers = input._tag === "Step"
      ? reused.of(input.actor, application.types.get(input.actor.type)!.code)
      : undefined
    const again = this.perform(input, tape, { handlers })
    // the runs have not begun with the values of production, so a violation might not be real
    if (variables.hasChanged) return unexplored
    if (effectsOf(again) !== effectsOf(run)) return note(impure)
    // a host that loses an actor interrupts its handler
    const isInterruptible = input._tag === "Job" || (input._tag === "Step" && application.maxFaults > 0)
    if (isInterruptible && Array.from({ length: run.pauses }).some((_, at) => this.hasCleanup(input, tape, at))) {
      Object.assign(run, { hasCleanup: true })
      note(
        "goes on after an interruption, in a finalizer or an uninterruptible region. " +
          "A crash would skip that work, so give it a job of its own"
      )
    }
    if (run.hasRace && run.question === undefined) {
      const other = this.perform(input, tape, { findings: new Findings(), probe: { overtakes: maxOvertakes } })
      if (!isDeepStrictEqual(unordered(other), unordered(run))) {
        note("depends on the order of its fibers. Run them one after the other, or decide with ActorCheck.choose")
      }
    }
    if (typeof application.clock === "object" || run.draws > 0) this.cases.see(input, run)
    if (this.jumps.size > 0 && run.question?._tag !== "Time") this.afterOtherJumps(input, tape)
    const use = this.withOtherFractions(input, tape, run.draws) ??
      (this.hasStamps ? this.atOtherTimes(input, tape, run) : undefined)
    return use === undefined ? run : note(use)
  }

  /** Returns why `random` is false for a task, if a probe shows that. An id differs for each fraction, and a branch does not. */
  private withOtherFractions(input: Input, tape: ReadonlyArray<Entry>, draws: number): string | undefined {
    const { random } = this.application
    if (random === undefined) return undefined
    for (let at = 0; at < draws; at++) {
      const runs = probeFractions.map((fraction) =>
        this.perform(input, tape, { findings: new Findings(), probe: { redraw: { at, fraction } } })
      )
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

  private get hasStamps(): boolean {
    return this.setup.storedTime !== undefined && this.findings.uses.clock.size > 0
  }

  /** Returns why a stored clock is too little for a task, if a probe shows that. */
  private atOtherTimes(input: Input, tape: ReadonlyArray<Entry>, run: ReturnType<typeof perform>): string | undefined {
    const { application } = this
    const { stamped, stamps } = this.stampsOf(input, tape)
    // a window may end or begin at a deadline
    const edges = [...stamps].flatMap((stamp) =>
      stamp === startTime ? [] : [stamp - startTime - 1, stamp - startTime + 1]
    )
    let distances = run.readsAt.size === 0 ? [] : [...probeMillis, ...edges.slice(-maxEdges)]
    if (run.readsAt.size > 0 && stamped.length > 0 && this.takeDenseRun(placeOf(input))) {
      distances = distances.concat(denseMillis)
    }
    const probes = [
      ...stamped.map(([other, millis]) => ({ ...other, from: Infinity, millis })),
      ...distances.map((millis) => ({ input, tape, from: 0, millis })),
      ...[...run.readsAt].slice(1).flatMap((from) =>
        probeMillis.slice(1).map((millis) => ({ input, tape, from, millis }))
      )
    ]
    for (const shift of probes) {
      const other = this.perform(shift.input, shift.tape, { findings: new Findings(), probe: { shift } })
      const use = useOfTime(application, input, run, other, shift.millis)
      if (use !== undefined) return use
    }
    return undefined
  }

  /** Repeats a run with jumps that `clock` does not list. */
  private afterOtherJumps(input: Input, tape: ReadonlyArray<Entry>): void {
    const reads = [...tape.keys()].filter((at) => this.run(input, tape.slice(0, at)).question?._tag === "Time")
    if (reads.length === 0 || !reads.every((at) => this.jumps.has(JSON.stringify([input, tape[at]])))) return
    if (!this.takeDenseRun(placeOf(input))) return
    const { stamped, stamps } = this.stampsOf(input, tape)
    const edges = [...stamps].flatMap((stamp) => [stamp - 1, stamp + 1]).slice(0, maxEdges)
    for (const from of new Set([reads[0]!, reads.at(-1)!])) {
      const now = Number(tape[from])
      const isFirst = from === reads[0] && stamped.length === 0 && now === startTime && now === this.application.start
      const times = [...calendarMillis.map((millis) => now + millis), ...edges.filter((edge) => edge > now)]
      const probes = times.concat(isFirst ? earlyTime : []).map((time) => {
        const other = tape.map((entry, at) => at >= from && reads.includes(at) ? Number(entry) + time - now : entry)
        return [codeOfDate(time), this.perform(input, other, { findings: new Findings() })] as const
      })
      this.cases.expect(input, "clock", probes)
    }
  }

  private takeDenseRun(place: string): boolean {
    const count = this.denseRuns.get(place) ?? 0
    this.denseRuns.set(place, count + 1)
    return count < maxDenseRuns
  }

  /** Returns the times that a task knows, and copies of the task in which those of its input and tape have moved. */
  private stampsOf(input: Input, tape: ReadonlyArray<Entry>) {
    const { application } = this
    const waits = tape.map((entry, at) =>
      typeof entry === "object" ? new Map(this.run(input, tape.slice(0, at)).waits).get(entry.wait) : undefined
    )
    const stamps = new Set(this.variables.dates.keys())
    const stamped = [...restampings((restamp) => ({
      input: restampedInput(application, input, restamp),
      tape: tape.map((entry, at) => restampedEntry(application, entry, waits[at], restamp))
    }), stamps)]
    return { stamped, stamps }
  }
}
