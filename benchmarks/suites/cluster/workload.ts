/** Requests of an Effect cluster as their senders and their runner store them, over any `MessageStorage`. */
import { make as makeAddress } from "effect/cluster/EntityAddress"
import * as EntityId from "effect/cluster/EntityId"
import * as EntityType from "effect/cluster/EntityType"
import * as Envelope from "effect/cluster/Envelope"
import * as Message from "effect/cluster/Message"
import { MessageStorage } from "effect/cluster/MessageStorage"
import * as Reply from "effect/cluster/Reply"
import * as ShardId from "effect/cluster/ShardId"
import * as Snowflake from "effect/cluster/Snowflake"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Headers from "effect/http/Headers"
import * as Latch from "effect/Latch"
import type * as Layer from "effect/Layer"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import type { Started } from "../../harness/Suite.js"

const Add = Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int })
type Add = typeof Add

const shard = ShardId.make("default", 1)
const address = makeAddress({
  shardId: shard,
  entityType: EntityType.EntityType.make("Counter"),
  entityId: EntityId.make("one")
})

/**
 * Stores `n` requests, `inFlight` at a time. The runner reads what is new, and stores a reply for each. A request is
 * complete when its reply is stored. The checksum is the sum of the payloads that the runner read.
 */
const cycle = (n: number, inFlight: number) =>
  Effect.gen(function*() {
    const storage = yield* MessageStorage
    const ids = yield* Snowflake.Generator
    const waiting = new Map<Snowflake.Snowflake, Deferred.Deferred<void>>()
    const news = yield* Latch.make()
    let sum = 0
    const answer = (requestId: Snowflake.Snowflake) =>
      Effect.andThen(
        storage.saveReply(
          new Reply.ReplyWithContext<Add>({
            reply: new Reply.WithExit<Add>({ id: ids.nextUnsafe(), requestId, exit: Exit.succeed(1) }),
            context: Context.empty(),
            rpc: Add
          })
        ),
        Deferred.succeed(waiting.get(requestId)!, undefined)
      )
    const runner = Effect.forever(Effect.gen(function*() {
      yield* news.await
      yield* news.close
      const messages = yield* storage.unprocessedMessages([shard])
      for (const { envelope } of messages) {
        if (envelope._tag !== "Request") continue
        sum += (envelope.payload as { readonly by: number }).by
        yield* Effect.forkChild(answer(envelope.requestId))
      }
    }))
    const send = (by: number) =>
      Effect.gen(function*() {
        const requestId = ids.nextUnsafe()
        const done = yield* Deferred.make<void>()
        waiting.set(requestId, done)
        yield* storage.saveRequest(
          new Message.OutgoingRequest<Add>({
            envelope: Envelope.makeRequest<Add>({
              requestId,
              address,
              tag: "Add",
              payload: { by },
              headers: Headers.empty
            }),
            context: Context.empty(),
            rpc: Add,
            annotations: Add.annotations,
            lastReceivedReply: Option.none(),
            respond: () => Effect.void
          })
        )
        yield* news.open
        yield* Deferred.await(done)
        waiting.delete(requestId)
      })
    const numbers = Array.from({ length: n }, (_, i) => i)
    yield* Effect.raceFirst(Effect.forEach(numbers, send, { concurrency: inFlight, discard: true }), runner)
    return { operations: n, checksum: String(sum) }
  })

export const measured = <E>(
  layer: Layer.Layer<MessageStorage | Snowflake.Generator, E>,
  inFlight: number,
  stop: () => void = () => {}
): Started => {
  const runtime = ManagedRuntime.make(layer)
  return {
    run: (n) => runtime.runPromise(cycle(n, inFlight)),
    stop: async () => {
      await runtime.dispose()
      stop()
    }
  }
}
