/** The persisted queues of Effect, as far as a store needs them. Effect 3 has them in `@effect/experimental`. */
import {
  makeFactory,
  PersistedQueueError,
  PersistedQueueFactory,
  PersistedQueueStore
} from "@effect/experimental/PersistedQueue"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { QueueStore } from "./stores.js"

export type Services = PersistedQueueFactory | PersistedQueueStore

const errorOf = (cause: Error) => new PersistedQueueError({ message: cause.message, cause })

/** The default of Effect 4. Effect 3 leaves the delay to the store. */
const retryDelay = (attempt: number) => Effect.succeed(Math.min(1_000 * 2 ** (attempt - 1), 300_000))

export const servicesOf = (own: QueueStore): Context.Context<Services> => {
  const store = PersistedQueueStore.of({
    offer: ({ element, id, isCustomId, name }) =>
      Effect.mapError(own.offer({ name, id, isCustomId, element, delay: 0, reopens: false }), errorOf),
    take: ({ maxAttempts, name }) =>
      Effect.mapBoth(own.take({ name, maxAttempts, retryDelay }), {
        onFailure: errorOf,
        onSuccess: ({ attempt, element, id }) => ({ id, element, attempts: attempt - 1 })
      })
  })
  const plain = Effect.runSync(Effect.provideService(makeFactory, PersistedQueueStore, store))
  const factory = PersistedQueueFactory.of({
    make: (options) =>
      Effect.zipWith(plain.make(options), Effect.context<never>(), (queue, home) => ({
        ...queue,
        offer: (...given) => own.withSchema(queue.offer(...given), options.schema),
        take: (f, ...rest) => Effect.zipRight(own.enter(home), queue.take((...item) => own.watch(f(...item)), ...rest))
      }))
  })
  return Context.add(Context.make(PersistedQueueStore, store), PersistedQueueFactory, factory)
}
