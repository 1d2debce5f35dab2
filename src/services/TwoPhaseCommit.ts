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
import type { ConfigError } from "effect/ConfigError"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as ActorSystem from "../actor/ActorSystem.js"
import * as NodeId from "../core/NodeId.js"
import { configured } from "../network/internal/config.js"
import type { Network, NetworkJoinError } from "../network/Network.js"
import type { Storage } from "../storage/Storage.js"
import type { Participant, SharedParticipant, TwoPhaseCommitService } from "./AtomicCommit.js"
import { TwoPhaseCommit } from "./AtomicCommit.js"
import { type NodeLayer, onNode } from "./internal/cluster-node/onNode.js"
import { joinBackups } from "./internal/commit/backup.js"
import { make as decisionLog } from "./internal/commit/decisionLog.js"
import type { CommitNode, Settings } from "./internal/commit/node.js"
import { start } from "./internal/commit/node.js"
import { join } from "./internal/commit/onePhase.js"
import { settleOrphans } from "./internal/commit/orphans.js"
import { checkOwners } from "./internal/commit/owner.js"
import { start as startPaxosCommit } from "./internal/commit/paxosCommitNode.js"
import { make, outcomeOfHeld } from "./internal/commit/service.js"
import type { Consensus, StartError } from "./ReplicatedStateMachine.js"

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
   * 5 seconds.
   */
  readonly prepareTimeout?: Duration.DurationInput | undefined
  /**
   * The delay before a decision is sent or requested again. It doubles up to 16 times the first one. Defaults to 500
   * ms.
   */
  readonly retryInterval?: Duration.DurationInput | undefined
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
  (options: Options) => {
    const settings = decide(options)
    return Layer.scoped(TwoPhaseCommit, Effect.flatMap(start(settings), serve)).pipe(
      Layer.provide(ActorSystem.layerLocal({ node: settings.node }))
    )
  }
)

/**
 * `layer` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { TwoPhaseCommit } from "synod"
 *
 * TwoPhaseCommit.layerConfig({
 *   node: Config.string("NODE"),
 *   nodes: Config.array(Config.string(), "NODES"),
 *   participants: Config.succeed([]) // a coordinator that keeps no data
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerConfig = (
  options: Config.Config.Wrap<Options>
): Layer.Layer<TwoPhaseCommit, ConfigError | StartError, Network | Storage> => configured(options, layer)

/**
 * Two-phase commit whose decisions are in a replicated log, with any consensus algorithm. The coordinator proposes to
 * commit, and a participant that has waited too long proposes to abort. The first proposal wins. Each commit costs a
 * round of consensus, and no participant blocks while a majority is up.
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
export const layerReplicated: NodeLayer<Options, TwoPhaseCommit, StartError, Consensus | Network | Storage> = onNode(
  () => needs,
  (options: Options) => {
    const settings = decide(options)
    return Layer.scoped(
      TwoPhaseCommit,
      Effect.flatMap(decisionLog, (decider) => Effect.flatMap(start(settings, decider), serve))
    ).pipe(Layer.provide(ActorSystem.layerLocal({ node: settings.node })))
  }
)

/**
 * `layerReplicated` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config, Layer } from "effect"
 * import { Raft, TwoPhaseCommit } from "synod"
 *
 * const members = { node: Config.string("NODE"), nodes: Config.array(Config.string(), "NODES") }
 * const commit = TwoPhaseCommit.layerReplicatedConfig({ ...members, participants: Config.succeed([]) }).pipe(
 *   Layer.provide(Raft.layerConfig(members))
 * )
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerReplicatedConfig = (
  options: Config.Config.Wrap<Options>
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
    return Layer.scoped(TwoPhaseCommit, Effect.flatMap(startPaxosCommit(settings, f), serve)).pipe(
      Layer.provide(ActorSystem.layerLocal({ node: settings.node }))
    )
  }
)

/**
 * `layerPaxosCommit` with options from Effect's `Config`, such as environment variables. An invalid option is a `ConfigError`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { TwoPhaseCommit } from "synod"
 *
 * TwoPhaseCommit.layerPaxosCommitConfig({
 *   node: Config.string("NODE"),
 *   nodes: Config.array(Config.string(), "NODES"),
 *   participants: Config.succeed([]),
 *   f: Config.withDefault(Config.integer("TOLERATED_CRASHES"), 1)
 * })
 * ```
 *
 * @since 0.2.0
 * @category layers
 */
export const layerPaxosCommitConfig = (
  options: Config.Config.Wrap<Parameters<typeof layerPaxosCommit>[0]>
): Layer.Layer<TwoPhaseCommit, ConfigError | StartError, Network | Storage> => configured(options, layerPaxosCommit)

/**
 * Runs a transaction. Returns when the decision is on disk, or with the reason of an abort. Fails with `InDoubt` if this
 * node does not know the outcome yet.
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
export const run = Effect.serviceFunctionEffect(TwoPhaseCommit, (commit) => commit.run)

const serve = (
  node: CommitNode
): Effect.Effect<TwoPhaseCommitService, NetworkJoinError, Network | Scope.Scope> =>
  Effect.gen(function*() {
    yield* checkOwners(node.settings)
    const service = make(node, yield* join(node), yield* joinBackups(node.settings.participants))
    yield* Effect.addFinalizer(() => node.participants.drain(() => node.events.isOver))
    yield* Effect.forkScoped(node.participants.attend(outcomeOfHeld(node, service), node.suspect))
    yield* Effect.forkScoped(settleOrphans(node, service.outcome))
    yield* Effect.forkScoped(node.participants.watch)
    return service
  })

const decide = (options: Options): Settings => {
  const nodes = options.nodes.map(NodeId.make)
  const node = NodeId.make(options.node)
  if (!nodes.includes(node)) {
    throw new RangeError(`two-phase commit: node ${JSON.stringify(node)} is not among nodes`)
  }
  if (new Set(nodes).size < nodes.length) throw new RangeError("two-phase commit: a node is listed twice")
  const retryInterval = Duration.toMillis(options.retryInterval ?? 500)
  return {
    node,
    nodes,
    cluster: options.cluster ?? "synod",
    participants: options.participants,
    config: {
      voteTimeout: Duration.toMillis(options.prepareTimeout ?? 5_000),
      resendInterval: retryInterval,
      inquireInterval: retryInterval,
      maxInterval: 16 * retryInterval,
      maxTransactions: options.maxTransactions ?? 65_536
    },
    seed: options.seed
  }
}
