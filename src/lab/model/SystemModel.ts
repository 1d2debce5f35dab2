/**
 * A distributed system as a model: its nodes, the network, the protocol, client requests, the guarantees about time,
 * and the possible faults.
 *
 * The protocol is the same value that runs in production. Everything that would grow without a limit, such as
 * retransmissions, repeated timers and client requests, needs a budget, a `set` network, or a boundary.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Protocol, RequestId, Vocabulary } from "../../core/Protocol.js"
import type { Effect } from "../../core/Recorder.js"
import type { SystemFairness } from "./Fairness.js"
import { asksProgress } from "./internal/progress.js"
import type { TimerCount } from "./internal/TimerBudget.js"
import * as TimerBudget from "./internal/TimerBudget.js"
import type { NetworkModel } from "./NetworkModel.js"
import type { Cut, Partitions } from "./Partition.js"
import type { Property } from "./Property.js"
import type { NodeSymmetry } from "./Symmetry.js"
import type { TimeModel } from "./TimeModel.js"
import { asynchronous } from "./TimeModel.js"
import type { Client, ClientLocal } from "./Workload.js"

/**
 * A message in flight.
 *
 * @since 0.1.0
 * @category models
 */
export interface Envelope<M> {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: M
  /** Under partial synchrony, the number of ticks after GST until it must arrive. */
  readonly left?: number
  /**
   * On a set network: the sender has crashed since it sent the message, so it need not arrive.
   *
   * @since 0.8.0
   */
  readonly mayBeLost?: true
}

/**
 * Unfinished writes of a node, and the messages that wait for them, in the order of the steps.
 *
 * @since 0.1.0
 * @category models
 */
export type Unfinished<P extends Vocabulary> =
  | { readonly _tag: "Frame"; readonly records: ReadonlyArray<P["record"]> }
  | { readonly _tag: "Held"; readonly effect: Effect<P> }

/**
 * A node: its volatile state while it is up, and its durable state.
 *
 * @since 0.1.0
 * @category models
 */
export interface Local<P extends Vocabulary> {
  readonly up: boolean
  /** `undefined` while the node is down. */
  readonly state: P["state"]
  /** The timers that are set, ordered by their encodings. */
  readonly timers: ReadonlyArray<P["timer"]>
  /**
   * Timers with a delay of 0 ms. They fire at the end of a batch of any length, and do not count against the budget.
   * Absent if no such timer is set.
   */
  readonly endOfBatch?: ReadonlyArray<P["timer"]> | undefined
  /** The durable state that was reported to the node. */
  readonly durable: P["durable"]
  /** With delayed durability: the writes that were not reported yet. Absent if no write waits. */
  readonly unfinished?: ReadonlyArray<Unfinished<P>> | undefined
  /** For a node that may return with an older disk: every frame on its disk. */
  readonly written?: ReadonlyArray<ReadonlyArray<P["record"]>> | undefined
  /** Under partial synchrony: the earliest and the latest tick at which each timer may fire, from now or from GST. */
  readonly deadlines?: ReadonlyArray<readonly [earliest: number, latest: number]> | undefined
  /**
   * In a model with clients: the id that the node gives its next request, and the ids of its unanswered ones. Each of
   * these is paired with the id under which its client waits.
   *
   * @since 0.9.0
   */
  readonly requests?: {
    readonly next: RequestId
    readonly open: ReadonlyArray<readonly [own: RequestId, client: RequestId]>
  } | undefined
}

/** @since 0.1.0 */
export type { TimerCount } from "./internal/TimerBudget.js"

/**
 * How many faults have happened, or may happen.
 *
 * @since 0.1.0
 * @category models
 */
export interface Used {
  readonly crashes: number
  readonly restarts: number
  readonly drops: number
  readonly duplicates: number
  readonly partitions: number
  readonly heals: number
  /**
   * The number of timers that fired, without those of 0 ms. They are not counted without a limit. 0 before the first
   * one, in both forms.
   */
  readonly timers: TimerCount
}

/**
 * A state of the whole system, as claims see it.
 *
 * @since 0.1.0
 * @category models
 */
