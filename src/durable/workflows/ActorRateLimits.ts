/**
 * Stores the counters of Effect's `RateLimiter` in durable actors, so that all nodes share them.
 *
 * @since 0.6.0
 */
import type { Behavior } from "../actors/internal/types.js"
import { RateLimit } from "./internal/rate-limits/RateLimit.js"
import type { Services } from "./internal/rate-limits/services.js"
import { attachment } from "./internal/rate-limits/store.js"

/**
 * The type of actors that has one actor for each key of a rate limit.
 *
 * @since 0.6.0
 * @category models
 */
export interface Store extends Behavior<never> {
  /** This field exists in the type only. */
  readonly _Provides: () => Services
}

/**
 * Add this to the actors of a node. The node's layer then provides Effect's `RateLimiter` and its `RateLimiterStore`.
 *
 * @since 0.6.0
 * @category constructors
 */
export const store = (): Store =>
  // its handlers need only the services that it brings along
  ({ ...RateLimit, attachment }) as unknown as Store
