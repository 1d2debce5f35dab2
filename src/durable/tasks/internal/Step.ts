/**
 * One step of a shard. The state and the rows say which tasks are jobs, and the owner's table of jobs says how far those have
 * come. Each step first frees the slots of the jobs that have ended. At last it stores those that must wait, and fills the window.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { type Job, restOf } from "../../actors/internal/jobs/Job.js"
import { jobTableOf, type Phase, phaseOf } from "../../actors/internal/jobs/phases.js"
import { classOf } from "../../actors/internal/jobs/Places.js"
import type { Node } from "../../actors/internal/node.js"
import { hasWaitingResult } from "../../actors/internal/results/waiting.js"
import { part } from "../../actors/internal/rows/rowKeys.js"
import { UnreadPayload } from "../../actors/internal/schemas/taskMessages.js"
import type { Draft } from "../../actors/internal/step/Draft.js"
import { EncodedMessage, encodeMessage } from "../../actors/internal/step/messages.js"
import { draftOf } from "../../actors/internal/step/self.js"
import { cutOff } from "./attempt.js"
import { blockedIn, type Causes, counted, uncounted } from "./causes.js"
import {
  type Definition,
  type Of,
  type Outcome,
  type Self,
  type Slot,
  type State,
  type Status,
  type Stored,
  type Ticket,
  windowSize
} from "./declaration.js"
import {
  awaitingRows,
  calmShardsOf,
  doomed,
  isHeldUp,
  isInherited,
  isRepeated,
  isUnderWay,
  isUntouched,
  isWithdrawable,
  roomFor
} from "./memory.js"
import { hasLane, headOf, idOf, isSameLane, jobNameOf, type Keys, laneOf, named, type Numbered } from "./names.js"
import { indexKeyOf } from "./serialKeys.js"

/** Retries leave slots to the first attempts of their priority. While some of those wait, each side gets half. */
const maxRetries = 24

/** A job that is given up or discarded sends no message. So a shard polls while a row waits for a job to end. */
const pollMillis = 1_000

/** The most tickets that one step moves. */
const maxMoves = 128

/** A cancelled attempt keeps its lane for at most this time, because its host may be lost. */
const maxStopMillis = 30_000

/** A task that has met an obstacle tries again after this time. It grows with their number, which bounds the load. */
const blockedMillis = (count: number): number => Math.min(5_000 * (1 + Math.floor(count / windowSize)), 600_000)

/** The priority of an `onGiveUp`, which runs before the next task of its serial key. */
const firstPriority = -(2 ** 32)

type Task = Omit<Stored, "isDelayed">
type Program<A = void> = Effect.fn.Return<A>

const ticketOf = ({ key, priority, seq, serialKey }: Ticket): Ticket => ({ key, serialKey, seq, priority })

const slotOf = (task: Ticket): Slot => ({ ...ticketOf(task), hasBegun: false, isCancelled: false })

const placeOf = ({ priority, seq }: Ticket) => [priority, seq] as const

