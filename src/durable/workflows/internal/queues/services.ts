/** The persisted queues of Effect, on a store whose queues are actors. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import {
  makeFactory,
  PersistedQueueError,
  PersistedQueueFactory,
  PersistedQueueStore
} from "effect/persistence/PersistedQueue"
import type * as Schema from "effect/Schema"
import { storedCodec } from "../../../../network/codec/effect3/decoding.js"
import type { Ground } from "../../../actors/internal/attachments.js"
import { offer, withSchema } from "./offers.js"
import { ItemHeld } from "./origin.js"
import type { Settings } from "./settings.js"
import { Workers } from "./Workers.js"

export type Services = PersistedQueueFactory | PersistedQueueStore

const errorOf = (cause: Error) => new PersistedQueueError({ message: cause.message, cause })

const skippingHeld = <A, E, R>(take: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchCause(
    take,
    (cause) => Cause.squash(cause) instanceof ItemHeld ? skippingHeld(take) : Effect.failCause(cause)
  )

const itemSchemas = new WeakMap<object, Schema.Top>()

/** Effect decodes the items itself, so it gets a Schema that also reads those of Effect 3. */
const itemSchemaOf = <S extends object>(schema: S): S =>
  itemSchemas.getOrInsertComputed(schema, () => storedCodec(schema, () => "unknown")) as never // it has the same values, and needs the same services

export const servicesOf = (ground: Ground, settings: Settings): Context.Context<Services> => {
  const workers = new Workers(settings)
  const store = PersistedQueueStore.of({
    offer: (options) => Effect.mapError(Effect.flatMap(ground.node, (node) => offer(node, options)), errorOf),
    take: (options) => Effect.mapError(Effect.flatMap(ground.node, (node) => workers.take(node, options)), errorOf),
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
          offer: (...given) => withSchema(queue.offer(...given), options.schema),
          take: (f, ...rest) =>
            Effect.andThen(
              Effect.flatMap(ground.node, (node) => workers.enter(node, home)),
              skippingHeld(queue.take((...item) => workers.watch(f(...item)), ...rest))
            )
        })
      )
  })
  return Context.add(Context.make(PersistedQueueStore, store), PersistedQueueFactory, factory)
}
