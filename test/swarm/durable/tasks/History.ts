/**
 * What the clients and the code of the tasks have recorded, and the judges of that. A *tick* orders these records. A call takes
 * effect between two ticks, and one whose outcome is unknown may do so at any later time, or never.
 */
import type { Address } from "../../../../src/durable/tasks/Task.js"
import type { Finding } from "../Finding.js"
import type { Stage } from "../Setting.js"
import { type Kind, names } from "./application.js"
import type { Hosts, Place } from "./Hosts.js"

export interface Target extends Partial<Address> {
  readonly kind: Kind
}

export interface Call extends Target {
  readonly text: string
  readonly from: number
  /** The epoch of each partition when it began. */
  readonly epochs: ReadonlyArray<number>
  /** When it has returned, or its row has committed. Each call that begins later takes effect after it. */
  to: number
  /** When it is known to have taken effect. A row has done so when a later call about its lane has returned. */
  appliedBy: number
  /** True if it is known to have no effect. */
  isVoid: boolean
  /** Only an addition has it. */
  readonly task?: Task
}

/** What the code does in each attempt. */
export interface Script {
  readonly millis: number
  readonly finalizerMillis: number
  readonly failures: number
}

interface Task extends Script {
  readonly id: number
  readonly priority: number
  /** The time before which it must not begin. Undefined if it has neither `at` nor `after`. */
  readonly dueAt: number | undefined
  readonly attempts: Array<Attempt>
  /** The operator's calls that may have retried its dead letter, or discarded that or its job. */
  retries: number
  discards: number
}

export type Addition = Call & { readonly task: Task }

export interface Attempt extends Place {
  readonly text: string
  readonly lane: string | undefined
  readonly task: Task | undefined
  readonly from: number
  /** When its finalizer has ended. */
  to: number
  outcome: "failure" | "interruption" | "success" | undefined
}

const laws = {
  exclusion: "a serial key runs one task at a time",
  cron: "runs of a cron task do not overlap",
  order: "a serial key keeps its order",
  last: "the last addition of a key runs last",
  replaced: "a replaced task does not begin",
  cancelled: "a cancelled task does not begin",
  interrupted: "a cancellation interrupts its task"
}

const laneOf = ({ key, kind, serialKey }: Target): string | undefined =>
  (serialKey ?? key) && `${kind.name}/${serialKey ?? key}`

const hasSameKey = (a: Target, b: Target): boolean => a.key !== undefined && a.key === b.key && laneOf(a) === laneOf(b)

const precedes = (a: Call, b: Pick<Call, "from">): boolean => a.to < b.from

/** Whether a task may have left in another way than by a call about its key. */
const mayHaveLeft = ({ attempts, discards }: Task): boolean =>
  discards > 0 || attempts.some(({ outcome }) => outcome === "success")

export class History {
  /** By the id of their task. */
  readonly additions: Array<Addition> = []
  readonly cancellations: Array<Call> = []
  private readonly attempts: Array<Attempt> = []
  /** The virtual time of each tick. */
  private readonly times: Array<number> = []

  constructor(private readonly stage: Stage, private readonly hosts: Hosts) {}

  tick(): number {
    return this.times.push(this.stage.now()) - 1
  }

  /** Notes that a call has returned. */
  onAnswer(call: Call): void {
    call.to = call.appliedBy = this.tick()
    if (laneOf(call) === undefined) return
    for (const other of [...this.additions, ...this.cancellations]) {
      if (laneOf(other) === laneOf(call) && precedes(other, call)) other.appliedBy = Math.min(other.appliedBy, call.to)
    }
  }

