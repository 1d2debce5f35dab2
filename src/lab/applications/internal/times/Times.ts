/**
 * Learns what an application does with the time. JavaScript cannot watch the comparison of two numbers, so this repeats each
 * task at other times. A boundary usually has a fixed *offset* from a timestamp that the task knows, as the end of a grace
 * period has from its beginning. Offsets lead to the boundaries of further tasks in few runs, and tell the rules which times
 * will matter later.
 */
import { inspect } from "node:util"
import { type Application, Restart, startTime } from "../Application.js"
import { type Cases, codeOfDate } from "../tasks/Cases.js"
import { type Performed, placeOf, type Setup } from "../tasks/perform.js"
import { decides, shapeOf, useOfTime } from "../tasks/probes.js"
import type { Entry, Input, Run } from "../tasks/Task.js"
import type { View } from "../types.js"
import { Boundaries, type Shape } from "./Boundaries.js"
import { type Derived, derivedIn } from "./derived.js"
import { aroundDeadline, coarseMillis, denseMillis, earlyTime, farMillis, probeMillis, yearMillis } from "./samples.js"
import { movingOne, type Restamp, restampedEntry, restampedInput, restampedView, restampings } from "./stamps.js"

type Tape = ReadonlyArray<Entry>

interface Laboratory {
  readonly application: Application
  readonly cases: Cases
  readonly variables: { readonly dates: ReadonlyMap<number, string> }
  run(input: Input, tape: Tape): Run
  /** Runs a task in a way that the search may never reach, so nothing of it is reported. */
  probe(input: Input, tape: Tape, probe?: Setup["probe"]): Performed
}

/** What a task does with one read of the clock. */
export interface Use {
  readonly boundaries: ReadonlyArray<number>
  /** False if the time only decides between the boundaries, and is then forgotten. */
  readonly isKept: boolean
  /** How far the timestamps that it keeps are ahead of the time, such as an hour for a deadline. */
  readonly leads: ReadonlyArray<number>
  readonly isFirstRead: boolean
}

/** A handler is repeated at all of `denseMillis` in its first situations, and at `coarseMillis` in some more. */
const maxDenseSituations = 4
const maxSituations = 24
const maxOffsets = 8
const maxCompared = 32
const maxEdges = 32
const maxMovedStamps = 4

const memoized = <A>(f: (time: number) => A, known = new Map<number, A>()) => (time: number): A =>
  known.getOrInsertComputed(time, () => f(time))

/** The sort keys of an index can hide times, so it matters how many a query has found. */
const outlineOf = (tape: Tape): string => tape.map((one) => Object.keys(Object(one).found ?? {}).length).join()

const effectsOf = ({ end, outputs }: Run): string => JSON.stringify([{ ...end, time: 0 }, outputs])

export class Times {
  readonly offsets = new Set<number>()
  /** The tasks that keep something other than an exact timestamp. */
  readonly derived = new Map<string, Derived>()
  private readonly places = new Map<string, { finder: Boundaries; offsets: Set<number>; situations: Set<string> }>()
  private readonly uses = new Map<string, Use>()
  private readonly jumps = new Set<string>()
  private hasLearnt = false

  constructor(private readonly laboratory: Laboratory) {}

  private knowledgeOf(place: string) {
    return this.places.getOrInsertComputed(place, () => ({
      finder: new Boundaries(),
      offsets: new Set<number>(),
      situations: new Set<string>()
    }))
  }

  private isNew(place: string, situation: string): boolean {
    const { situations } = this.knowledgeOf(place)
    return situations.size < maxSituations && situations.size < situations.add(situation).size
  }

  private shapeOf(input: Input, run: Run): Shape {
    return shapeOf(this.laboratory.application, input, run, true)
  }

  /** Returns the positions of the tape that have a time. */
  private readsIn(input: Input, tape: Tape): ReadonlyArray<number> {
    return [...tape.keys()].filter((at) => this.laboratory.run(input, tape.slice(0, at)).question?._tag === "Time")
  }