export interface System<P extends Vocabulary, H> {
  readonly nodes: ReadonlyArray<Local<P>>
  /**
   * The messages in flight. Without an order, equal ones are next to each other. An ordered network keeps the order of
   * each channel.
   */
  readonly network: ReadonlyArray<Envelope<P["message"]>>
  readonly clients: ReadonlyArray<ClientLocal<P>>
  readonly history: H
  readonly used: Used
  /** The present partition. */
  readonly cut: Cut | undefined
  /** Under partial synchrony: whether GST has been reached. */
  readonly isStable: boolean
  /** The last delivered message, if the network remembers it. */
  readonly last: Envelope<P["message"]> | undefined
}

/**
 * What is remembered of a run in addition to its state. It becomes part of the state, so that claims can use it. A hook
 * that returns its argument remembers nothing.
 *
 * For each event, `onRequest` or `onDeliver` is called with the input, or `onLost` with what a crash interrupted. Then
 * `onSend` and `onEmit` are called for the effects of the step, in order, and finally `onReply`.
 *
 * @since 0.1.0
 * @category models
 */
export interface HistoryModel<M, H, E = unknown, Q = unknown, R = unknown> {
  readonly initial: H
  readonly onDeliver: (history: H, envelope: Envelope<M>) => H
  readonly onSend: (history: H, envelope: Envelope<M>) => H
  /**
   * If present, it is called instead of `onSend`. `durable` is what is on the sender's disk when the message leaves.
   */
  readonly onSendFrom?: (history: H, envelope: Envelope<M>, durable: unknown) => H
  readonly onEmit?: (history: H, node: NodeId, event: E) => H
  readonly onRequest?: (history: H, client: number, request: Q, node: NodeId) => H
  /** `state` is that of the node after the event, which a permitted read would see. */
  readonly onReply?: (history: H, client: number, reply: R, request: Q, state: unknown) => H
  readonly onLost?: (history: H, client: number, request: Q) => H
}

/**
 * A claim about systems.
 *
 * `reads` names what the claim depends on, so that it is evaluated once for each value of this part: only the
 * `history`, only the `nodes`, or the whole `system` (default).
 *
 * @since 0.1.0
 * @category models
 */
export type SystemProperty<P extends Vocabulary, H> = Property<System<P, H>, "history" | "nodes" | "system">

/**
 * @since 0.1.0
 * @category models
 */
export interface SystemModel<P extends Vocabulary, H> {
  readonly name: string
  readonly nodes: ReadonlyArray<NodeId>
  /** One protocol for all nodes, or a function if nodes have different roles. */
  readonly protocol: Protocol<P> | ((node: NodeId) => Protocol<P>)
  readonly network: NetworkModel
  readonly time: TimeModel
  /**
   * `delayed`, the default with asynchronous time: the end of a write is a separate event, and gated effects wait for
   * it. It may report any prefix of the written frames, and a crash before it leaves any prefix on the disk. `atomic`:
   * what a step writes is durable at once, and `onDurable` runs in the same step. That has fewer states.
   */
  readonly durability?: "atomic" | "delayed" | undefined
  /** How often each fault may happen. `drops` applies to any network. With 0, a lossy one loses any number. */
  readonly faults: Used
  /**
   * What a crash does to messages in flight. `lost`, the default: any messages of the node may be lost, and so may
   * those that reach it while it is down. On an ordered network, its messages are lost from the last one on. `kept`:
   * the network keeps them, and each verdict says so.
   *
   * @since 0.8.0
   */
  readonly inFlightAtCrash?: "lost" | "kept" | undefined
  readonly partitions: Partitions
  /** Nodes that may return with an older disk: a crash leaves any prefix of everything that they ever wrote. */
  readonly forgetful: ReadonlyArray<NodeId>
  readonly clients: ReadonlyArray<Client<P>>
  readonly history: HistoryModel<P["message"], H, P["event"], P["request"], P["reply"]>
  readonly properties: ReadonlyArray<SystemProperty<P, H>>
  /**
   * Systems outside the boundary are neither stored nor counted. It is evaluated at each step. Use `nodeBoundary` for
   * conditions on single nodes.
   */
  readonly boundary?: ((system: System<P, H>) => boolean) | undefined
  /**
   * A boundary for the state of any single node. It is evaluated once for each state of a node, not for each system.
   */
  readonly nodeBoundary?: ((node: Local<P>, id: NodeId) => boolean) | undefined
  /** The fairness for claims about whole runs. Defaults to `Fairness.ofSystems`. */
  readonly fairness?: SystemFairness | undefined
  /**
   * Nodes that differ only in name. With symmetry, a check counts states once if a renaming of these nodes maps them to
   * each other.
   */
  readonly symmetry?: NodeSymmetry | undefined
  /**
   * With false, a claim `holds` although the search has relied on something doubtful, such as a budget of timers, or has
   * never met something that the model declares. By default it is `unknown` then.
   *
   * @since 0.9.0
   */
  readonly strict?: boolean | undefined
  /**
   * What is asked once the faults have ended. The ready workloads set it.
   *
   * @since 0.9.0
   */
  readonly ending?: Ending | undefined
  /**
   * That option of a ready workload. Random runs and simulations keep to it, and the exhaustive search fires no timers.
   *
   * @since 0.10.0
   */
  readonly clockDrift?: number | undefined
  /**
   * Saves states as other checkers do: request ids are unique in the cluster, and a node's messages to itself are like
   * all others. Running nodes can do more than that.
   *
   * @internal
   */
  readonly isCondensed?: boolean | undefined
}

