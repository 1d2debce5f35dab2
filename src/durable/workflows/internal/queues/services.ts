/** The persisted queues of Effect, as far as a store needs them. */
/* oxlint-disable house/use-fibers -- a store gets the durations as Effect has given them */
import * as Cause from "effect/Cause"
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
import type * as Schema from "effect/Schema"
import { storedCodec } from "../../../../network/codec/effect3/decoding.js"
import type { QueueStore } from "../stores.js"
import { ItemHeld } from "./origin.js"

export type Services = PersistedQueueFactory | PersistedQueueStore

const errorOf = (cause: Error) => new PersistedQueueError({ message: cause.message, cause })

/** Effect wraps the error of the Schema. */
const fatalIn = (cause: Cause.Cause<unknown>): Error | undefined =>
  isDeadLetterCause(cause)
    ? new Error("its worker cannot decode it", { cause: Reflect.get(Object(Cause.squash(cause)), "cause") })
    : undefined

const skippingHeld = <A, E, R>(take: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchCause(
    take,
    (cause) => Cause.squash(cause) instanceof ItemHeld ? skippingHeld(take) : Effect.failCause(cause)
  )

const itemSchemas = new WeakMap<object, Schema.Top>()

/** Effect decodes the items itself, so it gets a Schema that also reads those of Effect 3. */
const itemSchemaOf = <S extends object>(schema: S): S =>
  itemSchemas.getOrInsertComputed(schema, () => storedCodec(schema, () => "unknown")) as never // it has the same values, and needs the same services

export const servicesOf = (own: QueueStore): Context.Context<Services> => {
  const store = PersistedQueueStore.of({
    offer: ({ deduplicate, delay = Duration.zero, element, id, isCustomId, name }) =>
      Effect.mapError(
        own.offer({
          name,
          id,
          isCustomId,
          element,
          delay: Duration.toMillis(delay),
          reopens: deduplicate === "untilExecuted"
        }),
        errorOf
      ),
    take: ({ maxAttempts, name, retryDelay }) =>
      own.take({
        name,
        maxAttempts,
        retryDelay: (attempt) => Effect.map(retryDelay(attempt), Duration.toMillis),
        fatalIn
      }).pipe(Effect.mapBoth({
        onFailure: errorOf,
        onSuccess: ({ attempt, element, id }) => ({ id, element, attempts: attempt })
      })),
    // each item that has ended has a reminder that deletes it
    cleanup: () => Effect.void
  })
  const plain = Effect.runSync(Effect.provideService(makeFactory, PersistedQueueStore, store))
  const factory = PersistedQueueFactory.of({
    make: (options) =>
      Effect.zipWith(
        plain.make({ ...options, schema: itemSchemaOf(options.schema) }),
        Effect.context<never>(),
        (queue, home) => ({
          ...queue,
          offer: (...given) => own.withSchema(queue.offer(...given), options.schema),
          take: (f, ...rest) =>
            Effect.andThen(own.enter(home), skippingHeld(queue.take((...item) => own.watch(f(...item)), ...rest)))
        })
      )
  })
  return Context.add(Context.make(PersistedQueueStore, store), PersistedQueueFactory, factory)
}
