/** A worker that the program interrupts is no part of a stop. */
import { Effect, Schema } from "effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import { DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import { expect } from "vitest"
import { story } from "../stage.js"

story("a stop does not count the item that a timeout has interrupted before it", function*({ logged, start }) {
  const a = yield* start("a", DurableActors.layer([ActorQueues.store()]))
  const queue = yield* a.run(PersistedQueue.make({ name: "mails", schema: Schema.String }))
  yield* a.run(queue.offer("x"))
  yield* a.run(Effect.exit(Effect.timeout(queue.take(() => Effect.never), 1_000)))
  yield* a.stop
  expect(logged(/has interrupted/)).toEqual([])
})
