/** What the parts of a node share. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { Refused } from "../errors.js"
import type { ActorType } from "../schemas/ActorType.js"
import type { Formats } from "../schemas/Formats.js"
import type { Settings } from "../settings.js"
import type { ActorStoreService } from "../stores/types.js"
import type { Code } from "../types.js"
import type { Driver } from "./Driver.js"
import type { Reads } from "./Reads.js"
import type { Tasks } from "./Tasks.js"

export interface Counters {
  steps: number
  crashes: number
  deadLetters: number
  reminders: number
  wakes: number
}

export interface Site {
  readonly settings: Settings
  readonly store: ActorStoreService
  readonly tasks: Tasks
  readonly reads: Reads
  readonly formats: Formats
  readonly driver: Driver
  /** The types of this node by name. Only a host has their code. */
  readonly types: ReadonlyMap<string, { readonly type: ActorType; readonly code: Code | undefined }>
  readonly counters: Counters
  /** Returns a name that no node has used. */
  readonly unique: () => string
}

/** Throws unless the node has this type. Only then are its Schemas in the store. */
export const assertListed = ({ types }: Site, { format, name }: ActorType): void => {
  const listed = types.get(name)?.type
  if (listed === undefined) throw new TypeError(`${name} is not in the list of DurableActors.layer`)
  if (listed.format !== format) {
    throw new TypeError(`DurableActors.layer has another declaration of ${name}; use that one`)
  }
}

/** The step or the job in which a fiber runs. */
export interface Origin {
  /** Returns the key of a call, which is the same when the step or the job runs again. Undefined after its end. */
  readonly keyFor: (actorKey: string, tag: string) => string | undefined
  /** Waits until the earlier steps of the actor are durable, and their sends to the called actor have been handled. */
  readonly gate: (
    to: { readonly key: string; readonly partition: number },
    deadline: number
  ) => Effect.Effect<void, Refused>
}

export class CurrentOrigin extends Context.Tag("synod/DurableActors/Origin")<CurrentOrigin, Origin>() {}

/** Numbers the calls of one run for each actor and tag. So the calls to different actors may change their order. */
export const callKeys = (name: string): (actorKey: string, tag: string) => string => {
  const counts = new Map<string, number>()
  return (actorKey, tag) => {
    const target = `${actorKey}/${tag}`
    counts.set(target, (counts.get(target) ?? 0) + 1)
    return `${name}/${tag}/${counts.get(target)}`
  }
}
