/** A runner may stop while a call is on its way to the wait for a reply. The call must still end. */
import { EntityAddress } from "effect/cluster/EntityAddress"
import { EntityId } from "effect/cluster/EntityId"
import { EntityType } from "effect/cluster/EntityType"
import * as MessageStorage from "effect/cluster/MessageStorage"
import * as ShardId from "effect/cluster/ShardId"
import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { RemoteCalls } from "synod/services/effect-cluster/internal/departure"
import { redirect, withRemoteCalls } from "synod/services/effect-cluster/internal/departure"
import { it } from "synod/testing"

const options = { seeds: 3, preemption: 1, reduceFor: 0 }

const rounds = <E>(round: Effect.Effect<unknown, E>) =>
  Effect.repeat(Effect.delay(Effect.timeout(round, "1 second"), 1), { times: 20 })
const someTurns = Effect.flatMap(
  Random.nextIntBetween(0, 4, { halfOpen: true }),
  (turns) => Effect.repeat(Effect.yieldNow, { times: turns })
)
const together = (...all: Array<Effect.Effect<unknown, unknown>>) =>
  Effect.forEach(all, (one) => Effect.andThen(someTurns, Effect.ignore(one)), { concurrency: "unbounded" })

const shardId = ShardId.make("default", 1)
const address = new EntityAddress({ shardId, entityType: EntityType.make("type"), entityId: EntityId.make("id") })
const request = { _tag: "IncomingRequest", envelope: { requestId: 1n, address } }
const slowToRegister = Effect.map(
  MessageStorage.make({ ...MessageStorage.noop, saveReply: (reply) => Effect.succeed(reply) }),
  (storage): MessageStorage.MessageStorage["Service"] => ({
    ...storage,
    registerReplyHandler: (message) => Effect.andThen(someTurns, storage.registerReplyHandler(message))
  })
)
const callAt = (storage: MessageStorage.MessageStorage["Service"], isShutdown: () => boolean) =>
  Effect.provideService(
    Effect.scopedWith((callerScope) => storage.registerReplyHandler({ ...request, callerScope } as never)),
    Sharding,
    { isShutdown: Effect.sync(isShutdown) } as never
  )

it.sim(
  "a runner that stops ends a call that is just arriving",
  options,
  rounds(Effect.gen(function*() {
    const calls: RemoteCalls = new Set()
    let isShutdown = false
    const stop = Effect.andThen(Effect.sync(() => isShutdown = true), redirect(calls))
    yield* together(
      callAt(withRemoteCalls(yield* slowToRegister, calls), () => isShutdown),
      Effect.uninterruptible(stop)
    )
  }))
)
