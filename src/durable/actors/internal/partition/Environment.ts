/** What the parts of a node share. */
import type * as Effect from "effect/Effect"
import type { Driver } from "../hosts/Driver.js"
import type { Dependencies } from "../hosts/StoreLink.js"
import type { JournalService } from "../journal/Journal.js"
import type { Interval } from "../rows/sortKeys.js"
import type { Scheduler } from "../runtime/Scheduler.js"
import type { Ticker } from "../runtime/Ticker.js"
import type { TimeOfDay } from "../runtime/TimeOfDay.js"
import type { Waits } from "../runtime/Waits.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Carriers } from "../schemas/Carriers.js"
import type { Formats } from "../schemas/Formats.js"
import type { Initials } from "../schemas/Initials.js"
import type { Releases } from "../schemas/Releases.js"
import type { UnknownMessages } from "../schemas/UnknownMessages.js"
import type { Code } from "../types.js"
import type { ControlsService } from "./Controls.js"

export const zeroCounters = () => ({
  steps: 0,
  crashes: 0,
  deadLetters: 0,
  reminders: 0,
  wakes: 0,
  overloads: 0,
  jobFailures: 0,
  jobsGivenUp: 0,
  failedCalls: 0,
  committedTransactions: 0,
  abortedTransactions: 0
})

export interface Listed {
  readonly type: ActorType
  readonly code: Code | undefined
  /** Set if the jobs of the type run in a pool of their own. */
  readonly pool?: PoolOptions | undefined
  /** Warns of the options of the type that cannot take effect. A host runs it at its start. */
  readonly checkOptions?: ((env: Environment) => Effect.Effect<void>) | undefined
}

export interface PoolOptions {
  readonly size: number
  /** Returns the group of an actor's jobs. The groups share the pool fairly. */
  readonly groupOf: (id: string) => string
  /** The tag of the call that brings new work. A filling outbox refuses it first, so that the work under way can still end. */
  readonly intake: string
  /** The name under which the outbox counts its jobs. */
  readonly className: string
}

export interface Environment extends Dependencies {
  readonly scheduler: Scheduler
  readonly ticker: Ticker
  readonly time: TimeOfDay
  readonly waits: Waits
  readonly formats: Formats
  readonly carriers: Carriers
  readonly initials: Initials
  readonly releases: Releases
  readonly unknown: UnknownMessages
  readonly driver: Driver
  /** The types of this node by name. Only a host has their code. */
  readonly types: ReadonlyMap<string, Listed>
  readonly counters: ReturnType<typeof zeroCounters>
  readonly journal: JournalService | undefined
  readonly controls: ControlsService | undefined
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
