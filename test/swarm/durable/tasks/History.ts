/**
 * What the clients and the code of the tasks have recorded, and the judges of that. A *tick* orders these records. A call takes
 * effect between two ticks, and one whose outcome is unknown may do so at any later time, or never.
 */
import type { Address } from "../../../../src/durable/tasks/Task.js"
import type { Finding } from "../Finding.js"
import type { Stage } from "../Setting.js"
import { type Context, type Kind, maxAttempts, names } from "./application.js"
import type { Hosts, Place } from "./Hosts.js"

export interface Target extends Partial<Address> {
  readonly kind: Kind
  /** Names a task without a key, for the operator's `Drop`. */
  readonly id?: number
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
  /** The ticks of the operator's last call that has certainly retried its dead letter. */
  retry?: { readonly from: number; readonly to: number }
  /** True if the operator has seen its dead letter. */
  wasDead?: boolean
  /** Its shard and its number there, from its first attempt on. */
  address?: { readonly shard: string; readonly seq: number }
  /** The attempts of its `onGiveUp`. */
  readonly notices: Array<Attempt>
}

export type Addition = Call & { readonly task: Task }

export interface Attempt extends Place {
  readonly text: string
  readonly lane: string | undefined
  readonly task: Task | undefined
  /** What the code of a task has got. */
  readonly context?: Context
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
  interrupted: "a cancellation interrupts its task",
  retried: "a retried dead letter keeps its place",
  givenUp: "onGiveUp runs only for a task that is given up",
  notice: "onGiveUp precedes the next task of its serial key"
}

const laneOf = ({ key, kind, serialKey }: Target): string | undefined =>
  (serialKey ?? key) && `${kind.name}/${serialKey ?? key}`

const hasSameKey = (a: Target, b: Target): boolean =>
  a.key === undefined ? a.id !== undefined && a.id === b.id : a.key === b.key && laneOf(a) === laneOf(b)

const precedes = (a: Call, b: Pick<Call, "from">): boolean => a.to < b.from

/** Whether a task may have left in another way than by a call about its key. */
const mayHaveLeft = ({ attempts, discards }: Task): boolean =>
  discards > 0 || attempts.some(({ outcome }) => outcome === "success")

export class History {
  /** By the id of their task. */
  readonly additions: Array<Addition> = []
  readonly cancellations: Array<Call> = []
  private readonly attempts: Array<Attempt> = []
  /** The rows of the inbox that have certainly missed a task because they lack its serial key. */
  readonly missedRows: Array<Call> = []
  /** The virtual time of each tick. */
  private readonly times: Array<number> = []

  constructor(private readonly stage: Stage, private readonly hosts: Hosts) {}

  tick(): number {
    return this.times.push(this.stage.now()) - 1
  }

  /** Notes that a call has returned. */
  onAnswer(call: Call): void {
    call.to = call.appliedBy = this.tick()
    this.noteEarlierRows(call, call.to)
  }

  /** The rows that had committed before a call about their lane have taken effect by this tick, at which its shard has answered. */
  private noteEarlierRows(call: Call, tick: number): void {
    if (laneOf(call) === undefined) return
    for (const other of [...this.additions, ...this.cancellations]) {
      if (laneOf(other) !== laneOf(call) || !precedes(other, call) || other.appliedBy < Infinity) continue
      other.appliedBy = tick
      const isMiss = other.task === undefined && this.isAbsent(other)
      if (isMiss && this.underSerialKey(other) !== undefined) this.missedRows.push(other)
    }
  }

  /** Judges a call that has found nothing, and was not refused. */
  judgeMiss(call: Call): void {
    const missed = this.underSerialKey(call)
    if (missed === undefined) return
    this.stage.violation("a call that lacks the serial key is refused", `${call.text} misses ${missed.text}`)
  }

  /** Judges a call that was refused because its task has this serial key. */
  judgeRefusal(call: Call, serialKey: string): void {
    this.stage.count("tasks: a call lacks the serial key")
    this.judgeAnswer(call, false)
    this.noteEarlierRows(call, this.tick())
    if (call.serialKey === undefined && !this.isAbsent({ ...call, serialKey })) return
    this.stage.violation("only a call that lacks the serial key is refused", `${call.text} is refused for ${serialKey}`)
  }

  /** Returns a task with the key of a call and a serial key that the call lacks. It has been waiting or running since before that call. */
  private underSerialKey(call: Call): Addition | undefined {
    if (call.key === undefined || call.serialKey !== undefined) return undefined
    const mayHaveEnded = ({ kind, task }: Call) =>
      task === undefined || mayHaveLeft(task) || task.attempts.some(({ outcome }) => outcome === "failure") ||
      (kind.name === names.once && (task.dueAt ?? 0) <= this.stage.now())
    return this.additions.find((one) =>
      one.kind === call.kind && one.key === call.key && one.serialKey !== undefined && one.appliedBy < call.from &&
      !mayHaveEnded(one) && this.about(one).filter(mayHaveEnded).every((other) => precedes(other, one))
    )
  }

  /** True if each task with the keys of a call was cancelled before it. */
  private isAbsent(call: Call): boolean {
    const others = this.about(call)
    const cancellations = others.filter((one) => one.task === undefined && precedes(one, call))
    return others.every((one) => one.task === undefined || cancellations.some((other) => precedes(one, other)))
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
    if (isFound && this.isAbsent(call)) {
      violation("describe and cancel see each committed cancellation", `${call.text} finds a task`)
    }
  }

