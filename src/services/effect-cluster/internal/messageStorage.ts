/**
 * `MessageStorage` of @effect/cluster, based on the machine of `clusterMessages`.
 *
 * The node that runs the entities of a shard remembers which messages it has delivered to them. This is not replicated,
 * so reading messages writes nothing, and the messages of a shard that moves are delivered again.
 *
 * @internal
 */
import { PersistenceError } from "effect/cluster/ClusterError"
import { CurrentAddress } from "effect/cluster/Entity"
import {
  type Encoded,
  makeEncoded,
  type MessageStorage,
  type SaveResult,
  SaveResultEncoded
} from "effect/cluster/MessageStorage"
import { ShardId } from "effect/cluster/ShardId"
import { Generator, Snowflake } from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import { join } from "../../../core/Names.js"
import * as Durations from "../../../time/Durations.js"
import type { StartError } from "../../consensus/ReplicatedStateMachine.js"
import { Consensus } from "../../consensus/ReplicatedStateMachine.js"
import { messagesMachine } from "./codecs.js"
import {
  remoteCallsOf,
  withMovedShards,
  withoutFalseInterrupts,
  withRemoteCalls,
  withResumptions
} from "./departure.js"
import type { Command, CommandOf, Origin, Result, State, Waiting } from "./messages.js"
import { waitingOf } from "./messages.js"
import * as Proposals from "./proposals.js"
import { AlreadyReplied, MissingRequests, withRefusals } from "./replies.js"
import { whileRefused } from "./retry.js"
import type { Request } from "./tables.js"
import { isSuspension, parentOf, workflowKey, workflowOf } from "./workflows.js"

type Envelope = Parameters<Encoded["saveEnvelope"]>[0]["envelope"]
type Reply = Parameters<Encoded["saveReply"]>[0]
type Delivery = Effect.Success<ReturnType<Encoded["unprocessedMessages"]>>[number]
type Address = Parameters<Encoded["resetAddress"]>[0]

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
  /**
   * The requests whose final reply is being stored, or was stored since the present read began. The package ignores a
   * delivery of those, so after a reset they must wait for the next read.
   */
  private readonly answers = new Map<string, "storing" | "stored">()

  answer<A, E>(request: string, store: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const mark = (status: "storing" | "stored") => Effect.sync(() => void this.answers.set(request, status))
    return Effect.ensuring(Effect.andThen(mark("storing"), store), mark("stored"))
  }

  beginRead(): void {
    for (const [request, status] of this.answers) if (status === "stored") this.answers.delete(request)
  }

  /** The messages of these shards that were not delivered yet, in the order in which they were saved. */
  take(state: State, shards: ReadonlyArray<string>, time: number, now: number): ReadonlyArray<Waiting> {
    const taken: Array<Waiting> = []
    for (const shard of shards) {
      const unfinished = state.unfinished.get(shard)
      if (unfinished === undefined) {
        this.marks.delete(shard)
        continue
      }
      const marks = this.marksOf(shard)
      for (const [id, { request }] of marks) if (!unfinished.has(request)) marks.delete(id)
      for (const [id] of unfinished) {
        if (this.answers.has(id)) continue
        const request = state.requests.get(id)!
        for (const waiting of waitingOf(id, request, time)) {
          const mark = marks.get(waiting.id)
          if (mark?.since === waiting.since && now - mark.at < againMillis) continue
          marks.set(waiting.id, { request: id, address: request.address, since: waiting.since, at: now })
          taken.push(waiting)
        }
      }
    }
    return taken.sort((a, b) => a.at - b.at)
  }

  private marksOf(shard: string): Map<string, Mark> {
    const marks = this.marks.get(shard) ?? new Map<string, Mark>()
    this.marks.set(shard, marks)
    return marks
  }

  resetShards(shards: ReadonlyArray<string>): void {
    for (const shard of shards) this.marks.delete(shard)
  }

  resetAddress(shard: string, address: string): void {
    const marks = this.marks.get(shard)
    if (marks === undefined) return
    for (const [id, mark] of marks) if (mark.address === address) marks.delete(id)
  }
}

