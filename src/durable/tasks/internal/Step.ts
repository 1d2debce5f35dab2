/**
 * One step of a shard. The state and the rows say which tasks are jobs, and the owner's table of jobs says how far those have
 * come. Each step first frees the slots of the jobs that have ended or failed, and at last fills the window.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Job } from "../../actors/internal/jobs/Job.js"
import { jobTableOf, type Phase, phaseOf } from "../../actors/internal/jobs/phases.js"
import { classOf } from "../../actors/internal/jobs/Places.js"
import type { Node } from "../../actors/internal/node.js"
import { hasWaitingResult } from "../../actors/internal/results/waiting.js"
import { part } from "../../actors/internal/rows/rowKeys.js"
import { UnreadPayload } from "../../actors/internal/schemas/taskMessages.js"
import type { Draft } from "../../actors/internal/step/Draft.js"
import { EncodedMessage, encodeMessage } from "../../actors/internal/step/messages.js"
import { draftOf } from "../../actors/internal/step/self.js"
import type { Definition, Of, Outcome, Self, Slot, State, Status, Stored, Ticket } from "./declaration.js"
import {
  awaitingRows,
  calmShardsOf,
  doomed,
  isRepeated,
  isUnderWay,
  isWithdrawable,
  type Room,
  roomFor,
  wake
} from "./memory.js"
import { hasLane, idOf, isSameLane, jobNameOf, type Keys, laneOf, type Numbered } from "./names.js"

/** How many first attempts a shard has as jobs at once. A task stays there for about three commits. */
const windowSize = 32

/** A job that fails or is discarded sends no message. So a shard polls, and at the first interval while a task waits. */
const minPollMillis = 1_000
const maxPollMillis = 600_000

/** The most held tasks that one poll examines, and the most tickets that one step moves. */
const maxPolled = 1_024
const maxMoves = 128

/** A cancelled attempt keeps its lane for at most this time, because its host may be lost. */
const maxStopMillis = 30_000

/** Below all priorities of users. A retried dead letter takes room as a job already, so it must not wait for tasks that need room. */
const revivedPriority = -(2 ** 32)

type Task = Omit<Stored, "isDelayed">
type Program<A = void> = Effect.fn.Return<A>

const ticketOf = ({ key, priority, seq, serialKey }: Numbered & Pick<Task, "priority">): Ticket => (
  { key, serialKey, seq, priority, job: "" }
)

const slotOf = ({ key, priority, seq, serialKey }: Numbered & Pick<Task, "priority">): Slot => (
  { key, serialKey, seq, priority, hasBegun: false, isCancelled: false }
)

/** The number does not matter for a task with a key. */
const named = ({ key, serialKey }: Keys): Numbered => ({ key, serialKey, seq: 0 })

export class Step {
  private seq: number
  private window: ReadonlyArray<Slot>
  private pollMillis: number
  private lastPriority: number
  private readonly draft: Draft
  private readonly rows: Self["collections"]
  /** The names of the jobs that it has cancelled. The table has those until the step ends. */
  private readonly cancelled = new Set<string>()
  /** The numbers of the tasks that have begun to wait in the collections, and of those that have left them. */
  private readonly queued = new Set<number>()
  private readonly dequeued: Array<number> = []
  /** The room that it has found, and how many jobs it has started since. */
  private readonly room: Room
  private started = 0
  /** The size of the payloads that it has handled. */
  private bytes: number

  constructor(
    private readonly task: Definition,
    private readonly node: Node,
    private readonly self: Self,
    private readonly before: State
  ) {
    this.seq = before.seq
    this.window = before.window
    this.pollMillis = before.pollMillis
    this.lastPriority = before.lastPriority
    this.draft = draftOf(self)
    this.rows = self.collections
    const { actor: { epoch, key, type }, input } = this.draft
    const className = classOf(type.name, task.messages.Run._tag)
    this.room = jobTableOf(node) === undefined
      ? { ordinary: windowSize, urgent: windowSize }
      : roomFor(node, epoch, key, className)
    this.bytes = input.message?.bytes.length ?? 0
  }

  get state(): State {
    const { before, lastPriority, pollMillis, seq, window } = this
    const isSame = seq === before.seq && window === before.window && pollMillis === before.pollMillis &&
      lastPriority === before.lastPriority
    return isSame ? before : { seq, window, pollMillis, lastPriority }
  }

