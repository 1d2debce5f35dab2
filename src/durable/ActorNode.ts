/**
 * A whole node of durable actors in one layer. Its settings make the same program a single node, a member of a Raft
 * cluster, or a host on PostgreSQL.
 *
 * @since 0.4.0
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import { hostname } from "node:os"
import { resolve } from "node:path"
import process from "node:process"
import { provideMerge } from "../edition/Layers.js"
import type { NetworkListenError } from "../network/Network.js"
import type { StartError } from "../services/ReplicatedStateMachine.js"
import * as DurableActors from "./DurableActors.js"
import { type Plan, planOf, sentenceOf } from "./internal/actor-node/plan.js"
import { InvalidSettings, prerequisites, type Settings, variables } from "./internal/actor-node/settings.js"
import { SimulatedNode } from "./internal/actor-node/simulated.js"
import { storeOf } from "./internal/actor-node/store.js"
import { settingsOf } from "./internal/settings.js"
import { ActorStore, type ActorStoreError } from "./internal/stores/types.js"
import type { Behavior } from "./internal/types.js"

/** @since 0.4.0 */
export { InvalidSettings, type Settings } from "./internal/actor-node/settings.js"

/**
 * The settings of a node, and the limits of its actors. Four limits have other defaults than in `DurableActors.layer`:
 * `stepTimeout` is 30 seconds, `jobTimeout` 10 minutes, `deadLetterUnknownAfter` one day, and `maxAwakeActors` 15,000.
 *
 * @since 0.4.0
 * @category models
 */
export interface Options extends Settings, DurableActors.Options {}

const defaults = {
  stepTimeout: "30 seconds",
  jobTimeout: "10 minutes",
  deadLetterUnknownAfter: "1 day",
  maxAwakeActors: 15_000
} as const

type Needs<B> = B extends Behavior<never, unknown, unknown, infer R> ? R : never

/**
 * Hosts actors of these types, with their store. Without settings it is a single node, with its data in the folder
 * `data`. `peers` makes it a member of a Raft cluster, and `postgresUrl` a host on PostgreSQL. Partial or contradictory
 * settings fail with `InvalidSettings`. Throws a `RangeError` for an unknown option or an invalid limit.
 *
 * A simulated node uses its own name, network and disk. It reads no `Config`, and serves no HTTP.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { Actor, ActorNode, DurableActor } from "synod/durable"
 *
 * class Touch extends Actor.Message("Touch") {}
 * const Counter = DurableActor.make("Counter", { messages: [Touch], state: Schema.Int, initial: () => 0 }).on({
 *   Touch: (count) => count + 1
 * })
 *
 * // in production, set SYNOD_POSTGRES_URL and SYNOD_SECRET
 * export const node = ActorNode.layer([Counter], { sleepAfter: "5 minutes" })
 * ```
 *
 * @since 0.4.0
 * @category layers
 */
export const layer = <const Behaviors extends ReadonlyArray<Behavior<never, unknown, unknown, unknown>>>(
  behaviors: Behaviors,
  options: Options = {}
): Layer.Layer<
  DurableActors.DurableActors | ActorStore,
  InvalidSettings | ActorStoreError | StartError | NetworkListenError,
  Exclude<Needs<Behaviors[number]>, ActorStore>
> => {
  // a misspelt option stays among the limits also without a value, and is refused there
  const given = Object.entries(options)
    .filter(([name, value]) => !(name in prerequisites) && !(name in defaults && value === undefined))
  const limits = { ...defaults, ...Object.fromEntries(given) }
  const actors = DurableActors.layer(behaviors, limits)
  const { lostAfter } = settingsOf(limits)
  return Layer.unwrapEffect(
    Effect.map(chosen(options), (plan) =>
      provideMerge(
        provideMerge(Layer.scopedDiscard(serving(plan)), actors),
        Layer.scoped(ActorStore, storeOf(plan, lostAfter))
      ))
  )
}

/** Only a node with an address loads the server. */
const serving = ({ http }: Plan) =>
  Effect.gen(function*() {
    if (http === undefined) return
    const { serve } = yield* Effect.promise(() => import("./internal/admin/serve.js"))
    yield* Effect.mapError(serve(http), ({ message }) => new InvalidSettings({ problems: [message] }))
  })

const chosen = (options: Settings): Effect.Effect<Plan, InvalidSettings> =>
  Effect.gen(function*() {
    const simulated = Option.getOrUndefined(yield* Effect.serviceOption(SimulatedNode))?.name
    const plan = simulated === undefined
      ? planOf(options, yield* variables, { freshName: yield* freshName })
      : planOf(options, {}, { simulated })
    if (plan instanceof InvalidSettings) return yield* plan
    yield* Effect.logInfo(`synod: ${sentenceOf(plan, simulated === undefined ? resolve : () => "the simulation")}`)
    return plan
  })

/** The id of the process keeps two names apart also if the program fixes the seed of Random. */
const freshName = Effect.map(
  Random.nextIntBetween(0, 36 ** 5),
  (drawn) => `${hostname().slice(0, 63)}-${(drawn + process.pid).toString(36)}`
)
