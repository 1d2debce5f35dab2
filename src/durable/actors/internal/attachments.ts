/**
 * A type of actors that belongs to Synod can bring services along, as the engine of workflows does. The node gives them to its
 * handlers and jobs, and its layer provides them. A layer of its own could not do both: the jobs of actors need the engine, and
 * the engine needs the node.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Input } from "../../../cluster/contract/actors/api.js"
import type { DueExecution, QueueItem } from "../../../cluster/contract/actors/data.js"
import type {
  ExecutionDescription,
  ExecutionName,
  ExecutionPage,
  ExecutionStatus,
  ExecutionTrouble,
  OldestWaits,
  RestartPreview
} from "../../../cluster/contract/actors/executions.js"
import type { RepairPage } from "../../../cluster/contract/actors/repairs.js"
import type { OutcomeUnknown } from "../../../services/consensus/ReplicatedStateMachine.js"
import type { Inbox } from "./calls/Inbox.js"
import { OperationRefused, type QueryRefused, type Refused, type StepFailed } from "./errors.js"
import type { JournalRecord } from "./journal/Journal.js"
import type { Node } from "./node.js"
import type { FailureFilter } from "./operations/causes.js"
import type { Source } from "./operations/Tally.js"
import type { Listed, PoolOptions } from "./partition/Environment.js"
import type { Mode } from "./runtime/Mode.js"
import { typeOf } from "./schemas/ActorType.js"
import type { ActorStoreError } from "./stores/types.js"
import type { Code, Type } from "./types.js"

export interface Ground {
  /** A model check has another node for each task. */
  readonly node: Effect.Effect<Node>
  /** A check uses the same services in its model and in a replay, so this is the mode of its model in both. */
  readonly mode: Mode
  /** Removes the surroundings of a test from the services of a layer. Its clock would replace that of the node. */
  readonly ownOf?: (context: Context.Context<never>) => Context.Context<never>
}

/** The committed data of the actors of one type. */
export interface Committed {
  readonly ids: ReadonlyArray<string>
  readonly stateOf: (id: string) => unknown
  readonly rowsOf: (id: string, collection: string) => ReadonlyMap<unknown, unknown>
}

/** The JSON that decides what something can still do, and the numbers of the job and the run to which it belongs. */
export interface Outline {
  readonly shape: unknown
  readonly job?: number | undefined
  readonly run?: number | undefined
}

/** A job has got the `answer` to a `message` for its own actor, or has been told something `other`. */
export interface Exchange {
  readonly message?: { readonly _tag: string } | undefined
  readonly answer?: unknown
  readonly other?: unknown
  /** True if it was waiting for nothing else. Otherwise `place` says which of its waits has ended. */
  readonly isAlone: boolean
  readonly place?: number
  /** True if the exchange before it was a failure of the same call, which the user's code has not seen. */
  readonly isRetry?: boolean
}

export interface RunOutline extends Outline {
  /** The numbers of the actor's events that it has been told. They matter only for its waits for events. */
  readonly events: ReadonlyArray<number>
  /** Set if all that it does next is to send this to its actor. */
  readonly next: Exchange["message"]
  /** Returns the next message of a run with the same outline, as this run would send it. */
  readonly renumber: (message: { readonly _tag: string }) => { readonly _tag: string }
}

/** `hasEvents` is true if anybody waits for events of the type. */
export interface Outlines {
  readonly ofActor: (state: unknown, history: ReadonlyArray<unknown>, hasEvents: boolean) => Outline
  readonly ofMessage: (message: { readonly _tag: string }) => Outline
  readonly ofRun: (exchanges: ReadonlyArray<Exchange>) => RunOutline
  /** The tags of the messages whose arrival a check leaves out if the job that has sent them is lost. */
  readonly forgettable: ReadonlyArray<string>
  /** The pause before it repeats a failed call for the first time. */
  readonly retryMillis: number
}

/** How claims and reports of a model check show the actors of such a type. */
export interface Presentation {
  readonly executionsOf: (workflow: object, committed: Committed) => ReadonlyArray<object>
  /** Tells its steps and jobs in the words of its users. */
  readonly retell: (records: ReadonlyArray<JournalRecord>) => ReadonlyArray<JournalRecord>
  /** The tags of the messages whose second arrival a check leaves out. `assumptions` must say so. */
  readonly repeatable: ReadonlyArray<string>
  readonly outlines: Outlines
  readonly assumptions: ReadonlyArray<string>
}

export interface Paging {
  /** The `cursor` of the previous page. */
  readonly cursor?: string | undefined
  /** From 1 to 1,000. Defaults to 50. */
  readonly limit?: number | undefined
}

export interface ExecutionQuery extends FailureFilter, Paging {
  readonly status?: ExecutionStatus | undefined
  /** The name of a workflow. */
  readonly workflow?: string | undefined
  /** It needs `workflow`. */
  readonly version?: number | undefined
  /** The whole key. It finds the executions of all workflows, on one page. */
  readonly idempotencyKey?: string | undefined
  readonly trouble?: ExecutionTrouble | undefined
  /** Defaults to `status`. With `newest`, only those that need an operator come before the newest. */
  readonly order?: "newest" | "status" | undefined
}

export interface Revision {
  /** That of the execution as you have seen it. With it, a repeated call cannot repair twice. */
  readonly revision?: string | undefined
}

export interface RetryOptions extends Revision {
  /** Repeats a failed activity even if its compensation has gone on to another one, such as a fallback. */
  readonly force?: boolean | undefined
}