  /** Judges whether `describe` or `cancel` was right to find a task, or none. Call it when the answer arrives. */
  judgeAnswer(call: Call, isFound: boolean): void {
    const { count, violation } = this.stage
    const others = this.about(call)
    const additions = others.filter(({ task }) => task !== undefined)
    const removals = others.filter(({ task }) => task === undefined || mayHaveLeft(task))
    const present = additions.find((one) => precedes(one, call) && removals.every((other) => precedes(other, one)))
    if (present?.appliedBy === Infinity) count("tasks: a call follows a committed row")
    if (present !== undefined && !isFound) {
      violation("describe and cancel see each committed addition", `${call.text} misses ${present.text}`)
    }
    const cancellations = others.filter((one) => one.task === undefined && precedes(one, call))
    if (isFound && additions.every((one) => cancellations.some((other) => precedes(one, other)))) {
      violation("describe and cancel see each committed cancellation", `${call.text} finds a task`)
    }
  }

  /** Notes and judges the beginning of an attempt. One of the cron task has no addition. */
  begin(place: Place, text: string, addition: Addition | undefined): Attempt {
    const [lane, task] = addition === undefined ? [names.cron] : [laneOf(addition), addition.task]
    const attempt: Attempt = { ...place, text, lane, task, from: this.tick(), to: Infinity, outcome: undefined }
    const earlier = this.attempts.filter((other) => lane !== undefined && other.lane === lane)
    if (earlier.length > 0) this.stage.count("tasks: an attempt follows another in its lane")
    this.judgeExclusion(attempt, earlier)
    if (addition !== undefined) {
      this.judgeBeginning(addition)
      this.judgeRemovals(addition, attempt, earlier)
      for (const finding of this.overtakers(addition, earlier)) this.report(finding, attempt)
    }
    this.attempts.push(attempt)
    task?.attempts.push(attempt)
    return attempt
  }

  /** Call it while an attempt is in its code, and not yet in its finalizer. `wasHealed` is about the tick `longAgo`. */
  judgeRunning(addition: Addition, attempt: Attempt, longAgo: number, wasHealed: boolean): void {
    const call = this.laterThan(addition).find(({ appliedBy, task }) => task === undefined && appliedBy < longAgo)
    if (call === undefined) return
    // a former owner learns of it by the answer to a report, which the faults of any host or link may delay
    if (this.hosts.hasMoved(attempt) && !wasHealed) this.stage.count(`tasks: a handover suspends "${laws.interrupted}"`)
    else this.report([laws.interrupted, `${attempt.text} outlasts ${call.text}`], attempt)
  }

  /** Returns what has not yet ended as it should. `dead` has the ids of the dead letters. */
  *unfinished(dead: ReadonlySet<number>): Iterable<Finding> {
    const hasEnded = ({ task }: Call) => task === undefined || mayHaveLeft(task) || dead.has(task.id)
    for (const addition of this.additions) {
      const { task, text, to } = addition
      const [remover] = this.laterThan(addition).filter((call) => call.task?.attempts.length !== 0)
      if (dead.has(task.id) && remover !== undefined) {
        yield ["a call about a key deletes its dead letter", `that of ${text} outlasts ${remover.text}`]
      }
      if (to === Infinity || hasEnded(addition)) continue
      if (this.about(addition).some((other) => !precedes(other, addition) && hasEnded(other))) continue
      const law = task.attempts.length === 0 ? "an accepted task runs" : "a task succeeds or becomes a dead letter"
      yield [law, `${text} has made ${task.attempts.length} attempts`]
    }
  }

  /** The other calls that may have changed the same key. */
  private about(call: Call): ReadonlyArray<Call> {
    return [...this.additions, ...this.cancellations].filter((one) =>
      one !== call && !one.isVoid && hasSameKey(one, call)
    )
  }

  /** The calls about the same key that have certainly taken effect after an addition. */
  private laterThan(addition: Addition): ReadonlyArray<Call> {
    return this.about(addition).filter((call) => precedes(addition, call) && call.to < Infinity)
  }

  /** A finding is a violation, unless the host of one of these attempts is unhealthy. */
  private report([law, detail]: Finding, ...attempts: ReadonlyArray<Attempt>): void {
    const [excuse] = attempts.flatMap((attempt) => this.hosts.excuseOf(attempt) ?? [])
    if (excuse === undefined) return this.stage.violation(law, detail)
    this.stage.tell(`${excuse} excuses that ${detail}`)
    this.stage.count(`tasks: ${excuse} suspends "${law}"`)
  }