  *add({ after, at, key, payload, priority, serialKey }: Of<"Add">): Program {
    const { epoch, type } = this.draft.actor
    const fields = { key, serialKey, priority, seq: ++this.seq }
    const { Run } = this.task.messages
    const run = payload instanceof UnreadPayload
      ? payload.toRun(Run._tag, fields)
      : encodeMessage(epoch, type, new Run({ ...fields, payload }))
    const task = { ...fields, run }
    yield* this.reconcile(task)
    const isDelayed = at !== null || after > 0
    if (key !== "") yield* this.makeWayFor(task, isDelayed)
    if (isDelayed) {
      const id = idOf(task)
      this.rows.tasks.set(id, { ...task, isDelayed: true })
      this.self.remind(id, at === null ? { after } : { at: new Date(at) }, new this.task.messages.Due({ id }))
    } else if (yield* this.isNext(task)) {
      this.start(task)
    } else {
      this.enqueue(task)
    }
  }

  *due(id: string): Program {
    const task = yield* this.stored(id)
    if (task === undefined) return
    yield* this.reconcile(task)
    this.enqueue(task)
  }

  *cancel(keys: Keys): Program<boolean> {
    const task = named(keys)
    yield* this.reconcile(task)
    const wasStored = yield* this.drop(task)
    const slot = yield* this.slotWithKeys(task)
    const { _tag, job } = this.phaseOf(task)
    this.cancelJob(task)
    if (slot !== undefined && job !== undefined && isUnderWay(job, slot)) {
      this.update({ ...slot, isCancelled: true })
      this.self.remind(`stop/${slot.seq}`, { after: maxStopMillis }, new this.task.messages.Stopped(slot))
    } else if (slot !== undefined) {
      yield* this.release(slot)
    }
    const isFound = wasStored || slot !== undefined || job !== undefined || _tag === "given up"
    if (isFound) yield* this.record(task, "Cancelled")
    return isFound
  }

  /** It changes nothing, so that a job which asks again gets a new answer. */
  *describe(keys: Keys): Program<Status> {
    const task = named(keys)
    const stored = yield* this.stored(idOf(task))
    const slot = yield* this.slotWithKeys(task)
    const phase = this.phaseOf(task)
    if (slot !== undefined && this.isRunning(slot)) return { _tag: "Running", isFollowed: stored !== undefined }
    if (stored !== undefined) return { _tag: stored.isDelayed ? "Delayed" : "Waiting" }
    if (phase._tag === "given up") return { _tag: "Failed", deadLetter: phase.deadLetter }
    if (phase.job?.failures !== undefined) {
      return { _tag: "Retrying", failures: phase.job.failures.count, cause: phase.job.lastError ?? "" }
    }
    if (phase.job !== undefined) return { _tag: "Waiting" }
    if (this.task.settings.retention === 0) return { _tag: "Unknown" }
    if (slot !== undefined && this.hasSucceeded(slot)) return { _tag: "Succeeded" }
    return { _tag: Option.getOrElse(yield* this.rows.outcomes.get(idOf(task)), () => "Unknown" as const) }
  }

  *begin(attempt: Of<"Begin">): Program<"begin" | "cut off" | "wait"> {
    yield* this.reconcile(attempt)
    const { _tag, job } = this.phaseOf(attempt)
    const isCurrent = job?.row.key === attempt.job && (job.lease ?? job.epoch.epoch) === attempt.epoch
    if (!isCurrent && _tag !== "unknown") return "wait"
    const slot = yield* this.slotOf(attempt)
    if (job !== undefined && isRepeated(job) && (yield* this.isFollowed(attempt))) {
      this.cancelJob(attempt)
      if (slot !== undefined) yield* this.release(slot)
      return "wait"
    }
    if (slot === undefined) return isCurrent ? yield* this.adopt(attempt) : "wait"
    if (!this.task.settings.atMostOnce) return "begin"
    if (slot.hasBegun && !attempt.isFirst) return "cut off"
    this.update({ ...slot, hasBegun: true })
    return "begin"
  }

  *succeeded(task: Numbered): Program {
    const slot = yield* this.slotOf(task)
    if (slot !== undefined && !slot.isCancelled) {
      yield* this.release(slot)
      yield* this.record(slot, "Succeeded")
    }
    yield* this.reconcile()
  }

  *stopped(task: Numbered): Program {
    const slot = yield* this.slotOf(task)
    if (slot?.isCancelled === true) {
      this.self.cancel(`stop/${slot.seq}`)
      yield* this.release(slot)
    }
    yield* this.reconcile()
  }