export interface RestartOptions {
  /** The name of an activity. Defaults to the first step that was compensated, or else to the one that has failed. */
  readonly from?: string | undefined
  /** All activities that were undone, perhaps none. Only their calls take effect again. A restart without it is refused. */
  readonly undone?: ReadonlyArray<string> | undefined
  /**
   * Restarts although `undone` lacks a step whose compensation has succeeded, or names one that has called an actor while its
   * compensation has called none.
   *
   * @since 0.7.0
   */
  readonly force?: boolean | undefined
}

export interface SignalInput {
  readonly name: string
  readonly json?: string | undefined
  readonly isError?: boolean | undefined
  readonly force?: boolean | undefined
}

/** A change of an operator that is meant for any type of actors. */
export type Repair =
  | { readonly action: "ask" | "purge" | "set-state"; readonly type: string; readonly id: string }
  | { readonly action: "discard"; readonly key: string }

export type ReadError = OperationRefused | ActorStoreError
export type SteeringError = ReadError | Refused | OutcomeUnknown | StepFailed

/** The API for operators reaches workflows only through this, so an application without them loads none of their code. */
export interface WorkflowOperator {
  readonly list: (query: ExecutionQuery) => Effect.Effect<ExecutionPage, ReadError | QueryRefused>
  readonly oldestWaits: () => Effect.Effect<OldestWaits, ReadError | QueryRefused>
  readonly describe: (query: ExecutionName & Paging) => Effect.Effect<ExecutionDescription, ReadError>
  /** Names the execution of this actor. Returns null if it has been terminated or deleted. */
  readonly identify: (actorId: string) => Effect.Effect<DueExecution | null, ActorStoreError>
  readonly interrupt: (name: ExecutionName) => Effect.Effect<boolean, SteeringError>
  readonly terminate: (name: ExecutionName) => Effect.Effect<boolean, SteeringError>
  readonly resume: (
    name: ExecutionName & { readonly force?: boolean | undefined }
  ) => Effect.Effect<boolean, SteeringError>
  readonly signal: (input: ExecutionName & SignalInput) => Effect.Effect<boolean, SteeringError>
  readonly retry: (input: ExecutionName & RetryOptions) => Effect.Effect<boolean, SteeringError>
  readonly dismiss: (input: ExecutionName & Revision) => Effect.Effect<boolean, SteeringError>
  readonly previewRestart: (input: ExecutionName & RestartOptions) => Effect.Effect<RestartPreview, ReadError>
  readonly restart: (
    input: ExecutionName & RestartOptions & { readonly revision: string }
  ) => Effect.Effect<boolean, SteeringError>
  readonly repairMany: (input: Input<"repairExecutions">) => Effect.Effect<RepairPage, ReadError | QueryRefused>
  /** Refuses a repair that would leave an execution waiting forever. */
  readonly guard: (repair: Repair) => Effect.Effect<void, ReadError>
}

export interface Attachment {
  readonly inbox?: Inbox
  readonly pool?: PoolOptions
  readonly checkOptions?: Listed["checkOptions"]
  readonly servicesOn: (ground: Ground) => Context.Context<never>
  /** `by` is the name of the operator, for the log. */
  readonly operatorOf?: (node: Node, by: string) => WorkflowOperator
  readonly presentation?: Presentation
  /** Protects its sends, jobs and reminders from `discard`, and says what an operator can do instead. */
  readonly insteadOfDiscard?: string
  /** Lists the work that `due` shows in place of its reminders. The first cursor is empty. */
  readonly listItems?: (
    node: Node,
    cursor: string,
    limit: number
  ) => Effect.Effect<{ readonly items: ReadonlyArray<QueueItem>; readonly cursor: string | null }, ReadError>
  /** Its failures, which the reports of hosts count by their causes. */
  readonly tallied?: Source
}

/**
 * The services that a node provides because this is in its list.
 *
 * @since 0.5.0
 * @category models
 */
export type Provided<T> = T extends { readonly _Provides: () => infer Services } ? Services : never

type Entry = Type<never> & { readonly attachment?: Attachment }

type Attached = Listed & { readonly attachment?: Attachment | undefined }

export const attachmentOf = ({ attachment }: Entry): Attachment | undefined => attachment

export const listedOf = ({ attachment, declared }: Entry, code: Code | undefined): Attached => (
  { type: typeOf(declared), code, pool: attachment?.pool, checkOptions: attachment?.checkOptions, attachment }
)

/** Returns undefined for a node without the engine of workflows. */
export const findWorkflows = (node: Node, by: string): WorkflowOperator | undefined => {
  const types: ReadonlyArray<Attached> = [...node.env.types.values()]
  return types.find(({ attachment }) => attachment?.operatorOf !== undefined)?.attachment?.operatorOf?.(node, by)
}

export const attachmentNamed = ({ env }: Node, type: string): Attachment | undefined => {
  const listed: Attached | undefined = env.types.get(type)
  return listed?.attachment
}

export const workflowsAt = (node: Node, by: string): Effect.Effect<WorkflowOperator, OperationRefused> => {
  const found = findWorkflows(node, by)
  const detail = "this node runs no workflows: its list of actors has no ActorWorkflows.engine()"
  return found === undefined ? Effect.fail(new OperationRefused({ reason: "NotFound", detail })) : Effect.succeed(found)
}

export const attachedServices = (list: ReadonlyArray<Entry>, ground: Ground): Context.Context<never> =>
  list.reduce(
    (all, { attachment }) => attachment === undefined ? all : Context.merge(all, attachment.servicesOn(ground)),
    Context.empty()
  )
