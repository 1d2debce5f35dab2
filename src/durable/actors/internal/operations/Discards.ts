/** Deletes a waiting message or a kept state for an operator, at the owner of its actor. */
import * as Effect from "effect/Effect"
import * as Sessions from "../../../../protocols/durable-actors/Sessions.js"
import { SendItem } from "../activation/SendItem.js"
import { type Task, TaskItem } from "../activation/TaskItem.js"
import type { Actor, Arrival } from "../activation/types.js"
import type { Feature, Host, Partition, RequestHandlers } from "../Feature.js"
import type { Jobs } from "../jobs/Jobs.js"
import type { KeptStates } from "../kept-states/KeptStates.js"
import { outOfTurn } from "../partition/Declines.js"
import { type Delivery, type Epoch, removal } from "../partition/Epoch.js"
import { PerEpoch } from "../partition/PerEpoch.js"
import { isCronTask } from "../reminders/cronTasks.js"
import { isByName } from "../reminders/handles.js"
import type { Reminders } from "../reminders/Reminders.js"
import * as records from "../rows/records.js"
import { actorKey } from "../rows/rowKeys.js"
import { readable } from "../stores/listings.js"

/** A row of `counters` with this prefix says that a send is discarded when its turn comes. */
const prefix = "~discard/"

const receiptOf = ({ call }: Delivery): string => Sessions.receiptKey(call.session, call.sequence)

/** A discard only skips a time of a cron task. The task sets its reminder when it wakes, but it never sleeps. */
const renewSchedule = (actor: Actor | undefined): void => {
  if (actor === undefined || !isCronTask(actor)) return
  actor.isAwake = false
  actor.wake()
}

interface Discarded {
  readonly jobs: Jobs
  readonly keptStates: KeptStates
  readonly reminders: Reminders
}

export class Discards implements Feature {
  private readonly marks = new PerEpoch(({ inheritance }) =>
    new Set([...inheritance.notes.keys()].filter((key) => key.startsWith(prefix)))
  )

  readonly requests: RequestHandlers = {
    Discard: (partition, delivery, body) => this.discard(partition, delivery, body)
  }

  constructor(private readonly host: Host, private readonly features: Discarded) {}

  private discard({ actors, epoch }: Partition, delivery: Delivery, body: records.BodyOf<"Discard">): void {
    const { id, key, kind, type } = body
    const { jobs: { runner }, keptStates, reminders } = this.features
    const offer = (task: Task) => this.host.offer(epoch, type, id, new TaskItem(epoch, { ...task, delivery }))
    if (kind === "send") {
      const actor = actors.get(actorKey(type, id))
      const [item] = actor?.mailbox.extract((one) => one instanceof SendItem && receiptOf(one.delivery) === key) ?? []
      if (item !== undefined) actor!.decline(item, "Overloaded", "it is discarded")
      return this.mark(epoch, delivery, key)
    }
    if (kind === "state") return offer({ edit: (draft) => draft.part(keptStates).discard(key) })
    if (kind === "reminder") {
      const onEnd = () => renewSchedule(actors.get(actorKey(type, id)))
      if (isByName(key)) return offer({ onEnd, edit: (draft) => draft.part(reminders).cancel(key) })
      let name: string | undefined
      const load = () =>
        Effect.map(epoch.env.store.get([{ table: "reminders", partition: epoch.partition, key }]), ([value]) => {
          name = readable(() => value && records.reminderRow.decode(value))[0]?.name
        })
      return offer({ load, onEnd, edit: (draft) => draft.part(reminders).discard(key, name) })
    }
    const job = runner.get(epoch, key)
    if (job === undefined) return epoch.answer(delivery, { _tag: "Absent" })
    // the step that stores it may be running
    if (!epoch.pauses.has(job.actorKey) && runner.shelf.offeredTo(epoch, job.actorKey).includes(job)) {
      return epoch.decline(delivery, "Overloaded", "the job is becoming a row of its task")
    }
    epoch.step({ delivery, writes: runner.removalOf(job), onCommitted: runner.cancel(job) })
  }

  /** A send cannot leave its place at once: later sends of its sender would pass earlier ones. */
  private mark(epoch: Epoch, delivery: Delivery, receipt: string): void {
    const marks = this.marks.of(epoch)
    const [session = "", sequence = ""] = receipt.split("/")
    const known = epoch.owned?.sessions.get(session)
    const entry = known?.entries.get(sequence)
    const key = prefix + receipt
    if (
      marks.has(key) || entry?.isHandled === true ||
      (known !== undefined && Sessions.hasEnded(known, Number(sequence)))
    ) {
      epoch.answer(delivery, { _tag: "Absent" })
    } else if (entry !== undefined) {
      epoch.decline(delivery, "Overloaded", "the step of the send has begun; interrupt it")
    } else {
      marks.add(key)
      epoch.step({ delivery, writes: [{ table: "counters", key, value: records.markRow.encode({}) }] })
    }
  }

  /** A send with a mark needs no actor. */
  receive({ epoch }: Partition, { delivery, source }: Arrival): boolean {
    if (source !== "send") return false
    const marks = this.marks.of(epoch)
    const key = marks.size === 0 ? "" : prefix + receiptOf(delivery)
    if (!marks.has(key)) return false
    if (epoch.isNext(delivery)) {
      marks.delete(key)
      epoch.step({ delivery, writes: [removal("counters", key)] })
    } else epoch.decline(delivery, "Overloaded", outOfTurn)
    return true
  }
}