export class Step {
  private seq: number
  private window: ReadonlyArray<Slot>
  private pollMillis: number
  private causes: Causes
  private readonly draft: Draft
  private readonly rows: Self["collections"]
  /** The names of the jobs that it has cancelled. The table has those until the step ends. */
  private readonly cancelled = new Set<string>()
  /** The numbers of the tasks that have begun to wait for their first attempts, and of those that no longer do. */
  private readonly queued = new Set<number>()
  private readonly dequeued: Array<number> = []
  /** By their ids, the tasks with both keys that it may have added or ended. */
  private readonly touched = new Map<string, Numbered>()
  /** How many more jobs it may start. */
  private room: number
  /** The same for the part of the outbox that retries may have to themselves. */
  private retryRoom: number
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
    this.causes = before.causes ?? []
    this.draft = draftOf(self)
    this.rows = self.collections
    const { actor: { epoch, key, type }, input } = this.draft
    const className = classOf(type.name, task.messages.Run._tag)
    const roomIn = (part: number) =>
      jobTableOf(node) === undefined ? windowSize : roomFor(node, epoch, key, className, part)
    this.room = roomIn(1)
    this.retryRoom = roomIn(maxRetries / windowSize)
    this.bytes = input.message?.bytes.length ?? 0
  }

  get state(): State {
    const { before, causes, pollMillis, seq, window } = this
    const isSame = seq === before.seq && window === before.window && pollMillis === before.pollMillis &&
      causes === before.causes
    return isSame ? before : { seq, window, pollMillis, causes }
  }

  /** Begins each step that may change something. In format 8, the holders of lanes were jobs, so they move into the window. */
  *migrate(): Program {
    if (this.before.causes !== undefined) return
    for (const [lane, slot] of yield* this.rows.held.range({ limit: 1_024 })) {
      this.rows.held.remove(lane)
      this.window = [...this.window, slot]
    }
  }

  *add({ after, at, key, payload, priority, serialKey }: Of<"Add">): Program {
    const { epoch, type } = this.draft.actor
    const fields = { key, serialKey, priority, seq: ++this.seq }
    const { Run } = this.task.messages
    const run = payload instanceof UnreadPayload
      ? payload.toRun(Run._tag, fields)
      : encodeMessage(epoch, type, new Run({ ...fields, payload }))
    const task = { ...fields, run }
    yield* this.reconcile()
    const isDelayed = at !== null || after > 0
    if (key !== "") yield* this.makeWayFor(task, isDelayed)
    if (isDelayed) this.delay(task, at === null ? { after } : { at: new Date(at) })
    else if (yield* this.isNext(task)) this.start(task)
    else this.enqueue(task)
  }

  /** Ends the delay of a row. Returns false if it has none. */
  *due(id: string): Program<boolean> {
    const task = yield* this.stored(id)
    yield* this.reconcile()
    if (task?.isDelayed !== true) return false
    this.enqueue(task)
    return true
  }

  *hurry(id: string): Program<boolean> {
    const wasDelayed = yield* this.due(id)
    if (wasDelayed) this.self.cancel(id)
    return wasDelayed
  }

  /** A task without a key is named by its number. */
  *cancel(task: Numbered): Program<boolean> {
    yield* this.reconcile()
    return yield* this.cancelRest(task, yield* this.drop(task))
  }

  /** Leaves a task with the same keys and another number alone. */
  *cancelOnly(task: Numbered): Program<boolean> {
    if (task.key === "") return yield* this.cancel(task)
    yield* this.reconcile()
    const isStored = (yield* this.stored(idOf(task)))?.seq === task.seq
    const holder = yield* this.slotWithKeys(task)
    if (!isStored) return holder?.seq === task.seq && (yield* this.cancelRest(task, false))
    yield* this.drop(task)
    return (holder !== undefined && holder.seq !== task.seq) || (yield* this.cancelRest(task, true))
  }

  /** Cancels the job or the dead letter that has the keys of a task. */
  private *cancelRest(task: Numbered, wasStored: boolean): Program<boolean> {
    const slot = yield* this.slotWithKeys(task)
    const { _tag, job } = this.phaseOf(task)
    const isReporting = this.isGivingUp(task)
    this.cancelJob(task)
    if (slot !== undefined) yield* this.vacate(slot, isReporting || (job !== undefined && isUnderWay(job, slot)))
    const isFound = wasStored || slot !== undefined || job !== undefined || _tag === "given up"
    if (isFound) yield* this.record(task, "Cancelled")
    return isFound
  }

  /** Frees the slot of a task that has been cancelled or replaced. If `awaitsMessage`, that message frees it. */
  private *vacate(slot: Slot, awaitsMessage: boolean): Program {
    if (!awaitsMessage) return yield* this.release(slot)
    this.update({ ...slot, isCancelled: true })
    this.self.remind(`stop/${slot.seq}`, { after: maxStopMillis }, new this.task.messages.Stopped(slot))
  }

  /** It changes nothing, so that a job which asks again gets a new answer. */
  *describe(keys: Keys): Program<Status> {
    const task = named(keys)
    const stored = yield* this.stored(idOf(task))
    const slot = yield* this.slotWithKeys(task)
    const phase = this.phaseOf(task)
    if (slot !== undefined && this.isRunning(slot)) return { _tag: "Running", isFollowed: stored !== undefined }
    if (stored !== undefined) {
      const { dueAt, earlier, group, isDelayed } = stored
      if (group !== undefined) return { _tag: "Retrying", failures: earlier!.failures, cause: earlier!.cause, dueAt }
      return isDelayed ? { _tag: "Delayed", dueAt } : { _tag: "Waiting" }
    }
    if (phase._tag === "given up") return { _tag: "Failed", deadLetter: phase.deadLetter }
    if (phase.job?.failures !== undefined) {
      const { failures, lastError = "" } = phase.job
      return { _tag: "Retrying", failures: failures.count, cause: lastError, dueAt: this.now + restOf(phase.job) }
    }
    if (phase.job !== undefined) return { _tag: "Waiting" }
    if (this.task.settings.retention === 0) return { _tag: "Unknown" }
    if (slot !== undefined && this.hasSucceeded(slot)) return { _tag: "Succeeded" }
    return { _tag: Option.getOrElse(yield* this.rows.outcomes.get(idOf(task)), () => "Unknown" as const) }
  }

  *begin(attempt: Of<"Begin">): Program<"begin" | "cut off" | "wait"> {
    yield* this.reconcile()
    const { _tag, job } = this.phaseOf(attempt)
    const isCurrent = job?.row.key === attempt.job && (job.lease ?? job.epoch.epoch) === attempt.epoch
    if (!isCurrent && _tag !== "unknown") return "wait"
    const slot = this.slotOf(attempt)
    if (job !== undefined && (slot === undefined || (isRepeated(job) && (yield* this.isFollowed(attempt))))) {
      yield* this.shelve(job)
      return "wait"
    }
    if (slot === undefined) return "wait"
    if (!this.task.settings.atMostOnce) return "begin"
    if (slot.hasBegun && !attempt.isFirst) return "cut off"
    this.update({ ...slot, hasBegun: true })
    return "begin"
  }

  *succeeded(task: Numbered): Program {
    const slot = this.slotOf(task)
    if (slot !== undefined && !slot.isCancelled) {
      yield* this.release(slot)
      yield* this.record(slot, "Succeeded")
    }
    yield* this.reconcile()
  }

  *stopped(task: Numbered): Program {
    const slot = this.slotOf(task)
    if (slot?.isCancelled === true) {
      this.self.cancel(`stop/${slot.seq}`)
      yield* this.release(slot)
    }
    yield* this.reconcile()
  }

  /** Adds the task that runs `onGiveUp`, unless the one that was given up has been replaced or cancelled. */
  *givenUp({ cause, run }: Of<"GivenUp">): Program {
    const { epoch, type } = this.draft.actor
    const head = headOf(run)
    const slot = this.slotOf(head)
    if (slot?.isCancelled === true) return yield* this.stopped(slot)
    if (slot !== undefined && this.phaseOf(head).job === undefined) yield* this.release(slot)
    yield* this.reconcile()
    const later = yield* this.stored(idOf(head))
    if (later !== undefined && later.seq !== head.seq) return
    const priority = head.serialKey === "" ? head.priority : firstPriority
    const fields = { key: "", serialKey: head.serialKey, seq: ++this.seq, priority }
    const message = new this.task.messages.GiveUp({ ...fields, cause, run })
    this.enqueue({ ...fields, run: encodeMessage(epoch, type, message) })
  }

  /** Frees the slots of the jobs that have gone. A task that was given up keeps its lane until the shard has its `GivenUp`. */
  *reconcile(): Program {
    for (const slot of this.window) {
      const { _tag, job } = this.phaseOf(slot)
      if (slot.isCancelled || _tag === "unknown" || job !== undefined) continue
      if (this.isGivingUp(slot)) continue
      if (this.isKept(slot) && this.hasSucceeded(slot)) yield* this.record(slot, "Succeeded")
      yield* this.release(slot)
    }
  }

  /** Ends each step that may have changed something. */
  *finish(): Program {
    const { parked, ready, retries } = this.rows
    const { Poll } = this.task.messages
    const { epoch, key } = this.draft.actor
    if (!((yield* this.takeOffers()) && (yield* this.fill()))) this.self.remind("continue", { after: 0 }, new Poll())
    yield* this.updateIndex()
    const readyCount = yield* ready.size
    const parkedCount = yield* parked.size
    this.report(readyCount, parkedCount)

    const isAwaited = readyCount + (yield* retries.size) > 0 || (parkedCount > 0 && this.window.length > 0)
    const calm = epoch.env.tasks.mode.shortcut(calmShardsOf(epoch))
    if (isAwaited) calm?.delete(key)
    else calm?.add(key)
    const millis = isAwaited ? pollMillis : 0
    if (millis === this.pollMillis) return
    this.pollMillis = millis
    if (millis === 0) this.self.cancel("poll")
    else this.self.remind("poll", { every: millis }, new Poll())
  }

  private touch(task: Numbered): void {
    if (task.key !== "" && task.serialKey !== "") this.touched.set(idOf(task), task)
  }

  private *updateIndex(): Program {
    const { serialKeys } = this.rows
    for (const [id, task] of this.touched) {
      const exists = (yield* this.slotWithKeys(task)) !== undefined || (yield* this.stored(id)) !== undefined
      const key = indexKeyOf(task)
      if (exists === Option.isSome(yield* serialKeys.get(key))) continue
      if (exists) serialKeys.set(key, task.serialKey)
      else serialKeys.remove(key)
    }
  }

  /** Tells `status` and the metrics how many tasks wait, since when, and why. */
  private report(ready: number, parked: number): void {
    const { before, causes, dequeued, draft, node, queued, task } = this
    if (jobTableOf(node) === undefined) return
    const { taskCauses, waitingItems } = node.hosting.named
    if (causes !== before.causes) taskCauses.record(draft, causes)
    waitingItems.record(draft, {
      name: task.type.name,
      found: ready + parked - queued.size + dequeued.length,
      added: [...queued],
      removed: dequeued,
      isIntended: ready === 0 || task.settings.concurrency !== undefined
    })
  }

  private get now(): number {
    return this.draft.actor.epoch.env.time.now()
  }

  private get jobs() {
    return this.draft.part(this.node.hosting.named.jobs)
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

  /** True if the message `GivenUp` is on its way. */
  private isGivingUp(task: Numbered): boolean {
    return this.phaseOf(task)._tag === "given up" && hasWaitingResult(this.draft, part(jobNameOf(task)))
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

  private slotOf({ seq }: Numbered): Slot | undefined {
    return this.window.find((slot) => slot.seq === seq)
  }

  private *slotWithKeys(task: Numbered): Program<Slot | undefined> {
    const slot = task.key === "" ? this.slotOf(task) : yield* this.holderOf(task)
    return slot?.key === task.key && !slot.isCancelled ? slot : undefined
  }

  private update(slot: Slot): void {
    this.window = this.window.map((one) => one.seq === slot.seq ? slot : one)
  }

  /** Takes a task out of the window, or else out of the holders. */
  private *release(task: Numbered): Program {
    this.touch(task)
    if (this.slotOf(task) !== undefined) this.window = this.window.filter(({ seq }) => seq !== task.seq)
    else if (hasLane(task)) this.rows.held.remove(laneOf(task))
    yield* this.unpark(task)
  }

  /** Makes the first parked task of a free lane ready. */
  private *unpark(task: Keys): Program {
    const { parked, ready } = this.rows
    if (!hasLane(task) || (yield* parked.size) === 0 || (yield* this.holderOf(task)) !== undefined) return
    for (const [key, ticket] of yield* parked.range({ prefix: [laneOf(task)], limit: 1 })) {
      parked.remove(key)
      ready.set(placeOf(ticket), ticket)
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
  private *drop(keys: Numbered): Program<boolean> {
    this.touch(keys)
    const task = yield* this.stored(idOf(keys))
    if (task === undefined) return false
    if (task.earlier !== undefined) this.jobs.abandon(task.earlier)
    this.remove(task)
    if (task.group !== undefined) yield* this.release(task)
    else if (!task.isDelayed) {
      this.rows.parked.remove([laneOf(task), ...placeOf(task)])
      yield* this.unpark(task)
    }
    return true
  }

  /** Deletes a row, with its reminder or its place in a queue. */
  private remove(task: Stored): void {
    const { group, isDelayed, seq } = task
    this.rows.tasks.remove(idOf(task))
    if (group !== undefined) this.causes = uncounted(this.causes, group, seq)
    if (isDelayed) return this.self.cancel(idOf(task))
    if (group !== undefined) return this.rows.retries.remove(placeOf(task))
    this.rows.ready.remove(placeOf(task))
    this.noteDequeued(task)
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
      const isReporting = this.isGivingUp(task)
      this.cancelJob(task)
      if (slot !== undefined) yield* this.vacate(slot, isReporting)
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

  private delay(task: Task, when: { readonly after: number } | { readonly at: Date }): void {
    const id = idOf(task)
    const { mode } = this.draft.actor.epoch.env.tasks
    const dueAt = mode.readTime(() => "at" in when ? when.at.getTime() : this.now + when.after)
    this.rows.tasks.set(id, { ...task, isDelayed: true, ...dueAt !== undefined && { dueAt } })
    this.self.remind(id, when, new this.task.messages.Due({ id }))
  }

  private enqueue(task: Task): void {
    this.rows.tasks.set(idOf(task), { ...task, isDelayed: false })
    if (task.group !== undefined) return this.rows.retries.set(placeOf(task), ticketOf(task))
    this.rows.ready.set(placeOf(task), ticketOf(task))
    this.queued.add(task.seq)
  }

  private start(task: Task): void {
    const { earlier, group, run } = task
    const name = jobNameOf(task)
    this.window = [...this.window, { ...slotOf(task), ...group !== undefined && { isRetry: true } }]
    this.room--
    this.retryRoom--
    if (earlier === undefined) this.self.run(new EncodedMessage(run), { name })
    else this.jobs.resume(run, name, earlier)
  }

  private get hasRoom(): boolean {
    return this.window.length < windowSize && this.room > 0
  }

  /** A payload may take half of a step, so a step moves another one only while it has used less than a quarter. */
  private get isFull(): boolean {
    return this.bytes > this.draft.actor.epoch.env.settings.maxStepBytes / 4
  }

  /** True if a new task can start without passing through the queue. */
  private *isNext(task: Task): Program<boolean> {
    const { ready, retries } = this.rows
    return this.hasRoom && (yield* ready.size) + (yield* retries.size) === 0 &&
      (yield* this.holderOf(task)) === undefined && this.outrankedBy(task).length === 0
  }

  /** Returns the jobs that have not begun, and would run before a task that has a higher priority. */
  private outrankedBy({ priority }: Pick<Task, "priority">): ReadonlyArray<readonly [Slot, Job]> {
    return this.window.flatMap((slot) => {
      const job = slot.priority > priority && !slot.isCancelled ? this.phaseOf(slot).job : undefined
      return job !== undefined && isWithdrawable(job) ? [[slot, job] as const] : []
    })
  }

  /** Stores the jobs that have begun to wait. Returns false if another step must continue. */
  private *takeOffers(): Program<boolean> {
    const { epoch, key } = this.draft.actor
    const table = jobTableOf(this.node)
    if (table === undefined) return true
    for (const [moves, job] of table.shelf.offeredTo(epoch, key).entries()) {
      const head = headOf(job.row.job)
      if (this.phaseOf(head).job !== job) continue
      if (moves === maxMoves || this.isFull) return false
      const slot = this.slotOf(head)
      // its attempt may have ended the last owner, or may run at most once. As a new job, it would hide that
      const mayHaveBegun = isInherited(job) && job.firstStartedAt === undefined && job.obstacle === undefined &&
        restOf(job) === 0 && slot !== undefined
      // an obstacle has kept it from asking whether it may begin, and a row would forget the answer
      const isCutOff = slot?.hasBegun === true && job.obstacle !== undefined && !isUntouched(job) &&
        job.row.job.tag === this.task.messages.Run._tag
      if ((mayHaveBegun || isCutOff) && !(yield* this.isFollowed(head))) {
        table.shelf.decline(job)
        if (isCutOff) table.endings.giveUp(job, cutOff)
        else table.start(job)
      } else {
        yield* this.shelve(job)
      }
    }
    return true
  }

  /** Turns a job into a row, unless a later task has its keys. */
  private *shelve(job: Job): Program {
    const head = headOf(job.row.job)
    const slot = this.slotOf(head)
    const isFresh = isUntouched(job) && job.notedAt === undefined && !isHeldUp(job)
    this.cancelJob(head)
    this.touch(head)
    this.bytes += job.row.job.bytes.length
    if (yield* this.isFollowed(head)) return slot && (yield* this.release(slot))

    const task = { ...head, run: job.row.job }
    if (!isHeldUp(job) || (slot === undefined && hasLane(head))) {
      this.enqueue(isFresh ? task : { ...task, earlier: this.jobs.shelve(job) })
      return slot && (yield* this.release(slot))
    }

    const earlier = this.jobs.shelve(job)
    const after = job.obstacle === undefined ? restOf(job) : blockedMillis(blockedIn(this.causes))
    const dueAt = this.now + after
    const { causes, group } = counted(this.causes, head, earlier, {
      dueAt,
      warnAfter: job.epoch.env.settings.warnAfter
    })
    this.causes = causes
    this.window = this.window.filter((one) => one !== slot)
    if (hasLane(head)) this.rows.held.set(laneOf(head), slotOf(head))
    if (after > 0) this.delay({ ...task, earlier, group }, { after })
    else this.enqueue({ ...task, earlier, group, dueAt })
  }

  /** Returns the ticket whose turn it is. */
  private *next(): Program<{ readonly ticket: Ticket; readonly isRetry: boolean } | undefined> {
    const { ready, retries } = this.rows
    const first = (yield* ready.size) === 0 ? undefined : (yield* ready.range({ limit: 1 }))[0]![1]
    const retry = (yield* retries.size) === 0 ? undefined : (yield* retries.range({ limit: 1 }))[0]![1]
    if (retry !== undefined && retry.priority <= (first?.priority ?? Infinity)) {
      const running = this.window.filter(({ isRetry, priority }) => isRetry === true && priority <= retry.priority)
      const most = retry.priority === first?.priority ? windowSize / 2 : maxRetries
      // large payloads narrow the window, and retries must not fill the rest of it either
      const fits = this.retryRoom > 0 || 2 * running.length <= this.window.length
      if (running.length < most && fits) return { ticket: retry, isRetry: true }
    }
    return first && { ticket: first, isRetry: false }
  }

  /** Starts the tasks that are due in their order. Returns false if another step must continue. */
  private *fill(): Program<boolean> {
    const { held, parked, ready } = this.rows
    for (let moves = 0;; moves++) {
      const next = yield* this.next()
      if (next === undefined) return true
      const { isRetry, ticket } = next
      const holder = isRetry ? undefined : yield* this.holderOf(ticket)
      const outranked = this.outrankedBy(ticket)
      const isBlocked = holder !== undefined && !outranked.some(([slot, job]) => slot === holder && !isHeldUp(job))
      if (!isBlocked && outranked.length === 0 && !this.hasRoom) return true
      if (moves === maxMoves || this.isFull) return false
      if (isBlocked) {
        ready.remove(placeOf(ticket))
        parked.set([laneOf(ticket), ...placeOf(ticket)], ticket)
      } else if (outranked.length > 0) {
        // it may have begun while a row was read
        if (isWithdrawable(outranked[0]![1])) yield* this.shelve(outranked[0]![1])
      } else {
        const task = yield* this.stored(idOf(ticket))
        if (task?.seq !== ticket.seq || task.priority !== ticket.priority) {
          // format 8 has given such a ticket to the job of a retried dead letter
          ready.remove(placeOf(ticket))
          yield* this.unpark(ticket)
          continue
        }
        if (isRetry && hasLane(task)) held.remove(laneOf(task))
        this.remove(task)
        this.start(task)
        this.bytes += task.run.bytes.length
      }
    }
  }
}
