/**
 * Keeps persisted requests alive when a runner stops or gives up a shard.
 *
 * @effect/cluster takes each interruption of a caller for a cancellation. It stores an `Interrupt`, and the next runner
 * stores "interrupted" as the final reply. Two interruptions are no cancellation:
 *
 * - The server of a runner that stops interrupts the calls that still wait in it, and this reaches their callers.
 * - A runner that gives up a shard interrupts its handlers. They run again elsewhere, and repeat their requests.
 *
 * @internal
 */
import * as Cause from "effect/Cause"
import { EntityNotAssignedToRunner } from "effect/cluster/ClusterError"
import { CurrentAddress } from "effect/cluster/Entity"
import type { EntityAddress } from "effect/cluster/EntityAddress"
import { makeRequest } from "effect/cluster/Envelope"
import { type IncomingRequest, OutgoingRequest } from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import { Sharding } from "effect/cluster/Sharding"
import { type Generator, Snowflake } from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as HashSet from "effect/HashSet"
import * as Headers from "effect/http/Headers"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import { fiberIdTransientInterrupt } from "effect/rpc/RpcServer"
import * as Microtask from "../../../fibers/Microtask.js"
import { shielded } from "../../../fibers/Waits.js"
import type { ConsensusService } from "../../consensus/ReplicatedStateMachine.js"
import { isStopping } from "./retry.js"
import type { AnyRpc } from "./rpc.js"
import { workflowOf } from "./workflows.js"

type Storage = MessageStorage["Type"]

/** The calls of other runners that wait in the server of this one. Each effect sends one caller to the storage. */
export type RemoteCalls = Set<Effect.Effect<void>>

/** The two storages of a node are separate layers, and have only its consensus in common. */
const remoteCalls = new WeakMap<ConsensusService, RemoteCalls>()

export const remoteCallsOf = (consensus: ConsensusService): RemoteCalls => {
  const calls = remoteCalls.get(consensus) ?? new Set()
  remoteCalls.set(consensus, calls)
  return calls
}

/** Ends the calls before the server closes. Their callers then poll the storage, as after the move of a shard. */
export const redirect = (calls: RemoteCalls): Effect.Effect<void> =>
  shielded(Effect.suspend(() => Effect.all(Array.from(calls), { discard: true })))

const againMillis = 10

/** Repeats `unregister` until the calls have ended. It misses a call that has not registered its handler yet. */
const untilEnded = (unregister: Effect.Effect<void>, calls: ReadonlyArray<Microtask.Latch>): Effect.Effect<void> =>
  calls.length === 0 ? unregister : Effect.andThen(
    unregister,
    Effect.raceFirst(
      Effect.interruptible(Effect.forEach(calls, (ended) => ended.await, { discard: true })),
      Effect.interruptible(Microtask.forever(Effect.delay(unregister, againMillis)))
    )
  )

/**
 * Returns a storage that records the remote calls, and refuses them once its runner has begun to stop.
 *
 * The call of a stream first waits for a read of the messages that began after it. So a refusal also ends the present
 * read and the next one, without messages.
 */
