/** Makes the record of one attempt. It decodes its own copies, because a handler may change its values in place. */
import type * as Cause from "effect/Cause"
import { Buffer } from "node:buffer"
import type { Tagged } from "../../../actor/internal/types.js"
import type { Step } from "../../../contract/actors/data.js"
import { callIdOf, deliveryOf, identityOf, type MailboxItem } from "../hosting/MailboxItem.js"
import { readable } from "../rows/listings.js"
import * as records from "../rows/records.js"
import { reminderNames, timeOfReminder, unescaped } from "../rows/rowKeys.js"
import { sizeOf } from "../runtime/Epoch.js"
import { type ActorType, entryOf } from "../schemas/ActorType.js"
import type { Draft } from "../steps/Draft.js"
import type { Subject } from "../steps/Subject.js"
import type { JournalService, StepRecord } from "./Journal.js"
import { keyOf, messageOf } from "./values.js"

const noEffects = {
  answer: undefined,
  rows: [],
  sends: [],
  events: [],
  reminders: [],
  cancelledReminders: [],
  jobs: [],
  cancelledJobs: [],
  isDeleted: false,
  isStateChanged: false
} satisfies Partial<StepRecord>

export class Recording {
  private readonly rows: Array<StepRecord["rows"][number]> = []
  private readonly sends: Array<StepRecord["sends"][number]> = []
  private readonly cancelled = new Set<string>()
  private effects: Partial<StepRecord> = {}
  private begun: StepRecord | undefined = undefined
  private ended: StepRecord | undefined = undefined
  private isConfirmed = false
  private bytes = 0

  constructor(
    private readonly journal: JournalService,
    private readonly subject: Subject,
    private readonly item: MailboxItem,
    private readonly before: records.Value
  ) {}

  /** Notes a write to a collection: an entry, only the key of a removal, or nothing for `clear`. */
  write(collection: string, ...entry: [key?: unknown, value?: unknown]): void {
    if (entry.length < 2) {
      return void this.rows.push(entry.length === 0 ? { collection } : { collection, key: entry[0] })
    }
    const [key, value] = entryOf(this.subject.type.check("collection", collection, new Map([[entry[0], entry[1]]]))[1])
    this.rows.push({ collection, key, value })
  }

  send(type: ActorType, id: string, message: Tagged): void {
    const copy = messageOf(this.subject.epoch.env, type, type.write("message", message._tag, message))
    this.sends.push({ to: { type: type.name, id }, message: copy })
  }

  cancel(reminder: string): void {
    this.cancelled.add(reminder)
  }

  /** Notes what a step does that is being submitted. Returns what must be called when it is durable, if anything. */
  submit(draft: Draft, after: records.Value, outcome: Uint8Array, cancelledJobs: ReadonlyArray<string>) {
    const { epoch: { env }, type } = this.subject
    const answer = records.outcome.decode(outcome)
    this.bytes = after.bytes.length + sizeOf(draft.rows, draft.sends, outcome)
    const reminders = this.remindersOf(draft)
    const hasUnlisted = draft.before.collections?.some(({ name }) => name === reminderNames) === true
    this.effects = answer._tag === "Failure" ? { answer: this.read("failure", answer.value) } : {
      after: this.read("state", after),
      isStateChanged: Buffer.compare(this.before.bytes, after.bytes) !== 0,
      answer: answer._tag === "Success" || answer._tag === "View" ? this.read("success", answer.value) : undefined,
      rows: this.rows,
      sends: this.sends,
      events: draft.events.map((event) => this.read("event", event)),
      reminders,
      cancelledReminders: [...this.cancelled].filter((name) =>
        reminders.every((one) => one.name !== name) &&
        (hasUnlisted || draft.before.reminders.some(([other]) => other === `:${name}`))
      ),
      jobs: draft.jobs.map(([key, row]) => ({ name: nameIn(key), job: messageOf(env, type, row.job), key: row.key })),
      cancelledJobs: cancelledJobs.flatMap((key) => nameIn(key) ?? []),
      isDeleted: draft.isDeleted
    }
    return this.journal.confirm && (() => this.confirm())
  }

  /** The handler waits, so other records may come before its end, and its node may die before that. */
  wait(step: Step): void {
    this.journal.begin?.(this.begun = this.recordOf(step))
  }

  end(step: Step, cause: Cause.Cause<unknown> | undefined): void {
    this.journal.add(this.ended = { ...this.recordOf(step), ...cause && { cause } }, this.begun)
    if (this.isConfirmed) this.confirm()
  }

  private confirm(): void {
    this.isConfirmed = true
    if (this.ended !== undefined) this.journal.confirm?.(this.ended)
  }

  private read(kind: "state" | "event" | "success" | "failure", value: records.Value): unknown {
    return readable(() => this.subject.type.read(kind, value, undefined))[0]
  }

  private remindersOf({ rows }: Draft): StepRecord["reminders"] {
    const { epoch: { env }, type } = this.subject
    const last = new Map(rows.flatMap(({ key, table, value }) => table === "reminders" ? [[key, value] as const] : []))
    return [...last].flatMap(([key, value]) => {
      const row = value && records.reminderRow.decode(value)
      if (row?.message === undefined) return []
      const [name, isRepeated] = [row.name.slice(1), row.repeat !== undefined]
      return [{
        name,
        due: timeOfReminder(key),
        message: messageOf(env, type, row.message),
        ...isRepeated && { isRepeated }
      }]
    })
  }

  private recordOf(step: Step): StepRecord {
    const { item, subject: { epoch: { env }, id, type } } = this
    const before = this.begun === undefined ? this.read("state", this.before) : this.begun.before
    const delivery = deliveryOf(item)
    return {
      ...step,
      _tag: "Step",
      actor: { type: type.name, id },
      from: item._tag === "Call" ? item.body.caller : undefined,
      id: delivery === undefined ? identityOf(item).name : callIdOf(delivery.call),
      key: item._tag === "Call" ? keyOf(item.body.key) : undefined,
      reminder: item._tag === "Reminder" ? item.row.name.slice(1) : undefined,
      message: messageOf(env, type, item.message!),
      bytes: this.bytes + this.before.bytes.length + item.message!.bytes.length,
      before,
      after: before,
      ...noEffects,
      ...this.effects
    }
  }
}

/** The key of a job's row ends with its name, if it has one. */
const nameIn = (key: string): string | undefined => {
  const name = key.split("/")[2]
  return name && unescaped(name)
}
