/** Follows the events of moves on a real node. It delays and it injects faults, but it makes up no message and no state. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { constVoid } from "effect/Function"
import { Refused } from "../../../../durable/actors/internal/errors.js"
import type { Job } from "../../../../durable/actors/internal/jobs/Job.js"
import { retryLaneOf } from "../../../../durable/actors/internal/order/Notes.js"
import { retryOf } from "../../../../durable/actors/internal/reminders/retries.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { actorKey, partitionOf, timeOfReminder } from "../../../../durable/actors/internal/rows/rowKeys.js"
import { laneOf } from "../../../../protocols/durable-actors/Lanes.js"
import { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import { canonical, type Cells, keyOf, type Pending, rowOf, type Source } from "../rules/cells.js"
import type { Event } from "../rules/Move.js"
import { manyAttempts } from "../tasks/job.js"
import {
  type Address,
  bytesOf,
  type Call,
  type JobInput,
  type Output,
  pack,
  type StepInput,
  storedNameOf,
  unpack
} from "../tasks/Task.js"
import { withHashes } from "../tasks/transactions.js"
import type { LiveCall } from "./Holds.js"
import { demand, LiveTask } from "./LiveTask.js"
import { LiveTransactions } from "./LiveTransactions.js"
import { resendOn } from "./resend.js"
import type { Stage } from "./Stage.js"

type EventOf<Tag> = Extract<Event, { readonly _tag: Tag }>

/** All maps have the names of the model's cells. */
export class Director {
  readonly tables = new Map<string, Cells["table"]>()
  readonly tasks = new Map<string, LiveTask>()
  readonly transactions: LiveTransactions
  hasCycle = false
  hasCrashedJob = false
  hasFailedClient = false
  /** The calls that have not begun, and the one that each actor handles. */
  private readonly calls = new Map<string, LiveCall>()
  private readonly handled = new Map<string, LiveCall>()
  private readonly notices = new Set<string>()
  private readonly jobs = new Map<string, Job>()
  private readonly strays = new Set<string>()
  private readonly lastAttempts = new Map<string, LiveTask>()
  /** What the user's code gets for the key of each job. */
  private readonly jobKeys = new Map<string, unknown>()
  /** Starts or resumes the task whose answers follow. */
  private action: () => void = constVoid

  constructor(private readonly stage: Stage) {
    this.transactions = new LiveTransactions(stage, (name, pending) => this.callOf(name, pending))
  }

  follow(event: Event): void {
    switch (event._tag) {
      case "Begin":
        return this.begin(event)
      case "Resume":
        return this.resume(event)
      case "Answer":
        return this.answer(event)
      case "Pause":
        return this.pause(event)
      case "End":
        return this.end(event.task)
      case "Store":
        return this.store(event)
      case "Decline":
        return this.decline(event)
      case "Detach":
        return this.detach(event)
      case "Lose":
        return this.lose(event)
      case "GiveUp":
        return this.giveUp(event)
      case "TimeOut":
        return this.failAttempt(event.task)
      case "Arrive":
        return this.perform(event.outputs)
      case "Stall":
        return this.stall(event)
      case "Failover":
        return this.failOver(event)
      case "Resend":
        return this.resend(event)
      case "Sleep":
        return this.putToSleep(event.actor)
      default:
        return this.transactions.follow(event)
    }
  }

  private get allJobs(): ReadonlyArray<Job> {
    const { named: { jobs }, partitions } = this.stage.hosting
    return [...partitions.values()].flatMap(({ epoch }) => jobs.runner.all(epoch))
  }

  private homeOf({ id, type }: Address) {
    const { env, hosting } = this.stage
    const key = actorKey(type, id)
    const partition = partitionOf(key, env.store.partitions)
    const { actors, epoch } = hosting.partitions.get(partition)!
    return { key, partition, epoch, activation: actors.get(key), wake: () => hosting.wake(epoch, type, id)! }
  }

  private begin({ input, source, task: name }: EventOf<"Begin">): void {
    const { stage } = this
    const task = new LiveTask(stage.application, input)
    this.tasks.set(name, task)
    if (input._tag === "Step") this.action = this.startOfStep(input, source!)
    else if (input._tag === "Job") this.action = this.startOfJob(name, input, task)
    else {
      const client = Effect.scoped(stage.application.clients[input.name]!)
      this.action = () => stage.env.tasks.run(stage.provide(client), (exit) => task.exit = exit)
    }
  }

