/**
 * A type of actors that belongs to Synod can bring services along, as the engine of workflows does. The node gives them to its
 * handlers and jobs, and its layer provides them. A layer of its own could not do both: the jobs of actors need the engine, and
 * the engine needs the node.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { JournalRecord } from "./journal/Journal.js"
import type { Node } from "./node.js"
import type { Listed, PoolOptions } from "./partition/Environment.js"
import { typeOf } from "./schemas/ActorType.js"
import type { Code, Type } from "./types.js"

/** An automatic key with this text is the same in each job of its actor. A model check names any other key after its task. */
export const lastingMark = "(lasting key of a check)"

/** What a model check does for the services that a type brings along. */
export interface Checker {
  /** Continues when no other fiber of the task is ready, and no promise has a reaction left. */
  readonly settled: Effect.Effect<void>
  /** Ends the run as unexplored, for this reason, if the task sleeps or waits for anything but events. */
  readonly requireRest: (reason: string) => Effect.Effect<void>
}

export interface Ground {
  /** A model check has another node for each task. */
  readonly node: Effect.Effect<Node>
  /** True in a model check, which must not store the time, because each value of it would be another state. */
  readonly isCheck: boolean
  readonly checker?: Checker
  /** Removes the surroundings of a test from the services of a layer. On Effect 4 its clock would replace that of the node. */
  readonly ownOf?: (context: Context.Context<never>) => Context.Context<never>
}

/** The committed data of the actors of one type. */
export interface Committed {
  readonly ids: ReadonlyArray<string>
  readonly stateOf: (id: string) => unknown
  readonly rowsOf: (id: string, collection: string) => ReadonlyMap<unknown, unknown>
}

/** How claims and reports of a model check show the actors of such a type. */
export interface Presentation {
  readonly executionsOf: (workflow: object, committed: Committed) => ReadonlyArray<object>
  /** Tells its steps and jobs in the words of its users. */
  readonly retell: (records: ReadonlyArray<JournalRecord>) => ReadonlyArray<JournalRecord>
  readonly assumptions: ReadonlyArray<string>
}

export interface Attachment {
  readonly pool: PoolOptions
  readonly servicesOn: (ground: Ground) => Context.Context<never>
  readonly presentation: Presentation
}

/**
 * The services that a node provides because this is in its list.
 *
 * @since 0.5.0
 * @category models
 */
export type Provided<T> = T extends { readonly _Provides: () => infer Services } ? Services : never

type Entry = Type<never> & { readonly attachment?: Attachment }

export const attachmentOf = ({ attachment }: Entry): Attachment | undefined => attachment

export const listedOf = ({ attachment, declared }: Entry, code: Code | undefined): Listed => (
  { type: typeOf(declared), code, pool: attachment?.pool }
)

export const attachedServices = (list: ReadonlyArray<Entry>, ground: Ground): Context.Context<never> =>
  list.reduce(
    (all, { attachment }) => attachment === undefined ? all : Context.merge(all, attachment.servicesOn(ground)),
    Context.empty()
  )
