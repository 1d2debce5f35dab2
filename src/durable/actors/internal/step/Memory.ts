/** What an activation knows of its actor: the row and the state after its last step, which may not be durable yet. */
import type { Epoch } from "../partition/Epoch.js"
import type * as records from "../rows/records.js"
import { State } from "./State.js"
import type { Subject } from "./Subject.js"

/** Maximum size of the steps of one actor that are not durable yet. A partition may have 8 times as much. */
const maxUnconfirmedBytes = 2 ** 20

/** Returns the row of an actor that has stored nothing. */
export const blankRowOf = (id: string): records.ActorRow => (
  { id, state: undefined, reminders: [], firstEvent: 1, lastEvent: 0 }
)

export class Memory {
  row: records.ActorRow
  /** The size of that row in the store, or 0 if it has none. */
  rowBytes = 0
  readonly state: State
  /** The sequence number of the last step in its epoch. */
  ticket = 0
  /** True if that step has deleted the actor. */
  isDeleted = false
  unconfirmedBytes = 0
  /** The monotonic time since which the sends to this actor have found its outbox full. */
  outboxFullSince: number | undefined = undefined
  /** The monotonic time before which no stored message that has failed is tried again. */
  retriesRestUntil = 0
  /** Set while a step that this activation has prepared waits. `hasScope` is true if its handler has returned an Effect. */
  prepared: { readonly hasScope: boolean } | undefined = undefined

  constructor(actor: Subject, onResize: (bytes: number) => void) {
    this.state = new State(actor, onResize)
    this.row = blankRowOf(actor.id)
  }

  /** True if the store is so far behind that the next step must wait. Otherwise steps would pile up in memory. */
  isAheadOf(epoch: Epoch): boolean {
    return this.unconfirmedBytes > maxUnconfirmedBytes || epoch.unconfirmedBytes > 8 * maxUnconfirmedBytes
  }
}
