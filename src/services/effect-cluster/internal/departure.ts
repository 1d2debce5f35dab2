/**
 * Keeps the callers of persisted requests waiting when a runner stops.
 *
 * The server of a runner that stops interrupts the calls that still wait in it, and this reaches their callers at other
 * runners. So those calls are ended before, with the error that sends a caller to the storage.
 *
 * @internal
 */
import { EntityNotAssignedToRunner } from "effect/cluster/ClusterError"
import type { IncomingRequest } from "effect/cluster/Message"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import { Sharding } from "effect/cluster/Sharding"
import type { Snowflake } from "effect/cluster/Snowflake"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import * as Scope from "effect/Scope"
import * as Microtask from "../../../fibers/Microtask.js"
import { internals } from "../../../fibers/resumption.js"
import * as Standstill from "../../../time/Standstill.js"
import type { ConsensusService } from "../../consensus/ReplicatedStateMachine.js"

type Storage = MessageStorage["Service"]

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
  Effect.uninterruptible(
    Effect.suspend(() => Effect.all(Array.from(calls), { concurrency: "unbounded", discard: true }))
  )

const againMillis = 10

/** The call of a stream cannot end while its caller withholds an acknowledgement. */
const endMillis = 1_000

/** Repeats `unregister` until the call has ended. It misses a call that has not registered its handler yet. */
const untilEnded = (unregister: Effect.Effect<void>, ended: Microtask.Latch): Effect.Effect<void> =>
  Effect.andThen(
    unregister,
    Effect.raceAllFirst([
      ended.await,
      Standstill.deadline(endMillis),
      Microtask.forever(Effect.delay(unregister, againMillis))
    ])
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

  const register = <R extends Rpc.Any>(
    message: IncomingRequest<R>,
    callerScope: Scope.Scope,
    { isShutdown }: Sharding["Service"]
  ) => {
    const { address, requestId } = message.envelope
    const ended = new Microtask.Latch()
    // the runners of several clusters may share a consensus
    const end = Effect.all([skipReads, untilEnded(storage.unregisterReplyHandler(requestId), ended)]).pipe(
      Effect.when(isShutdown),
      Effect.asVoid
    )
    const forget = Effect.suspend(() => (calls.delete(end), ended.open))
    return Effect.gen(function*() {
      calls.add(end)
      // the call of a stream outlasts its handler of replies, while it waits for a read
      yield* Scope.addFinalizer(callerScope, forget)
      // Effect leaves the handler of a call that it has refused
      if (!(yield* isShutdown)) return yield* Effect.raceFirst(storage.registerReplyHandler(message), ended.await)
      yield* skipReads
      return yield* new EntityNotAssignedToRunner({ address })
    })
  }

  return {
    ...storage,
    registerReplyHandler: (message) =>
      Effect.flatMap(
        Effect.serviceOption(Sharding),
        (sharding) =>
          message._tag === "IncomingRequest" && message.callerScope !== undefined && Option.isSome(sharding)
            ? register(message, message.callerScope, sharding.value)
            : storage.registerReplyHandler(message)
      ),
    unprocessedMessages: (shards, options) =>
      Effect.suspend(() => {
        const isSkipped = isNextReadSkipped
        isNextReadSkipped = false
        if (isSkipped) return Effect.succeed([])
        return Effect.raceFirst(
          Effect.as(Effect.interruptible(hasRefused.await), []),
          storage.unprocessedMessages(shards, options)
        )
      })
  }
}

/** Effect sends the `Interrupt` of a call within this time, or not at all. */
const interruptMillis = 10_000

/**
 * Returns a storage that ignores an `Interrupt` which is no cancellation. A server still interrupts its callers if
 * `preemptiveShutdown` is off, and Effect then cancels their requests.
 *
 * Each call has a fiber of its own. A caller that cancels interrupts that fiber. A server only makes it end with an
 * interruption.
 */
export const withoutFalseInterrupts = (storage: Storage, now: () => number): Storage => {
  const lastSent = new WeakMap<object, Snowflake>()
  /** When a server ended the fiber of each request, oldest first. */
  const interrupted = new Map<Snowflake, number>()

  const onExitOf = (fiber: Fiber.Fiber<unknown, unknown>) => (exit: Exit.Exit<unknown, unknown>) => {
    if (!Exit.hasInterrupts(exit) || internals(fiber)._interruptedCause !== undefined) return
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
        Effect.withFiber((fiber) => {
          if (!lastSent.has(fiber)) fiber.addObserver(onExitOf(fiber))
          lastSent.set(fiber, result._tag === "Duplicate" ? result.originalId : message.envelope.requestId)
          return Effect.void
        })),
    saveEnvelope: (message) => {
      const { _tag, requestId } = message.envelope
      if (_tag !== "Interrupt") return storage.saveEnvelope(message)
      // Effect sends it from an earlier observer of that fiber
      return Effect.flatMap(
        Microtask.yieldNow,
        () => interrupted.has(requestId) ? Effect.void : storage.saveEnvelope(message)
      )
    }
  }
}
