/**
 * The records of the activities that are under way. An activity begins only when its start is stored, so after a crash the next run
 * knows what it must finish, and other code cannot bypass that. A start stays open until the activity has a result or is cut off.
 *
 * A body may ask for one name several times, as a retry around a timeout does. A start belongs to one of those occurrences, so a
 * replay of the first timeout does not close the start of the second try.
 */
import { entryOf, isSleep, sizeOf, type Turn } from "../execution/data.js"
import type { Link } from "./Link.js"
import type { Question } from "./Questions.js"

type Asked = Pick<Question, "key" | "occurrence" | "turn">

const startOf = ({ key, occurrence = "", turn }: Asked) => entryOf("begin", { name: key, value: occurrence, turn })

export class Starts {
  /** The occurrences whose starts are stored or queued, and that have not been cut off, by their keys. */
  private readonly open: Map<string, string>
  /** The keys of those that an earlier run has begun, and this one has not. */
  private readonly untouched: Set<string>
  /** How often the body has asked for each key. A replay may skip a race, so races and compensations count by themselves. */
  private readonly counts = new Map<string, number>()
  private readonly asked = new Set<string>()
  private readonly adopted = new Set<string>()

  constructor(private readonly link: Link) {
    this.open = new Map([...link.history.starts].map(([key, { occurrence }]) => [key, occurrence]))
    this.untouched = new Set(this.open.keys())
  }

  get hasUntouched(): boolean {
    return this.untouched.size > 0
  }

  /** Call it once when the body asks for an activity. A sleep has no effect, and an activity within another one is a part of that. */
  nextOccurrence(key: string, turn: Turn | null): string | undefined {
    if (turn === null || isSleep(key) || this.link.history.results.has(key)) return undefined
    const place = `${turn.isFinal === true ? "!" : ""}${turn.races === undefined ? "" : JSON.stringify(turn.races)}`
    const count = (this.counts.get(place + key) ?? 0) + 1
    this.counts.set(place + key, count)
    const occurrence = count + place
    if (this.open.get(key) === occurrence) this.asked.add(key)
    return occurrence
  }

  /** True if the body has asked for the occurrence that an earlier run has begun. */
  readonly isReached = (key: string): boolean => this.asked.has(key)

  /**
   * Gives a start that the replay cannot reach to another question for its key. A branch that was cut off may not get as far in a
   * replay, which shifts the later occurrences. Returns false if there is no such question.
   */
  adopt(key: string, held: Iterable<Question>): boolean {
    const occurrence = [...held].findLast((one) => one.key === key)?.occurrence
    if (occurrence === undefined || this.asked.has(key) || !this.open.has(key)) return false
    this.open.set(key, occurrence)
    this.asked.add(key)
    this.adopted.add(key)
    return true
  }

  has({ key, occurrence }: Asked): boolean {
    return occurrence !== undefined && this.open.get(key) === occurrence
  }

  /** True if the question must be recorded before its work begins. */
  lacks(question: Asked): boolean {
    return question.occurrence !== undefined && !this.has(question)
  }

  /** True if this activity was running when the execution was interrupted. It must finish, or nobody would compensate it. */
  mustFinish(question: Asked): boolean {
    const { interruption, starts } = this.link.history
    const start = starts.get(question.key)
    if (start === undefined || interruption?.awaitsActivities !== true || !this.has(question)) return false
    // otherwise the stored start is that of an earlier occurrence, and its own is still queued
    const isOwn = start.occurrence === question.occurrence || this.adopted.has(question.key)
    return isOwn && start.position < interruption.position
  }

  /**
   * Returns the first questions whose starts and results fit into these bytes, and at least one. A result is as large as a start.
   * Of two branches that ask for one name, the second only waits for the result.
   */
  fitting(questions: ReadonlyArray<Question>, bytes: number): ReadonlyArray<Question> {
    const chosen: Array<Question> = []
    const keys = new Set<string>()
    for (const question of questions) {
      if (question.occurrence !== undefined) {
        if (keys.has(question.key)) continue
        keys.add(question.key)
        bytes -= 2 * sizeOf(startOf(question))
      }
      if (bytes < 0 && chosen.length > 0) break
      chosen.push(question)
    }
    return chosen
  }

  record(question: Asked): void {
    if (!this.lacks(question)) return
    this.open.set(question.key, question.occurrence!) // it lacks a start
    this.link.addUrgent(startOf(question))
  }

  onBegin(key: string): void {
    this.untouched.delete(key)
  }

  /** The body no longer waits for this occurrence, or it has failed without a result. */
  cut(question: Pick<Asked, "key" | "occurrence">): void {
    const { key, occurrence } = question
    if (occurrence === undefined || this.open.get(key) !== occurrence) return
    this.open.delete(key)
    this.adopted.delete(key)
    this.untouched.delete(key)
    if (!this.link.history.results.has(key)) this.link.add(entryOf("cut", { name: key }))
  }

  /** Call it after a replay. It has left these starts aside, because their race has ended or an operator has forced it. */
  cutUnreached(isEnding: boolean): void {
    for (const key of this.untouched) {
      const isDue = isEnding || this.link.history.starts.get(key)?.isFinal !== true
      if (isDue && !this.asked.has(key)) this.cut({ key, occurrence: this.open.get(key) })
    }
  }
}