  /** Notes and judges the beginning of an attempt of a task. */
  begin(place: Place, text: string, addition: Addition, context: Context): Attempt {
    const { attempt, earlier } = this.enter({ ...place, text, lane: laneOf(addition), task: addition.task, context })
    this.judgeBeginning(addition)
    this.judgeContext(addition, attempt, context)
    this.judgeRemovals(addition, attempt, earlier)
    for (const finding of this.overtakers(addition, earlier)) this.report(finding, attempt)
    for (const finding of this.overtakersOfRetry(addition, earlier)) this.report(finding, attempt)
    addition.task.attempts.push(attempt)
    return attempt
  }

  beginCron(place: Place, text: string): Attempt {
    return this.enter({ ...place, text, lane: names.cron, task: undefined }).attempt
  }

  /** Notes and judges the beginning of an attempt of `onGiveUp`. */
  beginNotice(place: Place, text: string, addition: Addition): Attempt {
    const { hosts, stage: { count, violation } } = this
    const { kind, serialKey, task: { attempts, notices, retries } } = addition
    const lane = serialKey === undefined ? undefined : laneOf(addition)
    const { attempt, earlier } = this.enter({ ...place, text, lane, task: undefined })
    notices.push(attempt)
    count("tasks: onGiveUp runs")

    // a task that runs at most once is also given up if its host was lost just before its code began
    const last = attempts.at(-1)
    const mayBeDead = last === undefined ? kind.name === names.once : hosts.mayHaveGivenUp(last.context!.key)
    if (!mayBeDead) violation(laws.givenUp, text)
    if (last === undefined || retries > 0) return attempt

    const remover = this.laterThan(addition).find(({ appliedBy }) => appliedBy < last.to && last.outcome === "failure")
    if (remover !== undefined) this.report([laws.givenUp, `${text} begins after ${remover.text}`], attempt, last)
    for (const other of earlier.filter(({ from, task }) => task !== undefined && from > last.from)) {
      this.report([laws.notice, `${other.text} has overtaken ${text}`], attempt, other)
    }
    return attempt
  }

  /** Notes an attempt, and returns it with the earlier ones of its lane. */
  private enter(fields: Omit<Attempt, "from" | "outcome" | "to">) {
    const attempt: Attempt = { ...fields, from: this.tick(), to: Infinity, outcome: undefined }
    const earlier = this.attempts.filter(({ lane }) => lane !== undefined && lane === attempt.lane)
    if (earlier.length > 0) this.stage.count("tasks: an attempt follows another in its lane")
    this.judgeExclusion(attempt, earlier)
    this.attempts.push(attempt)
    return { attempt, earlier }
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

  /** Returns the tasks that were given up, and whose `onGiveUp` has not succeeded. */
  *unnoticed(dead: ReadonlySet<number>): Iterable<Finding> {
    for (const addition of this.additions) {
      const { task: { id, notices, wasDead = false }, text } = addition
      const mayBeReplaced = this.about(addition).some((other) => !precedes(other, addition))
      if (!(wasDead || dead.has(id)) || mayBeReplaced || notices.some(({ outcome }) => outcome === "success")) continue
      yield ["onGiveUp runs for each task that is given up", `that of ${text} has made ${notices.length} attempts`]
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

  /** These laws hold at all hosts too. A former owner may begin an old attempt late, so later epochs do not count. */
  private judgeContext({ task: { attempts, retries } }: Addition, { epoch, text }: Attempt, context: Context): void {
    const { violation } = this.stage
    const numbers = [...attempts.filter((other) => other.epoch <= epoch).toSorted((a, b) => a.epoch - b.epoch), {
      context
    }]
      .map((one) => one.context!.attempt)
    const detail = `${text} has the numbers ${numbers.join(", ")}`
    if (numbers.filter((number, i) => number < (numbers[i - 1] ?? 0)).length > retries) {
      violation("the number of an attempt never goes back", detail)
    }
    if (context.attempt > maxAttempts) violation("a Schedule does not begin again", detail)
    if (attempts.some((other) => other.context!.key !== context.key)) {
      violation("a task keeps its idempotency key", text)
    }
  }

  private judgeExclusion(attempt: Attempt, earlier: ReadonlyArray<Attempt>): void {
    const { hosts, stage: { count, violation } } = this
    const law = attempt.lane === names.cron ? laws.cron : laws.exclusion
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

  /** Finds the later tasks that have begun while the retry of a dead letter was waiting. */
  private *overtakersOfRetry(addition: Addition, earlier: ReadonlyArray<Attempt>): Iterable<Finding> {
    const { serialKey, task: { attempts, priority, retry } } = addition
    if (serialKey === undefined || retry === undefined || attempts.some(({ from }) => from > retry.from)) return
    this.stage.count("tasks: a retried dead letter of a serial key begins")
    for (const [i, { epoch, from, task, text }] of earlier.entries()) {
      if (task === undefined || task.priority < priority || !precedes(addition, this.additions[task.id]!)) continue
      // any other attempt is that of a task which has its lane already
      const isFirst = task.attempts.find((one) => one.from > (task.retry?.from ?? -1))?.from === from &&
        task.retries === (task.retry === undefined ? 0 : 1)
      const isRetriedLater = (task.retry?.from ?? -1) > retry.to
      const holder = earlier[i - 1]
      const wasWaiting = holder?.outcome === "success" && holder.epoch === epoch && holder.task?.discards === 0 &&
        retry.to < holder.to && holder.to < from && this.about(this.additions[holder.task.id]!).length === 0
      if (isFirst && (isRetriedLater || wasWaiting)) yield [laws.retried, `${text} has overtaken ${addition.text}`]
    }
  }
}