  *poll(): Program {
    for (const [, slot] of yield* this.rows.held.range({ limit: maxPolled })) yield* this.examine(slot)
    yield* this.reconcile()
  }

  /** Ends each step that may have changed something. */
  *finish(isPoll: boolean): Program {
    const { held, parked, ready } = this.rows
    const { Poll } = this.task.messages
    const { epoch, key } = this.draft.actor
    if (!(yield* this.fill())) this.self.remind("continue", { after: 0 }, new Poll())
    const waiting = (yield* ready.size) + (yield* parked.size)
    this.reportBacklog(waiting, (yield* ready.size) === 0)
    const isAwaited = waiting > 0
    const slower = Math.min(Math.max(minPollMillis, this.pollMillis * (isPoll ? 2 : 1)), maxPollMillis)
    const millis = isAwaited ? minPollMillis : (yield* held.size) > 0 ? slower : 0
    const calm = epoch.env.tasks.mode.shortcut(calmShardsOf(epoch))
    if (isAwaited) calm?.delete(key)
    else calm?.add(key)
    if (millis === this.pollMillis) return
    this.pollMillis = millis
    if (millis === 0) this.self.cancel("poll")
    else this.self.remind("poll", { every: millis }, new Poll())
  }

  /** Tells `status` and the metrics how many tasks wait, and since when. */
  private reportBacklog(waiting: number, isAllParked: boolean): void {
    const { dequeued, draft, node, queued, task } = this
    if (jobTableOf(node) === undefined) return
    const failing = isAllParked ? 0 : this.failingAtCap()
    node.hosting.named.waitingItems.record(draft, {
      name: task.type.name,
      found: waiting - queued.size + dequeued.length,
      added: [...queued],
      removed: dequeued,
      isIntended: isAllParked || (failing === 0 && task.settings.concurrency !== undefined),
      failing
    })
  }

  /** Returns the number of the tasks that await a retry if they are why the shard has no room, and otherwise 0. */
  private failingAtCap(): number {
    if (this.started < this.room.ordinary) return 0
    const { epoch, key } = this.draft.actor
    const jobs = jobTableOf(this.node)?.all(epoch) ?? []
    const failing = jobs.filter((job) => job.actorKey === key && job.lastError !== undefined).length
    return failing >= this.window.length ? failing : 0
  }

  private noteDequeued({ seq }: Numbered): void {
    if (!this.queued.delete(seq)) this.dequeued.push(seq)
  }

  private phaseOf(task: Numbered): Phase {
    const name = jobNameOf(task)
    return this.cancelled.has(name) ? { _tag: "absent" } : phaseOf(this.node, this.draft.actor, name)
  }

  private isRunning(slot: Slot): boolean {
    const { _tag } = this.phaseOf(slot)
    return _tag === "running" || _tag === "unknown"
  }

  /** True if the message `Succeeded` is on its way. */
  private hasSucceeded(slot: Slot): boolean {
    return this.phaseOf(slot)._tag === "absent" && hasWaitingResult(this.draft, part(jobNameOf(slot)))
  }

  private stored(id: string) {
    return Effect.map(this.rows.tasks.get(id), Option.getOrUndefined)
  }

  /** True if a later task with the same keys waits. */
  private *isFollowed(task: Numbered): Program<boolean> {
    return task.key !== "" && (yield* this.stored(idOf(task))) !== undefined
  }

  /** Returns the slot that has the lane of a task. */
  private *holderOf(task: Keys): Program<Slot | undefined> {
    if (!hasLane(task)) return undefined
    const slot = this.window.find((one) => isSameLane(one, task))
    if (slot !== undefined || (yield* this.rows.held.size) === 0) return slot
    return Option.getOrUndefined(yield* this.rows.held.get(laneOf(task)))
  }

  private *slotOf(task: Numbered): Program<Slot | undefined> {
    const slot = this.window.find(({ seq }) => seq === task.seq) ?? (yield* this.holderOf(task))
    return slot?.seq === task.seq ? slot : undefined
  }

  private *slotWithKeys(task: Keys): Program<Slot | undefined> {
    const slot = yield* this.holderOf(task)
    return slot?.key === task.key && !slot.isCancelled ? slot : undefined
  }

