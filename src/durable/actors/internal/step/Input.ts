/** What a step knows about the mailbox item that it handles. */
import type { Step } from "../../../../cluster/contract/actors/data.js"
import type { Delivery } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import type { Identity } from "./Origin.js"

/** An ask or a tell. Its caller waits for the outcome, so it can be refused. The times are monotonic. */
export interface Call {
  readonly body: records.BodyOf<"Message">
  /** Its idempotency key. `isDerived` is true if it comes from the name of a handler or a job. */
  readonly key: { readonly isDerived: boolean } | undefined
  readonly arrivedAt: number
  readonly deadline: number
}

export interface Input {
  readonly source: Step["source"]
  /** Undefined for a step of the runtime, which runs no handler. */
  readonly message: records.Value | undefined
  /** The request of another node that the step answers. */
  readonly delivery: Delivery | undefined
  readonly call: Call | undefined
  readonly trace: records.Trace | undefined
  /** The name that the application has given to the item, as to a reminder. */
  readonly name?: string
  /** The row in which the item has waited in the store: its key, its size, and the time of day at which it was due. */
  readonly storedAs?: { readonly key: string; readonly bytes: number; readonly dueAt: number }
  /** Replaces the state, in a step without a handler. */
  readonly state?: { readonly value: unknown } | undefined
  /** Makes a step without a handler renew what is derived from the state, or also store the state in the present format. */
  readonly rewrites?: "derived" | "state" | undefined
  /** Set if other actors are locked while its handler runs. That handler has at most this time, and cannot call actors. */
  readonly transactionTimeout?: number
  readonly transaction?: { readonly attempt: string; readonly isLast: boolean }
  /** True if no later step is likely to read the rows that it writes. */
  readonly skipsCache?: boolean
  /** True once an operator has interrupted it. It is then not tried again. */
  isInterrupted: boolean
  /** Set once its handler has made a call that may have had an effect. */
  usedKeys?: { readonly minLifetime: number }
  /** Returns a name that is the same for all attempts at all owners. The keys of the handler's calls are made from it. */
  identity(): Identity
  /** Returns where the item, or the work that has caused it, is stored. The keys of the handler's calls last while it is there. */
  work?(partition: number): records.Work | undefined
}
