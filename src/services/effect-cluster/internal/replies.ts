/**
 * Gives a caller an error when its reply cannot be stored, or is gone.
 *
 * @effect/cluster tries a few times to store a reply, and then forgets it while the caller still waits. So a reply
 * that can never be stored is replaced with a defect that says why.
 *
 * @internal
 */
import type { MalformedMessage, PersistenceError } from "effect/cluster/ClusterError"
import { Uninterruptible } from "effect/cluster/ClusterSchema"
import { AckChunk, Interrupt } from "effect/cluster/Envelope"
import { type Incoming, IncomingEnvelope, IncomingRequest } from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import { type ReplyEncoded, ReplyWithContext } from "effect/cluster/Reply"
import type { Generator } from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { isGivenUp, whileRefused } from "./retry.js"
import type { AnyRpc } from "./rpc.js"
import { annotationsOf } from "./rpc.js"

type Storage = MessageStorage["Type"]

/** The cause of the `PersistenceError` for a reply that another run of the request has stored first. */
export class AlreadyReplied extends Error {
  constructor(request: string) {
    super(`request ${request} already has this reply from another run`)
  }
}

/** Returns a storage whose requests are answered with a defect if their reply is refused. */
export const withRefusals = (storage: Storage, ids: Generator["Type"]): Storage => {
  /** Messages for streams whose caller has got such a defect. The next read of the storage delivers them. */
  const endings: Array<IncomingEnvelope> = []

  const guarded = <R extends AnyRpc>(message: Incoming<R>): Incoming<R> => {
    if (message._tag !== "IncomingRequest") return message
    const { envelope, lastSentReply } = message
    const { address, requestId } = envelope
    let isRefused = false
    const what = `the reply to ${envelope.tag} of ${address.entityType}`
    const save = (reply: ReplyWithContext<R>) =>
      Effect.catchIf(
        whileRefused(`ClusterStorage: ${what}`, storage.saveReply(reply)),
        ({ cause }) => cause instanceof AlreadyReplied && reply.reply._tag === "WithExit",
        // the callers that wait at this runner then read the first reply
        () => storage.unregisterReplyHandler(requestId)
      )
    const discard = ({ reply, rpc }: ReplyWithContext<R>) =>
      Effect.sync(() => {
        isRefused = true
        if (reply._tag !== "Chunk") return
        const fields = { id: ids.unsafeNext(), address, requestId }
        // the package restarts an uninterruptible stream that is interrupted, so that one runs to its end
        const runsOn = Uninterruptible.forServer(annotationsOf(rpc))
        const ending = runsOn ? new AckChunk({ ...fields, replyId: reply.id }) : new Interrupt(fields)
        endings.push(new IncomingEnvelope({ envelope: ending }))
      })
    const respond = (reply: ReplyWithContext<R>) =>
      Effect.suspend(() => {
        if (isRefused) return discard(reply)
        return Effect.catchIf(save(reply), isPermanent, ({ cause }) => {
          const why = cause instanceof Error ? cause.message : String(cause)
          const defect = new Error(`ClusterStorage cannot store ${what}: ${why}`)
          return save(ReplyWithContext.fromDefect({ id: ids.unsafeNext(), requestId, defect })).pipe(
            Effect.andThen(ObservedLog.error(defect.message)),
            Effect.andThen(discard(reply))
          )
        })
      })
    // the package repeats a reply that has failed, also during a stop
    let failure: MalformedMessage | PersistenceError | undefined
    const respondOrGiveUp = (reply: ReplyWithContext<R>) =>
      Effect.gen(function*() {
        if (failure !== undefined && (yield* isGivenUp(failure.cause))) return yield* failure
        yield* Effect.tapError(respond(reply), (error) => Effect.sync(() => void (failure = error)))
      })
    return new IncomingRequest({ envelope, lastSentReply, respond: respondOrGiveUp })
  }

  return {
    ...storage,
    unprocessedMessages: (shards) =>
      Effect.map(storage.unprocessedMessages(shards), (messages) => [...endings.splice(0), ...messages.map(guarded)]),
    unprocessedMessagesById: <R extends AnyRpc>(requests: Parameters<Storage["unprocessedMessagesById"]>[0]) =>
      Effect.map(storage.unprocessedMessagesById<R>(requests), (messages) => messages.map(guarded))
  }
}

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

  constructor(private readonly ids: Generator["Type"], private readonly now: () => number) {}

  /** The defects for the requests that one poll has not found, if the earlier polls have not found them either. */
  repliesFor(missing: ReadonlyArray<string>): ReadonlyArray<ReplyEncoded<AnyRpc>> {
    const now = this.now()
    this.since = new Map(missing.map((id) => [id, this.since.get(id) ?? now]))
    return missing.filter((id) => now - this.since.get(id)! >= patienceMillis).map((requestId) => {
      const message = `ClusterStorage no longer has request ${requestId}: its entity was cleared, or its reply was ` +
        "evicted before it was read (maxBytes of ClusterStorage). It may have been handled"
      return this.defect(requestId, message)
    })
  }

  /** The reply to the repetition of an evicted request. */
  evicted(requestId: string, key: string | null): ReplyEncoded<AnyRpc> {
    const message = `ClusterStorage no longer has the reply to ${key}. That request has finished, and does not run ` +
      "again. A higher maxBytes keeps replies longer"
    return this.defect(requestId, message)
  }

  private defect(requestId: string, message: string): ReplyEncoded<AnyRpc> {
    const exit = { _tag: "Failure", cause: { _tag: "Die", defect: { name: "Error", message } } } as const
    return { _tag: "WithExit", id: String(this.ids.unsafeNext()), requestId, exit }
  }
}
