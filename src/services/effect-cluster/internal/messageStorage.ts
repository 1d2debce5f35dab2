/**
 * `MessageStorage` of Effect Cluster, based on the machine of `messages.ts`.
 *
 * The node that runs the entities of a shard remembers which messages it has delivered to them. This is not replicated,
 * so reading messages writes nothing, and the messages of a shard that moves are delivered again.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import { PersistenceError } from "effect/cluster/ClusterError"
import { Abandon, WithTransaction } from "effect/cluster/ClusterSchema"
import { CurrentAddress } from "effect/cluster/Entity"
import type { Encoded as Envelope, PartialRequestEncoded as RequestEnvelope } from "effect/cluster/Envelope"
import { primaryKeyByAddress } from "effect/cluster/Envelope"
import {
  type Encoded,
  makeEncoded,
  type MessageStorage,
  type SaveResult,
  SaveResultEncoded
} from "effect/cluster/MessageStorage"
import type { Encoded as Reply } from "effect/cluster/Reply"
import * as ShardId from "effect/cluster/ShardId"
import { Sharding } from "effect/cluster/Sharding"
import { Generator, Snowflake, timestamp } from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import * as Durations from "../../../time/Durations.js"
import type { StartError } from "../../consensus/ReplicatedStateMachine.js"
import { Consensus } from "../../consensus/ReplicatedStateMachine.js"
import { messagesMachine } from "./codecs.js"
import { remoteCallsOf, withoutFalseInterrupts, withRemoteCalls } from "./departure.js"
import { isEvicted } from "./eviction.js"
import type { Executions, KeyOf } from "./inherited.js"
import { hasEarlierJson, isEarlier, makeExecutions, readEnvelope, readReply, UnknownKey } from "./inherited.js"
import type { Command, CommandOf, Origin, Result, State, Waiting } from "./messages.js"
import { deletionOf, waitingOf } from "./messages.js"
import { adaptEngine, convertingReplies, withReplySchemas } from "./oldValues.js"
import * as Proposals from "./proposals.js"
import { MissingRequests, withRefusals } from "./replies.js"
import { isStopping, isTemporary, whileRefused } from "./retry.js"
import type { Request } from "./tables.js"
import { addressText, isSuspension, parentOf, workflowKey, workflowOf } from "./workflows.js"

type Saving = Parameters<Encoded["saveEnvelope"]>[0]
type Selection = NonNullable<Parameters<Encoded["unprocessedMessages"]>[2]>

/** A message that its entity has not finished after this time is delivered again. */
const againMillis = 600_000

interface Mark {
  readonly request: string
  readonly address: string
  readonly since: number
  readonly at: number
}

/** The messages that were delivered to the entities of this node, by shard and message. */
class Deliveries {
  private readonly marks = new Map<string, Map<string, Mark>>()

  /** The first messages of these shards that were not delivered yet, in the order in which they were saved. */
  take(
    state: State,
    shards: ReadonlyArray<string>,
    { addresses, limit = Infinity }: Selection,
    time: number,
    now: number
  ): ReadonlyArray<Waiting> {
    const wanted = addresses && new Set(addresses.map((address) => `${address.shardId} ${addressText(address)}`))
    const due: Array<{ readonly waiting: Waiting; readonly request: string; readonly marks: Map<string, Mark> }> = []
    for (const shard of shards) {
      const unfinished = state.unfinished.get(shard)
      if (unfinished === undefined) {
        this.marks.delete(shard)
        continue
      }
      const marks = this.marksOf(shard)
      for (const [id, { request }] of marks) if (!unfinished.has(request)) marks.delete(id)
      for (const [id] of unfinished) {
        const request = state.requests.get(id)!
        if (wanted?.has(`${shard} ${request.address}`) === false) continue
        for (const waiting of waitingOf(id, request, time)) {
          const mark = marks.get(waiting.id)
          if (mark?.since !== waiting.since || now - mark.at >= againMillis) due.push({ waiting, request: id, marks })
        }
      }
    }
    return due.sort((a, b) => a.waiting.at - b.waiting.at).slice(0, limit).map(({ marks, request, waiting }) => {
      marks.set(waiting.id, { request, address: waiting.address, since: waiting.since, at: now })
      return waiting
    })
  }