  /** Examines the window, and the lane that a message is about. */
  private *reconcile(about?: Keys): Program {
    const holder = about && (yield* this.holderOf(about))
    if (holder !== undefined && !this.window.includes(holder)) yield* this.examine(holder)
    for (const slot of this.window) yield* this.examine(slot)
  }

  /** Frees the slot of a job that has gone, and takes one out of the window that has failed or cannot be read. */
  private *examine(slot: Slot): Program {
    const { _tag, job } = this.phaseOf(slot)
    if (slot.isCancelled || _tag === "unknown") return
    if (job === undefined) {
      if (this.isKept(slot) && this.hasSucceeded(slot)) yield* this.record(slot, "Succeeded")
      return yield* this.release(slot)
    }
    if (job.failures === undefined && job.obstacle === undefined) return
    if (_tag !== "running" && (yield* this.isFollowed(slot))) {
      this.cancelJob(slot)
      return yield* this.release(slot)
    }
    // without a lane, only the window remembers that it must not begin again
    if (slot.hasBegun && !hasLane(slot)) return
    if (this.leaveWindow(slot) && hasLane(slot)) this.rows.held.set(laneOf(slot), slot)
  }

  /** Returns false if the slot was not there. */
  private leaveWindow({ seq }: Slot): boolean {
    const index = this.window.findIndex((slot) => slot.seq === seq)
    if (index >= 0) this.window = this.window.toSpliced(index, 1)
    return index >= 0
  }

  private update(slot: Slot): void {
    const index = this.window.findIndex(({ seq }) => seq === slot.seq)
    if (index >= 0) this.window = this.window.with(index, slot)
    else this.rows.held.set(laneOf(slot), slot)
  }

  private *release(slot: Slot): Program {
    if (!this.leaveWindow(slot)) this.rows.held.remove(laneOf(slot))
    yield* this.unpark(slot)
  }

  /** Makes the first parked task of a free lane ready. */
  private *unpark(task: Keys): Program {
    const { parked, ready } = this.rows
    if (!hasLane(task) || (yield* parked.size) === 0 || (yield* this.holderOf(task)) !== undefined) return
    for (const [key, ticket] of yield* parked.range({ prefix: [laneOf(task)], limit: 1 })) {
      parked.remove(key)
      ready.set([ticket.priority, ticket.seq], ticket)
    }
  }

  /** It also deletes the dead letter of that name. */
  private cancelJob(task: Numbered): void {
    const { job } = this.phaseOf(task)
    if (job !== undefined) doomed.add(job)
    this.cancelled.add(jobNameOf(task))
    this.self.cancelJob(jobNameOf(task))
  }

  /** Deletes the stored task with these keys. Returns false if no task has them. */
  *drop(keys: Numbered): Program<boolean> {
    const id = idOf(keys)
    const task = yield* this.stored(id)
    if (task === undefined) return false
    this.rows.tasks.remove(id)
    if (task.isDelayed) {
      this.self.cancel(id)
      return true
    }
    this.noteDequeued(task)
    this.rows.ready.remove([task.priority, task.seq])
    this.rows.parked.remove([laneOf(task), task.priority, task.seq])
    yield* this.unpark(task)
    return true
  }

  /**
   * Removes all that has the keys of a new task, apart from a running attempt. A delayed task also replaces an attempt that waits
   * for the SQL inbox. If all tasks did so, a key that is added without pause would never run.
   */
  private *makeWayFor(task: Numbered, isDelayed: boolean): Program {
    const { job } = this.phaseOf(task)
    if (isDelayed && job !== undefined && awaitingRows.has(job)) {
      doomed.add(job)
      yield* this.cancel(task)
    }
    const slot = yield* this.slotWithKeys(task)
    if (slot === undefined || !this.isRunning(slot)) {
      this.cancelJob(task)
      if (slot !== undefined) yield* this.release(slot)
    }
    yield* this.drop(task)
    if (!this.isKept(task)) return
    this.rows.outcomes.remove(idOf(task))
    this.self.cancel(`forget/${idOf(task)}`)
  }

  private isKept({ key }: Keys): boolean {
    return key !== "" && this.task.settings.retention > 0
  }

  private *record(task: Numbered, outcome: Outcome): Program {
    if (!this.isKept(task) || (yield* this.isFollowed(task))) return
    const id = idOf(task)
    this.rows.outcomes.set(id, outcome)
    this.self.remind(`forget/${id}`, { after: this.task.settings.retention }, new this.task.messages.Forget({ id }))
  }

