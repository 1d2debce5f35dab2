/** Makes the record of one attempt. It decodes its own copies, because a handler may change its values in place. */
import type * as Cause from "effect/Cause"
import { Buffer } from "node:buffer"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Step } from "../../../../cluster/contract/actors/data.js"
import type { JournalService, StepRecord } from "../journal/Journal.js"
import { callIdOf, type Row, type Send, sizeOf } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { reminderNames, timeOfReminder, unescaped } from "../rows/rowKeys.js"
import { type ActorType, entryOf } from "../schemas/ActorType.js"
import { readable } from "../stores/listings.js"
import type { Input } from "./Input.js"
import { keyOf, messageOf } from "./journal.js"
import type { Subject } from "./Subject.js"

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

/** A step that is being submitted. */
interface Submitted {
  readonly before: records.ActorRow
  readonly rows: ReadonlyArray<Row>
  readonly sends: ReadonlyArray<Send>
  readonly isDeleted: boolean
}

const writtenTo = (name: Row["table"], { rows }: Submitted) =>
  rows.flatMap(({ key, table, value }) => table === name && value !== undefined ? [{ key, value }] : [])

export class Recording {
  private readonly rows: Array<StepRecord["rows"][number]> = []
  private readonly sends: Array<StepRecord["sends"][number]> = []
  private readonly cancelled = new Set<string>()
  private readonly cancelledJobs: Array<string> = []
  private effects: Partial<StepRecord> = {}
  private begun: StepRecord | undefined = undefined
  private ended: StepRecord | undefined = undefined
  private isConfirmed = false
  private bytes = 0

  constructor(
    private readonly journal: JournalService,
    private readonly subject: Subject,
    private readonly input: Input,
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

  /** `key` is that of the job's row. */
  cancelJob(key: string): void {
    this.cancelledJobs.push(key)
  }

  /** Notes what a step does that is being submitted. */
  submit(draft: Submitted, after: records.Value, outcome: Uint8Array): void {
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
      events: writtenTo("events", draft).map(({ value }) => this.read("event", records.eventRow.decode(value))),
      reminders,
      cancelledReminders: [...this.cancelled].filter((name) =>
        reminders.every((one) => one.name !== name) &&
        (hasUnlisted || draft.before.reminders.some(([other]) => other === `:${name}`))
      ),
      jobs: writtenTo("jobs", draft).map(({ key, value }) => {
        const row = records.jobRow.decode(value)
        return { name: nameIn(key), job: messageOf(env, type, row.job), key: row.key }
      }),
      cancelledJobs: this.cancelledJobs.flatMap((key) => nameIn(key) ?? []),
      isDeleted: draft.isDeleted
    }
  }

  /** True if the journal wants to know when the step is durable. */
  get needsConfirmation(): boolean {
    return this.journal.confirm !== undefined
  }

  /** The handler waits, so other records may come before its end, and its node may die before that. */
  wait(step: Step): void {
    this.journal.begin?.(this.begun = this.recordOf(step))
  }

  end(step: Step, cause: Cause.Cause<unknown> | undefined): void {
    this.journal.add(this.ended = { ...this.recordOf(step), ...cause && { cause } }, this.begun)
    if (this.isConfirmed) this.confirm()
  }

  confirm(): void {
    this.isConfirmed = true
    if (this.ended !== undefined) this.journal.confirm?.(this.ended)
  }

  private read(kind: "state" | "event" | "success" | "failure", value: records.Value): unknown {
    return readable(() => this.subject.type.read(kind, value, undefined))[0]
  }

  private remindersOf({ rows }: Submitted): StepRecord["reminders"] {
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
    const { input, subject: { epoch: { env }, id, type } } = this
    const before = this.begun === undefined ? this.read("state", this.before) : this.begun.before
    const { call, delivery } = input
    return {
      ...step,
      _tag: "Step",
      actor: { type: type.name, id },
      from: call?.body.caller,
      id: delivery === undefined ? input.identity().name : callIdOf(delivery.call),
      key: call && keyOf(call.body.key),
      reminder: input.name,
      ...input.transaction && { part: input.transaction },
      message: messageOf(env, type, input.message!),
      bytes: this.bytes + this.before.bytes.length + input.message!.bytes.length,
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