  private restamped(input: Input, tape: Tape, restamp: Restamp): readonly [Input, Tape] {
    const { laboratory, laboratory: { application } } = this
    const waitAt = (entry: Entry, at: number) =>
      typeof entry === "object" ? new Map(laboratory.run(input, tape.slice(0, at)).waits).get(entry.wait) : undefined
    return [
      restampedInput(application, input, restamp),
      tape.map((entry, at) => restampedEntry(application, entry, waitAt(entry, at), restamp))
    ]
  }

  /** Returns the timestamps that a task has been given, and a text of all else that it knows. */
  private survey(input: Input, tape: Tape) {
    const [stamps, values] = [new Array<number>(), tape.filter((entry) => typeof entry === "number") as Array<unknown>]
    const collect = movingOne(-1, 0, stamps)
    this.restamped(input, tape, (value) => (values.push(value), collect(value)))
    const situation = () =>
      outlineOf(tape) + inspect(values, { depth: 6 }).replaceAll(/\d{4}-\d\d-\d\d(T[\d:.]+Z)?|\d{10,}/g, "")
    return { stamps, situation }
  }

  private learn(place: string, boundaries: ReadonlyArray<number>, stamps: ReadonlyArray<number>): void {
    const { offsets } = this.knowledgeOf(place)
    for (const boundary of boundaries) {
      const distances = [...stamps, this.laboratory.application.start].map((stamp) => boundary - stamp)
      if (distances.some((one) => offsets.has(one)) || offsets.size >= maxOffsets) continue
      const isFixed = stamps.length === 0 ||
        [boundary, boundary - 1].some((one) => this.laboratory.variables.dates.has(one))
      const offset = distances.find((one) => this.offsets.has(one)) ??
        (isFixed ? distances.slice(-1) : distances.slice(0, -1)).reduce((a, b) => Math.abs(b) < Math.abs(a) ? b : a)
      offsets.add(offset)
      if (this.offsets.size < maxOffsets) this.offsets.add(offset)
      this.hasLearnt = true
    }
  }

  /** `runs` has runs by their times. Each is compared with the first one since the last boundary. */
  private noteDerived(input: Input, starts: ReadonlyArray<number>, runs: ReadonlyMap<number, Run>): void {
    const place = placeOf(input)
    const stride = Math.ceil(runs.size / maxCompared)
    for (const [time, run] of [...runs].filter((_, at) => at % stride === 0)) {
      const first = starts.findLast((start) => start <= time) ?? time
      if (first === time || this.derived.get(place) === "computed") continue
      const kind = derivedIn(this.laboratory.application, input, [runs.get(first)!, run], time - first)
      if (kind === undefined || kind === this.derived.get(place)) continue
      this.derived.set(place, kind)
      this.hasLearnt = true
    }
  }

  /** The moves so far lack the times that a new offset leads to, so the search begins again. */
  restartIfLearnt(): void {
    if (!this.hasLearnt) return
    this.hasLearnt = false
    this.uses.clear()
    throw new Restart({})
  }

  /** Notes that a task reads the clock at this time, and that the clock may still jump. */
  mayJump(input: Input, now: number): void {
    this.jumps.add(JSON.stringify([input, now]))
  }

  /** Examines a task that reads the clock after this tape. */
  useOf(input: Input, tape: Tape, now: number): Use {
    return this.uses.getOrInsertComputed(JSON.stringify([input, tape, now]), () => {
      const [place, reads, runs] = [placeOf(input), this.readsIn(input, tape), new Map<number, Performed>()]
      const { finder, offsets } = this.knowledgeOf(place)
      const stamps = [...this.survey(input, tape).stamps, ...reads.map((at) => Number(tape[at]))]
      const runAt = memoized((time) => this.laboratory.probe(input, [...tape, time], { isEager: true }), runs)
      const shapeAt = memoized((time) => this.shapeOf(input, runAt(time)))
      const expected = [...stamps, this.laboratory.application.start].flatMap((one) =>
        [...offsets].map((by) => one + by)
      )
      // code that rounds can have windows which only open at odd times
      const odd = [now, ...stamps].some((time) => time % 1_000 !== 0) ? [now + 2, ...stamps] : []
      const sample = [...expected.flatMap((time) => [time - 1, time]), ...odd, now + farMillis]
      const boundaries = finder.find(now, sample, shapeAt)
      this.learn(place, boundaries, stamps)
      this.noteDerived(input, [now, ...boundaries], runs)
      this.restartIfLearnt()
      const pieces = [now, ...boundaries].map((first, at) =>
        [first, (boundaries[at] ?? now + farMillis + 1) - 1] as const
      )
      const isKept = finder.isPeriodic || this.derived.has(place) ||
        [...runs.values()].some(({ end, hasGuessed }) => end === undefined || hasGuessed) ||
        pieces.some(([first, last]) => effectsOf(runAt(first)) !== effectsOf(runAt(last)))
      const leads = pieces.flatMap(([first, last]) =>
        shapeAt(first).flatMap((part, at) => {
          const lead = Number(part) - first
          return last > first && Number(shapeAt(last)[at]) - last === lead && Math.abs(lead) < yearMillis ? lead : []
        })
      )
      return {
        boundaries,
        isKept,
        leads: [...new Set(leads.length > 0 ? leads : [0])],
        isFirstRead: reads.length === 0
      }
    })
  }

