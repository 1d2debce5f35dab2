/** The calls of operators at the owner of a partition. They are calls of the protocol, and pass the mailboxes. */
import { Buffer } from "node:buffer"
import type { HostReport } from "../../../../cluster/contract/actors/data.js"
import { pausedDetail } from "../activation/admission.js"
import { interruptOf } from "../activation/Lifecycle.js"
import { type Task, TaskItem } from "../activation/TaskItem.js"
import type { Actor } from "../activation/types.js"
import { answerDelivery } from "../calls/deliverWaiting.js"
import type { Feature, Partition, RequestHandlers } from "../Feature.js"
import type { MarkUpkeep } from "../keys/MarkUpkeep.js"
import type { Environment } from "../partition/Environment.js"
import { type Delivery, removal } from "../partition/Epoch.js"
import { maxPauses } from "../partition/Pauses.js"
import type * as records from "../rows/records.js"
import { actorKey, pauseKey } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import { readable } from "../stores/listings.js"
import { openTransactionsOf } from "../transactions/reports.js"
import type { Backlogs } from "./Backlogs.js"
import { erase, type Eraser } from "./erase.js"
import { explanationOf } from "./receivers.js"
import { activityOf, stepOf, troubledOf } from "./reports.js"
import { causesAt } from "./tallies.js"
import { jobReportOf } from "./taskJobs.js"
import { listOf } from "./troubleLists.js"
import { listLength, revisionOf } from "./values.js"
import type { WaitingSends } from "./WaitingSends.js"

interface Operated extends Eraser {
  readonly backlogs: Backlogs
  readonly marks: MarkUpkeep
  readonly sends: WaitingSends
}

/** A survey visits all activations and all old sends, so the gauges get a new one only this often. */
const surveyMillis = 5_000
/** A sender repeats a send after at most 1.2 times `lostAfter`. Its reason is kept for this multiple. */
const declineLifetime = 4

/** What the report of a host has beside its actors. */
export type NodeFigures = Pick<HostReport, "callSeconds" | "figures" | "unserved">

interface Call extends Partition, records.BodyOf<"Operate"> {
  readonly delivery: Delivery
  readonly key: string
  readonly name: string
}

const conflict = ({ delivery, epoch }: Call, detail: string): void =>
  epoch.reply(delivery, { _tag: "Conflict", detail })

const answer = ({ delivery, epoch }: Call, hasChanged: boolean): void =>
  epoch.answer(delivery, { _tag: hasChanged ? "Done" : "Absent" })

export class Operations implements Feature {
  private readonly env: Environment
  /** The numbers and the greatest ages of what is stuck, as of the last survey. */
  gauges = { stuckActors: 0, stuck: 0, waitingSends: 0, waitingSend: 0 }
  private surveyedAt = 0
  private hasNotes = false

  readonly requests: RequestHandlers = {
    Operate: (partition, delivery, body) => this.perform(partition, delivery, body)
  }

  constructor(private readonly parts: Operated, private readonly ofNode: () => NodeFigures) {
    this.env = parts.host.env
  }

  private survey() {
    const { slow, stuck } = troubledOf(this.parts)
    const sends = this.parts.sends.summary()
    this.gauges = {
      stuckActors: stuck.length,
      stuck: stuck[0]?.seconds ?? 0,
      waitingSends: sends.count,
      waitingSend: sends.seconds
    }
    return { sends, slow, stuck }
  }

  tick(): number {
    const { env: { settings, tasks }, parts: { host, sends, troubleNotes } } = this
    const now = tasks.now()
    if (now - this.surveyedAt >= surveyMillis) {
      this.surveyedAt = now
      for (const { epoch } of host.partitions.values()) {
        epoch.declines.forgetBefore(now - declineLifetime * settings.lostAfter)
      }
      sends.inquire()
      this.survey()
      this.hasNotes = false
      for (const { epoch } of host.partitions.values()) {
        if (epoch.status === "serving") troubleNotes.store(epoch, this.gauges.waitingSends > 0)
        this.hasNotes ||= troubleNotes.hasNote(epoch)
      }
    }
    // an idle node must not rest for long with a gauge that may be out of date, or with such a note
    const isTroubled = this.hasNotes || this.gauges.stuckActors + this.gauges.waitingSends > 0
    return isTroubled ? tasks.leisurely(this.surveyedAt + surveyMillis - now) : Infinity
  }

  drain(partition: Partition): void {
    troubledOf(this.parts, [partition])
    this.parts.troubleNotes.store(partition.epoch, true)
  }

