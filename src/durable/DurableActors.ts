/**
 * The node of durable actors: its layers, and the calls of operators. `DurableActor` declares and calls the actors.
 *
 * @since 0.3.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import type { NetworkJoinError } from "../network/NetworkError.js"
import type { OutcomeUnknown } from "../services/ReplicatedStateMachine.js"
import * as inspection from "./internal/calls/inspection.js"
import type { IncompatibleActor, Refused } from "./internal/errors.js"
import { DurableActors, make } from "./internal/node.js"
import type { Environment } from "./internal/runtime/Environment.js"
import { typeOf } from "./internal/schemas/ActorType.js"
import { type Options, settingsOf } from "./internal/settings.js"
import type { ActorStore, ActorStoreError } from "./internal/stores/types.js"
import type { Behavior, Type } from "./internal/types.js"

/** @since 0.3.0 */
export { IncompatibleActor } from "./internal/errors.js"
/** @since 0.3.0 */
export type { DeadLetter, Reminder } from "./internal/calls/inspection.js"
/** @since 0.3.0 */
export { DurableActors, type Node } from "./internal/node.js"
/** @since 0.3.0 */
export type { Options } from "./internal/settings.js"

type AnyBehavior = Behavior<never, unknown, unknown, unknown>
type Needs<B> = B extends Behavior<never, unknown, unknown, infer R> ? R : never

const layerOf = (list: ReadonlyArray<Type<never> | AnyBehavior>, options: Options, isHost: boolean) => {
  const types: Environment["types"] = new Map(list.map((one) => {
    const code = isHost && "code" in one ? one.code : undefined
    if (isHost && code === undefined) {
      throw new RangeError(`durable actors: ${one.name} has no handlers; call .on first`)
    }
    return [one.name, { type: typeOf(one.declared), code }]
  }))
  const twice = list.find(({ name }, i) => list.findIndex((other) => other.name === name) < i)
  if (twice !== undefined) throw new RangeError(`durable actors: two types have the name ${JSON.stringify(twice.name)}`)
  return Layer.scoped(DurableActors, make(types, settingsOf(options), isHost))
}

/**
 * Hosts actors of these types, and lets this node call them. All hosts of a store need all types. The layer does not wait
 * for the store: calls do, and so does `ready`. When it closes, it hands its actors to the other hosts. Throws a
 * `RangeError` for an invalid option.
 *
 * @example
 * ```ts
 * import { Layer, Schema } from "effect"
 * import { Actor, ActorStore, DurableActor, DurableActors } from "synod"
 *
 * class Touch extends Actor.Message("Touch") {}
 * const Counter = DurableActor.make("Counter", { messages: [Touch], state: Schema.Int, initial: () => 0 }).on({
 *   Touch: (count) => count + 1
 * })
 *
 * DurableActors.layer([Counter], { sleepAfter: "5 minutes" }).pipe(Layer.provide(ActorStore.layerConsensus))
 * ```
 *
 * @since 0.3.0
 * @category layers
 */
export const layer = <const Behaviors extends ReadonlyArray<AnyBehavior>>(
  behaviors: Behaviors,
  options: Options = {}
): Layer.Layer<DurableActors, NetworkJoinError, ActorStore | Needs<Behaviors[number]>> =>
  layerOf(behaviors, options, true)

/**
 * Lets this node call actors of these types. It hosts none, and needs no handlers.
 *
 * @since 0.3.0
 * @category layers
 */
export const layerCaller = (
  types: ReadonlyArray<Type<never>>,
  options: Pick<Options, "maxCalls" | "maxStepBytes" | "timeout" | "tracing"> = {}
): Layer.Layer<DurableActors, NetworkJoinError, ActorStore> => layerOf(types, options, false)

/**
 * Waits until this node has reached the store, and knows an owner for each partition. Use it for a readiness probe.
 *
 * @since 0.3.0
 * @category inspection
 */
export const ready: Effect.Effect<void, IncompatibleActor, DurableActors> = Effect.flatMap(
  DurableActors,
  (node) => node.ready
)

/**
 * Lists the ids of the actors of a type that have a stored state or a reminder, in no order. The listings read the store
 * in pages, so they may miss what changes meanwhile.
 *
 * @since 0.3.0
 * @category inspection
 */
export const ids = (type: Type<never>): Stream.Stream<string, ActorStoreError, DurableActors> =>
  Stream.flatMap(DurableActors, (node) => inspection.ids(node, type.name))

/**
 * Lists the reminders of all actors, in no order.
 *
 * @since 0.3.0
 * @category inspection
 */
export const reminders: Stream.Stream<inspection.Reminder, ActorStoreError, DurableActors> = Stream.flatMap(
  DurableActors,
  inspection.reminders
)

/**
 * Lists the dead letters of all actors, in no order. A dead letter stays until it is sent again or discarded.
 *
 * @since 0.3.0
 * @category inspection
 */
export const deadLetters: Stream.Stream<inspection.DeadLetter, ActorStoreError, DurableActors> = Stream.flatMap(
  DurableActors,
  inspection.deadLetters
)

/**
 * Removes the dead letter with this `key` and sends it to its actor again, in one commit. Returns false for an unknown key.
 *
 * @since 0.3.0
 * @category inspection
 */
export const resend = (key: string): Effect.Effect<boolean, Refused | OutcomeUnknown, DurableActors> =>
  Effect.flatMap(DurableActors, (node) => inspection.removeDeadLetter(node, key, true))

/**
 * Removes the dead letter with this `key`. Returns false for an unknown key.
 *
 * @since 0.3.0
 * @category inspection
 */
export const discard = (key: string): Effect.Effect<boolean, Refused | OutcomeUnknown, DurableActors> =>
  Effect.flatMap(DurableActors, (node) => inspection.removeDeadLetter(node, key, false))
