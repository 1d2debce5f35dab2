/**
 * The transactional store in a replicated state machine: its codecs, and the participant of a node.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { NodeId } from "../../../core/NodeId.js"
import type { Codec, Reader, Writer } from "../../../network/Codec.js"
import { combine } from "../../../network/Codec.js"
import type { Command, Result, State } from "../../../protocols/two-phase-commit/ReplicatedStore.js"
import { apply, idOf, initial } from "../../../protocols/two-phase-commit/ReplicatedStore.js"
import type { Reply, Request } from "../../../protocols/two-phase-commit/StoreNode.js"
import { Transient } from "../../AtomicCommit.js"
import type { Replica, StartError } from "../../ReplicatedStateMachine.js"
import { Consensus, machine } from "../../ReplicatedStateMachine.js"
import {
  readDecision,
  readList,
  readNode,
  readOptional,
  readTx,
  writeDecision,
  writeList,
  writeOptional,
  writeText
} from "./codec.js"
import { operationsCodec, storeCodec } from "./storeCodec.js"

const text = (reader: Reader): string => reader.string()

const writeRequest = (request: Command["request"], writer: Writer): void => {
  switch (request._tag) {
    case "Prepare":
    case "Write":
      writer.u8(request._tag === "Prepare" ? 0 : 1)
      writer.string(request.transaction)
      return operationsCodec.encode(request.operations, writer)
    case "Decide":
      writer.u8(2)
      writer.string(request.transaction)
      return writeDecision(request.decision, writer)
    case "Read":
      writer.u8(3)
      return writeList(request.keys, writer, writeText)
  }
}

const readRequest = (reader: Reader): Command["request"] => {
  const kind = reader.u8()
  switch (kind) {
    case 0:
    case 1:
      return {
        _tag: kind === 0 ? "Prepare" : "Write",
        transaction: readTx(reader),
        operations: operationsCodec.decode(reader)
      }
    case 2:
      return { _tag: "Decide", transaction: readTx(reader), decision: readDecision(reader) }
    case 3:
      return { _tag: "Read", keys: readList(reader, text) }
    default:
      return reader.fail(`unknown kind of request: ${kind}`)
  }
}

const writeReply = (reply: Reply, writer: Writer): void => {
  switch (reply._tag) {
    case "Done":
      return writer.u8(0)
    case "Refused":
      writer.u8(1)
      return writer.string(reply.reason)
    case "Values":
      writer.u8(2)
      return writeList(reply.values, writer, (value, writer) => writeOptional(value, writer, writeText))
    case "Transactions":
      writer.u8(3)
      return writeList(reply.transactions, writer, writeText)
  }
}

const readReply = (reader: Reader): Reply => {
  const kind = reader.u8()
  switch (kind) {
    case 0:
      return { _tag: "Done" }
    case 1:
      return { _tag: "Refused", reason: reader.string() }
    case 2:
      return { _tag: "Values", values: readList(reader, (reader) => readOptional(reader, text)) }
    case 3:
      return { _tag: "Transactions", transactions: readList(reader, readTx) }
    default:
      return reader.fail(`unknown kind of reply: ${kind}`)
  }
}

/** @internal */
export const command: Codec<Command> = {
  encode: ({ by, request }, writer) => {
    writer.string(by)
    writeRequest(request, writer)
  },
  decode: (reader) => ({ by: readNode(reader), request: readRequest(reader) })
}

/** @internal */
export const result: Codec<Result> = {
  encode: ({ replies, revision }, writer) => {
    writer.varint(revision)
    writeList(replies, writer, ([to, reply], writer) => {
      writer.varint(to)
      writeReply(reply, writer)
    })
  },
  decode: (reader) => ({
    revision: reader.varint(),
    replies: readList(reader, (reader) => [idOf(reader.varint()), readReply(reader)])
  })
}

const count: Codec<number> = { encode: (value, writer) => writer.varint(value), decode: (reader) => reader.varint() }

type Waiting = State["store"]["waiting"]

const waitingCodec: Codec<Waiting> = {
  encode: (waiting, writer) =>
    writeList(waiting, writer, ([id, request], writer) => {
      writer.varint(id)
      writeRequest(request, writer)
    }),
  decode: (reader) =>
    readList(reader, (reader) => {
      const id = idOf(reader.varint())
      const request = readRequest(reader)
      return request._tag === "Decide" ? reader.fail("a decision waits for nobody") : [id, request] as const
    })
}

const hostsCodec: Codec<State["hosts"]> = {
  encode: (hosts, writer) =>
    writeList([...hosts], writer, ([transaction, node], writer) => {
      writer.string(transaction)
      writer.string(node)
    }),
  decode: (reader) => new Map(readList(reader, (reader) => [readTx(reader), readNode(reader)] as const))
}

const parts = combine<State, readonly [number, State["store"]["store"], Waiting, State["hosts"]]>(
  [count, storeCodec, waitingCodec, hostsCodec],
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