  private startOfStep({ actor, now, stored }: StepInput, source: Source): () => void {
    const { stage } = this
    stage.today = Math.max(stage.today, now)
    const start = this.arrivalOf(actor, source)
    const { activation } = this.homeOf(actor)
    demand(activation?.status._tag !== "Running", `${keyOf(actor)} is in another step`)
    // `initial` runs in the step, where it gets its time and its ids
    const isWoken = activation?.isAwake === true && activation.type.declared.onWake !== undefined
    if (stored.state === undefined && !isWoken && activation?.canSleep === true) this.putToSleep(actor)
    return start
  }

  /** Waits until the node holds the message of a step. Returns what gives it to its actor. */
  private arrivalOf(actor: Address, source: Source): () => void {
    const { stage } = this
    const { key, wake } = this.homeOf(actor)
    switch (source._tag) {
      case "Wake":
        return stage.holds.take("wake", (one) => one === key)?.release ?? (() => wake().wake())
      case "Call": {
        const call = this.callOf(source.name, source.pending)
        this.handled.set(keyOf(actor), call)
        return this.deliveryOf(call).release
      }
      case "Send":
        return stage.until(
          `no send of ${keyOf(source.from)} arrives`,
          () =>
            stage.holds.take("delivery", (delivery) => {
              const { call } = delivery
              // a send that was postponed arrives again behind the later ones
              if (!this.homeOf(actor).epoch.isNext(delivery)) return false
              const send = laneOf(stage.env.driver.state, call.session, call.partition)?.calls.get(
                String(call.sequence)
              )
              const { jobMark, reminder, sender } = source.send.letter ?? {}
              return send?.to === key && ((sender ?? reminder ?? jobMark) === undefined
                ? send.from === this.homeOf(source.from).key
                : send.from.endsWith(retryLaneOf("")))
            })
        ).release
      case "Part":
        return this.transactions.partOf(source.transaction).release
      case "Reminder":
        return this.firingOf(actor, source.name)
    }
  }

  private firingOf(actor: Address, name: string): () => void {
    const { stage, stage: { application, env, today } } = this
    const { key: own, partition } = this.homeOf(actor)
    const get = (table: "actors" | "reminders", key: string) =>
      stage.read(env.store.get([{ table, partition, key }]))[0]
    const stored = get("actors", own)
    const key = stored && new Map(records.actorRow.decode(stored).reminders).get(storedNameOf(name))
    demand(key !== undefined, `${keyOf(actor)} has no reminder ${name}`)
    const row = records.reminderRow.decode(get("reminders", key)!) // `onWake` may have renewed it while it was held
    const [due, isTimed] = [timeOfReminder(key), typeof application.clock === "object"]
    // the model counts an interval from the end of its step, so the repetitions may have another phase
    const slack = row.repeat?._tag === "Every" ? row.repeat.millis : 1
    // the model counts no time for the delay of a retry
    demand(!isTimed || due < today + slack || retryOf(key) !== undefined, `the reminder ${name} is not due`)
    stage.today = Math.max(today, due)
    const { release } = stage.until("no reminder fires", () => stage.holds.take("reminder", (one) => one === key))
    if (isTimed) stage.today = today
    return () => release(row)
  }

  private callOf(name: string, { call, isNotice }: Pending): LiveCall {
    const known = this.calls.get(name) ?? (isNotice === true ? this.notify(call) : undefined)
    demand(known !== undefined, `nobody has sent ${call.message[0]}`)
    this.calls.delete(name)
    return known
  }

  private notify(call: Call): LiveCall | undefined {
    if (!this.notices.has(canonical(call))) return undefined
    const { caller, isAsk, to } = call
    const message = unpack(this.stage.application.types.get(to.type)!.type, call.message)
    const unset = { key: undefined, trace: undefined, origin: undefined }
    const body = records.body.encode({ _tag: "Message", ...to, ...unset, message, isAsk, caller })
    return this.stage.read(Effect.sync(() => this.stage.send({ partition: this.homeOf(to).partition, body })))
  }

  private deliveryOf({ body }: LiveCall) {
    return this.stage.until(
      "the call does not arrive",
      () => this.stage.holds.take("delivery", ({ call }) => call.body === body)
    )
  }

  private startOfJob(name: string, { givenUp }: JobInput, task: LiveTask): () => void {
    const { stage } = this
    const job = this.jobs.get(name)!
    task.isStray = this.strays.has(name)
    if (task.isStray) return () => stage.hosting.named.jobs.runner.attempt({ ...job }, constVoid)
    const present = this.jobOf(name)
    const isIt = (key: string) => key === present.row.key
    if (present.isDelayed === true) stage.pass(present.failures!.delay)
    this.lastAttempts.set(name, task)
    return givenUp === undefined
      ? stage.until(`${task.place} does not begin`, () => stage.holds.take("attempt", isIt)).release
      : stage.until(`${task.place} is not given up`, () => stage.holds.take("giveUp", isIt)).release
  }