  private marksOf(shard: string): Map<string, Mark> {
    const marks = this.marks.get(shard) ?? new Map<string, Mark>()
    this.marks.set(shard, marks)
    return marks
  }

  resetShards(shards: ReadonlyArray<string>): void {
    for (const shard of shards) this.marks.delete(shard)
  }

  reset(isReset: (mark: Mark) => boolean): void {
    for (const marks of this.marks.values()) {
      for (const [id, mark] of marks) if (isReset(mark)) marks.delete(id)
    }
  }
}

const isSuspended = (reply: Reply): boolean =>
  reply._tag === "WithExit" && reply.exit._tag === "Success" && isSuspension(reply.exit.value)

/** Who sends a request, according to the services of the sending fiber. */
const originOf = (envelope: RequestEnvelope, services: Context.Context<never>): Origin => {
  const instance = Option.getOrUndefined(Context.getOption(services, WorkflowInstance))
  const entity = Option.getOrUndefined(Context.getOption(services, CurrentAddress))
  return {
    parent: parentOf(envelope) ?? (instance && workflowKey(instance.workflow._tag, instance.executionId)),
    sender: entity && addressText(entity)
  }
}

const commandOf = (
  { deliverAt, envelope, primaryKey }: Saving,
  services: Context.Context<never>,
  maxBytes: number
): CommandOf<"Submit" | "Control"> => {
  const text = JSON.stringify(envelope)
  if (envelope._tag === "Request") {
    return {
      _tag: "Submit",
      id: envelope.requestId,
      shard: ShardId.toString(envelope.address.shardId),
      address: addressText(envelope.address),
      envelope: text,
      key: primaryKey ?? undefined,
      deliverAt: deliverAt ?? undefined,
      heldBy: workflowOf(envelope),
      maxBytes,
      ...originOf(envelope, services)
    }
  }
  const reply = envelope._tag === "AckChunk" ? envelope.replyId : undefined
  return { _tag: "Control", id: envelope.requestId, kind: envelope._tag, reply, envelope: text }
}

const replyOf = (body: string | undefined, address: string): Option.Option<Reply> =>
  body === undefined ? Option.none() : Option.some(readReply(body, address))

/** Adds the id of a request of Effect 3 to `earlier`. */
const readDelivery = (state: State, { address, envelope, id, reply }: Waiting, earlier: Set<string>) => {
  if (isEarlier(state, id)) earlier.add(id)
  return { envelope: readEnvelope(envelope), lastSentReply: replyOf(reply, address) }
}

const fail = (message: string): Effect.Effect<never, PersistenceError> =>
  new PersistenceError({ cause: new Error(message) })

const tooManyBytes = (bytes: number, maxBytes: number): string =>
  `the messages have ${bytes} bytes, and the limit is ${maxBytes} (maxBytes of ClusterStorage)`

const tooManyKeys = "the primary keys of finished requests fill their space in ClusterStorage, which is an eighth of " +
  "maxStateBytes. Raise maxStateBytes, or let old keys expire with the option keyLifetime of ClusterStorage"

const tooManySignals = ({ early, requests }: State): string => {
  const [first] = early
  return `${early.size} signals wait for workflows that have not started, such as ${
    requests.get(first?.[1] ?? "")?.key
  }. ` +
    "Start those workflows, remove the signals with clearAddress, or raise maxBytes of ClusterStorage"
}

const savedOf = (
  options: Saving,
  result: Result,
  maxBytes: number,
  missingRequests: MissingRequests
): Effect.Effect<SaveResult.Encoded, PersistenceError> => {
  switch (result._tag) {
    case "Duplicate":
      return Effect.succeed(SaveResultEncoded.Duplicate({
        originalId: Snowflake(result.original),
        lastReceivedReply: replyOf(result.reply, addressText(options.envelope.address))
      }))
    case "Evicted":
      return Effect.succeed(SaveResultEncoded.Duplicate({
        originalId: Snowflake(options.envelope.requestId),
        lastReceivedReply: Option.some(missingRequests.evicted(options.envelope.requestId, options.primaryKey))
      }))
    case "Full":
      return fail(tooManyBytes(result.bytes, maxBytes))
    case "TooManyKeys":
      return fail(tooManyKeys)
    default:
      return Effect.succeed(SaveResultEncoded.Success())
  }
}

