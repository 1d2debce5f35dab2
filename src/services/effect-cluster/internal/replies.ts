/**
 * Gives a caller an error when its reply cannot be stored, or is gone.
 *
 * Effect Cluster tries forever to store a final reply, while the caller waits. So a reply that can never be stored is
 * replaced with a defect that says why.
 *
 * @internal
 */
import { MalformedMessage, type PersistenceError } from "effect/cluster/ClusterError"
import { isUninterruptibleForServer } from "effect/cluster/ClusterSchema"
import { CurrentAddress } from "effect/cluster/Entity"
import { AckChunk, Interrupt } from "effect/cluster/Envelope"
import { type Incoming, IncomingEnvelope, IncomingRequest } from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import { type Encoded, type Reply, ReplyWithContext, serialize } from "effect/cluster/Reply"
import type { Generator, Snowflake } from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import { defectsOf } from "../../../fibers/Causes.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { codecForEarlier } from "./oldValues.js"
import { whileRefused } from "./retry.js"

type Storage = MessageStorage["Service"]

/** Returns a storage whose requests are answered with a defect if their reply is refused. */
export const withRefusals = (
  storage: Storage,
  ids: Generator["Service"],
  isEarlier: (request: Snowflake) => boolean
): Storage => {
  /** Messages for streams whose caller has got such a defect. The next read of the storage delivers them. */
  const endings: Array<IncomingEnvelope> = []

  const guarded = <R extends Rpc.Any>(message: Incoming<R>): Incoming<R> => {
    if (message._tag !== "IncomingRequest") return message
    const { codecFor, envelope, lastSentReply } = message
    const { address, requestId } = envelope
    let isRefused = false
    let hasWarned = false
    const what = `the reply to ${envelope.tag} of ${address.entityType}`
    const warn = ({ cause }: MalformedMessage | PersistenceError) => {
      if (hasWarned || !(cause instanceof Unavailable && cause.reason === "Full")) return Effect.void
      hasWarned = true
      return ObservedLog.warning(`ClusterStorage: ${what} waits: ${cause.message}`)
    }
    const save = (reply: ReplyWithContext<R>) => {
      if (reply.reply._tag === "WithExit") return Effect.tapError(storage.saveReply(reply), warn)
      // Effect would store a defect for a chunk that it cannot encode, and the stream would wait for its acknowledgement
      const saving = whileRefused(`ClusterStorage: ${what}`, storage.saveReply(reply))
      return Effect.andThen(serialize(reply, codecFor), saving)
    }
    const discard = ({ reply, rpc }: ReplyWithContext<R>) =>
      Effect.sync(() => {
        isRefused = true
        if (reply._tag !== "Chunk") return
        const fields = { id: ids.nextUnsafe(), address, requestId }
        // Effect restarts an uninterruptible stream that is interrupted, so that one runs to its end
        const runsOn = isUninterruptibleForServer(rpc.annotations)
        const ending = runsOn ? new AckChunk({ ...fields, replyId: reply.id }) : new Interrupt(fields)
        endings.push(new IncomingEnvelope({ envelope: ending }))
      })
    const respond = (reply: ReplyWithContext<R>) =>
      Effect.suspend(() => {
        if (isRefused) return discard(reply)
        return Effect.catchIf(save(reply), isPermanent, ({ cause }) => {
          const why = cause instanceof Error ? cause.message : String(cause)
          const defect = new Error(`ClusterStorage cannot store ${what}: ${why}`)
          return save(ReplyWithContext.fromDefect({ id: ids.nextUnsafe(), requestId, defect })).pipe(
            Effect.andThen(ObservedLog.error(defect.message)),
            Effect.andThen(discard(reply))
          )
        })
      })
    // Effect answers a request that it cannot decode before any handler runs. One of Effect 3 stays for a better Schema.
    const respondOrKeep = (reply: ReplyWithContext<R>) => {
      const malformed = malformedIn(reply.reply)
      if (malformed === undefined) return respond(reply)
      return Effect.gen(function*() {
        const isHandler = Option.isSome(yield* Effect.serviceOption(CurrentAddress))
        if (isHandler || !isEarlier(requestId)) return yield* respond(reply)
        yield* ObservedLog.error(
          `ClusterStorage: ${envelope.tag} of ${address.entityType} was stored by Effect 3, and waits until its ` +
            `Schema can decode that JSON: ${malformed.cause}`
        )
      })
    }
    return new IncomingRequest({
      envelope,
      lastSentReply,
      codecFor: isEarlier(requestId) ? codecForEarlier(envelope.payload) : codecFor,
      respond: respondOrKeep
    })
  }

  return {
    ...storage,
    unprocessedMessages: (shards, options) =>
      Effect.map(
        storage.unprocessedMessages(shards, options),
        (messages) => [...endings.splice(0), ...messages.map(guarded)]
      ),
    unprocessedMessagesById: <R extends Rpc.Any>(requests: Parameters<Storage["unprocessedMessagesById"]>[0]) =>
      Effect.map(storage.unprocessedMessagesById<R>(requests), (messages) => messages.map(guarded))
  }
}

const malformedIn = <R extends Rpc.Any>(reply: Reply<R>): MalformedMessage | undefined =>
  reply._tag === "WithExit" && reply.exit._tag === "Failure"
    ? defectsOf(reply.exit.cause).find((defect) => defect instanceof MalformedMessage)
    : undefined

const isPermanent = ({ _tag, cause }: MalformedMessage | PersistenceError): boolean =>
  _tag === "MalformedMessage" ||
  (cause instanceof Unavailable && cause.reason === "TooLarge")

/** How long a caller polls for a request that the storage does not have. */
const patienceMillis = 5_000

/**
 * Ends the polling for requests that are gone: their entity was cleared, or their caller was away for longer than the
 * reserve keeps a reply.
 */
export class MissingRequests {
  private since: ReadonlyMap<string, number> = new Map()

  constructor(private readonly ids: Generator["Service"], private readonly now: () => number) {}

  /** The defects for the requests that one poll has not found, if the earlier polls have not found them either. */
  repliesFor(missing: ReadonlyArray<string>): ReadonlyArray<Encoded> {
    const now = this.now()
    this.since = new Map(missing.map((id) => [id, this.since.get(id) ?? now]))
    return missing.filter((id) => now - this.since.get(id)! >= patienceMillis).map((requestId) => {
      const message = `ClusterStorage no longer has request ${requestId}: its entity was cleared, or its reply was ` +
        "evicted before it was read (maxBytes of ClusterStorage). It may have been handled"
      return this.defect(requestId, message)
    })
  }

  /** The reply to the repetition of an evicted request. */
  evicted(requestId: string, key: string | null): Encoded {
    const message = `ClusterStorage no longer has the reply to ${key}. That request has finished, and does not run ` +
      "again. A higher maxBytes keeps replies longer"
    return this.defect(requestId, message)
  }

  private defect(requestId: string, message: string): Encoded {
    const exit = { _tag: "Failure", cause: [{ _tag: "Die", defect: { name: "Error", message } }] } as const
    return { _tag: "WithExit", id: String(this.ids.nextUnsafe()), requestId, exit }
  }
}
