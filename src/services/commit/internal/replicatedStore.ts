/**
 * The transactional store in a replicated state machine: its codecs, and the participant of a node.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Filter from "effect/Filter"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { NodeId } from "../../../core/NodeId.js"
import type { Codec } from "../../../network/Codec.js"
import { combine } from "../../../network/Codec.js"
import {
  convert,
  list,
  map,
  nodeId,
  optional,
  pair,
  refine,
  string,
  struct,
  union,
  varint
} from "../../../network/codec/combinators.js"
import type { Command, Result, State } from "../../../protocols/two-phase-commit/ReplicatedStore.js"
import { apply, idOf, initial } from "../../../protocols/two-phase-commit/ReplicatedStore.js"
import type { Reply, Request } from "../../../protocols/two-phase-commit/StoreNode.js"
import { firstAlone, partsOf } from "../../../protocols/two-phase-commit/TxId.js"
import type { Replica, StartError } from "../../consensus/ReplicatedStateMachine.js"
import { Consensus, machine } from "../../consensus/ReplicatedStateMachine.js"
import type { Decision, TxId } from "../AtomicCommit.js"
import { Transient } from "../AtomicCommit.js"
import { ofReplicatedStore } from "./backup.js"
import type { ClusterWide } from "./clusterWide.js"
import { decision, extended, noTransactions, transaction } from "./codec.js"
import { operationsCodec, storeCodec } from "./storeCodec.js"

const request = union<Command["request"]>("request", {
  Prepare: [0, { transaction, operations: operationsCodec }],
  Write: [1, { transaction, operations: operationsCodec }],
  Decide: [2, { transaction, decision }],
  Read: [3, { keys: list(string) }]
})

const reply = union<Reply>("reply", {
  Done: [0, {}],
  Refused: [1, { reason: string }],
  Values: [2, { values: list(optional(string)) }],
  Transactions: [3, { transactions: list(transaction) }]
})

const requestId = convert(varint, idOf, (id) => id)

/** No node has an empty name. @internal */
export const command: Codec<Command> = extended(
  struct<Command>({ by: nodeId, request }),
  [0],
  struct<Pick<Command, "process">>({ process: optional(varint) }),
  ({ process }) => process !== undefined
)

/** @internal */
export const result = struct<Result>({ revision: varint, replies: list(pair(requestId, reply)) })

const waitingCodec = list(
  pair(requestId, refine(request, (one) => one._tag !== "Decide", "a decision waits for nobody"))
)

type Nodes = Pick<State, "hosts" | "processes">

const nodesCodec = extended(
  struct<Nodes>({ hosts: map(transaction, nodeId) }),
  noTransactions,
  struct<Pick<State, "processes">>({ processes: optional(map(nodeId, varint)) }),
  ({ processes }) => processes !== undefined
)

const parts = combine<State, readonly [number, State["store"]["store"], State["store"]["waiting"], Nodes]>(
  [varint, storeCodec, waitingCodec, nodesCodec],
  ({ revision, store: { store, waiting }, ...nodes }) => [revision, store, waiting, nodes],
  (revision, store, waiting, nodes) => ({ revision, store: { store, waiting }, ...nodes })
)

/**
 * Without `digest`: the digest of a state is that of all its bytes, and must stay the same.
 *
 * @internal
 */
export const state: Codec<State> = {
  encode: parts.encode,
  decode: parts.decode,
  steps: parts.steps,
  paged: parts.paged
}

/** @internal */
export type Log = Replica<State, Command, Result>

/** A full store still decides what it has promised, and deletes. */
const growth = (_: State, { request }: Command): number => {
  if (request._tag !== "Prepare" && request._tag !== "Write") return 0
  return request.operations.some(({ _tag }) => _tag === "Put" || _tag === "Add") ? 1 : 0
}

/** Starts the replica of this node. */
export const replicate = (name: string): Effect.Effect<Log, StartError, Consensus | Scope.Scope> =>
  Effect.flatMap(
    Consensus,
    (consensus) =>
      consensus.replicate(
        machine(`store ${name}`, {
          command,
          result,
          state,
          initial,
          isInitialFixed: true,
          backup: ofReplicatedStore,
          version: 2,
          apply,
          growth,
          isGrowthVague: true
        })
      )
  )