/** Tells Effect that the next owner of the shard does the work. */
const abandon = Effect.failCause(Cause.annotate(Cause.interrupt(), Abandon.annotation))

/**
 * An error would be the final result of a workflow, so the operations of a workflow and of its entity wait. So do the
 * resets of other entities, because the engine ignores some of their errors. It also repeats operations without
 * interruption, which would keep a runner without a majority from stopping. Those are abandoned.
 */
const refail = <A, E>(operation: Effect.Effect<A, E>, kind?: "reset"): Effect.Effect<A, PersistenceError> =>
  Effect.contextWith((services: Context.Context<never>) => {
    const attempt = PersistenceError.refail(operation)
    const entity = Option.getOrUndefined(Context.getOption(services, CurrentAddress))
    const workflow = Option.getOrUndefined(Context.getOption(services, WorkflowInstance))?.workflow._tag
    const isOfEngine = entity !== undefined && workflowOf({ address: entity }) !== undefined
    const ofEntity = isOfEngine || kind === "reset" ? entity?.entityType : undefined
    const what = workflow === undefined ? ofEntity : `workflow ${workflow}`
    const patient = what === undefined ? attempt : whileRefused(`ClusterStorage: ${what}`, attempt)
    if (!isOfEngine) return patient

    const hasLostShard = () =>
      Option.exists(Context.getOption(services, Sharding), (sharding) => !sharding.hasShardId(entity.shardId))
    return Effect.catchIf(
      patient,
      ({ cause }) => isTemporary(cause) && hasLostShard(),
      (error) => Effect.flatMap(isStopping, (isOver) => isOver ? abandon : Effect.fail(error))
    )
  })

const noTransactions = (what: string): Effect.Effect<never> =>
  Effect.die(
    new Error(
      `ClusterStorage has no transactions, and cannot roll back ${what}. Remove the annotation WithTransaction, and ` +
        "make the handler idempotent, or use ActorEntity.layerDurable, which commits a state together with its answer"
    )
  )

export const make = (
  name: string,
  wishedBytes: number,
  keyMinutes: number,
  keyOf?: KeyOf
): Effect.Effect<MessageStorage["Service"], StartError, Consensus | Generator | Scope.Scope> =>
  Effect.gen(function*() {
    const consensus = yield* Consensus
    let limit = Infinity
    const replica = yield* consensus.replicate(messagesMachine(name, () => limit))
    const proposals = yield* Proposals.make(replica, wishedBytes, keyMinutes)
    limit = proposals.stateBytes
    const now = yield* Durations.makeStopwatch
    const ids = yield* Generator
    const executions = makeExecutions((f) => replica.read(f), keyOf)
    const read = <A>(f: (state: State) => A) => refail(replica.read(f))
    /** The requests of Effect 3 that this node has delivered. */
    const delivered = new Set<string>()
    const encoded = encodedOf(replica, proposals, executions, ids, now, delivered)
    const plain = withReplySchemas(
      yield* makeEncoded(convertingReplies(encoded, (id) => read((state) => isEarlier(state, id))))
    )
    const adapt = adaptEngine((key) => read((state) => hasEarlierJson(state, key)))
    const storage: typeof plain = {
      ...plain,
      // the entity would restart forever, so the sender is refused
      saveRequest: (message) =>
        Context.get(message.annotations, WithTransaction)
          ? noTransactions(`${message.envelope.tag} of ${message.envelope.address.entityType}`)
          : plain.saveRequest(message),
      requestIdForPrimaryKey: (key) =>
        Effect.flatMap(refail(executions.find(key.address)), (earlier) => {
          const found = plain.requestIdForPrimaryKey(
            earlier._tag === "Stored" ? { ...key, address: plainly(earlier.address) } : key
          )
          return earlier._tag === "None" ? found : Effect.andThen(adapt, found)
        })
    }
    return withoutFalseInterrupts(
      withRemoteCalls(withRefusals(storage, ids, (id) => delivered.has(String(id))), remoteCallsOf(consensus)),
      now
    )
  })

