/**
 * The records of the activities that are under way. An activity begins only when its start is stored, so after a crash the next run
 * knows what it must finish, and other code cannot bypass that. A start stays open until the activity has a result or is cut off.
 */
import { entryOf, isSleep, sizeOf } from "../execution/data.js"
import type { Link } from "./Link.js"
import type { Question } from "./Questions.js"

type Asked = Omit<Question, "answer">

/** A sleep has no effect, and an activity within another one is a part of that. */
const needsStart = ({ key, kind, turn }: Asked): boolean => kind === "activity" && turn !== null && !isSleep(key)

const startOf = ({ key, turn }: Asked) => entryOf("begin", { name: key, turn })

export class Starts {
  /** The keys whose starts are stored or queued, and that have not been cut off. */
  private readonly keys: Set<string>
  /** The part of them that an earlier run has begun. */
  private readonly inherited: Set<string>
  /** The part of those that this run has not begun again. */
  private readonly untouched: Set<string>

  constructor(private readonly link: Link) {
    this.keys = new Set(link.history.unfinished.map(({ key }) => key))
    this.inherited = new Set(this.keys)
    this.untouched = new Set(this.keys)
  }

  get hasUntouched(): boolean {
    return this.untouched.size > 0
  }

  has({ key, kind }: Asked): boolean {
    return kind === "activity" && this.keys.has(key)
  }

  /** True if the question must be recorded before its work begins. */
  lacks(question: Asked): boolean {
    return needsStart(question) && !this.keys.has(question.key)
  }

  /** True if this activity was running when the execution was interrupted. It must finish, or nobody would compensate it. */
  mustFinish(question: Asked): boolean {
    const { interruption, starts } = this.link.history
    return interruption?.awaitsActivities === true && this.has(question) &&
      (starts.get(question.key)?.position ?? Infinity) < interruption.position
  }

  /** Returns the first questions whose starts and results fit into these bytes, and at least one. A result is as large as a start. */
  fitting(questions: ReadonlyArray<Question>, bytes: number): ReadonlyArray<Question> {
    const end = questions.findIndex((one, i) => (bytes -= needsStart(one) ? 2 * sizeOf(startOf(one)) : 0) < 0 && i > 0)
    return end < 0 ? questions : questions.slice(0, end)
  }

  record(question: Asked): void {
    if (!this.lacks(question)) return
    this.keys.add(question.key)
    this.link.addUrgent(startOf(question))
  }

  /** Notes that an activity begins. Returns true if an earlier run has begun it too. */
  onBegin(key: string): boolean {
    this.untouched.delete(key)
    return this.inherited.has(key)
  }

  /** The body no longer waits for this activity, or it has ended without a result. If it begins again, it gets another start. */
  cut(key: string): void {
    this.inherited.delete(key)
    this.untouched.delete(key)
    if (this.keys.delete(key) && !this.link.history.results.has(key)) this.link.add(entryOf("cut", { name: key }))
  }
}
