/** A task on the real runtime. It runs only once, so its tape grows while it waits. */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { StepRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import type { Origin } from "../../../../durable/actors/internal/step/Origin.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { type Application, startTime } from "../Application.js"
import { canonical, keyOf } from "../rules/cells.js"
import { Findings } from "../tasks/Findings.js"
import { placeOf } from "../tasks/perform.js"
import { Sandbox } from "../tasks/Sandbox.js"
import { Sources } from "../tasks/Sources.js"
import { type Entry, type Input, isDetached, type Question, type Run, type Wait } from "../tasks/Task.js"

/** Ends a replay. The text says what the runtime does instead. */
export function demand(holds: boolean, text: string): asserts holds {
  if (!holds) throw new Error(text)
}

/** Removes the first element that matches, and returns it. */
export const take = <A>(all: Array<A>, matches: (one: A) => boolean): A | undefined => {
  const at = all.findIndex(matches)
  return at < 0 ? undefined : all.splice(at, 1)[0]
}

const textOf = (wait: Wait): string =>
  wait._tag === "Call" ? `${wait.call.message[0]} at ${keyOf(wait.call.to)}` : canonical(wait)

export class LiveTask extends Sandbox {
  readonly sources: Sources
  /** What the model has answered since the task last waited. */
  answers: Array<{ readonly question: Question; readonly answer: Entry }> = []
  /** The real waits, by the numbers that they have in the model. */
  known = new Map<number, Run["waits"][number]>()
  /** How the user's code of a client or of an attempt has ended. */
  exit: Exit.Exit<unknown, unknown> | undefined = undefined
  /** An attempt that only repeats a failure does not run the user's code. */
  isRepetition = false
  isStray = false
  /** Gives the runtime the end of an attempt. */
  attempt: { readonly origin: Origin; readonly finish: () => void } | undefined = undefined
  timeout: { readonly millis: number; readonly expire: () => void } | undefined = undefined
  /** What a step does at its end. Undefined once it may commit. */
  commits: Array<() => void> | undefined
  /** The record of the latest attempt of a step. */
  step: StepRecord | undefined = undefined
  private open: Run["waits"] = []

  /** Without an input, it runs the node between two tasks. */
  constructor(
    private readonly application: Application,
    readonly input?: Input,
    private readonly entries: Array<Entry> = []
  ) {
    super(input === undefined ? "the node" : placeOf(input), entries, new Findings())
    this.commits = input?._tag === "Step" ? [] : undefined
    this.sources = new Sources(this, application, application.clock === "stored" ? startTime : undefined)
  }

  override ask(question: Question): number | string {
    // only `initial` asks between two tasks, and it runs again for the next step
    if (this.input === undefined) return question._tag === "Time" ? this.application.start : 0
    const answer = take(this.answers, (one) => canonical(one.question) === canonical(question))?.answer
    if (answer === undefined || typeof answer === "object") throw this.refuse(`needs a further ${question._tag}`)
    return answer
  }

  /** The timeout of an attempt is no wait in the model. */
  override sleep(duration: Duration.Duration, isOfUser: boolean): Effect.Effect<void> {
    if (isOfUser || this.input?._tag !== "Job") return super.sleep(duration, isOfUser)
    return Microtask.callback((resume) => {
      this.timeout = { millis: clampedMillis(duration), expire: () => resume(Effect.void) }
    })
  }

  override run(): Run {
    // a stray has not learnt that its attempt is over
    if (this.attempt !== undefined) this.attempt.origin.isEnded = false
    const run = super.run()
    demand(!run.isUnexplored, [...this.findings.unexplored].join())
    this.open = run.waits
    return run
  }

  /** Ends a wait at the next `run`. */
  release(number: number, value?: string): void {
    this.entries.push({ wait: this.known.get(number)![0], value })
  }

  /** Compares the waits with those of the model, and returns the new ones. */
  expect(waits: Run["waits"]): Run["waits"] {
    const [open, before] = [[...this.open], this.known]
    this.known = new Map(waits.map(([number, wait]) => {
      const real = take(open, ([own]) => own === before.get(number)?.[0]) ??
        take(open, ([, other]) => canonical(other) === canonical(wait))
      demand(real !== undefined, `${this.place} does not wait for ${textOf(wait)}`)
      return [number, real]
    }))
    demand(
      open.every(([, wait]) => isDetached(wait)),
      `${this.place} also waits for ${open.map(([, wait]) => textOf(wait)).join(", ")}`
    )
    return [...this.known].flatMap(([number, [, wait]]) => before.has(number) ? [] : [[number, wait] as const])
  }
}
