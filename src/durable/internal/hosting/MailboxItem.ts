/** The entries of a mailbox. */
import type * as Effect from "effect/Effect"
import type { Restarts } from "../../../actor/internal/Restarts.js"
import type { Identity } from "../calls/Origin.js"
import type { Changes } from "../collections/Changes.js"
import type { Reservation } from "../keys/Keys.js"
import type * as records from "../rows/records.js"
import { identityOfReminder } from "../rows/rowKeys.js"
import type { Delivery, Row } from "../runtime/Epoch.js"
import type { Suspect } from "./Quarantine.js"

/** What has happened to the earlier attempts of an item at this activation. */
interface Attempts {
  crashes?: number
  restarts?: Restarts
  /** An operator has interrupted it, so it is not tried again. */
  isInterrupted?: boolean

  /** Whether it may have been there when the last owner was lost, and has not been marked yet. */
  isEarly?: boolean
  suspect?: Suspect | undefined
}

/** An ask or a tell. Its caller waits, and can be refused. The times are monotonic. */
export interface CallItem extends Attempts {
  readonly _tag: "Call"
  readonly message: records.Value
  readonly delivery: Delivery
  readonly body: records.BodyOf<"Message">
  readonly reservation: Reservation | undefined
  readonly arrivedAt: number
  readonly deadline: number
  /** The steps that wait for it. */
  blocked: ReadonlyArray<string> | undefined
}

/** A message of another actor, which stays in the outbox of that actor until it has been handled. */
export interface SendItem extends Attempts {
  readonly _tag: "Send"
  readonly message: records.Value
  readonly delivery: Delivery
  readonly body: records.BodyOf<"Message">
}

/** A reminder that fires if it `isDue`. Otherwise it only gets a new time. */
export interface ReminderItem extends Attempts {
  readonly _tag: "Reminder"
  readonly message: records.Value | undefined
  readonly key: string
  readonly row: records.ReminderRow
  /** The size of the stored row. */
  readonly bytes: number
  readonly isDue: boolean
  /** The key that its name had after the step with this ticket, if that had to be read. */
  named?: { readonly key: string | undefined; readonly ticket: number }
  /** Called when its step is durable, or with false if it must be tried again later. */
  readonly onEnd: (isDone: boolean) => void
}

/** The message of `onWake`. */
export interface WakeItem extends Attempts {
  readonly _tag: "Wake"
  /** Each wake has another name. */
  readonly name: string
  readonly message: records.Value
}

/** What a task can do in its step. */
interface Editable {
  readonly rows: Array<Row>
  readonly row: records.ActorRow
  readonly changes: Changes
  readonly reminders: { cancel(name: string): void; discard(key: string, name: string | undefined): void }
  discardKept(key: string): void
  keepAside(state: records.Value, fields: ReadonlyArray<string>): void
  erase(): void
}

/** A step of the runtime, for an operator. It also runs at an actor whose state cannot be read. */
export interface TaskItem extends Attempts {
  readonly _tag: "Task"
  readonly message: undefined
  readonly delivery?: Delivery
  /** Runs when all earlier steps are durable. The mailbox waits for it. */
  load?: ((row: records.ActorRow) => Effect.Effect<void, unknown>) | undefined
  /** Whether the step renews what is derived from the state, or also stores the state in the format of this release. */
  readonly rewrites?: "derived" | "state"
  /** Returns why the step must not be taken on this row. It requires a `delivery`. */
  readonly conflict?: (row: records.ActorRow) => string | undefined
  /** Replaces the state. */
  readonly state?: { readonly value: unknown }
  readonly edit: (draft: Editable) => void
  /** Called when its step is durable, or with the reason for which it has none. */
  readonly onEnd?: (problem?: string) => void
}

export type MailboxItem = CallItem | SendItem | ReminderItem | WakeItem | TaskItem

export const isAsk = (item: MailboxItem): item is CallItem => item._tag === "Call" && item.body.isAsk

export const deliveryOf = (item: MailboxItem): Delivery | undefined =>
  item._tag === "Reminder" || item._tag === "Wake" ? undefined : item.delivery

export const callIdOf = ({ partition, sequence, session }: Delivery["call"]): string =>
  `${session}/${partition}/${sequence}`

/** Returns the names of a message that are the same each time that it is handled. */
export const identityOf = (item: MailboxItem): Identity => {
  switch (item._tag) {
    case "Call":
      return item.reservation?.identity() ?? { name: callIdOf(item.delivery.call) }
    case "Send":
      return { name: item.body.origin ?? callIdOf(item.delivery.call) }
    case "Reminder":
      return { name: identityOfReminder(item.key) }
    case "Wake":
      return { name: item.name }
    case "Task":
      return { name: "" }
  }
}

export const traceOf = (item: MailboxItem): records.Trace | undefined =>
  item._tag === "Wake" || item._tag === "Task" ? undefined : item._tag === "Reminder" ? item.row.trace : item.body.trace