  private resume({ entry, task: name }: EventOf<"Resume">): void {
    const task = this.tasks.get(name)!
    const [, wait] = task.known.get(entry.wait)!
    const call = this.stage.holds.calls.get(wait)
    const json = wait._tag === "Table"
      ? this.tables.get(rowOf(wait.table, wait.key))?.json
      : entry.found && JSON.stringify(entry.found)
    this.action = () => task.release(entry.wait, json)
    if (call === undefined) return
    if (wait._tag === "Poll") this.stage.run(this.deliveryOf(call).release)
    const fault = entry.value === undefined ? undefined : records.outcome.decode(bytesOf(entry.value))
    if (fault === undefined) call.result = Exit.fail(new OutcomeUnknown({ reason: "Deadline" }))
    else if (
      call.isLost === true && fault._tag === "Refused" && fault.reason !== "Unknown" && fault.reason !== "Misuse"
    ) {
      call.result = Exit.fail(new Refused({ reason: fault.reason, detail: fault.detail }))
    }
    // the node holds back the reminder that removes the events of a deleted actor
    if (fault?._tag === "Lost") call.result = Exit.succeed(fault)
    // the node keeps its answers
    if (fault?._tag === "Expired") call.result = Exit.succeed(withHashes(fault, records.body.decode(call.body)))
    // the later events come with the next poll
    call.result = Exit.map(
      this.stage.until(`${task.place} gets no answer`, () => call.result),
      (outcome) => outcome._tag === "Events" ? { ...outcome, values: outcome.values.slice(0, 1) } : outcome
    )
  }

  private answer(event: EventOf<"Answer">): void {
    const task = this.tasks.get(event.task)!
    task.answers.push(event)
    if (event.question._tag !== "JobKey") return
    const { key } = this.jobs.get(event.task)!.row
    const isOneToOne = [...this.jobKeys].every(([real, name]) => (real === key) === (name === event.answer))
    demand(isOneToOne, `${task.place} has another key`)
    this.jobKeys.set(key, event.answer)
  }

  private pause({ task: name, waits }: EventOf<"Pause">): void {
    const { stage } = this
    const task = this.tasks.get(name)!
    this.perform(stage.run(this.action, task).outputs)
    task.answers = []
    for (const [number, wait] of task.expect(waits)) {
      if (wait._tag === "Call") this.calls.set(`${name} ${number}`, stage.holds.calls.get(wait)!)
    }
    if (task.input?._tag === "Job" && task.input.givenUp !== undefined) this.tasks.delete(name)
  }

  private perform(outputs: ReadonlyArray<Output>): void {
    for (const output of outputs) {
      if (output._tag === "Notice") this.notices.add(canonical(output.call))
      if (output._tag !== "Write") continue
      const { json, key, table } = output
      if (json === undefined) this.tables.delete(rowOf(table, key))
      else this.tables.set(rowOf(table, key), { table, key, json })
    }
  }

  /** Removes a task, and lets it commit if it is a step. */
  private finish(name: string): LiveTask {
    const task = this.tasks.get(name)!
    const { commits } = task
    this.tasks.delete(name)
    task.commits = undefined
    if (commits !== undefined) this.stage.run(() => commits.forEach((commit) => commit()), task)
    return task
  }

  private end(name: string): void {
    const task = this.finish(name)
    if (task.step !== undefined) this.stage.records.push(task.step)
    if (task.input?._tag === "Job") this.endAttempt(task)
    if (task.input?._tag !== "Client") return
    demand(task.exit !== undefined, `${task.place} does not end`)
    this.hasFailedClient ||= task.exit._tag === "Failure"
  }

  private endAttempt({ attempt, elapsed, exit, place, timeout }: LiveTask): void {
    const end = exit === undefined || elapsed > (timeout?.millis ?? Infinity) ? timeout?.expire : attempt?.finish
    demand(end !== undefined, `${place} does not end`)
    this.hasCrashedJob ||= exit?._tag === "Failure" && Cause.hasDies(exit.cause)
    this.stage.run(end)
  }

