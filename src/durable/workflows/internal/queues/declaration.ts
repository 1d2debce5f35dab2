/**
 * The type of actors that has one actor for each queue. An item that is not ready has one reminder, so no handler reads a clock.
 *
 *     Offer -> delayed -Due-> ready -Take-> leased -Settle-> done or failed -Due-> deleted, or only a mark
 *
 * A leased item is delayed after a failure, and is ready again when its lease ends or its worker is interrupted. One that keeps
 * losing its worker is delayed until its turn (see `Suspects`).
 */
import * as Schema from "effect/Schema"
import { Message, Request } from "../../../../actor/declare/Actor.js"
import { make, map } from "../../../../actor/declare/DurableActor.js"

const { Boolean: Flag, Int, Number: Num, String: Text } = Schema

/** The actor of the execution that waits for an item, and the name of its deferred. With `isHeld`, a defect is no result. */
const Waiter = Schema.NullOr(Schema.Struct({ execution: Text, deferred: Text, isHeld: Flag }))

const Item = Schema.Struct({
  id: Text,
  status: Schema.Literals(["delayed", "ready", "leased", "done", "failed"]),
  /** Its place in the queue, which it keeps through its attempts. */
  position: Int,
  /** The number of its last lease, or 0. Positions and leases come from one counter. */
  lease: Int,
  attempts: Int,
  maxAttempts: Num,
  waiter: Waiter,
  /** True if its present attempt is its last. */
  isWithdrawn: Schema.optional(Flag),
  /** How often in a row it has lost its worker. */
  losses: Schema.optional(Int),
  /** How often its last lease was renewed, if that has followed a loss. It measures how long the attempt has run. */
  renewals: Schema.optional(Int),
  /** The most `renewals` of an attempt that was lost. */
  mostRenewals: Schema.optional(Int),
  /** That of its payload, if the application has chosen its id. */
  digest: Schema.optional(Text),
  /** True if no worker has had it under Synod 0.9.0, or if the operator has been told of that. */
  namesCalls: Schema.optional(Flag)
})
export type Item = typeof Item.Type

const Lease = Schema.Struct({
  key: Text,
  lease: Int,
  id: Text,
  attempt: Int,
  element: Text,
  waiter: Waiter,
  /** These two tell it from any other item with its id. `row` is the key of its row in the store. */
  position: Schema.optional(Int),
  row: Schema.optional(Text),
  /** True if a worker has had it under Synod 0.9.0. */
  isFormer: Schema.optional(Flag)
})
export type Lease = typeof Lease.Type

/**
 * `key` is a hash that stands for the id. It answers with false if the queue is full, and with the digest of the first payload if
 * the id has another one. If `key` is empty, the queue chooses the id, and answers with that.
 */
export class Offer extends Request("Offer", {
  payload: {
    key: Text,
    id: Text,
    element: Text,
    delay: Num,
    reopens: Flag,
    waiter: Waiter,
    digest: Schema.optional(Text)
  },
  success: Schema.Union([Flag, Text])
}) {}
/** If no item is ready, the next one comes with an event after `event`. */
const Taken = Schema.Struct({ taken: Schema.NullOr(Lease), event: Num })

export class Take extends Request("Take", { payload: { maxAttempts: Num }, success: Taken }) {}
/** An item is `lost` if it has ended, or has gone to another worker. The execution is told of a `trouble`. */
export class Renew extends Request("Renew", {
  payload: { key: Text, lease: Int, trouble: Schema.optional(Text), isFailing: Flag },
  success: Schema.Literals(["held", "withdrawn", "lost"])
}) {}
/** No further attempt begins, also if the offer has still to arrive. Answers with true while a worker has the item. */
export class Withdraw extends Request("Withdraw", { payload: { key: Text, id: Text }, success: Flag }) {}
/** A failure has a `cause`, and the `delay` of the next attempt. `Infinity` gives the item up. An interruption may have a `delay`. */
const ending = {
  key: Text,
  lease: Int,
  outcome: Schema.Literals(["success", "failure", "interruption", "former calls"]),
  cause: Text,
  delay: Num
}
export class Settle extends Request("Settle", { payload: ending, success: Schema.Void }) {}
export type Ending = Pick<Settle, keyof typeof ending>
export class SettleAndTake
  extends Request("SettleAndTake", { payload: { ...ending, maxAttempts: Num }, success: Taken })
{}
/** The message in the dead letter of an item that was given up. */
export class RetryItem extends Message("RetryItem", { key: Text, id: Text, element: Text }) {}
export class Due extends Message("Due", { key: Text }) {}

/** An item that was given up. `letter` is the key of its dead letter, which an operator may have removed since. */
const Failure = Schema.Struct({ id: Text, element: Text, cause: Text, letter: Schema.optional(Text) })
export type Failure = typeof Failure.Type

/**
 * `unfinished` counts the items that are delayed, ready or leased, and `failed` those that were given up (see `GivenUp`). `event` is
 * the number of the last event.
 */
const State = Schema.Struct({ unfinished: Int, counter: Int, event: Num, failed: Schema.optional(Int) })
export type State = typeof State.Type

export const Queue = make("WorkflowQueue", {
  messages: [Offer, Take, Renew, Settle, Withdraw, SettleAndTake],
  private: [Due, RetryItem],
  state: State,
  initial: () => ({ unfinished: 0, counter: 0, event: 0 }),
  collections: {
    items: map(Text, Item),
    /** The JSON of the unfinished items. It is apart, so that it is written once. `Suspects` has its rows here too. */
    elements: map(Text, Text),
    /** The keys of the ready items, by their positions. */
    ready: map(Int, Text),
    failed: map(Text, Failure),
    /** The digests of the items whose retention has ended, and whose ids must never be taken again. */
    marks: map(Text, Text)
  },
  removed: ["NoteCallee", "items.mayOmit", "items.firstCallees"],
  events: Schema.Literal("ready"),
  keptEvents: 1
})

export type Self = Parameters<Extract<Parameters<typeof Queue.on>[0], (self: never) => unknown>>[0]
