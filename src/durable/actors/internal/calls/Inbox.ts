/** The node and the workflows reach the SQL inbox only through this, so an application without it loads no SQL client. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Requests from "../../../../fibers/Requests.js"
import type { Environment, Listed } from "../partition/Environment.js"
import type { Epoch } from "../partition/Epoch.js"
import type { Value } from "../rows/records.js"
import type { Address } from "../rows/rowKeys.js"
import type { ActorStoreService } from "../stores/types.js"
import type { Type } from "../types.js"

/** The type and the id of the one actor that relays the rows. */
export const relayType = "SqlInbox"
export const relayId = "relay"

/** The number of rows in the SQL inbox, and the age of the oldest in seconds. Only the host of its relay counts them. */
export interface InboxFigures {
  readonly inboxRows: number
  readonly inboxRow: number
}

/** The rows that keep an order: all of an actor, or those of one `lane` of a shard of tasks. */
export interface Receiver extends Address {
  readonly lane?: string | undefined
}

/** What `deliverWaiting` asks of the host of the relay. */
export interface DeliveryRequest extends Receiver {
  /** True if the caller has seen that the table has no row for the actor. The host then needs no connection. */
  readonly isOnlyOutbox: boolean
  readonly followUp: Value | undefined
  /** After this time, the delivery fails with what was in its way. */
  readonly millis: number
}

/** Whether the table has committed rows for an actor, as far as an open transaction can tell. */
export type Peeked = "none" | "some" | "unknown"

export interface PeekOptions {
  /** Only a row with this message counts. */
  readonly only?: Value
  /** True if a host has just begun the transaction. Its start has checked that it may read the table. */
  readonly isOfHost?: boolean
}

export interface JoinedRow extends Omit<Receiver, "type"> {
  readonly message: { readonly _tag: string }
}

export interface Inbox {
  readonly figuresOf: (env: Environment) => InboxFigures
  /** Dies with the remedy if a host with this store could not use the inbox. */
  readonly checkStart: (store: ActorStoreService) => Effect.Effect<void>
  /** Does the work of `deliverWaiting` at the host of the relay. */
  readonly deliver: (epoch: Epoch, request: DeliveryRequest) => Effect.Effect<void, string>
  /** Reads in the transaction of the running fiber. Returns undefined if that has none on the client of the inbox. */
  readonly peek: (env: Environment, receiver: Receiver, options?: PeekOptions) => Effect.Effect<Peeked | undefined>
  /** Adds messages with one tag to the transaction of the running fiber. Returns false if that has none on the client of the inbox. */
  readonly join: (
    env: Environment,
    type: Type<never>,
    rows: Effect.Effect<ReadonlyArray<JoinedRow>>
  ) => Effect.Effect<boolean>
  /** Runs the activity of this fiber in a transaction, and stores its result there. */
  readonly transact: <E, R>(env: Environment, activity: Effect.Effect<string, E, R>) => Effect.Effect<string, E, R>
}

/** Present while a change runs in the transaction of its receipt. */
export class InReceipt extends Context.Service<InReceipt, true>()("synod/SqlInbox/InReceipt") {}
Requests.addService(InReceipt)

export const inboxOf = ({ types }: Pick<Environment, "types">): Inbox | undefined => {
  const all: Iterable<Listed & { readonly attachment?: { readonly inbox?: Inbox } }> = types.values()
  for (const { attachment } of all) if (attachment?.inbox !== undefined) return attachment.inbox
  return undefined
}
