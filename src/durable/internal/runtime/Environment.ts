/** What the parts of a node share. */
import type { Carriers } from "../deploys/Carriers.js"
import type { Releases } from "../deploys/Releases.js"
import type { UnknownMessages } from "../deploys/UnknownMessages.js"
import type { JournalService } from "../journal/Journal.js"
import type { Interval } from "../rows/sortKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Formats } from "../schemas/Formats.js"
import type { Settings } from "../settings.js"
import type { ActorStoreService } from "../stores/types.js"
import type { Code } from "../types.js"
import type { Capacity } from "./Capacity.js"
import type { Driver } from "./Driver.js"
import type { Membership } from "./Membership.js"
import type { Reads } from "./Reads.js"
import type { Scheduler } from "./Scheduler.js"
import type { Tasks } from "./Tasks.js"
import type { Ticker } from "./Ticker.js"
import type { TimeOfDay } from "./TimeOfDay.js"
import type { Waits } from "./Waits.js"

export interface Counters {
  steps: number
  crashes: number
  deadLetters: number
  reminders: number
  wakes: number
  overloads: number
  jobFailures: number
  jobsGivenUp: number
  failedCalls: number
}

export interface Environment {
  readonly settings: Settings
  readonly store: ActorStoreService
  readonly capacity: Capacity
  readonly tasks: Tasks
  readonly scheduler: Scheduler
  readonly ticker: Ticker
  readonly time: TimeOfDay
  readonly waits: Waits
  readonly reads: Reads
  readonly formats: Formats
  readonly carriers: Carriers
  readonly releases: Releases
  readonly unknown: UnknownMessages
  readonly membership: Membership
  readonly driver: Driver
  /** The types of this node by name. Only a host has their code. */
  readonly types: ReadonlyMap<string, { readonly type: ActorType; readonly code: Code | undefined }>
  readonly counters: Counters
  readonly journal: JournalService | undefined
  /** Tells a check the key at which a range has reached its limit, what it has left out, and the writes of its step. */
  readonly onRangeLimit?: (
    last: string,
    rest: Interval,
    edits: ReadonlyMap<string, { readonly value: unknown }>
  ) => void
  /** Returns a name that no node has used. */
  readonly unique: () => string
}

/** Throws unless the node has this type. Only then are its Schemas in the store. */
export const assertListed = ({ types }: Environment, { format, name }: ActorType): void => {
  const listed = types.get(name)?.type
  if (listed === undefined) throw new TypeError(`${name} is not in the list of DurableActors.layer`)
  if (listed.format !== format) {
    throw new TypeError(`DurableActors.layer has another declaration of ${name}; use that one`)
  }
}
