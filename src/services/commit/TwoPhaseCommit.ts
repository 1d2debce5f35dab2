/**
 * The layers of `AtomicCommit`: two-phase commit and Paxos Commit, over `Network` and `Storage`.
 *
 * `protocols/two-phase-commit` and `protocols/paxos-commit` state the guarantees, the model and the source. With
 * `layer` a transaction blocks while its coordinator is down after it collected every vote. `layerReplicated` does not
 * block while a majority of the log's nodes is up, and `layerPaxosCommit` while at most f nodes are down.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { Network, Storage, TransactionalStore, TwoPhaseCommit } from "synod"
 *
 * const program = Effect.scoped(Effect.gen(function*() {
 *   const orders = yield* TransactionalStore.make({ node: "a", name: "orders" })
 *   const stock = yield* TransactionalStore.make({ node: "a", name: "stock" })
 *   const transaction = Effect.gen(function*() {
 *     const commit = yield* TwoPhaseCommit.TwoPhaseCommit
 *     return yield* commit.run([
 *       TwoPhaseCommit.enlist(orders, [{ _tag: "Put", key: "order 1", value: "apples" }]),
 *       TwoPhaseCommit.enlist(stock, [{ _tag: "Put", key: "apples", value: "9" }])
 *     ])
 *   })
 *   return yield* Effect.provide(
 *     transaction,
 *     TwoPhaseCommit.layer({ node: "a", nodes: ["a"], participants: [orders, stock] })
 *   )
 * }))
 * program.pipe(Effect.provide([Storage.layerFile({ directory: "data" }), Network.layerMemory()]))
 * ```
 *
 * @since 0.1.0
 */
import type * as Config from "effect/Config"
import type { ConfigError } from "effect/Config"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as ActorSystem from "../../actor/ActorSystem.js"
import * as NodeId from "../../core/NodeId.js"
import { clampedMillis } from "../../fibers/clamping.js"
import * as Microtask from "../../fibers/Microtask.js"
import { configured } from "../../network/internal/config.js"
import type { Network, NetworkJoinError } from "../../network/Network.js"
import type { Storage } from "../../storage/Storage.js"
import type { Consensus, StartError } from "../consensus/ReplicatedStateMachine.js"
import { currentLostAfter, stretched } from "../internal/lostAfter.js"
import { isPlaced, type NodeLayer, onNode, type Unplaced } from "../internal/onNode.js"
import type { Participant, SharedParticipant, TwoPhaseCommitService } from "./AtomicCommit.js"
import { TwoPhaseCommit } from "./AtomicCommit.js"
import { joinBackups } from "./internal/backup.js"
import { clusterWideOf, unshared } from "./internal/clusterWide.js"
import { make as decisionLog } from "./internal/decisionLog.js"
import { needsOfMember, startMember } from "./internal/member.js"
import type { CommitNode, Settings } from "./internal/node.js"
import { start } from "./internal/node.js"
import { join } from "./internal/onePhase.js"
import { settleOrphans } from "./internal/orphans.js"
import { start as startPaxosCommit } from "./internal/paxosCommitNode.js"
import { make, outcomeOfHeld } from "./internal/service.js"
import { takeOver } from "./internal/takeover.js"

export * from "./AtomicCommit.js"

/**
 * The options of a node. All options except `node`, `participants` and `seed` should be the same at all nodes.
 * On a `ClusterNode`, leave out `node`, `nodes` and `cluster`.
 *
 * @since 0.1.0
 * @category models
 */
export interface Options {
  readonly node: string
  /** All nodes that coordinate transactions or host participants, including this one. */
  readonly nodes: ReadonlyArray<string>
  /**
   * The participants of this node. Transactions that were prepared before a restart are resolved before new ones begin.
   */
  readonly participants: ReadonlyArray<Participant<never> | SharedParticipant>
  /** The name of the cluster. Data of another cluster are refused. Defaults to "synod". */
  readonly cluster?: string | undefined
  /**
   * How long a coordinator waits for votes. A participant that waits longer for the outcome asks its peers. Defaults to
   * 5 seconds, or to twice the `lostAfter` of a `ClusterNode` if that is longer.
   */
  readonly prepareTimeout?: Duration.Input | undefined
  /**
   * The delay before a decision is sent or requested again. It doubles up to 16 times the first one. Defaults to 500
   * ms.
   */
  readonly retryInterval?: Duration.Input | undefined
  /**
   * Maximum number of transactions at this node: those in progress, and the recent ones of one coordinator. No new one
   * begins above it. Defaults to 65,536.
   */
  readonly maxTransactions?: number | undefined
  /** The seed of random choices. Defaults to a seed from Effect's Random. */
  readonly seed?: number | undefined
}

