/** Deletes a waiting message or a kept state for an operator, at the owner of its actor. */
import * as Effect from "effect/Effect"
import * as Sessions from "../../../protocols/durable-actors/Sessions.js"
import type { Activation } from "../hosting/Activation.js"
import type { TaskItem } from "../hosting/MailboxItem.js"
import type { Jobs } from "../jobs/Jobs.js"
import { isByName } from "../reminders/handles.js"
import { readable } from "../rows/listings.js"
import * as records from "../rows/records.js"
import { type Delivery, type Epoch, removal } from "../runtime/Epoch.js"

/** A row of `counters` with this prefix says that a send is discarded when its turn comes. */
const prefix = "~discard/"

const receiptOf = ({ call }: Delivery): string => Sessions.receiptKey(call.session, call.sequence)

export class Discards {
  private readonly marks: Set<string>

  /** `offer` passes an item to an actor. */
  constructor(
    private readonly epoch: Epoch,
    private readonly jobs: Jobs,
    private readonly offer: (type: string, id: string, item: TaskItem) => void
  ) {
    this.marks = new Set([...epoch.inheritance.notes.keys()].filter((key) => key.startsWith(prefix)))
  }

  discard(delivery: Delivery, { id, key, kind, type }: records.BodyOf<"Discard">, actor: Activation | undefined): void {
    const { epoch, jobs } = this
    if (kind === "send") {
      const [item] = actor?.mailbox.extract((one) => one._tag === "Send" && receiptOf(one.delivery) === key) ?? []
      if (item !== undefined) actor!.decline(item, "Overloaded", "it is discarded")
      return this.mark(delivery, key)
    }
    const task = { _tag: "Task", message: undefined, delivery } as const
    if (kind === "state") return this.offer(type, id, { ...task, edit: (draft) => draft.discardKept(key) })
    if (kind === "reminder") {
      if (isByName(key)) return this.offer(type, id, { ...task, edit: (draft) => draft.reminders.cancel(key) })
      let name: string | undefined
      const load = () =>
        Effect.map(epoch.env.store.get([{ table: "reminders", partition: epoch.partition, key }]), ([value]) => {
          name = readable(() => value && records.reminderRow.decode(value))[0]?.name
        })
      return this.offer(type, id, { ...task, load, edit: (draft) => draft.reminders.discard(key, name) })
    }
    const job = jobs.all(epoch).find((one) => one.key === key)
    if (job === undefined) epoch.answer(delivery, { _tag: "Absent" })
    else epoch.step({ delivery, writes: jobs.removalOf(job), onCommitted: jobs.cancel(job) })
  }

  /** A send cannot leave its place at once: later sends of its sender would pass earlier ones. */
  private mark(delivery: Delivery, receipt: string): void {
    const { epoch } = this
    const [session = "", sequence = ""] = receipt.split("/")
    const known = epoch.owned?.sessions.get(session)
    const entry = known?.entries.get(sequence)
    const key = prefix + receipt
    if (!epoch.isUpgraded) {
      epoch.decline(
        delivery,
        "Unsupported",
        "a send can be discarded ten minutes after the last host of 0.3.0 has gone"
      )
    } else if (
      this.marks.has(key) || entry?.isHandled === true ||
      (known !== undefined && Sessions.hasEnded(known, Number(sequence)))
    ) {
      epoch.answer(delivery, { _tag: "Absent" })
    } else if (entry !== undefined) {
      epoch.decline(delivery, "Overloaded", "the step of the send has begun; interrupt it")
    } else {
      this.marks.add(key)
      epoch.step({ delivery, writes: [{ table: "counters", key, value: records.markRow.encode({}) }] })
    }
  }

  /** Returns whether a send has a mark. It then needs no actor. */
  skips(delivery: Delivery): boolean {
    const { epoch, marks } = this
    const key = marks.size === 0 ? "" : prefix + receiptOf(delivery)
    if (!marks.has(key)) return false
    if (epoch.isNext(delivery)) {
      marks.delete(key)
      epoch.step({ delivery, writes: [removal("counters", key)] })
    } else epoch.decline(delivery, "Overloaded", "it came too early")
    return true
  }
}