  /** Returns many times after `now`. A window may also begin or end near a deadline. */
  private denseSample(place: string, now: number, stamps: ReadonlyArray<number>): ReadonlyArray<number> {
    const deadlines = [...new Set([...stamps, ...this.laboratory.variables.dates.keys()])].filter((one) => one > now)
    const around = (time: number) => aroundDeadline(time - now).flatMap((millis) => [time - millis, time + millis])
    return [
      ...(this.knowledgeOf(place).situations.size > maxDenseSituations ? coarseMillis : denseMillis).map((millis) =>
        now + millis
      ),
      ...deadlines.flatMap((time) => [time - 1, time, time + 1]).slice(0, maxEdges),
      ...deadlines.slice(0, 2).flatMap(around)
    ].filter((time) => time > now)
  }

  /** Moves each timestamp alone, for code that compares two of them. Returns true if that changes what the code does. */
  private compareStamps(
    place: string,
    stamps: ReadonlyArray<number>,
    shapeWith: (restamp: Restamp) => Shape,
    sample: ReadonlyArray<number>,
    now = NaN
  ) {
    const { finder } = this.knowledgeOf(`the stamps of ${place}`)
    return stamps.slice(0, maxMovedStamps).filter((stamp, index) => {
      const shifts = finder.find(0, [...sample, farMillis], memoized((millis) => shapeWith(movingOne(index, millis))))
      // a comparison with the clock shows here too, from its other side
      const times = shifts.map((millis) => stamp + millis).filter((time) => !this.offsets.has(now - time + 1))
      if (this.isTimed) this.learn(place, times, stamps.toSpliced(index, 1))
      return shifts.length > 0
    }).length > 0
  }

  private comparesStamps(input: Input, tape: Tape, now?: number): boolean {
    const [place, { stamps, situation }] = [placeOf(input), this.survey(input, tape)]
    if (stamps.length < 2 || !this.isNew(`the stamps of ${place}`, situation())) return false
    const runWith = (restamp: Restamp) => this.laboratory.probe(...this.restamped(input, tape, restamp))
    // far behind all boundaries, only a value that is computed from two timestamps still changes
    for (const index of this.isTimed ? stamps.slice(0, maxMovedStamps).keys() : []) {
      const runs = [farMillis, 2 * farMillis].map((millis) => [millis, runWith(movingOne(index, millis))] as const)
      this.noteDerived(input, [farMillis], new Map(runs))
    }
    return this.compareStamps(place, stamps, (restamp) => this.shapeOf(input, runWith(restamp)), coarseMillis, now)
  }

  private get isTimed(): boolean {
    return typeof this.laboratory.application.clock === "object"
  }

  /** Returns true if the truth of a claim depends on its timestamps. */
  studyClaim(place: string, view: View, f: (view: View) => unknown): boolean {
    const stamps: Array<number> = []
    const truthWith = (restamp: Restamp) => String(f(restampedView(view, restamp)))
    const truth = truthWith(movingOne(-1, 0, stamps))
    if (stamps.length > 0 && !this.isTimed && [...restampings(truthWith)].some(([other]) => other !== truth)) {
      return true
    }
    return stamps.length > 1 && this.isNew(place, String(stamps.length)) &&
      this.compareStamps(place, stamps, (restamp) => [truthWith(restamp)], denseMillis)
  }

