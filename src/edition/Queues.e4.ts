import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import {
  isDeadLetterCause,
  makeFactory,
  PersistedQueueError,
  PersistedQueueFactory,
  PersistedQueueStore
} from "effect/persistence/PersistedQueue"
import type { QueueStore } from "./stores.js"

export type Services = PersistedQueueFactory | PersistedQueueStore

const errorOf = (cause: Error) => new PersistedQueueError({ message: cause.message, cause })

export const servicesOf = (own: QueueStore): Context.Context<Services> => {
  const store = PersistedQueueStore.of({
    offer: ({ deduplicate, delay = Duration.zero, element, id, name }) =>
      Effect.mapError(
        own.offer({ name, id, element, delay: Duration.toMillis(delay), reopens: deduplicate === "untilExecuted" }),
        errorOf
      ),
    take: ({ maxAttempts, name, retryDelay }) =>
      own.take({
        name,
        maxAttempts,
        retryDelay: (attempt, cause) =>
          isDeadLetterCause(cause) ? Effect.succeed(Infinity) : Effect.map(retryDelay(attempt), Duration.toMillis)
      }).pipe(Effect.mapBoth({
        onFailure: errorOf,
        onSuccess: ({ attempt, element, id }) => ({ id, element, attempts: attempt })
      })),
    // each item that has ended has a reminder that deletes it
    cleanup: () => Effect.void
  })
  const factory = Effect.runSync(Effect.provideService(makeFactory, PersistedQueueStore, store))
  return Context.add(Context.make(PersistedQueueStore, store), PersistedQueueFactory, factory)
}
