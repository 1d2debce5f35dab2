/**
 * Judges a replicated machine against its sequential model, while the run goes on.
 *
 * Each replica reports each command that it executes. The first report of a revision is a step of the model, and every
 * other report must agree with it. So the order of the commands is known, and each answer is checked without a search:
 *
 * | property | law |
 * |---|---|
 * | `agreement` | all replicas, and all replays, execute the same command at a revision |
 * | `revisions` | revisions have no gap, and a restored cluster repeats none |
 * | `model` | each result is that of the model |
 * | `at most once` | a command is not executed more often than it was proposed, and a refused one never |
 * | `acknowledged` | an answered command was executed after its call, with this result |
 * | `reads` | a read shows a state of the model, and misses nothing that its level must show |
 */
import type { ReadLevel } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import type { Run } from "../Workload.js"

export interface Model<M, C, R> {
  readonly initial: M
  /** Must not change `state`. */
  readonly step: (state: M, command: C, revision: number) => readonly [M, R]
  /** Whether the system proposes such commands by itself. */
  readonly isInternal?: (command: C) => boolean
}

/** A state of the model, and the command that led to it. The first state of a cluster has none. */
export interface Step<M, C, R> {
  readonly revision: number
  readonly state: M
  readonly executed?: { readonly command: C; readonly text: string; readonly result: R; isAnswered: boolean }
}

/** What a client has seen since it connected to its node: the position of a step. */
export interface Session {
  seen: number
}

/** A proposed command. If neither function is called, its outcome is unknown. */
export interface Call<R> {
  readonly answered: (answer: unknown, expected: (result: R) => unknown) => void
  readonly refused: () => void
}

/** Returns equal texts for equal data, whatever the order of their fields. An undefined field is an absent one. */
export const textOf = (value: unknown): string => {
  if (typeof value !== "object" || value === null) return typeof value === "string" ? `"${value}"` : String(value)
  if (Array.isArray(value)) return `[${value.map(textOf).join()}]`
  const fields = Object.entries(value).filter(([, field]) => field !== undefined)
  return `{${fields.map(([name, field]) => `${name}:${textOf(field)}`).sort().join()}}`
}

/** Shortens the padding of values, for a message. */
export const brief = (text: string): string => text.replace(/(.)\1{15,}/g, (run, one) => `${one}*${run.length}`)

export class Ledger<M, C, R> {
  readonly steps: Array<Step<M, C, R>>
  private readonly positions = new Map<number, number>([[0, 0]])
  /** For each command, how often it may still be executed. */
  private readonly credits = new Map<string, number>()
  /** The position of the latest step that an answer has shown. */
  private shown = 0
  /** The position of the first state of a restored cluster. */
  private restoredAt: number | undefined

  constructor(
    private readonly run: Pick<Run, "tell" | "violation">,
    private readonly model: Model<M, C, R>,
    private readonly onStep: (step: Step<M, C, R>) => void = () => {}
  ) {
    this.steps = [{ revision: 0, state: model.initial }]
  }

  get last(): Step<M, C, R> {
    return this.steps.at(-1)!
  }

  /** A restored cluster has a revision of its own before its first command. */
  positionOf(revision: number): number | undefined {
    const { restoredAt, steps } = this
    const isSkipped = restoredAt !== undefined && revision > steps[restoredAt]!.revision &&
      revision < (steps[restoredAt + 1]?.revision ?? Infinity)
    return isSkipped ? restoredAt : this.positions.get(revision)
  }

  executed(node: string, revision: number, command: C, result: R): void {
    const text = textOf(command)
    if (!this.positions.has(revision)) this.append(node, revision, command, text)
    const known = this.steps[this.positions.get(revision) ?? 0]!.executed
    if (known === undefined) return
    if (known.text !== text) {
      this.fail("agreement", `revision ${revision} was ${known.text}, and ${node} executes ${text}`)
    } else if (textOf(known.result) !== textOf(result)) {
      this.fail("model", `${node} answers ${text} at ${revision} with ${textOf(result)}, not ${textOf(known.result)}`)
    }
  }

  private append(node: string, revision: number, command: C, text: string): void {
    const { last, model, steps } = this
    if (this.restoredAt === steps.length - 1 ? revision <= last.revision : revision !== last.revision + 1) {
      return this.fail("revisions", `${node} executes revision ${revision} after ${last.revision}`)
    }
    if (model.isInternal?.(command) !== true) this.credit(text, -1)
    const [state, result] = model.step(last.state, command, revision)
    this.positions.set(revision, steps.length)
    steps.push({ revision, state, executed: { command, text, result, isAnswered: false } })
    this.run.tell(`${node} executes revision ${revision}: ${brief(text)}`)
    this.onStep(this.last)
  }

  private credit(text: string, change: number): void {
    const credit = (this.credits.get(text) ?? 0) + change
    this.credits.set(text, credit)
    if (credit < 0) this.fail("at most once", `${text} was executed twice, or although it was refused`)
  }

  /** Call it before the command is proposed. */
  call(command: C, session: Session): Call<R> {
    const [text, from] = [textOf(command), this.steps.length]
    this.credit(text, 1)
    return {
      refused: () => this.credit(text, -1),
      answered: (answer, expected) => {
        const given = textOf(answer)
        const position = this.find(
          from,
          ({ executed }) =>
            executed?.text === text && !executed.isAnswered && textOf(expected(executed.result)) === given
        )
        if (position === undefined) {
          return this.fail("acknowledged", `${text} was answered with ${given}, and no execution has this result`)
        }
        this.steps[position]!.executed!.isAnswered = true
        this.shown = Math.max(this.shown, position)
        session.seen = Math.max(session.seen, position)
      }
    }
  }

  /** Call it before a read, and the result with its answer. `revision` is the one that the answer names, if any. */
  read(what: string, level: ReadLevel, session: Session) {
    const isFresh = level === "linearizable" || level === "lease"
    const from = isFresh ? this.shown : level === "sequential" ? session.seen : 0
    return (answer: unknown, expected: (state: M) => unknown, revision?: number): void => {
      const given = textOf(answer)
      const named = revision === undefined ? undefined : this.positionOf(revision) ?? -1
      const position = this.find(from, ({ state }, at) => (named ?? at) === at && textOf(expected(state)) === given)
      if (position === undefined) {
        const { revision: least, state } = this.steps[Math.max(from, named ?? 0)]!
        const shown = `${what} (${level}${revision === undefined ? "" : `, revision ${revision}`}) shows ${given}`
        return this.fail("reads", `${shown}; revision ${least} has ${textOf(expected(state))}`)
      }
      if (isFresh) this.shown = Math.max(this.shown, position)
      if (level !== "stale") session.seen = Math.max(session.seen, position)
    }
  }

  /** A new cluster begins with this state. */
  restore(state: M): void {
    this.shown = this.restoredAt = this.steps.length
    this.steps.push({ revision: this.last.revision, state })
  }

  private find(from: number, fits: (step: Step<M, C, R>, position: number) => boolean): number | undefined {
    for (let position = from; position < this.steps.length; position++) {
      if (fits(this.steps[position]!, position)) return position
    }
    return undefined
  }

  private fail(property: string, detail: string): void {
    this.run.violation(property, brief(detail))
  }
}
