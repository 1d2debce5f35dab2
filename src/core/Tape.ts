/**
 * The tape of a run: every choice that it requested, by stream, with label, range and outcome.
 *
 * Guarantee: a program reproduces its run from the tape that it recorded. If a program requests a different choice, one
 * more or one less, the replay throws an error that names the stream, the index and both labels. A tape holds outcomes
 * and not raw random numbers, so weights and generators may change. Streams are independent, so a tape stays valid
 * after program changes that do not affect its streams.
 *
 * @since 0.1.0
 */
import type { Choice } from "./Choice.js"
import { pathOf } from "./Choice.js"

/**
 * One stream of a tape. `values` are its outcomes in order. A negative number stands for that many zeros, and zeros at
 * the end are left out. `asked` lists the choices, where equal ones in a row are counted.
 *
 * @since 0.1.0
 * @category models
 */
export interface TapeStream {
  readonly asked: ReadonlyArray<readonly [label: string, n: number, times: number]>
  readonly values: ReadonlyArray<number>
}

/**
 * What a run chose, by the path of its streams. It is plain data and can be stored as JSON.
 *
 * @since 0.1.0
 * @category models
 */
export interface Tape {
  readonly streams: { readonly [path: string]: TapeStream }
}

/**
 * The requested choice, or `undefined` if no choice was requested.
 *
 * @since 0.1.0
 * @category models
 */
export type Question = { readonly label: string; readonly n: number } | undefined

/**
 * Thrown when a replay requests a different choice than the tape holds. The program is then not the one that was
 * recorded.
 *
 * @since 0.1.0
 * @category errors
 */
export class TapeMismatch extends Error {
  override readonly name = "TapeMismatch"
  constructor(
    readonly path: string,
    readonly index: number,
    /** The choice on the tape, or `undefined` after its end. */
    readonly expected: Question,
    /** The choice that the run requested, or `undefined` if it requested no more. */
    readonly actual: Question
  ) {
    const location = `${path || "/"}[${index}]`
    super(
      actual === undefined
        ? `the tape has ${say(expected)} at ${location}, but the run requested no more choices there`
        : expected === undefined
        ? `the tape has no more choices at ${location}, but the run requested ${say(actual)}`
        : `the tape has ${say(expected)} at ${location}, but the run requested ${say(actual)}`
    )
  }
}

const say = (question: Question): string => question === undefined ? "nothing" : `${question.label}(${question.n})`

/**
 * A choice that records its tape.
 *
 * @since 0.1.0
 * @category models
 */
export interface Recorded extends Choice {
  tape(): Tape
}

class Recording implements Recorded {
  private readonly children = new Map<string, Recording>()
  private readonly asked: Array<[label: string, n: number, times: number]> = []
  private readonly values: Array<number> = []
  private zeros = 0

  constructor(private readonly inner: Choice, private readonly path: string) {}

  below(n: number, label: string): number {
    const value = this.inner.below(n, label)
    const last = this.asked.at(-1)
    if (last !== undefined && last[0] === label && last[1] === n) last[2]++
    else this.asked.push([label, n, 1])
    if (value === 0) this.zeros++
    else {
      if (this.zeros > 0) this.values.push(-this.zeros)
      this.zeros = 0
      this.values.push(value)
    }
    return value
  }

  fork(label: string): Recording {
    let child = this.children.get(label)
    if (child === undefined) {
      child = new Recording(this.inner.fork(label), pathOf(this.path, label))
      this.children.set(label, child)
    }
    return child
  }

  tape(): Tape {
    const streams: Record<string, TapeStream> = {}
    this.collect(streams)
    return { streams }
  }

  private collect(into: Record<string, TapeStream>): void {
    if (this.asked.length > 0) {
      into[this.path] = { asked: this.asked.map(([label, n, times]) => [label, n, times]), values: [...this.values] }
    }
    for (const child of this.children.values()) child.collect(into)
  }
}

/**
 * Returns a choice with the same outcomes that records them.
 *
 * @example
 * ```ts
 * import { Choice, Tape } from "synod"
 *
 * const choice = Tape.record(Choice.random(1))
 * const rolls = [choice.below(6, "die"), choice.below(6, "die")]
 * const stored = JSON.stringify(choice.tape()) // `replay` repeats the run
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const record = (choice: Choice): Recorded => new Recording(choice, "")

/** Reads one stream of a tape. */
class Cursor {
  index = 0
  /** The outcome of the last choice. */
  value = 0
  private run = 0
  private left: number
  private at = 0
  private zeros = 0

  constructor(private readonly stream: TapeStream | undefined) {
    this.left = stream?.asked[0]?.[2] ?? 0
  }

  /** Returns the next choice on the tape. */
  take(): Question {
    const asked = this.stream?.asked[this.run]
    this.index++
    this.value = 0
    if (asked === undefined || this.stream === undefined) return undefined
    if (--this.left === 0) this.left = this.stream.asked[++this.run]?.[2] ?? 0
    if (this.zeros > 0) this.zeros--
    else {
      const next = this.stream.values[this.at++] ?? 0
      if (next < 0) this.zeros = -next - 1
      else this.value = next
    }
    return { label: asked[0], n: asked[1] }
  }

  get isAtEnd(): boolean {
    return this.stream?.asked[this.run] === undefined
  }
}

/** Plays a tape, with a cursor for each stream. Calls `differs` where the run and the tape differ. */
class Player implements Choice {
  private readonly children = new Map<string, Player>()
  private readonly cursor: Cursor

