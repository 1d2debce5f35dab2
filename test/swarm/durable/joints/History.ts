/** What a run has seen: each run of a handler, the proofs that some have committed, and the disturbances. */
import type { Process } from "../../../../src/lab/testing/internal/Process.js"
import type { Finding } from "../Finding.js"
import type { Disturbance } from "./Disturbance.js"
import type { Plan, Step } from "./Plan.js"
import type { Proof, Replay, Window } from "./Replay.js"

/** The time of a disturbance, as the numbers of the last steps that had begun at its start and at its end. */
export interface Episode {
  readonly kind: Disturbance
  readonly from: number
  to: number
  /** Set if it concerns only one actor, or one process. */
  readonly actor?: string
  readonly process?: Process
}

/** A dead letter that the operator has seen. */
export interface Letter {
  readonly plan: Plan
  readonly cause: string
  /** True for a job that would return the message of the plan, and false for that message itself. */
  readonly isJob: boolean
  /** True if the operator discards it instead of sending it again. */
  readonly isDiscarded: boolean
  isForced: boolean
}

type Check = (replay: Replay, window: Window) => Iterable<Finding>

export class History {
  readonly steps: Array<Step> = []
  readonly episodes: Array<Episode> = []
  /** The steps of which something has left their actor: an answer, a send, a reminder or a job. */
  readonly proofs: Array<Proof> = []
  /** The calls of clients that have succeeded, with the step that has answered an ask. */
  readonly calls: Array<{ readonly plan: Plan; readonly answer: Step | undefined }> = []
  /** The time of the first call for each plan. */
  readonly calledAt = new Map<Plan, number>()
  readonly deadLetters: Array<Letter> = []
  /** The sends and jobs that an operator may have removed from their outbox. */
  readonly discarded = new Set<Plan>()
  /** What each restored store had: the number of stored events of each actor, and what it adds to the numbers of later ones. */
  readonly restores: Array<
    { readonly clock: number; readonly events: ReadonlyMap<string, number>; readonly offset: number }
  > = []
  readonly checks: Array<(replay: Replay) => Iterable<Finding>> = []
  /** The actors that must begin no job now. */
  readonly paused = new Set<string>()
  /** Called as each step begins. */
  onStep: ((step: Step) => void) | undefined = undefined
  private readonly runs = new Map<Plan, Array<Step>>()

  /** A busy process may be ahead of the virtual time. */
  constructor(readonly now: (process?: Process) => number) {}

  /** The number of the last step that has begun. */
  get clock(): number {
    return this.steps.length
  }

  begin(fields: Omit<Step, "beganAt" | "endedAt" | "id" | "mishap" | "outcome" | "seen">): Step {
    const { plan, process } = fields
    const [beganAt, runs] = [this.now(process), this.runs.get(plan) ?? []]
    const mishap = plan.mishap && runs.length < plan.mishap.runs ? plan.mishap.kind : undefined
    const step: Step = {
      ...fields,
      id: this.clock + 1,
      mishap,
      beganAt,
      endedAt: Infinity,
      seen: [],
      outcome: "running"
    }
    this.steps.push(step)
    runs.push(step)
    this.runs.set(plan, runs)
    this.prove(step.cause)
    this.onStep?.(step)
    return step
  }

  /** The steps of a plan, committed or not. */
  runsOf(plan: Plan): ReadonlyArray<Step> {
    return this.runs.get(plan) ?? []
  }

  noteCall(plan: Plan): void {
    if (!this.calledAt.has(plan)) this.calledAt.set(plan, this.now())
  }

  prove(id: number): void {
    const step = this.steps[id - 1]
    if (step !== undefined) this.proofs.push({ step, at: this.now(), clock: this.clock })
  }

  isDead(plan: Plan): boolean {
    return this.deadLetters.some((letter) => letter.plan === plan)
  }

  isDiscarded(plan: Plan): boolean {
    return this.discarded.has(plan) || this.deadLetters.some((letter) => letter.plan === plan && letter.isDiscarded)
  }

  /** Begins an episode, and returns a function that ends it. */
  open(kind: Disturbance, scope: Pick<Episode, "actor" | "process"> = {}): () => void {
    const episode: Episode = { kind, from: this.clock, to: Infinity, ...scope }
    this.episodes.push(episode)
    return () => episode.to = this.clock
  }

  /** The episodes that have met the time between the beginnings of two steps. */
  between(first: number, second: number): ReadonlyArray<Episode> {
    return this.episodes.filter(({ from, to }) => from < second && to >= first)
  }

  has(...kinds: ReadonlyArray<Disturbance>): boolean {
    return this.episodes.some(({ kind }) => kinds.includes(kind))
  }

  /** Call it before a look from the outside. Call its result afterwards, with the judge of what the look has shown. */
  look(): (check: Check) => void {
    const proofs = this.proofs.length
    return (check) => {
      const window = { proofs, last: this.clock }
      this.checks.push((replay) => check(replay, window))
    }
  }

  /** Call it before a backup. After the restore, its result forgets all that was learned in between. */
  mark(): () => void {
    const lists = [this.proofs, this.calls, this.deadLetters, this.checks]
    const lengths = lists.map(({ length }) => length)
    return () => lists.forEach((list, i) => list.length = lengths[i]!)
  }
}