  /** Gives a slot or a ticket to a job that has neither, because an operator has retried its dead letter. */
  private *adopt(task: Of<"Begin">): Program<"begin" | "wait"> {
    const ticket = { ...ticketOf({ ...task, priority: revivedPriority }), job: task.job }
    if ((yield* this.holderOf(task)) !== undefined) {
      this.rows.parked.set([laneOf(task), ticket.priority, ticket.seq], ticket)
      return "wait"
    }
    this.window = [...this.window, { ...slotOf(ticket), hasBegun: this.task.settings.atMostOnce }]
    return "begin"
  }

  private enqueue(task: Task): void {
    const { key, priority, run, seq, serialKey } = task
    this.rows.tasks.set(idOf(task), { key, serialKey, seq, priority, run, isDelayed: false })
    this.rows.ready.set([priority, seq], ticketOf(task))
    this.queued.add(seq)
  }

  private start(task: Task): void {
    this.window = [...this.window, slotOf(task)]
    if (this.started < this.room.ordinary) this.lastPriority = task.priority
    this.started++
    this.self.run(new EncodedMessage(task.run), { name: jobNameOf(task) })
  }

  private hasRoomFor({ priority }: Pick<Task, "priority">): boolean {
    const room = priority < this.lastPriority ? this.room.urgent : this.room.ordinary
    return this.window.length < windowSize && this.started < room
  }

  /** A payload may take half of a step, so a step moves another one only while it has used less than a quarter. */
  private get isFull(): boolean {
    return this.bytes > this.draft.actor.epoch.env.settings.maxStepBytes / 4
  }

  /** True if a new task can start without passing through the queue. */
  private *isNext(task: Task): Program<boolean> {
    return this.hasRoomFor(task) && (yield* this.rows.ready.size) === 0 && (yield* this.holderOf(task)) === undefined &&
      this.outrankedBy(task).length === 0
  }

  /** Returns the jobs that have not begun, and would run before a task that has a higher priority. */
  private outrankedBy({ priority }: Pick<Task, "priority">): ReadonlyArray<readonly [Slot, Job]> {
    return this.window.flatMap((slot) => {
      const job = slot.priority > priority && !slot.isCancelled ? this.phaseOf(slot).job : undefined
      return job !== undefined && isWithdrawable(job) ? [[slot, job] as const] : []
    })
  }

  /** Puts a job back into the queue, unless it has begun meanwhile. */
  private *withdraw(slot: Slot, job: Job): Program {
    if (!isWithdrawable(job)) return
    this.cancelJob(slot)
    this.bytes += job.row.job.bytes.length
    if (!(yield* this.isFollowed(slot))) this.enqueue({ ...slot, run: job.row.job })
    yield* this.release(slot)
  }

  /** Starts ready tasks in their order. Returns false if another step must continue. */
  private *fill(): Program<boolean> {
    const { parked, ready, tasks } = this.rows
    for (let moves = 0; (yield* ready.size) > 0; moves++) {
      const [key, ticket] = (yield* ready.range({ limit: 1 }))[0]!
      const isRevived = ticket.job !== ""
      const holder = yield* this.holderOf(ticket)
      const outranked = isRevived ? [] : this.outrankedBy(ticket)
      const isBlocked = holder !== undefined && !outranked.some(([slot]) => slot === holder)
      if (!isBlocked && !isRevived && outranked.length === 0 && !this.hasRoomFor(ticket)) return true
      if (moves === maxMoves || this.isFull) return false
      if (isBlocked) {
        ready.remove(key)
        parked.set([laneOf(ticket), ...key], ticket)
      } else if (isRevived) {
        ready.remove(key)
        yield* this.resume(ticket)
      } else if (outranked.length > 0) {
        yield* this.withdraw(...outranked[0]!)
      } else {
        const id = idOf(ticket)
        const task = (yield* this.stored(id))!
        ready.remove(key)
        tasks.remove(id)
        this.noteDequeued(task)
        this.start(task)
        this.bytes += task.run.bytes.length
      }
    }
    return true
  }

  /** Gives its lane to a retried dead letter, unless that has gone while it waited. */
  private *resume(ticket: Ticket): Program {
    const { job } = this.phaseOf(ticket)
    if (job?.row.key !== ticket.job) return yield* this.unpark(ticket)
    this.window = [...this.window, slotOf(ticket)]
    wake(job)
  }
}