  constructor(
    private readonly tape: Tape,
    private readonly path: string,
    private readonly differs: (path: string, index: number, expected: Question, actual: Question) => void
  ) {
    this.cursor = new Cursor(Object.hasOwn(tape.streams, path) ? tape.streams[path] : undefined)
  }

  below(n: number, label: string): number {
    const { cursor } = this
    const question = cursor.take()
    if (question !== undefined && question.label === label && question.n === n) return cursor.value
    this.differs(this.path, cursor.index - 1, question, { label, n })
    return question?.label === label ? Math.min(cursor.value, Math.max(0, n - 1)) : 0
  }

  fork(label: string): Player {
    let child = this.children.get(label)
    if (child === undefined) {
      child = new Player(this.tape, pathOf(this.path, label), this.differs)
      this.children.set(label, child)
    }
    return child
  }

  /** Checks that all choices of each used stream were requested, and adds the paths of these streams to `done`. */
  end(done: Set<string>): void {
    const { cursor, path } = this
    done.add(path)
    if (!cursor.isAtEnd) this.differs(path, cursor.index, cursor.take(), undefined)
    for (const child of this.children.values()) child.end(done)
  }
}

/**
 * A choice that takes its outcomes from a tape.
 *
 * @since 0.1.0
 * @category models
 */
export interface Replayed extends Choice {
  /** Ends the replay. Throws `TapeMismatch` if the tape has a choice that the run did not request. */
  end(): void
}

/**
 * Replays a tape. Throws `TapeMismatch` at the first choice whose label or range differs from the tape, or that comes
 * after the end of its stream.
 *
 * @example
 * ```ts
 * import { Choice, Tape } from "synod"
 *
 * const rollTwice = (choice: Choice.Choice) => [choice.below(6, "die"), choice.below(6, "die")]
 * const recorded = Tape.record(Choice.random(1))
 * const first = rollTwice(recorded)
 * const again = rollTwice(Tape.replay(recorded.tape())) // equals first
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const replay = (tape: Tape): Replayed => {
  const player = new Player(tape, "", (path, index, expected, actual) => {
    throw new TapeMismatch(path, index, expected, actual)
  })
  return {
    below: (n, label) => player.below(n, label),
    fork: (label) => player.fork(label),
    end: () => {
      const done = new Set<string>()
      player.end(done)
      for (const [path, stream] of Object.entries(tape.streams)) {
        const [first] = stream.asked
        if (first !== undefined && !done.has(path)) {
          throw new TapeMismatch(path, 0, { label: first[0], n: first[1] }, undefined)
        }
      }
    }
  }
}

/**
 * A choice that follows a tape as far as possible.
 *
 * @since 0.1.0
 * @category models
 */
export interface Bent extends Choice {
  /** The first difference between the run and the tape, or `undefined`. */
  readonly mismatch: TapeMismatch | undefined
}

/**
 * Follows a tape that was edited, or that another version of the program recorded. If the labels are equal, the outcome
 * on the tape is used, limited to the range. Every other choice is 0. Used for shrinking, and for tapes that are older
 * than the program.
 *
 * @example
 * ```ts
 * import { Choice, Tape } from "synod"
 *
 * const recorded = Tape.record(Choice.random(1))
 * const before = recorded.below(6, "die")
 * const bent = Tape.bend(recorded.tape())
 * bent.below(6, "die") === before // true: the run still asks for this choice
 * bent.below(2, "coin") // 0, because the tape has no such choice
 * bent.mismatch?.message // says where the run and the tape differ
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const bend = (tape: Tape): Bent => {
  let first: TapeMismatch | undefined
  const player = new Player(tape, "", (path, index, expected, actual) => {
    first ??= new TapeMismatch(path, index, expected, actual)
  })
  return {
    below: (n, label) => player.below(n, label),
    fork: (label) => player.fork(label),
    get mismatch() {
      return first
    }
  }
}

/**
 * An outcome on a tape that is not 0.
 *
 * @since 0.1.0
 * @category models
 */
export interface Decision {
  readonly path: string
  readonly index: number
  readonly label: string
  readonly n: number
  readonly value: number
}

/**
 * Returns the outcomes that are not 0, stream by stream. They are the differences from a run without faults.
 *
 * @since 0.1.0
 * @category accessors
 */
export const decisions = (tape: Tape): ReadonlyArray<Decision> => {
  const found: Array<Decision> = []
  for (const [path, stream] of Object.entries(tape.streams)) {
    const cursor = new Cursor(stream)
    for (let question = cursor.take(); question !== undefined; question = cursor.take()) {
      if (cursor.value !== 0) found.push({ path, index: cursor.index - 1, ...question, value: cursor.value })
    }
  }
  return found
}

/**
 * Returns the tape with other decisions: the choices stay, and every outcome that is not in `kept` becomes 0. The
 * decisions of one stream must be sorted by index.
 *
 * @since 0.1.0
 * @category combinators
 */
export const withDecisions = (tape: Tape, kept: ReadonlyArray<Decision>): Tape => {
  const values = new Map<string, { readonly values: Array<number>; next: number }>()
  for (const { index, path, value } of kept) {
    let stream = values.get(path)
    if (stream === undefined) values.set(path, stream = { values: [], next: 0 })
    if (index > stream.next) stream.values.push(stream.next - index)
    stream.values.push(value)
    stream.next = index + 1
  }
  return {
    streams: Object.fromEntries(
      Object.entries(tape.streams).map(([path, { asked }]) => [path, { asked, values: values.get(path)?.values ?? [] }])
    )
  }
}