/**
 * The last requests of a run, and the claims about their answers. They need a time without faults in which messages are
 * faster than timers. Random runs and simulations end with such a time, and the exhaustive search has none.
 *
 * @since 0.9.0
 * @category models
 */
export interface Ending {
  /** The attempts, each with its own clients. They are numbered after those of the model, and after each other. */
  readonly attempts: ReadonlyArray<ReadonlyArray<Client<Vocabulary>>>
  /** Whether an attempt can still make a claim true. A run may leave out the others. */
  readonly isNeeded: (attempt: number, history: unknown, running: ReadonlyArray<NodeId>) => boolean
  /** Each must be true after the attempts. `obstacle` returns why it is not. */
  readonly claims: ReadonlyArray<{
    readonly name: string
    readonly obstacle: (history: unknown, running: ReadonlyArray<NodeId>) => string | undefined
  }>
}

/**
 * Remembers nothing.
 *
 * @since 0.1.0
 * @category constructors
 */
export const noHistory: HistoryModel<unknown, undefined> = {
  initial: undefined,
  onDeliver: () => undefined,
  onSend: () => undefined
}

/**
 * No faults.
 *
 * @since 0.1.0
 * @category constants
 */
export const noFaults: Used = {
  crashes: 0,
  restarts: 0,
  drops: 0,
  duplicates: 0,
  partitions: 0,
  heals: 0,
  timers: 0
}

/** The options with a default. */
type Optional = "faults" | "time" | "partitions" | "forgetful" | "clients"

/**
 * Creates a model. By default it is asynchronous, with delayed durability, without faults and clients, and with timers
 * that may fire any number of times. Throws a `RangeError` that names two incompatible options.
 *
 * @example
 * ```ts
 * import { NodeId, Protocol } from "synod"
 * import { Checker, NetworkModel, SystemModel } from "synod/lab"
 *
 * type ProtocolTypes = Protocol.Types<{ state: number; message: "token" }>
 * const [a, b] = [NodeId.make("a"), NodeId.make("b")]
 * const model = SystemModel.make<ProtocolTypes, undefined>({
 *   name: "a token that is passed on once",
 *   nodes: [a, b],
 *   protocol: Protocol.make<ProtocolTypes>({
 *     name: "token",
 *     start: ({ id }, _, out) => {
 *       if (id === a) out.send(b, "token")
 *       return 0
 *     },
 *     onMessage: (tokens) => tokens + 1
 *   }),
 *   network: NetworkModel.unordered({ lossy: true }),
 *   history: SystemModel.noHistory,
 *   properties: [{ name: "at most one", kind: "always", holds: ({ nodes }) => nodes.every(({ state }) => state <= 1) }]
 * })
 * Checker.checkSystem(model).properties // add `faults: { duplicates: 1 }`, and the claim fails
 * ```
 *
 * @since 0.1.0
 * @category constructors
 */