  report(limit = listLength): HostReport {
    const { failures, history, host: { partitions } } = this.parts
    const { sends, ...troubled } = this.survey()
    const now = this.env.tasks.now()
    const stuck = listOf(troubled.stuck, now, limit)
    const slow = listOf(troubled.slow, now, limit)
    const paused = [...partitions.values()].flatMap(({ epoch }) =>
      Array.from(epoch.pauses.actors.values(), ({ id, type }) => ({ type, id }))
    )
    const open = [...partitions.values()].flatMap((one) => [...openTransactionsOf(this.parts.transactions, one)])
    const backlogs = this.parts.backlogs.survey()
    const isCut = {
      backlogs: backlogs.length > limit,
      transactions: open.length > limit,
      stuck: stuck.isCut || failures.isCut,
      slow: slow.isCut,
      waitingSends: sends.items.length > limit || !sends.isComplete,
      paused: paused.length > limit
    }
    const ofNode = this.ofNode()
    return {
      ...ofNode,
      figures: { ...ofNode.figures, stuckShards: troubled.stuck.filter(({ isShard }) => isShard).length },
      ...this.env.settings.release !== undefined && { label: this.env.settings.release },
      causes: causesAt(Array.from(partitions.values(), ({ epoch }) => epoch), limit),
      ...this.env.tenant !== undefined && { virtual: this.env.tenant.census() },
      uptime: now / 1_000,
      stepSeconds: history.durations.snapshot(),
      busiest: history.busiest().slice(0, limit / 5),
      stuck: stuck.items,
      slow: slow.items,
      waitingSends: sends.items.slice(0, limit),
      paused: paused.slice(0, limit),
      transactions: open.sort((a, b) => b.seconds - a.seconds).slice(0, limit),
      backlogs: backlogs.slice(0, limit),
      incomplete: Object.entries(isCut).flatMap(([name, is]) => is ? [name] : [])
    }
  }

  private perform(partition: Partition, delivery: Delivery, body: records.BodyOf<"Operate">): void {
    const { id, type } = body
    const call: Call = { ...body, ...partition, delivery, key: actorKey(type, id), name: nameOf(type, id) }
    switch (body.action) {
      case "report":
        // with a target, another host asks why its sends to this partition wait
        return body.target === ""
          ? this.show(call, (limit) => this.report(limit))
          : this.show(call, (limit) => explanationOf(partition, JSON.parse(body.target), limit), maxPauses)
      case "describe":
        return this.show(call, (limit) => activityOf(this.parts, call, call.key, limit))
      case "tasks":
        return this.show(call, (limit) => jobReportOf(this.parts.jobs, call, JSON.parse(body.target), limit))
      case "expireMarks":
        return this.parts.marks.expire(partition, delivery, JSON.parse(body.target))
      case "deliver":
        return answerDelivery(call.epoch, delivery, body)
      default:
        return this[body.action](call)
    }
  }

  /** Shortens the lists of a report until it fits into a message. */
  private show(call: Call, report: (limit: number) => object, limit = listLength): void {
    const json = JSON.stringify(report(limit))
    if (Buffer.byteLength(json) <= this.env.settings.maxStepBytes) {
      call.epoch.reply(call.delivery, { _tag: "Report", json })
    } else if (limit > 0) this.show(call, report, Math.floor(limit / 2))
    else conflict(call, "the report exceeds maxStepBytes")
  }

  private note({ action, by, id, key, type }: Call): void {
    const time = this.env.tasks.now()
    this.parts.history.add(
      { key, id, type: { name: type } },
      { time, source: "operator", tag: action, seconds: 0, outcome: "succeeded", detail: `by ${by}` }
    )
  }

  private interrupt(call: Call): void {
    const { actors, by, key, target } = call
    const actor = actors.get(key)
    const step = actor && stepOf(actor)
    if (target !== "" && step?.id !== target) return answer(call, false)
    const interrupt = actor && interruptOf(actor.status)
    if (interrupt !== undefined) interrupt(`it was interrupted by ${by}`)
    else if (!this.parts.host.stops.leave(key)) {
      return step
        ? conflict(call, `${step.description} runs no code of the application`)
        : answer(call, false)
    }
    this.note(call)
    answer(call, true)
  }

  private obstacleToPause({ epoch: { partition, pauses }, key }: Call): string | undefined {
    if (!pauses.has(key) && pauses.actors.size >= maxPauses) {
      return `${maxPauses} actors of the partition ${partition} are paused; resume one`
    }
    return undefined
  }

