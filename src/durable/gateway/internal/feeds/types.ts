/** What the feeds of a gateway take and give. */
import type { Tagged } from "../../../../actor/internal/types.js"
import { Refused } from "../../../actors/internal/errors.js"
import type { Type } from "../../../actors/internal/types.js"
import type { Reply } from "../rpc/group.js"

export interface Source {
  readonly type: Type<never>
  readonly id: string
  /** Absent if the events are not exposed. */
  readonly encodeEvent?: ((event: unknown) => string) | undefined
}

export interface Watched {
  readonly request: Tagged
  /** Equal for equal requests. */
  readonly key: string
  readonly encode: (view: unknown) => string
}

/** `number` is that of the last event before it. */
export type View = Extract<Reply, { readonly _tag: "View" }>

/** The event at the index i has the number `after + i + 1`. */
export type Events = Extract<Reply, { readonly _tag: "Events" }>

/** How the presence at an actor differs from what its reader was sent before. `rpc/group.ts` describes this and `Own`. */
export type Entries = Extract<Reply, { readonly _tag: "Entries" }>

export type Own = Extract<Reply, { readonly _tag: "Own" }>

export type Update = View | Events | Entries | Own

/** A failure that the request of a view has declared. */
export interface Declared {
  readonly _tag: "Declared"
  readonly failure: unknown
}

/** This release cannot read the next event. If it lacks the event's kind, `stored` lets a client see that kind. */
export class Unreadable extends Refused {
  constructor(detail: string, readonly event: { readonly number: number; readonly stored?: string }) {
    super({ reason: "Unsupported", detail })
  }
}

export const lastOf = ({ after, events }: Events): number => after + events.length
