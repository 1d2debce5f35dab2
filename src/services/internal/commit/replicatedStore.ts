/**
 * The transactional store in a replicated state machine: its codecs, and the participant of a node.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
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
} from "../../../codec/combinators.js"
import type { NodeId } from "../../../core/NodeId.js"
import type { Codec } from "../../../network/Codec.js"
import { combine } from "../../../network/Codec.js"
import type { Command, Result, State } from "../../../protocols/two-phase-commit/ReplicatedStore.js"
import { apply, idOf, initial } from "../../../protocols/two-phase-commit/ReplicatedStore.js"
import type { Reply, Request } from "../../../protocols/two-phase-commit/StoreNode.js"
import { Transient } from "../../AtomicCommit.js"
import type { Replica, StartError } from "../../ReplicatedStateMachine.js"
import { Consensus, machine } from "../../ReplicatedStateMachine.js"
import { decision, transaction } from "./codec.js"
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

/** @internal */
export const command = struct<Command>({ by: nodeId, request })

/** @internal */
export const result = struct<Result>({ revision: varint, replies: list(pair(requestId, reply)) })

const waitingCodec = list(
  pair(requestId, refine(request, (one) => one._tag !== "Decide", "a decision waits for nobody"))
)

const parts = combine<State, readonly [number, State["store"]["store"], State["store"]["waiting"], State["hosts"]]>(
  [varint, storeCodec, waitingCodec, map(transaction, nodeId)],
  ({ hosts, revision, store: { store, waiting } }) => [revision, store, waiting, hosts],
  (revision, store, waiting, hosts) => ({ revision, store: { store, waiting }, hosts })
)

/**
 * Without `digest`, because replicas of Synod 0.1.0 compute a digest of the bytes of the whole state.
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
          apply,
          growth,
          isGrowthVague: true
        })
      )
  )

/**
 * Makes a request to the store by a command. A request that must wait for a lock is answered in the result of a later
 * command.
 */
export const asking = (log: Log, by: NodeId) => (request: Request): Effect.Effect<Reply, Transient> => {
  if (request._tag === "Held") {
    return log.read(({ hosts }) => [...hosts].filter(([, host]) => host === by).map(([transaction]) => transaction))
      .pipe(Effect.mapBoth({
        onFailure: transient,
        onSuccess: (transactions): Reply => ({ _tag: "Transactions", transactions })
      }))
  }
  return Effect.flatMap(Effect.mapError(log.propose({ by, request }), transient), ({ replies, revision }) => {
    const id = idOf(revision)
    const replyIn = (replies: Result["replies"]) => Option.fromNullable(replies.find(([to]) => to === id)?.[1])
    return Option.match(replyIn(replies), {
      onSome: Effect.succeed,
      onNone: () =>
        log.watch({ from: revision + 1 }).pipe(
          Stream.filterMap(({ result }) => replyIn(result.replies)),
          Stream.runHead,
          Effect.mapError(transient),
          Effect.flatMap(Option.match({
            onSome: Effect.succeed,
            onNone: () => Effect.fail(new Transient({ reason: "the replica has stopped" }))
          }))
        )
    })
  })
}

const transient = (cause: Error): Transient => new Transient({ reason: cause.message, cause })