type PaxosCommitOptions = Options & { readonly f?: number | undefined }

const needs = { name: "two-phase commit", members: "listed", needsDisk: true } as const

/**
 * Two-phase commit: the coordinator keeps its decisions on its own disk. Throws a `RangeError` for invalid options: an
 * invalid node id, a node that is not in `nodes`, or two participants with one name.
 *
 * @example
 * ```ts
 * import { TwoPhaseCommit } from "synod"
 *
 * // a node without participants of its own, which only starts transactions
 * TwoPhaseCommit.layer({ node: "a", nodes: ["a", "b"], participants: [], prepareTimeout: "2 seconds" })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layer: NodeLayer<Options, TwoPhaseCommit, StartError, Network | Storage> = onNode(
  () => needs,
  (options: Options) => layerOf(decide(options), start)
)

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { TwoPhaseCommit } from "synod"
 *
 * TwoPhaseCommit.layerConfig({
 *   node: Config.String("NODE"),
 *   nodes: Config.Array(Schema.String, "NODES"),
 *   participants: Config.succeed([]) // a coordinator that keeps no data
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<TwoPhaseCommit, ConfigError | StartError, Network | Storage> => configured(options, layer)

/**
 * Two-phase commit whose decisions are in a replicated log, with any consensus algorithm. The coordinator proposes to
 * commit, and a participant that has waited too long proposes to abort. The first proposal wins. Each commit costs a
 * round of consensus, and no participant blocks while a majority is up.
 *
 * On a `ClusterNode` it follows the members. If each participant is a replicated store or a `PostgresParticipant`
 * without an `owner`, it also survives a lost disk, and runs on PostgreSQL.
 *
 * @example
 * ```ts
 * import { Layer } from "effect"
 * import { Raft, TwoPhaseCommit } from "synod"
 *
 * const nodes = ["a", "b", "c"]
 * const commit = TwoPhaseCommit.layerReplicated({ node: "a", nodes, participants: [] }).pipe(
 *   Layer.provide(Raft.layer({ node: "a", nodes }))
 * )
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerReplicated: ReplicatedLayer = ((options: Options | Unplaced<Options>) =>
  // the overloads tell the two cases apart
  isPlaced(needs.name, options)
    ? amongListed(options as Options)
    : amongMembers(options as Unplaced<Options>)) as ReplicatedLayer

type ReplicatedLayer = NodeLayer<Options, TwoPhaseCommit, StartError, Consensus | Network | Storage>

const amongListed = (options: Options) =>
  layerOf(decide(options), (settings) => Effect.flatMap(decisionLog, (decider) => start(settings, decider)))

const amongMembers = onNode(needsOfMember, (options: Options) => layerOf(settingsOf(options), startMember))

/**
 * `layerReplicated` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Layer, Schema } from "effect"
 * import { Raft, TwoPhaseCommit } from "synod"
 *
 * const members = { node: Config.String("NODE"), nodes: Config.Array(Schema.String, "NODES") }
 * const commit = TwoPhaseCommit.layerReplicatedConfig({ ...members, participants: Config.succeed([]) }).pipe(
 *   Layer.provide(Raft.layerConfig(members))
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerReplicatedConfig = (
  options: Config.Wrap<Options>
): Layer.Layer<TwoPhaseCommit, ConfigError | StartError, Consensus | Network | Storage> =>
  configured(options, layerReplicated)

/**
 * Paxos Commit: participants send their votes to 2f + 1 of the nodes, and a vote is chosen when f + 1 of them have it
 * on disk. There is no log and no leader. `f` defaults to 1. Throws a `RangeError` if there are fewer than 2f + 1
 * nodes. If the data name other nodes or another f, the start fails with `RecoveryFailed`.
 *
 * @example
 * ```ts
 * import { TwoPhaseCommit } from "synod"
 *
 * // transactions continue while any two of five nodes are down
 * TwoPhaseCommit.layerPaxosCommit({ node: "a", nodes: ["a", "b", "c", "d", "e"], participants: [], f: 2 })
 * ```
 *
 * @since 0.1.0
 * @category layers
 */
export const layerPaxosCommit: NodeLayer<PaxosCommitOptions, TwoPhaseCommit, StartError, Network | Storage> = onNode(
  () => ({ name: "Paxos Commit", members: "fixed", needsDisk: true }),
  (options: PaxosCommitOptions) => {
    const settings = decide(options)
    const { f = 1 } = options
    if (!(Number.isInteger(f) && f >= 0 && settings.nodes.length >= 2 * f + 1)) {
      throw new RangeError(
        `Paxos Commit: invalid f = ${f}: it must be an integer of at least 0, and 2f + 1 must not exceed the ${settings.nodes.length} nodes`
      )
    }
    return layerOf(settings, (settings) => startPaxosCommit(settings, f))
  }
)