  private pause(call: Call): void {
    const { actors, delivery, epoch, key } = call
    if (epoch.pauses.has(key)) return answer(call, false)
    const obstacle = this.obstacleToPause(call)
    if (obstacle !== undefined) return conflict(call, obstacle)
    epoch.step({ delivery, writes: [epoch.pauses.set(call, true)], onCommitted: () => this.note(call) })
    const actor = actors.get(key)
    for (const item of actor?.mailbox.extract(({ message }) => message !== undefined) ?? []) {
      actor!.decline(item, "Paused", pausedDetail(actor!))
    }
  }

  private resume(call: Call): void {
    const { delivery, epoch, key, name } = call
    if (epoch.pauses.actors.get(key)?.isPurging === true) {
      return conflict(call, `${name} is being purged, and resumes after that`)
    }
    if (!epoch.pauses.has(key)) return answer(call, false)
    const onCommitted = (): void => {
      this.note(call)
      this.parts.jobs.resume(epoch)
    }
    epoch.step({ delivery, writes: [epoch.pauses.set(call, false)], onCommitted })
  }

  private resumeAll(call: Call): void {
    const { delivery, epoch } = call
    if (!epoch.pauses.holdsAll) return answer(call, false)
    const onCommitted = (): void => {
      epoch.pauses.holdsAll = false
      this.parts.jobs.resume(epoch)
      this.env.ticker.rouse()
    }
    epoch.step({ delivery, writes: [removal("counters", pauseKey)], onCommitted })
  }

  private retry(call: Call): void {
    const { jobs } = this.parts
    const job = jobs.get(call.epoch, call.target)
    if (job === undefined || jobs.hurry(job)) answer(call, job !== undefined)
    else conflict(call, `the job is ${job.status}, and has no delay to end`)
  }

  /** During a handover there is no actor, and the caller turns to the next owner. */
  private offer(call: Call, task: (actor: Actor) => Task): void {
    const { delivery, epoch, id, type } = call
    const actor = this.parts.host.wake(epoch, type, id)
    actor?.offer(new TaskItem(epoch, { delivery, ...task(actor) }))
  }

  private set(call: Call): void {
    const { name, state, target } = call
    const type = this.env.types.get(call.type)?.type
    if (state === undefined || type?.format !== state.format) {
      return conflict(call, `${this.env.store.node} owns ${name}, and has other Schemas; finish the deploy`)
    }
    const [value] = readable(() => ({ value: type.read("state", state, undefined) }))
    if (value === undefined) {
      return conflict(call, `${this.env.store.node} owns ${name}, and has a filter that refuses this state`)
    }
    this.offer(call, (actor) => ({
      state: value,
      conflict: (row) =>
        revisionOf(row.state) === target
          ? undefined
          : `the state of ${name} has changed; pause the actor, and read it again`,
      // a state that this release cannot read may have more than the operator has seen
      edit: (draft) =>
        void (actor.problem !== undefined && draft.row.state &&
          draft.part(this.parts.keptStates).keep(draft.row.state, ["state"])),
      onEnd: (problem) => {
        if (problem !== undefined) return
        this.note(call)
        this.parts.failures.forget(call.epoch.partition, call.key)
        this.parts.troubleNotes.forget(call.epoch, call.key)
      }
    }))
  }

  /** Begins a purge between two steps. From its commit on, each owner continues it. */
  private purge(call: Call): void {
    const { epoch, key, name } = call
    const isBegun = () => epoch.pauses.actors.get(key)?.isPurging === true
    this.offer(call, () => ({
      conflict: () =>
        epoch.owned?.backlog.has(key) === true && !isBegun()
          ? `${name} has unfinished sends; wait for them, or discard them. ` +
            "Its sends to itself and the results of its jobs do not arrive while it is paused"
          : this.parts.transactions.hasStarted(epoch, call) && !isBegun()
          ? `${name} has started a transaction, whose outcome would create it again; wait for that. It does not begin ` +
            "while the actor is paused"
          : this.obstacleToPause(call),
      edit: () => {
        if (isBegun()) return
        epoch.step({ writes: [epoch.pauses.set(call, true, true)] })
        erase(this.parts, epoch, call)
      }
    }))
  }

  /** Takes up the troubles and the purges that earlier owners have left. */
  open({ epoch }: Partition): void {
    if (this.parts.troubleNotes.hasNote(epoch)) {
      // the gauges must show the inherited troubles at once, but all the partitions that open together need only one survey
      this.hasNotes = true
      this.surveyedAt = -Infinity
    }
    for (const actor of epoch.pauses.actors.values()) if (actor.isPurging) erase(this.parts, epoch, actor)
  }
}
