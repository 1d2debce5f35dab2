/** The entries of a mailbox. */
import type * as Scope from "effect/Scope"
import type { Restarts } from "../../../actor/internal/Restarts.js"
import { isDurable } from "../../../protocols/durable-actors/Types.js"
import type { Claim } from "../keys/Keys.js"
import type * as records from "../rows/records.js"
import type { Delivery } from "../runtime/Epoch.js"

/** A call, a reminder, or the message of `onWake`. */
export interface Item {
  readonly message: records.Value | undefined
  readonly delivery?: Delivery
  readonly body?: records.BodyOf<"Message" | "Poll">
  readonly claim?: Claim | undefined
  /** `onEnd` is called when the reminder has fired, or with false if it must be tried again later. */
  readonly reminder?: {
    readonly key: string
    readonly row: records.ReminderRow
    readonly onEnd: (isDone: boolean) => void
  }
  /** The Scope of the running attempt of `onWake`. */
  scope?: Scope.CloseableScope | undefined
  crashes?: number
  restarts?: Restarts
  fullSince?: number
}

/** Whether the message is in the store. Otherwise a caller waits, who can be refused. */
export const isStored = ({ delivery }: Item): boolean => delivery === undefined || isDurable(delivery.call.session)

export const isWake = ({ delivery, reminder }: Item): boolean => delivery === undefined && reminder === undefined

export const isAsk = ({ body }: Item): boolean => body?._tag === "Message" && body.isAsk