/**
 * Returns the function by which this process makes requests to the store. The store remembers each node that has
 * numbered its processes, so a node without `hasLastingName` does not begin that. Its commit layer fences former
 * processes by their epochs.
 */
export const asking = (
  log: Log,
  by: NodeId,
  hasLastingName: () => boolean
): (request: Request) => Effect.Effect<Reply, Transient> => {
  /** The revision of one of its commands, so a later process has a higher one. */
  let own: number | undefined
  const numbered = Effect.flatMap(
    Effect.suspend(() =>
      hasLastingName()
        ? Effect.succeed(true)
        : Effect.mapError(log.read(({ processes }) => processes?.has(by) === true, { level: "stale" }), transient)
    ),
    (isNumbered) =>
      !isNumbered ?
        Effect.succeed(undefined) :
        Effect.mapBoth(log.propose({ by, request: { _tag: "Read", keys: [] } }), {
          onFailure: transient,
          onSuccess: ({ revision }): number | undefined => own ??= revision
        })
  )
  return (request) => {
    if (request._tag === "Held") return heldBy(log, by)
    if (request._tag === "Read" || request._tag === "Write") return execute(log, { by, request })
    return (own === undefined ? numbered : Effect.succeed<number | undefined>(own)).pipe(
      Effect.flatMap((process) => execute(log, { by, process, request })),
      Effect.tap((reply) => {
        if (request._tag !== "Decide" || reply._tag !== "Refused") return Effect.void
        own = undefined // this process still runs, so it takes a new number
        return Effect.fail(new Transient({ reason: reply.reason }))
      })
    )
  }
}

const heldBy = (log: Log, by: NodeId): Effect.Effect<Reply, Transient> =>
  Effect.mapBoth(
    log.read(({ hosts }) => [...hosts].filter(([, host]) => host === by).map(([transaction]) => transaction)),
    {
      onFailure: transient,
      onSuccess: (transactions): Reply => ({ _tag: "Transactions", transactions })
    }
  )

/** The transactions of two phases that hold locks or wait for them. */
export const branchesOf = (log: Log): ClusterWide["branches"] => (level) =>
  Effect.mapError(
    log.read(
      ({ hosts }) => [...hosts.keys()].filter((tx) => partsOf(tx).sequence < firstAlone),
      level === "stale" ? { level } : {}
    ),
    transient
  )

/** Tries once to carry out the known outcome of a transaction, in the name of its host. */
export const conclude = (log: Log, transaction: TxId, decision: Decision): Effect.Effect<void> =>
  log.read(({ hosts, processes }): Command | undefined => {
    const by = hosts.get(transaction)
    return by && { by, process: processes?.get(by), request: { _tag: "Decide", transaction, decision } }
  }, { level: "stale" }).pipe(
    Effect.flatMap((command) => command === undefined ? Effect.void : Effect.asVoid(log.propose(command))),
    Effect.ignore
  )

/** A request that must wait for a lock is answered in the result of a later command. */
const execute = (log: Log, command: Command): Effect.Effect<Reply, Transient> =>
  Effect.flatMap(Effect.mapError(log.propose(command), transient), ({ replies, revision }) => {
    const id = idOf(revision)
    const replyIn = (replies: Result["replies"]) => Option.fromNullishOr(replies.find(([to]) => to === id)?.[1])
    return Option.match(replyIn(replies), {
      onSome: Effect.succeed,
      onNone: () =>
        log.watch({ from: revision + 1 }).pipe(
          Stream.filterMap(Filter.fromPredicateOption(({ result }) => replyIn(result.replies))),
          Stream.runHead,
          Effect.mapError(transient),
          Effect.map(Option.getOrThrow) // a watch fails, and never ends
        )
    })
  })

const transient = (cause: Error): Transient => new Transient({ reason: cause.message, cause })
