/** What the fibers of a body wait for, and which of them can go on. */
import { isSleep, type Turn } from "../execution/data.js"
import type { History, Result } from "./History.js"
import type { Turns } from "./Turns.js"

export interface Question {
  readonly key: string
  /**
   * A `wait` needs a result, and a `mark` the turn of an entry that the run has written. An `activity` needs its result or leave to
   * begin. A `write` needs leave to begin a clock or a child.
   */
  readonly kind: "wait" | "mark" | "activity" | "write"
  /** Null if its result takes no turn, as within an activity, whose own result replaces it. */
  readonly turn: Turn | null
  readonly isInActivity: boolean
  /** Set for an activity that needs a record of its start (`Starts.ts`). */
  readonly occurrence: string | undefined
  readonly answer: (result: Result | undefined) => void
}

type Permission = (question: Question, result: Result) => boolean

export class Questions {
  /** The questions for activities and writes that the history cannot answer. */
  readonly held = new Set<Question>()
  /** The open question of the body's own fiber. */
  ofMain: Question | undefined = undefined
  private readonly byKey = new Map<string, Array<Question>>()
  /** Those that have a result and need no turn, and those whose turn must be written first. */
  private readonly ready = { free: new Array<Question>(), unclaimed: new Array<Question>() }
  private isSorted = true
  private readonly claimed = new Set<string>()
  /** The keys that were released before a fiber has asked for them. */
  private readonly releasedEarly = new Set<string>()

  constructor(private readonly history: History, private readonly turns: Turns) {}

  get isEmpty(): boolean {
    return this.byKey.size + this.held.size === 0
  }

  /** Returns the keys of the signals, timers and children for which fibers wait, and at most `limit`. `race` selects those within it. */
  waits(limit: number, race?: string): ReadonlyArray<string> {
    const found: Array<string> = []
    const isWait = ({ kind, turn }: Question) => kind === "wait" && (race === undefined || turn?.races?.[0] === race)
    for (const [key, questions] of this.byKey) {
      if (questions.some(isWait) && found.push(key) >= limit) break
    }
    return found
  }

  /** The keys of the open questions that have a result, and have not got it. */
  get answerable(): ReadonlyArray<string> {
    return [...this.ready.free, ...this.ready.unclaimed].filter((one) => this.isOpen(one)).map(({ key }) => key)
  }

  add(question: Question): void {
    const { key, kind, turn } = question
    if (this.releasedEarly.delete(key)) return question.answer(undefined)
    if (turn?.isMain === true) this.ofMain = question
    if (kind === "write") return void this.held.add(question)
    this.byKey.set(key, [...this.byKey.get(key) ?? [], question])
    if (this.history.results.has(key)) this.onResult(question)
    else if (kind === "activity") this.held.add(question)
  }

  remove(question: Question): void {
    const others = this.byKey.get(question.key)?.filter((other) => other !== question) ?? []
    if (others.length > 0) this.byKey.set(question.key, others)
    else this.byKey.delete(question.key)
    this.held.delete(question)
    if (this.ofMain === question) this.ofMain = undefined
  }

  private isOpen(question: Question): boolean {
    return this.byKey.get(question.key)?.includes(question) === true
  }

  answer(question: Question, result: Result | undefined): void {
    this.remove(question)
    question.answer(result)
  }

  /** Ends the waits for a key without a result. If no fiber waits yet, the next wait ends at once. */
  release(key: string): void {
    if (!this.byKey.has(key)) this.releasedEarly.add(key)
    for (const question of this.byKey.get(key) ?? []) this.answer(question, undefined)
  }

  /** Call it when the history has got a result. */
  onKey(key: string): void {
    for (const question of this.byKey.get(key) ?? []) this.onResult(question)
  }

  private onResult(question: Question): void {
    this.held.delete(question)
    const needsTurn = question.turn !== null && !this.turns.hasPassed(question.key)
    this.ready[needsTurn ? "unclaimed" : "free"].push(question)
    this.isSorted = false
  }

  private resultOf({ key }: Question): Result {
    return this.history.results.get(key)! // it is ready
  }

  /** Of several results that are there, the earliest wins a race. It comes last in these lists. */
  private sort(): void {
    if (this.isSorted) return
    this.isSorted = true
    for (const list of Object.values(this.ready)) {
      list.sort((a, b) => {
        const [first, second] = [this.resultOf(a), this.resultOf(b)]
        return second.at - first.at || second.position - first.position
      })
    }
  }

  /** Returns a function that hands out the next result, if there is one. A result that is not `isAllowed` waits. */
  nextAnswer(isAllowed: Permission): (() => void) | undefined {
    const { history, ready: { free }, turns } = this
    this.sort()
    while (free.length > 0 && !this.isOpen(free.at(-1)!)) free.pop()
    const question = free.findLast((one) => this.isOpen(one) && isAllowed(one, this.resultOf(one)))
    if (question !== undefined) return () => this.answer(question, this.resultOf(question))
    const key = turns.next
    if (key === undefined) return undefined
    return () => {
      turns.take()
      // the loser of a race no longer waits
      for (const one of this.byKey.get(key) ?? []) this.answer(one, history.results.get(key))
    }
  }

  /** Notes that a turn for this key is being written. Returns false if it needs none. */
  claim(key: string): boolean {
    if (this.history.keysWithTurns.has(key) || this.claimed.has(key)) return false
    this.claimed.add(key)
    return true
  }

  /**
   * Returns the questions for which a turn must be written now, the earliest first. Sleeps and other results never come together:
   * an earlier signal may lead to the wait for a further one, and an earlier deadline may end the wait.
   */
  takeUnclaimed(isAllowed: Permission): ReadonlyArray<Question> {
    if (this.ready.unclaimed.length === 0) return []
    this.sort()
    const open = this.ready.unclaimed.filter((one) => this.isOpen(one) && !this.history.keysWithTurns.has(one.key))
    const allowed = open.toReversed().filter((one) => isAllowed(one, this.resultOf(one)))
    const end = allowed.findIndex(({ key }) => isSleep(key) !== isSleep(allowed[0]!.key))
    const taken = new Set(end < 0 ? allowed : allowed.slice(0, end))
    this.ready.unclaimed = open.filter((one) => !taken.has(one))
    return [...taken].filter(({ key }) => this.claim(key))
  }
}