  /** Looks for the windows of a task while the clock moves. Between them it does the same, so `useOf` could step over them. */
  study(input: Input, tape: Tape): void {
    const reads = this.readsIn(input, tape)
    if (reads.length > 0) this.studyReads(input, tape, reads)
    this.comparesStamps(input, tape, Number(tape[reads[0]!]))
  }

  private studyReads(input: Input, tape: Tape, reads: ReadonlyArray<number>): void {
    const [{ laboratory }, place] = [this, placeOf(input)]
    const { situation, stamps } = this.survey(input, tape)
    if (!this.isNew(place, stamps.length > 0 ? situation() : outlineOf(tape))) return
    for (const from of new Set([reads[0]!, reads.at(-1)!])) {
      const now = Number(tape[from])
      const runs = new Map<number, Run>()
      const runAt = memoized((time) =>
        laboratory.probe(
          input,
          tape.map((one, at) => at >= from && reads.includes(at) ? Number(one) + time - now : one)
        ), runs)
      const sample = from === reads[0]
        ? this.denseSample(place, now, stamps)
        : coarseMillis.map((millis) => now + millis)
      const found = this.knowledgeOf(place).finder.find(
        now,
        sample,
        memoized((time) => this.shapeOf(input, runAt(time)))
      )
      this.learn(place, found, [...stamps, ...reads.filter((at) => at < from).map((at) => Number(tape[at]))])
      this.noteDerived(input, [now, ...found], runs)
      if (!reads.every((at) => this.jumps.has(JSON.stringify([input, tape[at]])))) continue
      const isFirst = from === reads[0] && stamps.length === 0 && now === startTime &&
        now === laboratory.application.start
      const probes = sample.concat(isFirst ? earlyTime : []).map((time) => [codeOfDate(time), runAt(time)] as const)
      laboratory.cases.expect(input, "clock", probes)
    }
  }

  /** Returns why a clock that stands still is too little for a task, if a probe shows that. */
  studyStored(input: Input, tape: Tape, run: Performed): string | undefined {
    const { laboratory, laboratory: { application, variables } } = this
    const stamps = new Set(variables.dates.keys())
    const stamped = [...restampings((restamp) => this.restamped(input, tape, restamp), stamps)]
    // a window may end or begin at a deadline
    const edges = [...stamps].flatMap((stamp) => stamp === startTime ? [] : [stamp - 1, stamp + 1]).slice(-maxEdges)
    const isDense = run.readsAt.size > 0 &&
      this.isNew(placeOf(input), stamped.length > 0 ? this.survey(input, tape).situation() : outlineOf(tape))
    const times = [...edges, ...isDense ? this.denseSample(placeOf(input), startTime, [...stamps]) : []]
    const distances = run.readsAt.size === 0 ? [] : [...probeMillis, ...times.map((time) => time - startTime)]
    const task = [input, tape] as const
    const probes = [
      ...stamped.map(([other, millis]) => ({ task: other, from: Infinity, millis })),
      ...distances.map((millis) => ({ task, from: 0, millis })),
      ...[...run.readsAt].slice(1).flatMap((from) => probeMillis.slice(1).map((millis) => ({ task, from, millis })))
    ]
    if (application.isClockGuessed && isDense && stamped.length > 0) {
      // all other probes leave either the timestamps or the clock at a whole second
      probes.push({ task: this.restamped(input, tape, movingOne(0, 1)), from: 0, millis: 2 })
    }
    for (const shift of probes) {
      const other = laboratory.probe(...shift.task, { shift })
      const use = useOfTime(application, input, run, other, shift.millis)
      if (use !== undefined) return use
      // only the user can promise that a value which follows the time decides nothing
      const isCompared = application.isClockGuessed && probeMillis.includes(shift.millis)
      if (isCompared && derivedIn(application, input, [run, other], shift.millis) !== undefined) return decides
    }
    return stamped.length > 0 && this.comparesStamps(input, tape) ? decides : undefined
  }
}