const addressText = (
  { entityId, entityType }: { readonly entityType: string; readonly entityId: string }
): string => join("/", entityType, entityId)

const isSuspended = (reply: Reply): boolean =>
  reply._tag === "WithExit" && reply.exit._tag === "Success" && isSuspension(reply.exit.value)

/** A second tag with the key of `WorkflowInstance`, because this package does not depend on @effect/workflow. */
const Workflow = Context.Service<{ readonly workflow: { readonly name: string }; readonly executionId: string }>(
  "@effect/workflow/WorkflowEngine/WorkflowInstance"
)

/** Who sends a request, according to the services of the sending fiber. */
const originOf = (envelope: Envelope & { readonly _tag: "Request" }, services: Context.Context<never>): Origin => {
  const instance = Option.getOrUndefined(Context.getOption(services, Workflow))
  const entity = Option.getOrUndefined(Context.getOption(services, CurrentAddress))
  return {
    parent: parentOf(envelope) ?? (instance && workflowKey(instance.workflow.name, instance.executionId)),
    sender: entity && addressText(entity)
  }
}

const commandOf = (
  { deliverAt, envelope, primaryKey }: Parameters<Encoded["saveEnvelope"]>[0],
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

// these texts were written by `JSON.stringify` from values of the same types
const readReply = (body: string): Reply => JSON.parse(body) as Reply
const readDelivery = ({ envelope, reply }: Waiting): Delivery => ({
  envelope: JSON.parse(envelope) as Envelope,
  lastSentReply: Option.map(Option.fromNullishOr(reply), readReply)
})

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
  options: Parameters<Encoded["saveEnvelope"]>[0],
  result: Result,
  maxBytes: number,
  missingRequests: MissingRequests
): Effect.Effect<SaveResult.Encoded, PersistenceError> => {
  switch (result._tag) {
    case "Duplicate":
      return Effect.succeed(SaveResultEncoded.Duplicate({
        originalId: Snowflake(result.original),
        lastReceivedReply: Option.map(Option.fromNullishOr(result.reply), readReply)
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

/** An error would be the final result of a workflow, so the operations of a workflow wait. */
const refail = <A, E>(operation: Effect.Effect<A, E>): Effect.Effect<A, PersistenceError> =>
  Effect.flatMap(Effect.serviceOption(Workflow), (instance) =>
    Option.isNone(instance)
      ? PersistenceError.refail(operation)
      : whileRefused(`ClusterStorage: workflow ${instance.value.workflow.name}`, PersistenceError.refail(operation)))

/** A signal resumes its workflow with a reset. The engine ignores an error of it, and the workflow stays suspended. */
const waitInEntity = (reset: Effect.Effect<void, PersistenceError>): Effect.Effect<void, PersistenceError> =>
  Effect.flatMap(
    Effect.serviceOption(CurrentAddress),
    (entity) =>
      Option.isNone(entity) ? reset : whileRefused(`ClusterStorage: a reset by ${entity.value.entityType}`, reset)
  )

export const make = (
  name: string,
  wishedBytes: number,
  keyMinutes: number
): Effect.Effect<MessageStorage["Type"], StartError, Consensus | Generator | Scope.Scope> =>
  Effect.gen(function*() {
    const consensus = yield* Consensus
    let limit = Infinity
    const replica = yield* consensus.replicate(messagesMachine(name, () => limit))
    const proposals = yield* Proposals.make(replica, wishedBytes, keyMinutes)
    limit = proposals.stateBytes
    const now = yield* Durations.makeStopwatch
    const generator = yield* Generator
    const storage = yield* makeEncoded(encodedOf(replica, proposals, new MissingRequests(generator, now), now))
    // in doubt a request is not cancelled
    const isRepeatable = (id: Snowflake) =>
      Effect.orElseSucceed(
        replica.read(({ requests }) => !requests.has(String(id)) || requests.get(String(id))!.key !== undefined),
        () => true
      )
    const guarded = withRemoteCalls(withRefusals(withMovedShards(storage), generator), remoteCallsOf(consensus))
    return withoutFalseInterrupts(withResumptions(guarded, generator), isRepeatable, now)
  })

const encodedOf = (
  replica: Proposals.Messages,
  { maxBytes, propose: proposeWhole, store }: Proposals.Proposals,
  missingRequests: MissingRequests,
  now: () => number
): Encoded => {
  const deliveries = new Deliveries()

  const propose = (command: () => Command) =>
    Effect.suspend(() => {
      const one = command()
      return one._tag === "Submit" || one._tag === "Reply" ? store(one) : proposeWhole(one)
    }).pipe(
      refail,
      Effect.tap(({ _tag }) =>
        _tag === "Incomplete" ? fail("storing the parts of the message took too long") : Effect.void
      )
    )
  const read = <A>(f: (state: State) => A) => refail(replica.read(f))
  const repliesOf = (ids: ReadonlyArray<string>, isWanted: (reply: Request["replies"][number]) => boolean) =>
    Effect.map(read(({ requests }) => ids.map((id) => requests.get(id)?.replies)), (found) => ({
      replies: found.flatMap((replies) => replies?.filter(isWanted) ?? []).map(({ body }) => readReply(body)),
      missing: ids.filter((_, index) => found[index] === undefined)
    }))

  return {
    saveEnvelope: (options) =>
      Effect.flatMap(
        Effect.flatMap(Effect.context<never>(), (services) => propose(() => commandOf(options, services, maxBytes))),
        (result) =>
          result._tag === "TooManySignals"
            ? Effect.flatMap(read(tooManySignals), fail)
            : savedOf(options, result, maxBytes, missingRequests)
      ),
    saveReply: (reply) =>
      Effect.flatMap(
        propose(() => ({
          _tag: "Reply",
          id: reply.requestId,
          reply: reply.id,
          sequence: reply._tag === "Chunk" ? reply.sequence : undefined,
          isSuspended: isSuspended(reply),
          body: JSON.stringify(reply),
          maxBytes
        })),
        ({ _tag }) =>
          _tag === "Replied"
            ? new PersistenceError({ cause: new AlreadyReplied(reply.requestId) })
            : Effect.void
      ).pipe((saving) => reply._tag === "Chunk" ? saving : deliveries.answer(reply.requestId, saving)),
    clearReplies: (id) => waitInEntity(Effect.asVoid(propose(() => ({ _tag: "Reset", id: String(id) })))),
    requestIdForPrimaryKey: (key) =>
      Effect.map(read(({ keys }) => keys.get(key)), (id) => Option.map(Option.fromNullishOr(id), Snowflake)),
    repliesFor: (ids) =>
      Effect.map(
        repliesOf(ids, ({ isAcknowledged }) => !isAcknowledged),
        ({ missing, replies }) => [...replies, ...missingRequests.repliesFor(missing)]
      ),
    repliesForUnfiltered: (ids) => Effect.map(repliesOf(ids, () => true), ({ replies }) => replies),
    unprocessedMessages: (shards, time) =>
      Effect.suspend(() => {
        deliveries.beginRead()
        return Effect.map(
          read((state) => deliveries.take(state, shards, time, now())),
          (taken) => taken.map(readDelivery)
        )
      }),
    unprocessedMessagesById: (ids, time) =>
      Effect.map(
        read(({ requests }) =>
          ids.flatMap((id) => {
            const request = requests.get(String(id))
            return request === undefined ? [] : waitingOf(String(id), request, time).slice(0, 1)
          }).sort((a, b) => a.at - b.at)
        ),
        (waiting) => waiting.map(readDelivery)
      ),
    resetAddress: (address: Address) =>
      Effect.sync(() => deliveries.resetAddress(address.shardId.toString(), addressText(address))),
    clearAddress: (address: Address) =>
      Effect.asVoid(propose(() => ({ _tag: "Clear", address: addressText(address) }))),
    resetShards: (shards) => Effect.sync(() => deliveries.resetShards(shards))
  }
}