export const withRemoteCalls = (storage: Storage, calls: RemoteCalls): Storage => {
  let hasRefused = new Microtask.Latch()
  let isNextReadSkipped = false
  const skipReads = Effect.suspend(() => {
    isNextReadSkipped = true
    const ofPresentRead = hasRefused // it stays open, because that read may not wait for it yet
    hasRefused = new Microtask.Latch()
    return ofPresentRead.open
  })

  const register = <R extends AnyRpc>(message: IncomingRequest<R>, { isShutdown }: Sharding["Type"]) => {
    const { address, requestId } = message.envelope
    const ended = new Microtask.Latch()
    // the runners of several clusters may share a consensus
    const end = Effect.all([skipReads, untilEnded(storage.unregisterReplyHandler(requestId), [ended])]).pipe(
      Effect.whenEffect(isShutdown),
      Effect.asVoid
    )
    return Effect.gen(function*() {
      calls.add(end)
      if (!(yield* isShutdown)) return yield* storage.registerReplyHandler(message)
      yield* skipReads
      return yield* new EntityNotAssignedToRunner({ address })
    }).pipe(Effect.ensuring(Effect.suspend(() => (calls.delete(end), ended.open))))
  }

  return {
    ...storage,
    registerReplyHandler: (message) =>
      Effect.flatMap(
        Effect.serviceOption(Sharding),
        (sharding) =>
          message._tag === "IncomingRequest" && Option.isSome(sharding)
            ? register(message, sharding.value)
            : storage.registerReplyHandler(message)
      ),
    unprocessedMessages: (shards) =>
      Effect.suspend(() => {
        const isSkipped = isNextReadSkipped
        isNextReadSkipped = false
        if (isSkipped) return Effect.succeed([])
        return Effect.raceFirst(
          Effect.as(Effect.interruptible(hasRefused.await), []),
          storage.unprocessedMessages(shards)
        )
      })
  }
}

/**
 * Returns a storage that sends a caller to the stored replies if its runner has given up the shard during the save.
 *
 * The package decides before the save that a request is local, and a save waits through an outage. The caller would then
 * wait for a local reply, while another runner handles the request.
 */
export const withMovedShards = (storage: Storage): Storage => {
  const releases = new Map<string, number>()
  const releasesOf = (shard: EntityAddress["shardId"]) => releases.get(shard.toString()) ?? 0
  const releasesBefore = new WeakMap<object, number>()
  /** The calls that wait for a local reply, with their shards. Each latch opens at the end of its call. */
  const waiting = new Map<Microtask.Latch, string>()
  return {
    ...storage,
    saveRequest: (message) =>
      Effect.suspend(() => {
        releasesBefore.set(message, releasesOf(message.envelope.address.shardId))
        return storage.saveRequest(message)
      }),
    unregisterShardReplyHandlers: (shard) =>
      Effect.suspend(() => {
        releases.set(shard.toString(), releasesOf(shard) + 1)
        const calls = [...waiting.keys()].filter((call) => waiting.get(call) === shard.toString())
        return untilEnded(storage.unregisterShardReplyHandlers(shard), calls)
      }),
    registerReplyHandler: (message) =>
      Effect.acquireUseRelease(Effect.sync(() => new Microtask.Latch()), (ended) => {
        const { address } = message.envelope
        waiting.set(ended, address.shardId.toString())
        const hasMoved = (releasesBefore.get(message) ?? Infinity) < releasesOf(address.shardId)
        return hasMoved ? new EntityNotAssignedToRunner({ address }) : storage.registerReplyHandler(message)
      }, (ended) => (waiting.delete(ended), ended.open))
  }
}

/** Whether a server that closes has caused an interruption. It may be the server of a runner or of an entity. */
export const isByServer = (cause: Cause.Cause<unknown>): boolean =>
  HashSet.has(Cause.interruptors(cause), fiberIdTransientInterrupt)

/** The package sends the `Interrupt` of a call within this time, or not at all. */
const interruptMillis = 10_000

/**
 * Returns a storage that ignores an `Interrupt` which is no cancellation. A server still interrupts its callers if
 * `preemptiveShutdown` is off.
 */
