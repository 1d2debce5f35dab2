import * as PersistedQueue from "@effect/experimental/PersistedQueue"
import * as RateLimiter from "@effect/experimental/RateLimiter"
import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import { story } from "../durable-actors/stage.js"
import { operatorAt } from "../operations/operator.js"

const plain = PersistedQueue.make({ name: "plain", schema: Schema.String })
const offer = (value) => Effect.flatMap(plain, (queue) => queue.offer(value, { id: value }))
const take = Effect.flatMap(plain, (queue) => queue.take((value) => Effect.succeed(value)))
const withoutEngine = DurableActors.layer([ActorQueues.store(), ActorRateLimits.store()])

story("the reminders of queues and rate limits cannot be discarded", function*({ start }) {
  const a = yield* start("a", withoutEngine)
  yield* a.run(Effect.zipRight(offer("x"), take))
  yield* a.run(Effect.flatMap(RateLimiter.RateLimiter, (one) => one.consume({ key: "k", limit: 1, window: 1_000 })))

  for (
    const [type, id, advice] of [
      ["WorkflowQueue", "plain", /terminate its execution/],
      ["WorkflowRateLimit", "FixedWindow/k", /purge/]
    ]
  ) {
    const [{ key }] = (yield* operatorAt(a).describe({ type, id })).reminders.items
    expect(yield* a.run(Effect.merge(DurableActors.discard(key)))).toMatchObject({
      detail: expect.stringMatching(advice)
    })
  }
})