/** A key is made from the type and the id of an address, which are the same texts in both forms. */
const plainly = (address: Envelope["address"]) => address as Parameters<typeof primaryKeyByAddress>[0]["address"]

/** The same message for another execution of its workflow. */
const readdressed = ({ deliverAt, envelope, primaryKey }: Saving, address: Envelope["address"]): Saving => ({
  envelope: { ...envelope, address },
  primaryKey: primaryKey?.replace(`/${envelope.address.entityId}/`, `/${address.entityId}/`) ?? null,
  deliverAt
})

const whole = (storing: Effect.Effect<Result, PersistenceError>) =>
  Effect.tap(
    storing,
    ({ _tag }) => _tag === "Incomplete" ? fail("storing the parts of the message took too long") : Effect.void
  )

const envelopeSaver = (
  replica: Proposals.Messages,
  { maxBytes, propose, store }: Proposals.Proposals,
  executions: Executions<unknown>,
  ids: Generator["Service"],
  missingRequests: MissingRequests
): Encoded["saveEnvelope"] => {
  const proposal = (command: CommandOf<"Submit" | "Control">) =>
    command._tag === "Submit" ? store(command) : propose(command)
  // Effect repeats a signal forever after an error. So the refusals that time does not end are defects.
  const earlierOf = (envelope: Envelope) =>
    Effect.catchIf(
      refail(executions.find(envelope.address, envelope)),
      ({ cause }) => cause instanceof UnknownKey,
      Effect.die
    )
  const save = (saving: Saving) =>
    Effect.flatMap(
      whole(
        refail(
          Effect.contextWith((services: Context.Context<never>) => proposal(commandOf(saving, services, maxBytes)))
        )
      ),
      (result) =>
        result._tag === "TooManySignals"
          ? Effect.flatMap(refail(replica.read(tooManySignals)), (why) => Effect.orDie(fail(why)))
          : savedOf(saving, result, maxBytes, missingRequests)
    )
  const copySignal = (signal: RequestEnvelope, address: Envelope["address"]) =>
    save({
      envelope: { ...signal, address, requestId: String(ids.nextUnsafe()) },
      primaryKey: primaryKeyByAddress({
        address: plainly(address),
        tag: signal.tag,
        id: (signal.payload as { readonly name: string }).name
      }),
      deliverAt: null
    })

  const copySignals = (signals: ReadonlyArray<RequestEnvelope>, { envelope }: Saving) =>
    Effect.forEach(signals, (signal) => copySignal(signal, envelope.address))

  /** A start and a signal for its earlier id may be saved at the same time. Each looks again afterward, so one finds the other. */
  const catchUp = (saving: Saving) => {
    const { envelope } = saving
    if (envelope._tag !== "Request" || !["run", "deferred"].includes(envelope.tag)) return Effect.void
    return Effect.flatMap(earlierOf(envelope), (found): Effect.Effect<unknown, PersistenceError> => {
      if (found._tag === "Stored" && envelope.tag === "deferred") return copySignal(envelope, found.address)
      return found._tag === "NotStarted" ? copySignals(found.signals, saving) : Effect.void
    })
  }

  return (saving) =>
    Effect.flatMap(earlierOf(saving.envelope), (earlier) => {
      if (earlier._tag === "None") return save(saving)
      if (earlier._tag === "Stored") return save(readdressed(saving, earlier.address))
      if (earlier._tag === "Evicted") return savedOf(saving, earlier, maxBytes, missingRequests)
      return copySignals(earlier.signals, saving).pipe(Effect.andThen(save(saving)), Effect.tap(catchUp(saving)))
    })
}