export const withoutFalseInterrupts = (
  storage: Storage,
  isRepeatable: (request: Snowflake) => Effect.Effect<boolean>,
  now: () => number
): Storage => {
  /** The package sends a request in a fiber of its own, unless the reply is discarded. */
  const lastSent = new WeakMap<object, Snowflake>()
  /** When a server interrupted the fiber of each request, oldest first. */
  const interrupted = new Map<Snowflake, number>()

  const onExitOf = (fiber: object) => (exit: Exit.Exit<unknown, unknown>) => {
    if (Exit.isSuccess(exit) || !isByServer(exit.cause)) return
    for (const [request, at] of interrupted) {
      if (now() - at < interruptMillis) break
      interrupted.delete(request)
    }
    interrupted.set(lastSent.get(fiber)!, now())
  }

  return {
    ...storage,
    saveRequest: (message) =>
      Effect.tap(storage.saveRequest(message), (result) =>
        Effect.withFiber<void>((fiber) => {
          if (!lastSent.has(fiber)) fiber.addObserver(onExitOf(fiber))
          lastSent.set(fiber, result._tag === "Duplicate" ? result.originalId : message.envelope.requestId)
          return Effect.void
        })),
    saveEnvelope: (message) =>
      Effect.contextWith((services: Context.Context<never>) => {
        const { _tag, requestId } = message.envelope
        const save = storage.saveEnvelope(message)
        if (_tag !== "Interrupt") return save
        if (interrupted.has(requestId)) return Effect.void
        return hasLostShard(services) ? Effect.asVoid(Effect.unlessEffect(save, isRepeatable(requestId))) : save
      })
  }
}

/** The request of `ClusterWorkflowEngine` by which a child workflow resumes its parent. */
const Resume = Rpc.make("resume", { payload: {}, primaryKey: () => "" })

/**
 * Returns a storage that stores the request to resume a parent for a child whose runner has given up its shard.
 *
 * A child that ends or is interrupted looks for that request, and sends it if it is missing. It cannot be interrupted
 * meanwhile, and waits until the shard of the parent is held. After an outage its runner acquires no shard before all
 * its entities have stopped, so each would wait for the other.
 *
 * The child also repeats this until it succeeds, so its runner could not stop without a quorum. A child that the stop has
 * interrupted runs again, and resumes its parent then. So it is told that the request exists and has no reply yet.
 */
export const withResumptions = (storage: Storage, ids: Generator["Type"]): Storage => {
  const postponed = Snowflake(0n)
  const resume = (address: EntityAddress) => {
    const requestId = ids.unsafeNext()
    const payload = Resume.payloadSchema.make({})
    const request = new OutgoingRequest({
      envelope: makeRequest<typeof Resume>({ requestId, address, tag: Resume._tag, payload, headers: Headers.empty }),
      context: Context.empty(),
      rpc: Resume,
      lastReceivedReply: Option.none(),
      respond: () => Effect.void
    })
    return storage.saveRequest(request).pipe(
      Effect.catchTag("MalformedMessage", Effect.die),
      Effect.map((result) => Option.some(result._tag === "Duplicate" ? result.originalId : requestId))
    )
  }
  return {
    ...storage,
    requestIdForPrimaryKey: (key) =>
      Effect.contextWith((services: Context.Context<never>) => {
        const { address, tag } = key
        const isResume = tag === Resume._tag && workflowOf({ address, payload: undefined }) !== undefined
        if (!isResume) return storage.requestIdForPrimaryKey(key)
        return Effect.gen(function*() {
          const sharding = Context.getOption(services, Sharding)
          if (Option.isSome(sharding) && (yield* sharding.value.isShutdown) && (yield* isStopping)) {
            return Option.some(postponed)
          }
          const id = yield* storage.requestIdForPrimaryKey(key)
          return Option.isNone(id) && hasLostShard(services) ? yield* resume(address) : id
        })
      }),
    repliesForUnfiltered: (requests) => {
      const stored = [...requests].filter((id) => id !== postponed)
      return stored.length === 0 ? Effect.succeed([]) : storage.repliesForUnfiltered(stored)
    }
  }
}

/** Whether these are the services of a handler whose runner has given up its shard. */
const hasLostShard = (services: Context.Context<never>): boolean =>
  Option.exists(
    Option.all([Context.getOption(services, Sharding), Context.getOption(services, CurrentAddress)]),
    ([sharding, { shardId }]) => !sharding.hasShardId(shardId)
  )
