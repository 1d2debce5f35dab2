/** The calls of operators at the owner of a partition. They are calls of the protocol, and pass the mailboxes. */
import { Buffer } from "node:buffer"
import type { HostReport } from "../../../contract/actors/data.js"
import type { Activation } from "../hosting/Activation.js"
import type { TaskItem } from "../hosting/MailboxItem.js"
import type { Stops } from "../hosting/Stops.js"
import { readable } from "../rows/listings.js"
import type * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import type { Environment } from "../runtime/Environment.js"
import { type Delivery, type Epoch, removal } from "../runtime/Epoch.js"
import { nameOf } from "../runtime/Waits.js"
import { erase, type Eraser } from "./erase.js"
import { maxPauses, pauseKey } from "./Pauses.js"
import { activityOf, type Partition, type Sources, stepOf, stuckOf } from "./reports.js"
import { listLength, revisionOf } from "./values.js"

interface Host extends Sources, Eraser {
  readonly stops: Stops
}

interface Call extends Partition, records.BodyOf<"Operate"> {
  readonly delivery: Delivery
  readonly key: string
  readonly name: string
}

const conflict = ({ delivery, epoch }: Call, detail: string): void =>
  epoch.reply(delivery, { _tag: "Conflict", detail })

const answer = ({ delivery, epoch }: Call, hasChanged: boolean): void =>
  epoch.answer(delivery, { _tag: hasChanged ? "Done" : "Absent" })

export class Operations {
  constructor(
    private readonly env: Environment,
    private readonly host: Host,
    private readonly ofNode: () => Pick<HostReport, "callSeconds" | "figures">
  ) {}

  report(limit = listLength): HostReport {
    const { history, partitions } = this.host
    return {
      ...this.ofNode(),
      uptime: this.env.tasks.now() / 1_000,
      stepSeconds: history.durations.snapshot(),
      busiest: history.busiest().slice(0, limit / 5),
      stuck: stuckOf(this.host).slice(0, limit),
      paused: [...partitions.values()].flatMap(({ epoch }) =>
        Array.from(epoch.pauses.actors.values(), ({ id, type }) => ({ type, id }))
      ).slice(0, limit)
    }
  }

  perform({ actors, epoch }: Partition, delivery: Delivery, body: records.BodyOf<"Operate">): void {
    const { id, type } = body
    const call: Call = { ...body, actors, epoch, delivery, key: actorKey(type, id), name: nameOf(type, id) }
    switch (body.action) {
      case "report":
        return this.show(call, (limit) => this.report(limit))
      case "describe":
        return this.show(call, (limit) => activityOf(this.host, call, call.key, limit))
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
    this.host.history.add(
      { key, id, type: { name: type } },
      { time, source: "operator", tag: action, seconds: 0, outcome: "succeeded", detail: `by ${by}` }
    )
  }

  private interrupt(call: Call): void {
    const { actors, by, key, target } = call
    const actor = actors.get(key)
    const step = actor && stepOf(actor)
    if (target !== "" && step?.id !== target) return answer(call, false)
    if (actor?.interrupt !== undefined) actor.interrupt(`it was interrupted by ${by}`)
    else if (!this.host.stops.leave(key)) {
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
    return this.env.membership.upgrade() ? undefined : "a host of Synod 0.3.0 would ignore a pause; upgrade all hosts"
  }

  private pause(call: Call): void {
    const { actors, delivery, epoch, key } = call
    if (epoch.pauses.has(key)) return answer(call, false)
    const obstacle = this.obstacleToPause(call)
    if (obstacle !== undefined) return conflict(call, obstacle)
    epoch.step({ delivery, writes: [epoch.pauses.set(call, true)], onCommitted: () => this.note(call) })
    const actor = actors.get(key)
    for (const item of actor?.mailbox.extract(({ message }) => message !== undefined) ?? []) actor!.hold(item)
  }

  private resume(call: Call): void {
    const { delivery, epoch, key, name } = call
    if (epoch.pauses.actors.get(key)?.isPurging === true) {
      return conflict(call, `${name} is being purged, and resumes after that`)
    }
    if (!epoch.pauses.has(key)) return answer(call, false)
    const onCommitted = (): void => {
      this.note(call)
      this.host.jobs.resume(epoch)
    }
    epoch.step({ delivery, writes: [epoch.pauses.set(call, false)], onCommitted })
  }

  private resumeAll(call: Call): void {
    const { delivery, epoch } = call
    if (!epoch.pauses.holdsAll) return answer(call, false)
    const onCommitted = (): void => {
      epoch.pauses.holdsAll = false
      this.host.jobs.resume(epoch)
      this.env.ticker.rouse()
    }
    epoch.step({ delivery, writes: [removal("counters", pauseKey)], onCommitted })
  }

  private retry(call: Call): void {
    const { jobs } = this.host
    const job = jobs.all(call.epoch).find(({ key }) => key === call.target)
    if (job === undefined || jobs.hurry(job)) answer(call, job !== undefined)
    else conflict(call, `the job is ${job.status}, and has no delay to end`)
  }

  /** During a handover there is no actor, and the caller turns to the next owner. */
  private offer(call: Call, task: (actor: Activation) => Omit<TaskItem, "_tag" | "message">): void {
    const { delivery, epoch, id, type } = call
    const actor = this.host.wake(epoch, type, id)
    actor?.offer({ _tag: "Task", message: undefined, delivery, ...task(actor) })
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
        void (actor.problem !== undefined && draft.row.state && draft.keepAside(draft.row.state, ["state"])),
      onEnd: (problem) => problem === undefined && this.note(call)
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
          : this.obstacleToPause(call),
      edit: () => {
        if (isBegun()) return
        epoch.step({ writes: [epoch.pauses.set(call, true, true)] })
        erase(this.host, epoch, call)
      }
    }))
  }

  /** Continues the purges that earlier owners have begun. */
  open(epoch: Epoch): void {
    for (const actor of epoch.pauses.actors.values()) if (actor.isPurging) erase(this.host, epoch, actor)
  }
}
