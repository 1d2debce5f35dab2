/** Runs each task once for each tape, and looks for signs that an assumption of the check is wrong. */
import type * as Context from "effect/Context"
import { inspect } from "node:util"
import * as Globals from "../../../testing/internal/Globals.js"
import { type Application, startTime } from "../Application.js"
import { Findings } from "./Findings.js"
import { perform, placeOf, type Setup } from "./perform.js"
import { ReusedHandlers } from "./ReusedHandlers.js"
import { impure, Sandbox } from "./Sandbox.js"
import { Sources } from "./Sources.js"
import type { Entry, Input, Run } from "./Task.js"

/** Maximum number of answers that one task gets. */
const maxTape = 64

const yearMillis = 365 * 86_400_000
/** A task that only stores the time does the same at these distances from the start. */
const probeMillis = [-20 * yearMillis, 61_001, 4.6 * 86_400_000, 20.5 * yearMillis]

const effectsOf = ({ end, outputs, question, waits }: Run): string => JSON.stringify([end, outputs, question, waits])

/** Returns what a run does, without the values that look like times. */
const shapeOf = ({ end, question, records, waits }: Run): string => {
  const calls = waits.map(([, wait]) => wait._tag === "Call" ? wait.call.message[0] : wait._tag)
  const steps = records.map((record) => ({ ...record, cause: undefined, bytes: undefined, isStateChanged: undefined }))
  const all = [end?._tag, end?._tag === "Succeeded" && end.result?.[0], question, calls, steps]
  return inspect(all, { depth: 12, maxArrayLength: null, breakLength: Infinity, compact: true })
    .replaceAll(/\d{10,}(\.\d+)?|\d{4}-\d\d-\d\d(T[\d:.]+)?/g, "")
}

export class Runner {
  readonly findings = new Findings()
  private readonly runs = new Map<string, Run>()
  private readonly reused = new ReusedHandlers()
  private readonly setup: Setup

  constructor(readonly application: Application, services: Context.Context<never>) {
    const storedTime = application.clock === "stored" ? startTime : undefined
    this.setup = { application, services, findings: this.findings, limits: new Map(), storedTime }
  }

  run(input: Input, tape: ReadonlyArray<Entry>): Run {
    const key = JSON.stringify([input, tape])
    let run = this.runs.get(key)
    if (run === undefined) this.runs.set(key, run = this.verified(input, tape))
    return run
  }

  get hasEndlessJobs(): boolean {
    return [...this.setup.limits.values()].includes(Infinity)
  }

  /** Whether a task has sent a notice. */
  hasOutputs(input: Input, tape: ReadonlyArray<Entry>): boolean {
    return this.run(input, tape).outputs.some(({ _tag }) => _tag === "Notice") ||
      (tape.length > 0 && this.hasOutputs(input, tape.slice(0, -1)))
  }

  /** Calls code that must use neither time nor chance. */
  pure<A>(place: string, f: () => A): A {
    const sandbox = new Sandbox(place, [], this.findings)
    sandbox.ask = () => {
      throw new Error("a claim cannot use time or chance, also not through `initial`")
    }
    Globals.enter(new Sources(sandbox, this.application, this.setup.storedTime))
    try {
      return f()
    } finally {
      Globals.enter(undefined)
    }
  }

  private verified(input: Input, tape: ReadonlyArray<Entry>): Run {
    const { application, findings, reused, setup } = this
    const run = perform(setup, input, tape)
    const refused = (text: string): Run => {
      findings.unexplored.add(`${placeOf(input)} ${text}`)
      return { ...run, isUnexplored: true }
    }
    if (run.isUnexplored) return run
    if (tape.length > maxTape) return refused(`calls or chooses more than ${maxTape} times. Limit its repetitions`)
    const handlers = input._tag === "Step"
      ? reused.of(input.actor, application.types.get(input.actor.type)!.code)
      : undefined
    if (effectsOf(perform({ ...setup, handlers }, input, tape)) !== effectsOf(run)) return refused(impure)
    const isTimed = setup.storedTime !== undefined && run.time !== undefined &&
      probeMillis.some((millis) =>
        shapeOf(perform({ ...setup, findings: new Findings(), storedTime: startTime + millis }, input, tape)) !==
          shapeOf(run)
      )
    return isTimed ? refused("does more with the time than store it. Give `clock` the durations that it compares") : run
  }
}