  private store({ input: { actor, job }, task }: EventOf<"Store">): void {
    const known = new Set(Array.from(this.jobs.values(), ({ row }) => row.key))
    const real = this.allJobs.find(({ row }) =>
      !known.has(row.key) && keyOf(row) === keyOf(actor) && String(pack(row.job)) === String(job)
    )
    demand(real !== undefined, `${keyOf(actor)} has no job ${job[0]}`)
    this.jobs.set(task, real)
  }

  private resend({ actor, letter, task }: EventOf<"Resend">): void {
    const origin = resendOn(this.stage, this.homeOf(actor).partition, actor, letter)
    if (task !== undefined) this.jobs.set(task, this.allJobs.find(({ row }) => row.key === origin)!)
  }

  private decline({ call: name, isCycle, pending }: EventOf<"Decline">): void {
    const call = this.callOf(name, pending)
    if (!isCycle) return void this.stage.run(this.deliveryOf(call).release)
    // the node finds cycles among the calls in its mailboxes, and these are held
    const waiting = new Set([keyOf(pending.call.to)])
    for (const actor of waiting) {
      for (const [, wait] of this.tasks.get(actor)?.known.values() ?? []) {
        if (wait._tag === "Call" && this.stage.holds.calls.get(wait)!.result === undefined) {
          waiting.add(keyOf(wait.call.to))
        }
      }
    }
    demand(waiting.has(pending.asker![0]), "the call closes no cycle")
    this.hasCycle = call.isLost = true
  }

  private detach({ call: name, late }: EventOf<"Detach">): void {
    const call = this.calls.get(name)
    if (call === undefined) return
    this.calls.delete(name)
    if (late === undefined) call.isLost = true
    else this.calls.set(late, call)
  }

  private lose({ stray, task: name }: EventOf<"Lose">): void {
    const task = this.tasks.get(name)
    this.tasks.delete(name)
    if (stray === undefined) return
    this.strays.add(stray)
    if (this.jobs.has(name)) this.jobs.set(stray, this.jobs.get(name)!)
    if (task !== undefined) this.tasks.set(stray, Object.assign(task, { isStray: true }))
  }

  private jobOf(name: string): Job {
    const { row } = this.jobs.get(name)!
    const job = this.allJobs.find((one) => one.row.key === row.key)
    demand(job !== undefined, `${keyOf(row)} has no job ${row.job.tag}`)
    return job
  }

  /** Lets the present or the next attempt fail: like an earlier one, or otherwise by its timeout. */
  private failAttempt(name: string, earlier?: LiveTask): void {
    const { row, status } = this.jobOf(name)
    if (status !== "running") {
      const input: JobInput = { _tag: "Job", actor: row, job: pack(row.job) }
      const { elapsed = 0, exit } = earlier ?? {}
      const task = Object.assign(new LiveTask(this.stage.application, input), { isRepetition: true, elapsed, exit })
      this.stage.run(this.startOfJob(name, input, task), task)
    }
    this.endAttempt(this.lastAttempts.get(name)!)
  }

  private giveUp({ isTimedOut, task: name }: EventOf<"GiveUp">): void {
    const [job, last] = [this.jobOf(name), this.lastAttempts.get(name)]
    for (
      let count = 0;
      count < manyAttempts &&
      !this.stage.holds.held.giveUp.some(({ epoch, value }) => epoch.isOpen && value === job.row.key);
      count++
    ) {
      this.failAttempt(name, isTimedOut ? undefined : last)
    }
  }

  private stall({ actor, call }: EventOf<"Stall">): void {
    this.stage.holds.stalled.add(this.homeOf(actor).partition)
    this.finish(keyOf(actor))
    if (call !== undefined) this.calls.set(call, this.handled.get(keyOf(actor))!)
  }

  private failOver({ actor, call }: EventOf<"Failover">): void {
    const { stage } = this
    stage.pass() // the calls that were behind a send leave
    const { activation, epoch, partition } = this.homeOf(actor)
    // a former host has not learnt of its end, so it interrupts no handler and runs no finalizer
    if (activation !== undefined) stage.holds.stranded.add(activation)
    stage.holds.stalled.delete(partition)
    stage.run(epoch.abort)
    stage.until(`${keyOf(actor)} gets no new owner`, () => !epoch.isOpen && stage.hosting.partitions.has(partition))
    this.tasks.delete(keyOf(actor))
    if (call !== undefined) this.calls.set(call, this.handled.get(keyOf(actor))!)
  }

  private putToSleep(actor: Address): void {
    const { activation } = this.homeOf(actor)
    if (activation === undefined) return
    demand(activation.canSleep, `${keyOf(actor)} cannot sleep`)
    this.stage.run(() => this.stage.hosting.stop(activation))
  }
}