export const make = <P extends Vocabulary, H>(
  options:
    & Omit<SystemModel<P, H>, Optional>
    & Partial<Pick<SystemModel<P, H>, Exclude<Optional, "faults">>>
    & { readonly faults?: Partial<Used> | undefined }
): SystemModel<P, H> => {
  if (options.faults !== undefined && typeof options.faults !== "object") {
    throw new RangeError(`${options.name}: \`faults\` must be a record, such as { crashes: 1 }`)
  }
  const model: SystemModel<P, H> = {
    time: asynchronous,
    partitions: { cuts: [] },
    forgetful: [],
    clients: [],
    ...options,
    faults: { ...noFaults, timers: Number.POSITIVE_INFINITY, ...options.faults }
  }
  for (const [isWrong, reason] of conflicts(model)) {
    if (isWrong) throw new RangeError(`${model.name}: ${reason}`)
  }
  const { heals, partitions } = model.faults
  if (model.time.kind === "partiallySynchronous" && heals < partitions && asksProgress(model)) {
    throw new RangeError(
      `${model.name}: the network cannot become stable while a partition lasts: ` +
        `allow \`heals: ${partitions}\` in \`faults\`, or use asynchronous time`
    )
  }
  return model
}

const conflicts = <P extends Vocabulary, H>(
  { durability, faults, forgetful, network, nodes, partitions, time }: SystemModel<P, H>
): ReadonlyArray<readonly [isWrong: boolean, reason: string]> => [
  [nodes.length === 0, "there are no nodes"],
  [new Set(nodes).size < nodes.length, "a node is named twice"],
  ...Object.keys(faults).map((name) =>
    [
      !Object.hasOwn(noFaults, name),
      `there is no fault ${name}; the faults: ${Object.keys(noFaults).join(", ")}`
    ] as const
  ),
  ...Object.entries(faults).map(([name, bound]) =>
    [
      !(name === "timers" && typeof bound === "object" ? TimerBudget.bounds(bound) : [bound])
        .every((most) => Number.isInteger(most) || most === Number.POSITIVE_INFINITY),
      `the bound of the fault \`${name}\` is not a whole number`
    ] as const
  ),
  [
    [...Object.values({ ...faults, timers: 0 }), ...TimerBudget.bounds(faults.timers)].some((bound) => !(bound >= 0)),
    "the bound of a fault is negative"
  ],
  [
    network.kind === "set" && faults.duplicates > 0,
    "a set network already repeats messages: remove the fault `duplicates`"
  ],
  [
    faults.partitions > 0 && partitions.cuts.length === 0,
    "the fault `partitions` needs at least one cut in `partitions.cuts`"
  ],
  [durability === "delayed" && time.kind !== "asynchronous", "delayed durability needs asynchronous time"],
  [
    time.kind !== "asynchronous" && network.kind === "set",
    "a set network keeps messages forever, so it needs asynchronous time"
  ],
  [
    time.kind === "synchronous" &&
    (network.lossy || faults.drops > 0 || network.kind !== "unordered" || faults.duplicates > 0 ||
      faults.partitions > 0 ||
      forgetful.length > 0),
    "synchronous time allows crashes only: use an unordered network without loss, duplicates and " +
    "partitions, and remove the option `forgetful`"
  ],
  [
    time.kind === "synchronous" && TimerBudget.bounds(faults.timers).some(Number.isFinite),
    "with synchronous time every timer fires: remove the bound of `timers`"
  ],
  [forgetful.some((node) => !nodes.includes(node)), "`forgetful` names a node that is not in `nodes`"]
]

/**
 * Returns the protocol of a node.
 *
 * @since 0.1.0
 * @category accessors
 */
export const protocolOf = <P extends Vocabulary, H>(model: SystemModel<P, H>, node: NodeId): Protocol<P> =>
  typeof model.protocol === "function" ? model.protocol(node) : model.protocol

/**
 * Whether the end of a write is a separate event.
 *
 * @since 0.9.0
 * @category accessors
 */
export const isDelayed = <P extends Vocabulary, H>(
  { durability, time }: Pick<SystemModel<P, H>, "durability" | "time">
): boolean => durability === undefined ? time.kind === "asynchronous" : durability === "delayed"

/**
 * Returns the model with the clients of its `ending` after its own.
 *
 * @since 0.9.0
 * @category accessors
 */
export const withLastClients = <P extends Vocabulary, H>(model: SystemModel<P, H>): SystemModel<P, H> =>
  model.ending === undefined
    ? model
    : { ...model, clients: [...model.clients, ...model.ending.attempts.flat() as unknown as ReadonlyArray<Client<P>>] }