  /** These laws hold at all hosts. */
  private judgeBeginning({ isVoid, kind, task, text }: Addition): void {
    const { now, violation } = this.stage
    if (isVoid) violation("a refused task does not run", text)
    if (now() < (task.dueAt ?? 0)) violation("no task runs early", `${text} is due at ${task.dueAt}`)
    if (kind.name === names.once && task.attempts.length > task.retries) violation("at most once begins once", text)
  }

  private judgeExclusion(attempt: Attempt, earlier: ReadonlyArray<Attempt>): void {
    const { hosts, stage: { count, violation } } = this
    const law = attempt.task === undefined ? laws.cron : laws.exclusion
    for (const other of earlier.filter(({ process, to }) => to === Infinity && process.state !== "ended")) {
      const finding: Finding = [law, `${attempt.text} begins beside ${other.text}`]
      if (other.process === attempt.process) violation(...finding)
      // a discard frees the lane at once, and only the host of the attempt still knows of it
      else if ((other.task?.discards ?? 0) > 0) count(`tasks: a discard suspends "${law}"`)
      else if (other.outcome !== undefined && hosts.isOverdue(other)) count(`tasks: handoverTimeout suspends "${law}"`)
      else this.report(finding, other, attempt)
    }
  }

  /** Judges a task that begins although a call has cancelled or replaced it. */
  private judgeRemovals(addition: Addition, attempt: Attempt, earlier: ReadonlyArray<Attempt>): void {
    const { hosts, stage: { count }, times } = this
    const last = addition.task.attempts.at(-1)
    const formerAttempts = last === undefined || last.epoch === attempt.epoch ? [] : [last]
    for (const call of this.laterThan(addition).filter(({ appliedBy }) => appliedBy < Infinity)) {
      const detail = `${attempt.text} begins after ${call.text}`
      // an attempt counts as running while it asks its shard
      const wasRunning = attempt.since <= times[call.appliedBy]!
      if (call.task === undefined) {
        if (wasRunning && hosts.hasMoved(attempt)) count(`tasks: a handover suspends "${laws.cancelled}"`)
        else this.report([laws.cancelled, detail], attempt)
        continue
      }
      // a running task is not replaced, and begins again if the end of its epoch has taken its outcome
      if (wasRunning || formerAttempts.some(({ to }) => to > call.from)) continue
      // the question of one that runs at most once may have been cut off, which leaves no record. Its lane was free then
      const wasBlocked = earlier.some(({ from }) => from > call.appliedBy)
      const mayHaveAsked = addition.kind.name === names.once && !wasBlocked &&
        attempt.epoch > call.epochs[attempt.partition]!
      if (!mayHaveAsked) this.report([laws.replaced, detail], attempt, ...formerAttempts)
    }
  }

  /** Finds the tasks that have begun before one which should have ended first. */
  private *overtakers(addition: Addition, earlier: ReadonlyArray<Attempt>): Iterable<Finding> {
    const { dueAt, id, priority, retries } = addition.task
    for (const [i, { task, text }] of earlier.entries()) {
      if (task === undefined || task.id === id || task.attempts[0] !== earlier[i]) continue
      const other = this.additions[task.id]!
      const detail = `${text} has overtaken ${addition.text}`
      if (hasSameKey(addition, other) && precedes(addition, other)) yield [laws.last, detail]
      if (addition.serialKey === undefined || retries > 0) continue
      const isOlder = dueAt === undefined && priority <= task.priority && precedes(addition, other)
      const hasBegun = (addition.task.attempts[0]?.from ?? Infinity) < earlier[i]!.from
      // a lane is given away after its holder has ended, so a more urgent task that was there by then comes first
      const holder = earlier[i - 1]
      const isMoreUrgent = dueAt === undefined && priority < task.priority && holder?.outcome === "success" &&
        holder.epoch === earlier[i]!.epoch && holder.task?.discards === 0 && addition.appliedBy < holder.to
      if (isOlder || hasBegun || isMoreUrgent) yield [laws.order, detail]
    }
  }
}