/**
 * `layerPaxosCommit` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Schema } from "effect"
 * import { TwoPhaseCommit } from "synod"
 *
 * TwoPhaseCommit.layerPaxosCommitConfig({
 *   node: Config.String("NODE"),
 *   nodes: Config.Array(Schema.String, "NODES"),
 *   participants: Config.succeed([]),
 *   f: Config.withDefault(Config.Int("TOLERATED_CRASHES"), 1)
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerPaxosCommitConfig = (
  options: Config.Wrap<Parameters<typeof layerPaxosCommit>[0]>
): Layer.Layer<TwoPhaseCommit, ConfigError | StartError, Network | Storage> => configured(options, layerPaxosCommit)

/**
 * Runs a transaction. Returns when reads see the commit, or with the reason of an abort. Fails with `InDoubt` if this
 * node does not know the outcome yet, and with `PartlyCommitted` if a participant has lost its prepared work.
 *
 * @example
 * ```ts
 * import { Effect } from "effect"
 * import { type TransactionalStore, TwoPhaseCommit } from "synod"
 *
 * const move = (from: TransactionalStore.TransactionalStore, to: TransactionalStore.TransactionalStore, amount: number) =>
 *   TwoPhaseCommit.run([
 *     TwoPhaseCommit.enlist(from, [{ _tag: "Add", key: "balance", amount: -amount, least: 0 }]),
 *     TwoPhaseCommit.enlist(to, [{ _tag: "Add", key: "balance", amount }])
 *   ]).pipe(Effect.map(({ _tag }) => _tag === "Committed"))
 * ```
 *
 * @since 0.2.0
 * @category operations
 */
export const run = (...args: Parameters<TwoPhaseCommit["Service"]["run"]>) =>
  Effect.flatMap(TwoPhaseCommit, (commit) => commit.run(...args))

const layerOf = <E, R>(settings: Settings, startNode: (settings: Settings) => Effect.Effect<CommitNode, E, R>) => {
  const started = Effect.flatMap(
    currentLostAfter,
    (lostAfter) => startNode({ ...settings, config: { voteTimeout: stretched(5_000, lostAfter), ...settings.config } })
  )
  return Layer.provide(
    Layer.effect(TwoPhaseCommit, Effect.flatMap(started, serve)),
    ActorSystem.layerLocal({ node: settings.node })
  )
}

const serve = (
  node: CommitNode
): Effect.Effect<TwoPhaseCommitService, NetworkJoinError, Network | Scope.Scope> =>
  Effect.gen(function*() {
    const service = make(node, yield* join(node), yield* joinBackups(node.settings.participants))
    yield* Effect.addFinalizer(() => node.participants.drain(() => node.events.isOver))
    yield* Microtask.forkScoped(node.participants.attend(outcomeOfHeld(node), node.suspect))
    if (node.settings.member !== undefined) yield* Microtask.forkScoped(takeOver(node, outcomeOfHeld(node)))
    if (node.settings.config.mayForget !== true) yield* Microtask.forkScoped(settleOrphans(node, service.outcome))
    yield* Microtask.forkScoped(node.participants.watch)
    return service
  })

/** The settings of a layer with a list of nodes. */
const decide = (options: Options): Settings => {
  const ownerless = options.participants.map(unshared).find((one) => clusterWideOf(one)?.mustJoin)
  if (ownerless === undefined) return settingsOf(options)
  throw new RangeError(
    `two-phase commit: the participant ${ownerless.id} has no owner. Set its option owner to the name of this node, ` +
      "or use TwoPhaseCommit.layerReplicated on a ClusterNode"
  )
}

const settingsOf = (options: Options): Settings => {
  const nodes = options.nodes.map(NodeId.make)
  const node = NodeId.make(options.node)
  if (!nodes.includes(node)) {
    throw new RangeError(`two-phase commit: node ${JSON.stringify(node)} is not among nodes`)
  }
  if (new Set(nodes).size < nodes.length) throw new RangeError("two-phase commit: a node is listed twice")
  const retryInterval = clampedMillis(options.retryInterval ?? 500)
  return {
    node,
    nodes,
    cluster: options.cluster ?? "synod",
    participants: options.participants,
    config: {
      ...(options.prepareTimeout !== undefined && { voteTimeout: clampedMillis(options.prepareTimeout) }),
      resendInterval: retryInterval,
      inquireInterval: retryInterval,
      maxInterval: 16 * retryInterval,
      maxTransactions: options.maxTransactions ?? 65_536
    },
    seed: options.seed
  }
}