const encodedOf = (
  replica: Proposals.Messages,
  proposals: Proposals.Proposals,
  executions: Executions<unknown>,
  ids: Generator["Service"],
  now: () => number,
  earlier: Set<string>
): Encoded => {
  const { maxBytes, propose, store } = proposals
  const deliveries = new Deliveries()
  const missingRequests = new MissingRequests(ids, now)

  const read = <A>(f: (state: State) => A) => refail(replica.read(f))
  const repliesOf = (ids: ReadonlyArray<string>, isWanted: (reply: Request["replies"][number]) => boolean) =>
    Effect.map(read(({ requests }) => ids.map((id) => requests.get(id))), (found) => ({
      replies: found.flatMap((one) =>
        one?.replies.filter(isWanted).map(({ body }) => readReply(body, one.address)) ?? []
      ),
      missing: ids.filter((_, index) => found[index] === undefined)
    }))

  return {
    saveEnvelope: envelopeSaver(replica, proposals, executions, ids, missingRequests),
    saveReply: (reply) =>
      Effect.flatMap(
        whole(PersistenceError.refail(store({
          _tag: "Reply",
          id: reply.requestId,
          reply: reply.id,
          sequence: reply._tag === "Chunk" ? reply.sequence : undefined,
          isSuspended: isSuspended(reply),
          body: JSON.stringify(reply),
          maxBytes
        }))),
        ({ _tag }) =>
          _tag === "Replied" ? fail(`request ${reply.requestId} already has this reply from another run`) : Effect.void
      ),
    clearReplies: (request, { expectedReplyId } = {}) => {
      const id = String(request)
      const reset: Command = expectedReplyId === undefined
        ? { _tag: "Reset", id }
        : { _tag: "ResetIf", id, reply: String(expectedReplyId) }
      return Effect.asVoid(refail(propose(reset), "reset"))
    },
    requestIdForPrimaryKey: (key) =>
      Effect.map(read(({ keys }) => keys.get(key)), (id) => Option.map(Option.fromNullishOr(id), Snowflake)),
    requestsForAddress: ({ address, tag }) =>
      Effect.map(
        read(({ addresses, requests }) =>
          Array.from(addresses.get(addressText(address)) ?? [], ([id]) => requests.get(id)!)
        ),
        (found) =>
          found.filter((request) => !isEvicted(request))
            .map(({ envelope }) => readEnvelope(envelope) as RequestEnvelope)
            .filter((envelope) => envelope.tag === tag)
      ),
    repliesFor: (ids) =>
      Effect.map(
        repliesOf(ids, ({ isAcknowledged }) => !isAcknowledged),
        ({ missing, replies }) => [...replies, ...missingRequests.repliesFor(missing)]
      ),
    repliesForUnfiltered: (ids) => Effect.map(repliesOf(ids, () => true), ({ replies }) => replies),
    unprocessedMessages: (shards, time, selection = {}) =>
      read((state) =>
        deliveries.take(state, shards, selection, time, now()).map((one) => readDelivery(state, one, earlier))
      ),
    unprocessedMessagesById: (ids, time) =>
      read((state) =>
        ids.flatMap((id) => {
          const request = state.requests.get(String(id))
          return request === undefined ? [] : waitingOf(String(id), request, time).slice(0, 1)
        }).sort((a, b) => a.at - b.at).map((one) => readDelivery(state, one, earlier))
      ),
    resetRequests: (requests) => {
      const texts = new Set(requests.map(String))
      return Effect.sync(() => deliveries.reset(({ request }) => texts.has(request)))
    },
    resetAddresses: (addresses) => {
      const texts = new Set(addresses.map(addressText))
      return Effect.sync(() => deliveries.reset(({ address }) => texts.has(address)))
    },
    resetShards: (shards) => Effect.sync(() => deliveries.resetShards(shards)),
    clearAddress: (address) => Effect.asVoid(refail(propose({ _tag: "Clear", address: addressText(address) }))),
    deleteProcessed: ({ completedBefore, entityType, limit }) =>
      Effect.gen(function*() {
        const prefix = addressText({ entityType, entityId: "" })
        const isOld = (reply: string) => timestamp(Snowflake(reply)) < completedBefore
        const deletion = yield* read((state) => deletionOf(state, prefix, isOld, limit))
        if (deletion.replies.length === 0) return 0
        const result = yield* refail(propose(deletion))
        return result._tag === "Deleted" ? result.count : 0
      }),
    withTransaction: () => noTransactions("a handler")
  }
}
